//! Verifies a page from its log: checksums, state roots and certificates (T1).
//!
//! A hole at the start of the history only means that the node got the page later, and is no fault. A hole that follows stored seals
//! fails a full check of a chosen page, unless a peer fills it. The JSON of `page verify` lists both kinds under `skipped`.

use djdns_api::{failure::Failure, report::VerifyReport};
use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance,
    chain::{ChainProof, ChainRefusal, TrustedSeal, verify_chain},
    covered::is_covered,
    seal::SealRecord,
    sealing::SealRefusal,
    snapshot::Snapshot,
};
use djdns_page::Page;
use djdns_store::Cursor;

use super::{
    Node, Progress, ReopenError,
    log::{
        replay::{Check, Step, WholeRefusal},
        snapshot::SnapshotRecord,
    },
    sentence,
};
use crate::limits::{CHAIN_WINDOW_SEALS, VERIFY_TRIES};

fn damaged_log_error(page: &Governance, error: &ReopenError) -> Failure {
    Failure::refused(format!("the log of {} is damaged: {error}", page.page().name()))
}

/// Verifies a page from its log: every checksum, the state root of the genesis and of every seal,
/// and enough certificates to lead from the genesis to the newest seal (T1). With `full` it also
/// verifies every entry, signature, ballot and certificate, and that they lead to the served state.
///
/// # Errors
/// [`Failure`], naming the first fault.
pub fn verify_page(
    node: &Node,
    page: &Governance,
    full: bool,
    progress: Progress,
) -> Result<VerifyReport, Failure> {
    let id = page.page().id();
    if let Some(refusal) = node.repair_refusal(&id) {
        return Err(refusal);
    }
    let log_bytes = || node.store.verify(&id).map(|log| log.bytes).map_err(sentence);
    retry_on_change(log_bytes, |bytes| verify_once(node, page, full, bytes, progress))
}

/// Runs `attempt` again, a few times, if it failed while the log changed: a snapshot installed
/// meanwhile makes the parts that were read inconsistent.
fn retry_on_change<T>(
    mut state: impl FnMut() -> Result<u64, Failure>,
    mut attempt: impl FnMut(u64) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut before = state()?;
    for _ in 1..VERIFY_TRIES {
        let failure = match attempt(before) {
            Ok(done) => return Ok(done),
            Err(failure) => failure,
        };
        let now = state()?;
        if std::mem::replace(&mut before, now) == now {
            return Err(failure);
        }
    }
    attempt(before)
}

fn verify_once(
    node: &Node,
    page: &Governance,
    full: bool,
    log_bytes: u64,
    progress: Progress,
) -> Result<VerifyReport, Failure> {
    let id = page.page().id();
    let (mut page_log, end) =
        node.read_from(&id, Cursor::START).map_err(|error| damaged_log_error(page, &error))?;
    let entries = page_log.raw.entries.len();
    let check = if full { Check::Full } else { Check::Chained };
    let fault = |refusal: &dyn std::fmt::Display| {
        Failure::refused(format!("{} does not verify: {refusal}", page.page().name()))
    };
    let start = page_log.start(check, progress).map_err(|refusal| fault(&refusal))?;
    let founded = start.page.page().clone();
    if founded.id() != id {
        return Err(fault(&format!("its log holds another page: {}", founded.id())));
    }
    // Statements admitted meanwhile, with the state that they led to.
    let rest = node.read_rest(&id, end).map_err(|error| damaged_log_error(page, &error))?;
    let (rest, served) = rest.ok_or_else(|| fault(&"the page was removed meanwhile"))?;
    let rest_said = rest.said.len();
    page_log.said.extend(rest.said);
    rest.forks.records().iter().for_each(|fork| page_log.forks.restore(fork.clone()));
    rest.forks.decisions().for_each(|decision| page_log.forks.decide(decision));
    let at = page_log.said.len() - rest_said;
    let jumps = rest.jumps.into_iter().map(|jump| SnapshotRecord { at: at + jump.at, ..jump });
    page_log.jumps.extend(jumps);
    let mut certificates = CertificateVerifier::new(&founded, full);
    // The certificates of the snapshot were checked with it.
    certificates.checked = start.snapshot.map_or(0, |snapshot| snapshot.proofs.len());
    let evidence: Vec<SealRecord> = page_log.forks.evidence().cloned().collect();
    let replayed = page_log.replay_watched(start.page, check, progress, &mut |step| {
        match step {
            Step::Sealed(below, record, page) => {
                check_forks(&evidence, below, record)?;
                let record = below.with_seats(record);
                certificates.on_seal(&record, page.page()).map_err(Box::new)?;
            }
            Step::Jumped(_, snapshot, page) => {
                certificates.on_snapshot(snapshot, page.page()).map_err(Box::new)?;
            }
        }
        Ok(())
    });
    let mut replayed = replayed.map_err(|refusal| fault(&refusal))?;
    node.apply_late_operations(&mut replayed);
    let certificates = certificates.finish().map_err(|refusal| fault(&refusal))?;
    let height = replayed.page().height();
    let mut forks = evidence.iter().map(|fork| fork.seal.height);
    // The seal that the operator chose may not be here yet.
    let is_out = |at: &u64| !(1..=height).contains(at) && page_log.forks.decided(*at).is_none();
    let out = forks.find(is_out);
    if let Some(at) = out {
        return Err(fault(&WholeRefusal::NoFork(at)));
    }
    compare_with_served_state(&replayed, &served).map_err(|what| fault(&what))?;
    let seals = page_log.seals();
    let statements = page_log.said.len() - seals;
    let signed = page_log.said.iter().filter(|(_, bytes)| !is_covered(bytes));
    Ok(VerifyReport {
        cut: node.torn_log_notice(&id),
        page_id: id,
        name: page.page().name().clone(),
        full,
        entries,
        statements,
        signatures: if full { signed.count() } else { 0 },
        seals,
        held_from: page_log.held_from(),
        certificates,
        height,
        state_root: replayed.page().state_root(),
        log_bytes,
        forked: node.fork_problem(&id).map(Box::new),
    })
}

