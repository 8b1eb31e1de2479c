//! Messages between peers: notices, requests and their answers (N3 to N6, D5).
//!
//! Each message is a tagged array in the encoding of P1, with limits on bytes and rows. Notices are short and tell the
//! standing of a node. All other data travels in answers. Statements, seals, proofs, trie parts and beacons are opaque
//! bytes here, parsed by their own modules.

use std::net::SocketAddr;

use djdns_base::{id::Id, limits::*, util::octets};
use djdns_beacon::limits::*;
use djdns_governance::{limits::*, rounds::messages::RoundMessages};
use djdns_page::{
    codec,
    codec::{CodecRefusal, tagged},
    entry::Rdata,
    limits::*,
    trie::Path,
};
use serde::{Deserialize, Serialize};

use super::delta_codec::{self, Common, PackRefusal};
use crate::limits::*;

/// The version of the protocol that a node speaks.
pub const VERSION: u32 = 1;

/// Why a message is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MessageRefusal {
    #[error("invalid message encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("a list in the peer's message has {rows} entries. The limit is {max}")]
    TooManyRows { rows: usize, max: usize },
    #[error("the peer's message has an empty list")]
    NoRows,
    #[error("a list in the peer's message is not sorted, or has an entry twice")]
    NotSorted,
    #[error("a masked row of the peer has the wrong length")]
    RowLength,
    #[error("an address of {0} octets is neither IPv4 nor IPv6")]
    Address(usize),
    #[error("the program name has {0} bytes. The limit is {PROGRAM_BYTES_MAX}")]
    Program(usize),
    #[error("invalid response: {0}")]
    Packed(#[from] PackRefusal),
    #[error("the peer's response refers to batches of proposals that were not in the request")]
    Uncommon,
    #[error("the peer's response has {found} items, but only {asked} were requested")]
    TooManyItems { found: usize, asked: usize },
}

/// The standing of a node on a page: its newest seal and its open set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Standing {
    pub page: Id,
    pub height: u64,
    /// The id of its newest seal; at height 0 the page id.
    pub seal: Id,
    /// The root of its open set (N3).
    pub open: Id,
}

/// An address in a message: the octets of the IP address, and the port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    pub ip: Rdata,
    pub port: u16,
}

/// The greeting of a node, its first notice on a connection. It is repeated without the beacon from time to time, for
/// the comparison of clocks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// [`VERSION`].
    pub version: u32,
    /// The name and version of the program, at most [`PROGRAM_BYTES_MAX`] bytes.
    pub program: String,
    /// Its clock, in seconds since 1970 (UTC).
    pub time: u64,
    /// Its signed beacon; none: it has none, or has sent it before.
    pub beacon: Vec<Rdata>,
    /// The address of the receiver, as the sender sees it.
    pub seen_as: Address,
}

/// The standings of a node on pages that it holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follow {
    /// Whether it wants news of these pages.
    pub live: bool,
    /// Sorted by page; at most [`FOLLOW_ROWS_MAX`].
    pub standings: Vec<Standing>,
}

/// The first octets of a masked row. They are few, so that they do not identify a page.
pub(super) type Selector = [u8; 2];

/// The octets of a masked row without a body: the selector and the authentication tag.
pub(super) const BARE_ROW_BYTES: usize = size_of::<Selector>() + 16;
/// The octets of a masked row with a height, a seal and the root of an open set.
pub(super) const STANDING_ROW_BYTES: usize = BARE_ROW_BYTES + 8 + 2 * size_of::<Id>();

/// The masked rows of one message, each for another page (N21).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaskedRows {
    /// The sender never uses it twice.
    pub nonce: u64,
    pub rows: Vec<Rdata>,
}

/// A [`Follow`] that only a node with the ids of its pages can read (N21).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaskedFollow {
    pub live: bool,
    /// At most [`FOLLOW_ROWS_MAX`].
    pub standings: MaskedRows,
}

/// New statements of a page, with the standing that includes them. A receiver that has them all and still stands
/// elsewhere knows that it lacks more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct News {
    pub standing: Standing,
    /// Ids of the open set, sorted; at most [`NEWS_IDS_MAX`].
    pub ids: Vec<Id>,
}

