//! Recognises the login entries of version 0.4. They have absolute paths, which may name an earlier home.

use std::path::Path;

use super::{EntryFormatter, OOM_POLICY, escape_text, quoted};
use crate::autostart::AutostartProgram;

/// The default directories for data and keys in a home. Each entry with default settings names one of them.
const DEFAULT_DIRS: [&str; 2] = ["/.local/share/djdns", "/.config/djdns/keys"];

impl EntryFormatter {
    /// Whether this is an old entry for exactly this command. The oldest units lack [`OOM_POLICY`].
    pub(super) fn is_legacy_entry(
        &self,
        text: &str,
        program: AutostartProgram,
        command: &[String],
    ) -> bool {
        let old = self.format_entry_with_line(program, &quoted(self.format, command));
        text == old || text == old.replace(OOM_POLICY, "")
    }

    /// A word as version 0.4 wrote it.
    pub(super) fn quote_word_legacy(&self, word: &str) -> String {
        quoted(self.format, &[word.to_owned()])
    }

    /// Corrects the paths of an old entry that names a default directory in a home that is gone.
    pub(super) fn relocate_to_current_home(&self, text: &str) -> String {
        let missing = |word: &&str| {
            word.starts_with('/') && matches!(Path::new(word).try_exists(), Ok(false))
        };
        let mut words = text.split('"').filter(missing);
        let earlier =
            words.find_map(|word| DEFAULT_DIRS.iter().find_map(|dir| word.strip_suffix(dir)));

        match (earlier, &self.home) {
            (Some(earlier), Some(home)) if !earlier.is_empty() => text.replace(
                &format!("\"{earlier}/"),
                &format!("\"{}/", escape_text(self.format, home)),
            ),
            _ => text.to_owned(),
        }
    }
}
