//! Owns the HTTP client of the sources. It can only GET. It follows no redirects and uses no proxy,
//! so the password goes only to the configured address, and it caps the size of a response.

mod arriving;
mod denial;
mod fault;
mod forwarded;
mod proof;
#[cfg(test)]
mod tests;
mod url;

pub(crate) use arriving::{Body, arriving};

use forwarded::Forwarded;
use hyper::body::Bytes;
use proof::Proofs;
use reqwest::StatusCode;
use rmqtop_connections::password::password;
use rmqtop_connections::{Login, Management, Page, Trust, Way, http, trace};
use rmqtop_model::{FailureKind, IntoTree, Shown, SourceFailure};
use secrecy::SecretString;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::Instant;
use url::{names_a_user, origin, subject};

/// How long to stop sending requests to a node that rejects the login: more attempts could lock the account.
const REJECTED_PAUSE: Duration = Duration::from_secs(60);
/// How long a token is used. Most are valid for five minutes or more; one that expires earlier is
/// replaced when it is rejected.
const TOKEN_AGE: Duration = Duration::from_mins(4);
/// The minimum age of a rejected token for an immediate refresh, unless it has worked: if a fresh token is rejected,
/// the next one would be too.
const TOKEN_IN_USE: Duration = Duration::from_secs(10);
/// Connections that were used together time out together, so a repeat may meet the next one that is being closed.
const REPEATS_AFTER_HANG_UP: usize = 4;

/// Limits of one request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    /// The time limit from the request to the last byte.
    pub(crate) time: Duration,
    /// Bytes of the (decompressed) body.
    pub(crate) bytes: usize,
}

/// A complete response.
#[derive(Debug, Clone)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) body: String,
    /// `GET url`, the prefix of error messages.
    pub(crate) subject: String,
}

/// A client with one set of credentials, or none. It does nothing until it is first used.
#[derive(Debug)]
pub(crate) struct HttpClient {
    trust: Trust,
    login: Option<Login>,
    /// The path used to test the password, if there is a cheap one.
    whoami: Option<String>,
    limits: Limits,
    /// The route to each server, keyed by scheme, host and port; unlisted servers are reached
    /// directly.
    ways: BTreeMap<String, Way>,
    state: Mutex<ClientState>,
    /// The servers that have accepted the password.
    proofs: Proofs,
    /// Held while `ready` is being built. Stores the last failure and its time, which all waiting
    /// callers share.
    making: tokio::sync::Mutex<Option<(SourceFailure, Instant)>>,
}

#[derive(Debug, Default)]
struct ClientState {
    ready: Option<Arc<Ready>>,
    /// Keyed by scheme, host and port, because a node that left its cluster has its own users.
    rejected: BTreeMap<String, (SourceFailure, Instant)>,
    /// Keyed by URL. The broker logs each denial, and counts it as a refused login.
    forbidden: BTreeMap<String, (SourceFailure, Instant)>,
    /// What `whoami` answered at the last login.
    greeting: Option<Answer>,
    /// Keyed like `rejected`: how long the last login took.
    login_times: BTreeMap<String, Duration>,
}

#[derive(Debug)]
struct Ready {
    http: reqwest::Client,
    forwarded: Forwarded,
    /// The password or token.
    password: Option<SecretString>,
    since: Instant,
    /// Whether a server has answered a request with it.
    was_accepted: AtomicBool,
}

impl Ready {
    /// A copy with its age reset.
    fn again(&self) -> Self {
        Self {
            http: self.http.clone(),
            forwarded: self.forwarded.clone(),
            password: self.password.clone(),
            since: Instant::now(),
            was_accepted: AtomicBool::new(false),
        }
    }
}

impl HttpClient {
    /// A client for the management API.
    pub(crate) fn for_management(management: Management, limits: Limits) -> Self {
        let trust = Trust::from(&management);
        let whoami = format!("{}/api/whoami", management.path_prefix);
        let login = Login {
            username: management.username,
            password: management.password,
        };
        Self::new(trust, Some(login), Some(whoami), limits)
    }

