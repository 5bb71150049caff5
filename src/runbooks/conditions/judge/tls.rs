//! Judges the certificates that a host's programs serve.

use crate::prelude::*;

/// Whether a handshake with each port shows the certificate of its file, and that is valid.
pub(crate) fn served(
    model: &Model,
    host: &HostName,
    program: Program,
    ports: &[u16],
    now: Moment,
) -> Result<Judgement, String> {
    let listeners = model.examined_listeners(host, now)?;
    Ok(Judgement::gravest(ports.iter().map(|port| {
        let mut own = listeners.iter();
        let listener = own.find(|it| it.program == program && it.port == *port);
        match listener.and_then(|it| Some((it.served.as_ref()?, it.held.as_ref()))) {
            None => no(format!("port {port} of {host} shows no certificate")),
            Some((served, held)) if held.is_some_and(|it| it != served) => no(format!(
                "port {port} of {host} serves a different certificate from the one in its file"
            )),
            Some((served, _)) => so(
                served.valid.lapse(now.wall).is_none(),
                format!(
                    "port {port} of {host} serves a certificate valid from {} to {}",
                    served.valid.from, served.valid.until
                ),
            ),
        }
    })))
}
