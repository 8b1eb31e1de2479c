//! Settings in environment variables, which override those of the file.
//!
//! The variable of `dht-bootstrap` in `[peers]` is `DJDNS_PEERS_DHT_BOOTSTRAP`. Its value is written as in the file, but text needs
//! no quotes and a list no brackets.
//!
//! A variable replaces the file's whole value, also a list. A reload keeps the variables with which the daemon was started.

use std::ffi::OsString;

use toml::Value;

use super::{ConfigError, Environment, errors, non_empty_var};

const PREFIX: &str = "DJDNS_";

/// The settings that take a list.
pub(super) const LIST_SETTINGS: [&str; 19] = [
    "dns",
    "dot",
    "doh",
    "doq",
    "allow",
    "upstreams",
    "dnssec-exempt",
    "allow-tld",
    "http-names",
    "peers.listen",
    "peers.contact",
    "peers.dht-bootstrap",
    "gateway.pages",
    "transfer.allow",
    "transfer.notify",
    "transfer.pages",
    "block.names",
    "block.allow",
    "block.lists",
];

/// The settings that take a number. Sizes and rates are text.
const NUMBER_SETTINGS: [&str; 1] = ["peers.max-inbound"];

/// The sections whose keys are domain names. One variable replaces the whole section.
pub(super) const TABLE_SETTINGS: [&str; 3] = ["public", "rules", "overrides"];

/// A variable that is set.
pub(super) struct SettingVariable {
    pub name: String,
    /// The setting with its section, such as `peers.listen`.
    pub setting: String,
    pub value: Value,
}

/// The settings that come from variables. `data-dir` is left out: the client reads `$DJDNS_DATA_DIR` before any configuration.
pub(super) fn setting_names() -> impl Iterator<Item = String> {
    let top = errors::TOP_LEVEL_SETTINGS
        .into_iter()
        .filter(|name| *name != "data-dir")
        .chain(TABLE_SETTINGS);
    let in_sections = errors::section_settings().into_iter().flat_map(|(section, names)| {
        names.into_iter().map(move |name| format!("{section}.{name}"))
    });

    top.map(str::to_owned).chain(in_sections)
}

fn variable_name(setting: &str) -> String {
    format!("{PREFIX}{}", setting.to_ascii_uppercase().replace(['.', '-'], "_"))
}

/// The setting variables that are set and not empty, with their values. `$DJDNS_DATA_DIR` is not among them.
pub fn list_set_variables(env: Environment<'_>) -> Vec<(String, OsString)> {
    let with_value = |name: String| non_empty_var(env, &name).map(|value| (name, value));

    setting_names().map(|setting| variable_name(&setting)).filter_map(with_value).collect()
}

/// The variable that sets this setting, such as `$DJDNS_PEERS_LISTEN`. An entry such as `rules."a"` has its section's variable.
pub fn variable_for_setting(setting: &str, env: Environment<'_>) -> Option<String> {
    let table = TABLE_SETTINGS.into_iter().find(|table| setting.split('.').next() == Some(*table));
    let name = variable_name(table.unwrap_or(setting));

    non_empty_var(env, &name).map(|_| format!("${name}"))
}

/// The setting variable that was probably meant by an unknown name.
pub fn suggest_variable_name(name: &str) -> Option<String> {
    // Short names differ by two letters from variables with other purposes, such as `DJDNS_LOG`.
    let distance_max = if name.strip_prefix(PREFIX)?.len() > 7 { 2 } else { 1 };
    let known = setting_names().map(|setting| variable_name(&setting));
    let (distance, nearest) =
        known.map(|known| (strsim::levenshtein(name, &known), known)).min()?;

    (1..=distance_max).contains(&distance).then_some(nearest)
}

/// Reads the setting variables. The parsers of the settings check the values later.
pub(super) fn read(env: Environment<'_>) -> Result<Vec<SettingVariable>, ConfigError> {
    let mut variables = Vec::new();

    for setting in setting_names() {
        let name = variable_name(&setting);
        let Some(text) = non_empty_var(env, &name) else { continue };

        let text =
            text.to_str().ok_or_else(|| variable_error(&name, "it is not UTF-8".to_owned()))?;
        let value =
            parse_value(&setting, text.trim()).map_err(|message| variable_error(&name, message))?;
        variables.push(SettingVariable { name, setting, value });
    }

    Ok(variables)
}

