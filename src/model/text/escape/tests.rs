//! Each escaper's output is read back by a parser that is not ours.

use super::*;
use crate::text::document::{Document, DocumentFormat, Markup};
use proptest::prelude::*;
use pulldown_cmark::{Event, Options, Parser};

const HOSTILE: &str =
    r"([ -@\[-`{-~a\n\r\t\x00\x1b\u{9b}\u{202e}\u{e0041}é]|&amp;|```|1\. |\x1b\[2J){1,12}";

/// The text of a document, and how many elements it has.
fn rendered(document: &str) -> (String, usize) {
    let (mut text, mut elements) = (String::new(), 0);
    for event in Parser::new_ext(
        document,
        Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_MATH,
    ) {
        if let Event::Text(part) | Event::Code(part) = event {
            text.push_str(&part);
        } else {
            elements += 1;
        }
    }
    (text, elements)
}

proptest! {
    #[test]
    fn a_terminal_shows_what_it_gets(text in HOSTILE) {
        let line = terminal(&text.replace(['\n', '\t'], "")).into_owned();
        let mut screen = vt100::Parser::new(2.try_into().unwrap(), 200.try_into().unwrap(), 0);
        screen.process(format!("<{line}>").as_bytes());
        prop_assert_eq!(screen.screen().contents(), format!("<{line}>"));
    }

    #[test]
    fn json_stays_exact(text in HOSTILE) {
        let document = serde_json::json!(text).to_string();
        let document = terminal(&document);
        prop_assert!(!document.contains(must_escape));
        prop_assert_eq!(serde_json::from_str::<String>(&document).unwrap(), text);
    }

    #[test]
    fn markdown_has_only_our_elements(text in HOSTILE) {
        prop_assume!(!text.trim().is_empty());
        let shown = Shown::new(text.trim()).to_string();
        for place in ["# X", "- X", "X", "| X |\n|---|"] {
            let document = place.replace('X', &markdown(&text));
            prop_assert_eq!(rendered(&document), (shown.clone(), rendered(place).1));
        }
        prop_assert_eq!(rendered(&code_span(text.trim())), (shown, 2));
        prop_assert_eq!(rendered(&code_block(&text)), (format!("{}\n", terminal(&text)), 2));
    }

    #[test]
    fn text_adds_no_element_to_a_document(text in HOSTILE) {
        prop_assume!(!text.trim().is_empty());
        let elements = |text: &str| {
            let mut document = Document::titled(DocumentFormat::Markdown, text);
            document.section(text);
            document.paragraph(text);
            document.numbered_item(1, text);
            document.item_code(text);
            document.subitem(Markup::code(text.trim()).then(": ", text));
            document.table(["", "name"], [[text.to_owned(), text.to_owned()]]);
            document.item(text);
            rendered(&document.into_text()).1
        };
        prop_assert_eq!(elements(&text), elements("orders"));
    }

    #[test]
    fn svg_holds_the_text(text in HOSTILE) {
        let (svg, shown) = (format!("<text>{}</text>", xml(&text)), Shown::new(&text));
        let document = roxmltree::Document::parse(&svg).unwrap();
        prop_assert_eq!(document.root_element().text(), Some(shown.as_str()));
    }

    /// The grammar is that of the Monitoring Plugins' development guidelines.
    #[test]
    fn nagios_gets_one_line_and_one_figure(text in HOSTILE) {
        let grammar = regex::Regex::new(r"^[^|\n]* \| ([a-z0-9_]+|'[^'=|\n]+')=1$").unwrap();
        let line = format!("{} | {}=1", nagios(&text), nagios_label(&text));
        prop_assert!(grammar.is_match(&line), "{}", line);
    }

    #[test]
    fn a_sarif_uri_leads_to_the_file(text in HOSTILE) {
        let name = format!("a{}", text.replace('/', ""));
        let resolved = url::Url::parse("file:///etc/").unwrap().join(&uri(&format!("{name}.cfg"))).unwrap();
        prop_assert_eq!(resolved.to_file_path().unwrap(), std::path::PathBuf::from(format!("/etc/{name}.cfg")));
        let link = sarif(&format!("[{}](1)", name.replace(|c: char| !c.is_alphanumeric(), "")));
        prop_assert_eq!(rendered(&link).1, 2);
    }
}
