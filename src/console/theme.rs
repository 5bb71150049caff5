//! Owns colours: the roles that a theme sets, the parsing of a theme file, and its conversion for
//! terminals with fewer colours. All other styles are derived from roles, here and only here.

pub(crate) mod color;

use crate::widgets::glyphs::{Charset, Glyph};
use color::{ColorDepth, Rgb};
use ratatui::style::{Color, Modifier, Style};
use serde::Deserialize;
use strum::IntoEnumIterator;

/// The meaning of a piece of the screen. These are the only names that a theme sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumIter, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Role {
    /// Names and facts.
    Text,
    /// Labels, units, normal states.
    Dim,
    /// Connectors and rules.
    Faint,
    /// Focus, and the holder of the virtual address.
    Accent,
    /// Healthy.
    Ok,
    /// Degraded.
    Warn,
    /// Down, lost, dangerous.
    Crit,
    /// Unknown.
    Unknown,
    /// Caused by a run under way.
    Expected,
    /// For information.
    Info,
    /// The selected row.
    Selection,
    /// Borders of dialogs on top of a pane.
    Frame,
    /// Titles.
    Title,
    /// The cluster's own colour if the configuration has none.
    Cluster,
}

/// A theme file. Strict, so that a typing error is reported with its position instead of giving a
/// grey screen.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct ThemeFile {
    background: Rgb,
    roles: Roles,
    series: [Rgb; 8],
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Roles {
    text: StyleSpec,
    dim: StyleSpec,
    faint: StyleSpec,
    accent: StyleSpec,
    ok: StyleSpec,
    warn: StyleSpec,
    crit: StyleSpec,
    unknown: StyleSpec,
    expected: StyleSpec,
    info: StyleSpec,
    selection: StyleSpec,
    frame: StyleSpec,
    title: StyleSpec,
    cluster: StyleSpec,
}

/// The style of one role. ratatui's own `Style` would silently accept unknown keys.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct StyleSpec {
    fg: Option<Rgb>,
    bg: Option<Rgb>,
    #[serde(default)]
    add: Vec<Emphasis>,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Emphasis {
    Bold,
    Dim,
    Italic,
    Underline,
    Reverse,
}

impl Emphasis {
    fn modifier(self) -> Modifier {
        match self {
            Self::Bold => Modifier::BOLD,
            Self::Dim => Modifier::DIM,
            Self::Italic => Modifier::ITALIC,
            Self::Underline => Modifier::UNDERLINED,
            Self::Reverse => Modifier::REVERSED,
        }
    }
}

/// Why a theme cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ThemeError {
    /// No embedded theme has this name.
    #[error("find a theme called `{name}`; there are {known}")]
    Unknown {
        /// The name asked for.
        name: String,
        /// The names of the available themes.
        known: String,
    },
    /// The file is not a complete theme.
    #[error("read theme {name}: {source}")]
    Malformed {
        /// Which theme.
        name: String,
        /// Where and why.
        source: Box<toml::de::Error>,
    },
}

/// The embedded themes: name and file.
pub(crate) const THEMES: &[(&str, &str)] = &[
    ("dark", include_str!("themes/dark.toml")),
    ("light", include_str!("themes/light.toml")),
    ("high-contrast", include_str!("themes/high-contrast.toml")),
    ("mono", include_str!("themes/mono.toml")),
    ("nord", include_str!("themes/nord.toml")),
    ("gruvbox", include_str!("themes/gruvbox.toml")),
];

/// Roles, symbols and colour depth of one session.
#[derive(Debug, Clone)]
pub struct Theme {
    file: ThemeFile,
    depth: ColorDepth,
    charset: Charset,
    /// The style of each role, in the order of `Role`: finding a terminal's nearest colour takes long.
    styles: Vec<Style>,
    /// Likewise for the hues of charts.
    series: Vec<Style>,
}

impl Theme {
    /// The embedded theme of this name.
    ///
    /// # Errors
    /// If no embedded theme has this name.
    pub fn embedded(name: &str, depth: ColorDepth, charset: Charset) -> Result<Self, ThemeError> {
        let text = THEMES.iter().find(|(known, _)| *known == name);
        let Some((_, text)) = text else {
            let known: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
            return Err(ThemeError::Unknown {
                name: name.to_owned(),
                known: known.join(", "),
            });
        };
        Self::parse(name, text, depth, charset)
    }

