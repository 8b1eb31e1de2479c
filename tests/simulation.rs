//! The scenarios of `djdns simulate`: many nodes in one process, in virtual time.
//!
//! Each test runs a few seeds, and `DJDNS_FULL=1` twenty times as many. The seeds run in the program, so that the large
//! scenarios can use an optimised program, which `DJDNS_TEST_PROGRAM` names.

use std::{collections::BTreeMap, process::Command};

use djdns_simulation::{
    Crowd, scale,
    scenario::{EMBEDDED, Scenario},
};
use djdns_store::fake::Survival;
use serde::Deserialize;

/// The result of one seed, as `djdns simulate --json` prints it.
#[derive(Debug, PartialEq, Deserialize)]
struct Outcome {
    ok: bool,
    failure: Option<String>,
    changes: u64,
    answered: u64,
    taken_over: u64,
    lied: u64,
    again: String,
    /// At how many heights a life has reached each rare state.
    #[serde(default)]
    reached: BTreeMap<String, u64>,
    #[serde(flatten)]
    other_fields: serde_json::Value,
}

fn is_full() -> bool {
    std::env::var_os("DJDNS_FULL").is_some_and(|full| full == "1")
}

fn text(name: &str) -> String {
    let (_, text) = EMBEDDED.iter().find(|(known, _)| *known == name).expect("it is embedded");
    (*text).to_owned()
}

fn scenario(name: &str) -> Scenario {
    read(name, &text(name))
}

fn read(name: &str, text: &str) -> Scenario {
    Scenario::read(name, text).unwrap_or_else(|refusal| panic!("{refusal}"))
}

/// Runs the first seeds of a scenario.
fn outcomes(name: &str, seeds: u64) -> Vec<Outcome> {
    let home = tempfile::tempdir().expect("a directory");
    let program = std::env::var_os("DJDNS_TEST_PROGRAM");
    let output = Command::new(program.unwrap_or(env!("CARGO_BIN_EXE_djdns").into()))
        .args(["simulate", name, "--json", "--seeds", &seeds.to_string()])
        .env("DJDNS_DATA_DIR", home.path().join("data"))
        .env("DJDNS_KEYS", home.path().join("keys"))
        .output()
        .expect("the program starts");

    // After a failed seed, the error follows the list.
    let mut printed = serde_json::Deserializer::from_slice(&output.stdout);
    let outcomes = Vec::<Outcome>::deserialize(&mut printed)
        .unwrap_or_else(|error| panic!("{error}: {output:?}"));
    assert_eq!(outcomes.len() as u64, seeds);
    outcomes
}

/// Every seed must end well. A failure names the command that runs it again.
fn check(name: &str, seeds: u64) -> Vec<Outcome> {
    let outcomes = outcomes(name, if is_full() { seeds * 20 } else { seeds });
    let failed = outcomes.iter().filter(|outcome| !outcome.ok);
    let failed: Vec<String> = failed
        .map(|outcome| {
            format!("{}\n    {}", outcome.failure.clone().unwrap_or_default(), outcome.again)
        })
        .collect();
    assert!(
        failed.is_empty(),
        "{} of {} seeds:\n{}",
        failed.len(),
        outcomes.len(),
        failed.join("\n")
    );
    outcomes
}

#[test]
fn nodes_in_step_end_equal() {
    check("in-step", 3);
}

#[test]
fn nodes_end_equal_over_a_network_that_loses_messages() {
    check("lossy", 3);
}

