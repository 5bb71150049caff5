//! Writes documents as plain text or as Markdown: plans, refusals, runs, procedures and reports. In Markdown, text is
//! escaped as it is added, so a queue's name can never become a link, a heading or another table cell.

use super::escape::{code_block, code_span, markdown};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DocumentFormat {
    /// For a terminal. Indentation shows the structure, and headings begin in lower case.
    Text,
    /// For a ticket.
    Markdown,
}

/// One line of a document. Any string converts into one, and then stands for itself.
#[derive(Debug, Clone)]
pub struct Markup {
    text: String,
    markdown: String,
}

impl<T: AsRef<str>> From<T> for Markup {
    fn from(text: T) -> Self {
        Self {
            text: text.as_ref().to_owned(),
            markdown: markdown(text.as_ref()),
        }
    }
}

impl Markup {
    pub fn bold(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            markdown: format!("**{}**", markdown(text)),
        }
    }

    pub fn code(code: &str) -> Self {
        Self {
            text: code.to_owned(),
            markdown: code_span(code),
        }
    }

    /// Appends `more`. The `joint` between the two is not escaped.
    #[must_use]
    pub fn then(mut self, joint: &'static str, more: impl Into<Self>) -> Self {
        let more = more.into();
        self.text.extend([joint, &more.text]);
        self.markdown.extend([joint, &more.markdown]);
        self
    }
}

/// A document, written from top to bottom. Consecutive items form a list.
#[derive(Debug)]
pub struct Document {
    format: DocumentFormat,
    output: String,
    /// Whether the last line is an item, so that the next item needs no blank line.
    ends_with_item: bool,
    /// The indentation of a section's content.
    margin: usize,
    /// The further indentation of what belongs to the last item of the outer list.
    indent: usize,
}

impl Document {
    pub fn new(format: DocumentFormat) -> Self {
        Self {
            format,
            output: String::new(),
            ends_with_item: false,
            margin: 0,
            indent: 0,
        }
    }

    pub fn titled(format: DocumentFormat, title: &str) -> Self {
        let mut document = Self::new(format);
        match format {
            DocumentFormat::Text => document.line(0, &in_lower_case(title)),
            DocumentFormat::Markdown => document.block(&format!("# {}", markdown(title))),
        }
        document
    }

    pub fn format(&self) -> DocumentFormat {
        self.format
    }

    pub fn section(&mut self, heading: &str) {
        self.heading("##", heading);
    }

    pub fn subsection(&mut self, heading: &str) {
        self.heading("###", heading);
    }

    pub fn paragraph(&mut self, text: impl Into<Markup>) {
        self.block(&self.render(text));
    }

    /// A paragraph that a word such as `Instead` introduces.
    pub fn labelled(&mut self, label: &str, text: &str) {
        match self.format {
            DocumentFormat::Text => self.paragraph(format!("{}: {text}", in_lower_case(label))),
            DocumentFormat::Markdown => self.paragraph(format!("{label}: {text}")),
        }
    }

    pub fn item(&mut self, text: impl Into<Markup>) {
        self.indent = 2;
        self.list_line(0, self.bullet(), text);
    }

    pub fn items(&mut self, texts: impl IntoIterator<Item = impl Into<Markup>>) {
        for text in texts {
            self.item(text);
        }
    }

    pub fn numbered_item(&mut self, number: usize, text: impl Into<Markup>) {
        self.indent = 3;
        self.list_line(0, &format!("{number}. "), text);
    }

    /// An item with a box to tick.
    pub fn task(&mut self, text: impl Into<Markup>) {
        self.list_line(0, "- [ ] ", text);
    }

    /// An item below the last item of the outer list.
    pub fn subitem(&mut self, text: impl Into<Markup>) {
        self.list_line(self.indent, self.bullet(), text);
    }

    pub fn code(&mut self, code: &str) {
        self.indented_code(0, code);
    }

    /// A block of code that belongs to the last item of the outer list.
    pub fn item_code(&mut self, code: &str) {
        self.indented_code(self.indent, code);
    }

    pub fn table<const N: usize>(
        &mut self,
        headings: [&'static str; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) {
        let heading = format!("| {} |", headings.join(" | ")).replace("  ", " ");
        let mut lines = vec![heading, format!("|{}", "---|".repeat(N))];
        for row in rows {
            let cells = row.map(|cell| self.render(cell));
            lines.push(format!("| {} |", cells.join(" | ")));
        }
        self.block(&lines.join("\n"));
    }

    /// A table, or the sentence `if_empty` in place of one without rows.
    pub fn table_or<const N: usize>(
        &mut self,
        headings: [&'static str; N],
        rows: Vec<[String; N]>,
        if_empty: &str,
    ) {
        if rows.is_empty() {
            self.paragraph(if_empty);
        } else {
            self.table(headings, rows);
        }
    }

    /// Sets what follows off from what came before. Markdown does that by itself.
    pub fn gap(&mut self) {
        if self.format == DocumentFormat::Text {
            self.output.push('\n');
        }
    }

    /// The document, which ends with a newline.
    pub fn into_text(self) -> String {
        self.output
    }

    fn render(&self, text: impl Into<Markup>) -> String {
        match self.format {
            DocumentFormat::Text => text.into().text,
            DocumentFormat::Markdown => text.into().markdown,
        }
    }

    fn bullet(&self) -> &'static str {
        match self.format {
            DocumentFormat::Text => "",
            DocumentFormat::Markdown => "- ",
        }
    }

    fn heading(&mut self, level: &str, heading: &str) {
        match self.format {
            DocumentFormat::Text => {
                self.gap();
                self.margin = 0;
                self.line(0, &format!("{}:", in_lower_case(heading)));
                self.margin = 2;
            }
            DocumentFormat::Markdown => self.block(&format!("{level} {}", markdown(heading))),
        }
    }

    fn indented_code(&mut self, indent: usize, code: &str) {
        let lines = match self.format {
            DocumentFormat::Text => code.to_owned(),
            DocumentFormat::Markdown => code_block(code),
        };
        let spaces = " ".repeat(indent);
        self.block(&format!(
            "{spaces}{}",
            lines.replace('\n', &format!("\n{spaces}"))
        ));
    }

    fn block(&mut self, lines: &str) {
        if self.format == DocumentFormat::Markdown && !self.output.is_empty() {
            self.output.push('\n');
        }
        self.line(0, lines);
        self.ends_with_item = false;
    }

    fn list_line(&mut self, indent: usize, marker: &str, text: impl Into<Markup>) {
        if self.format == DocumentFormat::Markdown && !self.ends_with_item {
            self.output.push('\n');
        }
        self.line(indent, &format!("{marker}{}", self.render(text)));
        self.ends_with_item = true;
    }

    fn line(&mut self, indent: usize, line: &str) {
        self.output
            .extend([&" ".repeat(self.margin + indent), line, "\n"]);
    }
}

fn in_lower_case(heading: &str) -> String {
    let mut letters = heading.chars();
    let first = letters.next().into_iter().flat_map(char::to_lowercase);
    first.chain(letters).collect()
}
