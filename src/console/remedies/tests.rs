//! Goes through every kind of problem and remedy.

mod samples;

use djdns_api::{
    grants::GrantProblem,
    problem::{
        InternalProblem, InternalRemedy, OtherProblem, OtherRemedy, ProblemKind, Remedy,
        steps::ProblemHelp,
    },
};
use djdns_base::util::people::DisplayNames;

use self::samples::sample_all_variants;
use super::*;
use crate::message::{Message, UNWORDED_FACT};

fn all_problems() -> Vec<Problem> {
    let kinds = sample_all_variants::<ProblemKind>().into_iter().map(Problem::new);
    // As one variant among many, these would hardly be reached.
    let internal = sample_all_variants::<InternalProblem>().into_iter().map(Problem::from);
    kinds.chain(internal).collect()
}

/// The commands in a text, without those that only show what Home shows too.
fn list_commands(text: &str) -> Vec<&str> {
    let commands = text.split('`').skip(1).step_by(2);
    commands
        .filter(|code| {
            code.starts_with("djdns ")
                && !code.starts_with("djdns status")
                && *code != "djdns peers"
        })
        .collect()
}

#[test]
fn each_remedy_is_a_button_or_needs_an_administrator() {
    for remedy in sample_all_variants::<Remedy>() {
        // The problem lists what is closed, with a button for each.
        let is_listed_by_problem = remedy == Remedy::Other(OtherRemedy(InternalRemedy::Reopen));
        let problem =
            Problem::new(ProblemKind::KeyRemoved { selector: String::new() }).with_remedy(remedy);
        assert!(
            problem.help() != ProblemHelp::Steps(Vec::new()) || is_listed_by_problem,
            "{problem:?}"
        );
    }
}

#[test]
fn each_problem_with_a_command_has_a_button() {
    // These name a command beside their own remedy, which the daemon adds.
    let has_own_remedy = |kind: &ProblemKind| {
        matches!(
            kind,
            ProblemKind::AddressLost { .. }
                | ProblemKind::LightCopyStale { .. }
                | ProblemKind::AfterRestore { .. }
        ) || matches!(
            kind,
            ProblemKind::Other(OtherProblem(
                InternalProblem::Grants(GrantProblem::GatewayClosed { .. })
                    | InternalProblem::NotCarriedOver(_)
            ))
        )
    };
    let lacks_button = |problem: &Problem| {
        problem.help() == ProblemHelp::Steps(Vec::new())
            && !has_own_remedy(&problem.kind)
            && !list_commands(&problem.to_string()).is_empty()
    };
    let lacking: Vec<String> = all_problems()
        .into_iter()
        .filter(lacks_button)
        .map(|problem| problem.to_string())
        .collect();
    assert!(lacking.is_empty(), "{lacking:#?}");
}

#[test]
fn each_problem_can_be_said_without_a_terminal() {
    let mut faults = Vec::new();
    for problem in all_problems() {
        let fact = problem.advice(&DisplayNames::default()).fact;
        let mut words = Message::parse(&fact).lines;
        let is_empty = words.iter().all(|line| line == UNWORDED_FACT);
        words.extend(problem.help().steps().iter().map(label_step));
        let words = words.join("\n").replace("`..`", "");
        let has_long_word = words.split(' ').any(|word| word.len() >= 48);
        if is_empty
            || has_long_word
            || ["`djdns ", " --", "xn--", ".."].iter().any(|part| words.contains(part))
        {
            faults.push((fact, words));
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}
