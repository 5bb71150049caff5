//! What a program makes of the way its file was saved. rmqtop reads them all.

use super::cluster::Linted;
use super::rules::{INVALID, NOT_EXECUTABLE, REFUSED};
use super::{Defect, Document, Kind, Source};
use crate::input::Encoding;
use crate::input::Text;

impl Linted {
    /// Checks local files, each with its name.
    pub(crate) fn of_saved(files: Vec<(String, Text)>) -> Self {
        let (mut sources, mut defects) = (Vec::new(), Vec::new());
        for (
            name,
            Text {
                text,
                encoding,
                legacy_line,
            },
        ) in files
        {
            let source = Source { name, text };
            if encoding != Encoding::Utf8 || legacy_line.is_some() {
                defects.extend(defect(&Document::of(&source), encoding, legacy_line));
            }
            sources.push(source);
        }
        let mut linted = Self::of_files(sources);
        linted.defects.splice(..0, defects);
        linted
    }
}

fn defect(document: &Document, encoding: Encoding, legacy_line: Option<usize>) -> Option<Defect> {
    let kind = document.kind();
    let is_strict =
        kind == Kind::Rabbitmq || (kind == Kind::Terms && !document.text.contains("latin-1"));
    let (line, cause) = match (encoding, legacy_line) {
        (_, Some(line)) if is_strict => (line, "this line is not UTF-8"),
        (Encoding::Utf16, _) => (1, "the file is saved as UTF-16"),
        (Encoding::Utf8WithBom, _) => (1, "the file begins with a byte order mark (BOM)"),
        (Encoding::Utf8, _) => return None,
    };
    let (rule, effect) = match kind {
        Kind::Haproxy => (&REFUSED, "HAProxy refuses the file"),
        Kind::Rabbitmq if encoding == Encoding::Utf8WithBom && legacy_line.is_none() => (
            &REFUSED,
            "RabbitMQ 3.10 does not start with it, though 4.3 does",
        ),
        Kind::Rabbitmq | Kind::Terms => (&REFUSED, "RabbitMQ does not start"),
        Kind::Keepalived => (&INVALID, "keepalived finds an unknown keyword"),
        Kind::Script => (&NOT_EXECUTABLE, "the script does not start"),
        Kind::Options | Kind::Hosts | Kind::Template | Kind::Other => return None,
    };
    Some(document.defect(rule, line, "", format!("{cause}: {effect}")))
}
