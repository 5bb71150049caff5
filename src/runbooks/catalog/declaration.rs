//! The macro that makes `Action`, `Runbook` and the dispatch to the planners from the table in `catalog`.

/// A row is `Name { fields } => spec, planner;`. A runbook with many arguments keeps them in a struct in its own
/// file, and has `Name(args: Struct)`. The planner is an expression over the fields and the three names at the top.
macro_rules! runbooks {
    ($asked:ident, $consent:ident, $fence:ident; $(
        $(#[$doc:meta])*
        $name:ident
        $({ $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? })?
        $(($args:ident: $struct:ty))?
        => $spec:path, $planner:expr;
    )*) => {
        /// Something an operator can ask for: a runbook with its arguments. Journals store its JSON.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case", tag = "runbook")]
        pub enum Action {
            $($(#[$doc])* $name $({ $($(#[$attribute])* $field: $type,)* })? $(($struct))?,)*
        }

        /// An action without its arguments.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::EnumIter, strum::IntoStaticStr)]
        #[strum(serialize_all = "kebab-case")]
        pub enum Runbook {
            $($(#[$doc])* $name,)*
        }

        impl From<&Action> for Runbook {
            fn from(action: &Action) -> Self {
                match action {
                    $(Action::$name { .. } => Self::$name,)*
                }
            }
        }

        impl Runbook {
            pub fn spec(self) -> &'static RunbookSpec {
                match self {
                    $(Self::$name => &$spec,)*
                }
            }
        }

        #[expect(unused_variables, reason = "each arm binds all fields")]
        impl Action {
            pub(crate) fn node_field(&self) -> Option<&NodeName> {
                match self {
                    $(Self::$name { $($($field,)*)? .. } => field_named!(node; $($($field $field)*)?),)*
                }
            }

            pub(crate) fn vhost_field(&self) -> Option<&VhostName> {
                match self {
                    $(Self::$name { $($($field,)*)? .. } => field_named!(vhost; $($($field $field)*)?),)*
                }
            }

            pub(crate) fn queue_field(&self) -> Option<&QueueName> {
                match self {
                    $(Self::$name { $($($field,)*)? .. } => field_named!(queue; $($($field $field)*)?),)*
                }
            }

            pub(crate) fn user_field(&self) -> Option<&Shown> {
                match self {
                    $(Self::$name { $($($field,)*)? .. } => field_named!(user; $($($field $field)*)?),)*
                }
            }
        }

        #[expect(unused_variables, reason = "each arm binds all fields")]
        pub(crate) fn planner($asked: Asked<'_>, $consent: Consent, $fence: Fence) -> Result<Draft, Refusal> {
            match $asked.action {
                $(Action::$name $({ $($field,)* })? $(($args))? => $planner,)*
            }
        }
    };
}

/// The field with the given name, or `None`. Each field is passed twice: as a word to compare, and as its variable.
macro_rules! field_named {
    (node; node $value:ident $($rest:ident)*) => { $value.into() };
    (vhost; vhost $value:ident $($rest:ident)*) => { $value.into() };
    (queue; queue $value:ident $($rest:ident)*) => { $value.into() };
    (user; user $value:ident $($rest:ident)*) => { $value.into() };
    ($wanted:ident; $other:ident $value:ident $($rest:ident)*) => { field_named!($wanted; $($rest)*) };
    ($wanted:ident;) => { None };
}

pub(super) use {field_named, runbooks};
