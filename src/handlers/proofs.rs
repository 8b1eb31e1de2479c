//! Handles the requests about known seals (T9) and holes in a history (N18), and reports their problems.

use std::time::Duration;

use djdns_api::{
    control::calls::trust as calls,
    draft::PageSelector,
    error::claim::ClaimError,
    failure::Failure,
    limits::JOIN_PATIENCE,
    problem::{InternalProblem, Problem},
    trust::{HistoryGapCause, KnownSealComparison, TrustFault, TrustProblem},
};
use djdns_base::id::Id;
use djdns_dns::MissingPage;
use djdns_governance::{
    Governance,
    known_seal::{KnownSeal, KnownSealAgreement},
};
use djdns_node::{
    Node, Progress,
    history::{backfill, holes::LogHoles},
    known_seals,
    recovery::{forks, resolve_fork::resolve_fork},
    retention::choice::PageChooser,
    select::stored_name,
    sentence,
};
use djdns_os::clock;
use djdns_page::name::Name;
use djdns_sync::limits::ASK_PATIENCE;

use super::{Api, link_requests, link_seals, registry::Handlers, survey::NodeSurvey};

/// The pause between two comparisons while a person waits (choice: the inviting node may still be connecting).
const COMPARISON_PAUSE: Duration = Duration::from_millis(500);

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadKnownSeal { page }| {
        Ok(known_seals::advertised_seal(cx.node, &cx.node.select(&page)?.page().id()))
    });
    handlers.add(|cx, calls::OfferKnownSeal { page, known }| {
        offer_known_seal(cx.api, &page, known, cx.progress)
    });
    handlers.add(|cx, calls::SwitchHistory { page, known }| {
        switch_to_known_history(cx.api, page, known, cx.progress)
    });
    handlers.add(|cx, calls::ListHistoryGaps { page }| {
        Ok(LogHoles::read(cx.node, &cx.node.select(&page)?.page().id())?.list)
    });
    handlers.add(|cx, calls::BuildNewerLink { page }| {
        Ok(link_seals::build_link_with_newer_seal(cx.node, &cx.node.select(&page)?))
    });
    handlers.add(|cx, calls::ListDueLinks| link_requests::list_due_links(cx.node));
    handlers.add(|cx, calls::MarkSealRequested { page, known }| {
        link_requests::record_requested_seal(cx.node, &page, known)
    });
}

fn offer_known_seal(
    api: Api<'_>,
    selector: &PageSelector,
    known: KnownSeal,
    progress: Progress,
) -> Result<Option<KnownSealComparison>, Failure> {
    let node = api.node;
    let trusted = || node.anchors().get(&Name::parse(selector).ok()?).copied();
    let page = Id::from_hex(selector).or_else(trusted);
    let page = page.map_or_else(|| node.select_stored_page(selector), Ok)?;

    if stored_name(node, &page).is_none() {
        // A false seal must not keep a damaged page from being fetched again.
        if node.is_damaged(&page) {
            return known_seals::set_offered_seal(node, &page, known).map(|()| None);
        }
        known_seals::set_required_seal(node, &page, Some(known))?;
    }
    // A download that began without the seal may just have ended.
    let Some(name) = stored_name(node, &page) else { return Ok(None) };

    let agreement = compare_with_known_seal(api, page, known, progress);
    match agreement {
        KnownSealAgreement::Agrees => known_seals::store_confirmed_seal(node, &page, known)?,
        KnownSealAgreement::Behind | KnownSealAgreement::Unproved => {
            known_seals::set_offered_seal(node, &page, known)?;
        }
        KnownSealAgreement::Contradicts => {}
    }
    Ok(Some(KnownSealComparison { page, name, agreement, is_in_use: node.is_page_in_use(&page) }))
}

/// Waits some seconds for a peer with the proof, and for a copy that is catching up.
fn compare_with_known_seal(
    api: Api<'_>,
    page: Id,
    known: KnownSeal,
    progress: Progress,
) -> KnownSealAgreement {
    let Some(peers) = api.peers() else {
        return known_seals::compare_with_stored_copy(api.node, &page, known)
            .unwrap_or(KnownSealAgreement::Unproved);
    };

    let deadline = clock::monotonic_now() + JOIN_PATIENCE;
    loop {
        let agreement = peers.page_peers(page, ASK_PATIENCE).compare_with_known_seal(known);
        if matches!(agreement, KnownSealAgreement::Agrees | KnownSealAgreement::Contradicts)
            || clock::monotonic_now() >= deadline
        {
            return agreement;
        }

        progress("comparing", 0, 0);
        clock::pause(COMPARISON_PAUSE);
    }
}

fn switch_to_known_history(
    api: Api<'_>,
    page: Id,
    known: KnownSeal,
    progress: Progress,
) -> Result<(), Failure> {
    let node = api.node;
    let Some(name) = stored_name(node, &page) else {
        return known_seals::set_required_seal(node, &page, Some(known));
    };

    let is_hosted = node.page(&page).is_some_and(|page| node.is_hosted(&page));
    let peers = match (known_seals::compare_with_stored_copy(node, &page, known), api.peers()) {
        (Some(KnownSealAgreement::Agrees), _) => return keep_stored_history(node, &page, known),
        (Some(KnownSealAgreement::Contradicts), Some(peers)) => peers,
        // A host that is only slow would lose its requests and its unsent votes.
        (Some(KnownSealAgreement::Behind), Some(peers)) if !is_hosted => peers,
        _ => return Err(TrustProblem { page, name, fault: TrustFault::Unconfirmed(known) }.into()),
    };
    if node.name_key(&page).is_some() {
        return Err(ClaimError::StillClaimed { name }.into());
    }

    // The seal comes first, so that a crash cannot let the old history return.
    known_seals::set_required_seal(node, &page, Some(known))?;
    node.remove_page(&page).map_err(sentence)?;
    peers.join(&MissingPage { page, name }, progress).map(drop).map_err(Failure::refused)
}

