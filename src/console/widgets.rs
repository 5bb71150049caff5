//! What panes and dialogs are drawn with: tables, charts, symbols and text.

pub(crate) mod chart;
pub(crate) mod glyphs;
pub(crate) mod list;
pub(crate) mod paint;
pub mod summary;
pub(crate) mod table;
pub mod text;
pub mod words;
