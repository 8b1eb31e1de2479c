//! Reports on pages and the node. The control socket carries them, the faces render them, and `--json` serialises them.
//!
//! Scripts rely on the serialised names. JSON has ids, keys and names as text, and times as seconds since 1970 (UTC).

pub(crate) mod attested;
pub mod connections;
pub mod day;
pub mod effect;
pub mod history;
pub mod machines;
pub mod peers;
pub(crate) mod people;
pub mod replacement;
pub mod running;
pub(crate) mod votes;

use std::net::SocketAddr;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::serde_text};
use djdns_governance::founding;
use djdns_page::{genesis::Parameters, name::Name};
use djdns_store::Notice;
use djdns_sync::{FollowPolicy, Pace};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use self::peers::Alongside;
pub use self::{
    attested::{CandidateReport, Contradiction, FieldReport, VoiceReport},
    people::RemovalReport,
    votes::{Away, Power},
};
use super::prevalidated;
use crate::{
    freshness::PageFreshness,
    page::{AwaitedSeal, ImportOutcome, PageDamage},
    problem::Problem,
};

/// A number of items on a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PageCount {
    /// The page's name for commands. Where the name leads to another page, this is the first digits of the page's id.
    pub page: String,
    pub count: usize,
}

/// A row of `djdns page list`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PageSummary {
    /// `?.` if the log is too damaged to contain the name.
    #[serde(serialize_with = "serialize_page_name")]
    #[schemars(with = "Name")]
    pub name: Name,
    pub page_id: Id,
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
    #[serde(serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub damaged: Option<PageDamage>,
    pub demonstration: bool,
    /// Whether its content may be outdated (T6).
    pub stale: bool,
    /// The seal that the operator chose and that is missing here (T4).
    #[serde(serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub awaited: Option<AwaitedSeal>,
    /// Its state compared with peers, if a daemon runs and peers follow the page.
    pub alongside: Option<Alongside>,
    /// Why it is stored. `None` if it is damaged.
    pub kept: Option<StorageReason>,
}

impl PageSummary {
    /// The row of a page of which nothing else is known.
    pub fn new(name: Option<Name>, page_id: Id) -> PageSummary {
        PageSummary {
            name: name.unwrap_or_else(unknown_name),
            page_id,
            height: 0,
            entries: 0,
            participants: 0,
            open_operations: 0,
            soft_entries: 0,
            linked: false,
            forked: None,
            damaged: None,
            demonstration: false,
            stale: false,
            awaited: None,
            alongside: None,
            kept: None,
        }
    }

    /// The name, unless the log is too damaged to contain it.
    pub fn known_name(&self) -> Option<&Name> {
        (self.damaged.is_none() || self.name != unknown_name()).then_some(&self.name)
    }

    /// The name for messages.
    pub fn title(&self) -> String {
        self.known_name().map_or_else(|| UNKNOWN_NAME.to_owned(), Name::to_string)
    }

    /// Whether a user of this machine chose the page or takes part in it, so it is not stored only because of queries.
    pub fn is_own(&self) -> bool {
        !self.demonstration && self.kept.is_none_or(StorageReason::is_users_choice)
    }

    pub fn is_too_large(&self) -> bool {
        self.damaged == Some(PageDamage::TooLarge)
    }
}

fn unknown_name() -> Name {
    Name::parse(UNKNOWN_NAME).expect("any octet is a label")
}

/// JSON has an unknown name without a dot.
fn serialize_page_name<S: Serializer>(name: &Name, serializer: S) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() && *name == unknown_name() {
        return serializer.serialize_str(UNKNOWN_NAME);
    }
    name.serialize(serializer)
}

/// Why a page is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StorageReason {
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

impl StorageReason {
    /// Whether a user of this machine chose the page itself, so that it belongs in the user's lists.
    pub fn is_users_choice(self) -> bool {
        matches!(
            self,
            StorageReason::Trusted
                | StorageReason::Used
                | StorageReason::Wished
                | StorageReason::Brought
        )
    }
}

/// Replaces the name of a page whose log is too damaged to contain it.
pub const UNKNOWN_NAME: &str = "?";

