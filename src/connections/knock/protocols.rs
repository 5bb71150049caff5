//! The first words of each protocol, up to the point where a client would log in. None of them sends a password, counts
//! as a failed login, or leaves anything on the broker. Used by `knock`.

use super::amqp::{self, HandshakeFailure};
use rmqtop_model::{ClientProtocol, Shown};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The header of AMQP 1.0's SASL layer (specification, 5.3.1).
const SASL_HEADER: &[u8] = b"AMQP\x03\x01\x00\x00";
/// The descriptor of its frame `sasl-mechanisms`.
const SASL_MECHANISMS: &[u8] = b"\x00\x53\x40";
/// A CONNECT of MQTT 3.1.1 for a lasting session without a client id. A broker must reject that (MQTT-3.1.3-8), and
/// RabbitMQ does so before it would log an anonymous client in.
const MQTT_CONNECT: &[u8] = b"\x10\x0c\x00\x04MQTT\x04\x00\x00\x0a\x00\x00";
const MQTT_CONNACK: &[u8] = b"\x20\x02";
/// For the same reason, this asks for a version of STOMP that does not exist.
const STOMP_CONNECT: &[u8] = b"CONNECT\naccept-version:rmqtop\n\n\0";
/// The stream protocol's `PeerProperties`, without any: length, key, version, correlation id, count.
const STREAM_PEER_PROPERTIES: &[u8] = b"\0\0\0\x0c\0\x11\0\x01\0\0\0\x01\0\0\0\0";
const STREAM_SASL_HANDSHAKE: &[u8] = b"\0\0\0\x08\0\x12\0\x01\0\0\0\x02";
/// Far more than any greeting has.
const MOST_BYTES: u32 = 64 << 10;
const MOST_MECHANISMS: u32 = 32;

/// Greets a broker, and returns the login mechanisms that it offers; none for a protocol that does not name them.
pub(super) async fn greet<S: AsyncRead + AsyncWrite + Unpin>(
    mut stream: S,
    protocol: ClientProtocol,
) -> Result<Vec<Shown>, HandshakeFailure> {
    let stream = &mut stream;
    match protocol {
        ClientProtocol::Amqp091 => {
            let (start, _) = amqp::start(stream).await?;
            let names = String::from_utf8_lossy(start.mechanisms.as_bytes()).into_owned();
            let names = names.split_whitespace().zip(0..MOST_MECHANISMS);
            return Ok(names.map(|(name, _)| Shown::new(name)).collect());
        }
        ClientProtocol::Amqp10 => return amqp_1_0(stream).await,
        ClientProtocol::Stream => return stream_protocol(stream).await,
        ClientProtocol::Mqtt => {
            send(stream, MQTT_CONNECT).await?;
            expect(stream, MQTT_CONNACK).await?;
            read(stream, 2).await?;
        }
        ClientProtocol::Stomp => {
            send(stream, STOMP_CONNECT).await?;
            expect(stream, b"ERROR").await?;
            // Closing with unread data would reset the connection, which the broker logs as a crash.
            skip_until(stream, 0).await?;
        }
        ClientProtocol::WebSocket => {
            send(stream, b"HEAD / HTTP/1.0\r\n\r\n").await?;
            expect(stream, b"HTTP/1.").await?;
            read(stream, 2).await?;
            // HAProxy answers 503 if it has no server.
            if stream.read_u8().await? == b'5' {
                return Err(HandshakeFailure::Unheard);
            }
        }
    }
    Ok(Vec::new())
}

/// The frame is a list whose only field is a symbol, or an array of them (specification, 1.6 and 5.3.3.1).
async fn amqp_1_0<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
) -> Result<Vec<Shown>, HandshakeFailure> {
    const LIST_8: u8 = 0xC0;
    const LIST_32: u8 = 0xD0;
    const ARRAY_8: u8 = 0xE0;
    const ARRAY_32: u8 = 0xF0;
    const SYMBOL_8: u8 = 0xA3;
    const SYMBOL_32: u8 = 0xB3;
    send(stream, SASL_HEADER).await?;
    expect(stream, SASL_HEADER).await?;
    let _frame_header = read(stream, 8).await?;
    expect(stream, SASL_MECHANISMS).await?;
    let _size_and_count = match stream.read_u8().await? {
        LIST_8 => read(stream, 2).await?,
        LIST_32 => read(stream, 8).await?,
        _ => return Err(HandshakeFailure::Strange),
    };
    let (count, symbol) = match stream.read_u8().await? {
        ARRAY_8 => {
            let _size = stream.read_u8().await?;
            (u32::from(stream.read_u8().await?), stream.read_u8().await?)
        }
        ARRAY_32 => {
            let _size = stream.read_u32().await?;
            (stream.read_u32().await?, stream.read_u8().await?)
        }
        symbol => (1, symbol),
    };
    let mut names = Vec::new();
    for _ in 0..count.min(MOST_MECHANISMS) {
        let length = match symbol {
            SYMBOL_8 => u32::from(stream.read_u8().await?),
            SYMBOL_32 => stream.read_u32().await?,
            _ => return Err(HandshakeFailure::Strange),
        };
        names.push(read_name(stream, length).await?);
    }
    Ok(names)
}

/// The frames are described in `PROTOCOL.adoc` of the stream plugin.
async fn stream_protocol<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
) -> Result<Vec<Shown>, HandshakeFailure> {
    send(stream, STREAM_PEER_PROPERTIES).await?;
    let length = stream.read_u32().await?;
    expect(stream, b"\x80\x11").await?;
    read(stream, length.saturating_sub(2)).await?;
    send(stream, STREAM_SASL_HANDSHAKE).await?;
    let _length = stream.read_u32().await?;
    expect(stream, b"\x80\x12").await?;
    let _version_id_and_code = read(stream, 8).await?;
    let mut names = Vec::new();
    for _ in 0..stream.read_u32().await?.min(MOST_MECHANISMS) {
        let length = stream.read_u16().await?;
        names.push(read_name(stream, length.into()).await?);
    }
    Ok(names)
}

pub(super) async fn send<S: AsyncWrite + Unpin>(stream: &mut S, bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes).await?;
    stream.flush().await
}

async fn read<S: AsyncRead + Unpin>(
    stream: &mut S,
    length: u32,
) -> Result<Vec<u8>, HandshakeFailure> {
    if length > MOST_BYTES {
        return Err(HandshakeFailure::Strange);
    }
    let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}

async fn read_name<S: AsyncRead + Unpin>(
    stream: &mut S,
    length: u32,
) -> Result<Shown, HandshakeFailure> {
    if length > u32::from(u8::MAX) {
        return Err(HandshakeFailure::Strange);
    }
    let bytes = read(stream, length).await?;
    Ok(Shown::new(&String::from_utf8_lossy(&bytes)))
}

async fn expect<S: AsyncRead + Unpin>(
    stream: &mut S,
    wanted: &[u8],
) -> Result<(), HandshakeFailure> {
    let mut bytes = vec![0; wanted.len()];
    stream.read_exact(&mut bytes).await?;
    if bytes == wanted {
        Ok(())
    } else {
        Err(HandshakeFailure::Strange)
    }
}

async fn skip_until<S: AsyncRead + Unpin>(
    stream: &mut S,
    last: u8,
) -> Result<(), HandshakeFailure> {
    for _ in 0..MOST_BYTES {
        if stream.read_u8().await? == last {
            return Ok(());
        }
    }
    Err(HandshakeFailure::Strange)
}
