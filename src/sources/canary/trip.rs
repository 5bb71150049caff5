//! Owns the canary's round trip: declare an exclusive queue, publish to it, await the confirm, and get
//! the message back. The broker deletes the queue when the connection ends, for whatever reason.

use crate::canary;
use lapin::protocol::{AMQPClass, basic, channel, confirm, connection, queue};
use rmqtop_connections::knock::amqp::short;
use rmqtop_connections::{HandshakeFailure, Talk};
use rmqtop_model::{MayProbe, RoundTrip, Shown};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout};

/// `ACCESS_REFUSED`.
const DENIED: u16 = 403;

/// Makes the round trip through a new queue of this name, on channel 1.
pub(super) async fn round_trip<S: AsyncRead + AsyncWrite + Unpin>(
    talk: &mut Talk<S>,
    may_probe: MayProbe,
    name: &str,
    limit: Duration,
) -> RoundTrip {
    let mut trip = Trip {
        talk,
        doing: "declaring a queue",
    };
    match timeout(limit, trip.make(may_probe, name)).await {
        Ok(Ok(took)) => RoundTrip::Done { took, by: None },
        Ok(Err(ended)) => ended,
        Err(_late) => trip.failed(&format!("no answer within {:.1} s", limit.as_secs_f64())),
    }
}

struct Trip<'t, S> {
    talk: &'t mut Talk<S>,
    /// The current step, for the text of a failure.
    doing: &'static str,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Trip<'_, S> {
    async fn make(&mut self, may_probe: MayProbe, name: &str) -> Result<Duration, RoundTrip> {
        let name = short(name).map_err(|ended| self.broken(&ended))?;
        let declare = queue::Declare {
            queue: name.clone(),
            exclusive: true,
            ..queue::Declare::default()
        };
        self.ask(AMQPClass::Queue(queue::AMQPMethod::Declare(declare)))
            .await?;
        self.doing = "publishing";
        let select = confirm::AMQPMethod::Select(confirm::Select::default());
        self.ask(AMQPClass::Confirm(select)).await?;
        let publish = basic::Publish {
            routing_key: name.clone(),
            ..basic::Publish::default()
        };
        let begun = Instant::now();
        let publish = AMQPClass::Basic(basic::AMQPMethod::Publish(publish));
        let sent = self.talk.send(1, &publish).await;
        let sent = sent.and(self.talk.send_empty_message(may_probe, 1).await);
        sent.map_err(|ended| self.broken(&ended))?;
        let AMQPClass::Basic(basic::AMQPMethod::Ack(_)) = self.answer().await? else {
            return Err(self.failed("the broker rejected the message"));
        };
        self.doing = "getting the message";
        let get = basic::AMQPMethod::Get(basic::Get {
            queue: name,
            no_ack: true,
        });
        let AMQPClass::Basic(basic::AMQPMethod::GetOk(_)) = self.ask(AMQPClass::Basic(get)).await?
        else {
            return Err(self.failed("the queue is empty"));
        };
        Ok(begun.elapsed())
    }

    async fn ask(&mut self, method: AMQPClass) -> Result<AMQPClass, RoundTrip> {
        let sent = self.talk.send(1, &method).await;
        sent.map_err(|ended| self.broken(&ended))?;
        self.answer().await
    }

    /// The broker's next method, unless that ends the trip.
    async fn answer(&mut self) -> Result<AMQPClass, RoundTrip> {
        let heard = self.talk.hear().await;
        let heard = heard.map_err(|ended| self.broken(&ended))?;
        if let AMQPClass::Connection(connection::AMQPMethod::Blocked(blocked)) = &heard {
            return Err(RoundTrip::Blocked(Shown::new(blocked.reason.as_str())));
        }
        let AMQPClass::Channel(channel::AMQPMethod::Close(close)) = &heard else {
            return Ok(heard);
        };
        let words = close.reply_text.as_str();
        Err(if close.reply_code == DENIED {
            RoundTrip::Denied(Shown::new(words))
        } else {
            self.failed(words)
        })
    }

    fn broken(&self, ended: &HandshakeFailure) -> RoundTrip {
        self.failed(&canary::explain(ended).1)
    }

    fn failed(&self, why: &str) -> RoundTrip {
        RoundTrip::Failed(Shown::new(&format!("{} failed: {why}", self.doing)))
    }
}

#[cfg(test)]
mod tests {
    use super::round_trip;
    use lapin::protocol::{AMQPClass, basic, channel, confirm, connection, queue};
    use rmqtop_connections::Talk;
    use rmqtop_connections::knock::amqp::short;
    use rmqtop_model::{Mode, RoundTrip, Shown};
    use rstest::rstest;
    use tokio::io::duplex;

    fn declared() -> AMQPClass {
        AMQPClass::Queue(queue::AMQPMethod::DeclareOk(queue::DeclareOk::default()))
    }

    /// The answers up to the publish, then these.
    fn then(rest: impl IntoIterator<Item = AMQPClass>) -> Vec<AMQPClass> {
        let selected = AMQPClass::Confirm(confirm::AMQPMethod::SelectOk(confirm::SelectOk {}));
        [declared(), selected].into_iter().chain(rest).collect()
    }

    fn confirmed() -> AMQPClass {
        AMQPClass::Basic(basic::AMQPMethod::Ack(basic::Ack::default()))
    }

    fn failed(words: &str) -> RoundTrip {
        RoundTrip::Failed(Shown::new(words))
    }

    #[rstest]
    #[case::it_comes_back(
        then([confirmed(), AMQPClass::Basic(basic::AMQPMethod::GetOk(basic::GetOk::default()))]),
        RoundTrip::Done { took: std::time::Duration::ZERO, by: None }
    )]
    #[case::it_is_lost(
        then([confirmed(), AMQPClass::Basic(basic::AMQPMethod::GetEmpty(basic::GetEmpty::default()))]),
        failed("getting the message failed: the queue is empty")
    )]
    #[case::it_is_rejected(
        then([AMQPClass::Basic(basic::AMQPMethod::Nack(basic::Nack::default()))]),
        failed("publishing failed: the broker rejected the message")
    )]
    #[case::an_alarm(
        then([AMQPClass::Connection(connection::AMQPMethod::Blocked(connection::Blocked { reason: short("low on disk").unwrap() }))]),
        RoundTrip::Blocked(Shown::new("low on disk"))
    )]
    #[case::no_permission(
        vec![AMQPClass::Channel(channel::AMQPMethod::Close(channel::Close { reply_code: 403, reply_text: short("ACCESS_REFUSED").unwrap(), class_id: 0, method_id: 0 }))],
        RoundTrip::Denied(Shown::new("ACCESS_REFUSED"))
    )]
    #[case::no_majority(Vec::new(), failed("declaring a queue failed: no answer within 2.5 s"))]
    #[tokio::test(start_paused = true)]
    async fn the_broker_s_answers_decide(
        #[case] answers: Vec<AMQPClass>,
        #[case] expected: RoundTrip,
    ) {
        let (client, broker) = duplex(4096);
        let mut broker = Talk { stream: broker };
        for answer in &answers {
            broker.send(1, answer).await.unwrap();
        }
        assert_eq!(
            round_trip(
                &mut Talk { stream: client },
                Mode::Operate.may_probe().unwrap(),
                "q",
                std::time::Duration::from_millis(2500)
            )
            .await,
            expected
        );
        let AMQPClass::Queue(queue::AMQPMethod::Declare(declare)) = broker.hear().await.unwrap()
        else {
            panic!("nothing was declared");
        };
        assert!(
            declare.exclusive && !declare.durable,
            "nothing may stay behind"
        );
    }
}
