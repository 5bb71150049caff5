//! Decides whether a 404 is the broker's own word that something is absent. Every read of `Api` passes through it.

use super::Api;
use crate::http::Answer;
use reqwest::StatusCode;
use rmqtop_connections::http::reverse_proxy;
use rmqtop_model::{FailureKind, HostName, SourceFailure};

impl Api {
    /// Fails if a proxy has made `answer`, or has changed the path.
    pub(super) async fn vouch(
        &self,
        host: &HostName,
        path: &str,
        answer: Answer,
    ) -> Result<Answer, SourceFailure> {
        // Every release has these pages, so their 404 means a wrong path prefix.
        let is_basic = path.starts_with("overview") || path.starts_with("whoami");
        if is_basic {
            return Ok(answer);
        }
        let is_absent = answer.status == StatusCode::NOT_FOUND;
        let blame = |words: &str| {
            Err(SourceFailure::new(
                FailureKind::Server,
                format!("{}: {words}", answer.subject),
            ))
        };
        // An empty page may be that of a list which this release lacks.
        let is_lacking = answer.body.is_empty() && !path.starts_with("queues/");
        if is_absent && !is_lacking && !reverse_proxy::is_brokers_404(&answer.body) {
            return blame(reverse_proxy::FOREIGN_404);
        }
        // Decoded, a slash in a name leads to another page, which may well exist.
        let has_slash_in_name = path
            .splitn(3, '/')
            .nth(2)
            .is_some_and(reverse_proxy::has_encoded_slash);
        let is_missed = is_absent || answer.status == StatusCode::METHOD_NOT_ALLOWED;
        if has_slash_in_name || (is_missed && reverse_proxy::has_encoded_slash(path)) {
            let probed = Box::pin(self.get_unchecked(host, reverse_proxy::SLASH_PROBE)).await?;
            if reverse_proxy::decodes_slashes(&probed.body) {
                return blame(reverse_proxy::DECODES_SLASHES);
            }
        }
        Ok(answer)
    }
}
