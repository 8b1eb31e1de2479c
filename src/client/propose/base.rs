//! Causes a seal before a proposal, so that the proposal gets its 30 days or a free slot (S6, P5).
//!
//! The command waits up to 5 s for that seal. If a correction needs a slot and no seal can be made yet, the earlier proposal is withdrawn
//! anyway, and the command lists the changes that have to be repeated after the next seal.

use djdns_api::{control::calls, draft::Draft, plan::NextSealEffects};
use djdns_base::{key::SecretKey, util::message::message};
use djdns_governance::{
    limits::BASE_SEAL_AGE_MAX,
    machines::{MachineLane, MachineList},
    operation::Track,
    statement::{Body, Statement},
};
use djdns_handlers::limits::BASE_SEAL_TIMEOUT;
use djdns_os::clock;

use crate::{Client, Result, limits::BASE_SEAL_POLL_INTERVAL, signing};

/// Causes a seal if the newest seal is old. Returns whether the draft is outdated now.
pub(super) fn seal_if_base_is_old(
    client: &mut Client,
    key: &SecretKey,
    draft: &Draft,
    track: Track,
) -> Result<bool> {
    if clock::now().saturating_sub(draft.seal_time) <= BASE_SEAL_AGE_MAX.as_secs() {
        return Ok(false);
    }

    let next =
        client.call(calls::plan::AssessNextSeal { page: draft.page, author: key.public() })?;
    let needs_time = track == Track::Two || !next.decides_alone;
    if !(next.renews_base && next.is_near && needs_time) {
        return Ok(false);
    }

    trigger_seal(client, key, draft, &next)?;
    Ok(true)
}

/// Causes a seal if that frees the slots of withdrawn operations.
pub(super) fn seal_to_free_slots(
    client: &mut Client,
    key: &SecretKey,
    draft: &Draft,
) -> Result<()> {
    let next =
        client.call(calls::plan::AssessNextSeal { page: draft.page, author: key.public() })?;
    if next.frees_slots && !trigger_seal(client, key, draft, &next)? {
        client.show_hint(
            message!("the next seal frees the slots of your withdrawn changes")
                .step("Propose the rest then")
                .joined(". "),
        );
    }
    Ok(())
}

/// Returns whether the seal has come.
fn trigger_seal(
    client: &mut Client,
    key: &SecretKey,
    draft: &Draft,
    next: &NextSealEffects,
) -> Result<bool> {
    let mut waits = next.is_near && client.daemon_runs()?;
    if next.needs_presence {
        let Some(presence) = sign_unchanged_presence(key, draft) else { return Ok(false) };

        // The proposal is possible without a new seal, so a failure does not stop it.
        if let Err(error) = signing::submit_statements(client, &[presence]) {
            tracing::debug!("the presence that should cause a seal was refused: {error}");
            waits = false;
        }
    }

    let page = draft.page.to_string();
    let deadline = clock::monotonic_now() + BASE_SEAL_TIMEOUT;
    loop {
        if signing::fetch_draft_unchecked(client, &page, &key.public(), Vec::new(), 0)?.seal
            != draft.seal
        {
            return Ok(true);
        }
        if !waits || clock::monotonic_now() >= deadline {
            return Ok(false);
        }
        clock::pause(BASE_SEAL_POLL_INTERVAL);
    }
}

/// The author's presence with a new sequence.
fn sign_unchanged_presence(key: &SecretKey, draft: &Draft) -> Option<Statement> {
    let mut presence = draft.presence.clone()?;

    // Without stamps, the new sequence would count as a change of every setting (G6).
    if !presence.has_stamps() {
        MachineList::from_presence(&presence).write_to_presence(&mut presence);
    }

    let lane = MachineLane::for_machine(&draft.page, &presence, &draft.node?);
    presence.sequence = lane.next_sequence(draft.presence_sequence);
    Statement::sign(&draft.page, Body::Presence(presence), key).ok()
}
