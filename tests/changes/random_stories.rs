//! Members, a requester and a job change names at random. In the end the records have to agree with the model.
//!
//! In each story, three to five members, a requester without a vote and a job take twelve random steps. They set, delete, rename and import
//! names, retry, vote, take votes back, and go offline. Between the steps they run any `vote`, `retry` or `undo` command that was printed
//! earlier. Then all members approve what they are offered. A plain model, which uses nothing of the
//! library, checks that:
//!
//! - each change is served, was replaced by a later change, or its author was told that it failed;
//! - a requester never loses to her own earlier request;
//! - a change whose votes were taken back is not final, or else a voter is told;
//! - a rename loses a record only if a member has acted on a machine that was offline;
//! - an old `vote` command never removes the old name of a rename without creating the new name;
//! - `retry` adds only records that its author had added, removes only records that she had removed or replaced, or moves a renamed name.
//!
//! The model knows no history, so it stops judging a name once a revert has changed it.
//!
//! At the end, one change of a host or an album is lost: to a rival, a rejection, its age, or the proposal that it builds on. Either side
//! may be a rename. A second model, which knows only what people meant, says exactly what has to be served after the retry.
//!
//! Without daemons, the people who are online share one machine, bundles reach the others, and weeks can pass. With daemons, each of up to four
//! members has her own daemon on loopback, which stops when she leaves. The seeds run in parallel, and a failure prints its story as commands.
//! `DJDNS_TEST_PROGRAM` names another program to test, and `DJDNS_COMPARED_PROGRAM` one whose reports have to be equal.

mod actions;
mod bundles;
mod comparison;
mod daemons;
mod intents;
mod machines;
mod model;
mod old_commands;
mod retries;
mod story;

use self::{bundles::Bundles, daemons::Daemons, machines::Machines, story::Story};
use super::seeds::play_seeds;

fn play_story<M: Machines + 'static>(seed: u64) {
    let mut story = Story::new::<M>(seed);
    story.play();
    story.finish();
    retries::lose_and_retry(&mut story);
    story.compare_programs();
    assert!(story.differences == 0, "{} reports differ", story.differences);
}

#[test]
fn an_a_and_then_an_aaaa_record_both_arrive() {
    let mut story = Story::new::<Bundles>(0);
    story.set_record(0, "www", "A");
    story.set_record(0, "www", "AAAA");
    story.finish();
}

#[test]
fn each_fate_is_known_without_daemons() {
    play_seeds(4, 1, play_story::<Bundles>);
}

/// These stories mostly wait for timers, so several share a core.
#[test]
#[ignore = "runs many daemons: tests/run slow"]
fn each_fate_is_known_with_daemons() {
    play_seeds(4, 2, play_story::<Daemons>);
}