/// Decides against the rivals that a seal of the stored history rules out. Fails if the page stays forked.
fn keep_stored_history(node: &Node, id: &Id, known: KnownSeal) -> Result<(), Failure> {
    let Some(page) = node.page(id) else { return Ok(()) };
    forks::dismiss_other_histories(node, id, known)?;

    let rivals = node.lock_state().forks_of(id);
    for rival in rivals.open().filter(|rival| rival.seal.height <= known.height) {
        if let Some(own) = page.seal_at(rival.seal.height) {
            resolve_fork(node, &id.to_string(), &own.seal.to_string())?;
        }
    }

    let left = node.lock_state().forks_of(id);
    forks::fork_refusal(page.page().name(), id, &left).map_or(Ok(()), Err)
}

/// Fails if a page has a false seal. A full check first asks peers for the holes that a chosen page must not have.
pub(crate) fn check_history(api: Api<'_>, page: &Governance, is_full: bool) -> Result<(), Failure> {
    let node = api.node;
    let id = page.page().id();
    let fails =
        |fault| Err(TrustProblem { page: id, name: page.page().name().clone(), fault }.into());
    let needs_votes =
        is_full && node.who_chose_page(&id) == PageChooser::User && node.keeps_full_history(&id);

    let mut holes = if needs_votes { LogHoles::read(node, &id)?.list } else { Vec::new() };
    if holes.iter().any(|hole| hole.follows_replay || node.backfills_skipped_seals(&id)) {
        // The user may have freed only a little space.
        node.lock_state().update_page(&id, |held| held.too_little_space = None);

        match api.peers() {
            Some(peers) => peers.page_peers(id, ASK_PATIENCE).fetch_skipped_history(),
            None => backfill::Backfill::new(node, page.clone())?.fill_from_snapshots(),
        }
        holes = LogHoles::read(node, &id)?.list;
    }

    if let Some(found) = backfill::find_false_seal(node, &id) {
        return fails(TrustFault::FalseSeal(found));
    }
    if holes.iter().any(|hole| hole.follows_replay) {
        let noted = node.lock_state().pages.get(&id).and_then(|held| Some(held.holes.as_ref()?.1));
        return fails(TrustFault::Holes {
            holes,
            cause: noted.unwrap_or(HistoryGapCause::NoSource),
        });
    }
    Ok(())
}

pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut problems = Vec::new();

    for page in survey.votable_pages() {
        let id = page.page().id();
        let weakness = link_seals::find_link_weakness(node, page).map(TrustFault::WeakLink);
        let faults = [
            find_history_fault(node, &id),
            forks::find_undecided_rival(node, &id),
            find_known_seal_mismatch(node, &id),
            weakness,
        ];
        for fault in faults.into_iter().flatten() {
            problems.push(TrustProblem { page: id, name: page.page().name().clone(), fault });
        }
    }
    for copy in node.light_copies() {
        let page = copy.id();
        problems.extend(find_known_seal_mismatch(node, &page).map(|fault| TrustProblem {
            page,
            name: copy.name,
            fault,
        }));
    }

    // A trusted page that is missing has a problem already.
    let state = node.lock_state();
    let unproved =
        state.pages.keys().filter_map(|page| known_seals::unproved_seal_problem(&state, page));
    problems
        .extend(unproved.filter(|problem| state.anchors.get(&problem.name) != Some(&problem.page)));

    problems.into_iter().map(|problem| InternalProblem::Trust(Box::new(problem)).into()).collect()
}

fn find_history_fault(node: &Node, page: &Id) -> Option<TrustFault> {
    if let Some(found) = backfill::find_false_seal(node, page) {
        return Some(TrustFault::FalseSeal(found));
    }

    let (holes, cause) = node.lock_state().pages.get(page)?.holes.clone()?;
    (!holes.is_empty() && node.backfills_skipped_seals(page))
        .then_some(TrustFault::Holes { holes, cause })
}

/// What keeps a stored copy from agreeing with the known seals of the user and of its link.
fn find_known_seal_mismatch(node: &Node, page: &Id) -> Option<TrustFault> {
    let linked = known_seals::seal_in_sealed_link(&node.lock_state(), page);
    let offered = node.lock_state().known_seals.row(page).offered;

    known_seals::seals_to_compare(node, page).into_iter().find_map(|known| {
        let is_from_link = linked == Some(known);
        let contradicted = TrustFault::Contradicted { known, is_from_link };

        match known_seals::compare_with_stored_copy(node, page, known) {
            Some(KnownSealAgreement::Agrees) => None,
            Some(KnownSealAgreement::Contradicts) => Some(contradicted),
            _ if is_from_link || offered != Some(known) => {
                known_seals::has_other_seal(node, page, known).then_some(contradicted)
            }
            _ => Some(TrustFault::Unconfirmed(known)),
        }
    })
}
