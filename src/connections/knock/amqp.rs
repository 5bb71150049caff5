//! The handshake of AMQP 0-9-1: hear the broker's greeting, log in, open the virtual host and a channel, and close the
//! connection. Used by `knock` and by the canary.

use lapin::protocol::{AMQPClass, channel, connection, gen_class, parse_class};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use rmqtop_model::MayProbe;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The header of AMQP 0-9-1 (specification, 4.2.2).
const HEADER: &[u8] = b"AMQP\x00\x00\x09\x01";
/// Frame types (specification, 4.2.3).
const METHOD: u8 = 1;
const CONTENT: u8 = 2;
const HEARTBEAT: u8 = 8;
/// The last byte of every frame.
const END: u8 = 0xCE;
/// Far longer than any frame of a handshake.
const LONGEST: u32 = 128 << 10;
/// The heartbeat timeout in seconds, so that the broker soon drops a client that has vanished.
const HEARTBEAT_S: u16 = 10;

/// The credentials and the virtual host.
#[expect(missing_debug_implementations, reason = "it holds a password")]
pub struct KnockLogin<'a> {
    pub user: &'a str,
    pub password: &'a str,
    pub vhost: &'a str,
    /// The connection's name in the broker's list.
    pub name: &'a str,
}

/// What the broker says about itself.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Host {
    pub cluster_name: Option<String>,
    pub version: Option<String>,
}

/// Why no channel could be opened.
#[derive(Debug)]
pub enum HandshakeFailure {
    /// The connection broke.
    Broken(io::Error),
    /// The connection was accepted, then closed before a broker responded.
    Unheard,
    /// The broker closed it, with its reason.
    Closed(u16, String),
    /// The response is not from a broker.
    Strange,
}

impl From<io::Error> for HandshakeFailure {
    fn from(error: io::Error) -> Self {
        Self::Broken(error)
    }
}

/// The broker's greeting on a new connection.
pub(super) async fn start<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
) -> Result<(connection::Start, Talk<S>), HandshakeFailure> {
    let mut talk = Talk { stream };
    talk.stream.write_all(HEADER).await?;
    talk.stream.flush().await?;
    let start = match talk.hear().await {
        Err(HandshakeFailure::Broken(error)) if is_end(&error) => {
            return Err(HandshakeFailure::Unheard);
        }
        heard => heard?,
    };
    let AMQPClass::Connection(connection::AMQPMethod::Start(start)) = start else {
        return Err(HandshakeFailure::Strange);
    };
    Ok((start, talk))
}

/// Opens channel 1 on a new connection. Safe to cancel: the connection ends with `stream`.
pub async fn greet<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    login: &KnockLogin<'_>,
) -> Result<(Host, Talk<S>), HandshakeFailure> {
    use lapin::protocol::connection::AMQPMethod as Method;
    let (start, mut talk) = start(stream).await?;
    talk.say(0, Method::StartOk(start_ok(login)?)).await?;
    let AMQPClass::Connection(Method::Tune(tune)) = talk.hear().await? else {
        return Err(HandshakeFailure::Strange);
    };
    let tuned = connection::TuneOk {
        channel_max: tune.channel_max,
        frame_max: tune.frame_max,
        heartbeat: HEARTBEAT_S,
    };
    talk.say(0, Method::TuneOk(tuned)).await?;
    let virtual_host = short(login.vhost)?;
    talk.say(0, Method::Open(connection::Open { virtual_host }))
        .await?;
    let AMQPClass::Connection(Method::OpenOk(_)) = talk.hear().await? else {
        return Err(HandshakeFailure::Strange);
    };
    let open = channel::AMQPMethod::Open(channel::Open {});
    talk.send(1, &AMQPClass::Channel(open)).await?;
    let AMQPClass::Channel(channel::AMQPMethod::OpenOk(_)) = talk.hear().await? else {
        return Err(HandshakeFailure::Strange);
    };
    let said = |key| text(start.server_properties.inner().get(key));
    let host = Host {
        cluster_name: said("cluster_name"),
        version: said("version"),
    };
    Ok((host, talk))
}

fn start_ok(login: &KnockLogin<'_>) -> Result<connection::StartOk, HandshakeFailure> {
    // Without this capability the broker closes the connection on a wrong password without giving a
    // reason.
    let mut can = FieldTable::default();
    can.insert(
        short("authentication_failure_close")?,
        AMQPValue::Boolean(true),
    );
    can.insert(short("connection.blocked")?, AMQPValue::Boolean(true));
    let mut properties = FieldTable::default();
    properties.insert(short("capabilities")?, AMQPValue::FieldTable(can));
    properties.insert(short("product")?, AMQPValue::LongString("rmqtop".into()));
    properties.insert(
        short("connection_name")?,
        AMQPValue::LongString(login.name.into()),
    );
    Ok(connection::StartOk {
        client_properties: properties,
        mechanism: short("PLAIN")?,
        response: format!("\0{}\0{}", login.user, login.password).into(),
        locale: short("en_US")?,
    })
}

