//! Who is behind a connection: its application, and its own address where a load balancer hides that from the broker.
//! Everything that names a client asks here.

use super::connections::{ConnectionRow, Ends};
use crate::collections::IntoTree;
use crate::definitions::resource::{Cell, Resource, ResourcePage};
use crate::model::Model;
use crate::moment::Moment;
use crate::queues::family;
use crate::text::Shown;
use crate::text::words::some;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// `billing`, `worker-*` for a family, or `shop@10.0.0.5` for clients that give no name. The names of one user's family
/// are equal, however they are shown.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "Shown", into = "Shown")]
pub struct ApplicationName {
    text: Shown,
    family: Arc<(Shown, Option<Shown>)>,
    /// Whether it is named after its library, which no log mentions.
    is_library: bool,
}

/// What a client has told the broker about itself.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Login {
    /// The name of its connection, or the id of an MQTT client or an AMQP 1.0 container.
    pub name: Option<Shown>,
    pub user: Option<Shown>,
    /// In milliseconds.
    pub connected_at: Option<u64>,
    /// Its protocol, if the broker keeps no rates for that.
    pub uncounted: Option<Shown>,
    /// Its library, with the version.
    pub library: Option<Shown>,
}

/// Where a client connects from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientOrigin {
    Own(IpAddr),
    /// Only the load balancer's address is known.
    Balancer(IpAddr),
}

#[derive(Debug, Clone)]
pub struct Identity {
    pub application: ApplicationName,
    /// Its own name within the family.
    pub name: Shown,
    pub is_named: bool,
    pub origin: Option<ClientOrigin>,
}

/// The identities of the listed connections.
#[derive(Debug, Default)]
pub struct Directory {
    pub identities: HashMap<Shown, Identity>,
    /// When each application was first listed, and with how many connections.
    pub(crate) first_seen: BTreeMap<ApplicationName, (Moment, usize)>,
    /// The protocols in use for which the broker keeps no rates.
    pub uncounted: BTreeSet<Shown>,
    /// Whether a load balancer's table of sessions would tell more.
    pub lacks_addresses: bool,
    /// The users whose clients without a name have used several libraries, and so are several applications.
    shared_users: BTreeSet<Option<Shown>>,
}

impl Login {
    /// Its library without the version, or its protocol where clients name no library.
    fn software(&self) -> Option<&str> {
        let library = self.library.as_ref().or(self.uncounted.as_ref())?.raw();
        let named = library.rsplit_once(' ').filter(|(_, last)| {
            self.library.is_some() && last.contains(|c: char| c.is_ascii_digit())
        });
        Some(named.map_or(library, |(name, _)| name))
    }
}

impl ApplicationName {
    /// `connection` is the broker's name for it, which begins with the client's address.
    pub(crate) fn new(given: Option<&Shown>, user: Option<&Shown>, connection: &str) -> Self {
        let given = given.filter(|name| !name.is_empty());
        let text = given
            .cloned()
            .unwrap_or_else(|| unnamed(user, peer(connection)));
        Self::in_family(text, &family::pattern(given.map_or("", Shown::raw)), user)
    }

    fn in_family(text: Shown, pattern: &str, user: Option<&Shown>) -> Self {
        let pattern = if is_anonymous(pattern) {
            unnamed(user, Some("*"))
        } else {
            Shown::new(pattern)
        };
        Self {
            text,
            family: Arc::new((pattern, user.cloned())),
            is_library: false,
        }
    }

    pub(crate) fn of(row: &ConnectionRow) -> Self {
        Self::new(row.given_name.as_ref(), row.user.as_ref(), row.name.raw())
    }

    pub const fn text(&self) -> &Shown {
        &self.text
    }

    pub fn pattern(&self) -> &Shown {
        &self.family.0
    }

    /// What the names of all its connections contain, if it stands for several.
    pub fn common_part(&self) -> Option<&str> {
        if self.is_library {
            return self.family.1.as_ref().map(Shown::as_str);
        }
        let parts = self
            .text
            .as_str()
            .split('*')
            .map(|part| part.trim_end_matches('@'));
        parts
            .max_by_key(|part| part.len())
            .filter(|_| self.text.raw().contains('*'))
    }
}

/// A name that is generated throughout says as little as none.
fn is_anonymous(pattern: &str) -> bool {
    matches!(pattern, "" | "*")
}

fn shared_users<'a>(
    logins: impl Iterator<Item = (&'a Login, &'a String)>,
) -> BTreeSet<Option<Shown>> {
    let mut first = BTreeMap::new();
    let mut shared = BTreeSet::new();
    for (login, _) in logins.filter(|(_, pattern)| is_anonymous(pattern)) {
        if let Some(software) = login.software()
            && *first.entry(&login.user).or_insert(software) != software
        {
            shared.insert(login.user.clone());
        }
    }
    shared
}

