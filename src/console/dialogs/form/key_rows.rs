//! The definition of a policy as a form's answer: a search line, and below it a row for each key. The search line also
//! takes JSON and `key=value` pairs.

use crate::keys::text_field::{Edit, Field};
use crate::state::msg::KeyPress;
use crokey::key;
use rmqtop_forecast::policies::guide::{self, GUIDES};
use rmqtop_forecast::{Guide, ValueFault};
use rmqtop_model::PolicyLayer;
use rmqtop_model::definitions::policy::keys;
use rmqtop_model::{ApplyTo, Definition, IntoTree, Keys, Ordered, PolicyFault, Shown, Version};
use serde_json::Value;

/// One key. It is not set while its field is blank.
#[derive(Debug, Clone)]
pub(crate) struct KeyRow {
    pub(crate) name: Shown,
    /// `None` for a key that rmqtop does not know, such as a plugin's.
    pub(crate) guide: Option<&'static Guide>,
    pub(crate) field: Field,
    /// The value from the broker or from JSON, which is sent as it is unless the text changes.
    given: Option<Value>,
    /// It was set or searched for, so it is listed whatever the release supports.
    is_pinned: bool,
}

impl KeyRow {
    fn new(name: &str, guide: Option<&'static Guide>) -> Self {
        Self {
            name: Shown::new(name),
            guide,
            field: Field::default(),
            given: None,
            is_pinned: false,
        }
    }

    pub(crate) fn is_set(&self) -> bool {
        !self.field.text().trim().is_empty()
    }

    pub(crate) fn choices(&self) -> &'static [&'static str] {
        self.guide.map_or(&[], Guide::choices)
    }

    fn value(&self) -> Result<Option<Value>, ValueFault> {
        let text = self.field.text();
        match (&self.given, self.guide) {
            _ if !self.is_set() => Ok(None),
            (Some(given), _) if guide::spell(given) == text => Ok(Some(given.clone())),
            (_, Some(guide)) => guide.parse(text).map(Some),
            (_, None) => Ok(Some(guide::parse_unknown(text))),
        }
    }

    fn key(&mut self, press: KeyPress) {
        let choices = self.choices();
        let text = self.field.text().to_owned();
        let is_chosen = choices.contains(&text.as_str());
        let starting = |start: &str| choices.iter().find(|word| word.starts_with(start));
        let chosen = match press.chord {
            _ if choices.is_empty() => None,
            key!(left) if is_chosen => {
                Some(choices.iter().take_while(|word| **word != text).last())
            }
            key!(left) => Some(choices.last()),
            chord if [key!(right), key!(space)].contains(&chord) => Some(if is_chosen {
                choices.iter().skip_while(|word| **word != text).nth(1)
            } else {
                starting(&text).or(choices.first())
            }),
            key if is_chosen && [key!(backspace), key!(delete)].contains(&key) => Some(None),
            _ => None,
        };
        if let Some(word) = chosen {
            self.field = Field::new(word.copied().unwrap_or_default());
            return;
        }
        // Typing another word replaces the chosen one.
        if is_chosen
            && press
                .typed
                .is_some_and(|letter| starting(&format!("{text}{letter}")).is_none())
        {
            self.field = Field::default();
        }
        let _edit: Edit = self.field.key(press);
    }
}

/// The keys of a policy that is being edited. Line 0 is the search line, and the listed keys follow.
#[derive(Debug, Clone)]
pub struct KeyRows {
    pub(crate) search: Field,
    pub(crate) version: Option<Version>,
    apply_to: ApplyTo,
    layer: PolicyLayer,
    rows: Vec<KeyRow>,
}

impl KeyRows {
    pub(super) fn new(json: &str) -> Self {
        let mut keys = Self {
            search: Field::default(),
            version: None,
            apply_to: ApplyTo::All,
            layer: PolicyLayer::Ordinary,
            rows: Vec::new(),
        };
        keys.replace(Definition::parse(json).map_or_default(|definition| definition.keys()));
        keys
    }

    pub(super) fn replace(&mut self, keys: Keys) {
        self.rows = GUIDES
            .iter()
            .map(|guide| KeyRow::new(guide.name, Some(guide)))
            .collect();
        self.merge(keys);
    }

    fn merge(&mut self, keys: Keys) {
        for (name, value) in keys {
            if self.rows.iter().all(|row| row.name.raw() != name) {
                self.rows.push(KeyRow::new(&name, None));
            }
            if let Some(row) = self.rows.iter_mut().find(|row| row.name.raw() == name) {
                row.field = Field::new(&guide::spell(&value));
                row.given = Some(value);
                row.is_pinned = true;
            }
        }
        self.end_search();
    }

    fn end_search(&mut self) {
        self.search = Field::default();
        self.rows.order_by_key(|row| !row.is_pinned);
    }

    /// Lists only the keys for these objects and this release. A release stays known while the brokers are silent.
    pub(super) fn restrict(
        &mut self,
        layer: PolicyLayer,
        apply_to: ApplyTo,
        version: Option<Version>,
    ) {
        self.layer = layer;
        self.apply_to = apply_to;
        self.version = version.or(self.version.take());
    }

    /// Whether the search line holds JSON or pairs.
    pub(crate) fn has_typed_definition(&self) -> bool {
        self.search.text().contains(['{', '='])
    }

    pub(crate) fn is_searching(&self) -> bool {
        !self.search.text().trim().is_empty()
    }

