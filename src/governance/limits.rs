//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{CHAIN_PROOF_BYTES_MAX, DAY, KIB, MIB};

/// Bytes of one operation, without its envelope (P5). An entry that fills it can only be an initial
/// one.
pub const OPERATION_BYTES_MAX: usize = 64 * KIB;
/// Operations and batches one ballot may name (P5).
pub const BALLOT_ROWS_MAX: usize = 256;
/// Bytes of one ballot, without its envelope: 256 rows of 36 bytes and a reason.
pub const BALLOT_BYTES_MAX: usize = 16 * KIB;
/// Bytes of the reason in a ballot or a refusal, and of the message in a petition, with their marks (choice: a short paragraph).
pub const REASON_BYTES_MAX: usize = 1000;
/// Bytes that a person may type as a reason or a message (choice: the rest has room for a citation and all other marks).
pub const WORDS_BYTES_MAX: usize = 700;
/// Operations one batch may name (G5b).
pub const BATCH_ROWS_MAX: usize = 65_536;
/// Bytes of one signed batch, and so of any statement: 65536 ids of 34 bytes and the envelope.
pub const BATCH_BYTES_MAX: usize = 3 * MIB;
/// Batches of one author on a page at a time (choice: a year of weekly ones).
pub const BATCH_SLOTS: u32 = 64;
/// Ballots of one voter that wait for unknown operations (choice).
pub(crate) const WAITING_BALLOTS_PER_VOTER_MAX: usize = 256;
/// All of a participant's power, in basis points.
pub const BASIS_POINTS: u16 = 10_000;
/// Bytes of one presence, without its envelope: 16 rows of 38 bytes, 8 beacons and the rest.
pub const PRESENCE_BYTES_MAX: usize = 4 * KIB;
/// Characters of the name that a participant gives itself (choice: the first and the last name of most people).
pub const PERSON_NAME_CHARS_MAX: usize = 40;
/// Beacons in one presence (choice: as in a PAGE record).
pub const PRESENCE_BEACONS_MAX: usize = 8;
/// Ratified changes of one entry, each based on the one before, that wait for a seal (P5).
pub const SOFT_CHAIN_MAX: usize = 64;

/// Bytes of the statements that one seal applies (P5, choice).
pub(crate) const SEAL_STATEMENTS_BYTES_MAX: usize = 64 * MIB;
/// Bytes of one stored seal: the ids it applies, and its certificate with up to a million seats of 34
/// bytes.
pub const SEAL_BYTES_MAX: usize = 56 * MIB;
/// Undecided seals of one page that contradict the ones held here, kept as evidence; and as many of
/// each height that the operator decided (choice: one is proof enough).
pub const FORKS_KEPT_MAX: usize = 8;
/// A decision between two seals, encoded: two heights and two ids with a margin.
pub(crate) const DECISION_BYTES_MAX: usize = 128;
/// How far a seal's time may be ahead of a voter's clock (S4).
pub const SEAL_AHEAD: Duration = Duration::from_secs(600);
/// The longest gap in a node's clock that is believed without confirmation (S6, choice: a machine
/// that is off overnight, and the longest `seal_interval`).
pub const SEAL_CLOCK_GAP_MAX: Duration = Duration::from_hours(24);

// Attestations and freshness.
/// Bytes of one attestation, without its envelope: two ids of 34 bytes and two numbers of 9.
pub const ATTESTATION_BYTES_MAX: usize = 128;
/// How long an attestation is valid (T6, choice: a node that attests four times a day may miss
/// two).
pub const ATTESTATION_LIFE: Duration = Duration::from_hours(24);
/// Age at which a node renews its attestation of the newest seal (T6, choice).
pub const ATTESTATION_RENEWED_AFTER: Duration = Duration::from_hours(6);
/// How far ahead of this machine's clock an attestation may be dated; it is held until it is due
/// (T7).
pub(crate) const ATTESTATION_AHEAD_MAX: Duration = Duration::from_secs(3600);

