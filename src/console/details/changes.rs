//! The changes of one thing, for its details and its preview.

use super::Page;
use crate::theme::Role;
use rmqtop_model::text::format::short_age;
use rmqtop_model::{Change, Resource, Subject};
use std::time::Duration;

const LISTED: usize = 10;
/// A shorter time between two readings is not worth a mention.
const LONG: Duration = Duration::from_secs(30);

impl Page<'_> {
    /// Writes the latest changes that concern `thing`. Those of an application include the rights of its users.
    pub(crate) fn changes(&mut self, thing: &Subject) {
        let app = self.scene.app;
        let mut things = vec![thing.clone()];
        if let Some(application) = app
            .applications()
            .iter()
            .find(|application| application.subject() == *thing)
        {
            let users = application.users.iter().cloned();
            things.extend(users.map(|name| Subject::Resource {
                kind: Resource::Users,
                name,
            }));
        }
        let most = self.preview_rows().map_or(LISTED, |rows| (rows / 6).max(1));
        let changes: Vec<&Change> = app.model.changes_of(&things).take(most).collect();
        if !changes.is_empty() {
            self.heading("Recent changes");
        }
        for change in changes {
            let doubt = if change.unseen_for >= LONG {
                format!(" (up to {} earlier)", short_age(change.unseen_for))
            } else {
                String::new()
            };
            self.item(
                &format!("{}  ", self.clock(change.at)),
                Role::Text,
                &format!("{}{doubt}", change.kind),
            );
        }
    }
}