pub(super) fn variable_error(name: &str, message: String) -> ConfigError {
    ConfigError::WrongVariable { name: name.to_owned(), message }
}

pub(super) fn parse_value(setting: &str, text: &str) -> Result<Value, String> {
    let as_toml = text.parse::<Value>();

    if TABLE_SETTINGS.contains(&setting) {
        let example = match setting {
            "public" => r#"{ "example.org" = ["ns1.example.net"] }"#,
            _ => r#"{ "corp.example" = ["10.0.0.1"] }"#,
        };
        let table = as_toml.ok().filter(Value::is_table);
        return table.ok_or_else(|| format!("expected a table, such as {example}"));
    }

    let value = match as_toml {
        Ok(value @ (Value::String(_) | Value::Boolean(_) | Value::Array(_))) => value,
        Ok(number @ Value::Integer(_)) if NUMBER_SETTINGS.contains(&setting) => number,
        // An IPv6 address begins with a bracket too, but has no quotes.
        Err(error) if text.trim_start_matches(['[', ' ']).starts_with(['"', '\'']) => {
            return Err(format!("{}\nQuotes and brackets may be left out", error.message().trim()));
        }
        _ => Value::from(text),
    };

    Ok(match value {
        Value::String(items) if LIST_SETTINGS.contains(&setting) => {
            Value::Array(items.split(',').map(|item| Value::from(item.trim())).collect())
        }
        value => value,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EXAMPLE;

    #[test]
    fn every_setting_of_the_example_has_a_variable() {
        let mut section = String::new();
        let mut explained = TABLE_SETTINGS.map(str::to_owned).to_vec();

        for line in EXAMPLE.lines() {
            if let Some(name) = line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
                section = format!("{name}.");
            }
            let Some((name, value)) = line.trim_start_matches("# ").split_once(" = ") else {
                continue;
            };
            if name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-') {
                let setting = format!("{section}{name}");
                assert_eq!(LIST_SETTINGS.contains(&&*setting), value.starts_with('['), "{setting}");
                assert_eq!(
                    NUMBER_SETTINGS.contains(&&*setting),
                    value.parse::<i64>().is_ok(),
                    "{setting}"
                );
                explained.push(setting);
            }
        }

        let mut known: Vec<String> = setting_names().chain(["data-dir".to_owned()]).collect();
        known.sort();
        explained.sort();
        assert_eq!(known, explained);
    }

    #[test]
    fn quotes_and_brackets_are_optional() {
        for (setting, text, expect) in [
            ("dns", "[::1]:53, 127.0.0.1:53", r#"["[::1]:53", "127.0.0.1:53"]"#),
            ("dns", "['[::1]:53']", r#"["[::1]:53"]"#),
            ("allow", "[]", "[]"),
            ("http", "[::1]:8053", r#""[::1]:8053""#),
            ("hosts", "false", "false"),
            ("content.upload", "500000", r#""500000""#),
            ("peers.max-inbound", "17", "17"),
            ("transfer.key", "'true'", r#""true""#),
            ("tls-key", r"D:\a,b", r"'D:\a,b'"),
        ] {
            assert_eq!(parse_value(setting, text), Ok(expect.parse().unwrap()), "{text}");
        }

        assert!(parse_value("dns", "[\"127.0.0.1:53\"").is_err());
        assert!(parse_value("rules", "a=10.0.0.1").is_err());
    }

    #[test]
    fn variables_with_other_purposes_are_no_settings() {
        let others = "DATA_DIR SERVICE_DIR KEYS LOG PASSPHRASE COMPLETE CAPABILITY SYSTEM_ROOT \
                      TITLE TEXT KIND CLUB ID LINK PORT";

        for other in others.split_whitespace().map(|name| format!("{PREFIX}{name}")) {
            assert!(
                list_set_variables(&|name| (name == other).then(|| "x".into())).is_empty(),
                "{other}"
            );
            assert_eq!(suggest_variable_name(&other), None);
        }

        assert_eq!(suggest_variable_name("DJDNS_UPSTREAM").as_deref(), Some("DJDNS_UPSTREAMS"));
        assert_eq!(suggest_variable_name("DJDNS_DOT"), None);
    }
}
