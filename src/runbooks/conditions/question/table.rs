//! Owns the macro that turns the table of questions into a type. It knows no single question.

/// Generates `Question` from its rows:
/// `Name as constructor { fields } ("words", …) about members, needs sources, judge;`. `about` may be
/// preceded by `from [the only one to ask]`, `into [things to look up]` and
/// `or [a costly source for what the others leave open]`.
macro_rules! questions {
    ($model:ident, $now:ident; $(
        $(#[$doc:meta])*
        $name:ident $(as $make:ident { $($(#[$serde:meta])* $field:ident: $type:ty),* })? ($($words:tt)+)
            $(from [$alone:expr])? $(into [$($thing:expr),+])? $(or [$dear:expr])?
            about $about:expr, needs $needs:expr, $judge:expr;
    )*) => {
        /// A question to the cluster, whose answer decides how a run continues. Its text states what is
        /// asked.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case", tag = "probe")]
        pub enum Question {
            $($(#[$doc])* $name $({ $($(#[$serde])* $field: $type),* })?,)*
        }

        #[expect(dead_code, reason = "some questions are only read from old journals")]
        impl Question {$($(
            pub(crate) fn $make($($field: impl Borrow<$type>),*) -> Self {
                Self::$name { $($field: ToOwned::to_owned($field.borrow())),* }
            }
        )?)*}

        #[expect(unused_variables, reason = "each column of a row uses the fields that it needs")]
        impl Question {
            /// The judge's answer, or the gap in the observations that prevents one.
            fn judge(&self, $model: &Model, $now: Moment) -> Result<Judgement, String> {
                Ok(match self { $(Self::$name $({ $($field),* })? => $judge,)* })
            }

            /// The sources that are needed for the answer.
            pub fn needs(&self) -> &'static [SourceKind] {
                match self { $(Self::$name $({ $($field),* })? => $needs,)* }
            }

            /// The members whose state it asks for; empty if it is about the whole cluster.
            pub fn subjects(&self) -> Vec<&NodeName> {
                match self { $(Self::$name $({ $($field),* })? => Vec::from_iter($about),)* }
            }

            /// Sources that are only asked if the others leave the question open: a list of all queues
            /// costs the broker more than a report from each member.
            pub fn needs_else(&self) -> &'static [SourceKind] {
                match self { $(Self::$name $({ $($field),* })? => const { &[$($dear)?] },)* }
            }

            /// The node or host whose own answer decides. The others are not queried: some answers take
            /// seconds.
            fn asks_alone(&self) -> Option<Subject> {
                match self { $(Self::$name $({ $($field),* })? => [$($alone)?].into_iter().next(),)* }
            }

            /// The things that must be looked up one by one.
            fn looks_into(&self) -> Vec<Subject> {
                match self { $(Self::$name $({ $($field),* })? => vec![$($($thing),+)?],)* }
            }
        }

        /// The question as a statement, for plans, exports and scripts.
        #[expect(unused_variables, reason = "the words name only what distinguishes one question \
            from another")]
        impl fmt::Display for Question {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Self::$name $({ $($field),* })? => write!(f, $($words)+),)* }
            }
        }
    };
}

pub(super) use questions;