/// Compares the replayed state with the served one.
fn compare_with_served_state(
    replayed: &Governance,
    served: &Governance,
) -> Result<(), &'static str> {
    if replayed.page().head() != served.page().head()
        || replayed.page().state_root() != served.page().state_root()
    {
        return Err("replaying the page's seals gives other data than this node serves");
    }
    let same = replayed.soft_owners().eq(served.soft_owners())
        && served.soft_owners().all(|owner| replayed.ratified(owner) == served.ratified(owner));
    if same {
        Ok(())
    } else {
        Err("replaying the page's proposals and votes gives other data than this node serves")
    }
}

/// Checks that the seals that contradict this one are validly signed, which makes them evidence.
pub(crate) fn check_forks(
    forks: &[SealRecord],
    below: &Governance,
    record: &SealRecord,
) -> Result<(), WholeRefusal> {
    let sealed = |key: &PublicKey| below.sealed_presence(key).cloned();
    for fork in forks.iter().filter(|fork| fork.seal.height == record.seal.height) {
        let SealRecord { seal, contents, certificate } = fork;
        let fault = |refusal| WholeRefusal::Fork(seal.height, Box::new(refusal));
        if seal.contents != contents.root() {
            return Err(fault(SealRefusal::Contents));
        }
        if seal.previous != record.seal.previous {
            let newest = record.seal.previous;
            return Err(fault(SealRefusal::Previous { found: seal.previous, newest }));
        }
        if seal.id() == record.seal.id() {
            return Err(WholeRefusal::NoFork(seal.height));
        }
        let checked = certificate.check(seal, below.page(), &sealed);
        checked.map_err(|refusal| fault(SealRefusal::Certificate(refusal)))?;
    }
    Ok(())
}

/// Checks the certificates of a page during its replay. It skips as many as it can, some hundred
/// seals at a time; the pages of these share everything that did not change.
struct CertificateVerifier {
    /// Whether the replay itself checks every certificate.
    all: bool,
    known: TrustedSeal,
    /// The page under the known seal, and the later seals with their pages.
    page: Page,
    since: Vec<(SealRecord, Page)>,
    seals: usize,
    checked: usize,
}

impl CertificateVerifier {
    fn new(page: &Page, all: bool) -> CertificateVerifier {
        let head = page.head();
        let state_root = page.state_root();
        let known = TrustedSeal { page: page.id(), head, state_root };
        CertificateVerifier {
            all,
            known,
            page: page.clone(),
            since: Vec::new(),
            seals: 0,
            checked: 0,
        }
    }

    fn on_seal(&mut self, record: &SealRecord, page: &Page) -> Result<(), ChainRefusal> {
        self.seals += 1;
        if self.all {
            return Ok(());
        }
        self.since.push((record.clone(), page.clone()));
        if self.since.len() >= CHAIN_WINDOW_SEALS { self.verify_pending() } else { Ok(()) }
    }

    /// Goes on from a snapshot, whose certificates were checked with it.
    fn on_snapshot(&mut self, snapshot: &Snapshot, page: &Page) -> Result<(), ChainRefusal> {
        if !self.all {
            self.verify_pending()?;
        }
        let seals = self.seals;
        let checked = self.checked + snapshot.proofs.len();
        *self = CertificateVerifier { seals, checked, ..CertificateVerifier::new(page, self.all) };
        Ok(())
    }

    /// The number of checked certificates.
    fn finish(mut self) -> Result<usize, ChainRefusal> {
        if self.all {
            return Ok(self.seals + self.checked);
        }
        self.verify_pending()?;
        Ok(self.checked)
    }

    fn verify_pending(&mut self) -> Result<(), ChainRefusal> {
        let start = self.known.head.height;
        let page = &self.page;
        let since = &self.since;
        let Some((newest, last)) = since.last() else { return Ok(()) };
        // The index in `since`; the known seal has height `start`.
        let place = |height: u64| usize::try_from(height.checked_sub(start + 1)?).ok();
        let at = |height: u64| since.get(place(height)?);
        let mut source = |known: &TrustedSeal, height: u64| {
            let record = &at(height)?.0;
            let from = if known.head.height == start { page } else { &at(known.head.height)?.1 };
            let below = match height - 1 == known.head.height {
                true => None,
                false => at(height - 1).map(|(below, page)| (&below.seal, page)),
            };
            Some(ChainProof::new(record, from, below))
        };
        let chain = verify_chain(self.known, newest.seal.height, &mut source)?;
        self.checked += chain.certificates;
        let last = last.clone();
        (self.known, self.page) = (chain.newest, last);
        self.since.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_retried_while_the_log_changes() {
        let check = |states: &[u64], sound_at: u64, expect: Result<u64, usize>| {
            let mut left = states.iter().copied();
            let mut tries = 0;
            let done = retry_on_change(
                || Ok(left.next().expect("it is not looked at so often")),
                |state| {
                    tries += 1;
                    let sound = state == sound_at;
                    sound.then_some(state).ok_or_else(|| Failure::refused("damaged"))
                },
            );
            assert_eq!(done.map_err(|_| tries), expect, "{states:?}");
        };
        check(&[7], 7, Ok(7));
        check(&[7, 7], 8, Err(1));
        check(&[7, 8], 8, Ok(8));
        check(&[7, 8, 9], 9, Ok(9));
        check(&[7, 8, 9], 99, Err(VERIFY_TRIES));
    }
}
