//! A server on a loopback address that speaks HTTP and the start of AMQP, and keeps all that it is sent. Used to see
//! who gets a password.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::Value;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

pub(crate) const PASSWORD: &str = "qzx-s3cret";
/// Valid for 127.0.0.1 and 127.77.0.1.
pub(crate) const CERTIFICATE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/fixtures/tls/loopback.pem"
);

#[derive(Clone)]
pub(crate) enum Role {
    /// Answers 404 to everything.
    WebServer,
    /// A management API with these pages.
    Api(Value),
    /// A management API whose replies to a login have 160 MiB, and do not announce that.
    VerboseApi,
    /// Greets as a broker, with this cluster name, and hangs up after the login.
    Amqp(Option<&'static str>),
}

pub(crate) struct Listener {
    pub(crate) address: SocketAddr,
    heard: Arc<Mutex<Vec<u8>>>,
    is_closed: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Listener {
    pub(crate) fn plain(address: &str, role: Role) -> Self {
        Self::on(TcpListener::bind(address).unwrap(), role, None)
    }

    #[expect(deprecated, reason = "the program has no other provider")]
    pub(crate) fn tls(address: &str, role: Role) -> Self {
        let certificate = CertificateDer::from_pem_file(CERTIFICATE).unwrap();
        let key = PrivateKeyDer::from_pem_slice(include_bytes!("../fixtures/tls/key.pem")).unwrap();
        let config =
            ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_no_client_auth()
                .with_single_cert(vec![certificate], key);
        let socket = TcpListener::bind(address).unwrap();
        Self::on(socket, role, Some(Arc::new(config.unwrap())))
    }

    pub(crate) fn on(socket: TcpListener, role: Role, tls: Option<Arc<ServerConfig>>) -> Self {
        let mut listener = Self {
            address: socket.local_addr().unwrap(),
            heard: Arc::default(),
            is_closed: Arc::default(),
            thread: None,
        };
        let heard = Arc::clone(&listener.heard);
        let is_closed = Arc::clone(&listener.is_closed);
        listener.thread = Some(thread::spawn(move || {
            while let Ok((stream, _)) = socket.accept()
                && !is_closed.load(Ordering::SeqCst)
            {
                let role = role.clone();
                let heard = Arc::clone(&heard);
                let tls = tls.clone();
                thread::spawn(move || match tls {
                    Some(config) => {
                        let session = ServerConnection::new(config).unwrap();
                        serve(StreamOwned::new(session, stream), &role, &heard)
                    }
                    None => serve(stream, &role, &heard),
                });
            }
        }));
        listener
    }

    pub(crate) fn port(&self) -> u16 {
        self.address.port()
    }

    /// Whether it got the password of the user `me`, in any protocol.
    pub(crate) fn got_password(&self) -> bool {
        let heard = String::from_utf8_lossy(&self.heard.lock().unwrap()).into_owned();
        heard.contains(PASSWORD) || heard.contains(&STANDARD.encode(format!("me:{PASSWORD}")))
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        TcpStream::connect(self.address).ok();
        self.thread.take().map(JoinHandle::join);
    }
}

fn serve(mut stream: impl Read + Write, role: &Role, heard: &Mutex<Vec<u8>>) -> io::Result<()> {
    let request = hear(&mut stream, heard)?;
    let path = request.split([' ', '?']).nth(1).unwrap_or_default();
    let has_login = request.to_lowercase().contains("authorization:");
    let (status, body) = match role {
        Role::Amqp(cluster) => {
            stream.write_all(&connection_start(*cluster))?;
            return hear(&mut stream, heard).map(drop);
        }
        _ if !request.contains(" HTTP/1.") => (400, String::new()),
        Role::WebServer => (404, String::new()),
        _ if !has_login => (401, String::new()),
        Role::VerboseApi => {
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            let blanks = vec![b' '; 4 << 20];
            return (0..40).try_for_each(|_| stream.write_all(&blanks));
        }
        Role::Api(pages) => {
            let page = pages.get(path.trim_start_matches("/api/"));
            (200, page.map_or_else(|| "[]".to_owned(), Value::to_string))
        }
    };
    let reply = format!(
        "HTTP/1.1 {status} -\r\nwww-authenticate: Basic realm=\"RabbitMQ Management\"\r\n\
         connection: close\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(reply.as_bytes())?;
    stream.flush()
}

/// A request or a frame is small enough to arrive at once.
fn hear(stream: &mut impl Read, heard: &Mutex<Vec<u8>>) -> io::Result<String> {
    let mut bytes = vec![0; 16 << 10];
    let length = stream.read(&mut bytes)?;
    heard.lock().unwrap().extend(&bytes[..length]);
    Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
}

fn connection_start(cluster: Option<&str>) -> Vec<u8> {
    let long = |bytes: &[u8]| {
        [
            &u32::try_from(bytes.len()).unwrap().to_be_bytes()[..],
            bytes,
        ]
        .concat()
    };
    let properties =
        cluster.map(|name| [b"\x0ccluster_nameS".to_vec(), long(name.as_bytes())].concat());
    let method = [
        vec![0, 10, 0, 10, 0, 9],
        long(&properties.unwrap_or_default()),
        long(b"PLAIN"),
        long(b"en_US"),
    ];
    [vec![1, 0, 0], long(&method.concat()), vec![0xce]].concat()
}
