//! Replays a page from its log or a bundle: founding, statements and seals.

use std::collections::{BTreeMap, HashMap, HashSet};

use djdns_api::report::history::Cause;
use djdns_base::{
    id::{Id, Kind},
    key::KnownKeys,
};
use djdns_governance::{
    Governance, Refusal,
    attestations::Attestations,
    chain::{ChainRefusal, certificate_chain::CertificateChain},
    forks::{Decision, Forks},
    seal::SealRecord,
    sealing::SealRefusal,
    snapshot::{JumpRefusal, Snapshot, Trust, Window},
    statement::{Statement, StatementRefusal},
};
use djdns_page::{
    FoundingEntries, Page, PageRefusal, RawPage, bundle, codec,
    codec::{
        CodecRefusal,
        fields::{FieldReader, FieldWriter},
    },
    entry::Rdata,
    trie::Trie,
};
use djdns_store::Record;
use serde::{Deserialize, Serialize};

use super::{
    snapshot::{PartialSnapshot, SnapshotRecord, SnapshotRecordError},
    verify_parallel::admit_all_listed,
};
use crate::{Progress, limits::LOG_ENTRIES_CHUNK_BYTES};

/// The kind of a record that says when and why this node wrote the next ones, for the audit log.
/// Bundles leave it out.
pub const NOTE: u8 = 0x40;
/// The kind of a record with a seal that contradicts one in this log: evidence of a fork (T4).
/// Bundles leave it out.
pub const FORK: u8 = 0x41;

/// The kind of a record with the operator's decision between two seals (T4). Bundles leave it out.
pub const DECISION: u8 = 0x42;

/// The kind of the records of a repair after damage (T3). Bundles leave them out.
pub const REPAIR_RECORD_KIND: u8 = 0x43;

/// Whether records of this kind stay on this machine, and in no bundle.
pub fn is_local(kind: u8) -> bool {
    [NOTE, FORK, DECISION, REPAIR_RECORD_KIND].contains(&kind)
}

/// The contents of a page's log or bundle.
#[derive(Default)]
pub struct PageLog {
    pub raw: RawPage,
    /// Initial entries that go straight into the page's state, and not into [`PageLog::raw`].
    pub founding: Option<FoundingEntries>,
    /// Statements and seals with their kinds, in the order in which they were admitted.
    pub said: Vec<(Kind, Vec<u8>)>,
    /// Seals that contradict seals of this page, and the operator's decisions.
    pub forks: Forks,
    /// The snapshots that were installed, in order (N5).
    pub jumps: Vec<SnapshotRecord>,
    /// An unfinished snapshot.
    pub download: PartialSnapshot,
    pub origin: Origin,
}

/// How a page came to this machine, by the notes in its log.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// Whether the first note says that the page came from peers; none before the first note.
    began_fetched: Option<bool>,
    /// Whether the operator imported it later, even if nothing in the bundle was new.
    is_carried: bool,
    /// Whether a participant of this machine signed a statement for it.
    pub is_used: bool,
}

impl Origin {
    fn add_note_record(&mut self, bytes: &[u8]) {
        let Some(note) = Note::read(bytes) else { return };
        let cause = note.cause();
        self.is_used |= cause == Some(Cause::Submitted);
        self.is_carried |= cause == Some(Cause::Carried);
        self.began_fetched.get_or_insert(cause == Some(Cause::Fetched));
    }

    pub(super) fn write_checkpoint(&self, to: &mut FieldWriter) {
        let Origin { began_fetched, is_carried, is_used } = *self;
        let flags = [began_fetched.is_some(), began_fetched == Some(true), is_carried, is_used];
        flags.into_iter().for_each(|flag| to.write_bool(flag));
    }

    pub(super) fn read_checkpoint(from: &mut FieldReader) -> Option<Origin> {
        let began_fetched = from.read_bool()?.then_some(from.read_bool()?);
        Some(Origin { began_fetched, is_carried: from.read_bool()?, is_used: from.read_bool()? })
    }