tagged! {
    /// A message without an answer.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Notice {
        1 => Hello(Hello),
        2 => Follow(Follow),
/// Pages that the node holds no longer, sorted.
        3 => Leave(Vec<Id>),
        4 => News(News),
        5 => MaskedFollow(MaskedFollow),
    }
}

/// A request for the certificates from a height to the newest seal (T1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificatesRequest {
    pub page: Id,
    pub height: u64,
}

/// A request for the next seals above a height.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealsRequest {
    pub page: Id,
    pub height: u64,
    /// Whether the statements that they list are wanted as well, as far as they fit: the requester has none of them.
    pub whole: bool,
    /// Open batches that the requester has. The answer is compressed against their lists. Sorted; at most
    /// [`SEALS_BATCHES_MAX`]. [`Id::ZERO`] among them is none: the requester reads certificates that leave out seats
    /// (S1). Nor is the id of its newest seal: it reads answers that build on that seal (N4).
    pub batches: Vec<Id>,
}

/// A request for parts of a trie. Each is named by its hash, so that a node whose trie differs elsewhere can send it as
/// well.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parts {
    pub page: Id,
    /// Sorted by path; at most [`SUBTREES_ROWS_MAX`].
    pub parts: Vec<Part>,
}

/// A part of a trie.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub path: Path,
    /// The hash of the subtree there.
    pub hash: Id,
    /// The maximum size of the part. 0: one level of the subtree.
    pub bytes_max: u32,
}

/// A request for the window of a seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowRequest {
    pub page: Id,
    pub seal: Id,
}

/// A request for statements by their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementsRequest {
    pub page: Id,
    /// Sorted; at most [`STATEMENTS_IDS_MAX`]. [`Id::ZERO`] among them is none: a seal lists the others, so operations
    /// may come without their signatures (S1).
    pub ids: Vec<Id>,
}

/// A request for the state of a petition (G13).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PetitionStateRequest {
    pub page: Id,
    pub petition: Id,
}

tagged! {
    /// A message with an answer.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Request {
/// Standings on these pages, sorted. The answer is `[standing]`, for pages that the node holds.
        1 => Standings(Vec<Id>),
/// The genesis of a page: none or one.
        2 => Genesis(Id),
/// [`djdns_governance::chain::ChainProof`]s, each starting at the end of the last one. It is never sent as it is, but
        /// as a [`LadderRequest`](super::ladder::LadderRequest).
        3 => Chain(CertificatesRequest),
/// Parts of the sealed state: for each row the part, or nothing if the node does not have it. As many rows as
        /// fit.
        4 => Subtrees(Parts),
        /// The seals that operations may name, up to this one: none or one.
        5 => Window(WindowRequest),
/// The records of the next seals above a height, in order, as many as fit: an octet with a bit for each of the
        /// named batches that the node has too, and the [packed](super::delta_codec) records.
        6 => Seals(SealsRequest),
/// Statements and seals that the node has, as many as fit, and the operations of each batch among them;
        /// [packed](super::delta_codec).
        7 => Statements(StatementsRequest),
        /// Parts of the open set: an [`OpenAnswer`].
        8 => Open(Parts),
/// Beacons of nodes that hold a page (D5).
        9 => Peers(Id),
/// Records of seals that prove forks (T4).
        10 => Forks(Id),
        /// A petition in its envelope (G13): a [`PetitionAnswer`].
        11 => Petition(Rdata),
/// The state of a petition: a [`PetitionAnswer`].
        12 => Fate(PetitionStateRequest),
/// The node's messages about the next seal of a page (S3). The answer is the same of the peer: none or one.
        13 => Rounds(RoundMessages),
        /// [`Request::Standings`] for a node that may not know the pages (N21).
        46 => MaskedStandings(MaskedRows),
    }
}

/// Parts of an open set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenAnswer {
    /// The current root of the set, to which the parts belong. It may differ from the requested one.
    pub root: Id,
    /// One for each row, or nothing. As many rows as fit.
    pub parts: Vec<Rdata>,
}

