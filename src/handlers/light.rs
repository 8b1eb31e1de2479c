//! Reports light copies, and changes pages between light and whole (N12).

use djdns_api::{
    control::calls,
    draft::PageSelector,
    error::page::{FullCopyReason, PageError},
    failure::Failure,
    light::{LightCopyDetails, LightCopyReport},
    lookup::{LinkProofResult, LookupPathPage},
    page::{FetchState, PageCopyState},
    problem::{Problem, ProblemKind, Remedy, StaleReason},
    report::{FollowReport, PageSummary},
};
use djdns_base::{
    id::Id,
    time::Timestamp,
    util::message::{message, step},
};
use djdns_dns::MissingPage;
use djdns_governance::{Governance, limits::BASIS_POINTS};
use djdns_node::{Progress, follow_policy};
use djdns_page::{Page, entry::Entry, name::Name};
use djdns_sync::light_copy::LightCopy;

use super::{Api, registry::Handlers, survey::NodeSurvey};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListLightCopies { page }| {
        let copies = match page {
            Some(page) => Vec::from_iter(cx.node.select_light_copy(&page)),
            None => cx.node.light_copies(),
        };
        Ok(copies.iter().map(|copy| report_light_copy(cx.api, copy)).collect())
    });
    handlers.add(|cx, calls::ReportOwnKeys { keys }| cx.node.add_own_keys(&keys));
    handlers.add(|cx, calls::ChooseLightCopy { name, page }| {
        check_light_copy_allowed(cx.api, Some(&name))?;
        let before = cx.node.light_choice(&page);
        if cx.node.page(&page).is_some() {
            return Ok((before, Some(PageCopyState::AlreadyWhole(name))));
        }
        store_light_choice(cx.api, &page)?;
        Ok((before, None))
    });
    handlers.add(|cx, calls::RestoreCopyChoice { page, is_light }| {
        cx.node.set_light_choice(&page, is_light)?;
        cx.node.on_page_choice_changed(&page);
        Ok(())
    });
    handlers.add(|cx, calls::ChangeCopy { page, is_light }| {
        cx.api.fetch_linked_pages(&page)?;
        change_copy(cx.api, &page, is_light, cx.progress)
    });
}

/// Changes a page to a light copy, or to the whole page.
pub(crate) fn change_copy(
    api: Api<'_>,
    page: &PageSelector,
    is_light: bool,
    progress: Progress,
) -> Result<PageCopyState, Failure> {
    let (id, name) = follow_policy::resolve_page_selector(api.node, page)?;
    let copy = match is_light {
        true => convert_to_light_copy(api, &id, name.as_ref())?,
        false => convert_to_full_copy(api, &id, name, progress)?,
    };
    api.node.on_page_choice_changed(&id);
    Ok(copy)
}

fn check_light_copy_allowed(api: Api<'_>, name: Option<&Name>) -> Result<(), Failure> {
    if api.node.forbids_light_copies() {
        return Err(Failure::refused(message!("the configuration forbids light copies").step(
            step!("Remove `light-copies = false` from [peers], or leave out " {"--light"}),
        )));
    }
    if name.is_some_and(Name::is_root) {
        return Err(Failure::refused(
            message!("the root page cannot be a light copy"; "Its peers would learn about queries for names outside all pages"),
        ));
    }
    Ok(())
}

/// Stores the choice, and ends a download of the whole page that would replace a light copy.
fn store_light_choice(api: Api<'_>, id: &Id) -> Result<(), Failure> {
    api.node.set_light_choice(id, Some(true))?;
    if api.node.has_light_copy(id) {
        api.peers().into_iter().for_each(|peers| peers.cancel_fetch(id));
        api.node.drop_download(id);
    }
    Ok(())
}

fn convert_to_light_copy(
    api: Api<'_>,
    id: &Id,
    name: Option<&Name>,
) -> Result<PageCopyState, Failure> {
    check_light_copy_allowed(api, name)?;
    let Some(whole) = api.node.page(id) else {
        store_light_choice(api, id)?;
        let is_here = api.node.has_light_copy(id);
        return Ok(if is_here { PageCopyState::Light } else { PageCopyState::LightOnceFetched });
    };
    if let Some(reason) = reason_to_stay_whole(api, &whole) {
        return Err(PageError::StaysWhole { name: whole.page().name().clone(), reason }.into());
    }
    api.node.shrink_to_light_copy(&whole)?;
    Ok(PageCopyState::Shrunk)
}

fn reason_to_stay_whole(api: Api<'_>, whole: &Governance) -> Option<FullCopyReason> {
    let node = api.node;
    let id = whole.page().id();
    let state = node.lock_state();
    let (is_fetched, is_used) =
        state.pages.get(&id).map_or((false, false), |page| (page.is_fetched, page.is_used));
    let has_trouble = state.is_forked(&id) || state.is_in_repair(&id);
    drop(state);
    let has_peers = || {
        let progress = api.peers().and_then(|peers| peers.progress(&id));
        progress.is_some_and(|progress| {
            progress.peers.iter().any(|peer| peer.height >= whole.page().height())
        })
    };
    Some(if whole.page().is_demonstration() {
        FullCopyReason::Demonstration
    } else if node.is_hosted(whole) {
        FullCopyReason::SealedHere
    } else if is_used || node.name_key(&id).is_some() {
        FullCopyReason::UsedHere
    } else if !is_fetched {
        FullCopyReason::NotFetched
    } else if has_trouble {
        FullCopyReason::ForkedOrInRepair
    } else if !has_peers() {
        FullCopyReason::NoPeerHasIt
    } else {
        return None;
    })
}