    /// Whether it came from peers, and was never imported.
    pub fn is_fetched(&self) -> bool {
        self.began_fetched == Some(true) && !self.is_carried
    }
}

/// The first state of a page.
pub struct Start {
    pub page: Governance,
    /// The snapshot that replaces its initial entries, if any.
    pub snapshot: Option<Snapshot>,
}

/// One step of a replay.
pub(crate) enum Step<'a> {
    /// The page before, the seal, and the page under it.
    Sealed(&'a Governance, &'a SealRecord, &'a Governance),
    /// The page before, the snapshot, and the page at its seal.
    Jumped(&'a Governance, &'a Snapshot, &'a Governance),
}

/// Why this node wrote a change, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// Seconds since 1970 (UTC), by this machine's clock.
    pub time: u64,
    /// The word of a `Cause`, or `synced from` and a peer's key.
    pub what: String,
}

/// Why a page cannot be replayed from its log or a bundle.
#[derive(Debug, thiserror::Error)]
pub enum WholeRefusal {
    #[error(
        "the page's history has a record of the unknown kind {0}: a newer version may have written it"
    )]
    UnknownKind(u8),
    #[error("a record of kind {0} in the page's history is malformed: {1}")]
    Record(u8, CodecRefusal),
    #[error(transparent)]
    Page(#[from] PageRefusal),
    #[error("statement {0}: {1}")]
    Statement(usize, StatementRefusal),
    #[error("the statement {0}: {1}")]
    NotAdmitted(Id, Refusal),
    #[error(
        "signed entry {0} of the page's history is mislabelled: it is stored as a {1}, but is a {2}"
    )]
    OtherKind(usize, &'static str, &'static str),
    #[error("the seal at height {0}: {1}")]
    Seal(u64, Box<SealRefusal>),
    #[error("the page's chain of seals is invalid: {0}")]
    Chain(#[from] Box<ChainRefusal>),
    #[error("the evidence of a fork at height {0} is invalid: {1}")]
    Fork(u64, Box<SealRefusal>),
    #[error("the evidence of a fork at height {0} is invalid: it contradicts no seal of this page")]
    NoFork(u64),
    #[error("the snapshot: {0}")]
    Landing(#[from] SnapshotRecordError),
    #[error("the snapshot at height {0} is refused: {1}")]
    Jump(u64, Box<JumpRefusal>),
    #[error("the page is still being fetched: its initial entries are missing")]
    Unfinished,
}

/// Receives every step of a replay.
pub(crate) type Watch<'a> = &'a mut dyn FnMut(Step) -> Result<(), WholeRefusal>;

/// How much is checked when a page is replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// Only state roots are compared: the log was verified before, and checksums prove it
    /// unchanged. A statement that does not count any more is skipped.
    Trusted,
    /// As [`Check::Trusted`], with every leaf and certificate of snapshots.
    Chained,
    /// Every signature, every ballot, every certificate.
    Full,
}

impl PageLog {
    /// Adds one record of a log or bundle.
    ///
    /// # Errors
    /// [`WholeRefusal::UnknownKind`] or [`WholeRefusal::Record`].
    pub fn take(&mut self, kind: u8, bytes: Vec<u8>) -> Result<(), WholeRefusal> {
        let broken = |refusal| WholeRefusal::Record(kind, refusal);
        match (kind, Kind::from_tag(kind)) {
            (bundle::ENTRIES, _) => {
                let raw = &mut self.raw.entries;
                let read = match &mut self.founding {
                    Some(founding) => {
                        bundle::borrow_entries(&bytes).map(|entries| founding.push_all(&entries))
                    }
                    None => bundle::visit_entries(&bytes, &mut |entry| raw.push(entry.into())),
                };
                read.map_err(broken)?;
            }
            (NOTE, _) => self.origin.add_note_record(&bytes),
            (REPAIR_RECORD_KIND, _) => {}
            (bundle::LEAVES, _) => self.download.take_leaves(&bytes)?,
            (bundle::PART, _) => self.download.take_part(&bytes)?,
            (bundle::PASSAGE, _) => self.download.take_passage(&bytes)?,
            (bundle::JUMP, _) => {
                let jump = self.download.finish(self.said.len(), &bytes)?;
                // A jump to height 0 has the initial entries themselves.
                match jump.landing.height {
                    0 => self.raw.entries = jump.entries(),
                    _ => self.jumps.push(jump),
                }
            }
            (FORK, _) => self.forks.restore(SealRecord::decode(&bytes).map_err(broken)?),
            (DECISION, _) => self.forks.decide(Decision::decode(&bytes).map_err(broken)?),
            (_, Some(Kind::Genesis)) => self.raw.genesis = bytes,
            (_, Some(kind)) if kind.is_said() => self.said.push((kind, bytes)),
            _ => return Err(WholeRefusal::UnknownKind(kind)),
        }
        Ok(())
    }

