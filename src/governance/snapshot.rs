//! Snapshots: take over a page at a seal, without the history that led there (N5, G10, T3).
//!
//! Certificates prove the seal (T1), and the seal proves the state. A page must also remember some
//! of its past: the seals that operations may be based on, and since when each participant takes
//! part. It rebuilds that from a window of the newest seals: each names the one before, so the
//! newest proves all of them. Nothing in a snapshot is believed without these proofs, whatever its
//! source.
//!
//! The known past is then limited to the window. An operation that ended in it without being sealed
//! waits here if it arrives again, and can never count; see G10 in `src/protocol.md`.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use djdns_page::{
    Head, StateRefusal, codec,
    codec::CodecRefusal,
    entry::Rdata,
    excerpt_parts,
    genesis::{Genesis, GenesisRefusal},
    trie::Trie,
};
use serde::{Deserialize, Serialize};

use super::{
    chain::{
        ChainProof, ChainRefusal, TrustedSeal,
        certificate_chain::{climb, verify_from_genesis},
        compact::{CompactProof, ExcerptsByDigest, ProofHead, store_excerpts},
    },
    operation::{Change, RosterChange},
    seal::{Contents, Seal},
    *,
};

/// The newest seals of a page, and the changes of participants and parameters in them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    /// Newest first, each the `previous` of the one before: down to height 1, or to one that no
    /// operation may be based on any more, or as far as [`WINDOW_SEALS_MAX`] and
    /// [`WINDOW_BYTES_MAX`] reach.
    pub seals: Vec<(Seal, Contents)>,
    /// The operations that wrote roster and parameters, newest first, each the parent of the one before:
    /// those sealed in the window, and on to the last one that set the parameters before it, or to the
    /// first of all, at most [`WINDOW_ORDERS_MAX`].
    pub orders: Vec<Rdata>,
}

/// A page as of its newest seal, with the proofs of that seal.
#[derive(Clone)]
pub struct Snapshot {
    pub genesis: Vec<u8>,
    /// From the genesis, or from the height that the receiver knows.
    pub proofs: Vec<ChainProof>,
    pub state: Trie,
    pub window: Window,
}

/// Why a window does not show the past of a seal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WindowRefusal {
    #[error("the snapshot's newest seal is {found}, but the page's newest seal is {wanted}")]
    OtherNewest { wanted: Id, found: Id },
    #[error("seal {0} is for another page")]
    OtherPage(Id),
    #[error("seal {0} is not the predecessor of the next seal")]
    NotPrevious(Id),
    #[error("the statements provided for seal {0} do not match the statements that it lists")]
    Contents(Id),
    #[error(
        "the snapshot's history is too short: it goes back to height {0}, but proposals may be based on older seals"
    )]
    TooShort(u64),
    #[error("the snapshot's history has {0} seals or participant changes, which is over the limit")]
    TooLong(usize),
    #[error("the participant change {0} is missing or was replaced by another change")]
    Order(Id),
}

/// Why a page does not take over a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JumpRefusal {
    #[error(transparent)]
    Genesis(#[from] GenesisRefusal),
    #[error("the snapshot is for page {0}, not this one")]
    OtherPage(Id),
    #[error("invalid chain of certificates: {0}")]
    Chain(#[from] Box<ChainRefusal>),
    #[error("invalid state: {0}")]
    State(#[from] StateRefusal),
    #[error(
        "the snapshot's node settings (presence) for {0} are by another participant or for another page"
    )]
    Presence(PublicKey),
    #[error("invalid window of seals: {0}")]
    Window(#[from] WindowRefusal),
    #[error(
        "the snapshot has height {found}, but this node has height {held} and never rolls back (T3)"
    )]
    NotAbove { held: u64, found: u64 },
    #[error(
        "the page is forked: at height {height} the snapshot has seal {found}, but this node has {held}"
    )]
    Fork { height: u64, held: Id, found: Id },
    #[error("invalid stored proof of the snapshot: {0}")]
    Codec(#[from] CodecRefusal),
}

/// How far a snapshot is trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trust {
    /// Everything is checked.
    Nothing,
    /// It was checked before, and checksums prove it unchanged: only state roots and the window's
    /// chain are compared.
    Checked,
}

impl Window {
    /// Bytes beyond which a window is long enough, however young its oldest seal is.
    pub const SUFFICIENT_BYTES: usize = WINDOW_BYTES_MAX - SEAL_BYTES_MAX;

    /// About the bytes of its seals.
    pub fn estimated_bytes(&self) -> usize {
        self.seals.iter().map(|(_, contents)| estimate_seal_bytes(contents)).sum()
    }

