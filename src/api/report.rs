//! Reports that commands print: plain data with stable field names for tables and `--json`.
//!
//! Ids are hexadecimal, keys are `did:key:…`, times are seconds since 1970 (UTC).

pub(crate) mod attested;
pub(crate) mod connections;
pub(crate) mod day;
pub(crate) mod effect;
pub(crate) mod history;
pub(crate) mod machines;
pub(crate) mod peers;
pub(crate) mod people;
pub(crate) mod replacement;
pub(crate) mod running;
pub(crate) mod states;
pub(crate) mod votes;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::{
    history::Decided,
    peers::{Alongside, Neighbourhood},
    running::{EncryptedDoors, Forwarding, Mirror},
    states::PaceKind,
};
use crate::sync::Pace;

pub use self::{
    attested::{CandidateReport, Contradiction, FieldReport, VoiceReport},
    people::Removed,
    votes::{Away, BallotReport, BatchChange, BatchReport, HostWord, InboxPage, InboxReport, OperationReport, PetitionReport, Power, ROSTER, Rival, Superseded, Waiting},
};

/// The answer to `djdns status`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Status {
    /// A summary sentence.
    pub health: String,
    pub version: String,
    /// Process id of the running daemon, if there is one.
    pub daemon: Option<u32>,
    pub data_dir: String,
    /// Addresses for plain DNS.
    pub dns: Vec<String>,
    /// Addresses for DNS over TLS, HTTPS and QUIC, if enabled.
    pub encrypted: Option<Box<EncryptedDoors>>,
    /// Address for HTTP.
    pub http: Option<String>,
    /// Listeners that failed at the start, and their replacements.
    pub doors: Vec<String>,
    /// Secondaries that get NOTIFY. `None` if zone transfers are disabled.
    #[serde(default)]
    pub mirrors: Option<Vec<Mirror>>,
    /// How names outside the pages are resolved. `None` without a daemon.
    pub forwarding: Option<Forwarding>,
    /// Peers. `None` without a daemon, or if peers are disabled.
    pub peers: Option<Neighbourhood>,
    /// Whether the query log is enabled.
    pub query_log: bool,
    /// Whether names of pages resolve: a page is trusted, and all trusted pages are available.
    pub resolves: bool,
    pub pages: usize,
    pub entries: usize,
    pub open_operations: usize,
    /// The root page from which names are resolved.
    pub root: Option<String>,
    pub anchors: Vec<Anchor>,
    /// Whether the root page is the public demonstration.
    pub demonstration: bool,
    /// Operations that need more ballots: some of each page, none of the demonstration.
    pub waiting: Vec<Waiting>,
    /// Number of further operations per page.
    pub waiting_more: Vec<Counted>,
    /// Number of waiting petitions per page.
    pub petitions: Vec<Counted>,
    /// The progress of seals that wait for a machine. Also why changes of a page do not become final, and what helps, if
    /// an operation waits there or this node votes there.
    pub unsealed: Vec<String>,
    /// Pages that too few nodes confirm as current, with the reason (T6).
    pub stale: Vec<String>,
    /// Notices from the opening of the data directory, and problems.
    pub notices: Vec<String>,
    /// Operations of this user's keys that were superseded. Only `djdns status` fills them in.
    #[serde(default)]
    pub superseded: Vec<Superseded>,
    /// Pages in which this user's keys no longer take part, for some days.
    #[serde(default)]
    pub removed: Vec<Removed>,
}

/// A number of items on a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// The page, named as in [`InboxPage::selector`].
    pub page: String,
    pub count: usize,
}

/// A trusted page (T2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    pub name: String,
    pub page_id: String,
}