    /// The page before its first statement.
    ///
    /// # Errors
    /// The first [`WholeRefusal`].
    pub fn start(&self, check: Check, progress: Progress) -> Result<Start, WholeRefusal> {
        if let Some(jump) = self.initial_snapshot()? {
            let snapshot = jump.snapshot(&self.raw.genesis, &Trie::default())?;
            let page = Governance::founded_by(&snapshot, check.to_trust());
            let height = jump.landing.height;
            let page = page.map_err(|why| WholeRefusal::Jump(height, Box::new(why)))?;
            return Ok(Start { page, snapshot: Some(snapshot) });
        }
        let total = self.raw.entries.len();
        let page = match check {
            Check::Full => Page::admit(&self.raw, &mut entry_progress_reporter(total, progress))?,
            Check::Trusted | Check::Chained => Page::reopen(&self.raw)?,
        };
        Ok(Start { page: Governance::new(page), snapshot: None })
    }

    /// The snapshot that replaces the initial entries, if any.
    ///
    /// # Errors
    /// [`WholeRefusal::Unfinished`] when the log has neither.
    fn initial_snapshot(&self) -> Result<Option<&SnapshotRecord>, WholeRefusal> {
        if !self.raw.entries.is_empty() {
            return Ok(None);
        }
        // A page may have been founded without entries.
        if !matches!(Page::reopen(&self.raw), Err(PageRefusal::OtherStateRoot { .. })) {
            return Ok(None);
        }
        match self.jumps.first().filter(|jump| jump.at == 0) {
            None if self.said.is_empty() => Err(WholeRefusal::Unfinished),
            founding => Ok(founding),
        }
    }

    /// The height from which on all statements are here: that of the last snapshot, or 0.
    pub fn held_from(&self) -> u64 {
        self.jumps.last().map_or(0, |jump| jump.landing.height)
    }

    /// Replays all statements and seals on a page.
    ///
    /// # Errors
    /// The first [`WholeRefusal`].
    pub fn replay(
        &self,
        page: Governance,
        check: Check,
        progress: Progress,
    ) -> Result<Governance, WholeRefusal> {
        self.replay_watched(page, check, progress, &mut |_| Ok(()))
    }

    /// [`PageLog::replay`] that passes every step to `watch`.
    ///
    /// # Errors
    /// The first [`WholeRefusal`], of the page or of `watch`.
    pub(crate) fn replay_watched(
        &self,
        page: Governance,
        check: Check,
        progress: Progress,
        watch: Watch,
    ) -> Result<Governance, WholeRefusal> {
        // The first snapshot is the page's first state already.
        let founded = usize::from(page.page().height() > 0);
        Ok(self.replay_from((page, UnsealedStatements::new()), founded, check, progress, watch)?.0)
    }

