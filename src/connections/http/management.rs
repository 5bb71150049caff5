//! Owns writes to a management API: one request under a permit, sent once, and its outcome. The
//! client that pollers hold can only read.

mod link_body;
mod session;

pub(crate) use session::{Session, SessionError};

use super::{Trust, reverse_proxy};
use crate::config::Management;
use crate::config::secret::SecretSource;
use crate::link::outcome::{CommandOutcome, RemoteError, Response};
use crate::password::password;
use crate::way::Way;
use crate::{http, trace};
use reqwest::{Client, RequestBuilder};
use rmqtop_commands::{ApiAddress, ApiCall, Method, Permit};
use rmqtop_model::input::{self, EXPORT_MB};
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{DecodedFile, Defined, FailureKind, Shown, definitions};
use secrecy::SecretString;
use serde::Deserialize;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// The time limit from request to answer. A broker answers at once unless one of its peers delays
/// it.
const LIMIT: Duration = Duration::from_secs(30);
/// The time limit from the status line to the end of the answer.
const BODY_TIME: Duration = Duration::from_secs(5);
/// How much of a response body is read; enough for any error reason.
const BODY_LIMIT: usize = 16 << 10;
/// The longest reason that is kept, in characters.
const REASON_LIMIT: usize = 600;

/// Writes to the management API of one node.
#[derive(Debug, Clone)]
pub(crate) struct ApiWriter {
    at: ApiAddress,
    management: Management,
    way: Way,
}

/// The broker's reason for a failure.
#[derive(Deserialize)]
struct ApiRefusal {
    reason: Option<serde_json::Value>,
    error: Option<serde_json::Value>,
}

impl ApiWriter {
    /// Creates a writer for the node; sends nothing.
    pub(crate) fn new(at: ApiAddress, management: Management, way: Way) -> Self {
        Self {
            at,
            management,
            way,
        }
    }

    /// How the node's host is reached.
    pub(crate) fn way(&self) -> &Way {
        &self.way
    }

    /// Sends `call`, once.
    pub(crate) async fn send(
        &self,
        _permit: &Permit,
        call: &ApiCall,
        at: &ApiAddress,
        limit: Duration,
    ) -> CommandOutcome {
        self.permitted(call, at, limit).await
    }

    /// Once a connection is made, the request may have been sent.
    async fn permitted(&self, call: &ApiCall, at: &ApiAddress, limit: Duration) -> CommandOutcome {
        // The password goes only to the configured address, even if a journal names another.
        if *at != self.at {
            return CommandOutcome::NotSent(self.error(
                FailureKind::NotConfigured,
                format!(
                    "your configuration no longer has {} with user {}",
                    at.url, at.user
                ),
            ));
        }
        let limit = limit.min(LIMIT);
        let deadline = Instant::now() + limit;
        let (client, password) = match timeout_at(deadline, self.ready()).await {
            Ok(Ok(ready)) => ready,
            Ok(Err(error)) => return CommandOutcome::NotSent(error),
            Err(_elapsed) => {
                let words = "the password could not be read in time";
                return CommandOutcome::NotSent(self.error(FailureKind::Secret, words));
            }
        };
        let mut request = self.request(&client, &password, call);
        let session = Session {
            writer: self,
            client,
            password,
        };
        if reverse_proxy::has_encoded_slash(&call.path()) {
            match timeout_at(deadline, session.read(reverse_proxy::SLASH_PROBE)).await {
                Ok(Some(body)) if reverse_proxy::decodes_slashes(&body) => {
                    return CommandOutcome::NotSent(
                        self.error(FailureKind::NotConfigured, reverse_proxy::DECODES_SLASHES),
                    );
                }
                Ok(_) => {}
                Err(_elapsed) => {
                    return CommandOutcome::NotSent(
                        self.error(FailureKind::Mute, "no answer in time"),
                    );
                }
            }
        }
        match secret_body(&session, call).await {
            Ok(Some(body)) => request = request.body(body),
            Ok(None) => {}
            Err(why) => return CommandOutcome::NotSent(self.error(FailureKind::Local, why)),
        }
        match timeout_at(deadline, self.exchange(request, limit)).await {
            Ok(outcome) => outcome,
            Err(_elapsed) => CommandOutcome::TimedOut,
        }
    }

