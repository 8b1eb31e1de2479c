//! The messages of problems, and the summary of a list of problems.
//!
//! One arm of one `match` describes a problem: its code, severity, area, headline, fact, cause and steps. [`kinds`] has the arms of
//! [`ProblemKind`], and leads to the files of the enums in it. docs/reference/problems.md is made from these descriptions.

mod block;
mod daemon;
pub(crate) mod description;
mod home_network;
mod internal;
pub mod json;
mod kinds;
mod notices;
mod pages;
mod peers;
mod public_names;
mod remedy;
mod restore;
mod stop;
mod storage;

use std::{
    cmp::Reverse,
    fmt::{self, Formatter},
};

pub(crate) use daemon::take_port_53;
use djdns_base::util::{
    message::{Message, Part, message, step},
    people::{DisplayNames, DisplayWithNames, display_unnamed},
};
use djdns_os::platform::Platform;

use self::description::{Description, Headline};
use super::{absence, display_domain};
use crate::{
    problem::{
        InternalProblem, Problem, ProblemArea, ProblemKind, Remedy, Severity, steps::RemedyStep,
    },
    public_names::PublicNamesProblem,
};

/// The command that restarts the daemon.
pub const RESTART_COMMAND: &str = "djdns serve --restart";

impl Problem {
    #[doc(hidden)]
    pub fn new(kind: ProblemKind) -> Problem {
        let Description { severity, area, remedy, .. } =
            kinds::describe(&kind, None, &DisplayNames::default());
        Problem { kind, severity, remedy, area, inner_parts: None }
    }

    fn describe(&self, people: &DisplayNames) -> Description {
        kinds::describe(&self.kind, self.remedy.as_ref(), people)
    }

    /// The code, the fact, the cause and the steps.
    #[doc(hidden)]
    pub fn message(&self, people: &DisplayNames) -> Message {
        let message = self.describe(people).message;
        match &self.inner_parts {
            Some(parts) => message.because(&**parts),
            None => message,
        }
    }

    /// A word such as `no-daemon` or `peers-cut-off`, which stays the same in later versions.
    pub fn code(&self) -> String {
        self.message(&DisplayNames::default()).code().unwrap_or_default().to_owned()
    }

    /// The actions of its steps, in their order.
    #[doc(hidden)]
    pub fn actions(&self) -> Vec<RemedyStep> {
        self.message(&DisplayNames::default()).steps().filter_map(RemedyStep::of).collect()
    }

    /// Whether it waits for the user to do something.
    #[doc(hidden)]
    pub fn needs_user(&self) -> bool {
        use RemedyStep::{DismissRestore, Open, ReloadSettings, RestartDaemon};

        // These only show something, or follow an administrator's work.
        let solves = |action: &RemedyStep| {
            !matches!(action, Open(_) | ReloadSettings | RestartDaemon | DismissRestore)
        };
        self.describe(&DisplayNames::default()).needs_user
            || match &self.remedy {
                Some(Remedy::ShowPeers | Remedy::ShowAttestations { .. }) => false,
                Some(_) => true,
                None => self.actions().iter().any(solves),
            }
    }
}

display_unnamed!(Problem);

impl DisplayWithNames for Problem {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        f.pad(&self.message(people).to_text())
    }
}

/// The problem that the summary names, besides a missing daemon.
pub fn find_worst_problem(problems: &[Problem]) -> Option<&Problem> {
    let of_node = problems.iter().filter(|problem| problem.kind != ProblemKind::NoDaemon);
    let is_harmless = |problem: &Problem| {
        problem.kind == ProblemKind::QueryLogOn
            || problem.as_public_names().is_some_and(PublicNamesProblem::is_harmless)
    };

    let people = DisplayNames::default();
    of_node
        .filter(|problem| !is_harmless(problem))
        .min_by_key(|problem| (problem.describe(&people).rank, Reverse(problem.severity)))
}

/// The health of a node in one line.
pub fn describe_health(problems: &[Problem]) -> Message {
    let people = DisplayNames::default();
    let no_daemon = problems.iter().find(|problem| problem.kind == ProblemKind::NoDaemon);
    let no_daemon = no_daemon.map(|problem| problem.message(&people));
    let Some(worst) = find_worst_problem(problems) else {
        return no_daemon.unwrap_or_else(|| "all is well".into());
    };

    let description = worst.describe(&people);
    let headline = match description.headline {
        Headline::Fixed(words) => words,
        Headline::Whole => description.message,
    };
    match no_daemon {
        // That problem says how to start the service.
        Some(no_daemon) if problems.iter().any(is_service_down) => {
            message!("{}; ", no_daemon.fact).because(headline)
        }
        Some(no_daemon) => continue_line(no_daemon, &headline),
        None if worst.severity == Severity::Error => headline,
        None => message!("names resolve; ").because(headline),
    }
}

