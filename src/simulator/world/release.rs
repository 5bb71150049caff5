//! Owns the differences between the releases that can be simulated.

/// A release whose responses were recorded (`tests/fixtures`).
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    strum::Display,
    strum::EnumIter,
    strum::EnumString,
    strum::VariantNames,
)]
pub enum Release {
    /// 3.10.8 on Mnesia, with mirrored queues.
    #[strum(serialize = "3.10")]
    R310,
    /// 4.0.5 on Mnesia, the package's default.
    #[strum(serialize = "4.0")]
    R40,
    /// 4.3.6 on Khepri.
    #[strum(serialize = "4.3")]
    R43,
    /// 4.4.2.
    #[strum(serialize = "4.4")]
    R44,
}

impl Release {
    /// The full version.
    pub fn version(self) -> &'static str {
        match self {
            Self::R310 => "3.10.8",
            Self::R40 => "4.0.5",
            Self::R43 => "4.3.6",
            Self::R44 => "4.4.2",
        }
    }

    /// The Erlang version it runs on.
    pub fn erlang(self) -> &'static str {
        match self {
            Self::R310 => "25.2.3",
            Self::R40 => "27.3.4.1",
            Self::R43 | Self::R44 => "29.1.1",
        }
    }

    /// The full version string of that Erlang release.
    pub fn erlang_words(self) -> &'static str {
        match self {
            Self::R310 => {
                "Erlang/OTP 25 [erts-13.1.5] [source] [64-bit] [smp:2:2] [ds:2:2:10] [async-threads:1] [jit:ns]"
            }
            Self::R40 => {
                "Erlang/OTP 27 [erts-15.2.7] [source] [64-bit] [smp:2:2] [ds:2:2:10] [async-threads:1] [jit:ns]"
            }
            Self::R43 | Self::R44 => {
                "Erlang/OTP 29 [erts-17.1] [source] [64-bit] [smp:2:2] [ds:2:2:10] [async-threads:1] [jit:ns]"
            }
        }
    }

    /// Whether its metadata store is Khepri.
    pub fn is_khepri(self) -> bool {
        self >= Self::R43
    }

    /// Whether classic queues can have mirrors.
    pub fn has_mirrors(self) -> bool {
        self == Self::R310
    }

    /// Whether the management API reports that a node is drained.
    pub fn reports_maintenance(self) -> bool {
        self != Self::R310
    }

    /// Whether the management API has a dedicated version endpoint.
    pub fn has_version_alone(self) -> bool {
        self != Self::R310
    }

    /// Whether a list without statistics says what a queue's policy sets.
    pub fn always_shows_definitions(self) -> bool {
        self >= Self::R43
    }
}
