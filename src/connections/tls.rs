//! Owns TLS for the AMQP connections of the canary and of message operations: the trusted CAs and
//! the client certificate.

use rmqtop_model::FailureKind;
use rmqtop_model::input::{self, FILE_MB};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt;
use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The kind, and the reason as a fragment.
pub(crate) type TlsFault = (FailureKind, String);

/// A fault, and what is wrong with the server's certificate if that caused it.
#[derive(Debug)]
pub struct TlsRefusal {
    pub fault: TlsFault,
    pub certificate: Option<CertificateError>,
}

impl From<TlsFault> for TlsRefusal {
    fn from(fault: TlsFault) -> Self {
        Self {
            fault,
            certificate: None,
        }
    }
}

/// Encrypts a connection to a server whose certificate has this name. It trusts the CA in
/// `ca_file`, or else the system's CAs, and presents the certificate in `client_cert`, if there is
/// one.
pub async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    name: &str,
    ca_file: Option<&Path>,
    client_cert: Option<&Path>,
) -> Result<TlsStream<S>, TlsRefusal> {
    let config = config(ca_file, client_cert).await?;
    let server = ServerName::try_from(name.to_owned());
    let server = server.map_err(|error| (FailureKind::Local, format!("`{name}`: {error}")))?;
    let connector = TlsConnector::from(Arc::new(config));
    let stream = connector.connect(server, stream).await;
    stream.map_err(|error| TlsRefusal {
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
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

async fn config(
    ca_file: Option<&Path>,
    client_cert: Option<&Path>,
) -> Result<ClientConfig, TlsFault> {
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

async fn read(file: &Path) -> Result<Vec<u8>, TlsFault> {
    let path = file.to_owned();
    let pem = tokio::task::spawn_blocking(|| input::read(path, FILE_MB))
        .await
        .map_err(|error| local(file, error))?;
    pem.map(|it| it.text.into_bytes())
        .map_err(|error| local(file, error))
}

fn certificates(file: &Path, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, TlsFault> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let all = all.map_err(|error| local(file, error))?;
    if all.is_empty() {
        return Err(local(file, "no PEM certificate in it"));
    }
    Ok(all)
}

fn local(file: &Path, words: impl fmt::Display) -> TlsFault {
    (FailureKind::Local, format!("{}: {words}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::encrypt;
    use crate::doubles::{acceptor, fixture};
    use rmqtop_model::FailureKind;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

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
