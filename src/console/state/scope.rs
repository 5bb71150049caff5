//! Confines the console to one virtual host. Findings stay visible, wherever they are.

use super::App;
use super::notice::Tone;
use rmqtop_model::{Membership, Moment, QueueGroup, Subject, VhostName};

impl App {
    /// `None` widens it to all virtual hosts.
    pub fn confine(&mut self, vhost: Option<VhostName>) {
        self.scope = vhost;
        self.ranking.forget();
        // A mark that nobody sees must not be acted on.
        for state in self.lists.values_mut() {
            state.marked.clear();
            state.forget_index();
        }
    }

    pub(crate) fn switch_scope(&mut self, vhost: Option<VhostName>, now: Moment) {
        let words = match &vhost {
            Some(vhost) => format!(
                "only vhost {vhost} is shown; {}",
                self.with_keys("<scope> or :all shows all again")
            ),
            None => "all virtual hosts are shown".to_owned(),
        };
        self.hold_selection(now);
        self.confine(vhost);
        self.say(Tone::Plain, words, now);
    }

    /// Confines the console to the virtual host of the selected row; if it is confined to that already, widens it.
    pub(crate) fn toggle_scope(&mut self, now: Moment) {
        let vhost = self
            .selected_vhost(now)
            .filter(|vhost| Some(vhost) != self.scope.as_ref());
        self.switch_scope(vhost, now);
    }

    pub(crate) fn selected_vhost(&self, now: Moment) -> Option<VhostName> {
        let thing = self.home_of(&self.selected(now)?);
        let of_client = || self.model.connection_of(&thing)?.vhost;
        let of_row = || {
            self.list_state()
                .vhost(&*self.list().open(self, self.shown_at(now)))
        };
        vhost_of(&thing).cloned().or_else(of_client).or_else(of_row)
    }

    /// Whether `thing` belongs to the scope, or to no virtual host in particular.
    pub(crate) fn is_in_scope(&self, thing: &Subject) -> bool {
        let Some(scope) = &self.scope else {
            return true;
        };
        if let Subject::Application(name) = thing {
            let application = self
                .applications()
                .iter()
                .find(|application| application.name == *name);
            return application.is_none_or(|application| {
                application.vhosts.is_empty() || application.vhosts.contains(scope)
            });
        }
        vhost_of(thing).is_none_or(|vhost| vhost == scope)
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others name no virtual host"
)]
fn vhost_of(thing: &Subject) -> Option<&VhostName> {
    match thing {
        Subject::Queue { vhost, .. }
        | Subject::Policy { vhost, .. }
        | Subject::Vhost(vhost)
        | Subject::QueueGroup(QueueGroup(Membership::Family(vhost, _))) => Some(vhost),
        Subject::Change { about, .. } => vhost_of(about),
        _ => None,
    }
}
