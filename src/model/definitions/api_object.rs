//! Any object of the management API, read back to prove a request. `sources` fetches it, and `steps::request` judges
//! it.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A page of the management API, and the fields to keep of it. Nothing else is kept, because it may be a secret.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ObjectQuery {
    /// After `/api/`.
    pub path: String,
    /// JSON pointers.
    pub fields: Vec<String>,
    /// Whether the fields hold URIs, whose logins must not be kept.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_uris: bool,
}

/// The answer to an `ObjectQuery`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ObjectReport {
    /// The fields of the object, or of each in a list; null for one that it lacks. `None` if the broker itself says that
    /// there is no such object.
    pub rows: Option<Vec<Vec<Value>>>,
}