/// A row of `djdns page list`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PageSummary {
    pub name: String,
    pub page_id: String,
    pub height: u64,
    /// Entries in the newest seal.
    pub entries: usize,
    pub participants: usize,
    pub open_operations: usize,
    pub soft_entries: usize,
    /// Whether its name resolves to it from the anchors.
    pub linked: bool,
    /// The lowest height at which two seals contradict each other (T4).
    pub forked: Option<u64>,
    /// Damage to its log. The page then answers no queries, and the numbers are meaningless.
    pub damaged: Option<String>,
    pub demonstration: bool,
    /// Whether its content may be outdated (T6).
    pub stale: bool,
    /// The seal that the operator chose and that is missing here, in a few words (T4).
    #[serde(default)]
    pub awaited: Option<String>,
    /// Its state compared with peers, if a daemon runs and peers follow the page.
    pub alongside: Option<Alongside>,
    /// Why it is stored. `None` if it is damaged.
    #[serde(default)]
    pub kept: Option<Kept>,
}

/// Why a page is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kept {
    /// It is part of the program.
    Demonstration,
    /// The operator trusts it for a name (T2).
    Trusted,
    /// Participants named this node for their seats. It is evicted after all pages that were only queried.
    Hosted,
    /// A user of this machine signed a statement for it or sent it a petition.
    Used,
    /// A user of this machine set how it is followed (N8).
    Wished,
    /// It was created or imported here.
    Brought,
    /// It leads to a page that is stored for another reason, is a small subpage of a hosted page (U1), or is in a followed tree (N14).
    Way,
    /// It was fetched for a query. It is evicted when space is needed (N2).
    Asked,
}

impl Kept {
    /// Whether a user of this machine chose the page itself, so that it belongs in the user's lists.
    pub(crate) fn is_users_choice(self) -> bool {
        matches!(self, Kept::Trusted | Kept::Used | Kept::Wished | Kept::Brought)
    }
}

/// Replaces the name of a page whose log is too damaged to contain it.
pub const UNKNOWN_NAME: &str = "?";

/// The answer to `djdns page show` and `djdns page participants`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageReport {
    #[serde(flatten)]
    pub summary: PageSummary,
    pub seal: String,
    /// Time of the seal, in seconds since 1970 (UTC).
    pub sealed: u64,
    pub strength_bp: u16,
    pub coherence_bp: u16,
    /// Whether it counts as current, and why (T6).
    pub fresh: bool,
    pub freshness: String,
    pub state_root: String,
    pub created: u64,
    pub total_power: u64,
    /// Power of the seats for which this node votes on seals, and the power that a seal needs.
    pub own_seats: u64,
    pub quorum: u64,
    /// Power of the seats whose nodes are there: this node, and those that were met within the last hour.
    /// Without a daemon or without peers nothing is known of other nodes, and it is the power of the seats that
    /// have one. Below the quorum changes do not become final, and the page's seal time stands still.
    pub hosted: u64,
    pub parameters: Vec<(String, u32)>,
    /// How this copy follows the others (N8).
    pub following: Following,
    /// Seals that the operator chose in forks, lowest height first (T4).
    #[serde(default)]
    pub decided: Vec<Decided>,
    /// The participants. `participants` in the summary is their number.
    pub roster: Vec<Participant>,
}

/// How a page is followed (N8).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Following {
    /// `None` if the page is not stored yet.
    pub name: Option<String>,
    pub page_id: String,
    /// `live`, `every` or `paused`.
    pub pace: String,
    pub every_seconds: Option<u64>,
    /// Limits for the size of the page in bytes and for bytes per second. `None`: no limit.
    pub bytes_max: Option<u64>,
    pub bytes_per_second_max: Option<u64>,
    /// Whether this node announces in the DHT that it has the page.
    #[serde(default)]
    pub announced: bool,
}

impl Following {
    pub(crate) fn pace(&self) -> Pace {
        match PaceKind::parse(&self.pace) {
            Some(PaceKind::Live) => Pace::Live,
            Some(PaceKind::Paused) => Pace::Paused,
            _ => Pace::Every(Duration::from_secs(self.every_seconds.unwrap_or_default())),
        }
    }
}

