//! The terminal interface.
//!
//! `state` holds all that is on the screen, and `App::update` is its only writer. `keys` turns keys into commands, and
//! `screen` draws the `panes`, `details` and `dialogs` with the `widgets`. Only `terminal` does I/O.

mod details;
pub mod dialogs;
pub mod fleet;
pub mod keys;
pub mod panes;
mod polling;
mod runbooks;
pub mod screen;
pub mod state;
pub mod terminal;
mod theme;
pub mod widgets;

pub use dialogs::palette::DemoScenario;
pub use dialogs::{Modal, Scroll};
pub use fleet::{ClusterLine, Fleet, Request};
pub use keys::availability::Availability;
pub use keys::command::{Command, CommandSpec, Group, SavedAs};
pub use keys::keymap::KeyRules;
pub use runbooks::run_progress::Run;
pub use screen::Drawn;
pub use state::effect::{Effect, Leaving, Recheck};
pub use state::focus::Pane;
pub use state::list::{Faults, Filter, ListChoice, Loaded, Rows, Value};
pub use state::msg::{KeyPress, Msg, Planned, Stroke, Ticket};
pub use state::timeline::{Changes, Event, RunNote, TimelineEntry};
pub use state::views::Views;
pub use state::{App, Setup};
pub use terminal::modes::Guard;
pub use terminal::runtime::{Runtime, Signals};
pub use terminal::{Backend, Opening, Reply, Session};
pub use theme::color::{ColorDepth, Rgb};
pub use theme::{Role, Theme};
pub use widgets::glyphs::Charset;
pub use widgets::summary::SummaryRow;

pub use state::history::Sampled;
