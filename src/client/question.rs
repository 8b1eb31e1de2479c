//! The data by which `Client::may_ask` decides whether an offer or a review may be shown. For a risk, see [`super::consent`].
//!
//! A script can have a terminal too, as under `ssh -t`. Only its options tell it from a person, and it never answers.

/// The kind of a question without which nothing is lost or exposed.
#[derive(Clone, Copy)]
pub(crate) enum QuestionKind {
    /// A step of the command, which it leaves out with JSON output. Quiet output keeps it.
    Dialogue,
    /// A step beside the command's own job. It is asked only with the usual output.
    Optional,
}

/// The output that the user has chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutputMode {
    Text,
    Quiet,
    Json,
}
