//! The text that all settings are parsed from: the file, with the variables' values in place of its own.
//!
//! Each line of the text remembers where it came from, so an error names the file's line or the variable.

use std::{
    fmt, iter,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_diagnostics::settings::ConfigFault;
use toml::{
    Table, Value,
    de::{DeTable, DeValue},
};

use super::{
    Config, ConfigError, Environment, LineIndex, errors, file, line_number_at, paths,
    variables::{self, SettingVariable},
};

/// Where a line of the text comes from.
#[derive(Clone, PartialEq, Eq)]
enum LineOrigin {
    /// A line of the file, counted from 1.
    Line(usize),
    Variable(String),
}

/// A key as it is written, with its value.
struct SourceEntry {
    key: String,
    value: Value,
    place: LineOrigin,
}

/// A section, or the settings above the first section.
struct SourceSection {
    name: String,
    place: LineOrigin,
    entries: Vec<(String, SourceEntry)>,
}

/// Why a daemon has started with the copy of its last good configuration.
#[derive(PartialEq, Eq)]
pub(super) struct LastGoodFallback {
    /// The file of `--config`.
    pub named: Option<PathBuf>,
    pub original: PathBuf,
    pub fault: ConfigFault,
}

#[derive(Default, PartialEq, Eq)]
pub struct ConfigSource {
    file: Option<PathBuf>,
    /// Set if the file is the copy of the last good configuration.
    pub(super) fallback: Option<LastGoodFallback>,
    pub(super) file_text: String,
    pub(super) text: String,
    /// The place of each line of `text`. Empty without variables, when `text` is the file's text.
    places: Vec<LineOrigin>,
}

/// The text may have a proxy's password.
impl fmt::Debug for ConfigSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConfigSource").field("file", &self.file).finish_non_exhaustive()
    }
}

impl ConfigSource {
    /// Reads the file, if there is one, and the variables.
    pub fn read(file: Option<&Path>, env: Environment<'_>) -> Result<ConfigSource, ConfigError> {
        let read = |path: &Path| {
            file::read_text(path).map_err(|error| ConfigError::Unreadable(path.to_owned(), error))
        };
        let file_text = file.map(read).transpose()?.unwrap_or_default();
        let mut source = ConfigSource::with_text(file, file_text);

        let variables = variables::read(env)?;
        if variables.is_empty() {
            return Ok(source);
        }

        // Only the layout of the file has to be right. A variable may replace a wrong value, or complete a pair of settings.
        let sections =
            parse_sections(&source.text).filter(|_| errors::misplaced(&source.text).is_none());
        let Some(mut sections) = sections else { return Ok(source) };
        for variable in variables {
            apply_variable(&mut sections, variable);
        }

        source.rebuild_text(sections);
        Ok(source)
    }

    /// A file with this text, without variables.
    pub(crate) fn with_text(file: Option<&Path>, file_text: String) -> ConfigSource {
        let text = file_text.clone();
        ConfigSource { file: file.map(Path::to_owned), file_text, text, ..ConfigSource::default() }
    }

    fn rebuild_text(&mut self, sections: Vec<SourceSection>) {
        self.text.clear();
        let mut push = |lines: String, place: LineOrigin| {
            self.places.extend(iter::repeat_n(place, lines.lines().count()));
            self.text += &(lines + "\n");
        };

        for SourceSection { name, place, entries } in sections {
            if !name.is_empty() {
                push(format!("[{name}]"), place);
            }
            for (_, SourceEntry { key, value, place }) in entries {
                push(format!("{key} = {value}"), place);
            }
        }
    }

    /// Parses and checks all settings.
    pub(crate) fn into_config(self, env: Environment<'_>) -> Result<Config, ConfigError> {
        let mut config = Config::parse(&self.text).map_err(|(line, message)| {
            // The file's own layout gives the better message, as for a name with dots that lacks quotes.
            match (self.origin_at_offset(line), Config::parse(&self.file_text)) {
                (LineOrigin::Line(line), Err((own_line, own))) if own_line == line => {
                    self.error_at_origin(LineOrigin::Line(line), own)
                }
                (place, _) => self.error_at_origin(place, message),
            }
        })?;

        for (setting, path) in [
            ("data-dir", &mut config.data_dir),
            ("tls-cert", &mut config.tls_cert),
            ("tls-key", &mut config.tls_key),
            ("transfer.secret-file", &mut config.transfer.secret_file),
        ] {
            *path = path.take().map(|path| self.resolve_path(setting, &path, env));
        }

        config.block.resolve_paths(&|path| self.resolve_path("block.lists", path, env));

        Ok(Config { file: self.file.clone(), source: Arc::new(self), ..config })
    }