/// The answer to `djdns page show` and `djdns page participants`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PageReport {
    #[serde(flatten)]
    pub summary: PageSummary,
    /// The newest seal, and its time.
    pub seal: Id,
    pub sealed: Timestamp,
    pub strength_bp: u16,
    pub coherence_bp: u16,
    /// Whether it counts as current, and why (T6).
    #[serde(rename = "fresh")]
    pub is_fresh: bool,
    #[serde(serialize_with = "serde_text::one")]
    #[schemars(with = "String")]
    pub freshness: PageFreshness,
    pub state_root: Id,
    pub created: Timestamp,
    pub total_power: u64,
    /// The power of the members for whom this node signs seals.
    #[serde(rename = "own_seats")]
    pub own_power: u64,
    /// The power that a seal needs.
    pub quorum: u64,
    /// Power of the seats whose nodes are there: this node, and those that were met within the last hour.
    /// Without a daemon or without peers nothing is known of other nodes, and it is the power of the seats that
    /// have one. Below the quorum changes do not become final, and the page's seal time stands still.
    #[serde(rename = "hosted")]
    pub hosted_power: u64,
    #[serde(serialize_with = "serialize_parameters")]
    #[schemars(with = "Vec<(String, u32)>")]
    pub parameters: Parameters,
    /// How this copy follows the others (N8).
    pub following: FollowReport,
    /// Seals that the operator chose in forks, lowest height first (T4).
    pub decided: Vec<SealChoice>,
    /// All members, or in an excerpt the most powerful members. `participants` in the summary is the number of all.
    pub roster: Vec<Member>,
}

impl PageReport {
    pub fn find_member(&self, key: &PublicKey) -> Option<&Member> {
        self.roster.iter().find(|member| member.key == *key)
    }

    /// The founder and the number of expected friends, while the page is being founded.
    pub fn find_founder(&self) -> Option<(PublicKey, u32)> {
        founding::find_founder(self.roster.iter().map(|member| (member.key, member.power)))
    }

    /// Whether any member has named a node.
    pub fn has_host(&self) -> bool {
        self.roster.iter().any(|member| member.node.is_some())
    }
}

/// JSON has pairs of name and value.
fn serialize_parameters<S: Serializer>(
    parameters: &Parameters,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        return parameters.rows().serialize(serializer);
    }
    parameters.serialize(serializer)
}

/// The seal that the operator chose at a height (T4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SealChoice {
    pub height: u64,
    pub seal: Id,
}

/// How a page is followed (N8).
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FollowReport {
    /// `None` if the page is not stored yet.
    pub name: Option<Name>,
    pub page_id: Id,
    #[serde(flatten, with = "pace_fields")]
    #[schemars(with = "pace_fields::Fields")]
    pub pace: Pace,
    /// Limits for the size of the page in bytes and for bytes per second. `None`: no limit.
    pub bytes_max: Option<u64>,
    pub bytes_per_second_max: Option<u64>,
    /// Whether this node announces in the DHT that it has the page.
    pub announced: bool,
}

impl FollowReport {
    pub fn new(
        name: Option<Name>,
        page_id: Id,
        policy: FollowPolicy,
        announced: bool,
    ) -> FollowReport {
        let FollowPolicy { pace, bytes_max, bytes_per_second_max } = policy;
        FollowReport { name, page_id, pace, bytes_max, bytes_per_second_max, announced }
    }
}

/// A pace as the fields `pace` and `every_seconds`.
mod pace_fields {
    use std::time::Duration;

    use djdns_sync::Pace;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize, schemars::JsonSchema)]
    pub(super) struct Fields {
        pace: Kind,
        every_seconds: Option<u64>,
    }

    #[derive(Serialize, Deserialize, schemars::JsonSchema)]
    #[serde(rename_all = "lowercase")]
    #[schemars(inline)]
    enum Kind {
        Live,
        Every,
        Paused,
    }

    pub(super) fn serialize<S: Serializer>(pace: &Pace, serializer: S) -> Result<S::Ok, S::Error> {
        let (pace, every_seconds) = match pace {
            Pace::Live => (Kind::Live, None),
            Pace::Every(every) => (Kind::Every, Some(every.as_secs())),
            Pace::Paused => (Kind::Paused, None),
        };
        Fields { pace, every_seconds }.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Pace, D::Error> {
        let Fields { pace, every_seconds } = Fields::deserialize(deserializer)?;
        Ok(match pace {
            Kind::Live => Pace::Live,
            Kind::Every => Pace::Every(Duration::from_secs(every_seconds.unwrap_or_default())),
            Kind::Paused => Pace::Paused,
        })
    }
}

