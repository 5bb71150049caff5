//! What a broker applies at every start, as its host reports it: the limits of its configuration, and the
//! definitions that it imports. Used by `effects::boot`.

use crate::cluster::alarm::AlarmResource;
use crate::cluster::broker::Version;
use crate::cluster::releases::Feature;
use crate::collections::Ordered;
use crate::definitions::{DefinedObject, Definitions, DefinitionsPart, Export};
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::{Scope, Script, SourceSpec};
use crate::readings::usual::FILES;
use crate::syntax::rabbitmq::ConfSetting;
use crate::text::Shown;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA256, SHA384, SHA512};
use rmqtop_scripts::read::BOOT;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use strum::IntoEnumIterator;

pub(crate) const ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Boot,
    scope: Scope::Node,
    script: Some(Script {
        text: BOOT,
        read: |text| read(text).map(Payload::Boot),
    }),
    keep: |known, seen| seen.keep(&mut known.boots, Payload::try_as_boot),
    ..FILES
};

/// The default of `disk_free_limit`, in bytes.
const DEFAULT_DISK_LIMIT: u64 = 50_000_000;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BootReport {
    /// By their keys in rabbitmq.conf.
    settings: BTreeMap<String, String>,
    /// The host's memory, in bytes.
    memory: Option<u64>,
    /// In the order in which the broker applies them.
    pub imports: Vec<Import>,
    /// The hash of the cluster's last import, if this node runs and skips unchanged files.
    #[serde(skip)]
    pub stored_hash: Option<String>,
    /// What `enabled_plugins` names.
    #[serde(default)]
    pub plugins: BTreeSet<Shown>,
    /// How the files differ from what the running broker has.
    #[serde(default)]
    pub pending: Vec<Pending>,
    in_same_vm: SameVm,
}

/// A change of the files that the next start applies.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Pending {
    /// The broker keeps its data in this other directory.
    DataDirectory(Shown),
    /// These plugins run, but are no longer enabled.
    DroppedPlugins(Vec<Shown>),
    /// A setting that decides which clients are served.
    Setting { key: Shown, old: Shown, new: Shown },
    /// The files have changed, but could not be compared with the running broker.
    Unknown,
}

/// What `start_app` applies: an Erlang VM remembers the settings that have left the files.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
enum SameVm {
    /// The files have not changed since it started.
    #[default]
    AsConfigured,
    Remembers(Box<BootReport>),
    Unknown,
}

/// One file, folder or URL that the configuration names.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Import {
    pub files: Vec<ImportedFile>,
    /// What `definitions.skip_if_unchanged` compares.
    #[serde(skip)]
    pub hash: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ImportedFile {
    pub path: Shown,
    /// In the order in which the broker applies them.
    pub objects: Result<Vec<DefinedObject>, FileFault>,
}

/// Why the contents of a file are not known.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum FileFault {
    #[error("rmqtop does not fetch it")]
    Remote,
    #[error("it is missing, or cannot be read")]
    Unreadable,
    #[error("it exceeds the limit of 20 MB")]
    TooLarge,
    #[error("it is not a JSON object: see line {line}")]
    NotJson { line: usize },
    #[error("{0}")]
    Malformed(Shown),
}

