//! Owns a line of text being typed: the filter, the palette, a confirmation. It only edits; its
//! owner interprets the text.

use crate::state::msg::KeyPress;
use crokey::key;
use tui_input::{Input, InputRequest};

/// A line of text with a cursor.
#[derive(Debug, Clone, Default)]
pub struct Field {
    input: Input,
}

/// The effect of a key on a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Edit {
    /// The text or the cursor changed.
    Taken,
    /// The field does not use this key.
    Passed,
}

impl Field {
    /// A field that already contains `text`.
    pub fn new(text: &str) -> Self {
        Self {
            input: Input::new(text.to_owned()),
        }
    }

    /// The text.
    pub fn text(&self) -> &str {
        self.input.value()
    }

    /// The number of columns before the cursor.
    pub fn cursor(&self) -> usize {
        self.input.visual_cursor()
    }

    /// The text before the cursor.
    pub fn before(&self) -> &str {
        let mut places = self.text().char_indices().map(|(at, _)| at);
        let end = places.nth(self.input.cursor());
        end.map_or(self.text(), |end| self.text().split_at(end).0)
    }

    /// Replaces the text before the cursor.
    pub fn replace_before(&mut self, text: &str) {
        let _response = self.input.handle(InputRequest::DeleteFromStart);
        self.paste(text);
    }

    /// Handles one key.
    pub fn key(&mut self, press: KeyPress) -> Edit {
        let request = match press.chord {
            key!(backspace) | key!(ctrl - h) => InputRequest::DeletePrevChar,
            key!(delete) => InputRequest::DeleteNextChar,
            key!(left) => InputRequest::GoToPrevChar,
            key!(right) => InputRequest::GoToNextChar,
            key!(home) | key!(ctrl - a) => InputRequest::GoToStart,
            key!(end) | key!(ctrl - e) => InputRequest::GoToEnd,
            key!(ctrl - w) => InputRequest::DeletePrevWord,
            key!(ctrl - u) => InputRequest::DeleteFromStart,
            key!(ctrl - k) => InputRequest::DeleteTillEnd,
            _ => match press.typed {
                Some(c) => InputRequest::InsertChar(c),
                None => return Edit::Passed,
            },
        };
        let _response = self.input.handle(request);
        Edit::Taken
    }

    /// Inserts pasted text, without characters that a line cannot contain.
    pub fn paste(&mut self, text: &str) {
        for c in text.chars().filter(|c| !c.is_control()) {
            let _response = self.input.handle(InputRequest::InsertChar(c));
        }
    }
}
