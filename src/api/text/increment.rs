//! Says what an incremental bundle has changed, and where the next file should go (S10).

use djdns_base::util::{
    message::{Message, message, step},
    people::DisplayNames,
    plural::{format_count, join_displayed},
};
use djdns_governance::route::{BundleTask, RouteStop};

use super::{display_domain_ascii, display_page_name, shell_word::quote_page_name};
use crate::increment::{
    IncrementAdditions, IncrementReport, NotSigningReason, OwnSealVote, PendingSeal, SealedChanges,
};

/// What has happened on this machine, one fact on each line.
pub fn describe_changes(report: &IncrementReport) -> Vec<String> {
    let mut lines = Vec::new();
    lines.extend(report.received.map(|received| describe_additions(report, received)));
    lines.extend(
        report.sealed.as_ref().map(|sealed| describe_sealed_changes(sealed, report.height)),
    );

    lines.extend(report.signed.map(|vote| match vote {
        OwnSealVote::Seal => "this machine has signed the next seal".to_owned(),
        OwnSealVote::NextRound => {
            "this machine has voted to let another machine propose the seal".to_owned()
        }
    }));
    if let Some(PendingSeal { percent, due, .. }) = &report.next_seal {
        lines.extend(percent.map(|percent| format!("the seal has {percent} % of its signatures")));
        lines.extend(due.map(|due| format!("the next seal cannot be proposed before {due}")));
    }
    lines
}

fn describe_additions(report: &IncrementReport, received: IncrementAdditions) -> String {
    let page = display_page_name(&report.name);
    let counts = [
        (received.seals, "seal"),
        (received.statements, "statement"),
        (received.signatures, "signature"),
    ];

    let mut parts = Vec::new();
    for (count, noun) in counts {
        if count > 0 {
            parts.push(format_count(count, noun));
        }
    }

    if !parts.is_empty() {
        format!("new for {page}: {}", parts.join(", "))
    } else if received.height < report.height && report.sealed.is_none() {
        format!("nothing is new: {page} is newer on this machine than in the file")
    } else {
        format!("nothing is new: {page} already has all of this file")
    }
}

fn describe_sealed_changes(sealed: &SealedChanges, height: u64) -> String {
    let mut parts: Vec<String> = sealed.names.iter().map(display_domain_ascii).collect();
    if sealed.more_names > 0 {
        parts.push(format_count(sealed.more_names, "more name"));
    }
    if sealed.has_roster_change {
        parts.push("a change of members or rules".to_owned());
    }

    if parts.is_empty() {
        return format!("the seal at height {height} is complete");
    }
    format!("final at height {height}: {}", parts.join(", "))
}

/// Why this machine has not signed, and what helps.
pub fn explain_not_signing(report: &IncrementReport) -> Option<Message> {
    let page = display_page_name(&report.name);
    let explanation = match report.silence.as_ref()? {
        NotSigningReason::HeldBack(problem) => {
            return Some(problem.message(&DisplayNames::unnamed()));
        }
        NotSigningReason::Restored => {
            message!("Its data was restored or copied, so it may have forgotten what it has signed")
                .cause(format!("It signs again once djdns runs here and connects to other machines of {page}"))
                .step(step!(
                    "If that is impossible and the old machine is gone, import the whole page into a new data directory, and run "
                    ["djdns host {} --old-node-lost", page_selector(report)]
                    " there"
                ))
        }
        NotSigningReason::MayBeCopy => {
            message!("Windows cannot show whether its data is an old copy, which may lack what it has signed")
                .cause(format!(
                    "It signs while djdns runs here, once it has connected to another machine of {page}"
                ))
        }
    };
    Some(
        message!("this machine passes signatures on, but signs no seal from a file")
            .then(explanation),
    )
}

/// Whose machine the file should visit next, and its substitutes.
pub fn describe_next_recipients(report: &IncrementReport, people: &DisplayNames) -> Vec<String> {
    let Some((RouteStop { member, errand }, substitutes)) = report.route.stops.split_first() else {
        return vec!["No other machine needs a file now".to_owned()];
    };

    let purpose = match errand {
        BundleTask::Propose => "to propose the seal".to_owned(),
        BundleTask::Sign => "to sign the seal".to_owned(),
        BundleTask::Host => format!("to run `djdns host {}` there", page_selector(report)),
        BundleTask::Vote => "for a vote".to_owned(),
        BundleTask::CatchUp => "which lacks the newest seal".to_owned(),
        BundleTask::PassOn => "to continue the seal".to_owned(),
    };
    let mut lines = vec![format!("Next: the machine of {}, {purpose}", people.person(member))];

    if !substitutes.is_empty() {
        let names =
            join_displayed(substitutes.iter().map(|stop| people.person(&stop.member)), ", ");
        lines.push(format!("If that machine is not available: {names}"));
    }
    let turn_ends = report.next_seal.as_ref().and_then(|seal| seal.turn_ends);
    if let Some(end) = turn_ends.filter(|_| *errand == BundleTask::Propose) {
        lines.push(format!("Without it, the other machines can take over after {end}"));
    }
    lines
}

/// The command that writes the next file, without its destination.
pub fn export_command(report: &IncrementReport) -> String {
    format!("djdns page export {} --since {}", page_selector(report), report.route.since)
}

fn page_selector(report: &IncrementReport) -> String {
    if report.is_named { quote_page_name(&report.name) } else { report.page.short() }
}
