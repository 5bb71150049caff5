//! Owns the files that the console exports. The screen is saved as text or as an image, and the
//! rows of its list as JSON or CSV. Files go to the current folder and never overwrite another
//! file.

use crate::commands::list::Table;
use crate::commands::report;
use anyhow::Context;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_console::screen::{draw_on, picture};
use rmqtop_console::{App, SavedAs, Theme};
use rmqtop_model::clock;
use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Saves what `app` shows; returns the path of the file.
///
/// # Errors
///
/// If the file cannot be created or written.
pub(crate) fn save(app: &App, theme: &Theme, form: SavedAs) -> anyhow::Result<PathBuf> {
    let now = clock::now();
    let shown_at = app
        .shown_at(now)
        .wall
        .to_zoned_datetime(app.setup.zone.clone());
    let name = format!(
        "rmqtop-{}-{}-{}.{}",
        plain(&app.setup.cluster),
        if form == SavedAs::Report {
            "report"
        } else {
            app.pane().name()
        },
        shown_at.strftime("%Y%m%d-%H%M%S"),
        form.extension()
    );
    let path = std::env::current_dir()
        .context("there is no current folder")?
        .join(name);
    let file = create_private(&path);
    let file = file.with_context(|| format!("create {}", path.display()))?;
    let mut file = BufWriter::new(file);
    let for_scripts = || {
        let mut copy = app.clone();
        copy.ungroup_applications(now);
        copy
    };
    let written = match form {
        SavedAs::Text => file.write_all(picture::text(&screen(app, theme)).as_bytes()),
        SavedAs::Svg => file.write_all(picture::svg(&screen(app, theme), theme).as_bytes()),
        SavedAs::Report => file.write_all(report::of_console(app, now).as_bytes()),
        SavedAs::Json => {
            return Table::with(&for_scripts(), &[], now, |table| table.json(&mut file))
                .map(|()| path);
        }
        SavedAs::Csv => {
            return Table::with(&for_scripts(), &[], now, |table| table.csv(&mut file))
                .map(|()| path);
        }
    };
    let written = written.and_then(|()| file.flush());
    written.with_context(|| format!("write {}", path.display()))?;
    Ok(path)
}

/// Creates a file that only its owner can read: it may hold the bodies of messages.
pub(crate) fn create_private(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)
}

fn screen(app: &App, theme: &Theme) -> Buffer {
    let (width, height) = app.size();
    let area = Rect::new(0, 0, width, height);
    let mut buf = Buffer::empty(area);
    draw_on(&mut buf, area, app, theme, clock::now());
    buf
}

/// Sanitises a configured name for use in a file name.
fn plain(name: &str) -> String {
    let plain = |c: char| if c.is_alphanumeric() { c } else { '-' };
    name.chars().map(plain).collect()
}
