//! The text of a systemd unit or a desktop entry.
//!
//! Paths in the user's home are written relative to it, so that an entry survives a move of the home.

mod legacy;

use std::path::Path;

use crate::autostart::AutostartProgram;

/// The daemon keeps running if the kernel kills a task of an agent.
const OOM_POLICY: &str = "OOMPolicy=continue\n";

/// The start of a desktop entry's command. Only a shell can find the home there.
const SHELL_PREFIX: &str = r#""/bin/sh" "-c" "exec "#;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryFormat {
    Unit,
    Desktop,
}

/// How the commands of one user are written in one format.
pub(super) struct EntryFormatter {
    format: EntryFormat,
    /// Without a final slash. `None` if the user has no home, or has `/`.
    home: Option<String>,
}

impl EntryFormatter {
    pub(super) fn new(format: EntryFormat, home: Option<&Path>) -> EntryFormatter {
        let home = home.and_then(Path::to_str).map(|home| home.trim_end_matches('/'));
        EntryFormatter { format, home: home.filter(|home| !home.is_empty()).map(str::to_owned) }
    }

    /// The entry that starts a command.
    pub(super) fn entry(&self, program: AutostartProgram, command: &[String]) -> String {
        let words: Vec<String> = command.iter().map(|word| self.word(word)).collect();
        let line = words.join(" ");

        match self.format {
            EntryFormat::Unit => self.format_entry_with_line(program, &line),
            EntryFormat::Desktop => {
                self.format_entry_with_line(program, &format!("{SHELL_PREFIX}{line}\""))
            }
        }
    }

    /// Whether some version has written this text for exactly this command.
    pub(super) fn is_entry_for_command(
        &self,
        text: &str,
        program: AutostartProgram,
        command: &[String],
    ) -> bool {
        let text = self.relocate_to_current_home(text);
        text == self.entry(program, command) || self.is_legacy_entry(&text, program, command)
    }

    /// Whether the command of an entry has this word.
    pub(super) fn has_word(&self, text: &str, word: &str) -> bool {
        let text = self.relocate_to_current_home(text);
        text.contains(&self.word(word)) || text.contains(&self.quote_word_legacy(word))
    }

    /// Replaces a word in the command of an entry.
    pub(super) fn replace_word(&self, text: &str, old: &str, new: &str) -> String {
        let text = self.relocate_to_current_home(text);

        match text.contains(&self.word(old)) {
            true => text.replacen(&self.word(old), &self.word(new), 1),
            false => text.replacen(&self.quote_word_legacy(old), &self.quote_word_legacy(new), 1),
        }
    }

    fn format_entry_with_line(&self, program: AutostartProgram, line: &str) -> String {
        let name = program.name();
        let kind = if program == AutostartProgram::Daemon { "notify" } else { "simple" };

        match self.format {
            EntryFormat::Unit => format!(
                "[Unit]\nDescription={name}\n\n[Service]\nType={kind}\nExecStart={line}\nRestart=on-failure\nRestartSec=2s\n\
                 {OOM_POLICY}TimeoutStartSec=300s\n\n[Install]\nWantedBy=default.target\n"
            ),
            EntryFormat::Desktop => {
                format!(
                    "[Desktop Entry]\nType=Application\nName={name}\nExec={line}\nNoDisplay=true\n"
                )
            }
        }
    }

    fn word(&self, word: &str) -> String {
        let in_home =
            self.home.as_ref().and_then(|home| word.strip_prefix(home)?.strip_prefix('/'));
        let rest = in_home.unwrap_or(word);

        match self.format {
            EntryFormat::Unit => {
                let home = if in_home.is_some() { "%h/" } else { "" };
                format!("\"{home}{}\"", escape_text(EntryFormat::Unit, rest))
            }
            EntryFormat::Desktop => {
                let home = if in_home.is_some() { "~/" } else { "" };
                escape_text(
                    EntryFormat::Desktop,
                    &format!("{home}'{}'", rest.replace('\'', r"'\''")),
                )
            }
        }
    }
}

