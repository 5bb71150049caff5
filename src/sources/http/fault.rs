//! Owns the diagnosis of a failed request. It probes the port again, because a closed port, an
//! unreachable host and a hung server are different faults.

use super::HttpClient;
use super::url::subject;
use rmqtop_connections::{Endpoint, HttpFault, Way, http};
use rmqtop_model::{FailureKind, SourceFailure};
use std::time::Duration;

impl HttpClient {
    /// Why a request failed. A host that accepts connections is not dead, whatever else fails.
    pub(super) async fn explain(
        &self,
        url: &str,
        limit: Duration,
        error: reqwest::Error,
    ) -> SourceFailure {
        let (mut kind, mut words) = http::explain(&error, limit);
        if self.way(url).is_some() {
            return self.explain_forwarded(url, kind, &words).await;
        }
        let late = kind == FailureKind::Timeout && !error.is_connect();
        let unshaken =
            kind == FailureKind::Unreachable && error.is_connect() && url.starts_with("https://");
        if (late || unshaken) && self.is_open(url).await {
            if late {
                kind = FailureKind::Mute;
                words = format!("it accepted the connection; {words}");
            } else {
                kind = FailureKind::Tls;
                words = format!("TLS failed: {words}");
            }
        }
        SourceFailure::new(kind, format!("{}: {words}", subject(url)))
    }

    /// Why a request was given up after `limit`.
    pub(crate) async fn explain_timeout(&self, url: &str, limit: Duration) -> SourceFailure {
        let seconds = (limit.as_secs_f32() * 10.0).round() / 10.0;
        let words = format!("no complete answer within {seconds} s");
        self.explain_forwarded(url, FailureKind::Timeout, &words)
            .await
    }

    /// Whether `url` accepts connections.
    pub(crate) async fn is_open(&self, url: &str) -> bool {
        matches!(self.knock(url).await, Some(Ok(())))
    }

    /// Why the port is closed; `None` if it is open or its state is unknown.
    pub(super) async fn why_closed(&self, url: &str) -> Option<SourceFailure> {
        let fault = self.knock(url).await?.err()?;
        let text = format!("{}: {}", subject(url), fault.words);
        (fault.kind != FailureKind::Timeout).then(|| SourceFailure::new(fault.kind, text))
    }

    /// Connects and disconnects; `None` if the URL names no port.
    pub(super) async fn knock(&self, url: &str) -> Option<Result<(), HttpFault>> {
        let to = Endpoint::of(url)?;
        let direct = Way::default();
        Some(self.way(url).unwrap_or(&direct).knock(&to).await)
    }
}
