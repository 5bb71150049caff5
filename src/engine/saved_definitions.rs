//! Reads the export that a plan restores, and the virtual hosts whose messages it may affect.

use super::{Engine, STATISTICS};
use crate::action::Action;
use crate::action::restore_source::RestoreSource;
use crate::input::{self, EXPORT_MB, Text};
use crate::model::Model;
use crate::model::definitions::{Export, Part, SavedDefinitions, digest};
use crate::model::name::VhostName;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::words::and;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

impl Engine {
    pub(super) async fn read_definitions(&self, action: &Action, model: &mut Model) {
        let Action::DefinitionsRestore { from } = action else {
            return;
        };
        let RestoreSource { from, vhost } = RestoreSource::of(from);
        let saved = self
            .locate(&from)
            .and_then(|path| self.read_export(&path, vhost.as_deref()));
        if let Some((saved, live)) = saved.as_ref().ok().zip(model.definitions.last()) {
            let rules = saved
                .definitions
                .of(Part::Policies)
                .chain(saved.definitions.of(Part::Parameters));
            let changed: Vec<_> = rules
                .filter(|it| live.find(&it.id).is_none_or(|present| !present.is_like(it)))
                .collect();
            let vhosts: BTreeSet<Subject> = live
                .of(Part::Vhosts)
                .map(|it| it.text("name"))
                .filter(|name| {
                    changed
                        .iter()
                        .any(|it| it.text("vhost") == *name || it.reads_vhost(name))
                })
                .map(|it| Subject::Vhost(VhostName::new(it)))
                .collect();
            // A queue that looks short enough may have filled just before the operator asked.
            if changed
                .iter()
                .any(|it| it.is_operator_policy() && live.has_vhost(it.text("vhost")))
            {
                tokio::time::sleep(STATISTICS).await;
                *model = self.survey_for(action).await;
            }
            self.look_into(&vhosts, model).await;
        }
        model.saved_definitions = Some(saved);
    }

    fn locate(&self, from: &str) -> Result<PathBuf, String> {
        let folder = self
            .state
            .open()
            .map_err(|error| format!("failed to {error}"))?
            .definitions();
        let files = std::fs::read_dir(&folder).into_iter().flatten().flatten();
        let of_run = files.filter(|it| {
            it.file_name()
                .to_string_lossy()
                .starts_with(&format!("{from}."))
        });
        match of_run.map(|it| it.path()).collect::<Vec<_>>().as_slice() {
            [] => std::fs::canonicalize(input::typed_path(from)).map_err(|_error| {
                format!(
                    "{} is neither a file nor a run with a copy in {}",
                    Shown::new(from),
                    folder.display()
                )
            }),
            [one] => Ok(one.clone()),
            several => Err(format!(
                "this run saved several copies; name one of {}",
                and(several.iter().map(|it| it.display()))
            )),
        }
    }

    fn read_export(&self, path: &Path, vhost: Option<&str>) -> Result<SavedDefinitions, String> {
        let text = input::read(path, EXPORT_MB)
            .and_then(Text::exact)
            .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        let definitions = Export::parse(&text)
            .and_then(|it| it.definitions(vhost))
            .map_err(|error| format!("cannot restore {}: {error}", path.display()))?;
        let state = self.state.open();
        Ok(SavedDefinitions {
            is_own: state.is_ok_and(|it| path.starts_with(it.definitions())),
            path: path.to_string_lossy().into_owned(),
            digest: digest(&text),
            definitions,
        })
    }
}
