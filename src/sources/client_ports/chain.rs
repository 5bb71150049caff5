//! Fetches the certificates that a TLS port serves, and tells whether their chain is whole. The handshake ends without an
//! alert and before the client's turn, so a broker logs nothing, even one that demands a client certificate.

use rmqtop_connections::tls::crypto_provider;
use rmqtop_model::{Names, PortFault, Shown, Validity, clock};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error, SignatureScheme,
};
use rustls_platform_verifier::Verifier;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

type Chain = Vec<CertificateDer<'static>>;

/// Keeps the certificates, and accepts none.
#[derive(Debug, Default)]
struct Collector(OnceLock<Chain>);

impl ServerCertVerifier for Collector {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.get_or_init(|| {
            std::iter::once(own)
                .chain(others)
                .map(|certificate| certificate.clone().into_owned())
                .collect()
        });
        Err(Error::HandshakeNotComplete)
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::HandshakeNotComplete)
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::HandshakeNotComplete)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}

async fn fetch(mut stream: TcpStream, name: ServerName<'static>) -> io::Result<Chain> {
    let collector = Arc::new(Collector::default());
    let builder = ClientConfig::builder_with_provider(crypto_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?;
    let config = builder
        .dangerous()
        .with_custom_certificate_verifier(collector.clone())
        .with_no_client_auth();
    let mut session = ClientConnection::new(config.into(), name).map_err(io::Error::other)?;
    let mut buffer = vec![0; 4096];
    loop {
        let mut output = Vec::new();
        while session.wants_write() {
            session.write_tls(&mut output)?;
        }
        stream.write_all(&output).await?;
        let length = stream.read(&mut buffer).await?;
        let mut input = buffer
            .get(..length)
            .filter(|input| !input.is_empty())
            .ok_or_else(|| io::Error::other("it closed the connection"))?;
        while !input.is_empty() && session.read_tls(&mut input)? > 0 {
            if let Err(error) = session.process_new_packets() {
                return collector
                    .0
                    .get()
                    .cloned()
                    .ok_or_else(|| io::Error::other(error));
            }
        }
    }
}

/// Follows the chain from the server's certificate, up to a root or to the first flaw.
fn first_flaw(chain: &Chain) -> Option<PortFault> {
    let now = clock::now().wall;
    let has_lapsed = |certificate: &&CertificateDer<'_>| {
        Validity::of(certificate)
            .and_then(|valid| valid.lapse(now))
            .is_some()
    };
    let mut certificate = chain.first()?;
    for depth in 0..chain.len() {
        let names = Names::from_der(certificate)?;
        if has_lapsed(&certificate) {
            return Some(PortFault::Lapsed(Names::label(names.subject)));
        }
        let issuers = chain.iter().filter(|other| {
            Names::from_der(other).is_some_and(|other| other.subject == names.issuer)
        });
        let Some(issuer) = issuers.min_by_key(has_lapsed) else {
            // Above an intermediate, the missing one is usually the root, which need not be served.
            return (depth == 0).then(|| PortFault::MissingIssuer(Names::label(names.issuer)));
        };
        certificate = issuer;
    }
    None
}

/// Whether it leads to a CA that is trusted here. The name is checked last, and clients may use another.
fn is_trusted(chain: &Chain, name: &ServerName<'_>, authorities: &[PathBuf]) -> bool {
    let files = authorities
        .iter()
        .filter_map(|file| CertificateDer::pem_file_iter(file).ok());
    let verifier = Verifier::new_with_extra_roots(
        files.flatten().map_while(Result::ok),
        crypto_provider().into(),
    );
    verifier
        .ok()
        .zip(chain.split_first())
        .is_some_and(|(verifier, (own, others))| {
            matches!(
                verifier.verify_server_cert(own, others, name, &[], UnixTime::now()),
                Ok(_)
                    | Err(Error::InvalidCertificate(
                        CertificateError::NotValidForName
                            | CertificateError::NotValidForNameContext { .. }
                    ))
            )
        })
}

pub(super) async fn examine(
    stream: TcpStream,
    address: &str,
    authorities: &[PathBuf],
) -> Option<PortFault> {
    let name = ServerName::try_from(address.to_owned()).ok()?;
    let chain = match fetch(stream, name.clone()).await {
        Ok(chain) => chain,
        Err(error) => return Some(PortFault::NoHandshake(Shown::new(&error.to_string()))),
    };
    let flaw = first_flaw(&chain)?;
    let authorities = authorities.to_vec();
    let is_trusted = tokio::task::spawn_blocking(move || is_trusted(&chain, &name, &authorities))
        .await
        .ok()?;
    (!is_trusted).then_some(flaw)
}