    /// The path that a setting means. In a variable it is relative to the working directory, as in an option.
    pub(crate) fn resolve_path(&self, setting: &str, path: &Path, env: Environment<'_>) -> PathBuf {
        match self.origin_of_setting(setting) {
            LineOrigin::Line(_) => paths::resolve(&self.base_dir(), path, env),
            LineOrigin::Variable(_) => paths::resolve(Path::new(""), path, env),
        }
    }

    /// The directory of the file's relative paths.
    pub(crate) fn base_dir(&self) -> PathBuf {
        self.original_file().and_then(Path::parent).map_or_default(Path::to_owned)
    }

    /// The file, or the one that it is a copy of.
    pub fn original_file(&self) -> Option<&Path> {
        self.fallback.as_ref().map(|fallback| &*fallback.original).or(self.file.as_deref())
    }

    /// An error for each message, at its byte of the text.
    pub(crate) fn errors_at_offsets(&self, messages: Vec<(usize, String)>) -> Vec<ConfigError> {
        let lines = LineIndex::new(&self.text);
        let locate = |(at, message): (usize, String)| {
            self.error_at_origin(self.origin_at_offset(lines.line_at(at)), message)
        };
        messages.into_iter().map(locate).collect()
    }

    /// An error about a setting, such as `content.listen`.
    pub(crate) fn error_for_setting(&self, setting: &str, message: String) -> ConfigError {
        self.error_at_origin(self.origin_of_setting(setting), message)
    }

    fn error_at_origin(&self, place: LineOrigin, message: String) -> ConfigError {
        match place {
            LineOrigin::Line(line) => {
                ConfigError::Wrong { file: self.file.clone().unwrap_or_default(), line, message }
            }
            LineOrigin::Variable(name) => variables::variable_error(&name, message),
        }
    }

    fn origin_at_offset(&self, line: usize) -> LineOrigin {
        self.places.get(line - 1).cloned().unwrap_or(LineOrigin::Line(line))
    }

    fn origin_of_setting(&self, setting: &str) -> LineOrigin {
        let (section, name) = split_setting_name(setting);
        let start = || {
            let document = DeTable::parse(&self.text).ok()?;
            let table = match section {
                "" => document.get_ref(),
                _ => document.get_ref().get(section)?.get_ref().as_table()?,
            };
            Some(table.get(name)?.span().start)
        };

        self.origin_at_offset(line_number_at(&self.text, start().unwrap_or(0)))
    }
}

/// The section of a setting, which may be empty, and its name there.
fn split_setting_name(setting: &str) -> (&str, &str) {
    setting.split_once('.').unwrap_or(("", setting))
}

/// The settings of a file. Those above the first section come first. `None` if the text is not TOML.
fn parse_sections(text: &str) -> Option<Vec<SourceSection>> {
    let values: Table = toml::from_str(text).ok()?;
    let document = DeTable::parse(text).ok()?;
    let lines = LineIndex::new(text);
    let entries = |table: &DeTable<'_>, values: &Table| -> Vec<(String, SourceEntry)> {
        let entries = table.iter().filter_map(|(key, _)| {
            let name = key.get_ref().to_string();
            let entry = SourceEntry {
                key: text.get(key.span())?.to_owned(),
                value: values.get(&name)?.clone(),
                place: LineOrigin::Line(lines.line_at(key.span().start)),
            };
            Some((name, entry))
        });
        entries.collect()
    };

    let mut top =
        SourceSection { name: String::new(), place: LineOrigin::Line(1), entries: Vec::new() };
    let mut below = Vec::new();
    for (name, entry) in entries(document.get_ref(), &values) {
        match (document.get_ref().get(name.as_str())?.get_ref(), &entry.value) {
            (DeValue::Table(table), Value::Table(values)) if errors::SECTIONS.contains(&&*name) => {
                below.push(SourceSection {
                    name,
                    entries: entries(table, values),
                    place: entry.place,
                });
            }
            _ => top.entries.push((name, entry)),
        }
    }

    Some(iter::once(top).chain(below).collect())
}

