//! The interface through which a client reaches its user.

use std::sync::Arc;

use djdns_base::util::message::Message;
use zeroize::Zeroizing;

use super::error::{ClientError, Result};

/// A passphrase, which is erased from memory when it is dropped. Make one with `String::into`.
pub type Passphrase = Zeroizing<String>;

/// The kind of a note, for a [`Ui`] that shows some notes more prominently than others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoteKind {
    /// A step of the action, or a line of a list.
    Detail,
    /// A part of the result that the user may not expect.
    Result,
    /// Something that is useful to know.
    Hint,
    /// Something that did not work, or may cause harm.
    Warning,
    /// The action has created a key, whose file the user has to keep.
    NewKey,
    /// The node now uses the public DHT, where strangers can see its address.
    PublicDht,
}

impl NoteKind {
    /// The text that precedes a note of this kind in a terminal. It may be empty.
    pub fn label(self) -> &'static str {
        match self {
            NoteKind::Warning => "warning: ",
            NoteKind::Hint | NoteKind::PublicDht => "note: ",
            NoteKind::Detail | NoteKind::Result | NoteKind::NewKey => "",
        }
    }
}

/// Prompts and remarks during an action. A [`Client`](super::Client) never prints and never reads a terminal itself.
///
/// Every method has a default for a program without a user.
pub trait Ui: Send + Sync {
    /// Returns the passphrase of the key with this name. The key stays unlocked for one action.
    ///
    /// # Errors
    /// [`ClientError::PassphraseRequired`] by default.
    fn passphrase(&self, key: &str) -> Result<Passphrase> {
        Err(ClientError::PassphraseRequired { key: key.to_owned() })
    }

    /// Whether [`Ui::confirm`] reaches a user. If not, an action that needs consent fails and names its option.
    fn can_confirm(&self) -> bool {
        false
    }

    /// Asks a yes-or-no question before something is replaced or lost.
    ///
    /// # Errors
    /// If the reply cannot be read.
    fn confirm(&self, _question: &str) -> Result<bool> {
        Ok(false)
    }

    /// Shows a remark or warning. It may quote other people's text, so escape it for the place where it is shown.
    fn note(&self, _message: &str) {}

    /// Receives every note with its kind. By default, passes it to [`Ui::note`] after the kind's label.
    fn note_of_kind(&self, kind: NoteKind, message: &str) {
        self.note(&format!("{}{message}", kind.label()));
    }

    /// Receives a warning as what happened, and its cause and remedy. By default, passes both to [`Ui::note_of_kind`] as lines.
    fn warning(&self, fact: &str, remedy: &str) {
        self.note_of_kind(NoteKind::Warning, &Message::new(fact).cause(remedy).to_text());
    }

    /// Receives every note with its steps. By default, passes its text to [`Ui::warning`] or [`Ui::note_of_kind`].
    #[doc(hidden)]
    fn show(&self, kind: NoteKind, message: &Message) {
        let remedy = message.remedy_text();
        if kind == NoteKind::Warning && !remedy.is_empty() {
            self.warning(&message.fact, &remedy);
        } else {
            self.note_of_kind(kind, &message.to_text());
        }
    }

    /// Whether notes call the owner of a name as the user knows that person. By default they have the first letters of the key.
    fn names_owners(&self) -> bool {
        false
    }

    /// How the user consents to replacing a page or public names. It ends the error that asks for this consent.
    fn how_to_replace(&self) -> &'static str {
        "add --replace"
    }

    /// Shows a command that the user may want to copy.
    fn suggest(&self, command: &str) {
        self.note(command);
    }

    /// Reports `done` of `total` steps of a task. `total` is 0 if it is unknown.
    fn progress(&self, _task: &str, _done: u64, _total: u64) {}

    /// Reports that the task of the last [`Ui::progress`] call has ended.
    fn progress_ended(&self) {}
}

/// The default [`Ui`]: shows nothing, confirms nothing and knows no passphrase.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Silent;

impl Ui for Silent {}

/// Reports the progress of a task, and its end when dropped.
pub struct ProgressReporter {
    ui: Arc<dyn Ui>,
    has_reported: bool,
}

impl ProgressReporter {
    pub(super) fn new(ui: Arc<dyn Ui>) -> ProgressReporter {
        ProgressReporter { ui, has_reported: false }
    }

    /// See [`Ui::progress`].
    pub fn update(&mut self, task: &str, done: u64, total: u64) {
        self.has_reported = true;
        self.ui.progress(task, done, total);
    }
}

impl Drop for ProgressReporter {
    fn drop(&mut self) {
        if self.has_reported {
            self.ui.progress_ended();
        }
    }
}
