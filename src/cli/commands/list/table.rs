//! Owns the rows of a list as text, JSON and CSV, for the command line and for saving a view.

use super::ListFormat;
use crate::output::Out;
use rmqtop_console::widgets::text;
use rmqtop_console::{App, Rows, Value};
use rmqtop_model::text::escape;
use rmqtop_model::{Moment, Shown};
use serde_json::{Map, Number};
use std::borrow::Cow;
use std::io::Write;

/// The filtered and sorted rows of the focused list.
pub(crate) struct Table<'a> {
    rows: &'a dyn Rows,
    columns: &'a [&'static str],
    /// The place of each column among the cells of a row.
    places: &'a [usize],
    index: &'a [usize],
}

impl Table<'_> {
    /// Calls `write` with the table of the focused list: the `chosen` columns, or all if that is empty.
    pub(crate) fn with(
        app: &App,
        chosen: &[String],
        now: Moment,
        write: impl FnOnce(&Table<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        Self::of_vhost(app, chosen, None, now, write)
    }

    /// The same with only the rows of `vhost`, if one is given.
    pub(crate) fn of_vhost(
        app: &App,
        chosen: &[String],
        vhost: Option<&str>,
        now: Moment,
        write: impl FnOnce(&Table<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let headings = app.list().headings();
        let rows = app.list().open(app, app.shown_at(now));
        let mut index = Cow::Borrowed(app.list_state().index());
        if let Some(vhost) = vhost {
            let vhosts = rows.values("vhost");
            index
                .to_mut()
                .retain(|row| matches!(vhosts.get(*row), Some(Value::Text(own)) if own == vhost));
        }
        let mut all: Vec<_> = headings.iter().map(|it| it.column).zip(0..).collect();
        if !chosen.is_empty() {
            let find = |name: &String| all.iter().find(|(column, _)| column == name).copied();
            all = chosen.iter().filter_map(find).collect();
        }
        let (columns, places): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        write(&Table {
            rows: &*rows,
            columns: &columns,
            places: &places,
            index: &index,
        })
    }

    fn cells(&self, row: usize) -> impl Iterator<Item = Value<'_>> {
        let mut all = self.rows.cells(row);
        let take =
            move |place: &usize| Some(std::mem::replace(all.get_mut(*place)?, Value::Unknown));
        self.places.iter().filter_map(take)
    }

    /// Writes an array of objects, one row per line.
    pub(crate) fn json(&self, to: &mut impl Write) -> anyhow::Result<()> {
        let mut printer = Printer::new(ListFormat::Json);
        printer.print(self, to, None)?;
        printer.end(to)
    }

    /// Writes a header line and the rows.
    pub(crate) fn csv(&self, to: &mut impl Write) -> anyhow::Result<()> {
        Printer::new(ListFormat::Csv).print(self, to, None)?;
        Ok(to.flush()?)
    }

    /// `before` is the number of rows that earlier parts had.
    fn json_rows(&self, to: &mut impl Write, before: usize) -> anyhow::Result<()> {
        for (number, row) in (before..).zip(self.index) {
            to.write_all(if number == 0 { b"\n" } else { b",\n" })?;
            let values = self.cells(*row).map(|value| match value {
                Value::Number(number) => serde_json::Value::Number(Number::from(number)),
                Value::Signed(number) => serde_json::Value::from(number),
                Value::Rate(rate) => serde_json::Value::from(rate.0),
                Value::Text(text) => serde_json::Value::String(text.into_owned()),
                Value::Ranked(_, word) => serde_json::Value::from(word),
                Value::Time(_) => serde_json::Value::from(word(&value, "")),
                Value::Unknown => serde_json::Value::Null,
            });
            let names = self.columns.iter().map(ToString::to_string);
            let object: Map<String, serde_json::Value> = names.zip(values).collect();
            // As an I/O error, a closed pipe is recognised.
            to.write_all(escape::terminal(&serde_json::to_string(&object)?).as_bytes())?;
        }
        Ok(())
    }

    fn csv_rows(&self, to: &mut impl Write) -> anyhow::Result<()> {
        let mut to = csv::Writer::from_writer(to);
        let fault = |error: csv::Error| {
            let words = error.to_string();
            if let csv::ErrorKind::Io(error) = error.into_kind() {
                anyhow::Error::from(error)
            } else {
                anyhow::anyhow!(words)
            }
        };
        for row in self.index {
            let cells = self.cells(*row).map(|value| csv_cell(&value));
            to.write_record(cells).map_err(fault)?;
        }
        Ok(to.flush()?)
    }

    fn text_rows(&self, to: &mut impl Write, places: &[ColumnRoom]) -> anyhow::Result<()> {
        for row in self.index {
            let cells = self.cells(*row).zip(places);
            let cells = cells.map(|(value, place)| place.padded(&word(&value, "–")));
            let line = cells.collect::<Vec<_>>().join("  ");
            writeln!(to, "{}", line.trim_end())?;
        }
        Ok(())
    }
}

