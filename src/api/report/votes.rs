//! Reports about proposals, batches, petitions and the inbox.

use serde::{Deserialize, Serialize, Serializer};

use super::{Removed, peers::OfferedPage};
use crate::{key::PublicKey, limits::POWER_UNITS};

/// Voting power in millionths. JSON has it as a number of whole powers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Power(pub u128);

/// [`OperationReport::owner`] of operations that change participants or parameters.
pub const ROSTER: &str = "(roster)";

/// An operation that needs more ballots.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Waiting {
    /// The page, named as in [`InboxPage::selector`].
    pub page: String,
    pub id: String,
    pub change: String,
    pub reason: String,
    pub awaited: Vec<String>,
    pub awaited_more: usize,
    pub awaited_away: Vec<Away>,
}

/// An absent participant and the delegates of its ballot power, with their shares in basis points (G6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Away {
    pub participant: PublicKey,
    pub to: Vec<(PublicKey, u16)>,
}

/// An operation and its tally, also in `proposals --json` and `vote --json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct OperationReport {
    pub id: String,
    pub track: u8,
    pub author: String,
    /// The owner name that it changes, or [`ROSTER`].
    pub owner: String,
    /// A summary in one line.
    pub change: String,
    /// The changed records. Lines start with `-` or `+`, and with two spaces for unchanged records.
    /// The files of a site follow, where `~` marks a changed file.
    pub diff: Vec<String>,
    /// Some of the operations that cannot be sealed together with this one.
    pub excludes: Vec<Rival>,
    pub approve: Power,
    pub reject: Power,
    pub abstain: Power,
    pub total: Power,
    /// The approving power that its track requires.
    pub needed: Power,
    /// Number of keys that approved, and the required number.
    pub voters: u32,
    pub voters_needed: usize,
    /// The least number of further votes that suffices for an open operation, if it is known.
    #[serde(default)]
    pub votes_needed: Option<usize>,
    pub state: String,
    /// The reason why the operation is not ratified yet or does not count, as a sentence.
    pub reason: String,
    /// Height of the seal at which it ended.
    pub height: Option<u64>,
    /// When an open operation expires, in the page's seal time (G10).
    pub expires: Option<u64>,
    /// Seconds until then, counted from the newest seal. They stand still while nothing is sealed.
    pub seconds_left: Option<u64>,
    /// Participants without a ballot, the most powerful first. Long lists are cut.
    pub awaited: Vec<String>,
    /// Number of further participants without a ballot.
    pub awaited_more: usize,
    /// The absent participants among them.
    pub awaited_away: Vec<Away>,
    /// When the next seal is due, if the operation waits for it and the page can be sealed.
    pub seal_due: Option<u64>,
    /// Why there is no seal yet although the operation waits for it, if that is known, as a sentence.
    #[serde(default)]
    pub unsealed: Option<String>,
    /// A warning to participants before the operation takes effect, or empty.
    pub warning: String,
    pub ballots: Vec<BallotReport>,
}

/// An operation that excludes another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rival {
    pub id: String,
    pub author: String,
    /// A summary in one line.
    pub change: String,
}

/// A batch and the state of its operations, also in `proposals --json`, `inbox --json` and `vote --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchReport {
    pub id: String,
    pub author: String,
    /// Number of operations.
    pub operations: usize,
    /// Number of operations in each state.
    pub states: Vec<(String, usize)>,
    /// The lowest and highest approving and rejecting power among the operations.
    pub approve_least: Power,
    pub approve_most: Power,
    pub reject_least: Power,
    pub reject_most: Power,
    /// The highest approving power that one of the operations requires.
    pub needed: Power,
    /// The least number of further votes that suffices for all operations, if it is known.
    #[serde(default)]
    pub votes_needed: Option<usize>,
    /// When the first open operation expires, in the page's seal time.
    pub expires: Option<u64>,
    /// Seconds until then, counted from the newest seal.
    pub seconds_left: Option<u64>,
    /// The first operations.
    pub first: Vec<BatchChange>,
}

/// One operation of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchChange {
    pub id: String,
    /// A summary in one line.
    pub change: String,
    /// The changed records. Lines start with `-` or `+`.
    pub diff: Vec<String>,
}

/// A valid ballot on an operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BallotReport {
    pub voter: String,
    pub choice: String,
    /// The voter's own power.
    pub power: Power,
    /// Power that others lent to the voter and that counts here (G7).
    pub lent: Power,
    pub reason: String,
}

