//! Passes notes, hints and warnings to the user interface.

use std::fmt::Display;

use djdns_base::util::advice::Advice;

use super::{Client, ui::NoteKind};

impl Client {
    /// Shows a note of the kind [`NoteKind::Detail`].
    pub fn show_note(&self, message: impl Display) {
        self.show_note_of_kind(NoteKind::Detail, message);
    }

    pub fn show_hint(&self, message: impl Display) {
        self.show_note_of_kind(NoteKind::Hint, message);
    }

    pub fn warn(&self, message: impl Display) {
        self.show_note_of_kind(NoteKind::Warning, message);
    }

    /// [`Client::warn`] with a remedy.
    pub fn warn_with_remedy(&self, advice: Advice) {
        self.ui().warning(&advice.fact, &advice.remedy);
    }

    pub fn show_note_of_kind(&self, kind: NoteKind, message: impl Display) {
        self.ui().note_of_kind(kind, &message.to_string());
    }
}
