//! Proves that two addresses of a management API belong to one cluster. Used by discovery for the members' host
//! names, and before every plan and run for the configured hosts.
//!
//! Names, logins and even the cluster's id survive a copy. But each node counts the HTTP logins that it accepts, and
//! every member can ask it for that count, also without statistics. So the first address must see the count rise
//! past the value that the node gave at its own address.

use rmqtop_commands::broker::api::encoded;
use rmqtop_model::NodeName;
use serde::Deserialize;

/// Whether two addresses lead to one cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Identity {
    Same,
    Different,
    Unknown,
}

#[derive(Deserialize)]
struct Logins {
    protocol: String,
    auth_attempts: u64,
}

/// The path of a node's count of logins. It needs the tag `monitoring`, and RabbitMQ 3.8.10.
pub fn logins_path(node: &NodeName) -> String {
    format!("auth/attempts/{}", encoded(node.as_str()))
}

async fn http_logins(body: impl Future<Output = Option<String>>) -> Option<u64> {
    let rows: Vec<Logins> = serde_json::from_str(&body.await?).ok()?;
    Some(
        rows.iter()
            .filter(|row| row.protocol == "http")
            .map(|row| row.auth_attempts)
            .sum(),
    )
}

/// Awaits three reads of `logins_path` in turn: from the first address, the node's own, and the first again.
pub async fn compare<F: Future<Output = Option<String>>>([before, own, after]: [F; 3]) -> Identity {
    let counts = async {
        Some((
            http_logins(before).await?,
            http_logins(own).await?,
            http_logins(after).await?,
        ))
    };
    match counts.await {
        Some((before, own, after)) if before < own && own <= after => Identity::Same,
        // A count that falls was reset meanwhile.
        Some((before, own, after)) if before <= after && !(before..=after).contains(&own) => {
            Identity::Different
        }
        Some(_) | None => Identity::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::{Identity, compare};
    use rstest::rstest;

    #[rstest]
    #[case([7, 8, 8], Identity::Same)]
    #[case([7, 20, 31], Identity::Same)]
    #[case([7, 8, 7], Identity::Different)]
    #[case([7, 3, 9], Identity::Different)]
    #[case([7, 7, 7], Identity::Unknown)]
    #[case([7, 1, 1], Identity::Unknown)]
    #[tokio::test]
    async fn only_a_count_that_rises_in_step_is_proof(
        #[case] counts: [u64; 3],
        #[case] expected: Identity,
    ) {
        let body = |count| {
            format!(
                r#"[{{"protocol":"amqp091","auth_attempts":99}},{{"protocol":"http","auth_attempts":{count}}}]"#
            )
        };
        assert_eq!(
            compare(counts.map(|count| std::future::ready(Some(body(count))))).await,
            expected
        );
    }
}