impl BootReport {
    fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(String::as_str)
    }

    /// The report for a start of the app alone; `None` if the Erlang VM did not answer.
    pub fn in_same_vm(&self) -> Option<&Self> {
        match &self.in_same_vm {
            SameVm::AsConfigured => Some(self),
            SameVm::Remembers(report) => Some(report),
            SameVm::Unknown => None,
        }
    }

    pub fn cluster_name(&self) -> Option<&str> {
        self.setting("cluster_name")
    }

    /// Whether the broker skips an unchanged import while this many members run.
    pub fn skips_unchanged(&self, running: usize) -> bool {
        let hint = self.setting("cluster_formation.target_cluster_size_hint");
        self.setting("definitions.skip_if_unchanged") == Some("true")
            && hint.is_none_or(|hint| hint.parse().is_ok_and(|size: usize| size <= running))
    }

    /// The limit in bytes with which the broker starts; `None` if it is not known.
    pub fn limit(&self, resource: &AlarmResource, version: Option<&Version>) -> Option<u64> {
        let key = match resource {
            AlarmResource::Memory => "vm_memory_high_watermark",
            AlarmResource::Disk => "disk_free_limit",
            AlarmResource::Other(_) => return None,
        };
        if let Some(size) = self.setting(&format!("{key}.absolute")) {
            return bytes(size);
        }
        let share: f64 = match self.setting(&format!("{key}.relative")) {
            Some(share) => share.parse().ok()?,
            None if *resource == AlarmResource::Disk => return Some(DEFAULT_DISK_LIMIT),
            None if version?.has(Feature::HigherWatermark) => 0.6,
            None => 0.4,
        };
        let memory = match self.setting("total_memory_available_override_value") {
            Some(size) => bytes(size)?,
            None => self.memory?,
        };
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "the broker rounds it too"
        )]
        let limit = (memory as f64 * share) as u64;
        Some(limit)
    }

    /// The hash of these files, as `rabbit_definitions_hashing` makes it from a list in Erlang's external term format.
    fn hash_of(&self, contents: &[Vec<u8>]) -> Option<String> {
        const LIST: [u8; 2] = [131, 108];
        const BINARY: [u8; 1] = [109];
        const END: [u8; 1] = [106];
        let mut hash = Context::new(match self.setting("definitions.hashing.algorithm") {
            None | Some("sha256") => &SHA256,
            Some("sha") => &SHA1_FOR_LEGACY_USE_ONLY,
            Some("sha384") => &SHA384,
            Some("sha512") => &SHA512,
            Some(_) => return None,
        });
        hash.update(&LIST);
        hash.update(&u32::try_from(contents.len()).ok()?.to_be_bytes());
        for content in contents {
            hash.update(&BINARY);
            hash.update(&u32::try_from(content.len()).ok()?.to_be_bytes());
            hash.update(content);
        }
        hash.update(&END);
        Some(STANDARD.encode(hash.finish()))
    }

    /// Adds a file to the last import.
    fn add_file(
        &mut self,
        path: &str,
        objects: Result<Vec<DefinedObject>, FileFault>,
    ) -> Option<()> {
        let path = Shown::new(path);
        let import = self.imports.last_mut()?;
        import.files.push(ImportedFile { path, objects });
        Some(())
    }
}

fn bytes(size: &str) -> Option<u64> {
    let setting = ConfSetting {
        line: 0,
        key: "",
        value: size,
    };
    setting.bytes()
}

/// Unlike an export, such a file may be empty, or have no virtual hosts.
fn objects_of(content: &[u8]) -> Result<Vec<DefinedObject>, FileFault> {
    if content.is_empty() {
        return Ok(Vec::new());
    }
    let content = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content);
    let mut lists: Map<String, Value> = serde_json::from_slice(content)
        .map_err(|error| FileFault::NotJson { line: error.line() })?;
    lists.entry("vhosts").or_insert_with(|| json!([]));
    let mut policies = BTreeMap::new();
    let rows = lists.get("policies").and_then(Value::as_array);
    for (place, row) in rows.into_iter().flatten().enumerate() {
        let text = |field: &str| row[field].as_str().unwrap_or_default().to_owned();
        policies.insert(vec![text("vhost"), text("name")], place);
    }
    let names = DefinitionsPart::iter().map(<&str>::from);
    let export = Export::of(names.filter_map(|name| Some((name, lists.remove(name)?))));
    let Definitions { mut objects, .. } = export
        .definitions(None)
        .map_err(|error| FileFault::Malformed(Shown::new(&error.to_string())))?;
    // The broker sets one policy after the other, and a limit that applies for a moment drops messages for good.
    objects.order_by_key(|object| {
        let is_policy = object.id.part == DefinitionsPart::Policies;
        let place = policies.get(&object.id.key).copied();
        (
            object.id.part == DefinitionsPart::Parameters,
            is_policy.then_some(place),
        )
    });
    Ok(objects)
}

/// `None` if the output has no end, or a line is not understood.
fn read(text: &str) -> Option<BootReport> {
    read_lines(&mut text.lines())
}