#[test]
fn parted_halves_end_equal() {
    check("partition", 3);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn acknowledged_changes_survive_stopped_disks() {
    check("crashes", 8);
}

#[test]
fn nodes_whose_clocks_are_wrong_end_equal() {
    check("clocks", 3);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn a_hundred_nodes_end_equal() {
    check("hundred", 1);
}

/// N4 accepts: a change reaches each node once, for fewer bytes than plain flooding, and over few others.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_change_costs_less_than_flooding() {
    let (costs, _) = scale::measure_costs(100, 1).unwrap();
    for change in [&costs.ballot, &costs.seal] {
        assert_eq!((change.reached, change.received_again), (100, 0), "{change:?}");
        assert!(change.hops_max <= 12 && change.seconds_last < 10.0, "{change:?}");
        assert!(change.announced_again < 12.0, "{change:?}");
        assert!(change.bytes < change.flooding.bytes, "{change:?}");
    }
    assert!(costs.idle_bytes < 100_000.0, "{costs:?}");
}

/// N7 accepts: honest peers of a node that restarts, while one machine takes all its inbound places.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_surrounded_node_keeps_honest_peers() {
    let eclipse = scale::eclipse(40, 150, 1).unwrap();
    assert!(eclipse.outbound_honest >= 2, "{eclipse:?}");
    assert!(eclipse.seconds.is_some_and(|seconds| seconds < 60.0), "{eclipse:?}");
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn nodes_behind_one_way_links_end_equal() {
    check("one-way", 3);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn nodes_whose_clocks_jump_end_equal() {
    check("jumps", 3);
}

/// T7: a seal that is dated ahead is held back, and other statements do not wait for it.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn statements_pass_a_seal_that_is_held_back() {
    check("ahead", 3);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn withheld_ballots_change_nothing_in_the_end() {
    check("withheld", 3);
}

/// The other nodes need the withheld ballots: before those are handed out, they do not agree.
#[test]
fn nodes_disagree_while_ballots_are_withheld() {
    let soon = text("withheld").replace("seconds = 600", "seconds = 190");
    let failure = |text: &str| {
        let scenario = read("withheld", text);
        let outcome = djdns_simulation::run("withheld", &scenario, 1, &mut Crowd::default());
        outcome.failure.unwrap_or_default()
    };
    assert!(failure(&soon).contains("different answers"), "{}", failure(&soon));
    let open = soon.replace("at = 3\ndo = \"withhold\"", "at = 185\ndo = \"withhold\"");
    assert!(failure(&open).contains("ends at height 1"), "{}", failure(&open));
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_run_continues_after_every_crash() {
    for (n, survival) in Survival::all().enumerate() {
        let scenario = Scenario { survival: Some(n), ..scenario("crashes") };
        let seed = n as u64 + 1;
        let outcome = djdns_simulation::run("crashes", &scenario, seed, &mut Crowd::default());
        assert!(outcome.ok, "{survival:?}: {outcome:?}");
    }
}

/// S2 to S5: each height gets one seal, and every change becomes final. 10,000 seeds in the full run.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn friends_seal_a_page_with_their_own_nodes() {
    check("friends", if is_full() { 500 } else { 10 });
}

/// S1, S4: a returning node stores the replaced statements that its seal lists.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn replaced_statements_leave_logs_whole() {
    check("replaced", 6);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn seven_nodes_seal_through_partitions_and_crashes() {
    check("council", 6);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn seats_move_under_partitions_without_a_fork() {
    check("seats", 8);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn a_page_is_sealed_beside_a_two_faced_node() {
    check("two-faced", 6);
}

#[test]
#[ignore = "needs an optimised program: tests/run slow"]
fn fifty_nodes_seal_a_page_together() {
    check("assembly", 1);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn honest_nodes_end_equal_beside_a_dishonest_one() {
    check("stubborn", 4);
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn a_page_fetched_from_dishonest_nodes_is_checked() {
    for outcome in check("fetching", 5) {
        assert!(outcome.taken_over >= 3 && outcome.answered > 40, "{outcome:?}");
    }
}

#[test]
fn a_large_change_crosses_a_slow_line() {
    check("slow-line", 2);
}

#[test]
fn peers_that_trickle_hold_up_no_page() {
    check("trickle", 2);
}

/// The honest state is served, whatever the dishonest node and its thousand keys send.
#[test]
#[ignore = "needs an optimised program: tests/run slow"]
fn three_honest_seats_of_four_decide() {
    check("byzantine", 300);
}

/// The same where keys count instead of power: then the honest state cannot win.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn counting_keys_lets_the_dishonest_node_win() {
    for outcome in outcomes("uncounted", 2) {
        let failure = outcome.failure.unwrap_or_default();
        assert!(failure.contains("does not serve 192.0.2.1 for www"), "{failure}");
    }
}

/// After a hundred rounds no honest node keeps a peer that sent it false statements. Each run checks that;
/// this test adds that both dishonest nodes were found, after a hundred rounds.
#[test]
#[ignore = "needs an optimised program: tests/run slow"]
fn dishonest_nodes_are_found_and_disconnected() {
    check_liars("two-liars");
}

#[test]
#[ignore = "needs an optimised program: tests/run slow"]
fn colluding_nodes_are_found_and_disconnected() {
    check_liars("colluding");
}

fn check_liars(name: &str) {
    for outcome in check(name, 4) {
        assert!(outcome.changes >= 100 && outcome.lied == 2, "{outcome:?}");
    }
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn an_old_copy_finds_peers_by_its_own_addresses() {
    check("aged", 1);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    assert_eq!(outcomes("lossy", 2), outcomes("lossy", 2));
}

/// Lives test a rule only if they reach the state for which it exists. Any change of the program changes what a seed draws, so more
/// seeds get a chance before a required state counts as never reached.
fn check_lives(seeds: u64, is_required: fn(&str) -> bool) {
    let mut reached: BTreeMap<String, u64> = BTreeMap::new();
    for seeds in [seeds, 5 * seeds] {
        for (state, heights) in check("life", seeds).into_iter().flat_map(|life| life.reached) {
            *reached.entry(state).or_default() += heights;
        }

        reached.retain(|state, _| is_required(state));
        if reached.values().min() > Some(&0) {
            return;
        }
    }
    panic!("a rare state is never reached: {reached:?}");
}

/// S2, S5: no mishap of honest members stops a page that still has a quorum. Two states are too rare for so few lives.
#[test]
fn a_club_goes_on_after_any_mishap() {
    check_lives(7, |state| !["late_commit", "lock_ended"].contains(&state));
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn many_clubs_go_on_after_any_mishap() {
    check_lives(100, |_| true);
}