/// The room of one column of text.
struct ColumnRoom {
    width: usize,
    has_numbers: bool,
}

impl ColumnRoom {
    fn padded(&self, word: &str) -> String {
        let gap = " ".repeat(self.width.saturating_sub(text::width(word)));
        if self.has_numbers {
            format!("{gap}{word}")
        } else {
            format!("{word}{gap}")
        }
    }
}

/// Writes a list that may come in several parts.
pub(super) struct Printer {
    format: ListFormat,
    places: Vec<ColumnRoom>,
    /// How many rows were written; `None` before the first part.
    written: Option<usize>,
}

impl Printer {
    pub(super) fn new(format: ListFormat) -> Self {
        let (places, written) = (Vec::new(), None);
        Self {
            format,
            places,
            written,
        }
    }

    /// Widens the columns for these rows. Text needs this for every part before the first is printed.
    pub(super) fn measure(&mut self, table: &Table<'_>) {
        if self.places.is_empty() {
            self.places
                .extend(table.columns.iter().map(|name| ColumnRoom {
                    width: name.len(),
                    has_numbers: false,
                }));
        }
        for row in table.index {
            for (place, value) in self.places.iter_mut().zip(table.cells(*row)) {
                place.width = text::width(&word(&value, "–")).max(place.width);
                place.has_numbers |=
                    matches!(value, Value::Number(_) | Value::Signed(_) | Value::Rate(_));
            }
        }
    }

    /// Writes the next part, with the heading if it is the first. `out` dims the heading of text.
    pub(super) fn print(
        &mut self,
        table: &Table<'_>,
        to: &mut impl Write,
        out: Option<&Out>,
    ) -> anyhow::Result<()> {
        let before = self
            .written
            .replace(self.written.unwrap_or(0) + table.index.len());
        match self.format {
            _ if before.is_some() => {}
            ListFormat::Json => to.write_all(b"[")?,
            // The ids of columns need no quotes.
            ListFormat::Csv => writeln!(to, "{}", table.columns.join(","))?,
            ListFormat::Table => {
                let heading = table.columns.iter().zip(&self.places);
                let heading = heading.map(|(name, place)| place.padded(&name.to_uppercase()));
                let heading = heading.collect::<Vec<_>>().join("  ");
                let heading = heading.trim_end();
                writeln!(
                    to,
                    "{}",
                    out.map_or_else(|| heading.to_owned(), |out| out.dim(heading))
                )?;
            }
        }
        match self.format {
            ListFormat::Json => table.json_rows(to, before.unwrap_or(0)),
            ListFormat::Csv => table.csv_rows(to),
            ListFormat::Table => table.text_rows(to, &self.places),
        }
    }

    /// Ends the list.
    pub(super) fn end(self, to: &mut impl Write) -> anyhow::Result<()> {
        if self.format == ListFormat::Json {
            to.write_all(b"\n]\n")?;
        }
        Ok(to.flush()?)
    }
}

fn word(value: &Value<'_>, unknown: &str) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        Value::Signed(number) => number.to_string(),
        Value::Rate(rate) => format!("{:.2}", rate.0),
        Value::Text(text) => Shown::new(text).to_string(),
        Value::Ranked(_, word) => (*word).to_owned(),
        Value::Time(at) => format!("{at:.6}"),
        Value::Unknown => unknown.to_owned(),
    }
}

fn csv_cell(value: &Value<'_>) -> String {
    if let Value::Text(text) = value {
        escape::csv(text)
    } else {
        word(value, "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_csv_cell_is_never_a_formula(text in r#"[-=+@ ",;\t\r\n1a]{1,8}"#, number: i64) {
            let mut writer = csv::Writer::from_writer(Vec::new());
            writer.write_record([Value::text(text.as_str()), Value::Signed(number)].iter().map(csv_cell)).unwrap();
            let written = writer.into_inner().unwrap();
            let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(written.as_slice());
            let (cell, read): (String, i64) = reader.deserialize().next().unwrap().unwrap();
            assert!(!cell.trim_start().starts_with(['=', '+', '-', '@']));
            assert_eq!((cell.trim_start_matches('\''), read), (Shown::new(&text).as_str(), number));
        }
    }
}