fn read_lines(lines: &mut std::str::Lines<'_>) -> Option<BootReport> {
    let mut report = BootReport::default();
    let mut path = "";
    let mut contents = Vec::new();
    while let Some(line) = lines.next() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        if matches!(word, "import" | "remote" | "vm" | "end") {
            let hash = report.hash_of(&std::mem::take(&mut contents));
            if let Some(import) = report.imports.last_mut() {
                import.hash = hash;
            }
        }
        match word {
            "set" => {
                match rest.split_once(' ') {
                    Some((key, value)) => report.settings.insert(key.to_owned(), value.to_owned()),
                    None => report.settings.remove(rest),
                };
            }
            "memory" => report.memory = rest.parse::<u64>().ok()?.checked_mul(1024),
            "enables" => report.plugins.extend([Shown::new(rest)]),
            "stored" => report.stored_hash = Some(rest.to_owned()),
            "import" => report.imports.push(Import::default()),
            "remote" => {
                report.imports.push(Import::default());
                report.add_file("definitions.https.url", Err(FileFault::Remote))?;
            }
            "file" => path = rest,
            "unreadable" => report.add_file(path, Err(FileFault::Unreadable))?,
            "large" => report.add_file(path, Err(FileFault::TooLarge))?,
            "content" => {
                let content = STANDARD.decode(rest).ok()?;
                report.add_file(path, objects_of(&content))?;
                contents.push(content);
            }
            "moves" => report
                .pending
                .push(Pending::DataDirectory(Shown::new(rest))),
            "drops" => {
                let names = rest.split(' ').map(Shown::new).collect();
                report.pending.push(Pending::DroppedPlugins(names));
            }
            "changes" | "resets" => {
                let mut words = rest.split(' ').map(Shown::new);
                let (key, old, new) = (words.next()?, words.next()?, words.next()?);
                report.pending.push(Pending::Setting { key, old, new });
            }
            "uncompared" => report.pending.push(Pending::Unknown),
            "unasked" => report.in_same_vm = SameVm::Unknown,
            "vm" => {
                report.in_same_vm = SameVm::Remembers(Box::new(read_lines(lines)?));
                return Some(report);
            }
            "end" => return Some(report),
            _ => return None,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{BootReport, FileFault, read};
    use crate::cluster::alarm::AlarmResource;
    use rmqtop_scripts::read::BOOT;
    use rstest::rstest;
    use std::fs;
    use std::process::Command;

    /// Runs the script on a host with these files; `ETC` stands for their folder.
    fn on_host(files: &[(&str, &str)]) -> BootReport {
        let folder = tempfile::tempdir().unwrap();
        let etc = folder.path().to_str().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text.replace("ETC", etc)).unwrap();
        }
        let mut shell = Command::new("sh");
        shell.args(["-c", &BOOT.replace("/etc/rabbitmq", etc)]);
        let said = shell.args(["rmqtop", "rabbit@a", "no-such-unit"]).output();
        read(&String::from_utf8(said.unwrap().stdout).unwrap()).unwrap()
    }

    #[rstest]
    #[case("rabbitmq.conf", "load_definitions = ETC/d/a.json # old\r\n")]
    #[case("conf.d/a.conf", "management.load_definitions='ETC/d'")]
    #[case(
        "rabbitmq.conf",
        "definitions.import_backend = local_filesystem\ndefinitions.local.path = ETC/d"
    )]
    #[case(
        "advanced.config",
        r#"[{rabbit, [{a, "%]"}]}, {rabbitmq_management, [{load_definitions, "ETC/d"}]}]."#
    )]
    #[case(
        "rabbitmq.config",
        "[{rabbit, [ % {load_definitions, \"/a\"}\n{definitions, [{local_path, \"ETC/d\"}]}]}]."
    )]
    #[case(
        "rabbitmq-env.conf",
        r#"SERVER_ADDITIONAL_ERL_ARGS='-rabbit load_definitions "ETC/d"'"#
    )]
    fn every_way_to_name_definitions_is_found(#[case] file: &str, #[case] text: &str) {
        let json = r#"{"users": [{"name": "shop", "password": "hunter22", "tags": ""}]}"#;
        let report = on_host(&[(file, text), ("d/a.json", json)]);
        assert_eq!(report.imports.len(), 1);
        let objects = report.imports[0].files[0].objects.as_ref().unwrap();
        assert_eq!(objects[0].text("name"), "shop");
        assert!(!format!("{report:?} {}", serde_json::json!(report)).contains("hunter"));
    }

    #[rstest]
    #[case("load_definitions = ETC/none.json", FileFault::Unreadable)]
    #[case("load_definitions = ETC/rabbitmq.conf", FileFault::NotJson { line: 1 })]
    #[case("definitions.import_backend = https", FileFault::Remote)]
    fn what_cannot_be_read_is_not_empty(#[case] conf: &str, #[case] fault: FileFault) {
        let report = on_host(&[("rabbitmq.conf", conf)]);
        assert_eq!(report.imports[0].files[0].objects, Err(fault));
    }

    #[test]
    fn terms_override_a_limit_that_an_included_file_sets() {
        let limits = "vm_memory_high_watermark.absolute = 1GB\ndisk_free_limit.absolute = 2G";
        let terms = r#"[{rabbit, [{vm_memory_high_watermark, 0.5},
            {total_memory_available_override_value, "8GB"}]}]."#;
        let report = on_host(&[
            ("rabbitmq.conf", "include more/*.conf"),
            ("more/limits.conf", limits),
            ("advanced.config", terms),
        ]);
        assert_eq!(
            report.limit(&AlarmResource::Memory, None),
            Some(4_000_000_000)
        );
        assert_eq!(report.limit(&AlarmResource::Disk, None), Some(2 << 30));
    }
}