/// A member of a page.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    #[serde(deserialize_with = "prevalidated::key")]
    pub key: PublicKey,
    /// The name that the member chose.
    pub name: Option<String>,
    pub power: u32,
    /// The share of the total power, in basis points.
    pub share_bp: u32,
    /// The node that the member named last.
    #[serde(deserialize_with = "prevalidated::optional_key")]
    pub node: Option<PublicKey>,
    /// The node that signs the next seal. It differs from `node` until a change of nodes is final.
    #[serde(rename = "voting_node", deserialize_with = "prevalidated::optional_key")]
    pub sealing_node: Option<PublicKey>,
    /// Whether the sealing node is this node or was seen within the last hour, if that is known.
    #[serde(rename = "there")]
    pub is_node_present: Option<bool>,
    /// When the sealing node was last connected to this node or signed for the page.
    pub last_met: Option<Timestamp>,
    /// Who votes while the member is away, with shares in basis points. A presence may name an invalid key, which is `None`.
    #[serde(rename = "away", serialize_with = "serialize_delegates")]
    #[schemars(with = "Vec<(String, u16)>")]
    pub delegates: Vec<(Option<PublicKey>, u16)>,
    /// When the absence ends, in seal time.
    #[serde(rename = "until")]
    pub away_until: Option<Timestamp>,
    /// Two statements of the member that contradict each other (G11).
    pub contradiction: Option<[Id; 2]>,
}

impl Member {
    /// Whether the member has named this node, or the node still signs for the member.
    pub fn uses_node(&self, node: PublicKey) -> bool {
        self.node == Some(node) || self.sealing_node == Some(node)
    }
}

/// JSON has an empty string for an invalid key.
fn serialize_delegates<S: Serializer>(
    delegates: &[(Option<PublicKey>, u16)],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if !serializer.is_human_readable() {
        return delegates.serialize(serializer);
    }
    serializer.collect_seq(
        delegates.iter().map(|(key, share)| (key.map_or_default(|key| key.to_string()), share)),
    )
}

/// The answer to `djdns page carry`: the result of importing a bundle.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ImportReport {
    #[serde(flatten)]
    pub page: PageSummary,
    pub outcome: ImportOutcome,
    /// Number of statements and seals that are new here.
    pub statements: usize,
    pub seals: usize,
    /// Height of the newest seal in the bundle.
    pub brought: u64,
}

/// The answer to `djdns page choose`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ForkChoiceReport {
    #[serde(flatten)]
    pub page: PageSummary,
    /// The chosen seal.
    pub at: SealChoice,
    /// Number of stored seals that were dropped. 0 if the chosen seal was stored here.
    pub gone: u64,
}

/// The answer to `djdns page forget`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ForgetReport {
    /// Whether it is a demonstration page, which no bundle can restore (P6).
    pub demonstration: bool,
    pub page_id: Id,
    /// Its name, unless the log was too damaged.
    pub name: Option<Name>,
    /// The name for which it is still trusted. Names below it do not resolve without the page.
    pub trusted: Option<Name>,
    /// Whether pages above still link to it.
    pub linked: bool,
    /// Whether the page was still being fetched.
    pub unfinished: bool,
}

/// The answer to `djdns page verify`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct VerifyReport {
    /// The unacknowledged end that was removed from the log when it was opened.
    #[serde(serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub cut: Option<Notice>,
    pub page_id: Id,
    pub name: Name,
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
    pub state_root: Id,
    pub log_bytes: u64,
    /// For a forked page, the problem of its two valid histories (T4).
    #[serde(serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub forked: Option<Box<Problem>>,
}

/// This node's beacon (D1).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BeaconReport {
    pub key: PublicKey,
    pub short: String,
    /// `None` if no address is known.
    pub long: Option<String>,
    #[serde(with = "serde_text::addresses")]
    #[schemars(with = "Vec<String>")]
    pub addresses: Vec<SocketAddr>,
    /// When the long form expires.
    pub expires: Option<Timestamp>,
    /// Whether a running daemon answered.
    pub daemon: bool,
}

#[cfg(test)]
mod tests;