    /// Collects the window of a page. `seal` finds a seal and the statements that it lists, `statement` a sealed operation.
    ///
    /// The window ends once it has more than `enough` bytes, or where something is not found. It is refused if that is too early.
    pub fn gather(
        page: &Page,
        enough: usize,
        seal: &dyn Fn(&Id) -> Option<(Seal, Contents)>,
        statement: &dyn Fn(&Id) -> Option<Statement>,
    ) -> Window {
        let newest = page.head();
        let mut seals = Vec::new();
        let mut bytes = 0;
        let mut next = newest.seal;
        while seals.len() < WINDOW_SEALS_MAX
            && let Some((found, contents)) = seal(&next)
        {
            bytes += estimate_seal_bytes(&contents);
            if bytes > WINDOW_BYTES_MAX && !seals.is_empty() {
                break;
            }
            next = found.previous;
            let is_last = found.height <= 1 || history::has_expired(found.time, newest.time);
            seals.push((found, contents));
            if is_last || bytes > enough {
                break;
            }
        }
        let sealed: HashSet<Id> =
            seals.iter().flat_map(|(_, contents)| contents.operations.iter().copied()).collect();
        let mut orders = Vec::new();
        let mut version = page.roster_version();
        while orders.len() < WINDOW_ORDERS_MAX
            && let Some(order) = statement(&version)
            && let Some((parent, change)) = as_roster_change(&order)
        {
            orders.push(Rdata(order.bytes().into()));
            if !sealed.contains(&version) && matches!(change, RosterChange::SetParameters(_)) {
                break;
            }
            version = parent;
        }
        Window { seals, orders }
    }

    /// Reads a window as [`Window::encode`] wrote it. This proves nothing yet.
    ///
    /// # Errors
    /// [`CodecRefusal`].
    pub fn decode(bytes: &[u8]) -> Result<Window, CodecRefusal> {
        codec::decode(bytes, WINDOW_BYTES_MAX + SEAL_BYTES_MAX)
    }

    /// The bytes as stored and sent.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// The seal at this height, if the window reaches down that far.
    pub fn at(&self, height: u64) -> Option<&Seal> {
        let newest = self.seals.first()?.0.height;
        let place = usize::try_from(newest.checked_sub(height)?).ok()?;
        self.seals.get(place).map(|(seal, _)| seal).filter(|seal| seal.height == height)
    }

    /// The seals of the window and of the proofs that lead to its newest one.
    pub fn shown<'s>(&'s self, proofs: &'s [ChainProof]) -> impl Iterator<Item = &'s Seal> {
        let below = self.seals.iter().map(|(seal, _)| seal);
        below.chain(proofs.iter().map(|proof| &proof.seal))
    }

    /// Checks that the window goes back from a known seal without a gap, and far enough.
    ///
    /// # Errors
    /// The first [`WindowRefusal`].
    pub fn check(&self, known: &TrustedSeal) -> Result<(), WindowRefusal> {
        let longest = self.seals.len().max(self.orders.len());
        if self.seals.len() > WINDOW_SEALS_MAX || self.orders.len() > WINDOW_ORDERS_MAX {
            return Err(WindowRefusal::TooLong(longest));
        }
        let mut wanted = known.head.seal;
        let mut height = known.head.height;
        let mut later = None;
        for (seal, contents) in &self.seals {
            let id = seal.id();
            if id != wanted {
                return Err(match later {
                    None => WindowRefusal::OtherNewest { wanted, found: id },
                    Some(_) => WindowRefusal::NotPrevious(id),
                });
            }
            if seal.page != known.page {
                return Err(WindowRefusal::OtherPage(id));
            }
            if seal.height != height || later.is_some_and(|later| later <= seal.time) {
                return Err(WindowRefusal::NotPrevious(id));
            }
            if contents.root() != seal.contents {
                return Err(WindowRefusal::Contents(id));
            }
            (wanted, height, later) = (seal.previous, height.saturating_sub(1), Some(seal.time));
        }
        self.check_length(known)
    }

    fn check_length(&self, known: &TrustedSeal) -> Result<(), WindowRefusal> {
        let Some((oldest, _)) = self.seals.last() else {
            let wanted = known.head.seal;
            let found = Id::ZERO;
            return Err(WindowRefusal::OtherNewest { wanted, found });
        };
        // The next one might have been as large as a seal can be.
        let is_full = self.seals.len() == WINDOW_SEALS_MAX
            || self.estimated_bytes() > Window::SUFFICIENT_BYTES;
        let is_all = oldest.height == 1 && oldest.previous == known.page;
        match is_all || is_full || history::has_expired(oldest.time, known.head.time) {
            true => Ok(()),
            false => Err(WindowRefusal::TooShort(oldest.height)),
        }
    }

