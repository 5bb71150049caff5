//! Reads the export that a plan restores.

use crate::engine::Engine;
use rmqtop_model::definitions::digest;
use rmqtop_model::input::{self, EXPORT_MB};
use rmqtop_model::text::words::and;
use rmqtop_model::{DecodedFile, Export, RunId, SavedDefinitions, Shown};
use rmqtop_runbooks::advice::undo;
use std::path::{Path, PathBuf};

impl Engine {
    /// With `undone`, only what that run deleted.
    pub(super) async fn saved_definitions(
        &self,
        from: &Shown,
        vhost: Option<&str>,
        undone: Option<&RunId>,
    ) -> Result<SavedDefinitions, String> {
        let mut saved = self.read_export(&self.locate(from.raw())?, vhost)?;
        if let Some(run) = undone {
            let record = self.past_run(run).await.map_err(|why| why.to_string())?;
            undo::keep_deleted(&mut saved, &record.plan);
        }
        Ok(saved)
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
            .and_then(DecodedFile::exact)
            .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        let definitions = Export::parse(&text)
            .and_then(|it| it.definitions(vhost))
            .map_err(|error| format!("cannot restore {}: {error}", path.display()))?;
        let state = self.state.open();
        Ok(SavedDefinitions {
            is_own: state.is_ok_and(|it| path.starts_with(it.definitions())),
            is_earlier_link: false,
            path: path.to_string_lossy().into_owned(),
            digest: digest(&text),
            definitions,
        })
    }
}
