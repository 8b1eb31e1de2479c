//! Finds out whether an author should cause a seal before she proposes (S6).

use djdns_api::plan::NextSealEffects;
use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance, limits::BASE_SEAL_AGE_MAX, seal_date::OperationAgeSource, sealing::Unready,
    statement::Statement, tally::voters_needed,
};
use djdns_page::genesis::reaches;

use crate::{
    Api,
    limits::BASE_SEAL_TIMEOUT,
    quorum::{NodeAttendance, SeatAvailability},
};

pub(super) fn assess_next_seal(
    api: Api<'_>,
    page: &Governance,
    author: &PublicKey,
) -> NextSealEffects {
    let node = api.node;
    let clock = node.now().saturating_sub(node.clock_lag(page).as_secs());
    let age = clock.saturating_sub(page.page().head().time);
    let roster = page.page().roster();
    let parameters = page.page().parameters();

    let attendance = NodeAttendance::collect(api);
    let seats = SeatAvailability::new(page, &attendance);
    let seals_alone = seats.own >= seats.quorum;
    let has_quorum = seals_alone || api.peers().is_some() && seats.has_quorum_online;

    // A machine that is not in sync could overwrite a newer presence of the author's other machine.
    let presence = page.presence(author).and_then(Statement::as_presence);
    let is_listed = presence.is_some_and(|presence| presence.machines().contains(&node.key()));
    let has_company = seals_alone || api.peers().is_some() && seats.held > seats.own;
    let is_in_sync = has_company && node.behind_problem(&node.lock_state(), page).is_none();

    // Without a daemon, a due seal is made only when a statement is submitted.
    let is_quiet = page.check_ready(clock) == Err(Unready::Nothing);
    let needs_presence = (is_quiet || api.daemon.is_none()) && is_listed && is_in_sync;
    let is_due = age + BASE_SEAL_TIMEOUT.as_secs() > u64::from(parameters.seal_interval);
    let is_held_back = node.seal_held_back_problem(&page.page().id()).is_some();

    let power = roster.power(author).unwrap_or(0);
    let ratifies_alone = voters_needed(parameters, roster.len()) <= 1
        && reaches(power.into(), parameters.track1_bp, roster.total().into());

    NextSealEffects {
        renews_base: age > BASE_SEAL_AGE_MAX.as_secs()
            && !page.page().is_demonstration()
            && !page.would_expire_recent(clock, clock, OperationAgeSource::Arrival),
        frees_slots: page.seal_frees_slots(author),
        decides_alone: seals_alone && ratifies_alone,
        needs_presence,
        is_near: has_quorum && is_due && !is_held_back && (needs_presence || !is_quiet),
    }
}