    /// Logs in for several requests.
    pub(crate) async fn session(&self, _permit: &Permit) -> Result<Session<'_>, RemoteError> {
        let (client, password) = self.ready().await?;
        Ok(Session {
            writer: self,
            client,
            password,
        })
    }

    async fn ready(&self) -> Result<(Client, SecretString), RemoteError> {
        let trust = Trust::from(&self.management);
        let client = http::writer(trust, &self.at.url, &self.way).await;
        let client = client.map_err(|fault| self.error(fault.kind, fault.words))?;
        Ok((client, self.password().await?))
    }

    /// The configured user's password.
    pub(crate) async fn password(&self) -> Result<SecretString, RemoteError> {
        self.read(self.management.password.clone()).await
    }

    /// The password of any user of this node.
    pub(crate) async fn read(&self, source: SecretSource) -> Result<SecretString, RemoteError> {
        let read = password(source).await;
        read.map_err(|fault| self.error(fault.kind, fault.words))
    }

    fn request(&self, client: &Client, password: &SecretString, call: &ApiCall) -> RequestBuilder {
        let method = match call.method() {
            Method::Put => reqwest::Method::PUT,
            Method::Delete => reqwest::Method::DELETE,
            Method::Post => reqwest::Method::POST,
        };
        let url = format!("{}{}", self.at.url, call.path());
        let source = &self.management.password;
        let request = client.request(method, url);
        let request = http::logged_in(request, &self.at.user, source, password);
        let request = match call.reason() {
            Some(reason) => request.header("x-reason", reason),
            None => request,
        };
        match call.body() {
            Some(body) => request
                .header("content-type", "application/json")
                .body(body),
            None => request,
        }
    }

    /// Never retries: a connection that breaks may have delivered the request first.
    async fn exchange(&self, request: RequestBuilder, limit: Duration) -> CommandOutcome {
        let mut response = match trace::send(request).await {
            Ok(response) => response,
            Err(error) => {
                let (kind, words) = http::explain(&error, limit);
                let error_words = self.error(kind, words);
                return if error.is_connect() || error.is_builder() {
                    CommandOutcome::NotSent(error_words)
                } else {
                    CommandOutcome::Lost(error_words)
                };
            }
        };
        let status = response.status().as_u16();
        let mut body = Vec::new();
        // The status has arrived: if the response is cut off now, only the reason is lost.
        let read = async {
            while let Ok(Some(chunk)) = response.chunk().await {
                body.extend_from_slice(&chunk);
                if body.len() > BODY_LIMIT {
                    break;
                }
            }
        };
        let _late = timeout(BODY_TIME, read).await;
        CommandOutcome::Answered(Response {
            status,
            reason: reason(&String::from_utf8_lossy(&body)),
            user: Shown::new(&self.at.user),
        })
    }

    fn error(&self, kind: FailureKind, message: impl AsRef<str>) -> RemoteError {
        RemoteError {
            destination: Shown::new(&self.at.url),
            kind,
            message: Shown::new(message.as_ref()),
        }
    }
}

/// The broker's reason on one line. It formats some of them for a browser.
fn reason(body: &str) -> Option<Shown> {
    let refusal: ApiRefusal = serde_json::from_str(body).ok()?;
    let text = |value: Option<serde_json::Value>| match value {
        Some(serde_json::Value::String(text)) if !text.is_empty() => Some(text),
        Some(value @ serde_json::Value::Object(_)) => Some(value.to_string()),
        _ => None,
    };
    let words = text(refusal.reason).or_else(|| text(refusal.error))?;
    let words = words
        .replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&quot;", "\"")
        .replace("&#39;", "'")
        .replace("&amp;", "&");
    let line: Vec<&str> = words.split_whitespace().collect();
    let line: String = mask(&line.join(" ")).chars().take(REASON_LIMIT).collect();
    Some(Shown::new(&line))
}