    /// The past of a page as far as the window shows it.
    fn reconstruct_past(&self, page: &Page) -> Result<Past, WindowRefusal> {
        let mut past = Past::default();
        let genesis = page.genesis();
        if self.seals.last().is_some_and(|(oldest, _)| oldest.height == 1) {
            past.seal(Head { height: 0, seal: genesis.id(), time: genesis.raw().created });
        }
        let mut sealed: HashMap<Id, u64> = HashMap::new();
        for (seal, contents) in self.seals.iter().rev() {
            past.seal(seal.head());
            for id in &contents.operations {
                past.close(*id, Outcome::Sealed(seal.height));
                sealed.insert(*id, seal.time);
            }
        }
        for (key, _) in page.roster().iter() {
            let joined = page.seat(key).and_then(|seat| seat.joined_by);
            if let Some(time) = joined.and_then(|joined| sealed.get(&joined)) {
                past.note_joined(*key, *time);
            }
        }
        self.record_past_slot_limits(page, &sealed, &mut past)?;
        Ok(past)
    }

    /// Notes the earlier values of `open_operations_max`, with the seals that replaced them.
    fn record_past_slot_limits(
        &self,
        page: &Page,
        sealed: &HashMap<Id, u64>,
        past: &mut Past,
    ) -> Result<(), WindowRefusal> {
        let orders = self.collect_roster_changes(page, sealed)?;
        let mut max = orders.founded;
        for (at, change) in orders.since.into_iter().rev() {
            let RosterChange::SetParameters(parameters) = change else { continue };
            let now = parameters.open_operations_max;
            if let (Some(time), Some(before)) = (at, max.filter(|before| *before != now)) {
                past.note_slots(time, before);
            }
            max = Some(now);
        }
        Ok(())
    }

    fn collect_roster_changes(
        &self,
        page: &Page,
        sealed: &HashMap<Id, u64>,
    ) -> Result<RosterChangeChain, WindowRefusal> {
        let origin = origin_roster_version(&page.id());
        let mut version = page.roster_version();
        let mut since = Vec::new();
        let mut is_settled = false;
        for bytes in &self.orders {
            let order = Statement::reopen(&bytes.0).ok().filter(|order| order.id() == version);
            let order = order.filter(|order| order.page() == page.id());
            let Some((parent, change)) = order.as_ref().and_then(as_roster_change) else {
                return Err(WindowRefusal::Order(version));
            };
            if is_settled {
                return Err(WindowRefusal::TooLong(self.orders.len()));
            }
            let at = sealed.get(&version).copied();
            is_settled = at.is_none() && matches!(change, RosterChange::SetParameters(_));
            since.push((at, change.clone()));
            version = parent;
        }
        let is_full = self.orders.len() == WINDOW_ORDERS_MAX;
        if version != origin && !is_settled && !is_full {
            return Err(WindowRefusal::Order(version));
        }
        let genesis = page.genesis().raw();
        let founded = (version == origin).then_some(genesis.parameters.open_operations_max);
        Ok(RosterChangeChain { since, founded })
    }
}

/// Changes of the participants and parameters, newest first, with the time of the seal in the window that
/// applied each.
struct RosterChangeChain {
    since: Vec<(Option<u64>, RosterChange)>,
    /// The value of `open_operations_max` before these changes, if they go back to the genesis.
    founded: Option<u32>,
}

fn as_roster_change(statement: &Statement) -> Option<(Id, &RosterChange)> {
    match &statement.as_operation()?.change {
        Change::SetRoster(set) => Some((set.parent, &set.change)),
        _ => None,
    }
}

/// The approximate size of a seal and its list.
fn estimate_seal_bytes(contents: &Contents) -> usize {
    const SEAL_BYTES: usize = 192;
    SEAL_BYTES + contents.ids().count() * 34
}

/// The bytes of proofs up to which a passage has its proofs in full (choice: 10,000 participants).
const PLAIN_PASSAGE_BYTES_MAX: usize = 64 * MIB;
/// The first byte of a passage with compact proofs (N20): MessagePack's header of an array with three elements.
const COMPACT_PASSAGE_TAG: u8 = 0x93;