fn peer(connection: &str) -> Option<&str> {
    Some(connection.split_once(" -> ")?.0.rsplit_once(':')?.0)
}

fn unnamed(user: Option<&Shown>, address: Option<&str>) -> Shown {
    let parts: Vec<&str> = user.map(Shown::raw).into_iter().chain(address).collect();
    Shown::new(&parts.join("@"))
}

/// Exactly this name, whoever has it.
impl From<Shown> for ApplicationName {
    fn from(text: Shown) -> Self {
        Self {
            family: Arc::new((text.clone(), None)),
            is_library: false,
            text,
        }
    }
}

impl From<ApplicationName> for Shown {
    fn from(name: ApplicationName) -> Self {
        name.text
    }
}

impl PartialEq for ApplicationName {
    fn eq(&self, other: &Self) -> bool {
        self.family == other.family
    }
}

impl Eq for ApplicationName {}

impl PartialOrd for ApplicationName {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ApplicationName {
    fn cmp(&self, other: &Self) -> Ordering {
        self.family.cmp(&other.family)
    }
}

impl Hash for ApplicationName {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.family.hash(state);
    }
}

impl fmt::Display for ApplicationName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}

impl fmt::Display for ClientOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Own(address) => write!(f, "{address}"),
            Self::Balancer(address) => write!(f, "{address} (LB)"),
        }
    }
}

impl Identity {
    pub const fn is_hidden(&self) -> bool {
        matches!(self.origin, Some(ClientOrigin::Balancer(_)))
    }

    pub fn address(&self) -> Option<String> {
        self.origin.map(|origin| origin.to_string())
    }
}

impl Model {
    /// Whether a load balancer can be asked for its sessions.
    pub fn has_session_tables(&self) -> bool {
        self.inventory
            .balancers()
            .any(|(_, balancer)| balancer.socket.is_some())
    }

    /// The client's own end of a connection that came through a load balancer.
    pub fn behind_balancer(&self, ends: Ends, connected_at: Option<u64>) -> Option<SocketAddr> {
        let mut found = self
            .sessions
            .values()
            .filter_map(|table| table.last()?.client_of(ends, connected_at));
        let first = found.next()?;
        // On loopback, two load balancers may have the same pair of ports.
        found.all(|other| other == first).then_some(first)
    }

    fn origin(&self, ends: Ends, connected_at: Option<u64>) -> ClientOrigin {
        let peer = ends.client.ip();
        let is_shared = peer.is_loopback() || self.inventory.vips.contains(&peer);
        match self.behind_balancer(ends, connected_at) {
            Some(client) => ClientOrigin::Own(client.ip()),
            None if self
                .inventory
                .balancers()
                .any(|(host, _)| is_shared || self.has_address(host, peer)) =>
            {
                ClientOrigin::Balancer(peer)
            }
            None => ClientOrigin::Own(peer),
        }
    }

    fn new_identity(
        &self,
        connection: &str,
        login: &Login,
        pattern: &str,
        directory: &Directory,
    ) -> Identity {
        let origin = Ends::from_name(connection).map(|ends| self.origin(ends, login.connected_at));
        let address = origin.map(|origin| origin.to_string());
        let given = login.name.clone().filter(|name| !name.is_empty());
        let is_named = given.is_some();
        let name = given.unwrap_or_else(|| {
            unnamed(login.user.as_ref(), address.as_deref().or(peer(connection)))
        });
        let user = login.user.as_ref();
        let is_shared = is_anonymous(pattern) && directory.shared_users.contains(&login.user);
        let application = match login.software().filter(|_| is_shared) {
            Some(software) => {
                let label = format!("{software} ({})", user.map_or("", Shown::raw));
                ApplicationName {
                    is_library: true,
                    ..ApplicationName::in_family(Shown::new(&label), &label, user)
                }
            }
            None => ApplicationName::in_family(name.clone(), pattern, user),
        };
        Identity {
            application,
            name,
            is_named,
            origin,
        }
    }

