//! Writes Markdown documents: plans, runs, procedures and reports. Text is escaped as it is added, so a queue's name
//! can never become a link, a heading or another table cell.

use super::escape::{code_block, code_span, markdown};

/// One line of Markdown. Any string converts into one, and then stands for itself.
#[derive(Debug, Clone)]
pub struct Markup(String);

impl<T: AsRef<str>> From<T> for Markup {
    fn from(text: T) -> Self {
        Self(markdown(text.as_ref()))
    }
}

impl Markup {
    pub fn bold(text: &str) -> Self {
        Self(format!("**{}**", markdown(text)))
    }

    pub fn code(code: &str) -> Self {
        Self(code_span(code))
    }

    /// Appends `more`. The `joint` between the two is not escaped.
    #[must_use]
    pub fn then(self, joint: &'static str, more: impl Into<Self>) -> Self {
        Self(format!("{}{joint}{}", self.0, more.into().0))
    }
}

/// A document, written from top to bottom. Consecutive items form a list.
#[derive(Debug, Default)]
pub struct Markdown {
    text: String,
    /// Whether the last line is an item, so that the next item needs no blank line.
    ends_with_item: bool,
    /// The indentation of what belongs to the last item of the outer list.
    indent: &'static str,
}

impl Markdown {
    pub fn new(title: impl Into<Markup>) -> Self {
        let mut document = Self::default();
        document.block(&format!("# {}", title.into().0));
        document
    }

    pub fn section(&mut self, heading: impl Into<Markup>) {
        self.block(&format!("## {}", heading.into().0));
    }

    pub fn subsection(&mut self, heading: impl Into<Markup>) {
        self.block(&format!("### {}", heading.into().0));
    }

    pub fn paragraph(&mut self, text: impl Into<Markup>) {
        self.block(&text.into().0);
    }

    pub fn item(&mut self, text: impl Into<Markup>) {
        self.indent = "  ";
        self.list_line("- ", &text.into());
    }

    pub fn items(&mut self, texts: impl IntoIterator<Item = impl Into<Markup>>) {
        for text in texts {
            self.item(text);
        }
    }

    pub fn numbered_item(&mut self, number: usize, text: impl Into<Markup>) {
        self.indent = "   ";
        self.list_line(&format!("{number}. "), &text.into());
    }

    /// An item with a box to tick.
    pub fn task(&mut self, text: impl Into<Markup>) {
        self.list_line("- [ ] ", &text.into());
    }

    /// An item below the last item of the outer list.
    pub fn subitem(&mut self, text: impl Into<Markup>) {
        self.list_line(&format!("{}- ", self.indent), &text.into());
    }

    pub fn code(&mut self, code: &str) {
        self.block(&code_block(code));
    }

    /// A block of code that belongs to the last item of the outer list.
    pub fn item_code(&mut self, code: &str) {
        let indent = self.indent;
        let block = code_block(code).replace('\n', &format!("\n{indent}"));
        self.block(&format!("{indent}{block}"));
    }

    pub fn table<const N: usize>(
        &mut self,
        headings: [&'static str; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) {
        let heading = format!("| {} |", headings.join(" | ")).replace("  ", " ");
        let mut lines = vec![heading, format!("|{}", "---|".repeat(N))];
        for row in rows {
            let cells = row.map(|cell| markdown(&cell));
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

    /// The document, which ends with a newline.
    pub fn into_text(self) -> String {
        self.text
    }

    /// Adds lines that a blank line sets off from those before.
    fn block(&mut self, lines: &str) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.extend([lines, "\n"]);
        self.ends_with_item = false;
    }

    fn list_line(&mut self, marker: &str, text: &Markup) {
        if !self.ends_with_item {
            self.text.push('\n');
        }
        self.text.extend([marker, &text.0, "\n"]);
        self.ends_with_item = true;
    }
}
