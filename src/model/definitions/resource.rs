//! Owns the table of what the management API lists and the console only shows: exchanges, users,
//! permissions and the like. To add one, add a variant and its row.

use crate::collections::Ordered;
use crate::model::Model;
use crate::name::VhostName;
use crate::readings::list::Page;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Every virtual host has seven exchanges that the broker declares.
pub(crate) fn own_exchanges_first(page: &mut Page<ResourceRow>) {
    page.rows.order_by_key(|row| {
        let name = row.cell(0).word();
        matches!(name, "" | "(default)") || name.starts_with("amq.")
    });
}

/// A kind of resource.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::EnumCount,
    strum::VariantArray,
)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// Exchanges.
    Exchanges,
    /// Bindings of queues and exchanges.
    Bindings,
    /// Virtual hosts.
    Vhosts,
    /// Users, without any secret.
    Users,
    /// What users may do in each virtual host.
    Permissions,
    /// Consumers.
    Consumers,
    /// Feature flags.
    Flags,
    /// Features that a later release will not have.
    Deprecated,
    /// Shovels.
    Shovels,
    /// Federation links.
    Federation,
    /// Streams.
    Streams,
    /// Limits of virtual hosts.
    Limits,
    /// What a backup of the definitions holds.
    Definitions,
    /// Permissions, topic permissions and limits, of users and virtual hosts.
    Access,
    OperatorPolicies,
}

/// What the answer for a kind of resource holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holds {
    /// A plain list of the resources.
    Them,
    /// The list of all queues, filtered to this type.
    Queues(&'static str),
    /// A list for each kind of definition, with secrets: they are only counted, and only if there
    /// are few queues.
    Definitions,
    /// Four lists, whose rows are brought into one shape.
    Access,
}

/// How a kind of resource is queried and shown.
#[derive(Debug, Clone, Copy)]
pub struct ResourceSpec {
    /// Which kind.
    pub kind: Resource,
    /// Its name in the palette, and the word for its rows.
    pub name: &'static str,
    /// The title of its pane.
    pub title: &'static str,
    /// A one-sentence description.
    pub doc: &'static str,
    /// The path below `/api/`.
    pub path: &'static str,
    /// The plugin or release that this API path needs.
    pub needs: &'static str,
    /// The shape of the answer.
    pub holds: Holds,
    /// Its columns, from left to right.
    pub fields: &'static [ResourceField],
    /// The ids of the columns that identify a resource. None of them changes with its state.
    pub key: &'static [&'static str],
    /// The condition for a healthy resource.
    pub well: Well,
}

/// The condition for a healthy resource. Columns are named by their ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Well {
    /// It has no state that could be a fault.
    Always,
    /// This column has one of these states; if it has a state for each node, on all of them.
    In(&'static str, &'static [&'static str]),
    /// The numbers in these two columns are equal.
    Equal(&'static str, &'static str),
}

/// A column of a resource.
#[derive(Debug, Clone, Copy)]
pub struct ResourceField {
    /// Its name, which is unique among the columns.
    pub id: &'static str,
    /// Its heading.
    pub title: &'static str,
    /// The letter of the heading that sorts by it.
    pub letter: char,
    /// Its place in the answer, as a JSON pointer (RFC 6901).
    pub from: &'static str,
    /// What an empty name means.
    pub empty: Option<&'static str>,
    /// The type of its values.
    pub shape: Shape,
    /// If there is no room, the column with the highest value is left out first; 0 never is.
    pub priority: u8,
}

/// The type of a column's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// Names and words.
    Words,
    /// A state for each node: `running` if it is on all, or else the other nodes with their states.
    States,
    /// Whole numbers, aligned right. A list shows its length.
    Figures,
    /// A rate per second.
    Rates,
    /// Times, in milliseconds since 1970; 0 without one.
    Times,
}

const fn field(
    id: &'static str,
    title: &'static str,
    letter: char,
    from: &'static str,
) -> ResourceField {
    ResourceField {
        id,
        title,
        letter,
        from,
        empty: None,
        shape: Shape::Words,
        priority: 0,
    }
}

impl ResourceField {
    const fn drops(mut self, priority: u8) -> Self {
        self.priority = priority;
        self
    }

    const fn figures(mut self) -> Self {
        self.shape = Shape::Figures;
        self
    }

