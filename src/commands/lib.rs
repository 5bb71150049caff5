//! Everything that can be sent to a host or a broker, as typed values. Nothing here sends them.
//!
//! A `Read` and a `Change` are different types, and a `Change` can only be sent with a `Permit`.

pub mod broker;
mod change;
mod front;
pub mod host;
pub mod messages;
mod permit;
pub mod read;
mod remains;
pub mod shell;

pub use broker::api::{ApiAddress, ApiCall, Disrupts, LinkLogin, Method, Password, Request, Right};
pub use broker::clients::{CountPublishers, ListSessions, SampleProcesses};
pub use broker::cookie::{CookieVerb, PublicKey, Salt, Sealed};
pub use broker::ctl::{CtlVerb, Forgotten, Growth, QueuesVerb, UpgradeVerb};
pub use broker::release::{ReleaseChange, ReleaseVerb};
pub use broker::user::Account;
pub use change::Change;
pub use front::drill::{DrillFault, DrillVerb};
pub use front::haproxy::{AdminChannel, Form, ServerState, SetServer, ShutSessions};
pub use front::keepalived::FilePattern;
pub use host::files::{FilePassword, FileVerb};
pub use host::firewall::RuleSet;
pub use host::history::{SearchLogs, Selection};
pub use host::journals::JournalPart;
pub use host::lock::{HostLock, Rights, UnitName};
pub use host::peers::Peer;
pub use host::service::ServiceVerb;
pub use messages::live::{Content, Copies, Feed, Publication, StreamStart, Tap};
pub use messages::migration::{Attempt, MessageCount, Migration};
pub use messages::scan::{ExportFile, Holding, MessageImport, MessageScan, NewQueue, Outlet};
pub use messages::{
    AmqpAddress, CheckedDelete, Destination, DistantQueue, MessageCall, MessageLook, MessageMove,
    OtherCluster, Taking,
};
pub use permit::{Confirmation, Denied, Execute, Need, Permit, Terms};
pub use read::Read;
pub use shell::argv::Argv;
pub use shell::delivery::{FrameError, Framing};
pub use shell::probe::{HostProbe, ProbeError};
pub use shell::script_call::{Place, ScriptCall};