    /// A client for the statistics page at `url`.
    pub(crate) fn for_page(url: &str, page: Page, limits: Limits) -> Self {
        let trust = Trust::of_page(url, page.ca_file);
        Self::new(trust, page.login, None, limits)
    }

    /// A client for another port on the host of `home`: the same route, but without the login.
    pub(crate) fn beside(&self, home: &str, url: &str) -> Self {
        let ca_file = self.trust.ca_file.clone();
        let page = Page {
            ca_file,
            login: None,
        };
        let way = self.way(home).map(|way| (url.to_owned(), way.clone()));
        Self::for_page(url, page, self.limits).by(way)
    }

    fn new(trust: Trust, login: Option<Login>, whoami: Option<String>, limits: Limits) -> Self {
        Self {
            trust,
            login,
            whoami,
            limits,
            ways: BTreeMap::new(),
            state: Mutex::default(),
            proofs: Proofs::default(),
            making: tokio::sync::Mutex::default(),
        }
    }

    /// Sets the route to the server of each URL.
    pub(crate) fn by(mut self, ways: impl IntoIterator<Item = (String, Way)>) -> Self {
        let by_origin = |(url, way): (String, Way)| (origin(&url).to_owned(), way);
        self.ways = ways.into_iter().map(by_origin).into_map();
        self
    }

    /// Forgets that the password was rejected, so that it is read and tried again.
    pub(crate) fn forgive(&self) {
        *self.state() = ClientState::default();
        self.proofs.doubt();
    }

    /// Ends the pauses after rejections, and keeps the logins and connections that work.
    pub(crate) fn end_pauses(&self) {
        let mut state = self.state();
        state.rejected.clear();
        state.forbidden.clear();
    }

    /// Runs the password command, if one is due.
    pub(crate) async fn prepare(&self) -> Result<(), SourceFailure> {
        if self
            .login
            .as_ref()
            .is_some_and(|it| it.password.command().is_some())
        {
            self.ready().await?;
        }
        Ok(())
    }

    /// Sends a request; any status except 401 counts as a response. A server that has not accepted
    /// the password yet first gets `whoami`, which every node answers locally, even while a peer is
    /// unresponsive.
    pub(crate) async fn get(&self, url: &str) -> Result<Answer, SourceFailure> {
        self.send(url, self.limits.time, Body::Short, || ()).await
    }

    /// Like `get`, for a long response, with its own time limit. If `into` is set, the body of a successful response
    /// is streamed there instead of being returned.
    pub(crate) async fn get_within(
        &self,
        url: &str,
        limit: Duration,
        into: Option<Sender<Bytes>>,
    ) -> Result<Answer, SourceFailure> {
        self.send(url, limit, Body::Long(into), || ()).await
    }

    /// What `whoami` answered at the last login. Logs in at the server of `url` if that is due.
    pub(crate) async fn greeting(&self, url: &str) -> Result<Option<Answer>, SourceFailure> {
        self.admit(url).await?;
        Ok(self.state().greeting.clone())
    }

    /// How long the login at the server of `url` took, once after each login.
    pub(crate) fn take_login_time(&self, url: &str) -> Option<Duration> {
        self.state().login_times.remove(origin(url))
    }

    /// The time limit of `get`.
    pub(crate) fn time_limit(&self) -> Duration {
        self.limits.time
    }

    /// Returns once `url` may be requested.
    async fn admit(&self, url: &str) -> Result<Arc<Ready>, SourceFailure> {
        if let Err(failure) = self.check_rejected(url) {
            // Nothing is sent, but a closed port must not be reported as a rejected login.
            return Err(self.why_closed(url).await.unwrap_or(failure));
        }
        let ready = self.ready().await?;
        self.log_in(&ready, url).await?;
        Ok(ready)
    }

