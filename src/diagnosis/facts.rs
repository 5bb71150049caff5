//! All that a finding can say. Its title, its evidence and its causes are facts: a state that was read, a program's own
//! words, or an entry of a journal. None is a guess. Each kind of fact is one row in the table of its family, with where
//! it is read and its one sentence.

pub(crate) mod clients;
pub(crate) mod haproxy;
pub(crate) mod members;
pub(crate) mod queues;
pub(crate) mod resources;
pub(crate) mod routes;
pub(crate) mod runs;
pub(crate) mod sources;
pub(crate) mod symptoms;
pub(crate) mod vip;

pub use clients::ClientFact;
pub use haproxy::HaproxyFact;
pub use members::MemberFact;
pub use queues::QueueFact;
pub use resources::ResourceFact;
pub use routes::RouteFact;
pub use runs::JournalFact;
pub use sources::SourceFact;
pub use symptoms::SymptomFact;
pub use vip::VipFact;

use rmqtop_model::SourceKind;
use std::fmt;

/// Where a fact is read. The last answer of that source dates it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Reading(SourceKind),
    /// A reading that has failed, or is overdue. It says nothing about the cluster.
    Failure,
    /// A broker's log.
    Log,
    /// The journal of a run, or rmqtop's record of earlier findings.
    Journal,
    /// The configuration of rmqtop.
    Configuration,
}

macro_rules! origin {
    (Log) => {
        $crate::facts::Origin::Log
    };
    (Failure) => {
        $crate::facts::Origin::Failure
    };
    (Journal) => {
        $crate::facts::Origin::Journal
    };
    (Configuration) => {
        $crate::facts::Origin::Configuration
    };
    (($origin:expr)) => {
        $origin
    };
    ($source:ident) => {
        $crate::facts::Origin::Reading(rmqtop_model::SourceKind::$source)
    };
}

/// Declares a family. Each row is `Name { fields } in Origin => (sentence);`. The origin is a `SourceKind`, another
/// variant of `Origin`, or an expression of the fields in parentheses.
macro_rules! facts {
    ($family:ident; $($(#[$doc:meta])* $name:ident $({ $($field:ident: $type:ty),+ })? in $origin:tt => ($($sentence:tt)+);)+) => {
        #[derive(Debug, Clone, PartialEq, strum::IntoStaticStr)]
        pub enum $family { $($(#[$doc])* $name $({ $($field: $type),+ })?,)+ }

        impl $family {
            #[expect(unused_variables, reason = "few origins depend on a field")]
            pub(super) fn origin(&self) -> $crate::facts::Origin {
                match self { $(Self::$name $({ $($field),+ })? => $crate::facts::origin!($origin),)+ }
            }
        }

        impl std::fmt::Display for $family {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                match self { $(Self::$name $({ $($field),+ })? => {
                    // A field may only say where the fact was read.
                    $($(_ = $field;)+)?
                    write!(f, $($sentence)+)
                })+ }
            }
        }
    };
}

use {facts, origin};

/// Declares `Fact`, with one variant for each family.
macro_rules! families {
    ($($name:ident($family:ident)),+ $(,)?) => {
        #[derive(Debug, Clone, PartialEq)]
        pub enum Fact { $($name($family),)+ }

        impl Fact {
            pub fn origin(&self) -> Origin {
                match self { $(Self::$name(fact) => fact.origin(),)+ }
            }

            /// The name of its row.
            pub fn kind(&self) -> &'static str {
                match self { $(Self::$name(fact) => fact.into(),)+ }
            }
        }

        impl fmt::Display for Fact {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Self::$name(fact) => fact.fmt(f),)+ }
            }
        }

        $(impl From<$family> for Fact {
            fn from(fact: $family) -> Self {
                Self::$name(fact)
            }
        })+
    };
}

families! {
    Member(MemberFact),
    Resource(ResourceFact),
    Queue(QueueFact),
    Route(RouteFact),
    Client(ClientFact),
    Haproxy(HaproxyFact),
    Vip(VipFact),
    Symptom(SymptomFact),
    Source(SourceFact),
    Journal(JournalFact),
}