tagged! {
    /// The state of a petition, as a host reports it.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum PetitionAnswer {
/// It waits for a decision since this time, in seconds since 1970.
        1 => Waiting(u64),
/// An operation with the requested change was proposed.
        2 => TakenUp(Id),
/// A participant refused it, with this signed refusal.
        3 => Refused(Rdata),
/// It expired without a decision. It was received at this time.
        4 => Expired(u64),
/// The host does not know this petition.
        5 => Unknown(Id),
/// The host does not accept it, for this reason.
        6 => NotTaken(String),
    }
}

impl Address {
    /// Converts an address. IPv4-mapped IPv6 becomes IPv4.
    pub fn of(address: SocketAddr) -> Address {
        let ip = octets::from_ip(address.ip().to_canonical());
        Address { ip: Rdata(ip.into()), port: address.port() }
    }

    /// The address; none if the number of octets is wrong, which [`Notice::decode`] refuses.
    pub fn read(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(octets::to_ip(&self.ip.0)?, self.port))
    }
}

impl StatementsRequest {
    /// Whether the requester takes covered operations.
    pub(crate) fn is_for_seal(&self) -> bool {
        self.ids.first() == Some(&Id::ZERO)
    }
}

impl SealsRequest {
    /// The page and the height.
    pub fn above(&self) -> CertificatesRequest {
        CertificatesRequest { page: self.page, height: self.height }
    }
}

impl From<CertificatesRequest> for SealsRequest {
    /// A request for the seals alone, without batches.
    fn from(above: CertificatesRequest) -> SealsRequest {
        SealsRequest { page: above.page, height: above.height, whole: false, batches: Vec::new() }
    }
}