    const fn states(mut self) -> Self {
        self.shape = Shape::States;
        self
    }

    const fn rates(mut self) -> Self {
        self.shape = Shape::Rates;
        self
    }

    const fn times(mut self) -> Self {
        self.shape = Shape::Times;
        self
    }

    const fn or(mut self, words: &'static str) -> Self {
        self.empty = Some(words);
        self
    }
}

/// The requirement that every supported broker meets.
const NOTHING: &str = "RabbitMQ 3.10 or later";

/// Every kind, in the order of `Resource`.
#[rustfmt::skip]
pub static RESOURCES: &[ResourceSpec] = &[
    ResourceSpec {
        kind: Resource::Exchanges, name: "exchanges", title: "Exchanges", path: "exchanges", needs: NOTHING, holds: Holds::Them,
        doc: "Every exchange, with its incoming messages.",
        key: &["exchange", "vhost"], well: Well::Always,
        fields: &[
            field("exchange", "EXCHANGE", 'E', "/name").or("(default)"),
            field("vhost", "VHOST", 'V', "/vhost").drops(4),
            field("type", "TYPE", 'T', "/type"),
            field("in_rate", "IN/S", 'S', "/message_stats/publish_in_details/rate").rates().drops(1),
            field("durable", "DURABLE", 'D', "/durable").drops(3),
            field("internal", "INTERNAL", 'I', "/internal").drops(5),
            field("arguments", "ARGUMENTS", 'A', "/arguments").drops(2),
        ],
    },
    ResourceSpec {
        kind: Resource::Bindings, name: "bindings", title: "Bindings", path: "bindings", needs: NOTHING, holds: Holds::Them,
        doc: "Every binding: which messages of an exchange reach a queue or another exchange.",
        key: &["source", "routing_key", "destination", "to", "vhost", "arguments"], well: Well::Always,
        fields: &[
            field("source", "SOURCE", 'S', "/source").or("(default)"),
            field("routing_key", "ROUTING KEY", 'K', "/routing_key"),
            field("destination", "DESTINATION", 'D', "/destination"),
            field("to", "TO", 'T', "/destination_type").drops(2),
            field("vhost", "VHOST", 'V', "/vhost").drops(3),
            field("arguments", "ARGUMENTS", 'A', "/arguments").drops(1),
        ],
    },
    ResourceSpec {
        kind: Resource::Vhosts, name: "vhosts", title: "Virtual hosts", path: "vhosts", needs: NOTHING, holds: Holds::Them,
        doc: "Every virtual host, with its messages and whether it runs on each node.",
        key: &["vhost"], well: Well::In("state", &["running"]),
        fields: &[
            field("vhost", "VHOST", 'V', "/name"),
            field("messages", "MESSAGES", 'M', "/messages").figures(),
            field("ready", "READY", 'Y', "/messages_ready").figures().drops(4),
            field("unacked", "UNACKED", 'U', "/messages_unacknowledged").figures().drops(5),
            field("queue_type", "QUEUE TYPE", 'Q', "/default_queue_type").drops(2),
            field("tracing", "TRACING", 'T', "/tracing").drops(3),
            field("state", "STATE", 'S', "/cluster_state").states(),
            field("description", "DESCRIPTION", 'D', "/description").drops(6),
        ],
    },
    ResourceSpec {
        kind: Resource::Users, name: "users", title: "Users", path: "users", needs: NOTHING, holds: Holds::Them,
        doc: "Every user of the broker with its tags and limits.",
        key: &["user"], well: Well::Always,
        fields: &[
            field("user", "USER", 'U', "/name"),
            field("tags", "TAGS", 'T', "/tags"),
            field("limits", "LIMITS", 'L', "/limits").drops(1),
        ],
    },
    ResourceSpec {
        kind: Resource::Permissions, name: "permissions", title: "Permissions", path: "permissions", needs: NOTHING, holds: Holds::Them,
        doc: "What each user may configure, write and read in each virtual host.",
        key: &["user", "vhost"], well: Well::Always,
        fields: &[
            field("user", "USER", 'U', "/user"),
            field("vhost", "VHOST", 'V', "/vhost"),
            field("configure", "CONFIGURE", 'C', "/configure"),
            field("write", "WRITE", 'W', "/write"),
            field("read", "READ", 'A', "/read"),
        ],
    },
    ResourceSpec {
        kind: Resource::Consumers, name: "consumers", title: "Consumers", path: "consumers", needs: NOTHING, holds: Holds::Them,
        doc: "Every consumer, with its queue, its prefetch and its connection.",
        key: &["queue", "vhost", "connection", "tag"], well: Well::Always,
        fields: &[
            field("queue", "QUEUE", 'Q', "/queue/name"),
            field("vhost", "VHOST", 'V', "/queue/vhost").drops(4),
            field("active", "ACTIVE", 'A', "/active").drops(1),
            field("acks", "ACKS", 'K', "/ack_required").drops(5),
            field("prefetch", "PREFETCH", 'P', "/prefetch_count").figures().drops(2),
            field("connection", "CONNECTION", 'C', "/channel_details/connection_name").drops(3),
            field("user", "USER", 'U', "/channel_details/user").drops(3),
            field("tag", "TAG", 'T', "/consumer_tag").drops(6),
            // The source adds it, from the list of connections.
            field("application", "APPLICATION", 'L', "/application"),
        ],
    },
    ResourceSpec {
        kind: Resource::Flags, name: "flags", title: "Feature flags", path: "feature-flags", needs: NOTHING, holds: Holds::Them,
        doc: "Every feature flag, and whether it is enabled.",
        key: &["flag"], well: Well::Always,
        fields: &[
            field("flag", "FLAG", 'F', "/name"),
            field("state", "STATE", 'S', "/state"),
            field("stability", "STABILITY", 'B', "/stability").drops(2),
            field("plugin", "PLUGIN", 'P', "/provided_by").drops(3),
            field("description", "DESCRIPTION", 'D', "/desc").drops(1),
        ],
    },
    ResourceSpec {
        kind: Resource::Deprecated, name: "deprecated", title: "Deprecated features", path: "deprecated-features", needs: "RabbitMQ 3.13 or later", holds: Holds::Them,
        doc: "Features that a later release will not have, and whether they are still permitted; lint names those in use.",
        key: &["feature"], well: Well::Always,
        fields: &[
            field("feature", "FEATURE", 'F', "/name"),
            field("state", "STATE", 'S', "/state"),
            field("phase", "PHASE", 'P', "/deprecation_phase").drops(1),
            field("description", "DESCRIPTION", 'D', "/desc").drops(2),
        ],
    },
    ResourceSpec {
        kind: Resource::Shovels, name: "shovels", title: "Shovels", path: "shovels", needs: "the plugin rabbitmq_shovel_management", holds: Holds::Them,
        doc: "Every shovel with its state.",
        // A static shovel runs on every node that is configured for it.
        key: &["shovel", "vhost", "node"], well: Well::In("state", &["running", "flow"]),
        fields: &[
            field("shovel", "SHOVEL", 'S', "/name"),
            field("vhost", "VHOST", 'V', "/vhost").drops(2),
            field("state", "STATE", 'T', "/state"),
            field("from", "FROM", 'F', "/src_queue").drops(1),
            field("to", "TO", 'O', "/dest_queue").drops(1),
            field("node", "NODE", 'N', "/node").drops(3),
        ],
    },
    ResourceSpec {
        kind: Resource::Federation, name: "federation", title: "Federation", path: "federation-links", needs: "the plugin rabbitmq_federation_management", holds: Holds::Them,
        doc: "Every federation link with its state.",
        key: &["upstream", "exchange", "queue", "vhost"], well: Well::In("status", &["running"]),
        fields: &[
            field("upstream", "UPSTREAM", 'U', "/upstream"),
            field("status", "STATUS", 'S', "/status"),
            field("exchange", "EXCHANGE", 'E', "/exchange").drops(1),
            field("queue", "QUEUE", 'Q', "/queue").drops(1),
            field("vhost", "VHOST", 'V', "/vhost").drops(3),
            field("node", "NODE", 'N', "/node").drops(4),
            field("error", "ERROR", 'O', "/error").drops(2),
        ],
    },
    ResourceSpec {
        kind: Resource::Streams, name: "streams", title: "Streams", path: "queues", needs: NOTHING, holds: Holds::Queues("stream"),
        doc: "Every stream, with its leader, its replicas and what it keeps.",
        key: &["stream", "vhost"], well: Well::Equal("online", "replicas"),
        fields: &[
            field("stream", "STREAM", 'S', "/name"),
            field("vhost", "VHOST", 'V', "/vhost").drops(5),
            field("leader", "LEADER", 'L', "/node"),
            field("replicas", "REPLICAS", 'P', "/members").figures().drops(1),
            field("online", "ONLINE", 'O', "/online").figures(),
            field("segments", "SEGMENTS", 'E', "/segments").figures().drops(3),
            field("messages", "MESSAGES", 'M', "/messages").figures().drops(2),
            field("since", "KEPT SINCE", 'K', "/first_timestamp").times().drops(4),
        ],
    },
    ResourceSpec {
        kind: Resource::Limits, name: "limits", title: "Limits", path: "vhost-limits", needs: NOTHING, holds: Holds::Them,
        doc: "The limits of virtual hosts: connections and queues.",
        key: &["vhost"], well: Well::Always,
        fields: &[
            field("vhost", "VHOST", 'V', "/vhost"),
            field("connections", "CONNECTIONS", 'C', "/value/max-connections").figures(),
            field("queues", "QUEUES", 'Q', "/value/max-queues").figures(),
        ],
    },
    ResourceSpec {
        kind: Resource::Definitions, name: "definitions", title: "Definitions", path: "definitions", needs: NOTHING, holds: Holds::Definitions,
        doc: "How many objects a definitions export would contain. It never includes messages.",
        key: &["kind"], well: Well::Always,
        fields: &[
            field("kind", "KIND", 'K', "/kind"),
            field("count", "COUNT", 'C', "/count").figures(),
        ],
    },
    ResourceSpec {
        kind: Resource::Access, name: "access", title: "Access", path: "permissions", needs: NOTHING, holds: Holds::Access,
        doc: "Every permission, topic permission and limit.",
        key: &["user", "vhost", "kind", "on"], well: Well::Always,
        fields: &[
            field("user", "USER", 'U', "/user"),
            field("vhost", "VHOST", 'V', "/vhost"),
            field("kind", "KIND", 'K', "/kind"),
            field("on", "ON", 'O', "/exchange"),
            field("configure", "CONFIGURE", 'C', "/configure").or("^$"),
            field("write", "WRITE", 'W', "/write").or("^$"),
            field("read", "READ", 'A', "/read").or("^$"),
            field("limit", "LIMIT", 'L', "/limit").figures(),
        ],
    },
    ResourceSpec {
        kind: Resource::OperatorPolicies, name: "operator-policies", title: "Operator policies", path: "operator-policies", needs: NOTHING, holds: Holds::Them,
        doc: "Every operator policy.",
        key: &["policy", "vhost"], well: Well::Always,
        fields: &[
            field("policy", "POLICY", 'P', "/name"),
            field("vhost", "VHOST", 'V', "/vhost"),
            field("priority", "PRIO", 'I', "/priority").figures(),
            field("pattern", "PATTERN", 'T', "/pattern"),
            field("applies", "APPLIES TO", 'A', "/apply-to"),
            field("definition", "DEFINITION", 'D', "/definition"),
        ],
    },
];

