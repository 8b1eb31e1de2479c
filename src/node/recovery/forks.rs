//! Keeps evidence of forks, and reports forked pages (T4).

use std::sync::Arc;

use djdns_api::{
    failure::Failure,
    problem::{Problem, ProblemKind},
    report::history::Cause,
    trust::TrustFault,
};
use djdns_base::id::Id;
use djdns_dns::Trouble;
use djdns_governance::{
    Governance,
    forks::{Decision, Forks, rival_freezes_page},
    known_seal::KnownSeal,
    seal::SealRecord,
};
use djdns_page::{codec, name::Name};
use djdns_store::{Record, page_files::PageFile};

use crate::{
    Node, NodeState,
    log::{replay, replay::Note},
    sentence,
};

/// Keeps a seal as evidence of a fork. Returns whether it is new. The page is neither sealed nor followed any further,
/// unless the operator has decided on that height, or keys without power have signed a rival of an old seal.
pub(crate) fn store_fork_evidence(
    node: &Node,
    state: &mut NodeState,
    id: &Id,
    fork: &SealRecord,
) -> Result<bool, Failure> {
    let mut forks = state.forks_of(id);
    if would_ignore_rival(node, state, id, fork) {
        let is_new = Arc::make_mut(&mut forks).record_ignored_rival(fork.clone(), false);
        if is_new {
            tracing::warn!(page = %id, height = fork.seal.height, "keys without power have signed another history");
            save_ignored_rivals(node, state, id, forks)?;
        }
        return Ok(is_new);
    }

    if !Arc::make_mut(&mut forks).keep(fork) {
        return Ok(false);
    }
    let note = Note::new(node.now(), Cause::Contradicted);
    let records = [note.record(), Record::unnamed(replay::FORK, fork.encode())];
    node.store.append(id, &records).map_err(sentence)?;
    let seal = fork.seal.id();
    let height = fork.seal.height;
    tracing::warn!(page = %id, %seal, height, "two seals contradict each other");
    let page = state.entry_or_default(id);
    page.recovery.forks = Some(forks);
    page.open_set = None;
    node.mark_stale_if_unhealthy(state, id);
    node.notify_change(id);
    Ok(true)
}

/// Whether a rival seal would be kept apart, if it is valid.
pub(crate) fn would_ignore_rival(
    node: &Node,
    state: &NodeState,
    id: &Id,
    rival: &SealRecord,
) -> bool {
    state.forks_of(id).decided(rival.seal.height).is_none()
        && state.page(id).is_some_and(|page| !rival_freezes_page(page, rival, node.timestamp()))
}

/// Ignored rivals are not in the log, where every rival stops the page.
fn save_ignored_rivals(
    node: &Node,
    state: &mut NodeState,
    id: &Id,
    forks: Arc<Forks>,
) -> Result<(), Failure> {
    let encoded = codec::encode(&forks.ignored_rivals());
    node.store.set_page_file(id, PageFile::Rivals, Some(&encoded)).map_err(sentence)?;

    state.entry_or_default(id).recovery.forks = Some(forks);
    node.notify_change(id);
    Ok(())
}

pub(crate) fn load_ignored_rivals(node: &Node, id: &Id, forks: &mut Forks) {
    let Some(bytes) = node.store.read_page_file(id, PageFile::Rivals) else { return };
    let rivals: Vec<(SealRecord, bool)> = codec::decode(&bytes, bytes.len()).unwrap_or_default();

    for (record, is_dismissed) in rivals {
        forks.record_ignored_rival(record, is_dismissed);
    }
}

/// The lowest ignored rival on which the user has not decided.
pub fn find_undecided_rival(node: &Node, id: &Id) -> Option<TrustFault> {
    let forks = node.lock_state().forks_of(id);
    let is_open = |(record, is_dismissed): &&(SealRecord, bool)| {
        !is_dismissed && forks.decided(record.seal.height).is_none()
    };
    let (rival, _) =
        forks.ignored_rivals().iter().filter(is_open).min_by_key(|(rival, _)| rival.seal.height)?;

    let signers = rival.certificate.seats();
    Some(TrustFault::OtherHistory { rival: KnownSeal::of(&rival.seal), signers })
}

