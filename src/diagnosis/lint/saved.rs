//! What a program makes of the way its file was saved. rmqtop reads them all.

use super::cluster::Linted;
use super::document::Document;
use super::rules::{INVALID, NOT_EXECUTABLE, REFUSED};
use super::{Defect, Kind, Source};
use rmqtop_model::{DecodedFile, Encoding};

impl Linted {
    /// Checks local files, each with its name.
    pub fn of_saved(files: Vec<(String, DecodedFile)>) -> Self {
        let (mut sources, mut defects) = (Vec::new(), Vec::new());
        for (
            name,
            DecodedFile {
                text,
                encoding,
                legacy_line,
            },
        ) in files
        {
            let (text, bare_return) = with_line_feeds(text);
            let source = Source { name, text };
            defects.extend(bare_return.and_then(|line| line_ends(&Document::of(&source), line)));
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

/// The text with a line feed for each carriage return that ends a line by itself, and the first such line.
fn with_line_feeds(text: String) -> (String, Option<usize>) {
    let has_one = |line: &str| line.trim_end_matches(['\r', '\n']).contains('\r');
    let Some(index) = text.split('\n').position(has_one) else {
        return (text, None);
    };
    (
        text.replace("\r\n", "\n").replace('\r', "\n"),
        Some(index + 1),
    )
}

fn line_ends(document: &Document, line: usize) -> Option<Defect> {
    let (rule, program) = match document.kind() {
        Kind::Haproxy => (&REFUSED, "HAProxy"),
        Kind::Rabbitmq | Kind::Terms => (&REFUSED, "RabbitMQ"),
        Kind::Keepalived => (&INVALID, "keepalived"),
        Kind::Script => (&NOT_EXECUTABLE, "the shell"),
        Kind::Options | Kind::Hosts | Kind::Template | Kind::Other => return None,
    };
    let words = format!(
        "this line ends with CR alone, so {program} reads the next ones as part of it: save the file with LF"
    );
    Some(document.defect(rule, line, "", words))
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

#[cfg(test)]
mod tests {
    use crate::lint::cluster::Linted;
    use rmqtop_model::input;
    use rstest::rstest;

    fn linted(files: &[(&str, &str)]) -> Linted {
        let read = |(name, text): &(&str, &str)| {
            let text = input::read_from(text.as_bytes(), 1).unwrap();
            ((*name).to_owned(), text)
        };
        Linted::of_saved(files.iter().map(read).collect())
    }

    #[rstest]
    #[case("rabbitmq.conf", "# ours\nheartbeat = 0\n")]
    #[case("keepalived.conf", "! ours\nvrrp_instance a {\n  priority 300\n}\n")]
    #[case("haproxy.cfg", "# ours\nlisten a\n  bind :5672\n  reqadd X\n")]
    fn cr_line_ends_are_reported_and_hide_nothing(#[case] name: &str, #[case] text: &str) {
        let usual = linted(&[(name, text)]).defects;
        let mut found = linted(&[(name, &text.replace('\n', "\r"))]).defects;
        assert!(found.remove(0).words.contains("CR alone"));
        assert_eq!(found, usual);
        let windows = linted(&[(name, &text.replace('\n', "\r\n"))]).defects;
        assert!(windows.iter().all(|it| !it.words.contains("CR alone")));
    }

    #[rstest]
    #[case("haproxy.cfg", "", "haproxy.cfg is empty")]
    #[case("keepalived.conf", " \n", "keepalived.conf is empty")]
    #[case("haproxy.cfg", "# soon\n", "haproxy.cfg contains only comments")]
    fn an_empty_file_is_called_empty(#[case] name: &str, #[case] text: &str, #[case] words: &str) {
        assert_eq!(linted(&[(name, text)]).unread, [words]);
    }

    #[test]
    fn the_parts_of_one_haproxy_are_judged_together() {
        let proxy = "listen mq\n  bind :5672\n  server a 10.0.0.1:5672 check\n";
        let missing = |files: &[(&str, &str)]| {
            let all = linted(files).defects.into_iter();
            let sockets = all.filter(|it| it.rule.id == "L12");
            sockets.map(|it| (it.file, it.line)).collect::<Vec<_>>()
        };
        let (global, with_socket) = ("\nglobal\n", "global\n  stats socket /s level admin\n");
        let in_global = [("0.cfg".to_owned(), 2)];
        assert_eq!(missing(&[("mq.cfg", proxy), ("0.cfg", global)]), in_global);
        assert_eq!(missing(&[("0.cfg", with_socket), ("mq.cfg", proxy)]), []);
        // The same proxy twice: these are files of different hosts.
        let hosts = [("0.cfg", global), ("a.cfg", proxy), ("b.cfg", proxy)];
        assert_eq!(missing(&hosts), []);
    }
}