impl Resource {
    /// Its row of the table.
    pub fn spec(self) -> &'static ResourceSpec {
        RESOURCES.get(self as usize).expect("each kind has a row")
    }
}

/// One resource: its fields, in the order of the columns.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ResourceRow(pub Vec<Cell>);

/// A field of a resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cell {
    /// The broker does not report it.
    Unknown,
    /// A number.
    Figure(f64),
    /// Anything else.
    Word(Shown),
}

/// All resources of one kind.
pub type ResourcePage = Page<ResourceRow>;

/// The stable ones among all feature flags: those that are enabled, and the others.
pub fn stable_flags(page: &ResourcePage) -> (Vec<&str>, Vec<&str>) {
    let stable = page
        .rows
        .iter()
        .filter(|row| row.cell(2).word() != "experimental");
    let (on, off): (Vec<_>, Vec<_>) = stable.partition(|row| row.cell(1).word() == "enabled");
    (names(&on), names(&off))
}

fn names<'a>(rows: &[&'a ResourceRow]) -> Vec<&'a str> {
    rows.iter().map(|row| row.cell(0).word()).collect()
}

impl Cell {
    /// Its text; empty for anything but a word.
    pub fn word(&self) -> &str {
        match self {
            Self::Word(word) => word.as_str(),
            Self::Unknown | Self::Figure(_) => "",
        }
    }
}