/// A petition and its outcome, also in `request status --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PetitionReport {
    pub id: String,
    /// The name of the page.
    pub page: String,
    pub page_id: String,
    pub author: String,
    pub owner: String,
    /// A summary in one line.
    pub change: String,
    /// The requested change of records. Lines start with `-` or `+`.
    pub diff: Vec<String>,
    pub words: String,
    /// The name by which its author asks to take part in the page. `None`: the petition asks for records.
    #[serde(default)]
    pub joins_as: Option<String>,
    /// When it was made, by its author's clock.
    pub created: u64,
    /// When this node received it.
    pub received: u64,
    /// `local`, the address it came from, or `sent` if other nodes host the page.
    pub source: String,
    /// `waiting`, `taken up`, `refused`, `withdrawn` or `expired`. A petition that was sent can also be `on its way` or
    /// `not taken`.
    pub state: String,
    /// The operation that proposes it.
    pub operation: Option<String>,
    /// The state of that operation, if it is still known here.
    pub operation_state: Option<String>,
    /// When the seal is due that makes an accepted participant final, in seconds since 1970 (UTC).
    #[serde(default)]
    pub final_from: Option<u64>,
    pub refused_by: Option<String>,
    /// The reason of a refusal.
    pub reason: String,
    /// When it expires without a decision.
    pub expires: u64,
    /// Seconds until then, by this node's clock.
    pub seconds_left: u64,
    /// Answers of the page's hosts, if it was sent to them.
    pub hosts: Vec<HostWord>,
}

/// The answer of a page's host to a petition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostWord {
    pub host: String,
    /// `waiting`, `taken up`, `refused`, `expired`, `not taken` or `unknown`.
    pub said: String,
    /// When it answered, by this node's clock.
    pub at: u64,
    /// Why it does not accept the petition, in its own words.
    pub words: String,
}

/// The answer to `inbox --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InboxReport {
    pub key: String,
    /// Pages with open questions for the key.
    pub pages: Vec<InboxPage>,
    /// Why changes of a page do not become final, as sentences, if the key has to name a sealing node.
    #[serde(default)]
    pub unsealed: Vec<String>,
    /// Pages that wait for `djdns host` by the key, named as in [`InboxPage::selector`]. Others seal them already.
    #[serde(default)]
    pub unhosted: Vec<String>,
    /// Pages that the key no longer takes part in, for some days.
    #[serde(default)]
    pub removed: Vec<Removed>,
    /// Pages of peers that the key takes part in and this node lacks.
    #[serde(default)]
    pub offered: Vec<OfferedPage>,
}

/// Open questions for a participant of one page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InboxPage {
    pub page: String,
    pub page_id: String,
    /// The page's name for commands. Where it leads to another page, this is the first digits of the page's id.
    #[serde(default)]
    pub selector: Option<String>,
    /// Batches with operations on which the key has not voted.
    pub batches: Vec<BatchReport>,
    /// Other open operations on which the key has not voted.
    pub operations: Vec<OperationReport>,
    /// Number of further operations.
    pub more_operations: usize,
    /// Waiting petitions.
    pub petitions: Vec<PetitionReport>,
    /// The key's own operations that were superseded within the last days, or are about to be.
    #[serde(default)]
    pub superseded: Vec<Superseded>,
}

/// An operation that another one superseded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Superseded {
    pub page: String,
    pub id: String,
    pub change: String,
    /// The other operation. Unknown fields are empty.
    pub by: Rival,
    /// Height and time of the seal that superseded it, in seconds since 1970 (UTC). `None` if that is still
    /// to come.
    pub height: Option<u64>,
    pub time: Option<u64>,
}

impl Serialize for Power {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return self.0.serialize(serializer);
        }
        match u64::try_from(self.0 / POWER_UNITS) {
            Ok(whole) if self.0.is_multiple_of(POWER_UNITS) => serializer.serialize_u64(whole),
            _ => serializer.serialize_f64(self.0 as f64 / POWER_UNITS as f64),
        }
    }
}

impl<'de> Deserialize<'de> for Power {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        u128::deserialize(deserializer).map(Power)
    }
}

impl std::fmt::Display for Power {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.0.is_multiple_of(POWER_UNITS) {
            return f.pad(&(self.0 / POWER_UNITS).to_string());
        }
        f.pad(&format!("{:.2}", self.0 as f64 / POWER_UNITS as f64))
    }
}