impl Notice {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a notice of at most [`NOTICE_BYTES_MAX`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn decode(bytes: &[u8]) -> Result<Notice, MessageRefusal> {
        let notice = codec::decode(bytes, NOTICE_BYTES_MAX)?;
        match &notice {
            Notice::Hello(hello) => check_hello(hello)?,
            Notice::Follow(follow) => check_standings(&follow.standings, FOLLOW_ROWS_MAX)?,
            Notice::MaskedFollow(follow) => check_masks(&follow.standings, STANDING_ROW_BYTES)?,
            Notice::Leave(pages) => check_rows(pages, FOLLOW_ROWS_MAX)?,
            // Without ids: only the standing changed.
            Notice::News(news) if news.ids.is_empty() => {}
            Notice::News(news) => check_rows(&news.ids, NEWS_IDS_MAX)?,
        }
        Ok(notice)
    }
}

impl Request {
    /// The page of an encoded [`Request::Peers`]. Longer requests are not decoded.
    pub fn peek_peers_request_page(bytes: &[u8]) -> Option<Id> {
        if bytes.len() > 2 * size_of::<Id>() {
            return None;
        }
        match Request::decode(bytes) {
            Ok(Request::Peers(page)) => Some(page),
            _ => None,
        }
    }

    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a request of at most [`REQUEST_BYTES_MAX`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn decode(bytes: &[u8]) -> Result<Request, MessageRefusal> {
        let request = codec::decode(bytes, REQUEST_BYTES_MAX)?;
        match &request {
            Request::Standings(pages) => check_rows(pages, FOLLOW_ROWS_MAX)?,
            Request::MaskedStandings(pages) => check_masks(pages, BARE_ROW_BYTES)?,
            Request::Statements(named) => check_rows(&named.ids, STATEMENTS_IDS_MAX)?,
            Request::Seals(next) if next.batches.is_empty() => {}
            Request::Seals(next) => check_rows(&next.batches, SEALS_BATCHES_MAX)?,
            Request::Subtrees(parts) | Request::Open(parts) => check_parts(parts)?,
            _ => {}
        }
        Ok(request)
    }

    /// The page of the request; none if it has several, or only one inside an envelope.
    pub fn page(&self) -> Option<Id> {
        match self {
            Request::Standings(_) | Request::MaskedStandings(_) | Request::Petition(_) => None,
            Request::Genesis(page) | Request::Peers(page) | Request::Forks(page) => Some(*page),
            Request::Chain(above) => Some(above.page),
            Request::Seals(next) => Some(next.page),
            Request::Subtrees(parts) | Request::Open(parts) => Some(parts.page),
            Request::Window(at) => Some(at.page),
            Request::Statements(named) => Some(named.page),
            Request::Fate(fate) => Some(fate.page),
            Request::Rounds(messages) => Some(messages.place.page),
        }
    }

    /// The maximum size of the answer. A larger one violates the protocol.
    pub fn answer_bytes_max(&self) -> usize {
        match self {
            Request::Standings(pages) => 16 + pages.len() * STANDING_BYTES_MAX,
            Request::MaskedStandings(pages) => 16 + pages.rows.len() * STANDING_BYTES_MAX,
            Request::Genesis(_) => GENESIS_BYTES_MAX + 16,
            Request::Chain(_) => CHAIN_PROOF_BYTES_MAX + 16,
            Request::Window(_) => WINDOW_BYTES_MAX + SEAL_BYTES_MAX + 16,
            Request::Seals(_) | Request::Forks(_) => SEAL_BYTES_MAX + 1024,
            Request::Subtrees(_) | Request::Statements(_) | Request::Rounds(_) => ANSWER_BYTES_MAX,
            Request::Open(_) => OPEN_ANSWER_BYTES_MAX,
            Request::Peers(_) => 16 + PEERS_ANSWER_MAX * (BEACON_BYTES_MAX + 8),
            Request::Petition(_) | Request::Fate(_) => PETITION_ANSWER_BYTES_MAX,
        }
    }

    /// The maximum number of items in the answer, if that is a list.
    pub fn answer_items_max(&self) -> usize {
        match self {
            Request::Standings(pages) => pages.len(),
            Request::MaskedStandings(pages) => pages.rows.len(),
            Request::Chain(_) => LADDER_RUNGS_MAX,
            Request::Subtrees(parts) | Request::Open(parts) => parts.parts.len(),
            Request::Seals(next) if next.whole || !next.batches.is_empty() => {
                SEALS_REPLAYED_MAX + BATCH_ROWS_MAX
            }
            Request::Seals(_) => SEALS_REPLAYED_MAX,
            Request::Statements(named) => named.ids.len() + BATCH_ROWS_MAX,
            Request::Peers(_) => PEERS_ANSWER_MAX,
            Request::Forks(_) => FORKS_KEPT_MAX + 1,
            Request::Genesis(_)
            | Request::Window(_)
            | Request::Petition(_)
            | Request::Fate(_)
            | Request::Rounds(_) => 1,
        }
    }

    /// Reads an answer that is a list of bytes.
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn read_items(&self, answer: &[u8]) -> Result<Vec<Rdata>, MessageRefusal> {
        let items: Vec<Rdata> = codec::decode(answer, self.answer_bytes_max())?;
        self.check_item_count(items.len())?;
        Ok(items)
    }

    /// Reads an answer that is a packed list. `common` returns the shared context, for the batches whose bits are set.
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn read_packed(
        &self,
        answer: &[u8],
        common: impl FnOnce(u8) -> Option<Common>,
    ) -> Result<Vec<Rdata>, MessageRefusal> {
        let (bits, packed) = match self {
            Request::Seals(_) => answer.split_first().map_or((0, answer), |(bits, p)| (*bits, p)),
            _ => (0, answer),
        };
        let common = common(bits).ok_or(MessageRefusal::Uncommon)?;
        let bytes_max = self.answer_bytes_max();
        let items_max = self.answer_items_max();
        let items = delta_codec::unpack(packed, common, bytes_max, items_max)?;
        Ok(items.into_iter().map(|item| Rdata(item.into())).collect())
    }

    /// Reads the answer to [`Request::Standings`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn read_standings(&self, answer: &[u8]) -> Result<Vec<Standing>, MessageRefusal> {
        let standings: Vec<Standing> = codec::decode(answer, self.answer_bytes_max())?;
        self.check_item_count(standings.len())?;
        if !standings.is_empty() {
            check_standings(&standings, FOLLOW_ROWS_MAX)?;
        }
        Ok(standings)
    }

