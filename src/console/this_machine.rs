//! This machine on the home view: its health, and the line for root that lets all programs use the pages' names.

use djdns_api::{
    problem::{InternalProblem, Problem, ProblemKind, Severity},
    status::NodeStatus,
    text::{
        capitalize,
        problem::{find_worst_problem, headline, listed_problems},
    },
};
use djdns_base::util::plural::join_displayed;
use djdns_os::platform::Platform;
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, format_count, render_sentence},
    notices,
    ui::{self, equivalent_command},
};

/// The most warnings above the clubs on the home view (choice: half a screen of a phone). The card has the rest.
const WARNINGS_SHOWN: usize = 3;

/// How this machine's programs reach djdns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineDnsSetup {
    /// Whether they send their DNS queries to djdns.
    pub asks_djdns: bool,
    /// The top-level labels whose sites and services they open by https.
    pub https_labels: Vec<String>,
    /// The commands that set up what is missing. They need root.
    pub root_line: String,
}

/// The warning for the top of the home view, if names do not resolve or changes are refused.
pub(crate) fn render_failure_warning(console: &Console<'_>, report: &NodeStatus) -> Html {
    // The page of a request to join is missing until it arrives, and the request shows that.
    let is_awaited = |problem: &Problem| {
        !console.joins.is_empty()
            && matches!(problem.kind, ProblemKind::PageMissing { is_out_of_space: false, .. })
    };
    let error = find_worst_problem(&report.problems).filter(|problem| {
        report.daemon.is_some() && problem.severity == Severity::Error && !is_awaited(problem)
    });
    html! {
        @if let Some(error) = error {
            (ui::notice(StatusTone::Bad, "Something is wrong on this machine", html! {
                p { (render_sentence(&capitalize(headline(error).text))) ". " a href="#machine" { "Show the details" } }
            }))
        }
    }
}

/// The first problems that ask the user to do something.
fn select_urgent_problems<'r>(console: &Console<'_>, report: &'r NodeStatus) -> Vec<&'r Problem> {
    // A member gets the warning of absences with its button.
    let has_own_notice = |problem: &Problem| {
        !console.keys.unwrap_or_default().is_empty()
            && (matches!(problem.kind, ProblemKind::ParticipantsAway { .. })
                || matches!(
                    problem.as_internal(),
                    Some(InternalProblem::Absences { .. } | InternalProblem::SilentVoters { .. })
                ))
    };
    let asking = listed_problems(&report.problems).filter(|problem| {
        notices::tone_for_problem(problem) == StatusTone::Notice
            && !notices::is_dismissed(console, problem)
            && !has_own_notice(problem)
    });
    asking.take(WARNINGS_SHOWN).collect()
}

/// The warnings for the upper part of the home view.
pub(crate) fn render_warnings(console: &Console<'_>, report: &NodeStatus) -> Html {
    html! { @for problem in select_urgent_problems(console, report) { (notices::render_problem_notice(console, problem)) } }
}

/// The card at the end of the home view. `example` is a name of the user's page.
pub(crate) fn render_machine_card(
    console: &Console<'_>,
    report: &NodeStatus,
    example: Option<&str>,
) -> Html {
    let urgent = select_urgent_problems(console, report);
    let (dismissed, rest): (Vec<&Problem>, Vec<&Problem>) = listed_problems(&report.problems)
        .filter(|problem| !urgent.contains(problem))
        .partition(|problem| notices::is_dismissed(console, problem));
    let state = match report.daemon {
        Some(_) => ui::status_dot(StatusTone::Good, "Running"),
        None => ui::status_dot(StatusTone::Dim, "Not running"),
    };
    let list = |problems: &[&Problem], noun: &str| {
        let all = html! { @for problem in problems { (notices::render_problem_notice(console, problem)) } };
        html! { @if !problems.is_empty() { (ui::collapsible(&format_count(problems.len(), noun), all)) } }
    };
    let body = html! {
        @match &console.machine {
            Some(machine) => (render_system_dns_setup(machine, example)),
            None if report.daemon.is_none() => p .dim { "djdns starts when you found or join a club." },
            None => p .dim { "djdns answers DNS queries at " (join_displayed(&report.dns, " and ")) "." },
        }
        (super::autostart::render_notice_settings(console))
        (list(&rest, "notice"))
        (list(&dismissed, "dismissed notice"))
        @if console.keys.is_some() { p .small { a href=(super::uninstall::PATH) { "Remove djdns" } } }
        (equivalent_command(&["status"]))
    };
    html! { div #machine { (ui::card("This machine", state, body)) } }
}

fn render_system_dns_setup(machine: &MachineDnsSetup, example: Option<&str>) -> Html {
    let line = html! {
        @if Platform::CURRENT == Platform::Windows {
            p { "Right-click PowerShell in the Start menu, choose “Run as administrator”, and paste this line:" }
        } @else {
            p { "This needs the administrator's password, so paste this line into a terminal:" }
        }
        (ui::copy_box("the line for the terminal", &machine.root_line))
    };
    html! {
        p .dim {
            @if machine.asks_djdns { "All programs on this machine can use the names of your clubs." }
            @else { "Sites and services open from this console. Other programs do not know the names of your clubs yet." }
        }
        @if !machine.root_line.is_empty() {
            @let summary = match example {
                Some(host) => format!("Make https://{} work in every program", djdns_api::text::display_domain(host)),
                None => "Let every program use djdns".to_owned(),
            };
            (ui::collapsible(&summary, html! { div .stack { (line) } }))
        }
    }
}