    /// [`PageLog::replay_watched`] that continues an earlier replay, and skips `founded` snapshots.
    fn replay_from(
        &self,
        (page, seen): (Governance, UnsealedStatements),
        founded: usize,
        check: Check,
        progress: Progress,
        watch: Watch,
    ) -> Result<(Governance, UnsealedStatements), WholeRefusal> {
        let mut replay = LogReplayer {
            page,
            known: KnownKeys::default(),
            check,
            seen,
            uncounted: Vec::new(),
            previous: None,
            covered: BTreeMap::new(),
        };
        let total = self.said.len() as u64;
        let mut from = 0;
        let jumps = self.jumps.iter().skip(founded).map(|jump| (jump.at, Some(jump)));
        for (to, jump) in jumps.chain([(self.said.len(), None)]) {
            for part in self.said[from..to].chunks(VERIFY_CHUNK_SIZE) {
                replay.replay_chunk(from, part, watch)?;
                from += part.len();
                progress("replaying", from as u64, total);
            }
            replay.check_no_unsigned_operations()?;
            if let Some(jump) = jump {
                replay.apply_snapshot(jump, &self.raw.genesis, watch)?;
            }
        }
        match replay.uncounted.into_iter().next() {
            Some((id, refusal)) => Err(WholeRefusal::NotAdmitted(id, refusal)),
            None => Ok((replay.page, replay.seen)),
        }
    }

    /// The record of the last seal.
    pub(crate) fn last_seal(&self) -> Option<&[u8]> {
        self.said.iter().rev().find(|(kind, _)| *kind == Kind::Seal).map(|(_, bytes)| &bytes[..])
    }

    /// The number of seals.
    pub fn seals(&self) -> usize {
        self.said.iter().filter(|(kind, _)| *kind == Kind::Seal).count()
    }

    /// The records of a new log: genesis, note, entries in parts, then statements and seals.
    pub fn records(self, note: Note) -> impl Iterator<Item = Record> {
        let genesis = Record::unnamed(Kind::Genesis as u8, self.raw.genesis);
        let mut entries = self.raw.entries.into_iter().peekable();
        let parts = std::iter::from_fn(move || {
            entries.peek()?;
            let mut part = Vec::new();
            let mut bytes = 0;
            while bytes < LOG_ENTRIES_CHUNK_BYTES
                && let Some(entry) = entries.next()
            {
                bytes += entry.len();
                part.push(Rdata(entry));
            }
            Some(Record::unnamed(bundle::ENTRIES, bundle::write_entries(&part)))
        });
        let mut jumps = self.jumps.into_iter().peekable();
        let mut said = self.said.into_iter();
        let mut number = 0;
        let since = std::iter::from_fn(move || {
            if let Some(jump) = jumps.next_if(|jump| jump.at == number) {
                return Some(jump.records().collect::<Vec<Record>>());
            }
            number += 1;
            said.next().map(|(kind, bytes)| vec![record(kind, bytes)])
        });
        [genesis, note.record()].into_iter().chain(parts).chain(since.flatten())
    }
}

/// Statements of a log that its next seals may list.
type UnsealedStatements = HashMap<Id, Statement>;

struct LogReplayer {
    page: Governance,
    known: KnownKeys,
    check: Check,
    seen: UnsealedStatements,
    /// Statements that did not count when they came. A seal made elsewhere may list one all the
    /// same, as a ballot that its voter withdrew later. Any other one is a fault of the page.
    uncounted: Vec<(Id, Refusal)>,
    /// The statement before the one that is replayed.
    previous: Option<Statement>,
    /// Covered operations since the last seal. The next one must apply and prove all of them (S1).
    covered: BTreeMap<Id, Statement>,
}

/// Statements whose signatures are checked at a time, on all cores (choice).
const VERIFY_CHUNK_SIZE: usize = 4096;