    /// Parses a theme from the text of its file.
    ///
    /// # Errors The text is not a theme: a key is missing, unknown or not a colour; the error gives the
    /// position.
    pub fn parse(
        name: &str,
        text: &str,
        depth: ColorDepth,
        charset: Charset,
    ) -> Result<Self, ThemeError> {
        let file = toml::from_str(text).map_err(|source| ThemeError::Malformed {
            name: name.to_owned(),
            source: Box::new(source),
        })?;
        let mut theme = Self {
            file,
            depth,
            charset,
            styles: Vec::new(),
            series: Vec::new(),
        };
        theme.styles = Role::iter().map(|role| theme.fit(role)).collect();
        let colors = theme.file.series.iter().map(|rgb| depth.color(*rgb));
        theme.series = colors.map(|fg| Style { fg, ..Style::new() }).collect();
        Ok(theme)
    }

    fn spec(&self, role: Role) -> &StyleSpec {
        let roles = &self.file.roles;
        match role {
            Role::Text => &roles.text,
            Role::Dim => &roles.dim,
            Role::Faint => &roles.faint,
            Role::Accent => &roles.accent,
            Role::Ok => &roles.ok,
            Role::Warn => &roles.warn,
            Role::Crit => &roles.crit,
            Role::Unknown => &roles.unknown,
            Role::Expected => &roles.expected,
            Role::Info => &roles.info,
            Role::Selection => &roles.selection,
            Role::Frame => &roles.frame,
            Role::Title => &roles.title,
            Role::Cluster => &roles.cluster,
        }
    }

    /// The style of `role` on this terminal.
    pub fn style(&self, role: Role) -> Style {
        self.styles.get(role as usize).copied().unwrap_or_default()
    }

    fn fit(&self, role: Role) -> Style {
        let spec = self.spec(role);
        let mut style = self.depth.role_emphasis(role);
        if let Some(fg) = spec.fg.and_then(|rgb| self.depth.role_color(role, rgb)) {
            style = style.fg(fg);
        }
        if let Some(bg) = spec.bg.and_then(|rgb| self.depth.ground(rgb)) {
            style = style.bg(bg);
        }
        spec.add
            .iter()
            .fold(style, |style, add| style.add_modifier(add.modifier()))
    }

    /// The background of the whole screen, with plain text on it.
    pub fn ground(&self) -> Style {
        self.style(Role::Text).patch(self.ground_only())
    }

    /// Only the background of the screen.
    pub fn ground_only(&self) -> Style {
        let style = Style::new();
        match self.depth.ground(self.file.background) {
            Some(bg) => style.bg(bg),
            None => style,
        }
    }

    /// The style of an outdated value: dim and italic.
    pub fn stale(&self) -> Style {
        self.style(Role::Dim).add_modifier(Modifier::ITALIC)
    }

    /// One of the eight hues of charts.
    pub fn series(&self, index: usize) -> Style {
        let style = self.series.get(index % self.file.series.len());
        style.copied().unwrap_or_default()
    }

    /// A badge in the cluster's own colour, and the colour alone for rules.
    pub fn cluster(&self, color: Option<&str>) -> (Style, Style) {
        let themed = self.spec(Role::Cluster).fg;
        let Some(rgb) = color.and_then(Rgb::named).or(themed) else {
            let plain = Style::new().add_modifier(Modifier::REVERSED | Modifier::BOLD);
            return (plain, Style::new());
        };
        match (self.depth.color(rgb), self.depth.color(rgb.ink())) {
            (Some(bg), Some(fg)) => (
                Style::new().bg(bg).fg(fg).add_modifier(Modifier::BOLD),
                Style::new().fg(bg),
            ),
            _ => (
                Style::new().add_modifier(Modifier::REVERSED | Modifier::BOLD),
                Style::new(),
            ),
        }
    }

    /// The symbol for `glyph`.
    pub fn sign(&self, glyph: Glyph) -> &'static str {
        glyph.sign(self.charset)
    }

    /// The character set in use.
    pub fn charset(&self) -> Charset {
        self.charset
    }

    /// The background colour, for pictures.
    pub fn background(&self) -> Color {
        let Rgb(r, g, b) = self.file.background;
        Color::Rgb(r, g, b)
    }

    #[cfg(test)]
    fn rgb(&self, role: Role) -> (Option<Rgb>, Option<Rgb>) {
        let spec = self.spec(role);
        (spec.fg, spec.bg)
    }
}