    /// Who has the connection with this name. `login` stands in if it is not listed.
    pub(crate) fn identity_by(&self, connection: &Shown, login: &Login) -> Cow<'_, Identity> {
        let listed = self.directory.identities.get(connection);
        let is_same = |listed: &&Identity| {
            (login.user.is_none() || login.user == listed.application.family.1)
                && login.name.as_ref().is_none_or(|name| *name == listed.name)
        };
        listed.filter(is_same).map_or_else(
            || {
                let pattern = family::pattern(login.name.as_ref().map_or("", Shown::raw));
                Cow::Owned(self.new_identity(connection.raw(), login, &pattern, &self.directory))
            },
            Cow::Borrowed,
        )
    }

    pub fn identity_at(&self, connection: &Shown, user: Option<&Shown>) -> Cow<'_, Identity> {
        self.identity_by(
            connection,
            &Login {
                user: user.cloned(),
                ..Login::default()
            },
        )
    }

    pub fn identity_of(&self, row: &ConnectionRow) -> Cow<'_, Identity> {
        self.identity_by(&row.name, &row.login())
    }

    /// The application of the connection with this name.
    pub fn application_at(&self, connection: &str, user: Option<&Shown>) -> ApplicationName {
        self.identity_at(&Shown::new(connection), user)
            .application
            .clone()
    }

    /// The name under which the family of `name` is listed.
    pub fn family_name<'a>(&'a self, name: &'a ApplicationName) -> &'a ApplicationName {
        self.directory
            .first_seen
            .get_key_value(name)
            .map_or(name, |(listed, _)| listed)
    }

    /// The connections of the newer list, with the names that only the list of subscribers has.
    fn logins(&self) -> BTreeMap<&Shown, Login> {
        let clients = self
            .subscriptions
            .last()
            .map(|subscriptions| &subscriptions.clients);
        let mut logins = BTreeMap::new();
        for row in self.connections.last().iter().flat_map(|page| &page.rows) {
            logins.insert(&row.name, row.login());
        }
        let is_newer = self.subscriptions.seen_at() > self.connections.seen_at();
        if let Some(clients) = clients {
            logins.retain(|name, _| !is_newer || clients.contains_key(*name));
            for (name, login) in clients {
                if is_newer
                    || logins
                        .get(name)
                        .is_some_and(|listed| listed.connected_at == login.connected_at)
                {
                    logins.insert(name, login.clone());
                }
            }
        }
        logins
    }

    /// Identifies the listed connections again.
    pub(crate) fn note_clients(&mut self, at: Moment) {
        let logins = self.logins();
        let names: Vec<_> = logins
            .values()
            .map(|login| (&login.user, login.name.as_ref().map_or("", Shown::raw)))
            .collect();
        let patterns = family::patterns(&names);
        let mut directory = Directory {
            shared_users: &self.directory.shared_users
                | &shared_users(logins.values().zip(&patterns)),
            ..Directory::default()
        };
        let mut families: BTreeMap<ApplicationName, Vec<(&Shown, Identity)>> = BTreeMap::new();
        for ((connection, login), pattern) in logins.iter().zip(patterns) {
            let identity = self.new_identity(connection.raw(), login, &pattern, &directory);
            directory.lacks_addresses |= identity.is_hidden();
            directory.uncounted.extend(login.uncounted.clone());
            families
                .entry(identity.application.clone())
                .or_default()
                .push((connection, identity));
        }
        for (mut application, members) in families {
            // A new client's address is not known yet, and must not rename its application meanwhile.
            let telling = members
                .iter()
                .filter(|(_, member)| member.is_named || !member.is_hidden());
            let mut names = telling.map(|(_, member)| &member.application.text);
            if let Some(first) = names.next() {
                application.text = if names.all(|name| name == first) {
                    first
                } else {
                    application.pattern()
                }
                .clone();
            }
            let first = self.directory.first_seen.get(&application).copied();
            directory
                .first_seen
                .insert(application.clone(), first.unwrap_or((at, members.len())));
            for (connection, member) in members {
                directory.identities.insert(
                    connection.clone(),
                    Identity {
                        application: application.clone(),
                        ..member
                    },
                );
            }
        }
        self.directory = Arc::new(directory);
    }

    /// Gives the consumers without a name their own address.
    pub(crate) fn name_consumers(&self, page: &mut ResourcePage) {
        let spec = Resource::Consumers.spec();
        for row in &mut page.rows {
            if let (Cell::Word(connection), Cell::Word(user), Cell::Unknown) = (
                spec.cell(row, "connection"),
                spec.cell(row, "user"),
                spec.cell(row, "application"),
            ) {
                let name = self.identity_at(connection, Some(user)).name.clone();
                row.0.pop();
                row.0.push(Cell::Word(name));
            }
        }
    }
}

/// `10.0.0.5, 10.0.0.6`; `None` if no address is known.
pub fn addresses(origins: impl IntoIterator<Item = Option<ClientOrigin>>) -> Option<String> {
    let known: BTreeSet<ClientOrigin> = origins.into_iter().flatten().into_set();
    (!known.is_empty()).then(|| some(known))
}