    /// Like `get`, and calls `on_response` when the headers have arrived.
    pub(crate) async fn send(
        &self,
        url: &str,
        limit: Duration,
        body: Body,
        on_response: impl FnOnce(),
    ) -> Result<Answer, SourceFailure> {
        let ready = self.admit(url).await?;
        let answer = self.fetch(&ready, url, limit, body, on_response).await?;
        if answer.status == StatusCode::UNAUTHORIZED {
            return Err(Box::pin(self.denial(&ready, url, &answer)).await);
        }
        Ok(answer)
    }

    /// Sends the request with the password, whether or not it has been verified.
    async fn fetch(
        &self,
        ready: &Ready,
        url: &str,
        limit: Duration,
        body: Body,
        on_response: impl FnOnce(),
    ) -> Result<Answer, SourceFailure> {
        let mut response = self.begin(ready, url, limit, &body).await?;
        if response.status() == StatusCode::UNAUTHORIZED {
            let refusal = self.read(response, url, limit, Body::Short).await?;
            let Some(newer) = self.replaced(ready, &refusal).await? else {
                on_response();
                return Ok(refusal);
            };
            response = self.begin(&newer, url, limit, &body).await?;
        }
        on_response();
        self.read(response, url, limit, body).await
    }

    async fn read(
        &self,
        mut response: reqwest::Response,
        url: &str,
        limit: Duration,
        body: Body,
    ) -> Result<Answer, SourceFailure> {
        let (subject, status) = (subject(url), response.status());
        let into = body.reader().filter(|_| status.is_success());
        let (mut body, mut length) = (Vec::new(), 0);
        loop {
            let chunk = match response.chunk().await {
                Ok(Some(chunk)) => chunk,
                Ok(None) => break,
                Err(error) => return Err(self.explain(url, limit, error).await),
            };
            length += chunk.len();
            if length > self.limits.bytes {
                let text = format!("{subject}: more than {} bytes", self.limits.bytes);
                return Err(SourceFailure::new(FailureKind::TooLarge, text));
            }
            match &into {
                None => body.extend_from_slice(&chunk),
                Some(into) => {
                    if into.send(chunk).await.is_err() {
                        // The reader has stopped because the response is unusable.
                        break;
                    }
                }
            }
        }
        let body = String::from_utf8(body)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
        Ok(Answer {
            status,
            body,
            subject,
        })
    }

    /// Sends the request and waits for the response headers.
    async fn begin(
        &self,
        ready: &Ready,
        url: &str,
        limit: Duration,
        body: &Body,
    ) -> Result<reqwest::Response, SourceFailure> {
        let mut request = body.ask(self.http(ready, url).await?.get(url).timeout(limit));
        if let (Some(login), Some(password)) = (&self.login, &ready.password) {
            request = http::logged_in(request, &login.username, &login.password, password);
        }
        match send(request).await {
            Ok(response) => {
                let is_success = response.status().is_success();
                ready.was_accepted.fetch_or(is_success, Ordering::Relaxed);
                Ok(response)
            }
            Err(error) => Err(self.explain(url, limit, error).await),
        }
    }

    fn has_token(&self) -> bool {
        let login = self.login.as_ref();
        login.is_some_and(|login| login.password.is_token())
    }

    fn state(&self) -> MutexGuard<'_, ClientState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails during the pause after the node of `url` rejected the password, or denied this URL.
    fn check_rejected(&self, url: &str) -> Result<(), SourceFailure> {
        let state = self.state();
        let pauses = [state.rejected.get(origin(url)), state.forbidden.get(url)];
        let pause = pauses
            .into_iter()
            .flatten()
            .find(|(_, until)| Instant::now() < *until);
        pause.map_or(Ok(()), |(failure, _)| Err(failure.clone()))
    }