impl ResourceRow {
    /// One of its fields.
    pub fn cell(&self, column: usize) -> &Cell {
        self.0.get(column).unwrap_or(&Cell::Unknown)
    }
}

impl ResourceSpec {
    /// The cell of `row` in the column with this id.
    pub fn cell<'r>(&self, row: &'r ResourceRow, id: &str) -> &'r Cell {
        let column = self.fields.iter().position(|field| field.id == id);
        column.map_or(&Cell::Unknown, |column| row.cell(column))
    }

    /// The text in the column with this id, as the broker has it.
    pub fn text<'r>(&self, row: &'r ResourceRow, id: &str) -> Option<&'r str> {
        match self.cell(row, id) {
            Cell::Word(word) => Some(word.raw()),
            Cell::Unknown | Cell::Figure(_) => None,
        }
    }

    /// What distinguishes `row` from the others.
    pub fn key_of(&self, row: &ResourceRow) -> Shown {
        let words = self.key.iter().filter_map(|id| match self.cell(row, id) {
            Cell::Word(word) => Some(word.raw()),
            Cell::Unknown | Cell::Figure(_) => None,
        });
        Shown::new(&words.collect::<Vec<_>>().join(" "))
    }

    /// Whether `row` is known to be healthy.
    pub fn is_well(&self, row: &ResourceRow) -> bool {
        match self.well {
            Well::Always => true,
            Well::In(id, states) => {
                // `running`, or `rabbit@a nodedown, rabbit@b stopped`.
                let parts = self.cell(row, id).word().split(", ");
                let mut found = parts.filter_map(|part| part.rsplit(' ').next());
                found.all(|state| states.contains(&state))
            }
            Well::Equal(one, other) => {
                let one = self.cell(row, one);
                *one != Cell::Unknown && one == self.cell(row, other)
            }
        }
    }
}

