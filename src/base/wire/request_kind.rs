//! The table of all requests between peers, by their tags.
//!
//! A request is the array `[tag, body]`. A tag never changes, and the retired tags 3, 20 and 37 are not used again.
//! A new request takes a row here and in `protocol.md`.

/// The part of the protocol that a request belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Pages, petitions and the rounds of seals: `sync::message` (N3 to N5, N21, G13, S9).
    Sync,
    /// Pieces of files: `content::message` and `content::claims` (C3).
    Content,
    /// `sync::introduction` (N9).
    Introduction,
    /// `discovery::dht::message` (D3).
    DhtNodes,
    /// `sync::membership` (N10).
    Membership,
    /// `agents::exchange` (A3).
    Agents,
    /// `peers::reachability` (D9).
    Probe,
    /// `network::relay` (N11). The network answers it itself.
    Relay,
    /// `sync::last_heard` (S8).
    LastHeard,
    /// `sync::petition_stages` (G13).
    PetitionStages,
    /// `sync::parent_report` (N15).
    ParentReport,
    /// `sync::endorsements` (G17).
    Endorsements,
    /// `sync::small_page` (N16).
    SmallPage,
    /// `peers::web::exchange` (N17).
    WebAddresses,
    /// `sync::proofs` (T9, N18).
    Proofs,
    /// `sync::dialling` (N19).
    Report,
    /// `sync::ladder` (N20).
    Ladder,
}

/// MessagePack's header of an array with two elements.
const PAIR_HEADER: u8 = 0x92;

impl RequestKind {
    /// The kind of an encoded request. `None` if its tag is unknown.
    pub fn from_request(request: &[u8]) -> Option<RequestKind> {
        let [PAIR_HEADER, tag, ..] = request else { return None };

        Some(match tag {
            1 | 2 | 4..=13 | 46 => RequestKind::Sync,
            14..=16 | 43 | 48 => RequestKind::Content,
            17 | 18 => RequestKind::Introduction,
            19 => RequestKind::DhtNodes,
            47 => RequestKind::Membership,
            21..=24 => RequestKind::Agents,
            25 => RequestKind::Probe,
            26 => RequestKind::Relay,
            31 => RequestKind::LastHeard,
            32 => RequestKind::PetitionStages,
            33 => RequestKind::ParentReport,
            34 => RequestKind::Endorsements,
            35 => RequestKind::SmallPage,
            36 => RequestKind::WebAddresses,
            38..=41 => RequestKind::Proofs,
            42 => RequestKind::Report,
            44 | 45 => RequestKind::Ladder,
            _ => return None,
        })
    }

    /// Whether an encoded request is for the bytes of a file, which all other traffic may overtake.
    pub fn is_for_file_bytes(request: &[u8]) -> bool {
        matches!(request, [PAIR_HEADER, 15 | 48, ..])
    }

    /// Whether an encoded request is of this kind.
    pub fn matches(self, request: &[u8]) -> bool {
        RequestKind::from_request(request) == Some(self)
    }
}