    pub(crate) fn listed(&self) -> impl Iterator<Item = &KeyRow> {
        let sought = self.search.text().trim().to_lowercase();
        let offered = self.rows.iter().filter(|row| {
            let key = row.guide.and_then(Guide::key);
            row.is_pinned
                || key.is_some_and(|key| {
                    key.exists_in(self.version.as_ref())
                        && key.is_for(self.apply_to)
                        && (self.layer == PolicyLayer::Ordinary || key.is_for_operators())
                })
        });
        let mut found: Vec<&KeyRow> = offered
            .filter(|row| {
                self.has_typed_definition()
                    || row.name.raw().contains(&sought)
                    || row
                        .guide
                        .is_some_and(|guide| guide.meaning.contains(&sought))
            })
            .collect();
        found.order_by_key(|row| (row.name.raw() != sought, !row.name.raw().contains(&sought)));
        found.into_iter()
    }

    pub(crate) fn row_at(&self, line: usize) -> Option<&KeyRow> {
        self.listed().nth(line.checked_sub(1)?)
    }

    /// The search line if the key is not listed.
    pub(super) fn line_of(&self, name: &Shown) -> usize {
        self.listed()
            .position(|row| row.name == *name)
            .map_or(0, |index| index + 1)
    }

    pub(crate) fn names_set(&self) -> impl Iterator<Item = &Shown> {
        self.rows
            .iter()
            .filter(|row| row.is_set())
            .map(|row| &row.name)
    }

    /// The keys that are set; an invalid value stands as its text.
    pub(super) fn definition(&self) -> Definition {
        let pairs = self.rows.iter().filter_map(|row| {
            let value = row
                .value()
                .unwrap_or_else(|_| Some(row.field.text().into()))?;
            Some((row.name.raw().to_owned(), value))
        });
        Definition::of(&pairs.into_map())
    }

    /// Why the broker would refuse this row.
    pub(crate) fn fault_of(&self, row: &KeyRow) -> Option<String> {
        let mode = self
            .rows
            .iter()
            .find(|row| row.name.raw() == "ha-mode" && row.is_set());
        let mode = mode.map(|row| row.field.text().trim());
        let fault = match row.value() {
            Ok(value) => guide::mirroring_fault(row.name.raw(), value.as_ref(), mode)?,
            Err(fault) => fault,
        };
        Some(format!("{} {fault}", row.name))
    }

    /// A possible mistake in this row, on which the broker decides.
    pub(crate) fn doubt_of(&self, row: &KeyRow) -> Option<String> {
        let alone = Keys::from([(row.name.raw().to_owned(), row.value().ok()??)]);
        let doubt = keys::doubts(
            &Definition::of(&alone),
            self.apply_to,
            self.version.as_ref(),
        )
        .pop()?;
        Some(Shown::new(&doubt).to_string())
    }

    /// The first fault, and its line.
    pub(super) fn fault(&self) -> Option<(usize, String)> {
        self.rows.iter().find_map(|row| {
            self.fault_of(row)
                .map(|fault| (self.line_of(&row.name), fault))
        })
    }

    /// Changes the key at `line`, which ends a search. Returns the line on which the key then stands.
    fn edit(&mut self, line: usize, change: impl FnOnce(&mut KeyRow)) -> usize {
        let Some(name) = self.row_at(line).map(|row| row.name.clone()) else {
            return 0;
        };
        if let Some(row) = self.rows.iter_mut().find(|row| row.name == name) {
            change(row);
            row.is_pinned = true;
        }
        if self.is_searching() && !self.has_typed_definition() {
            self.end_search();
        }
        self.line_of(&name)
    }

    /// Returns the new line of the cursor.
    pub(super) fn key(&mut self, press: KeyPress, line: usize) -> usize {
        if line > 0 {
            return self.edit(line, |row| row.key(press));
        }
        let _edit: Edit = self.search.key(press);
        0
    }

    /// Returns the new line of the cursor. Broken JSON goes to the search line, where it can be corrected.
    pub(super) fn paste(&mut self, text: &str, line: usize) -> usize {
        if line > 0 && !unquoted(text).starts_with('{') {
            return self.edit(line, |row| row.field.paste(text));
        }
        self.search.paste(text);
        0
    }

    /// Goes to the key that was found, or takes the typed definition: JSON replaces all keys, and pairs add to them.
    /// Returns the new line of the cursor.
    pub(super) fn accept_search(&mut self, line: usize) -> Result<usize, SearchFault> {
        if !self.has_typed_definition() {
            self.row_at(1).ok_or(SearchFault::NoMatch)?;
            return Ok(self.edit(line.max(1), |_| ()));
        }
        let text = unquoted(self.search.text());
        let keys = Definition::given(text)?.keys();
        if text.starts_with('{') {
            self.replace(keys);
        } else {
            self.merge(keys.clone());
            // Pairs are read like typed values, so that they can have units.
            let typed = self
                .rows
                .iter_mut()
                .filter(|row| keys.contains_key(row.name.raw()));
            typed.for_each(|row| row.given = None);
        }
        Ok(0)
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum SearchFault {
    #[error("no such key is offered; KEY=VALUE adds it anyway")]
    NoMatch,
    #[error(transparent)]
    Definition(#[from] PolicyFault),
}

/// JSON that was copied from a command line has the shell's quotes.
pub(super) fn unquoted(text: &str) -> &str {
    let text = text.trim();
    text.strip_prefix('\'')
        .and_then(|rest| rest.strip_suffix('\''))
        .unwrap_or(text)
}
