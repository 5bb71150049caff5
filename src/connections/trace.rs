//! The lines of the diagnostic log: one for each request and command, with its duration and outcome. No
//! body, header, input or output is logged, because any of them may hold a secret.

use crate::http;
use crate::link::outcome::{CommandOutcome, Output, RemoteError};
use reqwest::{RequestBuilder, Response};
use rmqtop_commands::Argv;
use std::fmt::Display;
use std::time::Instant;
use tracing::Level;

/// What `RMQTOP_LOG` calls these lines, whichever crate they are in.
const TARGET: &str = "rmqtop::remote::trace";

/// A request or command in progress. It is logged when it is dropped, so also if its caller gives up.
#[derive(Debug)]
pub struct Trace {
    /// `None` while nothing is logged.
    what: Option<String>,
    begun: Instant,
    outcome: String,
    is_success: bool,
}

impl Trace {
    pub fn begin(what: impl FnOnce() -> String) -> Self {
        Self {
            what: tracing::enabled!(target: TARGET, Level::WARN).then(what),
            begun: Instant::now(),
            outcome: String::new(),
            is_success: false,
        }
    }

    pub(crate) fn command(host: &str, argv: &Argv) -> Self {
        Self::begin(|| format!("{host}: {}", argv.logged()))
    }

    pub fn end(mut self, outcome: Result<impl Display, impl Display>) {
        if self.what.is_some() {
            self.is_success = outcome.is_ok();
            self.outcome = outcome.map_or_else(|it| it.to_string(), |it| it.to_string());
        }
    }

    pub(crate) fn end_read(self, outcome: Result<&Output, &RemoteError>) {
        self.end(match outcome.map(|it| it.code) {
            Ok(Some(0)) => Ok("exit 0"),
            Ok(Some(code)) => Err(format!("exit {code}")),
            Ok(None) => Err("ended by a signal".to_owned()),
            Err(error) => Err(error.message.to_string()),
        });
    }

    pub(crate) fn end_change(self, outcome: &CommandOutcome) {
        match outcome {
            CommandOutcome::Ended(output) => self.end_read(Ok(output)),
            CommandOutcome::NotSent(error) | CommandOutcome::Lost(error) => {
                self.end_read(Err(error));
            }
            CommandOutcome::Answered(_) | CommandOutcome::Looked(_) => {
                self.end(Ok::<_, &str>("answered"));
            }
            CommandOutcome::TimedOut => self.end(Err::<&str, _>("timed out")),
        }
    }
}

impl Drop for Trace {
    fn drop(&mut self) {
        let Some(what) = self.what.as_deref() else {
            return;
        };
        let ms = self.begun.elapsed().as_millis();
        // Text fields are written with their control characters escaped.
        match self.outcome.as_str() {
            "" => tracing::warn!(target: TARGET, ms, outcome = "given up", what),
            outcome if self.is_success => tracing::info!(target: TARGET, ms, outcome, what),
            outcome => tracing::warn!(target: TARGET, ms, outcome, what),
        }
    }
}

/// Sends an HTTP request, and logs the time until its status.
pub async fn send(request: RequestBuilder) -> reqwest::Result<Response> {
    let (client, request) = request.build_split();
    let request = request?;
    // reqwest has moved any login from the URL into a header.
    let trace = Trace::begin(|| format!("{} {}", request.method(), request.url()));
    let response = client.execute(request).await;
    trace.end(match response.as_ref().map(Response::status) {
        Ok(status) if status.as_u16() < 400 => Ok(status),
        Ok(status) => Err(status.to_string()),
        Err(error) => Err(http::innermost(error)),
    });
    response
}
