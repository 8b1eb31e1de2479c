//! A described change. `text` makes and renders it. The daemon sends it only in place of data that would exceed a message.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use serde::{Deserialize, Serialize};

use super::{
    change::{ChangeDetails, ChangeDiff, ChangeTense, Requesters},
    review::{Timeline, VoteSummary},
};
use crate::features::music::review::ProposedAlbum;

/// Reviews as data, or in sentences if the data is too large for a message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReviewPayload {
    Data(Vec<ChangeDetails>),
    Sentences(Vec<ChangeReview>),
}

/// The same for a timeline.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum TimelinePayload {
    Data(Timeline<ChangeDetails>),
    Sentences(Timeline<ChangeReview>),
}

/// A piece of a sentence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SentencePart {
    /// The program's own words, with their spaces.
    Plain(String),
    /// A domain name or an address.
    Name(String),
    /// Text that a user wrote. It is shown in quotation marks.
    Quoted(String),
    /// A point in time.
    Time(Timestamp),
    /// A person.
    Person(PublicKey),
    /// A person as an owner: "ben's".
    Possessive(PublicKey),
}

/// Words in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RichText(pub Vec<SentencePart>);

/// One thing that a change does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clause {
    /// The name that is to do something. Empty if the author does it.
    pub subject: RichText,
    pub(crate) verb: String,
    pub rest: RichText,
}

/// A consequence that the sentence does not state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescriptionNote {
    pub text: RichText,
    /// Whether the change gives control away, or cannot be checked.
    pub is_warning: bool,
}

/// Everything that a change does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeDescription {
    /// Summarizes the clauses if they are too many for one sentence.
    pub summary: Option<Clause>,
    pub clauses: Vec<Clause>,
    pub notes: Vec<DescriptionNote>,
}

/// An operation, a batch or a petition, as a voter reads it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ChangeReview {
    pub id: Id,
    pub author: PublicKey,
    pub requesters: Option<Requesters>,
    pub tense: ChangeTense,
    pub description: ChangeDescription,
    /// The albums that it adds or changes.
    pub albums: Vec<ProposedAlbum>,
    /// The names of proposed sites, with the addresses of their previews.
    pub previews: Vec<(String, String)>,
    /// `None` for a petition, and if the votes on an ended proposal were not looked up.
    pub votes: Option<VoteSummary>,
    /// Whether its author no longer wants it.
    pub is_taken_back: bool,
    /// Empty if the daemon sent sentences. The lines of its report are then all that can be shown.
    #[serde(skip)]
    pub diffs: Vec<ChangeDiff>,
}
