//! Owns the relay between lapin and the broker, which passes every frame through `short_strings`.

use super::short_strings::{Direction, StandIns};
use crate::model::observation::FailureKind;
use crate::remote::http::HttpFault;
use crate::remote::way::{self, Endpoint};
use std::future::ready;
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex, split};
use tokio::net::TcpStream;

/// How many bytes are read at once.
const BUFFER: usize = 256 << 10;
/// The type, the channel and the length of a frame.
const HEAD: usize = 7;
const FRAME_END: u8 = 0xce;
/// What a client sends before its first frame, and a broker instead of one if it speaks another version.
const GREETING: &[u8] = b"AMQP";
const GREETING_LENGTH: usize = 8;

/// A local port that leads to `broker`. Valid for one connection, within seconds.
pub(super) async fn open(
    broker: &Endpoint,
    stand_ins: Arc<StandIns>,
) -> Result<Endpoint, HttpFault> {
    let far = TcpStream::connect((broker.host.as_str(), broker.port)).await;
    let far = far.and_then(|far| far.set_nodelay(true).map(|()| far));
    let far = far.map_err(|error| HttpFault::new(FailureKind::Refused, error.to_string()))?;
    let (outer, inner) = duplex(BUFFER);
    let ((from_broker, to_broker), (from_client, to_client)) = (far.into_split(), split(inner));
    tokio::spawn(async move {
        // Either side closing ends both, and lapin reports that.
        let _over = tokio::select! {
            over = pump(from_broker, to_client, &stand_ins, Direction::FromBroker) => over,
            over = pump(from_client, to_broker, &stand_ins, Direction::ToBroker) => over,
        };
    });
    way::relay(ready(Ok(outer))).await
}

/// Passes on whole frames until `from` ends.
async fn pump(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    stand_ins: &StandIns,
    direction: Direction,
) -> io::Result<()> {
    let (mut read, mut out) = (Vec::with_capacity(BUFFER), Vec::with_capacity(BUFFER));
    while from.read_buf(&mut read).await? > 0 {
        let mut rest = read.as_slice();
        while let Some((frame, after)) = next_frame(rest) {
            pass_on(frame, &mut out, stand_ins, direction);
            rest = after;
        }
        let used = read.len() - rest.len();
        read.drain(..used);
        to.write_all(&out).await?;
        out.clear();
    }
    Ok(())
}

/// Splits off the first frame, if it is complete. Bytes that are not AMQP count as one, so that lapin
/// reports them instead of waiting.
fn next_frame(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = match bytes {
        [] => return None,
        _ if bytes.starts_with(GREETING) => GREETING_LENGTH,
        [1..=3 | 8, ..] => {
            let size = u32::from_be_bytes(bytes.get(3..HEAD)?.try_into().ok()?);
            HEAD + usize::try_from(size).ok()? + 1
        }
        _ => bytes.len(),
    };
    bytes.split_at_checked(length)
}

fn pass_on(frame: &[u8], out: &mut Vec<u8>, stand_ins: &StandIns, direction: Direction) {
    if let [kind, high, low, _, _, _, _, payload @ .., FRAME_END] = frame
        && let Some(payload) = stand_ins.rewrite(*kind, payload, direction)
        && let Ok(size) = u32::try_from(payload.len())
    {
        out.extend([*kind, *high, *low].into_iter().chain(size.to_be_bytes()));
        out.extend(payload.into_iter().chain([FRAME_END]));
    } else {
        out.extend_from_slice(frame);
    }
}