/// The body of a request if its plan has only a part of that.
async fn secret_body(session: &Session<'_>, call: &ApiCall) -> Result<Option<String>, String> {
    if let ApiCall::Import { file, digest, only } = call {
        return excerpt(file, digest, only)
            .map(Some)
            .map_err(|why| format!("{file}: {why}"));
    }
    let request = call.request();
    if let Some(login) = &request.link_login {
        return link_body::with_passwords(session, &request, login)
            .await
            .map(Some);
    }
    let (Some(password), Some(serde_json::Value::Object(mut body))) =
        (request.password, request.body)
    else {
        return Ok(None);
    };
    if password.is_kept {
        let user = stored_user(session, &request.path).await;
        let user = user.ok_or("the user cannot be read, so its password could not be kept")?;
        for field in ["password_hash", "hashing_algorithm"] {
            let value = user.get(field).ok_or("the broker hides the hash of the password, and would clear it; give --password-file too")?;
            body.insert(field.to_owned(), value.clone());
        }
    } else {
        let new = password
            .new
            .0
            .ok_or("no journal keeps a password; plan it again")?;
        body.insert("password".to_owned(), new.into());
    }
    Ok(Some(serde_json::Value::Object(body).to_string()))
}

/// The user at `path`, with the hash of its password. From 4.4 only the definitions have that.
async fn stored_user(session: &Session<'_>, path: &str) -> Option<serde_json::Value> {
    let user: serde_json::Value = serde_json::from_str(&session.read(path).await?).ok()?;
    if user.get("password_hash").is_some() {
        return Some(user);
    }
    let all: serde_json::Value = serde_json::from_str(&session.read("definitions").await?).ok()?;
    let mut users = all.get("users")?.as_array()?.iter();
    users
        .find(|exported| exported.get("name") == user.get("name"))
        .cloned()
}

