//! TLS for greetings without a login. rmqtop may not know the CA or the name that clients expect, so this accepts any
//! certificate, and must never carry a password. Used by `knock`.

use crate::tls::crypto_provider;
use rmqtop_model::{Offer, Validity, clock};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// Keeps the dates of the server's certificate, also if the handshake fails afterwards.
#[derive(Debug, Default)]
struct AnyCertificate(OnceLock<Option<Validity>>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.get_or_init(|| Validity::of(own));
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}

/// A certificate that cannot be read is left out: the greeting then shows less, before and after a run alike.
fn identity(file: &Path) -> Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)> {
    let chain = CertificateDer::pem_file_iter(file).ok()?;
    let chain = chain.collect::<Result<_, _>>().ok()?;
    Some((chain, PrivateKeyDer::from_pem_file(file).ok()?))
}

/// Encrypts the connection, and adds what the server's certificate shows to `offers`.
pub(super) async fn encrypt<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    name: &str,
    client_cert: Option<&Path>,
    offers: &mut BTreeSet<Offer>,
) -> io::Result<TlsStream<S>> {
    let verifier = Arc::new(AnyCertificate::default());
    let builder = ClientConfig::builder_with_provider(crypto_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(verifier.clone());
    let config = match client_cert.and_then(identity) {
        Some((chain, key)) => builder
            .with_client_auth_cert(chain, key)
            .map_err(io::Error::other)?,
        None => builder.with_no_client_auth(),
    };
    let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
    let connector = TlsConnector::from(Arc::new(config));
    let stream = connector.connect(name, stream).await;
    if let Some(validity) = verifier.0.get() {
        offers.insert(Offer::Certificate);
        if validity.is_some_and(|validity| validity.lapse(clock::now().wall).is_none()) {
            offers.insert(Offer::ValidCertificate);
        }
    }
    stream
}