/// Bytes of a signed envelope without its body: kind, page id, signature and the heads of each.
pub const ENVELOPE_BYTES: usize = 128;
/// Bytes of one petition, without its envelope (G13, choice: a petition asks for a few records).
pub const PETITION_BYTES_MAX: usize = 16 * KIB;
/// Bytes of one refusal of a petition, without its envelope: two ids and a reason.
pub const REFUSAL_BYTES_MAX: usize = 2 * KIB;
/// Requests of one key that wait on one page at a time (G13, choice: their author gets answers
/// before sending more).
pub const PETITIONS_PER_KEY_MAX: usize = 4;
/// Places that one address (for IPv6: one /64, as a customer gets) may take in an inbox, however few are
/// free (G13, choice: a household behind one address).
pub const PETITIONS_PER_ADDRESS_MAX: usize = 16;
/// Petitions of strangers in the inbox of one page, including decided and expired ones (G13, choice: more than
/// moderators read in 14 days).
pub const PETITIONS_MAX: usize = 2000;
/// The further petitions in an inbox by which owners ask about their own names, and one owner's waiting petitions (G13,
/// choice: four requests of the greatest size).
pub(crate) const OWNERS_PETITIONS_MAX: usize = 1000;
pub(crate) const PETITIONS_PER_OWNER_MAX: usize = 64;
/// Bytes of a waiting petition that take one place (G13, choice: the waiting petitions to a page then take 24 MiB at most).
pub(crate) const PETITION_SLOT_BYTES: usize = 8 * KIB;
/// How long a petition waits after its arrival, by the node's own clock (G13).
pub const PETITION_LIFE: Duration = Duration::from_hours(14 * 24);
/// How far ahead of the node's clock a petition may be dated: one hour, as for attestations (T7).
pub const PETITION_AHEAD_MAX: Duration = Duration::from_secs(3600);

/// How long an operation stays open after its base, in seal time: 30 days (G10, choice).
pub const OPERATION_LIFE: Duration = Duration::from_hours(30 * 24);
/// Ended operations of a page with outcomes in memory (choice: a registrar's largest change); older
/// ones are in the log.
pub(crate) const CLOSED_KEPT_MAX: usize = 131_072;
/// Used slots under older seals that one page remembers (choice: a day's changes while a seal dated
/// ahead is held; 0.5 MB).
pub(crate) const USED_SLOTS_KEPT_MAX: usize = 4096;
/// Units of one power, so that small powers split fairly (G7).
pub const POWER_UNITS: u128 = 1_000_000;
/// Rows by which one participant lends its power (P5, G6).
pub const LENDING_ROWS_MAX: usize = 16;
/// Hops of lent power, cycles included, before it abstains (G7).
pub const LENDING_HOPS_MAX: usize = 8;

/// Participants whose seats are fetched under a seal (choice: at some 3 KB each, less than a megabyte).
pub(crate) const LIGHT_SEATS_MAX: usize = 256;

// Rounds of consensus (S3).

/// How long a node waits for a proposal, and for the last votes once a quorum has voted (choice: the
/// statements that a seal lists may have to be fetched first).
pub(crate) const ROUND_PROPOSE_TIME: Duration = Duration::from_secs(3);
pub(crate) const ROUND_VOTE_TIME: Duration = Duration::from_secs(1);
/// By how much each round is longer than the one before, up to a limit (choice).
pub(crate) const ROUND_EXTRA: Duration = Duration::from_millis(500);
pub(crate) const ROUND_TIME_MAX: Duration = Duration::from_secs(60);
/// Seals for which the votes of one node count in one step (choice: an honest node votes for one).
pub(crate) const ROUND_VOTES_MAX: usize = 4;
/// Rounds below the present one whose votes are kept (choice: those that slow nodes are in).
pub(crate) const ROUNDS_KEPT: u32 = 3;

/// Proofs in a chain of certificates (choice): a page that replaces its participants once a week
/// can be proved from its genesis for eighty years.
pub const LADDER_RUNGS_MAX: usize = 4096;
/// The newest of them, which a later one can still make unnecessary (choice): participants rarely
/// return.
pub(crate) const LADDER_OPEN_RUNGS: usize = 4;
/// Rosters between two of them that are distinguished (choice): when there are more, the lowest are
/// merged.
pub(crate) const LADDER_ORDERS_MAX: usize = 8;
/// Seals in the window of a snapshot: as many as operations may be based on, one a minute for 30
/// days.
pub(crate) const WINDOW_SEALS_MAX: usize = 43_201;
/// Bytes of a window, seals and orders together (choice): half a million operations in 30 days.
pub const WINDOW_BYTES_MAX: usize = 64 * MIB;
/// Changes of a page's participants and parameters in a window: all of 30 days, and those back to
/// the last change of the parameters (choice).
pub(crate) const WINDOW_ORDERS_MAX: usize = 65_536;
/// Bytes of a snapshot's proofs and window together (choice): each at its largest.
pub const PASSAGE_BYTES_MAX: usize = CHAIN_PROOF_BYTES_MAX + WINDOW_BYTES_MAX + SEAL_BYTES_MAX;

/// Seats that a certificate lists; with more, it leaves out those that presences show (S1, choice: 34 kB).
pub const SEATS_LISTED_MAX: usize = 1000;
/// Seals that are replayed one by one; a page that is further behind fetches the state instead
/// (choice: an hour of a busy page).
pub const SEALS_REPLAYED_MAX: usize = 64;
/// Refused statements of one participant that wait for one that they contradict (choice: 512 KiB of
/// operations).
pub(crate) const UNCOUNTED_MAX: usize = 8;
/// Operations and batches with ballots that are searched for contradictions of a ballot that is not
/// its voter's newest (choice: a tenth of a millisecond; when there are more, only the ballot's own
/// rows and its voter's newest ballot are compared).
pub(crate) const EVIDENCE_ROWS_MAX: usize = 1024;
pub const DUE_PER_PEER_MAX: usize = 1024;