/// The planned part of a saved export.
fn excerpt(file: &str, digest: &str, only: &[Defined]) -> Result<String, String> {
    let text = input::read(file, EXPORT_MB)
        .and_then(DecodedFile::exact)
        .map_err(|error| error.to_string())?;
    if definitions::digest(&text) != digest {
        return Err("it has changed since the plan was made".to_owned());
    }
    definitions::excerpt(&text, only).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::ApiWriter;
    use crate::config::secret::SecretSource;
    use crate::config::{Management, Scheme};
    use crate::link::outcome::CommandOutcome;
    use crate::way::Way;
    use rmqtop_commands::{ApiAddress, ApiCall};
    use rmqtop_model::{ApplyTo, Definition, PolicyName, PolicyRule, Shown, VhostName};
    use serde_json::{Value, json};
    use std::time::Duration;
    use wiremock::matchers::any;
    use wiremock::{Mock, MockServer, ResponseTemplate};

    const LIMIT: Duration = Duration::from_secs(5);

    fn writer(url: &str) -> (ApiWriter, ApiAddress) {
        let at = ApiAddress {
            url: format!("{url}/api/"),
            user: "guest".to_owned(),
            ca_file: None,
            client_cert: None,
        };
        let management = Management {
            scheme: Scheme::Http,
            port: 0,
            path_prefix: String::new(),
            username: "guest".to_owned(),
            password: SecretSource::Guest,
            ca_file: None,
            client_cert: None,
        };
        (ApiWriter::new(at.clone(), management, Way::default()), at)
    }

    fn call(name: &str) -> ApiCall {
        ApiCall::SetPolicy {
            rule: PolicyRule {
                vhost: VhostName::new("/"),
                name: PolicyName(Shown::new(name)),
                pattern: Shown::new("^"),
                apply_to: ApplyTo::All,
                priority: 0,
                definition: Definition::parse(r#"{"max-length":1}"#).unwrap(),
            },
        }
    }

    async fn answer(status: u16, body: Value) -> (MockServer, String) {
        let server = MockServer::start().await;
        let response = ResponseTemplate::new(status).set_body_json(body);
        Mock::given(any())
            .respond_with(response)
            .mount(&server)
            .await;
        let (writer, at) = writer(&server.uri());
        let outcome = writer.permitted(&call("p q"), &at, LIMIT).await;
        let CommandOutcome::Answered(response) = outcome else {
            panic!("{outcome:?}");
        };
        (server, response.words())
    }

    #[tokio::test]
    async fn sends_one_complete_request_with_the_password() {
        let (server, words) = answer(201, json!({})).await;
        assert_eq!(words, "201: done");
        let seen = server.received_requests().await.unwrap();
        let [probe, request] = seen.as_slice() else {
            panic!("{seen:?}");
        };
        assert_eq!(probe.method.as_str(), "GET");
        assert_eq!(request.method.as_str(), "PUT");
        assert_eq!(request.url.path(), "/api/policies/%2F/p%20q");
        let body: Value = serde_json::from_slice(&request.body).unwrap();
        assert_eq!(
            body,
            json!({"pattern": "^", "definition": {"max-length": 1}, "priority": 0, "apply-to": "all"})
        );
        // guest:guest
        assert_eq!(request.headers["authorization"], "Basic Z3Vlc3Q6Z3Vlc3Q=");
    }

    #[tokio::test]
    async fn nothing_is_sent_through_a_proxy_that_decodes_slashes() {
        let server = MockServer::start().await;
        let whoami = ResponseTemplate::new(200).set_body_json(json!({"name": "guest", "tags": []}));
        Mock::given(any()).respond_with(whoami).mount(&server).await;
        let (writer, at) = writer(&server.uri());
        let outcome = writer.permitted(&call("shop/cap"), &at, LIMIT).await;
        assert!(matches!(outcome, CommandOutcome::NotSent(_)), "{outcome:?}");
        let seen = server.received_requests().await.unwrap();
        assert!(seen.iter().all(|request| request.method == "GET"));
    }

    #[tokio::test]
    async fn a_token_takes_the_place_of_user_and_password() {
        let server = MockServer::start().await;
        let answer = ResponseTemplate::new(401).set_body_json(json!({"reason": "Login failed"}));
        Mock::given(any()).respond_with(answer).mount(&server).await;
        let (ApiWriter { mut management, .. }, mut at) = writer(&server.uri());
        management.password = SecretSource::Token(["echo", "eyJ.a.b"].map(str::to_owned).to_vec());
        at.user.clear();
        let writer = ApiWriter::new(at.clone(), management, Way::default());
        let outcome = writer.permitted(&call("p"), &at, LIMIT).await;
        let CommandOutcome::Answered(response) = outcome else {
            panic!("{outcome:?}");
        };
        assert_eq!(response.words(), "401: the token is refused: Login failed");
        let seen = server.received_requests().await.unwrap();
        assert_eq!(seen[0].headers["authorization"], "Bearer eyJ.a.b");
    }

    #[tokio::test]
    async fn broker_errors_are_reported_as_plain_text() {
        let reason = "Validation failed\n\n[{&lt;&lt;\"ha-mod\"&gt;&gt;}] are not recognised\n";
        let (_, words) = answer(400, json!({"error": "bad_request", "reason": reason})).await;
        assert_eq!(
            words,
            "400: the broker refuses it: Validation failed [{<<\"ha-mod\">>}] are not recognised"
        );
        let (_, words) = answer(401, json!({"reason": "Login failed"})).await;
        assert_eq!(
            words,
            "401: the user guest or the password is wrong: Login failed"
        );
        let (_, words) = answer(401, json!({"reason": "Access refused."})).await;
        assert_eq!(
            words,
            "401: the user guest is not allowed to do this: Access refused."
        );
        let (_, words) = answer(500, json!({"reason": {"a": 1}})).await;
        assert!(
            words.ends_with("may have made the change: {\"a\":1}"),
            "{words}"
        );
    }

    #[tokio::test]
    async fn nothing_is_sent_to_a_closed_port() {
        let (writer, at) = writer("http://127.0.0.1:1");
        let outcome = writer.permitted(&call("p"), &at, LIMIT).await;
        assert!(matches!(outcome, CommandOutcome::NotSent(_)), "{outcome:?}");
    }

    #[tokio::test]
    async fn without_an_answer_the_outcome_is_unknown() {
        let server = MockServer::start().await;
        let late = ResponseTemplate::new(204).set_delay(Duration::from_secs(60));
        let put = wiremock::matchers::method("PUT");
        Mock::given(put).respond_with(late).mount(&server).await;
        let (writer, at) = writer(&server.uri());
        let outcome = writer
            .permitted(&call("p"), &at, Duration::from_secs(5))
            .await;
        assert_eq!(outcome, CommandOutcome::TimedOut);
    }

    #[tokio::test]
    async fn the_password_goes_only_to_the_configured_address() {
        let server = MockServer::start().await;
        let (writer, _) = writer("http://127.0.0.1:1");
        let elsewhere = self::writer(&server.uri()).1;
        let outcome = writer.permitted(&call("p"), &elsewhere, LIMIT).await;
        assert!(matches!(outcome, CommandOutcome::NotSent(_)), "{outcome:?}");
        assert!(server.received_requests().await.unwrap().is_empty());
    }
}
