//! Makes a dropped milestone again from the log, so that this node can prove any seal that it has named (T9).
//!
//! That takes a replay of the log, which any peer can ask for. So a page replays for at most a tenth of the time.

use djdns_api::failure::Failure;
use djdns_base::{id::Id, time::Tick};

use crate::{Node, log::replay, sentence};

/// The pause after a replay, as a multiple of its duration (choice).
const REPLAY_PAUSE_FACTOR: u32 = 10;

/// The state of the replays of one page.
#[derive(Default)]
pub struct MilestoneRebuildState {
    /// The height of the seal that is wanted.
    wanted: Option<u64>,
    /// Requests before this time are ignored. Their senders ask again.
    rests_until: Tick,
}

/// Notes that the proof of the seal at this height is wanted, if its milestone was dropped.
pub fn request_milestone(node: &Node, page: &Id, height: u64) {
    let mut state = node.lock_state();
    let Some(held) = state.pages.get_mut(page) else { return };

    let is_dropped =
        held.certificates.as_ref().is_some_and(|ladder| ladder.may_have_dropped_milestone(height));
    if is_dropped && held.recall.wanted.is_none() && held.recall.rests_until <= node.tick() {
        held.recall.wanted = Some(height);
        node.notify_change(page);
    }
}

pub fn requested_height(node: &Node, page: &Id) -> Option<u64> {
    node.lock_state().pages.get(page)?.recall.wanted
}

/// Makes the wanted milestone. Blocks for as long as the replay takes.
pub fn rebuild_requested_milestone(node: &Node, page: &Id) {
    let Some(height) = requested_height(node, page) else { return };

    let started = node.tick();
    if let Err(failure) = add_milestone(node, page, height) {
        tracing::warn!(%page, height, %failure, "an earlier known seal cannot be proved");
    }

    let now = node.tick();
    let rests_until = now + now.since(started) * REPLAY_PAUSE_FACTOR;
    node.lock_state().update_page(page, |held| {
        held.recall = MilestoneRebuildState { wanted: None, rests_until }
    });
}

fn add_milestone(node: &Node, page: &Id, height: u64) -> Result<(), Failure> {
    let mut log = node.read_whole(page).map_err(Failure::refused)?;
    if log.truncate_after_height(height).is_err() {
        return Err(Failure::not_found("the log has no state at that height"));
    }
    let earlier = replay::reopen_taking(&mut log, &mut |_, _, _| {}).map_err(Failure::refused)?;
    let then = earlier.page.page();

    // The user may have chosen another history meanwhile.
    let mut state = node.lock_state();
    let is_logged = node.store.find_in(page, &then.seal()).map_err(sentence)?.is_some();
    state.update_page(page, |held| {
        if let Some(ladder) = &mut held.certificates
            && ladder.may_have_dropped_milestone(then.height())
            && is_logged
        {
            *ladder = ladder.with_rebuilt_milestone(&earlier.ladder, then);
        }
    });
    Ok(())
}
