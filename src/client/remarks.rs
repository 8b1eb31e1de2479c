//! Passes notes, hints and warnings to the user interface.

use djdns_base::util::message::ToMessage;

use super::{Client, ui::NoteKind};

impl Client {
    /// Shows a note of the kind [`NoteKind::Detail`].
    pub fn show_note(&self, message: impl ToMessage) {
        self.show_note_of_kind(NoteKind::Detail, message);
    }

    pub fn show_hint(&self, message: impl ToMessage) {
        self.show_note_of_kind(NoteKind::Hint, message);
    }

    pub fn warn(&self, message: impl ToMessage) {
        self.show_note_of_kind(NoteKind::Warning, message);
    }

    pub fn show_note_of_kind(&self, kind: NoteKind, message: impl ToMessage) {
        self.ui().show(kind, &message.to_message());
    }
}