/// A participant of a page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Participant {
    pub key: String,
    /// The name that it gives itself.
    #[serde(default)]
    pub name: Option<String>,
    pub power: u32,
    /// Its share of the total power, in basis points.
    pub share_bp: u32,
    /// The node that this participant named last.
    pub node: Option<String>,
    /// The node that votes for this seat on the next seal: the one named before, until `node` is sealed.
    #[serde(default)]
    pub voting_node: Option<String>,
    /// Whether that node is there, as for [`PageReport::hosted`]. `None` if that is unknown.
    #[serde(default)]
    pub there: Option<bool>,
    /// When that node was last connected to this one or signed for the page, in seconds since 1970, if that is known.
    #[serde(default)]
    pub last_met: Option<u64>,
    /// Delegates of its ballot power during an absence, with their shares in basis points.
    pub away: Vec<(String, u16)>,
    /// When the absence ends, in seal time.
    pub until: Option<u64>,
    /// Ids of two contradicting statements that it signed, if known (G11).
    pub contradiction: Option<[String; 2]>,
}

/// The answer to `djdns page carry`: the result of importing a bundle.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Carried {
    #[serde(flatten)]
    pub page: PageSummary,
    /// `new`: the page was missing; `newer`: it was extended; `nothing`: the bundle has nothing new; `fork`:
    /// the bundle contradicts the stored page and was not applied.
    pub outcome: String,
    /// Number of statements and seals that are new here.
    pub statements: usize,
    pub seals: usize,
    /// Height of the newest seal in the bundle.
    pub brought: u64,
}

/// The answer to `djdns page choose`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Chosen {
    #[serde(flatten)]
    pub page: PageSummary,
    /// The chosen seal.
    pub at: Decided,
    /// Number of stored seals that were dropped. 0 if the chosen seal was stored here.
    pub gone: u64,
}

/// The answer to `djdns page forget`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Forgotten {
    /// Whether it is a demonstration page, which no bundle can restore (P6).
    pub demonstration: bool,
    pub page_id: String,
    /// Its name, unless the log was too damaged.
    pub name: Option<String>,
    /// The name for which it is still trusted. Names below it do not resolve without the page.
    pub trusted: Option<String>,
    /// Whether pages above still link to it.
    pub linked: bool,
    /// Whether the page was still being fetched.
    #[serde(default)]
    pub unfinished: bool,
}

/// The answer to `djdns page verify`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Verified {
    /// The unacknowledged end that was removed from the log when it was opened, as a sentence.
    pub cut: Option<String>,
    pub page_id: String,
    pub name: String,
    pub full: bool,
    pub entries: usize,
    pub statements: usize,
    /// Checked signatures of statements and seals.
    pub signatures: usize,
    pub seals: usize,
    /// The height from which all statements are stored. 0: since the page was founded. The state below it was
    /// taken over from a peer (N5).
    pub held_from: u64,
    /// Number of checked seal certificates: all, or as many as lead from the founding to the newest seal
    /// (T1).
    pub certificates: usize,
    pub height: u64,
    pub state_root: String,
    pub log_bytes: u64,
    /// For a forked page, a sentence about its two valid histories (T4).
    pub forked: Option<String>,
}

/// The answer to `beacon --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeaconReport {
    pub key: String,
    pub short: String,
    /// `None` if no address is known.
    pub long: Option<String>,
    pub addresses: Vec<String>,
    /// When the long form expires.
    pub expires: Option<u64>,
    /// Whether a running daemon answered.
    pub daemon: bool,
}