/// Text between double quotes. The Desktop Entry Specification unescapes it twice: as a string, and as a command line.
fn escape_text(format: EntryFormat, text: &str) -> String {
    let escape = |c: char| match (format, c) {
        (EntryFormat::Unit, '"' | '\\') => format!("\\{c}"),
        (EntryFormat::Unit, '$') | (_, '%') => format!("{c}{c}"),
        (EntryFormat::Desktop, '\\') => r"\\\\".to_owned(),
        (EntryFormat::Desktop, '"' | '`' | '$') => format!(r"\\{c}"),
        _ => c.to_string(),
    };
    text.chars().map(escape).collect()
}

fn quoted(format: EntryFormat, command: &[String]) -> String {
    let quote = |word: &String| format!("\"{}\"", escape_text(format, word));
    command.iter().map(quote).collect::<Vec<_>>().join(" ")
}

/// A command as the value of `ExecStart=`.
pub fn unit_command(command: &[String]) -> String {
    quoted(EntryFormat::Unit, command)
}

/// A command as the value of `Exec=`.
#[cfg(any(unix, test))]
pub(crate) fn desktop_command(command: &[String]) -> String {
    quoted(EntryFormat::Desktop, command)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAEMON: AutostartProgram = AutostartProgram::Daemon;

    fn at(home: &str, format: EntryFormat) -> EntryFormatter {
        EntryFormatter::new(format, Some(Path::new(home)))
    }

    fn serve(home: &str) -> [String; 4] {
        ["HOME/bin/djdns", "serve", "--data-dir", "HOME/.local/share/djdns"]
            .map(|word| word.replace("HOME", home))
    }

    #[test]
    fn paths_stay_text_in_both_formats() {
        let command = ["/a b/djdns", r#"50% "$x" \"#].map(str::to_owned);
        assert_eq!(unit_command(&command), r#""/a b/djdns" "50%% \"$$x\" \\""#);
        assert_eq!(desktop_command(&command), r#""/a b/djdns" "50%% \\"\\$x\\" \\\\""#);

        let command = ["/h/it's", "/home/$x"].map(str::to_owned);
        let unit = at("/h", EntryFormat::Unit).entry(DAEMON, &command);
        assert!(unit.contains(r#"ExecStart="%h/it's" "/home/$$x""#), "{unit}");
        let entry = at("/h", EntryFormat::Desktop).entry(DAEMON, &command);
        assert!(
            entry.contains(r#"Exec="/bin/sh" "-c" "exec ~/'it'\\\\''s' '/home/\\$x'""#),
            "{entry}"
        );
    }

    #[test]
    fn old_and_new_entries_are_recognised_after_a_move() {
        for format in [EntryFormat::Unit, EntryFormat::Desktop] {
            let before = at("/none/old", format);
            let after = at("/none/new", format);
            let entry = before.entry(DAEMON, &serve("/none/old"));
            assert_eq!(entry, after.entry(DAEMON, &serve("/none/new")));

            let old_entry =
                before.format_entry_with_line(DAEMON, &quoted(format, &serve("/none/old")));
            for text in [entry, old_entry] {
                assert!(after.is_entry_for_command(&text, DAEMON, &serve("/none/new")), "{text}");
                assert!(after.has_word(&text, "/none/new/.local/share/djdns"), "{text}");
                assert!(!after.has_word(&text, "/none/new/.local/share"), "{text}");

                let replaced = after.replace_word(&text, "/none/new/bin/djdns", "/opt/djdns");
                assert!(after.has_word(&replaced, "/opt/djdns"), "{replaced}");
                assert!(
                    !after.is_entry_for_command(&replaced, DAEMON, &serve("/none/new")),
                    "{replaced}"
                );
            }
        }
    }

    #[test]
    #[cfg(unix)]
    fn the_entry_of_a_node_in_another_home_is_not_taken() {
        let other = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(other.path().join(".local/share/djdns")).unwrap();
        let text = unit_command(&serve(other.path().to_str().unwrap()));

        assert!(!at("/none", EntryFormat::Unit).has_word(&text, "/none/.local/share/djdns"));
    }
}
