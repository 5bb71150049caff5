//! What is known about a cluster: the latest reading of each source, with its age.
//!
//! Observations enter through `Model::apply`. Only `clock` and `input` touch the machine; all the rest is pure.

pub mod changes;
pub mod clients;
pub mod clock;
pub mod cluster;
mod collections;
pub mod definitions;
pub mod haproxy;
pub mod history;
pub mod hosts;
pub mod input;
pub mod inventory;
pub mod logs;
pub mod messages;
pub mod metrics;
mod mode;
pub mod model;
pub mod moment;
mod name;
pub mod procedure;
pub mod queues;
mod readings;
pub mod subject;
pub mod syntax;
pub mod text;
pub mod vip;

pub use changes::change::{
    Change, ChangeKind, ConsumerGroup, EffectivePolicy, LimitName, ObjectKind, ObjectPlace,
    PolicyKind, QueueConsumers, Verb, VipState,
};
pub use changes::change_log::ChangeLog;
pub use changes::logged::LoggedChange;
pub use changes::span::{Span, SpanState};
pub use clients::activity::{ClientActivity, Gap, Publication, StreamReader, Target};
pub use clients::applications::{
    Application, ApplicationTraffic, Grouping, Subscription, Subscriptions,
};
pub use clients::canary::{CanaryPath, Greeting, RoundTrip};
pub use clients::certificate::{Lapse, Names, TlsFault, Validity};
pub use clients::connections::{
    ChannelPage, ChannelRow, ConnectionPage, ConnectionRow, Ends, Route,
};
pub use clients::identity::{ApplicationName, ClientOrigin, Identity, Login};
pub use clients::ports::{
    ClientPort, ClientProtocol, GreetingFault, Offer, PortOwner, PortReply, PortSources,
    PortSurvey, PortTest, PortTrial, Requirement, Vantage,
};
pub use clients::reachability::{Reach, Without};
pub use clients::scenario::{Majority, Scenario};
pub use cluster::alarm::{Alarm, AlarmLimit, AlarmResource};
pub use cluster::broker::{
    ApiUser, BrokerReport, Churn, Holdings, InsideReport, Listener, MessageTotals, MetadataStore,
    MetadataStoreReport, NodeRow, NodeStats, NodeStatus, NodeType, ObjectTotals, Policy,
    PolicyView, Turnover, Version, ViewScope,
};
pub use cluster::capability::Capability;
pub use cluster::data_directory::{DataReport, DataState};
pub use cluster::expected::Expected;
pub use cluster::majority::{QuorumMember, QuorumVerdict};
pub use cluster::node::{
    BrokerService, Liveness, MemberEvidence, NodeState, NodeView, Response, SilentHosts, StateRule,
};
pub use cluster::node_release::{DataSpace, NodeExtensions, NodeRelease};
pub use cluster::refused_logins::Refusals;
pub use cluster::releases::Feature;
pub use cluster::removed_settings::{Removal, RemovedSetting};
pub use cluster::run_facts::{ClusterPart, Leftover, PartCondition, Progress, RunFact, Trace};
pub use cluster::shutdown::{DataDirectory, NodeFiles, Patience, StopRecord, WholeStop};
pub use cluster::upgrade_paths::{ReleaseSeries, Upgrade};
pub use collections::{IntoTree, Ordered};
pub use definitions::api_object::{ObjectQuery, ObjectReport};
pub use definitions::catalog::{Catalog, Grant, Routing};
pub use definitions::limits::{LimitOwner, LimitReport};
pub use definitions::link_definition::{LinkDefinition, LinkName, LinkSide};
pub use definitions::link_uri::{LinkUri, LinkUriError};
pub use definitions::links::{BrokerLink, LinkKind, LinkReport};
pub use definitions::permissions::Permission;
pub use definitions::policy::keys::{PolicyKey, PolicyTarget, Takes};
pub use definitions::policy::pattern::PolicyPattern;
pub use definitions::policy::{
    ApplyTo, Definition, PolicyFault, PolicyLayer, PolicyName, PolicyRule, Support,
};
pub use definitions::resource::{
    Cell, Holds, Resource, ResourceField, ResourcePage, ResourceRow, ResourceSpec, Shape, Well,
};
pub use definitions::vhost::{BindingRow, Bound, ConsumerRow, ExchangeRow, Upstream, VhostReport};
pub use definitions::{
    Admission, Defined, DefinedObject, Definitions, DefinitionsPart, Export, ImportExtensions,
    ImportRejection, SavedDefinitions,
};
pub use haproxy::counters::{Counted, Counters, HaproxyCounter};
pub use haproxy::file_facts::{CheckScript, HeaderMismatch};
pub use haproxy::greetings::ServerGreeting;
pub use haproxy::server_mapping::{KnownServer, MatchBasis, Placed, Protocol, SideServer};
pub use haproxy::sessions::Sessions;
pub use haproxy::state::{BalancerState, Front};
pub use haproxy::stats::{
    Backend, BalancerReport, Entrance, Frontend, Left, ServerRole, ServerRow, ServerStatus,
    ServerUsage, StatsVia, UnreadLine,
};
pub use history::gathered::{Gathered, PastRun, Search};
pub use history::given::Collector;
pub use history::kind::IncidentKind;
pub use history::record::{Count, HostLogs, LogSource, Record, Writer};
pub use history::samples::{ChartSeries, ChartStep, PastTraffic, SampleQuery};
pub use history::window::Window;
pub use hosts::admission::denial::{Denial, DenialReason, Ongoing};
pub use hosts::admission::tls::{KeyMatch, TlsListener};
pub use hosts::boot::{BootReport, FileFault, Pending};
pub use hosts::config_check::ConfigVerdict;
pub use hosts::config_files::{ConfigFile, ConfigFiles, ConfigKind, FileContent, Replaced};
pub use hosts::cookie::{CookieDigest, CookieReport};
pub use hosts::firewall::{Firewall, FirewallReport, FirewallTraffic, Opening, Zone};
pub use hosts::installation::Installation;
pub use hosts::listeners::{Bind, ListenerReport, PortFault, PortProbe};
pub use hosts::load::{Bottleneck, LoadReport};
pub use hosts::machine::{MachineReport, Space};
pub use hosts::packages::{Manager, Package, PackageReport};
pub use hosts::services::{
    AddressFlaw, AddressReport, AddressVia, CanaryReport, Dad, Found, HostAddress, Met, NameReport,
    PortKind, PortTried, ProcessExit, ServiceLife, ServiceReport, UnitState,
};
pub use hosts::settings::{CookieFile, Selinux, SettingsReport};
pub use hosts::start_report::Flag;
pub use hosts::sudo::Sudoer;
pub use input::{DecodedFile, Encoding};
pub use inventory::amqp_route::{AddressOrigin, AmqpRoute};
pub use inventory::{
    Accepted, Access, AmqpEntry, AmqpTls, ApiEntry, BalancerEntry, BlueprintEntry, Containers,
    HostEntry, Inventory, Keepalived, QueueDefault, ServiceNames, Thresholds,
};
pub use logs::boot_faults::StartFault;
pub use logs::catalogue::events::{Exit, Intent, LogEvent, StopBy};
pub use logs::catalogue::{FoundText, LogScope, LogText, NamedRunbook};
pub use logs::client_errors::{
    ClientError, ClientFault, ErrorObject, ErrorReason, FailedBoot, GivenLog, NotALog, ReadLog,
    Redeclaration,
};
pub use logs::lines::{Level, LogEntry, LogPage, LogRow, Program};
pub use logs::reader::entries::{Entry, EntryReader};
pub use logs::start_failures::{Diagnosis, Repair, Startup};
pub use messages::export::{CopyFolder, ExportSummary, Exported, LargestBody, Position};
pub use messages::filter::{Candidate, FilterError, MessageFilter, Unjudged, Value, Verdict};
pub use messages::origin::{MessageOrigin, OriginPlace};
pub use messages::pairs::PairError;
pub use messages::{Body, Death, Looked, Message, Start, Tapped};
pub use metrics::flow::{
    ChannelUse, CloseLook, ConsumingClient, DatedSamples, ExchangeFlow, FlowReport, QueueFlow,
    RoutedSpell, SampleSeries, Samples, StalledReader, Totals, Unrouted,
};
pub use metrics::history::{MetricsHistory, MetricsSample};
pub use metrics::stops::{IdleChannel, Silence, Stop, StoppedActivity};
pub use metrics::thresholds::QueueThresholds;
pub use metrics::totals::Shares;
pub use metrics::trend::Supply;
pub use metrics::usage::{
    BrokerPart, Cpu, FanOut, Figure, Habit, Load, Owner, UsagePattern, UsageReport, UsageRow,
};
pub use mode::{AccessRule, ConfirmRule, MayProbe, Mode, ReadOnly, Requested, Restrictions};
pub use model::Model;
pub use moment::Moment;
pub use name::{
    ClusterName, DataPath, Digest, Duplicates, HaproxyName, HostName, MessageDigest, NodeName,
    QueueName, RunId, ServiceName, SocketPath, Stamp, VhostName,
};
pub use procedure::{Parameter, Procedure, ProcedureStep, Task, Values};
pub use queues::census::Census;
pub use queues::declarations::{Declaration, Declarations, Encoded, QueueUsage, TypedBinding};
pub use queues::depths::{Sweep, SweptBy};
pub use queues::drain::balance::{Deficit, MessageExit};
pub use queues::drain::consumer::{ConsumerSamples, StalledConsumer};
pub use queues::drain::past::{PastTrouble, QueuePast, Spell};
pub use queues::drain::{DrainObstacle, MessageRates, Repeats, Symptom, Undrained};
pub use queues::exposure::{ExposedClient, ExposedQueue, ExposedSubscription, Exposure, QueueId};
pub use queues::family::{FamilyGroup, Membership, QueueGroup};
pub use queues::migration::{Feeder, Goal, Marker, Original, PastMigration, Pause, QueueMigration};
pub use queues::replicas::{
    FolderState, ReplicaChoice, ReplicaFolder, ReplicaGroup, ReplicaReport, ReplicaState, Reserve,
};
pub use queues::report::{Binding, Consumer, QueueReport};
pub use queues::retention::{DeadLetter, KnownSeries, Overflow, QueueKind, Settings};
pub use queues::row::{BacklogReason, QueueFacts, QueueFigures, QueuePage, QueueRow, QueueType};
pub use queues::settings::{Keys, QueueSetting, SettingOrigin};
pub use queues::stranded::{Stranded, Survivors};
pub use queues::streams::StreamReport;
pub use queues::{DeleteCondition, NoQueue, QueueTrouble};
pub use readings::list::{Page, Tally};
pub use readings::observation::{FailureKind, Observation, SourceFailure, SourceId, SourceKey};
pub use readings::reading::{ByHost, Freshness, Reading};
pub use readings::snapshot::Snapshot;
pub use readings::source::{Payload, SourceKind};
pub use readings::source_status::SourceStatus;
pub use readings::spec::{Cost, Demand, Pace, Scope, Script, System};
pub use subject::Subject;
pub use syntax::haproxy::proxy::Proxy;
pub use syntax::haproxy::{Line, Section, Word};
pub use syntax::keepalived::{FileLine, Files, KeepalivedConfig, Statement};
pub use syntax::rabbitmq::ConfSetting;
pub use text::Shown;
pub use text::aim::{Aim, Rmqtop};
pub use text::document::{Document, DocumentFormat, Markup};
pub use text::filter::FilterCondition;
pub use text::secrets::Masker;
pub use text::withheld::Withheld;
pub use vip::capture::Advert;
pub use vip::moves::VipMoves;
pub use vip::takeover::{Failing, Takeover};
pub use vip::vrrp::{
    Check, Daemon, InterfaceState, Preempts, VrrpConfig, VrrpInstance, VrrpReport,
};
pub use vip::{Outlook, VipVerdict, VipView};

pub use logs::reader::entries::crash_reason;