/// The answer to `resolve --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Resolution {
    pub name: String,
    #[serde(rename = "type")]
    pub rtype: String,
    pub rcode: String,
    pub answers: Vec<AnswerRow>,
    /// `sealed`, `soft`, `forwarded` or `none`.
    pub status: String,
    /// The forwarding step, if the name is in no page.
    pub forwarded: Option<ForwardedStep>,
    pub fresh: bool,
    pub pages: Vec<PageStep>,
    /// The servers of a delegation.
    pub referral: Vec<String>,
    /// Extended DNS errors as text (RFC 8914).
    pub notes: Vec<String>,
}

/// How a name outside the pages was answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwardedStep {
    /// `override`, `cache`, `forwarded`, `stale` or `failed`.
    pub source: String,
    /// The upstream resolver that answered.
    pub upstream: Option<String>,
    /// Age of the answer in seconds.
    pub age: Option<u32>,
}

/// One record of an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerRow {
    pub name: String,
    #[serde(rename = "type")]
    pub rtype: String,
    pub ttl: u32,
    pub data: String,
}

/// A page on the path from the anchor to a name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageStep {
    pub name: String,
    pub page_id: String,
    pub height: u64,
    pub seal: String,
    pub strength_bp: u16,
    pub coherence_bp: u16,
    /// Why it is stale, or `None` if it is current (T6).
    pub stale: Option<String>,
    /// The lowest height at which two of its seals contradict each other (T4).
    pub forked: Option<u64>,
    /// How the page above, or the anchor, proves this page.
    pub proof: String,
    /// The operation that set the linking or answering entry. `None` if the page was founded with it.
    pub operation: Option<String>,
}

/// The answer to `djdns explain`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Explanation {
    pub name: String,
    /// The page that answers for the name.
    pub page: Option<PageStep>,
    pub owner: Option<String>,
    /// `sealed`, `soft`, `contested` or `none`; `outside` if upstream resolvers are asked.
    pub status: String,
    /// The DNS response code as in [`Resolution::rcode`]. Empty if upstream resolvers are asked.
    pub rcode: String,
    /// The explanation in sentences.
    pub why: Vec<String>,
    /// Operations on the entry, and operations that change who may decide about the page.
    pub operations: Vec<OperationReport>,
}

#[cfg(test)]
impl PageSummary {
    /// A page without anything to report.
    pub fn example(name: &str) -> PageSummary {
        PageSummary {
            name: name.to_owned(),
            page_id: "5f0c".to_owned(),
            participants: 1,
            linked: true,
            ..PageSummary::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The flattened summary must not have a field of the same name.
    #[test]
    fn page_report_round_trip() {
        let summary = PageSummary {
            name: "ct.".to_owned(),
            page_id: "00".to_owned(),
            entries: 1,
            participants: 2,
            open_operations: 3,
            soft_entries: 4,
            linked: true,
            kept: Some(Kept::Way),
            ..PageSummary::default()
        };
        let participant = Participant {
            name: None,
            key: "did:key:z".to_owned(),
            power: 1,
            share_bp: 10_000,
            node: None,
            voting_node: None,
            there: None,
            last_met: None,
            away: vec![],
            until: None,
            contradiction: None,
        };
        let report = PageReport {
            summary,
            seal: "00".to_owned(),
            sealed: 0,
            own_seats: 0,
            quorum: 1,
            hosted: 0,
            strength_bp: 0,
            coherence_bp: 0,
            fresh: true,
            freshness: String::new(),
            state_root: "00".to_owned(),
            created: 0,
            total_power: 1,
            parameters: vec![("track1_bp".to_owned(), 3001)],
            following: Following {
                name: None,
                page_id: String::new(),
                pace: "live".to_owned(),
                every_seconds: None,
                bytes_max: None,
                bytes_per_second_max: None,
                announced: false,
            },
            decided: Vec::new(),
            roster: vec![participant],
        };
        let bytes = rmp_serde::to_vec_named(&report).unwrap();
        let found: PageReport = rmp_serde::from_slice(&bytes).unwrap();
        assert_eq!((found.summary.participants, found.roster.len()), (2, 1));
    }
}
