//! Owns what can be learnt from a management API alone: the members, their ports, and the rights of
//! the user.

use super::found::LeadsTo;
use super::target::{ApiTarget, short};
use crate::config::Scheme;
use crate::config::secret::SecretSource;
use crate::model::certificate::TlsFault;
use crate::model::name::{HostName, NodeName};
use crate::model::observation::FailureKind;
use crate::model::words::and;
use crate::remote::http::{self, HttpFault, Trust};
use crate::remote::password;
use crate::remote::trace;
use crate::remote::way::{Endpoint, Way};
use futures_util::future::join_all;
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

const LIMIT: Duration = Duration::from_secs(10);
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
    fn trust(&self, scheme: Scheme) -> Trust {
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

    async fn get(&self, path: &str) -> Result<Value, String> {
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
        let text = answer.text().await.map_err(explained)?;
        let (base, user) = (&self.base, self.who());
        match status {
            200 => serde_json::from_str(&text)
                .map_err(|_error| format!("{url}: this is not the management API of RabbitMQ")),
            401 => Err(format!(
                "{base}: the login of {user} is refused, or it has no tag for the management API"
            )),
            code => Err(format!("{url}: status {code}")),
        }
    }
}

/// The option that mends a failure, as the end of its sentence.
pub(super) fn advice(kind: FailureKind, words: &str) -> &'static str {
    match (kind == FailureKind::Tls).then(|| TlsFault::of(words)) {
        Some(TlsFault::Authority) => "; name the authority of its certificate with --ca-file",
        Some(TlsFault::Client) => "; give it a certificate that it trusts with --client-cert",
        Some(TlsFault::Name) => "; its address must be a name in its certificate",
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

/// Marks all members as out of reach if none answers at its own name. One that is only stopped keeps
/// its name.
async fn try_names(
    members: &mut BTreeMap<NodeName, bool>,
    target: &ApiTarget,
    overview: &Value,
    access: &ApiAccess,
) {
    let ports = &ports(overview, target.scheme());
    let resolved = members.iter().filter(|(_, is_found)| **is_found);
    let tried = resolved.map(|(node, _)| async move {
        let host = node.host_part().to_owned();
        let port = ports.get(node).copied().unwrap_or(target.port);
        let (at, way) = (Endpoint { host, port }, Way::default());
        greet(&at, target.scheme(), access, &way).await.is_ok()
    });
    if !join_all(tried).await.contains(&true) {
        for is_found in members.values_mut() {
            *is_found = false;
        }
    }
}

fn base(target: &ApiTarget) -> String {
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
) -> Result<ApiFacts, String> {
    let token = access.token().await?;
    let user = token.is_none().then_some(user);
    let Some(secret) = token.as_ref().or(password) else {
        let base = base(target);
        return Err(format!(
            "{base} asks for a password: set RMQTOP_PASSWORD, or name one in the URL (it is used \
             and never saved)"
        ));
    };
    let door = ApiSession::new(target, access, user, secret)?;
    let whoami = door.get("whoami").await?;
    let overview = door
        .get("overview?columns=node,cluster_name,rabbitmq_version,listeners")
        .await?;
    let nodes = door.get("nodes?columns=name").await?;
    let mut facts = ApiFacts {
        cluster_name: word(&overview, "cluster_name"),
        version: word(&overview, "rabbitmq_version"),
        is_https: target.is_https,
        prefix: target.prefix.clone(),
        user: user.map(str::to_owned),
        users: user
            .zip(tags(&whoami))
            .map(|(user, tags)| vec![(user.to_owned(), tags)]),
        ..ApiFacts::default()
    };
    let mut members = members(&nodes).await;
    try_names(&mut members, target, &overview, access).await;
    facts.take_members(target, &overview, members);
    if facts.members.is_empty() {
        let (base, user) = (&door.base, door.who());
        return Err(format!(
            "{base}: {user} cannot see any node; it needs the tag monitoring"
        ));
    }
    Ok(facts)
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
                "{} cannot be reached by their host names from here, so one entry with the address {} \
                 stands for all of them; if they can be reached individually, declare each with \
                 its `address`",
                and(members.keys()),
                target.host
            ));
            return;
        }
        for (node, is_found) in members {
            let is_own = own.as_deref() == Some(node.as_str());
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
            self.members.push(ApiMember {
                name: short(name).to_owned(),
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
    let rows = overview.get("listeners").and_then(Value::as_array);
    let rows = rows.into_iter().flatten();
    rows.filter(|row| row.get("protocol").and_then(Value::as_str) == Some(&scheme.to_string()))
        .filter_map(|row| {
            let node = NodeName::parse(row.get("node")?.as_str()?).ok()?;
            Some((node, u16::try_from(row.get("port")?.as_u64()?).ok()?))
        })
        .collect()
}

/// The members, each with whether its host name resolves on this machine.
async fn members(nodes: &Value) -> BTreeMap<NodeName, bool> {
    let rows = nodes.as_array().into_iter().flatten();
    let names = rows.filter_map(|row| NodeName::parse(row.get("name")?.as_str()?).ok());
    let asked = names.map(|node| async move {
        let found = tokio::net::lookup_host((node.host_part(), 0)).await;
        let is_found = found.is_ok_and(|mut found| found.next().is_some());
        (node, is_found)
    });
    join_all(asked).await.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::{ApiAccess, ApiFacts, LeadsTo, ask};
    use crate::discover::Target;
    use crate::model::name::NodeName;
    use serde_json::json;
    use wiremock::matchers::{header, path_regex};
    use wiremock::{Mock, MockServer, ResponseTemplate};

    fn found(is_resolved: [bool; 2]) -> ApiFacts {
        let Ok(Target::Api(target)) = Target::parse("https://b-12.mq.example.com:443") else {
            panic!("this is a URL");
        };
        let names = ["rabbit@ip-10-0-0-1.internal", "rabbit@ip-10-0-0-2.internal"];
        let names = names.map(|name| NodeName::parse(name).unwrap());
        let overview = json!({"node": names[1].as_str(), "listeners":
            [{"protocol": "https", "port": 15671, "node": names[0].as_str()}]});
        let mut facts = ApiFacts::default();
        facts.take_members(
            &target,
            &overview,
            names.into_iter().zip(is_resolved).collect(),
        );
        facts
    }

    #[tokio::test]
    async fn the_token_the_prefix_and_the_files_are_used() {
        let server = MockServer::start().await;
        let nodes = json!([{"name": "rabbit@localhost"}]);
        Mock::given(header("authorization", "Bearer t0ken"))
            .and(path_regex("^/mq/api/"))
            .respond_with(ResponseTemplate::new(200).set_body_json(nodes))
            .mount(&server)
            .await;
        let Ok(Target::Api(target)) = Target::parse(&format!("{}/mq", server.uri())) else {
            panic!("this is a URL");
        };
        let token = ApiAccess {
            token_command: Some("echo t0ken".to_owned()),
            ..ApiAccess::default()
        };
        let facts = ask(&target, "guest", None, &token).await.unwrap();
        assert_eq!((facts.members.len(), facts.user), (1, None));
        let file = || Some("/none/x.pem".into());
        for (ca_file, client_cert) in [(file(), None), (None, file())] {
            let access = ApiAccess {
                ca_file,
                client_cert,
                ..token.clone()
            };
            let words = ask(&target, "guest", None, &access).await.unwrap_err();
            assert!(words.contains("/none/x.pem"), "{words}");
        }
    }

    #[test]
    fn one_address_represents_members_that_do_not_resolve() {
        let facts = found([false, false]);
        let [front] = facts.members.as_slice() else {
            panic!("{facts:?}");
        };
        assert_eq!(front.leads_to, LeadsTo::Cluster);
        assert_eq!((front.name.as_str(), front.port), ("b-12", Some(443)));
        assert_eq!(front.address, "b-12.mq.example.com");
        assert_eq!(front.node.as_str(), "rabbit@ip-10-0-0-1.internal");
        assert_eq!(facts.gaps.len(), 1);
    }

    #[test]
    fn resolvable_members_get_their_own_addresses() {
        let facts = found([true, true]);
        let addresses: Vec<_> = facts.members.iter().map(|it| it.address.as_str()).collect();
        assert_eq!(addresses, ["ip-10-0-0-1.internal", "ip-10-0-0-2.internal"]);
        let ports: Vec<_> = facts.members.iter().map(|it| it.port).collect();
        assert_eq!(ports, [Some(15671), Some(443)]);
    }

    #[tokio::test]
    async fn members_that_resolve_but_do_not_answer_are_behind_the_target() {
        let server = MockServer::start().await;
        let names = ["a@localhost", "b@localhost"];
        let listeners = names.map(|node| json!({"protocol": "http", "port": 1, "node": node}));
        let answers = [
            ("nodes", json!(names.map(|name| json!({"name": name})))),
            ("overview|whoami", json!({"listeners": listeners})),
        ];
        for (path, answer) in answers {
            let answer = ResponseTemplate::new(200).set_body_json(answer);
            let mock = Mock::given(path_regex(path)).respond_with(answer);
            mock.mount(&server).await;
        }
        let Ok(Target::Api(target)) = Target::parse(&server.uri()) else {
            panic!("this is a URL");
        };
        let (password, access) = ("x".into(), ApiAccess::default());
        let facts = ask(&target, "a", Some(&password), &access).await.unwrap();
        let found: Vec<_> = facts
            .members
            .iter()
            .map(|it| (it.leads_to, it.port))
            .collect();
        assert_eq!(found, [(LeadsTo::Cluster, Some(target.port))]);
    }

    #[test]
    fn each_fault_of_tls_has_its_option() {
        use rustls::{AlertDescription, CertificateError, Error};
        let other_name = CertificateError::NotValidForNameContext {
            expected: "10.0.0.1".try_into().unwrap(),
            presented: Vec::new(),
        };
        for (error, option) in [
            (CertificateError::UnknownIssuer.into(), "--ca-file"),
            (other_name.into(), "a name in its certificate"),
            (
                Error::AlertReceived(AlertDescription::CertificateRequired),
                "--client-cert",
            ),
            (
                Error::AlertReceived(AlertDescription::UnknownCA),
                "--client-cert",
            ),
        ] {
            let advice = super::advice(super::FailureKind::Tls, &error.to_string());
            assert!(advice.ends_with(option), "{error}: {advice}");
        }
    }
}
