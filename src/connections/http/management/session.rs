//! A series of requests to a management API, each of which depends on the answers before it.

use super::{ApiWriter, LIMIT, reason};
use crate::http::{self, reverse_proxy};
use crate::trace;
use reqwest::{Client, Method, RequestBuilder, StatusCode};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::Shown;
use secrecy::SecretString;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub(crate) struct Session<'a> {
    pub(super) writer: &'a ApiWriter,
    pub(super) client: Client,
    pub(super) password: SecretString,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum SessionError {
    #[error("{0}: not found")]
    Absent(String),
    #[error("{0}: {1}")]
    Refused(String, String),
    #[error("{0}: {1}")]
    Unanswered(String, String),
}

impl Session<'_> {
    pub(crate) fn url(&self) -> &str {
        &self.writer.at.url
    }

    fn logged_in(&self, method: Method, path: &str) -> RequestBuilder {
        let ApiWriter { at, management, .. } = self.writer;
        let request = self.client.request(method, format!("{}{path}", at.url));
        http::logged_in(
            request.timeout(LIMIT),
            &at.user,
            &management.password,
            &self.password,
        )
    }

    /// The body of a page, if it can be read. `path` is encoded, and may have a query.
    pub(crate) async fn read(&self, path: &str) -> Option<String> {
        let response = trace::send(self.logged_in(Method::GET, path)).await.ok()?;
        http::text(response.error_for_status().ok()?, LIMIT)
            .await
            .ok()
    }

    /// Whether the broker has this object now; `None` if it does not say. The request is conditional, so that the
    /// broker does not describe the object: 4.3 fails at that for a connection without statistics.
    pub(crate) async fn has(&self, path: &str) -> Option<bool> {
        let request = self.logged_in(Method::GET, &format!("{path}?disable_stats=true"));
        let response = trace::send(request.header("if-none-match", "*"))
            .await
            .ok()?;
        let status = response.status();
        let body = http::text(response, LIMIT).await.ok()?;
        match status {
            StatusCode::NOT_MODIFIED => Some(true),
            StatusCode::NOT_FOUND => reverse_proxy::is_brokers_404(&body).then_some(false),
            // A proxy may drop the condition, or answer every path with a page of its own.
            StatusCode::OK => {
                let object: Value = serde_json::from_str(&body).ok()?;
                object.get("name").map(|_| true)
            }
            _ => None,
        }
    }

    /// Reads what is defined now, without statistics; `None` if there is no such object.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        path: &[&str],
    ) -> Result<Option<T>, SessionError> {
        match self.query(path, "?disable_stats=true").await {
            Err(SessionError::Absent(_)) => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// Reads an object that must exist. `query` begins with `?`.
    pub(crate) async fn query<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &str,
    ) -> Result<T, SessionError> {
        let text = self.request(Method::GET, path, query, None).await?;
        serde_json::from_str(&text).map_err(|error| {
            SessionError::Refused(Shown::new(&path.join("/")).to_string(), error.to_string())
        })
    }

    pub(crate) async fn send(
        &self,
        method: Method,
        path: &[&str],
        body: Option<Value>,
    ) -> Result<String, SessionError> {
        self.request(method, path, "", body).await
    }

    async fn request(
        &self,
        method: Method,
        path: &[&str],
        query: &str,
        body: Option<Value>,
    ) -> Result<String, SessionError> {
        let path = path
            .iter()
            .map(|it| encoded(it))
            .collect::<Vec<_>>()
            .join("/");
        let what = format!("{method} {path}");
        let mut request = self.logged_in(method, &format!("{path}{query}"));
        if let Some(body) = body {
            request = request
                .header("content-type", "application/json")
                .body(body.to_string());
        }
        let lost = |error: reqwest::Error| {
            SessionError::Unanswered(what.clone(), http::explain(&error, LIMIT).1)
        };
        let response = trace::send(request).await.map_err(lost)?;
        let status = response.status();
        let text = http::text(response, LIMIT).await;
        let text = text.map_err(|fault| SessionError::Unanswered(what.clone(), fault.words))?;
        match status {
            _ if status.is_success() => Ok(text),
            StatusCode::NOT_FOUND if reverse_proxy::is_brokers_404(&text) => {
                Err(SessionError::Absent(what))
            }
            StatusCode::NOT_FOUND => Err(SessionError::Refused(
                what,
                reverse_proxy::FOREIGN_404.to_owned(),
            )),
            _ => Err(SessionError::Refused(
                what,
                reason(&text).map_or_else(|| status.to_string(), |it| it.to_string()),
            )),
        }
    }
}