    /// Reads the answer to [`Request::Open`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn read_open(&self, answer: &[u8]) -> Result<OpenAnswer, MessageRefusal> {
        let open: OpenAnswer = codec::decode(answer, self.answer_bytes_max())?;
        self.check_item_count(open.parts.len())?;
        Ok(open)
    }

    /// Reads the answer to [`Request::Petition`] or [`Request::Fate`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub fn read_petition(&self, answer: &[u8]) -> Result<PetitionAnswer, MessageRefusal> {
        Ok(codec::decode(answer, self.answer_bytes_max())?)
    }

    /// Reads the answer to [`Request::Rounds`].
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub(crate) fn read_rounds(
        &self,
        answer: &[u8],
    ) -> Result<Option<RoundMessages>, MessageRefusal> {
        let mut messages: Vec<RoundMessages> = codec::decode(answer, self.answer_bytes_max())?;
        self.check_item_count(messages.len())?;
        Ok(messages.pop())
    }

    fn check_item_count(&self, found: usize) -> Result<(), MessageRefusal> {
        match self.answer_items_max() {
            asked if found > asked => Err(MessageRefusal::TooManyItems { found, asked }),
            _ => Ok(()),
        }
    }
}

/// An answer that is a list, of as many items as fit into `bytes_max`, but at least the first.
pub fn write_items(items: impl IntoIterator<Item = Vec<u8>>, bytes_max: usize) -> Vec<u8> {
    let mut free_bytes = bytes_max.saturating_sub(LIST_OVERHEAD_BYTES);
    let mut taken: Vec<Rdata> = Vec::new();
    for item in items {
        let bytes = item.len() + ITEM_OVERHEAD_BYTES;
        if bytes > free_bytes && !taken.is_empty() {
            break;
        }
        free_bytes = free_bytes.saturating_sub(bytes);
        taken.push(Rdata(item.into()));
    }
    codec::encode(&taken)
}

/// The maximum overhead of an array, and of each `bin` in it.
const LIST_OVERHEAD_BYTES: usize = 5;
const ITEM_OVERHEAD_BYTES: usize = 5;

fn check_hello(hello: &Hello) -> Result<(), MessageRefusal> {
    if hello.program.len() > PROGRAM_BYTES_MAX {
        return Err(MessageRefusal::Program(hello.program.len()));
    }
    if hello.beacon.len() > 1 {
        return Err(MessageRefusal::TooManyRows { rows: hello.beacon.len(), max: 1 });
    }
    match hello.seen_as.read() {
        Some(_) => Ok(()),
        None => Err(MessageRefusal::Address(hello.seen_as.ip.0.len())),
    }
}

fn check_standings(standings: &[Standing], max: usize) -> Result<(), MessageRefusal> {
    let pages: Vec<Id> = standings.iter().map(|standing| standing.page).collect();
    check_rows(&pages, max)
}

fn check_parts(parts: &Parts) -> Result<(), MessageRefusal> {
    let paths: Vec<&Path> = parts.parts.iter().map(|part| &part.path).collect();
    check_rows(&paths, SUBTREES_ROWS_MAX)
}

fn check_masks(masked: &MaskedRows, row_bytes: usize) -> Result<(), MessageRefusal> {
    check_row_count(masked.rows.len(), FOLLOW_ROWS_MAX)?;
    if masked.rows.iter().any(|row| row.0.len() != row_bytes) {
        return Err(MessageRefusal::RowLength);
    }
    Ok(())
}

fn check_row_count(rows: usize, max: usize) -> Result<(), MessageRefusal> {
    match rows {
        0 => Err(MessageRefusal::NoRows),
        _ if rows > max => Err(MessageRefusal::TooManyRows { rows, max }),
        _ => Ok(()),
    }
}

fn check_rows<T: Ord>(rows: &[T], max: usize) -> Result<(), MessageRefusal> {
    check_row_count(rows.len(), max)?;
    if !rows.is_sorted_by(|a, b| a < b) {
        return Err(MessageRefusal::NotSorted);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