    /// Records a 401. The password is read again after the pause, because it may have been
    /// corrected.
    fn reject(&self, url: &str, answer: &Answer, reason: Option<&Shown>) -> SourceFailure {
        let why = match &self.login {
            Some(login) if login.password.is_token() => format!(
                "the token is refused{}",
                reason.map_or_else(String::new, |reason| format!(": {reason}"))
            ),
            // For example guest, who may only log in from the broker's own host.
            Some(login) if reason.is_some_and(|reason| reason.raw() != "Login failed") => format!(
                "the user {} is refused: {}",
                Shown::new(&login.username),
                reason.map_or("", Shown::as_str)
            ),
            Some(login) => format!(
                "the user {} or the password is wrong",
                Shown::new(&login.username)
            ),
            None if names_a_user(url) => "the user or the password in its URL is wrong".to_owned(),
            None => "it needs a user and a password, and your configuration has none".to_owned(),
        };
        let text = format!(
            "{}: 401: {why}; not asking again for {} s",
            answer.subject,
            REJECTED_PAUSE.as_secs()
        );
        let failure = SourceFailure::new(FailureKind::Unauthorized, text);
        self.proofs.doubt();
        let mut state = self.state();
        state.ready = None;
        let until = Instant::now() + REJECTED_PAUSE;
        state
            .rejected
            .insert(origin(url).to_owned(), (failure.clone(), until));
        failure
    }

    /// The prepared client, unless its token is too old.
    fn usable(&self) -> Option<Arc<Ready>> {
        let ready = self.state().ready.clone()?;
        let has_aged = self.has_token() && ready.since.elapsed() >= TOKEN_AGE;
        (!has_aged).then_some(ready)
    }

    async fn ready(&self) -> Result<Arc<Ready>, SourceFailure> {
        let since = Instant::now();
        if let Some(ready) = self.usable() {
            return Ok(ready);
        }
        // Many sources start at once; a password command may prompt a person, so it runs only once.
        let mut last = self.making.lock().await;
        if let Some(ready) = self.usable() {
            return Ok(ready);
        }
        if let Some((failure, at)) = &*last
            && *at >= since
        {
            return Err(failure.clone());
        }
        let made = make(self.trust.clone(), self.login.clone()).await;
        let mut state = self.state();
        // If renewal fails, keep the old token: the broker may still accept it.
        let made = made.or_else(|failure| state.ready.take().map(|old| old.again()).ok_or(failure));
        match made {
            Ok(ready) => Ok(Arc::clone(state.ready.insert(Arc::new(ready)))),
            Err(failure) => {
                *last = Some((failure.clone(), Instant::now()));
                Err(failure)
            }
        }
    }
}

/// Sends the request, and repeats it if the server had just closed an idle connection, which is no fault.
async fn send(request: reqwest::RequestBuilder) -> Result<reqwest::Response, reqwest::Error> {
    for _ in 0..REPEATS_AFTER_HANG_UP {
        let Some(copy) = request.try_clone() else {
            break;
        };
        match trace::send(copy).await {
            Err(error) if was_hung_up(&error) => {}
            outcome => return outcome,
        }
    }
    trace::send(request).await
}

fn was_hung_up(error: &reqwest::Error) -> bool {
    let is_kept = !error.is_connect() && !error.is_timeout();
    is_kept && http::classify_causes(error).is_none_or(|(kind, _)| kind == FailureKind::Lost)
}

async fn make(trust: Trust, login: Option<Login>) -> Result<Ready, SourceFailure> {
    let http = http_client(trust, None).await?;
    let password = match login {
        Some(login) => Some(password(login.password).await?),
        None => None,
    };
    let since = Instant::now();
    Ok(Ready {
        http,
        forwarded: Forwarded::default(),
        password,
        since,
        was_accepted: AtomicBool::new(false),
    })
}

async fn http_client(
    trust: Trust,
    socket: Option<PathBuf>,
) -> Result<reqwest::Client, SourceFailure> {
    // Slow file reads must not delay the other sources.
    let made = tokio::task::spawn_blocking(move || http::client(&trust, socket.as_deref()));
    match made.await {
        Ok(made) => Ok(made?),
        Err(_ended) => {
            let text = "the HTTP client could not be created";
            Err(SourceFailure::new(FailureKind::Local, text))
        }
    }
}
