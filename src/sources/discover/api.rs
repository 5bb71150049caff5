//! Owns what can be learnt from a management API alone: the members, their ports, and the rights of
//! the user.

mod addresses;
#[cfg(test)]
mod tests;

use super::found::LeadsTo;
use super::target::{ApiTarget, short};
use addresses::Witness;
use rmqtop_commands::broker::api::WATCHERS;
use rmqtop_connections::{
    Endpoint, HttpFault, Scheme, SecretSource, Trust, Way, http, password, trace,
};
use rmqtop_model::text::words::and;
use rmqtop_model::{FailureKind, HostName, NodeName, TlsFault};
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

pub(super) const LIMIT: Duration = Duration::from_secs(10);
const OVERVIEW: &str = "overview?columns=node,cluster_name,rabbitmq_version,listeners";

/// How long to wait for a local node to report its name.
const SOON: Duration = Duration::from_secs(1);

/// What a management API may need besides a user, as the keys of the same names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ApiAccess {
    /// The certificate of a private CA, in PEM format.
    pub ca_file: Option<PathBuf>,
    /// A client certificate with its key, PEM.
    pub client_cert: Option<PathBuf>,
    /// The command that prints a token, which takes the place of user and password.
    pub token_command: Option<String>,
}

impl ApiAccess {
    pub(super) fn trust(&self, scheme: Scheme) -> Trust {
        Trust {
            scheme,
            ca_file: self.ca_file.clone(),
            client_cert: self.client_cert.clone(),
        }
    }

    async fn token(&self) -> Result<Option<SecretString>, String> {
        let Some(command) = &self.token_command else {
            return Ok(None);
        };
        let words = command.split_whitespace().map(str::to_owned).collect();
        let token = password::password(SecretSource::Token(words)).await;
        token.map(Some).map_err(|fault| fault.words)
    }
}

/// What the API reports.
#[derive(Debug, Clone, Default)]
pub(super) struct ApiFacts {
    pub(super) cluster_name: Option<String>,
    pub(super) version: Option<String>,
    pub(super) is_https: bool,
    pub(super) prefix: String,
    pub(super) user: Option<String>,
    /// The logged-in user and its tags, if the API reports them.
    pub(super) users: Option<Vec<(String, Vec<String>)>>,
    pub(super) members: Vec<ApiMember>,
    /// Every member that the user may know of, also if one entry stands for all.
    pub(super) nodes: BTreeSet<NodeName>,
    /// The ports on which the members themselves listen with the target's scheme.
    pub(super) listed: Vec<u16>,
    pub(super) gaps: Vec<String>,
}

/// A member and the likely address of its own API.
#[derive(Debug, Clone)]
pub(super) struct ApiMember {
    pub(super) name: String,
    pub(super) leads_to: LeadsTo,
    pub(super) node: NodeName,
    pub(super) address: String,
    pub(super) port: Option<u16>,
}

/// Access to the API as one user.
#[derive(Clone)]
struct ApiSession<'a> {
    client: reqwest::Client,
    base: String,
    /// `None` if the secret is a token.
    user: Option<&'a str>,
    secret: &'a SecretString,
}

impl<'a> ApiSession<'a> {
    /// Sends nothing yet.
    fn new(
        target: &ApiTarget,
        access: &ApiAccess,
        user: Option<&'a str>,
        secret: &'a SecretString,
    ) -> Result<Self, String> {
        let base = base(target);
        let client = http::client(&access.trust(target.scheme()), None);
        Ok(Self {
            client: client.map_err(|fault| format!("{base}: {}", fault.words))?,
            base,
            user,
            secret,
        })
    }

    fn who(&self) -> &str {
        self.user.unwrap_or("the token's user")
    }

    /// Sends no login.
    async fn open_connection(&self) {
        let root = self.base.strip_suffix("/api").unwrap_or(&self.base);
        http::open_connection(self.client.clone(), root.to_owned()).await;
    }

    /// Returns what the broker says about the user. Each member's proof will need a connection, and most clusters have
    /// three.
    async fn log_in(&self) -> Result<Value, String> {
        let (user, (), ()) = tokio::join!(
            self.get("whoami"),
            self.open_connection(),
            self.open_connection()
        );
        user
    }