impl Snapshot {
    /// The proofs and the window, as stored beside the leaves.
    pub fn passage(&self) -> Vec<u8> {
        if self.proofs.iter().map(ChainProof::estimated_bytes).sum::<usize>()
            <= PLAIN_PASSAGE_BYTES_MAX
        {
            return codec::encode(&(&self.proofs, &self.window));
        }
        self.encode_compact_passage()
    }

    /// A passage that has each presence once.
    pub(super) fn encode_compact_passage(&self) -> Vec<u8> {
        let ladder = CompactProof::from_ladder(&self.proofs);
        let heads: Vec<ProofHead> = ladder.iter().map(CompactProof::to_head).collect();
        let excerpts = store_excerpts(&mut ladder.iter().flat_map(CompactProof::excerpts));
        codec::encode(&(heads, Rdata(excerpts.into()), &self.window))
    }

    /// Rebuilds a snapshot from its stored parts. Checks nothing.
    ///
    /// # Errors
    /// [`CodecRefusal`].
    pub fn from_passage(
        genesis: Vec<u8>,
        passage: &[u8],
        state: Trie,
    ) -> Result<Snapshot, CodecRefusal> {
        if passage.first() != Some(&COMPACT_PASSAGE_TAG) {
            let (proofs, window) = codec::decode(passage, PASSAGE_BYTES_MAX)?;
            return Ok(Snapshot { genesis, proofs, state, window });
        }

        let (heads, Rdata(excerpts), window): (Vec<ProofHead>, Rdata, Window) =
            codec::decode(passage, PASSAGE_BYTES_MAX)?;
        let proofs = excerpt_parts::decode_excerpts(&excerpts)
            .and_then(|excerpts| ExcerptsByDigest::new(excerpts).expand_proofs(&heads))
            .ok_or_else(|| {
                CodecRefusal::Shape("the seats of the proofs are malformed".to_owned())
            })?;
        Ok(Snapshot { genesis, proofs, state, window })
    }
}

impl Governance {
    /// A page that is new here, at the seal of a snapshot whose proofs begin at the genesis.
    ///
    /// # Errors
    /// Any [`JumpRefusal`].
    pub fn from_snapshot(snapshot: &Snapshot) -> Result<Governance, JumpRefusal> {
        Governance::founded_by(snapshot, Trust::Nothing)
    }

    /// [`Governance::from_snapshot`] with this much trust.
    ///
    /// # Errors
    /// Any [`JumpRefusal`].
    pub fn founded_by(snapshot: &Snapshot, trust: Trust) -> Result<Governance, JumpRefusal> {
        let genesis = Genesis::decode(&snapshot.genesis)?;
        let known = match trust {
            Trust::Nothing => verify_from_genesis(&genesis, &snapshot.proofs).map_err(Box::new)?,
            Trust::Checked => {
                target_seal(snapshot).unwrap_or_else(|| TrustedSeal::genesis(&genesis))
            }
        };
        if known.head.height == 0 {
            return Err(JumpRefusal::NotAbove { held: 0, found: 0 });
        }
        Governance::from_snapshot_at_seal(Arc::new(genesis), &known, snapshot, trust)
    }

    /// This page at the seal of a snapshot that is above its own. Open statements are kept where
    /// they can still count; the others have ended. Returns the owners whose answers differ.
    ///
    /// # Errors
    /// Any [`JumpRefusal`].
    pub fn jumped(&self, snapshot: &Snapshot) -> Result<(Governance, Vec<Owner>), JumpRefusal> {
        self.jumped_by(snapshot, Trust::Nothing)
    }

    /// [`Governance::jumped`] with this much trust.
    ///
    /// # Errors
    /// Any [`JumpRefusal`].
    pub fn jumped_by(
        &self,
        snapshot: &Snapshot,
        trust: Trust,
    ) -> Result<(Governance, Vec<Owner>), JumpRefusal> {
        let own = self.page.head();
        let found = snapshot.proofs.last().map_or(0, |proof| proof.seal.height);
        if snapshot.genesis != self.page.genesis().encode() {
            return Err(JumpRefusal::OtherPage(Genesis::decode(&snapshot.genesis)?.id()));
        }
        self.check_history(&snapshot.window)?;
        if found <= own.height {
            return Err(JumpRefusal::NotAbove { held: own.height, found });
        }
        let known = match trust {
            Trust::Nothing => climb(&self.page, &snapshot.proofs).map_err(Box::new)?,
            Trust::Checked => {
                target_seal(snapshot).unwrap_or_else(|| TrustedSeal::genesis(self.page.genesis()))
            }
        };
        let genesis = self.page.shared_genesis();
        let mut next = Governance::from_snapshot_at_seal(genesis, &known, snapshot, trust)?;
        next.past.remember(&self.past);
        self.move_open_statements_to(&mut next);
        let changed = self.changed_owners(&next);
        Ok((next, changed))
    }

