//! Goes through every kind of problem and remedy.

use djdns_api::testing::{sample_all_variants, sample_problems};
use djdns_base::util::{
    message::{Step, message, step},
    people::DisplayNames,
};

use super::*;
use crate::message::MessageLayout;

const NAME: &str = "xn--kche-0ra.club.";

/// The problems that quote a setting, a host name or a directory, which the user has to find as it is written.
const LITERAL_CODES: [&str; 9] = [
    "setting-",
    "daemon-secondary",
    "service-fails",
    "root-names-hidden",
    "not-carried-over",
    "old-key",
    "storage-logs",
    "storage-page-repaired",
    "page-damaged",
];

#[test]
fn each_action_is_read_as_it_was_written() {
    for action in sample_all_variants::<RemedyStep>(NAME) {
        assert_eq!(RemedyStep::of(&Step::button(action.clone())), Some(action));
    }
}

#[test]
fn each_problem_can_be_said_without_a_terminal() {
    let mut faults = Vec::new();
    for problem in sample_problems(NAME) {
        let message = problem.message(&DisplayNames::default());
        let mut words = MessageLayout::new(&message).in_sight;
        words.extend(problem.actions().iter().map(label_step));

        let words = words.join("\n");
        let is_literal = LITERAL_CODES.iter().any(|code| problem.code().starts_with(code));
        let has_long_id = !is_literal
            && words.split(|letter: char| !letter.is_alphanumeric()).any(|word| word.len() >= 48);
        let has_terminal_word = !is_literal && words.contains("xn--")
            || ["`djdns ", " --", "küche.club. ", "küche.club.,", "küche.club.:"]
                .iter()
                .any(|part| words.contains(part));
        if message.fact.is_empty() || has_long_id || has_terminal_word {
            faults.push(words);
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn a_failure_has_only_safe_buttons() {
    let failure = message!("it failed")
        .step(step!(["djdns serve"]).action(RemedyStep::StartDaemon))
        .step(Step::button(RemedyStep::ConfirmClock))
        .step(Step::button(RemedyPlace::Network));
    let labels = |can_act| {
        let html = render_safe_buttons(&failure, can_act).into_string();
        ["Start djdns", "The clock is right", "Show the network"].map(|label| html.contains(label))
    };
    assert_eq!(labels(true), [true, false, true]);
    assert_eq!(labels(false), [false, false, true]);
}
