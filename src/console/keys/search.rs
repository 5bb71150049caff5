//! Owns the typing of a filter. It applies to the lines of the details that are open, and otherwise to
//! the list in focus.

use super::command::Motion;
use super::text_field::Field;
use crate::dialogs::palette::PaletteEntry;
use crate::dialogs::{Modal, Scroll};
use crate::runbooks::message_browser::FilterTarget;
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::list::{Filter, List};
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_model::Moment;

impl App {
    /// The filter of the details on top, if details are on top.
    pub fn filter_of_details(&self) -> Option<&str> {
        let Modal::Detail(_, _, filter) = self.modals.last()? else {
            return None;
        };
        Some(filter)
    }

    /// The filter of what is on screen, as typed.
    pub fn filter_in_force(&self) -> &str {
        let of_list = || self.list_state().choice.filter.as_str();
        self.filter_of_details().unwrap_or_else(of_list)
    }

    /// Why that filter cannot be used.
    pub fn filter_fault(&self) -> Option<String> {
        match self.filter_of_details() {
            Some(typed) => Filter::parse(typed, &[]).err(),
            None => self.list_state().fault().map(str::to_owned),
        }
    }

    /// Whether the keys go to the filter; a run or a plan that has opened meanwhile takes them.
    pub(crate) fn types_filter(&self) -> bool {
        self.filter.is_some() && (self.modals.is_empty() || self.filter_of_details().is_some())
    }

    pub(crate) fn set_filter(&mut self, text: &str) {
        if let Some(Modal::Detail(_, scroll, filter)) = self.modals.last_mut() {
            if filter != text {
                (*scroll, *filter) = (Scroll::default(), text.to_owned());
            }
        } else {
            text.clone_into(&mut self.list_state_mut().choice.filter);
            self.follow_column();
        }
    }

    /// Moves the filter and the focus to the other list of the pane, if only that has the column named.
    fn follow_column(&mut self) {
        let has_it = |list: &dyn List| {
            self.list_state()
                .choice
                .searched(&list.headings())
                .is_some()
        };
        if !has_it(self.list()) && self.pane().lists().any(has_it) {
            let filter = std::mem::take(&mut self.list_state_mut().choice.filter);
            self.next_list();
            self.list_state_mut().choice.filter = filter;
        }
    }

    pub(crate) fn edit_filter<T>(&mut self, edit: impl FnOnce(&mut Field) -> T) {
        if let Some(mut field) = self.filter.take() {
            edit(&mut field);
            self.set_filter(field.text());
            self.filter = Some(field);
        }
    }

    pub(crate) fn filter_key(&mut self, press: KeyPress, now: Moment) -> Vec<Effect> {
        let is_of_list = self.modals.is_empty();
        match press.chord {
            key!(esc) => {
                self.filter = None;
                self.filter_target = FilterTarget::Rows;
                self.set_filter("");
            }
            // The footer says what is wrong. Keeping it would show every row as if it matched.
            key!(enter) if self.filter_fault().is_some() => {}
            key!(enter) => {
                let typed = self.filter.take().filter(|field| !field.text().is_empty());
                if std::mem::take(&mut self.filter_target) == FilterTarget::Broker
                    && typed.is_some()
                {
                    return self.search_queue(now);
                }
                if let Some(typed) = typed.filter(|_| is_of_list) {
                    self.remember(PaletteEntry::Filter {
                        pane: self.pane().name(),
                        text: typed.text().to_owned(),
                    });
                }
            }
            chord
                if !is_of_list
                    && [key!(up), key!(down), key!(pageup), key!(pagedown)].contains(&chord) =>
            {
                return self.modal_key(press, now);
            }
            key!(up) => self.step(Motion::Up, now),
            key!(down) => self.step(Motion::Down, now),
            _ => self.edit_filter(|field| field.key(press)),
        }
        Vec::new()
    }
}
