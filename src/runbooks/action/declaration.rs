//! Declares `Action` and `Runbook` from one list of variants. Used by `action`.

/// A released variant can gain no field, so `Action::Extended` adds later options to one. It is no runbook of its own,
/// and its JSON is that of its action with more fields. So neither strum nor serde can derive everything from `Action`.
macro_rules! actions {
    ($($(#[doc = $doc:literal])* $name:ident $({ $($field:tt)* })? $(($arguments:ident))?,)*) => {
        /// Something an operator can ask for.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize)]
        #[serde(rename_all = "kebab-case", tag = "runbook")]
        pub enum Action {
            $($(#[doc = $doc])* $name $({ $($field)* })? $(($arguments))?,)*
            /// One of the others, with options for which it has no field. `Runbook::from` says which.
            #[serde(untagged)]
            Extended(options::Extended),
        }

        /// Reads an action without those options.
        #[derive(Deserialize)]
        #[serde(remote = "Action", rename_all = "kebab-case", tag = "runbook")]
        enum BaseAction {
            $($name $({ $($field)* })? $(($arguments))?,)*
        }

        /// An action without its arguments.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::EnumIter, strum::IntoStaticStr)]
        #[strum(serialize_all = "kebab-case")]
        pub enum Runbook {
            $($(#[doc = $doc])* $name,)*
        }

        impl<'_enum> From<&'_enum Action> for Runbook {
            fn from(action: &'_enum Action) -> Self {
                match action {
                    $(Action::$name { .. } => Self::$name,)*
                    Action::Extended(_) => action.base().into(),
                }
            }
        }

        impl Action {
            /// Its arguments, if its variant is `Name(Arguments)`.
            pub(crate) fn arguments_mut(&mut self) -> Option<&mut Arguments> {
                match self {
                    $($(Self::$name(arguments @ $arguments { .. }) => Some(arguments),)?)*
                    _ => None,
                }
            }

            pub(crate) fn arguments(&self) -> Option<&Arguments> {
                match self {
                    $($(Self::$name(arguments @ $arguments { .. }) => Some(arguments),)?)*
                    _ => None,
                }
            }
        }

        impl From<Action> for Runbook {
            fn from(action: Action) -> Self {
                Self::from(&action)
            }
        }

        impl strum::IntoDiscriminant for Action {
            type Discriminant = Runbook;

            fn discriminant(&self) -> Runbook {
                self.into()
            }
        }
    };
}

pub(super) use actions;