#[cfg(test)]
mod tests {
    use super::color::{ColorDepth, Rgb};
    use super::{Role, THEMES, Theme};
    use crate::widgets::glyphs::Charset;
    use ratatui::style::{Color, Modifier};
    use strum::IntoEnumIterator;

    fn theme(name: &str, depth: ColorDepth) -> Theme {
        Theme::embedded(name, depth, Charset::Unicode).unwrap()
    }

    const STATES: [Role; 5] = [
        Role::Ok,
        Role::Warn,
        Role::Crit,
        Role::Unknown,
        Role::Expected,
    ];

    #[test]
    fn every_role_has_enough_contrast_in_every_theme() {
        for &(name, _) in THEMES {
            let theme = theme(name, ColorDepth::TrueColor);
            let ground = theme.file.background;
            let selection = theme
                .rgb(Role::Selection)
                .1
                .expect("the selection has a background");
            for role in Role::iter() {
                let Some(ink) = theme.rgb(role).0 else {
                    continue;
                };
                let need = match role {
                    Role::Text | Role::Title => 7.0,
                    Role::Faint | Role::Frame | Role::Selection => 1.2,
                    Role::Dim
                    | Role::Accent
                    | Role::Ok
                    | Role::Warn
                    | Role::Crit
                    | Role::Unknown
                    | Role::Expected
                    | Role::Info
                    | Role::Cluster => 4.5,
                };
                let has = ink.contrast(ground);
                assert!(has >= need, "{name} {role}: {has:.2} of {need}");
                if need > 4.0 {
                    let has = ink.contrast(selection);
                    assert!(has >= 3.6, "{name} {role} selected: {has:.2}");
                }
            }
        }
    }

    #[test]
    fn states_are_distinguishable_in_greyscale() {
        for &(name, _) in THEMES {
            let theme = theme(name, ColorDepth::TrueColor);
            let mut light: Vec<(f64, Role)> = STATES
                .iter()
                .map(|role| {
                    (
                        theme.rgb(*role).0.unwrap_or(Rgb(0, 0, 0)).lightness(),
                        *role,
                    )
                })
                .collect();
            light.sort_by(|a, b| a.0.total_cmp(&b.0));
            for pair in light.windows(2) {
                let apart = pair[1].0 - pair[0].0;
                assert!(apart >= 2.5, "{name}: {pair:?} are {apart:.1} apart");
            }
        }
    }

    #[test]
    fn monochrome_sends_no_colour_and_critical_still_stands_out() {
        for &(name, _) in THEMES {
            let theme = theme(name, ColorDepth::None);
            for role in Role::iter() {
                let style = theme.style(role);
                assert_eq!((style.fg, style.bg), (None, None), "{name} {role}");
            }
            let crit = theme.style(Role::Crit).add_modifier;
            assert!(crit.contains(Modifier::BOLD), "{name}");
            assert!(
                theme
                    .style(Role::Selection)
                    .add_modifier
                    .contains(Modifier::REVERSED)
            );
            assert_ne!(theme.style(Role::Dim), theme.style(Role::Text));
        }
    }

    #[test]
    fn sixteen_colours_keep_the_states_apart() {
        for &(name, _) in THEMES {
            let theme = theme(name, ColorDepth::Sixteen);
            let mut colors: Vec<Option<Color>> =
                STATES.iter().map(|role| theme.style(*role).fg).collect();
            colors.dedup();
            assert_eq!(colors.len(), STATES.len(), "{name}");
        }
    }

    #[test]
    fn typos_in_theme_keys_and_names_are_reported() {
        let text = THEMES[0].1.replace("crit =", "crti =");
        let error =
            Theme::parse("mine", &text, ColorDepth::TrueColor, Charset::Unicode).unwrap_err();
        assert!(error.to_string().contains("crti"), "{error}");
        let text = THEMES[0].1.replace("fg =", "fgg =");
        assert!(Theme::parse("mine", &text, ColorDepth::TrueColor, Charset::Unicode).is_err());
        let error = Theme::embedded("neon", ColorDepth::TrueColor, Charset::Unicode).unwrap_err();
        assert!(error.to_string().contains("dark, light"), "{error}");
    }
}