fn convert_to_full_copy(
    api: Api<'_>,
    id: &Id,
    name: Option<Name>,
    progress: Progress,
) -> Result<PageCopyState, Failure> {
    let before = api.node.copy_choice(id);
    api.node.set_light_choice(id, Some(false))?;
    if api.node.page(id).is_some() {
        return Ok(PageCopyState::Whole);
    }
    let Some((name, peers)) = name.filter(|_| api.node.has_light_copy(id)).zip(api.peers()) else {
        return Ok(PageCopyState::WholeOnceFetched(None));
    };
    match peers.join(&MissingPage { page: *id, name }, progress) {
        Ok(joining) if joining.state() == FetchState::Fetched => Ok(PageCopyState::Whole),
        Ok(joining) => Ok(PageCopyState::WholeOnceFetched(Some(joining))),
        Err(why) => {
            api.node.set_copy_choice(id, before)?;
            Err(Failure::refused(format!("the page stays a light copy: {why}")))
        }
    }
}

fn report_light_copy(api: Api<'_>, copy: &LightCopy) -> LightCopyReport {
    let node = api.node;
    let id = copy.id();
    let newest = copy.seal.newest;
    let stale = copy.staleness(node.timestamp());
    let progress = api.peers().and_then(|peers| peers.progress(&id));
    let entries = copy.buckets.leaves().iter().filter_map(|(_, leaf)| Page::entry_of(leaf));
    let summary = PageSummary {
        height: newest.height,
        entries: entries.filter(|entry| Entry::is_deleted(entry) == Some(false)).count(),
        linked: node.is_linked_by_light_copy(copy),
        forked: copy.forked,
        stale: stale.is_some(),
        kept: node.kept(&id),
        ..PageSummary::new(Some(copy.name.clone()), id)
    };
    let light = LightCopyDetails {
        seal: newest.id,
        sealed: Timestamp(newest.time),
        state_root: newest.state_root,
        buckets: copy.buckets.iter().len(),
        bytes: copy.buckets.bytes() as u64,
        page_entries: copy.names(),
        chosen: node.light_choice(&id) == Some(true),
        stale,
        peers: progress.as_ref().map_or(0, |progress| progress.peers.len()),
        whole_thousandths: progress
            .filter(|progress| progress.is_snapshot)
            .map(|progress| progress.fetched_thousandths),
    };
    let following =
        FollowReport::new(Some(copy.name.clone()), id, node.follow_policies.for_page(&id), false);
    LightCopyReport { summary, light, following }
}

/// The light copies whose answers may be out of date, or that cannot fetch the names that they lack.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let api = survey.api;
    let mut problems = Vec::new();
    let copies = api.node.light_copies();
    // Any query can bring a copy of a stranger's page, whose peers do not concern the user.
    let chosen =
        copies.iter().map(LightCopy::id).filter(|id| api.node.who_chose_page(id).is_chosen());
    let without_peer = match (api.peers(), api.daemon) {
        (Some(peers), _) => peers.pages_without_peer(chosen.collect()),
        (None, Some(_)) => chosen.collect(),
        (None, None) => Vec::new(),
    };
    for copy in &copies {
        let page = || copy.name.clone();
        if let Some(reason) = copy.staleness(api.node.timestamp()) {
            let kind =
                ProblemKind::LightCopyStale { page: page(), reason: StaleReason::Light(reason) };
            let remedy = copy.forked.map(|_| Remedy::FetchWholePage { page: page() });
            problems.push(Problem::new(kind).with_remedy(remedy));
        }
        if without_peer.contains(&copy.id()) {
            let kind = ProblemKind::LightCopyWithoutPeer { page: page() };
            problems.push(Problem::new(kind));
        }
    }
    problems
}

/// A light copy on the way to a name. Its support is the power that signed its seal.
pub(crate) fn build_lookup_step(
    api: Api<'_>,
    copy: &LightCopy,
    proof: LinkProofResult,
) -> LookupPathPage {
    let stale = copy.staleness(api.node.timestamp());
    let (power, total) = copy.seal.signed();
    let share = power * u64::from(BASIS_POINTS) / total.max(1);
    let strength_bp = if stale.is_none() { share as u16 } else { 0 };
    LookupPathPage {
        name: copy.name.clone(),
        page: copy.id(),
        is_light: true,
        height: copy.seal.newest.height,
        seal: copy.seal.newest.id,
        strength_bp,
        coherence_bp: if strength_bp > 0 { BASIS_POINTS } else { 0 },
        stale: stale.map(StaleReason::Light),
        forked: copy.forked,
        proof,
        operation: None,
    }
}
