//! Tells the broker's answers from those of a reverse proxy in front of it. Used by every client of the
//! management API.
//!
//! A proxy that decodes `%2F` turns `queues/%2F/shop%2Forders` into the path of another queue, or of none. The
//! broker then answers in its own words, but about something else.

use serde::Deserialize;

/// The broker has no such page, but shows `whoami` if the slash arrives decoded.
pub const SLASH_PROBE: &str = "whoami%2F";

pub const DECODES_SLASHES: &str = "a proxy in front of RabbitMQ decodes %2F in paths, so requests miss \
    their object; give nginx a proxy_pass without a path, or Apache `AllowEncodedSlashes NoDecode` and `nocanon`";

pub const FOREIGN_404: &str = "404 from a proxy in front of RabbitMQ, not from the broker; the proxy must \
    pass every path below /api/ on unchanged (Apache: `AllowEncodedSlashes NoDecode` and `nocanon`)";

pub fn has_encoded_slash(path: &str) -> bool {
    path.split('?')
        .next()
        .is_some_and(|path| path.contains("%2F"))
}

/// Whether this answer to `SLASH_PROBE` is that of `whoami`.
pub fn decodes_slashes(body: &str) -> bool {
    #[derive(Deserialize)]
    struct User {
        tags: Option<serde::de::IgnoredAny>,
    }
    serde_json::from_str(body).is_ok_and(|user: User| user.tags.is_some())
}

/// Whether the body of a 404 is the broker's (`rabbit_cowboy_stream_h`, `rabbit_mgmt_util:not_found`).
pub fn is_brokers_404(body: &str) -> bool {
    #[derive(Deserialize)]
    struct Refusal {
        error: String,
    }
    let is_brokers =
        |refusal: Refusal| matches!(refusal.error.as_str(), "Object Not Found" | "not_found");
    serde_json::from_str(body).is_ok_and(is_brokers)
}
