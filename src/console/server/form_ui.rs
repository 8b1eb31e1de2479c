//! The user interface of one submitted form.

use std::sync::{Arc, Mutex};

use djdns_base::util::{
    message::{Message, step},
    mutex::lock,
};
use djdns_client::{ClientError, NoteKind, Passphrase, Result, Ui};

use super::uploads::Upload;
use crate::ActionNotes;

/// Supplies the form's passphrase and collects notes. It cannot wait for a reply, so consent is deferred.
///
/// The passphrase is erased when the action's client is dropped.
pub(crate) struct FormUi {
    pub passphrase: Option<Passphrase>,
    pub notes: Arc<Mutex<Vec<(NoteKind, Message)>>>,
    /// The upload whose browser shows the progress.
    pub upload: Option<Arc<Upload>>,
}

impl Ui for FormUi {
    fn passphrase(&self, key: &str) -> Result<Passphrase> {
        self.passphrase.clone().ok_or_else(|| ClientError::refused(missing_passphrase_message(key)))
    }

    fn note(&self, message: &str) {
        self.show(NoteKind::Detail, &message.into());
    }

    fn show(&self, kind: NoteKind, message: &Message) {
        lock(&self.notes).push((kind, message.clone()));
    }

    fn suggest(&self, command: &str) {
        self.show(NoteKind::Detail, &Message::default().step(step!(["{command}"])));
    }

    fn names_owners(&self) -> bool {
        true
    }

    fn progress(&self, task: &str, done: u64, total: u64) {
        if let Some(upload) = &self.upload {
            upload.report_progress(task, done, total);
        }
    }
}

/// Sorts the client's notes for display. A warning gets its own box.
pub(crate) fn group_notes(notes: &[(NoteKind, Message)]) -> ActionNotes {
    let mut sorted = ActionNotes::default();
    for (kind, note) in notes {
        let list =
            if *kind == NoteKind::Warning { &mut sorted.warnings } else { &mut sorted.remarks };
        list.push(note.clone());
    }
    sorted
}

/// Sorts the client's notes for a user who may never have seen a terminal. Only warnings and a summary stay in sight.
pub(crate) fn group_notes_for_beginners(notes: &[(NoteKind, Message)]) -> ActionNotes {
    let mut folded = ActionNotes::default();
    for (kind, note) in notes {
        match kind {
            NoteKind::Warning => folded.warnings.push(note.clone()),
            _ => folded.details.push(note.clone()),
        }
    }
    let summary =
        NOTE_SUMMARIES.iter().filter(|(meant, _)| notes.iter().any(|(kind, _)| kind == meant));
    let summary: Vec<&str> = summary.map(|(_, sentence)| *sentence).collect();
    folded.remarks.extend((!summary.is_empty()).then(|| Message::new(summary.join(" "))));
    folded
}

/// The notes that the user must not miss, each with its sentence outside the fold.
const NOTE_SUMMARIES: [(NoteKind, &str); 2] = [
    (
        NoteKind::NewKey,
        "You now have a key for voting. Save its recovery code, under “Your key” on Home.",
    ),
    (
        NoteKind::PublicDht,
        "Friends find this machine through a public network, in which strangers can see its address.",
    ),
];

/// The error for a form that has no passphrase for an encrypted key.
pub(crate) fn missing_passphrase_message(key: &str) -> String {
    format!("the key `{key}` has a passphrase. Enter it in the form")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_and_a_summary_stay_in_sight() {
        let few = Message::new("few").cause("One is lost");
        let dht = Message::new("the DHT").step("Turn it off");
        let notes = group_notes_for_beginners(&[
            (NoteKind::Warning, few.clone()),
            (NoteKind::PublicDht, dht.clone()),
        ]);
        assert_eq!(notes.warnings, [few]);
        assert_eq!(notes.details, [dht]);
        assert_eq!(notes.remarks, [Message::new(NOTE_SUMMARIES[1].1)]);
    }

    #[test]
    fn a_form_has_a_passphrase_and_confirms_nothing() {
        let notes = Arc::new(Mutex::new(Vec::new()));
        let ui = FormUi {
            passphrase: Some("secret".to_owned().into()),
            notes: notes.clone(),
            upload: None,
        };
        assert_eq!(ui.passphrase("ann").unwrap().as_str(), "secret");
        assert!(!ui.can_confirm() && !ui.confirm("Replace the page?").unwrap());
        let warning = Message::new("a warning").step("Its remedy");
        ui.show(NoteKind::Warning, &warning);
        let ActionNotes { warnings, remarks, .. } = group_notes(&lock(&notes));
        assert_eq!((warnings, remarks), (vec![warning], Vec::new()));
        let error = FormUi { passphrase: None, notes, upload: None }.passphrase("ann").unwrap_err();
        assert!(error.to_string().contains("`ann` has a passphrase"), "{error}");
    }
}