/// Time after which a participant's node counts as lost, if it was not met (choice: longer than most laptops stay off).
pub const NODE_LOST_AFTER: Duration = Duration::from_hours(7 * 24);

/// Members above which a page lists only the members who carry the most power (choice: beyond a club, eight names are a sample).
pub const LARGE_PAGE_MEMBERS: usize = 200;

/// How long a step of the first round waits while no quorum is online (choice: longer than the pause between two
/// meetings of laptops; `djdns simulate --laptops` shows the effect).
pub const ROUND_NO_QUORUM_TIMEOUT: Duration = DAY.saturating_mul(7);
/// By how much each round waits longer than the round before, up to a limit (choice).
pub(crate) const ROUND_NO_QUORUM_INCREMENT: Duration = DAY;
pub(crate) const ROUND_NO_QUORUM_TIMEOUT_MAX: Duration = DAY.saturating_mul(21);
/// How much longer a node waits for the proposer of a large page, for each open statement (choice: twice the time in which a
/// slow processor applies a presence).
pub(crate) const ROUND_TIMEOUT_PER_STATEMENT: Duration = Duration::from_micros(300);
/// How long a node waits for a proposer that is most likely off (choice).
pub(crate) const ROUND_ABSENT_PROPOSER_TIMEOUT: Duration = Duration::from_millis(250);
/// How long a node without a quorum waits for statements that would make it agree with a proposal (choice: shorter
/// than a brief meeting).
pub(crate) const ROUND_DISPUTE_TIMEOUT: Duration = Duration::from_secs(10);
/// Earlier rounds in which a node looks for a turn that the proposer has missed (choice).
pub(crate) const ROUNDS_MISSED_CHECKED: u32 = 16;

/// The age of the newest seal from which an author causes a new seal before she proposes (choice: one day of her thirty).
pub const BASE_SEAL_AGE_MAX: Duration = Duration::from_hours(24);

/// The newest seals whose recent operations are kept from expiring (choice: a batch of 64 newcomers takes a seal for each addition
/// and each presence, and as many seals remain for other changes).
pub(crate) const RECENT_SEALS: usize = 256;

/// Proposed seals and their statements that a node stores of an open height (choice: eight of the largest that fit
/// into a response).
pub(crate) const RELAYED_PROPOSAL_BYTES_MAX: usize = 16 * MIB;
/// Votes that a node stores of an open height (choice: 4 MiB).
pub(crate) const RELAYED_VOTES_MAX: usize = 30_000;

/// How long a node without peers runs before it calls other nodes lost (choice: every way to find them was tried).
pub const LAST_SEEN_UPTIME_MIN: Duration = Duration::from_secs(600);

/// The size of an incremental bundle (S10, choice: half a message of the control socket).
pub const INCREMENTAL_BUNDLE_BYTES_MAX: usize = 32 * MIB;
/// For how long after reading an incremental bundle a node may sign when it writes the next one (choice: a member may take
/// the evening to vote).
pub(crate) const FILE_VISIT_SIGNING_WINDOW: Duration = DAY;
/// The machines whose last visits a file lists (choice: 42 bytes each, and more than one stick visits).
pub(crate) const FILE_VISITS_MAX: usize = 64;
/// The machines that are named for the next visit (choice: one line).
pub(crate) const ROUTE_STOPS_MAX: usize = 6;
/// The rounds that a file may end without a pause (choice: a bound on the work for one file).
pub(crate) const ROUNDS_ENDED_BY_FILE_MAX: u32 = 48;

/// The statements that a proposer lists in one seal (S4): their ids have to fit into one response, beside the votes.
pub const SEAL_IDS_MAX: usize = 120_000;
/// The bytes of an id or a key in a list.
pub const LISTED_ID_BYTES: usize = 34;

/// The bytes of a ladder up to which it is sent whole in the encoding of T1 (N20, choice: the proofs of a club).
pub const PLAIN_LADDER_BYTES_MAX: usize = 32 * 1024;
/// The seats that all proofs of a ladder may show together (N20, choice: forty proofs with 100,000 participants).
pub(crate) const LADDER_SEATS_MAX: usize = 8_000_000;

/// People whom a client admits or removes in one batch (G4, choice: as many as can ask to join, and 33 hours of seals).
pub const ROSTER_BATCH_MAX: usize = 2000;
/// Open changes of the roster that are followed as one chain (G4, choice: five batches, which take a week). No rule of
/// validity depends on it, because a seal applies only the first change.
pub const ROSTER_CHAIN_MAX: usize = 5 * ROSTER_BATCH_MAX;
