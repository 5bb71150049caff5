//! Owns what a TLS handshake shows about the dates of the server's certificate.

use jiff::Timestamp;
use rmqtop_connections::TlsRefusal;
use rmqtop_model::{Lapse, Validity};
use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use tokio_rustls::client::TlsStream;

/// When the server's own certificate is valid. The rest of its chain may hold expired certificates
/// that no client uses.
pub(super) fn validity<S>(stream: &TlsStream<S>) -> Option<Validity> {
    let (_, session) = stream.get_ref();
    Validity::of(session.peer_certificates()?.first()?)
}

/// Whether the dates of the certificate caused the refusal.
pub(super) fn lapse(refusal: &TlsRefusal) -> Option<Lapse> {
    let why = refusal.certificate.as_ref()?;
    let at = |time: &UnixTime| Timestamp::from_second(time.as_secs().try_into().ok()?).ok();
    if let CertificateError::ExpiredContext { not_after, .. } = why {
        Some(Lapse::Expired(at(not_after)))
    } else if let CertificateError::NotValidYetContext { not_before, .. } = why {
        Some(Lapse::Early(at(not_before)))
    } else if *why == CertificateError::Expired {
        Some(Lapse::Expired(None))
    } else {
        (*why == CertificateError::NotValidYet).then_some(Lapse::Early(None))
    }
}

#[cfg(test)]
mod tests {
    use super::{lapse, validity};
    use rmqtop_connections::TlsRefusal;
    use rmqtop_connections::doubles::{acceptor, fixture};
    use rmqtop_connections::tls::encrypt;
    use rmqtop_model::{Lapse, Validity};

    /// Shakes hands with a server that presents the certificate in `file`.
    async fn meets(file: &str, name: &str) -> Result<Option<Validity>, TlsRefusal> {
        let (near, far) = tokio::io::duplex(1 << 16);
        let trusted = fixture(file);
        let (stream, _served) = tokio::join!(
            encrypt(near, name, Some(&trusted), None),
            acceptor(file).accept(far)
        );
        stream.map(|stream| validity(&stream))
    }

    #[tokio::test]
    async fn a_handshake_shows_the_dates_of_the_certificate() {
        let dates = Validity {
            from: "2026-12-24T13:44:26Z".parse().unwrap(),
            until: "2126-11-30T13:44:26Z".parse().unwrap(),
        };
        let met = meets("certificate.pem", "mq.example.org").await;
        assert_eq!(met.unwrap(), Some(dates));
    }

    #[tokio::test]
    async fn a_certificate_that_is_out_of_date_is_told_from_one_with_another_name() {
        let day = |text: &str| Some(format!("{text}T00:00:00Z").parse().unwrap());
        for (file, name, expected) in [
            (
                "expired.pem",
                "mq.example.org",
                Some(Lapse::Expired(day("2021-01-01"))),
            ),
            (
                "early.pem",
                "mq.example.org",
                Some(Lapse::Early(day("2120-01-01"))),
            ),
            ("certificate.pem", "other.example.org", None),
        ] {
            assert_eq!(
                lapse(&meets(file, name).await.unwrap_err()),
                expected,
                "{file}"
            );
        }
    }
}