impl LogReplayer {
    /// Replays a part, whose first statement has the number `from`.
    fn replay_chunk(
        &mut self,
        from: usize,
        part: &[(Kind, Vec<u8>)],
        watch: Watch,
    ) -> Result<(), WholeRefusal> {
        let statements = part.iter().filter(|(kind, _)| *kind != Kind::Seal);
        let statements: Vec<&[u8]> = statements.map(|(_, bytes)| bytes.as_slice()).collect();
        let read = match self.check {
            Check::Full => admit_all_listed(&self.known, &statements),
            Check::Trusted | Check::Chained => {
                let reopen = |(n, bytes): (usize, &&[u8])| {
                    Statement::reopen(bytes).map_err(|refusal| (n, refusal))
                };
                statements.iter().enumerate().map(reopen).collect()
            }
        };
        let read = read.map_err(|(n, refusal)| WholeRefusal::Statement(from + n, refusal))?;
        read.iter().for_each(|statement| self.known.learn(statement.author()));
        let mut read = read.into_iter();
        for (n, (kind, bytes)) in (from..).zip(part) {
            if *kind == Kind::Seal {
                self.apply_seal(bytes, watch)?;
            } else if let Some(statement) = read.next() {
                if statement.kind() != *kind {
                    return Err(WholeRefusal::OtherKind(n, kind.word(), statement.kind().word()));
                }
                if !statement.is_covered() {
                    self.apply_statement(statement);
                } else if let Some(twice) = self.covered.insert(statement.id(), statement) {
                    return Err(WholeRefusal::NotAdmitted(twice.id(), Refusal::Known));
                }
            }
        }
        Ok(())
    }

    fn apply_statement(&mut self, statement: Statement) {
        let is_full = self.check == Check::Full;
        let id = statement.id();
        match self.page.admit(&statement) {
            Err(refusal) if is_full => self.uncounted.push((id, refusal)),
            // A seal may list it all the same.
            Err(refusal) => {
                tracing::debug!("the stored proposal or vote {id} does not count: {refusal}");
            }
            Ok(_) => {}
        }
        if let Some(joined) = self.page.take_joined() {
            self.uncounted.retain(|(id, _)| *id != joined.id());
        }

        // A node writes a pair of evidence together (G11). It may have refused one of them because of a late operation,
        // which is not in the log (G10), and the replay then misses the pair.
        if let Some(previous) = self.previous.replace(statement.clone())
            && self.page.admit_contradicting_operations(&previous, &statement)
        {
            for excused in [id, previous.id()] {
                self.uncounted.pop_if(|(uncounted, _)| *uncounted == excused);
            }
        }

        let is_applied = matches!(statement.kind(), Kind::Operation | Kind::Presence);
        if is_full || is_applied {
            self.seen.insert(id, statement);
        }
    }

    fn apply_seal(&mut self, bytes: &[u8], watch: Watch) -> Result<(), WholeRefusal> {
        let record = SealRecord::decode(bytes)
            .map_err(|refusal| WholeRefusal::Record(Kind::Seal as u8, refusal))?;
        let find = |id: &Id| self.covered.get(id).or_else(|| self.seen.get(id)).cloned();
        let sealed = match self.check {
            Check::Trusted | Check::Chained => self.page.reopen_seal(&record, &find),
            Check::Full => self.page.admit_seal(&record, &find),
        };
        let (page, _) =
            sealed.map_err(|refusal| WholeRefusal::Seal(record.seal.height, refusal.into()))?;
        watch(Step::Sealed(&self.page, &record, &page))?;
        self.page = page;
        if !self.uncounted.is_empty() {
            let listed: HashSet<&Id> = record.contents.ids().collect();
            self.uncounted.retain(|(id, _)| !listed.contains(id));
        }
        for id in record.contents.presences.iter().chain(&record.contents.operations) {
            self.seen.remove(id);
            self.covered.remove(id);
        }
        self.check_no_unsigned_operations()
    }

    /// Refuses operations without a signature that no seal has proved.
    fn check_no_unsigned_operations(&self) -> Result<(), WholeRefusal> {
        match self.covered.keys().next() {
            Some(id) => Err(WholeRefusal::NotAdmitted(*id, Refusal::NotCovered)),
            None => Ok(()),
        }
    }
}

