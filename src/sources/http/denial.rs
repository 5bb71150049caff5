//! Owns the meaning of a 401. The management API answers so both to a wrong password, after which
//! nothing may be sent for a while, and to a path that the user may not read, which concerns only that path.

use super::url::origin;
use super::{Answer, Body, HttpClient, REJECTED_PAUSE, Ready, TOKEN_IN_USE};
use reqwest::StatusCode;
use rmqtop_connections::http::open_connection;
use rmqtop_model::{FailureKind, Shown, SourceFailure};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// How the broker says that the password is wrong, in older and newer releases.
const LOGIN_FAILED: [&str; 2] = ["Login failed", "Not_Authorized"];

impl HttpClient {
    /// Returns once the server of `url` has accepted the password.
    pub(super) async fn log_in(&self, ready: &Ready, url: &str) -> Result<(), SourceFailure> {
        let Some(path) = &self.whoami else {
            return Ok(());
        };
        let whoami = format!("{}{path}", origin(url));
        if self.proofs.wants_connection(origin(url)) && self.way(url).is_none() {
            let root = whoami.trim_end_matches("/api/whoami").to_owned();
            tokio::spawn(open_connection(ready.http.clone(), root));
        }
        let attempt = || async {
            self.check_rejected(url)?;
            let begun = Instant::now();
            let answer = self.fetch(ready, &whoami, self.limits.time, Body::Short, || ());
            let answer = answer.await?;
            if answer.status != StatusCode::UNAUTHORIZED {
                if answer.status.is_success() {
                    let mut state = self.state();
                    state.greeting = Some(answer);
                    state
                        .login_times
                        .insert(origin(url).to_owned(), begun.elapsed());
                }
                return Ok(());
            }
            Err(match reason(&answer.body) {
                Some(reason) if is_missing_right(&reason) => self.forbidden(&answer, Some(&reason)),
                reason => self.reject(url, &answer, reason.as_ref()),
            })
        };
        self.proofs.wait(origin(url), attempt).await
    }

    /// The failure for a 401 from a server that had accepted the password.
    pub(super) async fn denial(&self, ready: &Ready, url: &str, answer: &Answer) -> SourceFailure {
        // Only the management API has paths with different rights.
        if self.whoami.is_none() {
            return self.reject(url, answer, None);
        }
        let reason = reason(&answer.body);
        let reason = reason.as_ref();
        if reason.is_some_and(|it| LOGIN_FAILED.contains(&it.raw())) {
            return self.reject(url, answer, reason);
        }
        // A proxy or a plugin has its own words: the login is good if `whoami` still answers.
        if !reason.is_some_and(is_missing_right) {
            self.proofs.doubt();
            if let Err(failure) = self.log_in(ready, url).await {
                return failure;
            }
        }
        let (failure, now) = (self.forbidden(answer, reason), Instant::now());
        let forbidden = &mut self.state().forbidden;
        forbidden.retain(|_, (_, until)| now < *until);
        forbidden.insert(url.to_owned(), (failure.clone(), now + REJECTED_PAUSE));
        failure
    }

    /// Gets a new token if the rejected one may have expired. A command with a cache can print one that is about to.
    pub(super) async fn replaced(
        &self,
        refused: &Ready,
        answer: &Answer,
    ) -> Result<Option<Arc<Ready>>, SourceFailure> {
        if !self.has_token() {
            return Ok(None);
        }
        let has_stopped_working = refused.was_accepted.load(Ordering::Relaxed)
            && !reason(&answer.body).is_some_and(|reason| is_missing_right(&reason));
        {
            let mut state = self.state();
            let current = state.ready.as_deref();
            if current.is_some_and(|current| std::ptr::eq(current, refused)) {
                if !has_stopped_working && refused.since.elapsed() < TOKEN_IN_USE {
                    return Ok(None);
                }
                state.ready = None;
            }
        }
        self.ready().await.map(Some)
    }

    fn forbidden(&self, answer: &Answer, reason: Option<&Shown>) -> SourceFailure {
        let who = match self.login.as_ref().filter(|_| !self.has_token()) {
            Some(login) => format!("the user {}", Shown::new(&login.username)),
            None => "the user of the token".to_owned(),
        };
        let why = match reason {
            Some(reason) if is_missing_tag(reason) => format!("lacks a tag: {reason}"),
            Some(reason) => format!("may not read this: {reason}"),
            None => "may not read this".to_owned(),
        };
        let text = format!("{}: 401: {who} {why}", answer.subject);
        SourceFailure::new(FailureKind::Forbidden, text)
    }
}

/// The reason for a 401 of the management API: `{"error":"not_authorised","reason":"Not monitor
/// user"}`.
fn reason(body: &str) -> Option<Shown> {
    let body: serde_json::Value = serde_json::from_str(body).ok()?;
    Some(Shown::new(body.get("reason")?.as_str()?))
}

/// `Not monitor user`, `Not management user`, `Not administrator user` (`rabbit_mgmt_util`).
fn is_missing_tag(reason: &Shown) -> bool {
    let words = reason.raw();
    words.starts_with("Not ") && words.ends_with(" user")
}

/// Whether the broker gives this reason only after it has accepted the password.
fn is_missing_right(reason: &Shown) -> bool {
    is_missing_tag(reason) || reason.raw().starts_with("User not authorised to access")
}
