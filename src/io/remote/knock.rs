//! Owns the connection probe: connects like a client and waits for a broker to reply. Does not log
//! in, and leaves nothing behind.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use std::fmt::Debug;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// What counts as an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answered {
    /// The connection is accepted; a load balancer does that even without a broker.
    ByAnybody,
    /// A broker begins the AMQP handshake. It logs a warning when the probe then disconnects.
    ByBroker,
}

/// Connects as clients do.
pub trait Knock: Debug + Send + Sync {
    /// Whether this address answers. The future may never complete.
    fn knock(&self, at: SocketAddr, answered: Answered) -> BoxFuture<'static, bool>;
}

/// Probes over the real network.
#[derive(Debug, Clone, Copy)]
pub struct OverNetwork;

/// The header of AMQP 0-9-1 (specification, 4.2.2).
const HEADER: &[u8] = b"AMQP\x00\x00\x09\x01";
/// The type of the first frame, `connection.start`.
const METHOD: u8 = 1;

impl Knock for OverNetwork {
    fn knock(&self, at: SocketAddr, answered: Answered) -> BoxFuture<'static, bool> {
        async move {
            let Ok(mut stream) = TcpStream::connect(at).await else {
                return false;
            };
            if answered == Answered::ByAnybody {
                return true;
            }
            stream.write_all(HEADER).await.is_ok() && matches!(stream.read_u8().await, Ok(METHOD))
        }
        .boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::{Answered, HEADER, Knock, OverNetwork};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn a_load_balancer_without_brokers_does_not_count_as_a_broker() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let at = listener.local_addr().unwrap();
        let knock = |answered| OverNetwork.knock(at, answered);
        let (answered, served) = tokio::join!(knock(Answered::ByBroker), async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut header = [0; 8];
            stream.read_exact(&mut header).await.unwrap();
            stream.write_all(b"\x01\x00\x00").await.unwrap();
            header
        });
        assert!(answered);
        assert_eq!(served, HEADER);
        let closes = async { drop(listener.accept().await) };
        let (answered, ()) = tokio::join!(knock(Answered::ByBroker), closes);
        assert!(!answered, "it closed the connection at once");
        assert!(knock(Answered::ByAnybody).await);
        drop(listener);
        assert!(!knock(Answered::ByAnybody).await);
    }
}
