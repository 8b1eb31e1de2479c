//! Says why changes of a page do not become final, and what helps (S2, S8).

use djdns_base::{
    time::{Timestamp, lasted},
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::singular_or_plural,
    },
};

use super::{display_domain, shell_word::shell_quote, steps};
use crate::quorum::{
    AlternativeSigners, NextSigner, ParticipantSample, QuorumObstacle, QuorumShortfall,
    QuorumWarning, SealProgress,
};

/// The condition that must hold before a page can be sealed. It follows "until".
pub(crate) fn describe_quorum_condition(
    &QuorumShortfall { shares, quorum, named, able }: &QuorumShortfall,
) -> String {
    let who = shares.reaching(quorum);
    if named < quorum {
        format!("{who} have named a node (so far {})", shares.number(named))
    } else {
        format!("the nodes of {who} can sign (now {})", shares.number(able))
    }
}

pub fn describe_obstacle(obstacle: &QuorumObstacle, people: &DisplayNames) -> Message {
    let page = display_domain(&obstacle.page);
    let condition = describe_quorum_condition(&obstacle.shortfall);
    let fact = message!(
        "changes of {page} do not become final, though names can still be changed, until {condition}"
    );
    add_remedies(fact, obstacle, people)
}

pub fn describe_quorum_warning(warning: &QuorumWarning, people: &DisplayNames) -> Message {
    match warning {
        QuorumWarning::Obstacle(obstacle) => {
            let page = display_domain(&obstacle.page);
            let condition = describe_quorum_condition(&obstacle.shortfall);
            let fact = message!(
                "after this change, changes of {page} do not become final until {condition}"
            );
            add_remedies(fact, obstacle, people)
        }
        QuorumWarning::AllNeeded { page, participants } => message!(
            "after this change, changes of {} become final only once the nodes of all {participants} participants have signed",
            display_domain(page)).step(steps::see_whose_turn("They")),
    }
}

/// The steps stay on the line of the fact.
fn add_remedies(fact: Message, obstacle: &QuorumObstacle, people: &DisplayNames) -> Message {
    let steps = suggest_remedies(obstacle, people).into_iter().enumerate();
    steps.fold(fact, |message, (n, step)| {
        message.step(step).joined(if n == 0 { ": " } else { "; " })
    })
}

fn suggest_remedies(obstacle: &QuorumObstacle, people: &DisplayNames) -> Vec<Step> {
    let QuorumObstacle { moved, lost, stranded, unnamed, .. } = obstacle;
    let name = shell_quote(&obstacle.page);
    let listed = |them| format_participants(them, people);
    let mut remedies = Vec::new();
    if moved.count > 0 {
        remedies.push(step!(
            ("start the old node of {0}, or if it is permanently lost, have {0} run ", listed(moved))
            ["djdns host {name} --old-node-lost"] " here"
        ));
    }
    if lost.count > 0 {
        let nodes = singular_or_plural(lost.count, "node", "nodes");
        remedies.push(format!("start the {nodes} of {}", listed(lost)).into());
    }
    if stranded.count > 0 {
        remedies.push(step!(
            (
                "start the node that signs for {0}, or if it is permanently lost, have {0} run ",
                listed(stranded)
            )["djdns host {name} --old-node-lost"]
        ));
    }
    if unnamed.count > 0 {
        let place = match unnamed.count {
            _ if obstacle.is_demonstration => "",
            1 => " on their machine",
            _ => ", each on their own machine",
        };
        let after = match obstacle.newcomers {
            0 => "",
            new if new == unnamed.count => " right after the change",
            _ => " (new participants: right after the change)",
        };
        remedies
            .push(step!(("have {} run ", listed(unnamed)) ["djdns host {name}"] "{place}{after}"));
    }
    if lost.count > 0 {
        let replace = step!(
            "if a node is permanently lost, have its participant run " ["djdns host {name} --old-node-lost"] " on another machine"
        );
        remedies.push(replace.and(obstacle.can_remove_lost.then(|| {
            step!(
                ", or vote them out with "
                ["djdns propose {name} participant remove KEY"]
                " once enough other nodes can sign"
            )
        })));
    }
    remedies
}

/// The first participants, and how many more there are.
fn format_participants(
    ParticipantSample { count, first }: &ParticipantSample,
    people: &DisplayNames,
) -> String {
    let names = first.iter().map(|(key, unseen_for)| match unseen_for {
        Some(seconds) => {
            format!("{} (not seen for {})", people.name_for_raw_key(*key), lasted(*seconds))
        }
        None => people.name_for_raw_key(*key),
    });
    let more = (*count > first.len()).then(|| format!("{} more", count - first.len()));
    names.chain(more).collect::<Vec<_>>().join(", ")
}

/// How far the next seal is, in one line.
pub fn describe_pending_seal(
    SealProgress { page, percent, next }: &SealProgress,
    people: &DisplayNames,
) -> Message {
    let state = match percent {
        None => "has not begun".to_owned(),
        Some(percent) => format!("has {percent} % of its signatures"),
    };
    let passes = |until: &Option<Timestamp>| {
        let passes = until.map(|until| format!(", or another machine takes over after {until}"));
        passes.unwrap_or_default()
    };
    let any = |owners| format_alternative_signers(owners, people);
    let fact = message!("the next seal of {} {state}", display_domain(page));
    let next: String = match next {
        NextSigner::Unknown => "no other machine of the page has been seen yet".into(),
        NextSigner::AnyOther => "any other machine of the page must come online next".into(),
        NextSigner::OwnTurn => "it is this machine's turn".into(),
        NextSigner::Turn(owners) => format!("it is the turn of {}", any(owners)),
        NextSigner::Offline { owners, until } => {
            format!("the machine of {} must come online next{}", any(owners), passes(until))
        }
        NextSigner::Unnamed { until } => {
            let host = step!("a participant who has named no machine has to run "["djdns host"](
                "{}",
                passes(until)
            ));
            return fact.step(host).joined(": ");
        }
        NextSigner::Online(owners) => {
            format!("the machine of {} is online, but has not signed yet", any(owners))
        }
        NextSigner::NextRound => {
            "the machines disagree about the seal, and will vote on it again".into()
        }
        NextSigner::OwnSignature => "this machine has not signed yet".into(),
    };
    fact.and(": ").and(&next)
}

fn format_alternative_signers(
    AlternativeSigners { first, more }: &AlternativeSigners,
    people: &DisplayNames,
) -> String {
    let mut owners: Vec<String> = first.iter().map(|key| people.person(key)).collect();
    owners.extend((*more > 0).then(|| format!("one of {more} more")));
    match owners.split_last() {
        Some((last, first @ [_, ..])) => format!("{} or {last}", first.join(", ")),
        _ => owners.concat(),
    }
}