/// Two messages in one line.
fn continue_line(first: Message, second: &Message) -> Message {
    let line = first.cause(second.fact.as_str()).joined("; ");
    second.parts().fold(line, |line, (joint, part)| match part {
        Part::Cause(cause) => line.cause(cause.as_str()).joined(joint),
        Part::Step(step) => line.step(step.clone()).joined(joint),
    })
}

/// The text of [`describe_health`].
pub fn summarize_health(problems: &[Problem]) -> String {
    describe_health(problems).to_text()
}

/// The health for a reader who may not learn page ids. It has only fixed sentences, because the details of a problem may name a page.
pub fn describe_health_without_ids(problems: &[Problem]) -> Vec<String> {
    let mut lines = vec![summarize_health(problems)];
    if listed_problems(problems).next().is_some() {
        lines.push("`djdns status` on the daemon's machine has the details".to_owned());
    }
    lines
}

fn is_service_down(problem: &Problem) -> bool {
    matches!(problem.as_internal(), Some(InternalProblem::Nameserver(it)) if it.is_service_down())
}

/// The problems to list below the summary. News for participants has its own place in each face.
pub fn listed_problems(problems: &[Problem]) -> impl Iterator<Item = &Problem> {
    let in_summary = find_worst_problem(problems)
        .filter(|worst| worst.describe(&DisplayNames::default()).headline == Headline::Whole);
    problems.iter().filter(move |problem| {
        problem.severity > Severity::Info
            && problem.kind != ProblemKind::NoDaemon
            && Some(*problem) != in_summary
    })
}

/// The [`listed_problems`] of some areas.
pub fn problems_in_areas<'p>(
    problems: &'p [Problem],
    areas: &'p [ProblemArea],
) -> impl Iterator<Item = &'p Problem> {
    listed_problems(problems).filter(|problem| areas.contains(&problem.area()))
}

/// A problem in the output of a daemon that starts. Most first starts lack port 53, so that takes only one line.
pub fn format_for_startup(problem: &Problem) -> String {
    match &problem.kind {
        ProblemKind::DefaultPortUnavailable { failure, instead }
            if instead.port() != failure.address.port() =>
        {
            daemon::summarize_port_fallback(Platform::CURRENT, failure, instead.port())
        }
        _ => problem.to_string(),
    }
}

/// A problem for a person: without keys and vote power.
pub fn describe_in_plain_words(problem: &Problem, people: &DisplayNames) -> Message {
    match &problem.kind {
        ProblemKind::PageStale { page, is_ahead: false, .. } => message!(
            "{} may be out of date, because this machine has not heard from enough members lately",
            display_domain(page)
        )
        .step("Keep djdns running until more of their machines are on")
        .step(step!(["djdns status --details"] " has the reason"))
        .joined(". "),
        ProblemKind::ParticipantsAway { page, away, is_stuck } => {
            let remedy = problem.remedy.as_ref();
            absence::describe_members_away(page, away, *is_stuck, remedy, people, Some(people))
        }
        _ => problem.message(people),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(kinds: &[ProblemKind], expect: &str, listed: &[ProblemKind]) {
        let problems: Vec<Problem> = kinds.iter().cloned().map(Problem::new).collect();
        assert_eq!(summarize_health(&problems), expect);
        let details: Vec<_> =
            listed_problems(&problems).map(|problem| problem.kind.clone()).collect();
        assert_eq!(details, listed);
    }

    #[test]
    fn the_summary_names_the_worst_problem() {
        use ProblemKind::*;
        const NO_DAEMON: &str = "no daemon is running, so DNS is not served: `djdns serve`";
        const DISK_FULL: &str =
            "the disk is full, so changes are refused. Free up space on the data directory's disk";
        let attention = "something needs attention, see below";
        check(&[], "all is well", &[]);
        check(&[NoDaemon], NO_DAEMON, &[]);
        check(&[QueryLogOn], "all is well", &[]);
        let lost = || LogLinesDropped { count: 1 };
        check(&[lost()], &format!("names resolve; {attention}"), &[lost()]);
        check(&[lost(), NoDaemon], &format!("{NO_DAEMON}; {attention}"), &[lost()]);
        check(&[NoRoot, DiskFull, lost()], DISK_FULL, &[NoRoot, lost()]);
        check(&[NoDaemon, DiskFull], &format!("{NO_DAEMON}; {DISK_FULL}"), &[]);
        let removed = KeyRemoved { selector: "club.".to_owned() };
        check(&[removed], &format!("names resolve; {attention}"), &[]);
    }
}
