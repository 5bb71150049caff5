//! Owns TLS for the AMQP connections of the canary and of message operations: the trusted CAs and
//! the client certificate.

use crate::input::{self, FILE_MB};
use crate::model::observation::FailureKind;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The kind, and the reason as a fragment.
pub(crate) type Fault = (FailureKind, String);

/// A fault, and what is wrong with the server's certificate if that caused it.
#[derive(Debug)]
pub(crate) struct Refusal {
    pub(crate) fault: Fault,
    pub(crate) certificate: Option<CertificateError>,
}

impl From<Fault> for Refusal {
    fn from(fault: Fault) -> Self {
        Self {
            fault,
            certificate: None,
        }
    }
}

/// Encrypts a connection to a server whose certificate has this name. It trusts the CA in
/// `ca_file`, or else the system's CAs, and presents the certificate in `client_cert`, if there is
/// one.
pub(crate) async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    name: &str,
    ca_file: Option<&Path>,
    client_cert: Option<&Path>,
) -> Result<TlsStream<S>, Refusal> {
    let config = config(ca_file, client_cert).await?;
    let server = ServerName::try_from(name.to_owned());
    let server = server.map_err(|error| (FailureKind::Local, format!("`{name}`: {error}")))?;
    let connector = TlsConnector::from(Arc::new(config));
    let stream = connector.connect(server, stream).await;
    stream.map_err(|error| Refusal {
        fault: (FailureKind::Tls, format!("TLS failed: {error}")),
        certificate: flaw(&error),
    })
}

fn flaw(error: &io::Error) -> Option<CertificateError> {
    let error = error.get_ref()?.downcast_ref::<rustls::Error>()?;
    let rustls::Error::InvalidCertificate(why) = error else {
        return None;
    };
    Some(why.clone())
}

/// The cryptography of every TLS connection.
#[expect(
    deprecated,
    reason = "ring lacks a post-quantum key exchange, but is small and builds for every target"
)]
pub(crate) fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

async fn config(ca_file: Option<&Path>, client_cert: Option<&Path>) -> Result<ClientConfig, Fault> {
    let fault = |error: rustls::Error| (FailureKind::Tls, format!("TLS failed: {error}"));
    let provider = Arc::new(crypto_provider());
    let builder = ClientConfig::builder_with_provider(provider);
    let builder = builder
        .with_safe_default_protocol_versions()
        .map_err(fault)?;
    let builder = match ca_file {
        Some(file) => {
            let mut roots = RootCertStore::empty();
            for certificate in certificates(file, &read(file).await?)? {
                roots.add(certificate).map_err(fault)?;
            }
            builder.with_root_certificates(roots)
        }
        None => builder.with_platform_verifier().map_err(fault)?,
    };
    let Some(file) = client_cert else {
        return Ok(builder.with_no_client_auth());
    };
    let pem = read(file).await?;
    let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|error| local(file, error))?;
    let own = certificates(file, &pem)?;
    builder.with_client_auth_cert(own, key).map_err(fault)
}

async fn read(file: &Path) -> Result<Vec<u8>, Fault> {
    let path = file.to_owned();
    let pem = tokio::task::spawn_blocking(|| input::read(path, FILE_MB))
        .await
        .map_err(|error| local(file, error))?;
    pem.map(|it| it.text.into_bytes())
        .map_err(|error| local(file, error))
}

fn certificates(file: &Path, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, Fault> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let all = all.map_err(|error| local(file, error))?;
    if all.is_empty() {
        return Err(local(file, "no PEM certificate in it"));
    }
    Ok(all)
}

fn local(file: &Path, words: impl fmt::Display) -> Fault {
    (FailureKind::Local, format!("{}: {words}", file.display()))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::{CertificateDer, FailureKind, PemObject, PrivateKeyDer, encrypt};
    use rustls::ServerConfig;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};
    use tokio_rustls::TlsAcceptor;

    pub(crate) fn fixture(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../tests/fixtures/tls")
            .join(name)
    }

    /// A server with a self-signed certificate for `mq.example.org`.
    pub(crate) fn acceptor(file: &str) -> TlsAcceptor {
        let certificate = CertificateDer::from_pem_file(fixture(file)).unwrap();
        let key = PrivateKeyDer::from_pem_file(fixture("key.pem")).unwrap();
        let provider = Arc::new(super::crypto_provider());
        let builder = ServerConfig::builder_with_provider(provider);
        let builder = builder.with_safe_default_protocol_versions().unwrap();
        let config = builder
            .with_no_client_auth()
            .with_single_cert(vec![certificate], key);
        TlsAcceptor::from(Arc::new(config.unwrap()))
    }

    /// Reads from the server as a client that expects this name.
    async fn reads(name: &str) -> Result<u8, FailureKind> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let at = listener.local_addr().unwrap();
        let serve = async {
            let (stream, _) = listener.accept().await.unwrap();
            if let Ok(mut stream) = acceptor("certificate.pem").accept(stream).await {
                stream.write_all(b"A").await.unwrap();
                stream.flush().await.unwrap();
            }
        };
        let read = async {
            let stream = TcpStream::connect(at).await.unwrap();
            let file = fixture("certificate.pem");
            let stream = encrypt(stream, name, Some(&file), None).await;
            let mut stream = stream.map_err(|refusal| refusal.fault.0)?;
            Ok(stream.read_u8().await.unwrap())
        };
        let (read, ()) = tokio::join!(read, serve);
        read
    }

    #[tokio::test]
    async fn the_certificate_must_have_the_name_that_clients_expect() {
        assert_eq!(reads("mq.example.org").await, Ok(b'A'));
        assert_eq!(reads("other.example.org").await, Err(FailureKind::Tls));
    }
}