    /// Checks that the window contains this page's own newest seal, if it reaches down that far.
    ///
    /// # Errors
    /// [`JumpRefusal::Fork`].
    pub fn check_history(&self, window: &Window) -> Result<(), JumpRefusal> {
        let Head { height, seal: held, .. } = self.page.head();
        let found = match window.at(height + 1) {
            Some(above) => Some(above.previous),
            None => window.at(height).map(Seal::id),
        };
        match found.filter(|found| *found != held) {
            Some(found) => Err(JumpRefusal::Fork { height, held, found }),
            None => Ok(()),
        }
    }

    /// The page under a known seal, without open statements.
    fn from_snapshot_at_seal(
        genesis: Arc<Genesis>,
        known: &TrustedSeal,
        snapshot: &Snapshot,
        trust: Trust,
    ) -> Result<Governance, JumpRefusal> {
        snapshot.window.check(known)?;
        let at = match trust {
            Trust::Nothing => Page::at_seal,
            Trust::Checked => Page::at_known_seal,
        };
        let page = at(genesis, known.head, &known.state_root, snapshot.state.clone())?;
        if trust == Trust::Nothing {
            check_presences(&page)?;
        }
        let past = snapshot.window.reconstruct_past(&page)?;
        Ok(Governance::with_past(page, past))
    }

    /// Moves the open statements of this page to `next`, and ends those that cannot count there.
    fn move_open_statements_to(&self, next: &mut Governance) {
        let height = next.page.height();
        let left: BTreeMap<Register, Id> = self
            .registers
            .keys()
            .filter(|register| self.sealed_version(register) != next.sealed_version(register))
            .map(|register| (register.clone(), next.sealed_version(register)))
            .collect();
        // An operation on the version sealed here, which is past, cannot return.
        let superseded = |register: &Register| {
            left.get(register).map(|by| Outcome::Superseded { height, by: *by })
        };
        for proposal in self.operations.values() {
            let id = proposal.statement.id();
            let register = proposal.register();
            let is_past = proposal.operation().change.parent() == self.sealed_version(&register);
            if let Some(outcome) = superseded(&register).filter(|_| is_past)
                && next.past.outcome(&id).is_none()
            {
                next.past.note(id, proposal.to_ended(outcome));
            }
        }
        let outcome = |refusal: &Refusal, register: Option<&Register>| match refusal {
            Refusal::NotParticipant(_) | Refusal::JoinedLater(_) => Outcome::AuthorGone(height),
            Refusal::UnknownBase(_) => Outcome::Expired(height),
            Refusal::PastVersion(_) => {
                register.and_then(superseded).unwrap_or(Outcome::Impossible(height))
            }
            _ => Outcome::Impossible(height),
        };
        self.readmit_open_statements(next, &outcome);
        next.end_readmitted_orphans(&|register| {
            superseded(register).unwrap_or(Outcome::Impossible(height))
        });
        let registers = next.registers.keys().cloned().collect();
        next.reratify_registers(registers);
    }

    /// The owners whose answers may differ between two states of a page.
    fn changed_owners(&self, next: &Governance) -> Vec<Owner> {
        let mut changed: OrdSet<Owner> =
            self.soft_owners().chain(next.soft_owners()).cloned().collect();
        self.page.state().diff(next.page.state(), &mut |difference| {
            let value = difference.left.or(difference.right);
            changed.extend(value.and_then(Page::owner_of));
        });
        changed.into_iter().collect()
    }
}

/// The seal that a snapshot is for, by its proofs.
fn target_seal(snapshot: &Snapshot) -> Option<TrustedSeal> {
    snapshot.proofs.last().map(|proof| TrustedSeal::seal(&proof.seal))
}

/// Checks that every seat's presence was signed by its participant, for this page.
fn check_presences(page: &Page) -> Result<(), JumpRefusal> {
    for (key, _) in page.roster().iter() {
        let Some(seat) = page.seat(key) else { continue };
        let Some(bytes) = seat.presence else { continue };
        let statement = Statement::admit(&bytes).map_err(|_| JumpRefusal::Presence(*key))?;
        let said = statement.as_presence().map(|said| said.joined_by.first().copied());
        let is_own = statement.author() == *key && statement.page() == page.id();
        if said != Some(seat.joined_by) || !is_own {
            return Err(JumpRefusal::Presence(*key));
        }
    }
    Ok(())
}