/// Replaces or adds the setting of a variable.
fn apply_variable(
    sections: &mut Vec<SourceSection>,
    SettingVariable { name, setting, value }: SettingVariable,
) {
    let (section, key) = split_setting_name(&setting);
    let place = LineOrigin::Variable(name);

    // The variable of `[rules]` replaces the section by an inline table.
    sections.retain(|known| known.name != setting);

    let index = sections.iter().position(|known| known.name == section).unwrap_or_else(|| {
        let name = section.to_owned();
        sections.push(SourceSection { name, place: place.clone(), entries: Vec::new() });
        sections.len() - 1
    });
    let section = &mut sections[index];

    // An error about a whole section, such as a missing partner of a setting, names the variable.
    section.place = place.clone();
    section.entries.retain(|(known, _)| known != key);
    section.entries.push((key.to_owned(), SourceEntry { key: key.to_owned(), value, place }));
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::EXAMPLE;

    fn load(text: Option<&str>, variables: &[(&str, &str)]) -> Result<Config, String> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        fs::write(&file, text.unwrap_or_default()).unwrap();
        let env = |name: &str| variables.iter().find(|row| row.0 == name).map(|row| row.1.into());

        let read = ConfigSource::read(text.map(|_| &*file), &env);
        read.and_then(|source| source.into_config(&env)).map_err(|error| error.to_string())
    }

    #[test]
    fn a_variable_replaces_only_its_setting() {
        let text = "hosts = 5\nquery-log = true\n[peers]\nlan = false\nrelay = true\n\
                    [rules]\n'a.example' = ['10.0.0.1']";
        let variables = [
            ("DJDNS_HOSTS", "false"),
            ("DJDNS_QUERY_LOG", ""),
            ("DJDNS_PEERS_RELAY", "false"),
            ("DJDNS_PEERS_LISTEN", "off"),
            ("DJDNS_RULES", "{ 'b.example' = ['10.0.0.2'] }"),
        ];
        let expect = "hosts = false\nquery-log = true\n[peers]\nlan = false\nrelay = false\nlisten = 'off'\n\
                      [rules]\n'b.example' = ['10.0.0.2']";

        let config = load(Some(text), &variables).unwrap();
        assert_eq!(
            Config { file: None, source: Arc::default(), ..config },
            Config::parse(expect).unwrap()
        );
    }

    #[test]
    fn the_rest_of_a_file_keeps_its_meaning() {
        let uncommented = |line: &'static str| match line.strip_prefix("# ") {
            Some(setting) if setting.contains(" = ") => setting,
            _ => line,
        };
        let file = EXAMPLE.lines().map(uncommented).collect::<Vec<_>>().join("\n")
            + "\n[public.'example.com']\nnameservers = ['ns.example.net']\nrefresh = 600";

        let config = load(Some(&file), &[("DJDNS_HOSTS", "true")]).unwrap();
        assert_eq!(config.source.text.parse::<Table>().unwrap(), file.parse::<Table>().unwrap());
    }

    #[test]
    fn an_error_names_the_variable_or_the_line() {
        let check = |text: Option<&str>, variable: (&str, &str), expect: &str| {
            let message = load(text, &[variable]).unwrap_err();
            assert!(message.contains(expect), "{message}");
        };

        check(None, ("DJDNS_DNS", "127.0.0.1"), "the variable $DJDNS_DNS: `127.0.0.1` has no port");
        check(None, ("DJDNS_DNSSEC", "yes"), "$DJDNS_DNSSEC: expected true or false");
        check(None, ("DJDNS_WEB", "a\nb"), "$DJDNS_WEB: ");
        check(None, ("DJDNS_TLS_CERT", "c.pem"), "$DJDNS_TLS_CERT: `tls-cert` needs a key");
        check(Some("[gateway]"), ("DJDNS_GATEWAY_DOMAIN", "a.example"), "$DJDNS_GATEWAY_DOMAIN: ");

        let right = ("DJDNS_HOSTS", "true");
        check(Some("\n\n[peers]\n\nlans = true"), right, "line 5: `lans` is not a setting");
        check(Some("\n[rules]\na.b = ['10.0.0.1']"), right, "line 3: a name with dots needs");
        check(Some("[rules]\nhttp = 'off'"), right, "line 2: `http` is below [rules]");
        check(Some("\ndns = ["), right, "line 2: ");
    }

    #[test]
    fn a_variables_path_is_not_relative_to_the_file() {
        let config = load(Some("tls-cert = 'c.pem'"), &[("DJDNS_TLS_KEY", "k.pem")]).unwrap();

        assert_eq!(config.tls_cert, config.file.map(|file| file.with_file_name("c.pem")));
        assert_eq!(config.tls_key, Some("k.pem".into()));
    }
}
