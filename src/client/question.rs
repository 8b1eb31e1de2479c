//! The data by which `Client::may_ask` decides whether a question may be asked.
//!
//! A script can have a terminal too, as under `ssh -t`. Only its options tell it from a person, and it never answers.
//!
//! Such a script gives `--json`. A command then still asks for a passphrase, and for consent to a step that it would otherwise refuse or
//! that can lose data. `--yes` or `--replace` gives that consent.

/// The kind of a question. A new question is [`QuestionKind::Optional`], so that no released script begins to wait for an answer.
#[derive(Clone, Copy)]
pub(crate) enum QuestionKind {
    /// Without an answer the action is refused, may lose something for good, or lacks a decision that is the user's.
    Consent,
    /// A step that the command leaves out with JSON output. Quiet output keeps it.
    Dialogue,
    /// Only asked with the usual output. Otherwise the action goes on, at most with a warning.
    Optional,
}

/// The output that the user has chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutputMode {
    Text,
    Quiet,
    Json,
}