/// Ends the notices about the ignored rivals that a seal of the held history rules out.
pub fn dismiss_other_histories(node: &Node, id: &Id, known: KnownSeal) -> Result<(), Failure> {
    let mut state = node.lock_state();
    let mut forks = state.forks_of(id);
    if forks.ignored_rivals().is_empty() {
        return Ok(());
    }

    Arc::make_mut(&mut forks).dismiss_up_to(known.height);
    save_ignored_rivals(node, &mut state, id, forks)
}

/// The refusal for a forked page, with the steps that resolve the fork.
pub fn fork_refusal(name: &Name, id: &Id, forks: &Forks) -> Option<Failure> {
    fork_problem(name, *id, forks).map(Failure::from)
}

fn fork_problem(name: &Name, page: Id, forks: &Forks) -> Option<Problem> {
    let seal = &forks.lowest()?.seal;
    let name = name.clone();
    let height = seal.height;
    let other_seal = seal.id();
    let kind = ProblemKind::PageForked { page, name, height, other_seal };
    Some(Problem::new(kind))
}

impl NodeState {
    /// Evidence and decisions about forks of a page.
    pub fn forks_of(&self, id: &Id) -> Arc<Forks> {
        self.recovery(id).and_then(|recovery| recovery.forks.clone()).unwrap_or_default()
    }

    /// Whether two seals of a page contradict each other and the operator has not decided.
    pub fn is_forked(&self, id: &Id) -> bool {
        let forks = self.recovery(id).and_then(|recovery| recovery.forks.as_ref());
        forks.is_some_and(|forks| forks.is_open())
    }
}

impl Node {
    /// The lowest height with an undecided fork.
    pub fn forked_at(&self, id: &Id) -> Option<u64> {
        Some(self.lock_state().forks_of(id).lowest()?.seal.height)
    }

    /// The problem of a page, if it is forked.
    pub(crate) fn fork_problem(&self, id: &Id) -> Option<Problem> {
        let state = self.lock_state();
        fork_problem(state.page(id)?.page().name(), *id, &state.forks_of(id))
    }

    /// The forked pages.
    pub fn fork_problems(&self) -> Vec<Problem> {
        let state = self.lock_state();
        let problem = |(id, page): (&Id, &Governance)| {
            fork_problem(page.page().name(), *id, &state.forks_of(id))
        };
        state.stored_pages().filter_map(problem).collect()
    }

    /// The operator's decisions about a page, by height.
    pub fn decisions(&self, id: &Id) -> Vec<Decision> {
        self.lock_state().forks_of(id).decisions().collect()
    }

    /// Serves a page as stale if it is forked or being repaired, so that resolvers cache it only
    /// briefly (T6).
    pub(crate) fn mark_stale_if_unhealthy(&self, state: &NodeState, id: &Id) {
        let forked = state.forks_of(id).lowest().map(|lowest| Trouble::Forked(lowest.seal.height));
        let trouble = forked.or(state.is_in_repair(id).then_some(Trouble::Damaged));
        if let Some(trouble) = trouble.filter(|_| state.is_shown) {
            let view = self.view.load().with_fresh(id, false).with_trouble(id, trouble);
            self.view.store(Arc::new(view));
        }
    }
}

/// The problem of a page that waits for the seal that the operator chose.
pub fn missing_chosen_seal_problem(page: &Governance, decisions: &[Decision]) -> Option<Problem> {
    let height = page.page().height();
    let page = page.page().name().clone();
    let missing = decisions.iter().find(|decision| decision.height > height)?;
    let seal = missing.seal;
    let seal_height = missing.height;
    let kind = ProblemKind::ChosenSealMissing { page, height, seal, seal_height };
    Some(Problem::new(kind))
}