impl Model {
    /// The virtual hosts that any reading has named.
    pub fn vhost_names(&self) -> BTreeSet<VhostName> {
        let mut names = BTreeSet::new();
        for row in self.queues.last().into_iter().flat_map(|page| &page.rows) {
            if !names.contains(&row.vhost) {
                names.insert(row.vhost.clone());
            }
        }
        names.extend(
            self.catalog
                .last()
                .into_iter()
                .flat_map(|catalog| catalog.vhosts.keys().cloned()),
        );
        let listed = self.resources.of(&Subject::Resources(Resource::Vhosts));
        for row in listed
            .and_then(|reading| reading.last())
            .into_iter()
            .flat_map(|page| &page.rows)
        {
            if let Cell::Word(name) = row.cell(0) {
                names.insert(VhostName(name.clone()));
            }
        }
        names
    }

    /// Some columns of a list that was looked into.
    pub fn listed_words<const N: usize>(
        &self,
        kind: Resource,
        ids: [&str; N],
    ) -> Option<Vec<[&str; N]>> {
        let page = self.resources.of(&Subject::Resources(kind))?.last()?;
        let columns = ids.map(|id| kind.spec().fields.iter().position(|it| it.id == id));
        Some(
            page.rows
                .iter()
                .map(|row| columns.map(|at| at.map_or("", |at| row.cell(at).word())))
                .collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{RESOURCES, Resource, Well};
    use strum::VariantArray;

    #[test]
    fn resource_table_is_in_variant_order() {
        let kinds: Vec<Resource> = RESOURCES.iter().map(|spec| spec.kind).collect();
        assert_eq!(kinds, Resource::VARIANTS);
    }

    #[test]
    fn key_and_state_columns_exist_and_do_not_overlap() {
        for spec in RESOURCES {
            let states = match spec.well {
                Well::Always => vec![],
                Well::In(id, _) => vec![id],
                Well::Equal(one, other) => vec![one, other],
            };
            for id in spec.key.iter().chain(&states) {
                assert!(spec.fields.iter().any(|it| it.id == *id), "{id}");
            }
            assert!(!spec.key.is_empty(), "{}", spec.name);
            assert!(!states.iter().any(|id| spec.key.contains(id)));
        }
    }
}
