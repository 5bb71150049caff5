//! Owns how response bodies arrive. Long ones are compressed and may be streamed, so that only a few
//! chunks of a 100,000-row list are in memory at a time.

use hyper::body::Bytes;
use reqwest::RequestBuilder;
use reqwest::header::ACCEPT_ENCODING;
use std::io::{self, Read};
use tokio::sync::mpsc::{self, Receiver, Sender};

/// How many chunks can be queued; a chunk is one read from the connection, about 100 kB.
const WAITING: usize = 4;

/// The response that a request expects.
#[derive(Debug, Clone)]
pub(crate) enum Body {
    /// A few kilobytes, which cost both sides more to compress than to send.
    Short,
    /// A list, and its reader if it is streamed.
    Long(Option<Sender<Bytes>>),
}

impl Body {
    pub(super) fn ask(&self, request: RequestBuilder) -> RequestBuilder {
        match self {
            Self::Short => request.header(ACCEPT_ENCODING, "identity"),
            Self::Long(_) => request,
        }
    }

    pub(super) fn reader(self) -> Option<Sender<Bytes>> {
        match self {
            Self::Short => None,
            Self::Long(into) => into,
        }
    }
}

/// The reading end; it blocks its thread until there is data.
#[derive(Debug)]
pub(crate) struct Arriving {
    pieces: Receiver<Bytes>,
    piece: Bytes,
    first: Option<Bytes>,
}

/// Creates both ends of a streamed body: the client sends chunks to one, and the reader reads them
/// from the other.
pub(crate) fn arriving() -> (Sender<Bytes>, Arriving) {
    let (sender, pieces) = mpsc::channel(WAITING);
    let reader = Arriving {
        pieces,
        piece: Bytes::new(),
        first: None,
    };
    (sender, reader)
}

impl Arriving {
    /// The start of the response; empty until the first chunk has arrived.
    pub(crate) fn beginning(&self) -> String {
        String::from_utf8_lossy(self.first.as_deref().unwrap_or_default()).into_owned()
    }
}

impl Read for Arriving {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            let Some(piece) = self.pieces.blocking_recv() else {
                return Ok(0);
            };
            self.first.get_or_insert_with(|| piece.clone());
            self.piece = piece;
        }
        let length = (&*self.piece).read(into)?;
        self.piece = self.piece.slice(length..);
        Ok(length)
    }
}
