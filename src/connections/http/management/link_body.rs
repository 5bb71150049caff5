//! Puts the passwords into the definition of a shovel or an upstream, just before it is sent.

use super::Session;
use rmqtop_commands::{LinkLogin, Request};
use rmqtop_model::LinkUri;
use rmqtop_model::definitions::link_definition::{URI_KEYS, texts};
use serde_json::Value;

pub(super) async fn with_passwords(
    session: &Session<'_>,
    request: &Request,
    login: &LinkLogin,
) -> Result<String, String> {
    let stored = if session.has(&request.path).await == Some(false) {
        Value::Null
    } else {
        let text = session.read(&request.path).await.unwrap_or_default();
        serde_json::from_str(&text)
            .map_err(|_error| "the link cannot be read, so its passwords could not be kept")?
    };
    let mut body = request.body.clone().unwrap_or_default();
    for key in URI_KEYS {
        let pointer = format!("/value/{key}");
        let Some(planned) = body.pointer_mut(&pointer) else {
            continue;
        };
        // Two ends may differ only in their passwords, so its own come first.
        let keys = std::iter::once(key).chain(URI_KEYS);
        let known: Vec<&str> = keys
            .filter_map(|key| stored.get("value")?.get(key))
            .flat_map(texts)
            .collect();
        let uris = match planned {
            Value::Array(several) => several.iter_mut().collect(),
            one @ (Value::Null
            | Value::Bool(_)
            | Value::Number(_)
            | Value::String(_)
            | Value::Object(_)) => vec![one],
        };
        for uri in uris {
            *uri = complete(
                &LinkUri::without_secrets(uri.as_str().unwrap_or_default()),
                login,
                &known,
            )?
            .into();
        }
    }
    Ok(body.to_string())
}

fn complete(uri: &LinkUri, login: &LinkLogin, stored: &[&str]) -> Result<String, String> {
    let mut new = None;
    if login.user.is_some() && uri.user() == login.user {
        new = Some(
            login
                .password
                .0
                .as_deref()
                .ok_or("no journal keeps a password; plan it again")?,
        );
    }
    let whole = uri.with_password(new, stored);
    whole.ok_or_else(|| format!("the broker no longer has a password for {uri}; plan it again"))
}