    /// The overview, and the nodes. A user who may not see those gets its virtual hosts, which name them.
    async fn overview_and_members(&self, sees_nodes: bool) -> Result<(Value, Value), String> {
        if sees_nodes {
            return tokio::try_join!(self.get(OVERVIEW), self.get(addresses::NODES));
        }
        let (overview, vhosts) =
            tokio::join!(self.get(OVERVIEW), self.get("vhosts?columns=cluster_state"));
        Ok((overview?, vhosts.unwrap_or_default()))
    }

    /// The status and the body.
    async fn send(&self, path: &str) -> Result<(u16, String), String> {
        let url = format!("{}/{path}", self.base);
        let request = self.client.get(&url).timeout(LIMIT);
        let request = match self.user {
            Some(user) => request.basic_auth(user, Some(self.secret.expose_secret())),
            None => request.bearer_auth(self.secret.expose_secret()),
        };
        let explained = |error| {
            let (kind, words) = http::explain(&error, LIMIT);
            format!("{url}: {words}{}", advice(kind, &words))
        };
        let answer = trace::send(request).await.map_err(explained)?;
        let status = answer.status().as_u16();
        let text = http::text(answer, LIMIT).await;
        Ok((
            status,
            text.map_err(|fault| format!("{url}: {}", fault.words))?,
        ))
    }

    /// The body of a prompt and successful answer.
    async fn body(&self, path: &str) -> Option<String> {
        let (status, body) = tokio::time::timeout(SOON * 2, self.send(path))
            .await
            .ok()?
            .ok()?;
        (status == 200).then_some(body)
    }

    async fn get(&self, path: &str) -> Result<Value, String> {
        let (status, text) = self.send(path).await?;
        let (base, user) = (&self.base, self.who());
        let url = format!("{base}/{path}");
        match status {
            200 => serde_json::from_str(&text)
                .map_err(|_error| format!("{url}: this is not the management API of RabbitMQ")),
            401 if text.contains("Not management user") => Err(format!(
                "{base}: {user} has no tag for the management API; it needs management, or \
                 monitoring to see the whole cluster"
            )),
            401 if text.contains("via localhost") => Err(format!(
                "{base}: {user} may log in only from the broker's own host; name another user, as \
                 in http://USER@HOST:15672"
            )),
            401 => Err(format!(
                "{base}: the login of {user} is refused: the user or the password is wrong (in a \
                 URL, write % as %25)"
            )),
            code => Err(format!("{url}: status {code}")),
        }
    }
}

/// The option that mends a failure, as the end of its sentence.
pub(super) fn advice(kind: FailureKind, words: &str) -> &'static str {
    match (kind == FailureKind::Tls).then(|| TlsFault::of(words)) {
        Some(TlsFault::Authority) => {
            "; name the authority of its certificate with rmqtop init --ca-file"
        }
        Some(TlsFault::Client) => {
            "; give it a certificate that it trusts with rmqtop init --client-cert"
        }
        Some(TlsFault::Name) => "; its address must be a name in its certificate",
        Some(TlsFault::Dates) => "; renew its certificate",
        Some(TlsFault::Other) | None => "",
    }
}

/// Whether a port gives any answer over HTTP. No login is sent.
pub(super) async fn greet(
    at: &Endpoint,
    scheme: Scheme,
    access: &ApiAccess,
    way: &Way,
) -> Result<(), HttpFault> {
    let socket = way.socket(at).await?;
    let client = http::client(&access.trust(scheme), socket.as_deref())?;
    let asked = client.head(format!("{scheme}://{at}/")).timeout(LIMIT);
    trace::send(asked).await.map(drop).map_err(|error| {
        let (kind, words) = http::explain(&error, LIMIT);
        HttpFault { kind, words }
    })
}

pub(super) fn base(target: &ApiTarget) -> String {
    format!(
        "{}://{}:{}{}/api",
        target.scheme(),
        target.host,
        target.port,
        target.prefix
    )
}

/// The name of the node at `target`, if it answers in time.
pub async fn node_at(target: &ApiTarget, user: &str, password: &SecretString) -> Option<NodeName> {
    let door = ApiSession::new(target, &ApiAccess::default(), Some(user), password).ok()?;
    let asked = door.get("overview?columns=node");
    let answer = tokio::time::timeout(SOON, asked).await.ok()?.ok()?;
    NodeName::parse(&word(&answer, "node")?).ok()
}

