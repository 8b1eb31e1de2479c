//! The text that all settings are parsed from: the file, with the variables' values in place of its own.
//!
//! Each line of the text remembers where it came from, so an error names the file's line or the variable.

use std::{
    iter,
    path::{Path, PathBuf},
};

use toml::{
    Table, Value,
    de::{DeTable, DeValue},
};

use super::{
    Config, ConfigError, Environment, errors, fallback, file, line, paths,
    variables::{self, Variable},
};

/// Where a line of the text comes from.
#[derive(Clone)]
enum Place {
    /// A line of the file, counted from 1.
    Line(usize),
    Variable(String),
}

/// A key as it is written, with its value.
struct Entry {
    key: String,
    value: Value,
    place: Place,
}

/// A section, or the settings above the first section.
struct Section {
    name: String,
    place: Place,
    entries: Vec<(String, Entry)>,
}

pub(super) struct Source {
    pub file: Option<PathBuf>,
    pub file_text: String,
    pub text: String,
    /// The place of each line of `text`. Empty without variables, when `text` is the file's text.
    places: Vec<Place>,
}

impl Source {
    /// Reads the file, if there is one, and the variables.
    pub(crate) fn read(file: Option<&Path>, env: Environment<'_>) -> Result<Source, ConfigError> {
        let read = |path: &Path| {
            file::read_text(path).map_err(|error| ConfigError::Unreadable(path.to_owned(), error))
        };
        let file_text = file.map(read).transpose()?.unwrap_or_default();
        let mut source = Source::with_text(file, file_text);

        let variables = variables::read(env)?;
        if variables.is_empty() {
            return Ok(source);
        }

        // Only the layout of the file has to be right. A variable may replace a wrong value, or complete a pair of settings.
        let sections = sections(&source.text).filter(|_| errors::misplaced(&source.text).is_none());
        let Some(mut sections) = sections else { return Ok(source) };
        for variable in variables {
            apply(&mut sections, variable);
        }

        source.write(sections);
        Ok(source)
    }

    /// A file with this text, without variables.
    pub(crate) fn with_text(file: Option<&Path>, file_text: String) -> Source {
        let text = file_text.clone();
        Source { file: file.map(Path::to_owned), file_text, text, places: Vec::new() }
    }

    /// The source of a configuration of this process. The released [`Config`] has no field for its variables.
    pub(crate) fn of(config: &Config) -> Result<Source, ConfigError> {
        Source::read(config.file.as_deref(), &|name| std::env::var_os(name))
    }

    fn write(&mut self, sections: Vec<Section>) {
        self.text.clear();
        let mut push = |lines: String, place: Place| {
            self.places.extend(iter::repeat_n(place, lines.lines().count()));
            self.text += &(lines + "\n");
        };

        for Section { name, place, entries } in sections {
            if !name.is_empty() {
                push(format!("[{name}]"), place);
            }
            for (_, Entry { key, value, place }) in entries {
                push(format!("{key} = {value}"), place);
            }
        }
    }

    /// Parses and checks all settings.
    pub(crate) fn config(&self, env: Environment<'_>) -> Result<Config, ConfigError> {
        let mut config = Config::parse(&self.text).map_err(|(line, message)| {
            // The file's own layout gives the better message, as for a name with dots that lacks quotes.
            match (self.place(line), Config::parse(&self.file_text)) {
                (Place::Line(line), Err((own_line, own))) if own_line == line => {
                    self.error_in(Place::Line(line), own)
                }
                (place, _) => self.error_in(place, message),
            }
        })?;

        for (setting, path) in [
            ("data-dir", &mut config.data_dir),
            ("tls-cert", &mut config.tls_cert),
            ("tls-key", &mut config.tls_key),
            ("transfer.secret-file", &mut config.transfer.secret_file),
        ] {
            *path = path.take().map(|path| self.resolve(setting, &path, env));
        }

        config.file.clone_from(&self.file);
        Ok(config)
    }

    /// Parses some of the settings.
    pub(crate) fn parse<T>(
        &self,
        parse: fn(&str) -> Result<T, toml::de::Error>,
    ) -> Result<T, ConfigError> {
        parse(&self.text).map_err(|error| {
            self.error_at(error.span().map_or(0, |span| span.start), error.message().to_owned())
        })
    }

    /// The path that a setting means. In a variable it is relative to the working directory, as in an option.
    pub(crate) fn resolve(&self, setting: &str, path: &Path, env: Environment<'_>) -> PathBuf {
        match self.place_of(setting) {
            Place::Line(_) => paths::resolve(&self.directory(), path, env),
            Place::Variable(_) => paths::resolve(Path::new(""), path, env),
        }
    }

    /// The directory of the file's relative paths.
    pub(crate) fn directory(&self) -> PathBuf {
        let file = self.file.as_deref().map(fallback::original).unwrap_or_default();

        file.parent().map(Path::to_owned).unwrap_or_default()
    }

    /// An error at a byte of the text.
    pub(crate) fn error_at(&self, at: usize, message: String) -> ConfigError {
        self.error_in(self.place(line(&self.text, at)), message)
    }

