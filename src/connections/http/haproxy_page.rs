//! Owns commands to HAProxy through the form on its statistics page (`stats admin`), for a load
//! balancer without a runtime socket. Each request is sent once, under a permit.

use super::{HttpFault, Trust};
use crate::config::Page;
use crate::link::outcome::{CommandOutcome, Output, RemoteError};
use crate::password::password;
use crate::way::Way;
use crate::{http, trace};
use reqwest::{Client, Response};
use rmqtop_commands::{Form, Permit};
use rmqtop_model::{FailureKind, Shown};
use secrecy::{ExposeSecret, SecretString};
use std::time::Duration;
use tokio::time::timeout;

/// The exit code with which the socket's script reports a refusal.
const REFUSED: i32 = 69;

/// Posts to the statistics page of one load balancer.
#[derive(Debug)]
pub(crate) struct PageWriter {
    pub(crate) url: String,
    pub(crate) page: Page,
    pub(crate) way: Way,
}

impl PageWriter {
    /// Posts each request of `form` in turn, until HAProxy refuses one.
    pub(crate) async fn send(
        &self,
        _permit: &Permit,
        form: &Form,
        limit: Duration,
    ) -> CommandOutcome {
        let sent = timeout(limit, self.permitted(form, limit)).await;
        sent.unwrap_or(CommandOutcome::TimedOut)
    }

    async fn permitted(&self, form: &Form, limit: Duration) -> CommandOutcome {
        let (client, login) = match self.ready(form).await {
            Ok(ready) => ready,
            Err(fault) => return CommandOutcome::NotSent(self.error(fault.kind, &fault.words)),
        };
        for (place, body) in form.requests.iter().enumerate() {
            let mut request = client.post(&self.url).body(body.clone());
            request = request.header("content-type", "application/x-www-form-urlencoded");
            if let Some((user, word)) = &login {
                request = request.basic_auth(user, Some(word.expose_secret()));
            }
            match trace::send(request)
                .await
                .map(|response| refusal(&response))
            {
                Ok(None) => {}
                Ok(Some(why)) => return ended(REFUSED, why),
                Err(error) => {
                    let (kind, words) = http::explain(&error, limit);
                    let fault = self.error(kind, &words);
                    return if place == 0 && (error.is_connect() || error.is_builder()) {
                        CommandOutcome::NotSent(fault)
                    } else {
                        CommandOutcome::Lost(fault)
                    };
                }
            }
        }
        ended(0, String::new())
    }

    async fn ready(
        &self,
        form: &Form,
    ) -> Result<(Client, Option<(&str, SecretString)>), HttpFault> {
        // The password goes only to the configured page, even if a journal names another.
        if form.url != self.url {
            let words = format!("your configuration no longer has the page {}", form.url);
            return Err(HttpFault::new(FailureKind::NotConfigured, words));
        }
        let trust = Trust::of_page(&self.url, self.page.ca_file.clone());
        let client = http::writer(trust, &self.url, &self.way).await?;
        let Some(login) = &self.page.login else {
            return Ok((client, None));
        };
        let word = password(login.password.clone()).await?;
        Ok((client, Some((&login.username, word))))
    }

    fn error(&self, kind: FailureKind, words: &str) -> RemoteError {
        RemoteError {
            destination: Shown::new(&self.url),
            kind,
            message: Shown::new(words),
        }
    }
}

fn ended(code: i32, stderr: String) -> CommandOutcome {
    CommandOutcome::Ended(Output {
        code: Some(code),
        stdout: String::new(),
        stderr,
    })
}

/// Why HAProxy did not carry out a request. It redirects to the page with the result in `;st=`
/// (`stat_status_codes` in its sources).
fn refusal(response: &Response) -> Option<String> {
    let location = response.headers().get("location");
    let location = location.and_then(|it| it.to_str().ok()).unwrap_or_default();
    let result = location.split(';').find_map(|it| it.strip_prefix("st="));
    Some(match result {
        Some("DONE") => return None,
        Some("DENY") => "the page denies it: `stats admin` does not apply to this request".into(),
        Some("NONE") => "the page changed nothing: it has no such server".into(),
        Some(other) => format!("the page answers {}", Shown::new(other)),
        None => format!(
            "the page answers with status {}",
            response.status().as_u16()
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::PageWriter;
    use crate::config::Page;
    use crate::link::outcome::CommandOutcome;
    use crate::way::Way;
    use rmqtop_commands::Form;
    use rstest::rstest;
    use std::time::Duration;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    const BODY: &str = "b=mq&s=a&action=drain";

    async fn answer(listener: TcpListener, head: &str) {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = String::new();
        while !request.ends_with(BODY) {
            request.push(char::from(stream.read_u8().await.unwrap()));
        }
        assert!(request.starts_with("POST /stats "), "{request}");
        let answer = format!("HTTP/1.1 {head}\r\ncontent-length: 0\r\n\r\n");
        stream.write_all(answer.as_bytes()).await.unwrap();
    }

    #[rstest]
    #[case("303 See Other\r\nlocation: /stats;st=DONE", 0, "")]
    #[case(
        "303 See Other\r\nlocation: /stats;st=DENY;norefresh",
        69,
        "`stats admin`"
    )]
    #[case("401 Unauthorized", 69, "status 401")]
    #[tokio::test]
    async fn only_done_counts_as_success(#[case] head: &str, #[case] code: i32, #[case] why: &str) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/stats", listener.local_addr().unwrap());
        let (page, way, requests) = (Page::default(), Way::default(), vec![BODY.to_owned()]);
        let form = Form {
            url: url.clone(),
            requests,
        };
        let writer = PageWriter { url, page, way };
        let sent = writer.permitted(&form, Duration::from_secs(30));
        let (outcome, ()) = tokio::join!(sent, answer(listener, head));
        let CommandOutcome::Ended(output) = outcome else {
            panic!("{outcome:?}");
        };
        assert_eq!(output.code, Some(code));
        assert!(output.stderr.contains(why), "{output:?}");

        let url = "http://127.0.0.1:1/stats".to_owned();
        let elsewhere = writer.permitted(&Form { url, ..form }, Duration::MAX).await;
        assert!(
            matches!(elsewhere, CommandOutcome::NotSent(_)),
            "{elsewhere:?}"
        );
    }
}
