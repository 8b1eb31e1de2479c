//! The data by which `Client::may_ask` decides whether an offer or a review may be shown. For a risk, see [`super::consent`].
//!
//! A script can have a terminal too, as under `ssh -t`. Only its options tell it from a person, and it never answers.

use std::sync::{Mutex, atomic::AtomicBool};

/// The kind of a question without which nothing is lost or exposed.
#[derive(Clone, Copy)]
pub enum QuestionKind {
    /// A step of the command, which it leaves out with JSON output. Quiet output keeps it.
    Dialogue,
    /// A step beside the command's own job. It is asked only with the usual output.
    Optional,
}

/// The output that the user has chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OutputMode {
    Text,
    Quiet,
    Json,
}

/// The answers of a user for whom an action cannot wait, as in the console.
///
/// The action fails at the first question without an answer. The user is shown that question, and starts the action again.
#[derive(Debug, Default)]
pub struct DeferredConsent {
    /// The questions to which the user has said yes.
    pub agreed: Vec<String>,
    /// The offers to which the user has said no.
    pub declined: Vec<String>,
    /// The question at which the action has stopped.
    pub open_question: Mutex<Option<String>>,
    /// Whether that question is an offer, so that the action also goes on after a no.
    pub is_offer: AtomicBool,
}