    /// An error about a setting, such as `content.listen`.
    pub(crate) fn error_about(&self, setting: &str, message: String) -> ConfigError {
        self.error_in(self.place_of(setting), message)
    }

    fn error_in(&self, place: Place, message: String) -> ConfigError {
        match place {
            Place::Line(line) => {
                ConfigError::Wrong { file: self.file.clone().unwrap_or_default(), line, message }
            }
            Place::Variable(name) => variables::error(&name, message),
        }
    }

    fn place(&self, line: usize) -> Place {
        self.places.get(line - 1).cloned().unwrap_or(Place::Line(line))
    }

    fn place_of(&self, setting: &str) -> Place {
        let (section, name) = split(setting);
        let start = || {
            let document = DeTable::parse(&self.text).ok()?;
            let table = match section {
                "" => document.get_ref(),
                _ => document.get_ref().get(section)?.get_ref().as_table()?,
            };
            Some(table.get(name)?.span().start)
        };

        self.place(line(&self.text, start().unwrap_or(0)))
    }
}

/// The section of a setting, which may be empty, and its name there.
fn split(setting: &str) -> (&str, &str) {
    setting.split_once('.').unwrap_or(("", setting))
}

/// The settings of a file. Those above the first section come first. `None` if the text is not TOML.
fn sections(text: &str) -> Option<Vec<Section>> {
    let values: Table = toml::from_str(text).ok()?;
    let document = DeTable::parse(text).ok()?;
    let entries = |table: &DeTable<'_>, values: &Table| -> Vec<(String, Entry)> {
        let entries = table.iter().filter_map(|(key, _)| {
            let name = key.get_ref().to_string();
            let entry = Entry {
                key: text.get(key.span())?.to_owned(),
                value: values.get(&name)?.clone(),
                place: Place::Line(line(text, key.span().start)),
            };
            Some((name, entry))
        });
        entries.collect()
    };

    let mut top = Section { name: String::new(), place: Place::Line(1), entries: Vec::new() };
    let mut below = Vec::new();
    for (name, entry) in entries(document.get_ref(), &values) {
        match (document.get_ref().get(name.as_str())?.get_ref(), &entry.value) {
            (DeValue::Table(table), Value::Table(values)) if errors::SECTIONS.contains(&&*name) => {
                below.push(Section { name, entries: entries(table, values), place: entry.place });
            }
            _ => top.entries.push((name, entry)),
        }
    }

    Some(iter::once(top).chain(below).collect())
}

/// Replaces or adds the setting of a variable.
fn apply(sections: &mut Vec<Section>, Variable { name, setting, value }: Variable) {
    let (section, key) = split(&setting);
    let place = Place::Variable(name);

    // The variable of `[rules]` replaces the section by an inline table.
    sections.retain(|known| known.name != setting);

    let index = sections.iter().position(|known| known.name == section).unwrap_or_else(|| {
        let name = section.to_owned();
        sections.push(Section { name, place: place.clone(), entries: Vec::new() });
        sections.len() - 1
    });
    let section = &mut sections[index];

    // An error about a whole section, such as a missing partner of a setting, names the variable.
    section.place = place.clone();
    section.entries.retain(|(known, _)| known != key);
    section.entries.push((key.to_owned(), Entry { key: key.to_owned(), value, place }));
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::config::{EXAMPLE, relay::RelaySettings};

    fn load(text: Option<&str>, variables: &[(&str, &str)]) -> Result<(Config, String), String> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        fs::write(&file, text.unwrap_or_default()).unwrap();
        let env = |name: &str| variables.iter().find(|row| row.0 == name).map(|row| row.1.into());

        let read = Source::read(text.map(|_| &*file), &env);
        read.and_then(|source| Ok((source.config(&env)?, source.text)))
            .map_err(|error| error.to_string())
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
        let expect = "hosts = false\nquery-log = true\n[peers]\nlan = false\nlisten = 'off'\n\
                      [rules]\n'b.example' = ['10.0.0.2']";

        let (config, text) = load(Some(text), &variables).unwrap();
        assert_eq!(Config { file: None, ..config }, Config::parse(expect).unwrap());
        assert_eq!(RelaySettings::parse(&text).unwrap().relay, Some(false));
    }

    #[test]
    fn the_rest_of_a_file_keeps_its_meaning() {
        let uncommented = |line: &'static str| match line.strip_prefix("# ") {
            Some(setting) if setting.contains(" = ") => setting,
            _ => line,
        };
        let file = EXAMPLE.lines().map(uncommented).collect::<Vec<_>>().join("\n")
            + "\n[public.'example.com']\nnameservers = ['ns.example.net']\nrefresh = 600";

        let (_, text) = load(Some(&file), &[("DJDNS_HOSTS", "true")]).unwrap();
        assert_eq!(text.parse::<Table>().unwrap(), file.parse::<Table>().unwrap());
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
        let (config, _) = load(Some("tls-cert = 'c.pem'"), &[("DJDNS_TLS_KEY", "k.pem")]).unwrap();

        assert_eq!(config.tls_cert, config.file.map(|file| file.with_file_name("c.pem")));
        assert_eq!(config.tls_key, Some("k.pem".into()));
    }
}