/// Whether the API accepts a login; `None` if it does not say in time.
pub async fn accepts(
    target: &ApiTarget,
    access: &ApiAccess,
    user: &str,
    password: &SecretString,
) -> Option<bool> {
    let door = ApiSession::new(target, access, Some(user), password).ok()?;
    let answer = tokio::time::timeout(SOON * 3, door.send("whoami")).await;
    let (status, _) = answer.ok()?.ok()?;
    matches!(status, 200 | 401).then_some(status == 200)
}

/// The cluster's name, and the ports of the listeners that the target's user may see.
pub(super) async fn identity(target: &ApiTarget, access: &ApiAccess) -> Option<(String, Vec<u16>)> {
    let token = access.token().await.ok()?;
    let user = target.user.as_deref().unwrap_or("guest");
    let secret = token.as_ref().or(target.password.as_ref())?;
    let door = ApiSession::new(target, access, token.is_none().then_some(user), secret).ok()?;
    let overview = door
        .get("overview?columns=cluster_name,listeners")
        .await
        .ok()?;
    let ports = rows(overview.get("listeners")).filter_map(port_of);
    Some((word(&overview, "cluster_name")?, ports.collect()))
}

/// The address of a broker that has no other members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Alone {
    /// Its host name, if that is proved to be its own: that lasts longer than a tunnel or a VIP.
    ByName,
    /// The target: its host name may be another broker's on this machine.
    ByTarget,
}

/// Queries the API as `user`, or with the token of `access`.
///
/// # Errors
///
/// A message that explains why the query failed.
pub(super) async fn ask(
    target: &ApiTarget,
    user: &str,
    password: Option<&SecretString>,
    access: &ApiAccess,
    alone: Alone,
) -> Result<ApiFacts, String> {
    let token = access.token().await?;
    let user = token.is_none().then_some(user);
    let secret = token
        .as_ref()
        .or(password)
        .ok_or_else(|| no_password(target))?;
    let door = ApiSession::new(target, access, user, secret)?;
    let tags = tags(&door.log_in().await?);
    let is_watcher = |tags: &Vec<String>| tags.iter().any(|tag| WATCHERS.contains(&tag.as_str()));
    let sees_nodes = tags.as_ref().is_none_or(is_watcher);
    let (overview, listed) = door.overview_and_members(sees_nodes).await?;
    let own = word(&overview, "node").and_then(|node| NodeName::parse(&node).ok());
    let nodes = if sees_nodes {
        listed_nodes(&listed)
    } else {
        nodes_of_vhosts(&listed)
    };
    let mut facts = ApiFacts {
        cluster_name: word(&overview, "cluster_name"),
        version: word(&overview, "rabbitmq_version"),
        is_https: target.is_https,
        prefix: target.prefix.clone(),
        user: user.map(str::to_owned),
        users: user
            .zip(tags)
            .map(|(user, tags)| vec![(user.to_owned(), tags)]),
        nodes: nodes.into_iter().chain(own.clone()).collect(),
        ..ApiFacts::default()
    };
    let Some(node) = own.or_else(|| facts.nodes.first().cloned()) else {
        return Err(sees_no_node(&door));
    };
    if facts.nodes.len() == 1 && (alone == Alone::ByTarget || !sees_nodes) {
        facts.members.push(ApiMember {
            name: short(node.host_part()).to_owned(),
            leads_to: LeadsTo::Host,
            ..front(target, node)
        });
    } else if sees_nodes {
        let witness = Witness {
            target,
            access,
            session: &door,
            nodes: &listed,
            ports: ports(&overview, target.scheme()),
        };
        let members = witness.usable_names(&facts.nodes).await;
        facts.take_members(target, &overview, members);
    } else {
        facts.members.push(front(target, node));
    }
    Ok(facts)
}

fn sees_no_node(session: &ApiSession<'_>) -> String {
    format!(
        "{}: {} cannot see any node; it needs permissions in a virtual host, or the tag monitoring",
        session.base,
        session.who()
    )
}

fn no_password(target: &ApiTarget) -> String {
    format!(
        "{} asks for a password: name the user in the URL, as in http://USER@HOST:15672, and set \
         RMQTOP_PASSWORD; or write USER:PASSWORD@ (it is used and never saved)",
        base(target)
    )
}