impl LogReplayer {
    /// Installs a snapshot of the log.
    fn apply_snapshot(
        &mut self,
        jump: &SnapshotRecord,
        genesis: &[u8],
        watch: Watch,
    ) -> Result<(), WholeRefusal> {
        let snapshot = jump.snapshot(genesis, self.page.page().state())?;
        let page = self.page.jumped_by(&snapshot, self.check.to_trust());
        let height = jump.landing.height;
        let (page, _) = page.map_err(|why| WholeRefusal::Jump(height, Box::new(why)))?;
        watch(Step::Jumped(&self.page, &snapshot, &page))?;
        self.page = page;
        // The seals that list these statements were skipped.
        self.uncounted.clear();
        Ok(())
    }
}

impl Check {
    fn to_trust(self) -> Trust {
        match self {
            Check::Trusted => Trust::Checked,
            Check::Chained | Check::Full => Trust::Nothing,
        }
    }
}

/// A page that was replayed from its log.
pub struct ReopenedPage {
    pub page: Governance,
    /// The certificates that lead to its newest seal.
    pub ladder: CertificateChain,
    /// The seals before the last snapshot that operations may name as their base.
    pub window: Option<Window>,
}

/// A replay that can continue with later records of its log.
pub struct ResumableReplay {
    pub reopened: ReopenedPage,
    pub(super) unsealed: UnsealedStatements,
}

impl ResumableReplay {
    /// Continues with the next records, which were verified before.
    ///
    /// # Errors
    /// The first [`WholeRefusal`].
    pub fn resume(
        self,
        rest: &PageLog,
        progress: Progress,
    ) -> Result<ResumableReplay, WholeRefusal> {
        self.resume_with_check(rest, 0, Check::Trusted, progress, &mut |_| Ok(()))
    }

    fn resume_with_check(
        self,
        page_log: &PageLog,
        founded: usize,
        check: Check,
        progress: Progress,
        watch: Watch,
    ) -> Result<ResumableReplay, WholeRefusal> {
        let ResumableReplay {
            reopened: ReopenedPage { page, ladder: mut certificates, mut window },
            unsealed,
        } = self;
        let mut climb = |step: Step| {
            match &step {
                Step::Sealed(below, record, page) => {
                    let whole = &below.with_seats(record).certificate;
                    certificates =
                        certificates.with_next_seal(record, whole, below.page(), page.page());
                }
                Step::Jumped(own, snapshot, page) => {
                    let jumped = certificates.jumped(own.page(), &snapshot.proofs, page.page());
                    certificates = jumped.map_err(Box::new)?;
                    window = Some(snapshot.window.clone());
                }
            }
            watch(step)
        };
        let (page, unsealed) =
            page_log.replay_from((page, unsealed), founded, check, progress, &mut climb)?;
        Ok(ResumableReplay {
            reopened: ReopenedPage { page, ladder: certificates, window },
            unsealed,
        })
    }
}

impl ReopenedPage {
    /// The attestations in the newest seal's certificate (T6). Others are requested from peers
    /// again.
    pub(crate) fn certified(&self, page_log: &PageLog) -> Attestations {
        self.attestations_from_seal(page_log.last_seal())
    }

    /// [`ReopenedPage::certified`] with the last seal record of the log.
    pub(crate) fn attestations_from_seal(&self, last_seal: Option<&[u8]>) -> Attestations {
        let mut attestations = Attestations::default();
        let newest = last_seal.and_then(|bytes| SealRecord::decode(bytes).ok());
        let height = self.page.page().height();
        if let Some(record) = newest.filter(|record| record.seal.height == height) {
            attestations.sealed(&self.page, &record.seal, &record.certificate);
        } else if let Some(proof) = self.ladder.newest().filter(|proof| proof.seal.height == height)
        {
            // The page has that seal from a snapshot.
            attestations.sealed(&self.page, &proof.seal, &proof.certificate);
        }
        attestations
    }
}

