//! This machine on the home view: its health, and the line for root that lets all programs use the pages' names.

use std::cmp::Reverse;

use djdns_api::{
    problem::{InternalProblem, Problem, ProblemKind, Severity, block::BlockProblem},
    status::NodeStatus,
};
use djdns_base::{
    id::Id,
    util::{plural::join_displayed, sort::CompactSort},
};
use djdns_os::platform::Platform;
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, format_count},
    notices, ui,
    ui::equivalent_command,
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

/// The problems of a status that Home lists. It shows news for members, and a daemon that does not run, in their own places.
fn list_problems<'r>(
    console: &Console<'_>,
    report: &'r NodeStatus,
) -> impl Iterator<Item = &'r Problem> {
    // The page of a request to join is missing until it arrives, and the request shows that.
    let is_awaited = |page: &Id| {
        console.joins.iter().any(|join| join.page == page.to_string())
            || console.returns.iter().any(|row| row.page == *page)
    };
    report.problems.iter().filter(move |problem| match &problem.kind {
        ProblemKind::NoDaemon => false,
        ProblemKind::PageMissing { page, is_out_of_space: false, .. } => !is_awaited(page),
        // It names a list, and lists are private.
        _ if console.keys.is_none()
            && matches!(
                problem.as_internal(),
                Some(InternalProblem::Block(BlockProblem::ListFailed { .. }))
            ) =>
        {
            false
        }
        _ => problem.severity > Severity::Info,
    })
}

/// The first problems that ask the user to do something, beginning with the errors.
fn select_urgent_problems<'r>(console: &Console<'_>, report: &'r NodeStatus) -> Vec<&'r Problem> {
    use InternalProblem::*;
    // A member gets these with the forms that help.
    let has_own_notice = |problem: &Problem| {
        !console.keys.unwrap_or_default().is_empty()
            && (matches!(problem.kind, ProblemKind::ParticipantsAway { .. })
                || matches!(
                    problem.as_internal(),
                    Some(Absences { .. } | SilentVoters { .. } | LoanFault { .. })
                ))
    };
    let is_urgent = |problem: &&Problem| match problem.severity {
        Severity::Error => report.daemon.is_some(),
        _ => {
            notices::tone_for_problem(problem) == StatusTone::Notice
                && !notices::is_dismissed(console, problem)
                && !has_own_notice(problem)
        }
    };
    let mut urgent: Vec<&Problem> = list_problems(console, report).filter(is_urgent).collect();
    urgent.sort_compact_by_key(|problem| Reverse(problem.severity));
    urgent.truncate(WARNINGS_SHOWN);
    urgent
}

/// The urgent problems of one severity, for the upper part of the home view.
pub(crate) fn render_urgent_problems(
    console: &mut Console<'_>,
    report: &NodeStatus,
    severity: Severity,
) -> Html {
    let urgent = select_urgent_problems(console, report);
    html! { @for problem in urgent.iter().filter(|problem| problem.severity == severity) { (notices::render_problem_notice(console, problem)) } }
}

/// The card at the end of the home view. `example` is a name of the user's page.
pub(crate) fn render_machine_card(
    console: &mut Console<'_>,
    report: &NodeStatus,
    example: Option<&str>,
) -> Html {
    let urgent = select_urgent_problems(console, report);
    let (dismissed, rest): (Vec<&Problem>, Vec<&Problem>) = list_problems(console, report)
        .filter(|problem| !urgent.contains(problem))
        .partition(|problem| notices::is_dismissed(console, problem));
    let state = match report.daemon {
        Some(_) => ui::status_dot(StatusTone::Good, "Running"),
        None => ui::status_dot(StatusTone::Dim, "Not running"),
    };
    let mut list = |problems: &[&Problem], noun: &str| {
        let all = html! { @for problem in problems { (notices::render_problem_notice(console, problem)) } };
        html! { @if !problems.is_empty() { (ui::collapsible(&format_count(problems.len(), noun), all)) } }
    };
    let (rest, dismissed) = (list(&rest, "notice"), list(&dismissed, "dismissed notice"));
    let body = html! {
        @match &console.machine {
            Some(machine) => (render_system_dns_setup(machine, example)),
            None if report.daemon.is_none() => @if example.is_none() { p .dim { "djdns starts when you found or join a club. You can also start it under DNS." } },
            None => p .dim { "djdns answers DNS queries at " (join_displayed(&report.dns, " and ")) "." },
        }
        (super::autostart::render_notice_settings(console))
        (rest)
        (dismissed)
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