impl ApiFacts {
    /// Records each member, and whether this machine reaches it by its host name.
    fn take_members(
        &mut self,
        target: &ApiTarget,
        overview: &Value,
        members: BTreeMap<NodeName, bool>,
    ) {
        let (ports, own) = (ports(overview, target.scheme()), word(overview, "node"));
        self.listed = ports.values().copied().collect();
        let is_behind = members.len() > 1 && members.values().filter(|found| **found).count() < 2;
        // Always pick the same member, no matter which one answers.
        if let Some((first, _)) = members.first_key_value().filter(|_| is_behind) {
            self.members.push(front(target, first.clone()));
            self.gaps.push(format!(
                "{} cannot be reached by their host names from here, or not for certain, so one entry with the address {} \
                 stands for all of them; if they can be reached individually, declare each with \
                 its `address`",
                and(members.keys()),
                target.host
            ));
            return;
        }
        let hosts: Vec<NodeName> = members.keys().cloned().collect();
        for (node, is_found) in members {
            let is_own = hosts.len() == 1 || own.as_deref() == Some(node.as_str());
            let name = node.host_part();
            // The target may be a VIP; the node's own name is better, if it can be resolved here.
            let address = if is_own && !is_found {
                bare(&target.host).to_owned()
            } else {
                name.to_owned()
            };
            if !is_own && !is_found {
                self.gaps.push(format!(
                    "the name {name} cannot be resolved here: set `address` for that host"
                ));
            }
            // The target's port may be forwarded to the one that the node knows.
            let port = ports.get(&node).copied().filter(|_| is_found || !is_own);
            let is_beside = |it: &&NodeName| short(it.host_part()) == short(name) && **it < node;
            self.members.push(ApiMember {
                name: match hosts.iter().find(is_beside) {
                    Some(_) => format!("{}-{}", short(name), node.name_part()),
                    None => short(name).to_owned(),
                },
                leads_to: LeadsTo::Host,
                address,
                port: port.or(is_own.then_some(target.port)),
                node,
            });
        }
    }
}

/// An entry that uses the queried address for the whole cluster.
fn front(target: &ApiTarget, node: NodeName) -> ApiMember {
    let name = HostName::parse(short(&target.host));
    ApiMember {
        name: name.map_or_else(|_| "cluster".to_owned(), |name| name.to_string()),
        leads_to: LeadsTo::Cluster,
        node,
        address: bare(&target.host).to_owned(),
        port: Some(target.port),
    }
}

/// The host of a URL without the brackets of IPv6.
fn bare(host: &str) -> &str {
    host.trim_matches(['[', ']'])
}

fn word(value: &Value, key: &str) -> Option<String> {
    value.get(key)?.as_str().map(str::to_owned)
}

/// The tags are a list; before 3.9 they were one string with commas.
fn tags(whoami: &Value) -> Option<Vec<String>> {
    let words = match whoami.get("tags")? {
        Value::Array(tags) => tags
            .iter()
            .filter_map(Value::as_str)
            .map(str::to_owned)
            .collect(),
        Value::String(tags) => tags.split(',').map(|tag| tag.trim().to_owned()).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => return None,
    };
    Some(words)
}

/// The port of each member's API with this scheme, as the overview lists it.
fn ports(overview: &Value, scheme: Scheme) -> BTreeMap<NodeName, u16> {
    rows(overview.get("listeners"))
        .filter(|row| row.get("protocol").and_then(Value::as_str) == Some(&scheme.to_string()))
        .filter_map(|row| {
            let node = NodeName::parse(row.get("node")?.as_str()?).ok()?;
            Some((node, port_of(row)?))
        })
        .collect()
}

fn rows(list: Option<&Value>) -> impl Iterator<Item = &Value> {
    list.and_then(Value::as_array).into_iter().flatten()
}

fn port_of(listener: &Value) -> Option<u16> {
    u16::try_from(listener.get("port")?.as_u64()?).ok()
}

fn listed_nodes(nodes: &Value) -> Vec<NodeName> {
    let names = rows(Some(nodes)).filter_map(|row| row.get("name")?.as_str());
    names.filter_map(|it| NodeName::parse(it).ok()).collect()
}

/// A user without the tag `monitoring` may not list the nodes, but its virtual hosts name them.
fn nodes_of_vhosts(vhosts: &Value) -> Vec<NodeName> {
    let states = rows(Some(vhosts)).filter_map(|row| row.get("cluster_state")?.as_object());
    let names = states.flat_map(serde_json::Map::keys);
    names.filter_map(|it| NodeName::parse(it).ok()).collect()
}