/// Replays a page from its log.
///
/// # Errors
/// The first [`WholeRefusal`].
pub fn reopen(page_log: &PageLog, progress: Progress) -> Result<ReopenedPage, WholeRefusal> {
    reopen_watched(page_log, Check::Trusted, progress, &mut |_| Ok(()))
}

/// [`reopen`] with these checks, which passes every step to `watch`.
///
/// # Errors
/// The first [`WholeRefusal`].
pub(crate) fn reopen_watched(
    page_log: &PageLog,
    check: Check,
    progress: Progress,
    watch: Watch,
) -> Result<ReopenedPage, WholeRefusal> {
    Ok(replay_from_start(page_log, page_log.start(check, progress)?, check, progress, watch)?
        .reopened)
}

/// [`reopen`] that consumes the founding entries, so that a large page is not in memory twice.
///
/// # Errors
/// As [`reopen`].
pub(crate) fn reopen_taking(
    page_log: &mut PageLog,
    progress: Progress,
) -> Result<ReopenedPage, WholeRefusal> {
    Ok(replay_resumably(page_log, progress)?.reopened)
}

/// [`reopen_taking`] that can be resumed.
pub(crate) fn replay_resumably(
    page_log: &mut PageLog,
    progress: Progress,
) -> Result<ResumableReplay, WholeRefusal> {
    let start = match page_log.founding.take().filter(|founding| !founding.is_empty()) {
        Some(founding) => {
            let page = Governance::new(Page::reopen_founding(&page_log.raw.genesis, founding)?);
            Start { page, snapshot: None }
        }
        None => page_log.start(Check::Trusted, progress)?,
    };
    replay_from_start(page_log, start, Check::Trusted, progress, &mut |_| Ok(()))
}

/// Replays everything after the first state of a page.
fn replay_from_start(
    page_log: &PageLog,
    Start { page, snapshot }: Start,
    check: Check,
    progress: Progress,
    watch: Watch,
) -> Result<ResumableReplay, WholeRefusal> {
    let genesis = page.page().genesis();
    let ladder = match &snapshot {
        Some(snapshot) => CertificateChain::of_snapshot(genesis, &snapshot.proofs, page.page()),
        None => CertificateChain::new(page.page()),
    };
    let founded = usize::from(page.page().height() > 0);
    let reopened = ReopenedPage { page, ladder, window: snapshot.map(|snapshot| snapshot.window) };
    let first = ResumableReplay { reopened, unsealed: UnsealedStatements::new() };
    first.resume_with_check(page_log, founded, check, progress, watch)
}

impl Note {
    pub fn new(time: u64, cause: Cause) -> Note {
        Note { time, what: cause.word().to_owned() }
    }

    /// Why the change was written; none if a peer sent it, or a newer version wrote the note.
    pub fn cause(&self) -> Option<Cause> {
        Cause::parse(&self.what)
    }

    /// The record that precedes a change.
    pub fn record(&self) -> Record {
        Record::unnamed(NOTE, codec::encode(self))
    }

    /// Reads a note.
    pub fn read(bytes: &[u8]) -> Option<Note> {
        codec::decode(bytes, 4096).ok()
    }
}

/// The record of an operator's decision.
pub(crate) fn decision(decision: &Decision) -> Record {
    Record::unnamed(DECISION, decision.encode())
}

/// The record of a statement or seal, with its id.
pub(crate) fn record(kind: Kind, bytes: Vec<u8>) -> Record {
    let id = match kind {
        Kind::Seal => SealRecord::decode(&bytes).map(|record| record.seal.id()).ok(),
        _ => Statement::reopen(&bytes).map(|statement| statement.id()).ok(),
    };
    // They were admitted before they are written.
    Record { kind: kind as u8, id: id.unwrap_or(Id::ZERO), bytes }
}

/// Reports progress every 4096 entries of a page.
pub(crate) fn entry_progress_reporter(total: usize, progress: Progress) -> impl FnMut(usize) {
    move |done| {
        if done.is_multiple_of(4096) {
            progress("checking entries", done as u64, total as u64);
        }
    }
}
