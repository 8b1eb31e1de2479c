//! The answer to `djdns attestations`: which seal is the newest, and which nodes confirm it (T6).

use std::{collections::BTreeMap, time::Duration};

use djdns_api::{
    freshness::{FreshnessReason, PageFreshness},
    problem::{InternalProblem, Problem, ProblemKind, StaleReason},
    report::{CandidateReport, Contradiction, FieldReport, VoiceReport},
};
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    attest::Attestation,
    attestations,
    attestations::{Candidate, Picture, Stale, Voice},
    limits::{BASIS_POINTS, SEAL_AHEAD},
};
use djdns_node::Node;
use djdns_page::Head;

use super::{Api, survey::NodeSurvey};
use crate::limits::{FIELD_ROWS_MAX, FIELD_SEATS_NAMED_MAX};

/// The answer to `djdns attestations`.
pub fn build_report(api: Api<'_>, governance: &Governance) -> FieldReport {
    let page = governance.page();
    let field = api.node.field(&page.id());
    let picture = field.picture(governance, api.node.now());
    let seats = group_seats_by_node(governance);
    let candidates = picture.candidates.iter().take(FIELD_ROWS_MAX);
    let freshness = explain_freshness(api, governance, &picture);
    FieldReport {
        page: page.name().clone(),
        page_id: page.id(),
        height: page.height(),
        seal: page.seal(),
        total_power: picture.total,
        attested: picture.attested,
        strength_bp: picture.strength_bp,
        coherence_bp: picture.coherence_bp,
        fresh: freshness.is_fresh(),
        freshness,
        candidates: candidates.map(|seal| report_candidate(seal, picture.total, &seats)).collect(),
        contradictions: field.evidence().take(FIELD_ROWS_MAX).map(report_contradiction).collect(),
    }
}

/// Why the page is served as stale, or `None` if it is not.
pub(crate) fn find_stale_reason(
    api: Api<'_>,
    page: &Governance,
    picture: &Picture,
) -> Option<StaleReason> {
    let node = api.node;
    let id = page.page().id();
    let forked = node.forked_at(&id).map(|height| StaleReason::Forked { height });
    let in_repair =
        || node.repair_target(&id).map(|(fault, height)| StaleReason::InRepair { fault, height });
    let awaited = || {
        node.awaited_seal(page).map(|(seal, height)| StaleReason::AwaitsChosenSeal { seal, height })
    };
    forked.or_else(in_repair).or_else(awaited).or_else(|| {
        let attestations::Freshness::Stale(reason) = picture.freshness else { return None };
        if is_seal_dated_ahead(node, page) {
            let Head { height, time, .. } = page.page().head();
            return Some(StaleReason::Ahead { height, sealed: Timestamp(time) });
        }
        let last_seen = matches!(reason, Stale::Behind(_))
            .then(|| find_last_confirming_node(api, picture))
            .flatten();
        Some(StaleReason::Unconfirmed { reason, last_seen })
    })
}

/// The stale pages. Forked and damaged pages have a problem of their own.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let problem = |page: &Governance| {
        let id = page.page().id();
        let name = page.page().name();
        if node.forked_at(&id).is_some() || node.repair_target(&id).is_some() {
            return None;
        }
        let reason = find_stale_reason(survey.api, page, &node.picture(page))?;
        let kind = ProblemKind::PageStale {
            page: name.clone(),
            is_ahead: is_seal_dated_ahead(node, page),
            reason,
        };
        Some(Problem::new(kind))
    };

    let mut problems = Vec::new();
    let mut in_trees = 0;
    for page in &survey.served {
        match problem(page) {
            Some(_) if node.is_chosen_only_by_tree(&page.page().id()) => in_trees += 1,
            found => problems.extend(found),
        }
    }
    if in_trees > 0 {
        problems.push(InternalProblem::TreePagesStale(in_trees).into());
    }
    problems
}

/// Whether the newest seal here is dated so far ahead that peers do not accept it yet (T7).
pub(crate) fn is_seal_dated_ahead(node: &Node, page: &Governance) -> bool {
    page.page().head().time > node.now().saturating_add(SEAL_AHEAD.as_secs())
}

/// The node that last confirmed a missing seal and the time since, if none that did is connected.
fn find_last_confirming_node(api: Api<'_>, picture: &Picture) -> Option<(PublicKey, Duration)> {
    let node = api.node;
    let voices = &picture.candidates.first()?.voices;
    let newest = voices.iter().max_by_key(|voice| voice.time)?;
    let peers = api.peers();
    if peers.is_some_and(|peers| voices.iter().any(|voice| peers.is_connected(&voice.node))) {
        return None;
    }
    let seen = peers.and_then(|peers| peers.met(&newest.node)).map_or(0, |at| at.0);
    Some((newest.node, Duration::from_secs(node.now().saturating_sub(newest.time.max(seen)))))
}

/// Why the page is fresh or stale.
pub(crate) fn explain_freshness(
    api: Api<'_>,
    page: &Governance,
    picture: &Picture,
) -> PageFreshness {
    // The text about a stale page already names its own seal.
    let peers = api.peers().filter(|_| !is_seal_dated_ahead(api.node, page));
    let postponed = peers.and_then(|peers| peers.postponed(&page.page().id()));
    let reason = match (find_stale_reason(api, page, picture), picture.freshness) {
        (Some(reason), _) => FreshnessReason::Stale(reason),
        (_, attestations::Freshness::Demonstration) => FreshnessReason::Demonstration,
        (_, attestations::Freshness::Unsealable) => FreshnessReason::Unsealable,
        _ => FreshnessReason::Confirmed,
    };
    PageFreshness { reason, postponed }
}

/// The participants that each node seals for.
fn group_seats_by_node(page: &Governance) -> BTreeMap<PublicKey, Vec<PublicKey>> {
    let mut seats: BTreeMap<PublicKey, Vec<PublicKey>> = BTreeMap::new();
    for (participant, node) in page.seats() {
        let named = seats.entry(node).or_default();
        if named.len() < FIELD_SEATS_NAMED_MAX && !named.contains(&participant) {
            named.push(participant);
        }
    }
    seats
}

fn report_candidate(
    candidate: &Candidate,
    total: u64,
    seats: &BTreeMap<PublicKey, Vec<PublicKey>>,
) -> CandidateReport {
    let voice = |voice: &Voice| VoiceReport {
        node: voice.node,
        power: voice.power,
        seats: seats.get(&voice.node).cloned().unwrap_or_default(),
        seats_count: voice.seats,
        time: Timestamp(voice.time),
        commit: voice.is_commit,
    };
    let share = candidate.support * u64::from(BASIS_POINTS) / total.max(1);
    CandidateReport {
        height: candidate.height,
        seal: candidate.seal,
        support: candidate.support,
        share_bp: share as u16,
        held: candidate.is_held,
        voices: candidate.voices.iter().take(FIELD_ROWS_MAX).map(voice).collect(),
    }
}

fn report_contradiction((one, other): &(Attestation, Attestation)) -> Contradiction {
    let seal = |said: &Attestation| (said.height(), said.seal());
    let seals = [one, other].map(seal).to_vec();
    Contradiction { node: one.node(), time: Timestamp(one.time()), seals }
}
