//! The command that does the same as a form.

use djdns_client::Id;

use crate::shell_quote_line;

/// The equivalent command of an action. It is shown, and never run.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct CommandLine {
    arguments: Vec<String>,
    options: Vec<String>,
}

impl CommandLine {
    /// Appends subcommands and positional arguments.
    pub fn add_arguments(&mut self, arguments: &[&str]) -> &mut CommandLine {
        self.arguments.extend(arguments.iter().map(|word| (*word).to_owned()));
        self
    }

    /// Appends an option, unless its name or its value is empty.
    pub fn add_option(&mut self, name: &str, value: &str) -> &mut CommandLine {
        if !name.is_empty() && !value.is_empty() {
            self.options.push(format!("--{name}={value}"));
        }
        self
    }

    /// Appends an option without a value, if it is set.
    pub fn add_flag(&mut self, name: &str, is_set: bool) -> &mut CommandLine {
        if is_set {
            self.options.push(format!("--{name}"));
        }
        self
    }

    /// The quoted line. `--` precedes the first argument that a parser would take for an option.
    pub(crate) fn to_shell_line(&self) -> String {
        let first = self.arguments.iter().position(|word| word.starts_with('-'));
        let (plain, escaped) = self.arguments.split_at(first.unwrap_or(self.arguments.len()));
        let mut words: Vec<&str> = plain.iter().chain(&self.options).map(String::as_str).collect();
        words.extend(first.map(|_| "--"));
        words.extend(escaped.iter().map(String::as_str));
        format!("djdns {}", shell_quote_line(&words))
    }
}

/// Shortens a full id to the digits that commands accept. Returns other text unchanged.
pub(crate) fn abbreviate_if_id(text: &str) -> String {
    Id::from_hex(text).map_or_else(|| text.to_owned(), |id| id.short())
}