/// An AMQP short string, which holds at most 255 bytes.
pub fn short(text: &str) -> Result<ShortString, HandshakeFailure> {
    ShortString::try_new(text).map_err(|error| HandshakeFailure::Broken(io::Error::other(error)))
}

fn text(value: Option<&AMQPValue>) -> Option<String> {
    let Some(AMQPValue::LongString(text)) = value else {
        return None;
    };
    Some(String::from_utf8_lossy(text.as_bytes()).into_owned())
}

/// Whether the other side closed the connection.
fn is_end(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset
    )
}

/// A connection to a broker.
#[expect(missing_debug_implementations, reason = "its stream has none")]
pub struct Talk<S> {
    pub stream: S,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Talk<S> {
    async fn say(
        &mut self,
        on: u16,
        method: connection::AMQPMethod,
    ) -> Result<(), HandshakeFailure> {
        self.send(on, &AMQPClass::Connection(method)).await
    }

    pub async fn send(&mut self, on: u16, method: &AMQPClass) -> Result<(), HandshakeFailure> {
        let written = gen_class(method)(Vec::<u8>::new().into()).ok();
        let (payload, _) = written.ok_or(HandshakeFailure::Strange)?.into_inner();
        self.write(METHOD, on, &payload).await
    }

    /// Sends the content of a message without body or properties (specification, 4.2.6.1).
    pub async fn send_empty_message(
        &mut self,
        _: MayProbe,
        on: u16,
    ) -> Result<(), HandshakeFailure> {
        // The class `basic`; then weight, body size and property flags, all 0.
        let header = [0, 60, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        self.write(CONTENT, on, &header).await
    }

    async fn write(&mut self, kind: u8, on: u16, payload: &[u8]) -> Result<(), HandshakeFailure> {
        let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
        let frame = [
            &[kind][..],
            &on.to_be_bytes(),
            &length.to_be_bytes(),
            payload,
            &[END],
        ]
        .concat();
        self.stream.write_all(&frame).await?;
        Ok(self.stream.flush().await?)
    }

    /// The next method. Heartbeats and the content of an empty message are skipped.
    pub async fn hear(&mut self) -> Result<AMQPClass, HandshakeFailure> {
        let method = loop {
            let kind = self.stream.read_u8().await?;
            if !matches!(kind, METHOD | CONTENT | HEARTBEAT) {
                return Err(HandshakeFailure::Strange);
            }
            let _channel = self.stream.read_u16().await?;
            let length = self.stream.read_u32().await?;
            let length = usize::try_from(length.min(LONGEST)).unwrap_or_default();
            let mut payload = vec![0; length];
            self.stream.read_exact(&mut payload).await?;
            if self.stream.read_u8().await? != END {
                return Err(HandshakeFailure::Strange);
            }
            if kind == METHOD {
                let Ok((_rest, method)) = parse_class(payload.as_slice()) else {
                    return Err(HandshakeFailure::Strange);
                };
                break method;
            }
        };
        if let AMQPClass::Connection(connection::AMQPMethod::Close(close)) = &method {
            let done = connection::AMQPMethod::CloseOk(connection::CloseOk {});
            // The broker closes the connection whether or not this is sent.
            let _said = self.say(0, done).await;
            return Err(HandshakeFailure::Closed(
                close.reply_code,
                close.reply_text.to_string(),
            ));
        }
        Ok(method)
    }

    pub async fn close(&mut self) -> Result<(), HandshakeFailure> {
        let close = connection::Close {
            reply_code: 200,
            reply_text: short("done")?,
            class_id: 0,
            method_id: 0,
        };
        self.say(0, connection::AMQPMethod::Close(close)).await?;
        self.hear().await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::{HandshakeFailure, Host, KnockLogin, Talk, short};
    use lapin::protocol::{AMQPClass, channel, connection};
    use lapin::types::{AMQPValue, FieldTable};
    use tokio::io::{AsyncReadExt, DuplexStream, duplex};

    const LOGIN: KnockLogin<'_> = KnockLogin {
        user: "canary",
        password: "word",
        vhost: "/",
        name: "rmqtop canary vip",
    };

    async fn greet(stream: DuplexStream, login: &KnockLogin<'_>) -> Result<Host, HandshakeFailure> {
        let (host, mut talk) = super::greet(stream, login).await?;
        talk.close().await?;
        Ok(host)
    }

    fn start() -> connection::AMQPMethod {
        let mut properties = FieldTable::default();
        for (key, value) in [("cluster_name", "mq"), ("version", "4.3.6")] {
            properties.insert(short(key).unwrap(), AMQPValue::LongString(value.into()));
        }
        connection::AMQPMethod::Start(connection::Start {
            version_major: 0,
            version_minor: 9,
            server_properties: properties,
            mechanisms: "PLAIN AMQPLAIN".into(),
            locales: "en_US".into(),
        })
    }

    /// Plays the broker's side until it has received the login.
    async fn listens(stream: DuplexStream) -> (Talk<DuplexStream>, connection::StartOk) {
        let mut talk = Talk { stream };
        let mut header = [0; 8];
        talk.stream.read_exact(&mut header).await.unwrap();
        assert_eq!(&header, b"AMQP\x00\x00\x09\x01");
        talk.say(0, start()).await.unwrap();
        let heard = talk.hear().await.unwrap();
        let AMQPClass::Connection(connection::AMQPMethod::StartOk(login)) = heard else {
            panic!("{heard:?}");
        };
        (talk, login)
    }

    #[tokio::test]
    async fn opens_a_channel_and_closes_the_connection() {
        use lapin::protocol::connection::AMQPMethod as Method;
        let (client, broker) = duplex(4096);
        let serve = async {
            let (mut talk, login) = listens(broker).await;
            assert_eq!(login.response.as_bytes(), b"\0canary\0word");
            let tune = connection::Tune {
                channel_max: 2047,
                frame_max: 131_072,
                heartbeat: 60,
            };
            talk.say(0, Method::Tune(tune)).await.unwrap();
            let mut heard = vec![talk.hear().await.unwrap(), talk.hear().await.unwrap()];
            let open = Method::OpenOk(connection::OpenOk {});
            talk.say(0, open).await.unwrap();
            heard.push(talk.hear().await.unwrap());
            let open = channel::AMQPMethod::OpenOk(channel::OpenOk {});
            talk.send(1, &AMQPClass::Channel(open)).await.unwrap();
            let ended = talk.hear().await.unwrap_err();
            assert!(
                matches!(ended, HandshakeFailure::Closed(200, _)),
                "{ended:?}"
            );
            heard
        };
        let (greeted, heard) = tokio::join!(greet(client, &LOGIN), serve);
        let host = Host {
            cluster_name: Some("mq".to_owned()),
            version: Some("4.3.6".to_owned()),
        };
        assert_eq!(greeted.unwrap(), host);
        let tuned = connection::TuneOk {
            channel_max: 2047,
            frame_max: 131_072,
            heartbeat: 10,
        };
        let open = connection::Open {
            virtual_host: short("/").unwrap(),
        };
        let expected = [
            AMQPClass::Connection(Method::TuneOk(tuned)),
            AMQPClass::Connection(Method::Open(open)),
            AMQPClass::Channel(channel::AMQPMethod::Open(channel::Open {})),
        ];
        assert_eq!(heard, expected);
    }

    #[tokio::test]
    async fn refused_login_reports_the_reason_from_the_broker() {
        let (client, broker) = duplex(4096);
        let serve = async {
            let (mut talk, _) = listens(broker).await;
            let close = connection::Close {
                reply_code: 403,
                reply_text: short("ACCESS_REFUSED").unwrap(),
                class_id: 0,
                method_id: 0,
            };
            let close = connection::AMQPMethod::Close(close);
            talk.say(0, close).await.unwrap();
        };
        let (greeted, ()) = tokio::join!(greet(client, &LOGIN), serve);
        let ended = greeted.unwrap_err();
        assert!(matches!(&ended, HandshakeFailure::Closed(403, why) if why == "ACCESS_REFUSED"));
    }

    /// HAProxy without a server accepts connections and closes them at once.
    #[tokio::test]
    async fn a_refused_connection_is_distinguished_from_a_broken_one() {
        let (client, mut broker) = duplex(4096);
        let serve = async {
            let mut header = [0; 8];
            broker.read_exact(&mut header).await.unwrap();
            drop(broker);
        };
        let (greeted, ()) = tokio::join!(greet(client, &LOGIN), serve);
        assert!(matches!(greeted, Err(HandshakeFailure::Unheard)));
        let (client, broker) = duplex(4096);
        let (greeted, ()) = tokio::join!(greet(client, &LOGIN), async {
            drop(listens(broker).await);
        });
        assert!(matches!(greeted, Err(HandshakeFailure::Broken(_))));
    }
}
