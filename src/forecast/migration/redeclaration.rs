//! What a queue becomes when it is declared again with other arguments, for the mover of a migration.

use super::conversion::{Conversion, Rules, keys_for, migration, slow_feeders, unmovable};
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::{Keys, QueueKind, QueueType, Settings};

impl Topology {
    pub(crate) fn redeclaration(
        &self,
        (old, new): (&Queue, &Queue),
        rules: &Rules,
        feeders: &[&Queue],
    ) -> Conversion {
        let (present, imposed) = (
            keys_for(&rules.present, &old.row),
            keys_for(&rules.operators, &old.holding_row()),
        );
        let is_ambiguous = present.is_none() || imposed.is_none();
        let held = Settings::of(
            Some(&QueueType::Quorum),
            &Keys::new(),
            &imposed.unwrap_or_default(),
            self.series,
        );
        let migration = migration(old, new.arguments.clone(), (&new.settings, &held), feeders);
        let mut obstacles = unmovable(
            (old, old.settings.kind == QueueKind::Quorum),
            &migration,
            &held,
        );
        obstacles.extend(slow_feeders(feeders));
        obstacles.extend(is_ambiguous.then(|| {
            "several policies could apply to it: give them different priorities".to_owned()
        }));
        Conversion {
            migration,
            present: present.unwrap_or_default(),
            policy: None,
            lost: Vec::new(),
            settings: new.settings.clone(),
            obstacles,
        }
    }
}
