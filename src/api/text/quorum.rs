//! Says why changes of a page do not become final, and what helps (S2, S8).

use djdns_base::{
    time::{Timestamp, lasted},
    util::{advice::Advice, people::DisplayNames, plural::singular_or_plural},
};

use super::shell_word::shell_quote;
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

pub fn describe_obstacle(obstacle: &QuorumObstacle, people: &DisplayNames) -> Advice {
    let page = &obstacle.page;
    let condition = describe_quorum_condition(&obstacle.shortfall);
    let fact = format!(
        "changes of {page} do not become final, though names can still be changed, until {condition}"
    );
    Advice::in_one_line(fact, suggest_remedies(obstacle, people))
}

pub fn describe_quorum_warning(warning: &QuorumWarning, people: &DisplayNames) -> Advice {
    match warning {
        QuorumWarning::Obstacle(obstacle) => {
            let page = &obstacle.page;
            let condition = describe_quorum_condition(&obstacle.shortfall);
            let fact = format!(
                "after this change, changes of {page} do not become final until {condition}"
            );
            Advice::in_one_line(fact, suggest_remedies(obstacle, people))
        }
        QuorumWarning::AllNeeded { page, participants } => Advice::new(
            format!(
                "after this change, changes of {page} become final only once the nodes of all {participants} participants have \
                 signed"
            ),
            "They need not be on together: `djdns status` says whose turn it is".to_owned(),
        ),
    }
}

fn suggest_remedies(obstacle: &QuorumObstacle, people: &DisplayNames) -> String {
    let QuorumObstacle { moved, lost, stranded, unnamed, .. } = obstacle;
    let name = shell_quote(&obstacle.page);
    let listed = |them| format_participants(them, people);
    let mut remedies = Vec::new();
    if moved.count > 0 {
        remedies.push(format!(
            "start the old node of {0}, or if it is permanently lost, have {0} run `djdns host {name} \
             --old-node-lost` here",
            listed(moved)
        ));
    }
    if lost.count > 0 {
        let nodes = singular_or_plural(lost.count, "node", "nodes");
        remedies.push(format!("start the {nodes} of {}", listed(lost)));
    }
    if stranded.count > 0 {
        remedies.push(format!(
            "start the node that signs for {0}, or if it is permanently lost, have {0} run `djdns host {name} --old-node-lost`",
            listed(stranded)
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
        remedies.push(format!("have {} run `djdns host {name}`{place}{after}", listed(unnamed)));
    }
    if lost.count > 0 {
        let mut remedy = format!(
            "if a node is permanently lost, have its participant run `djdns host {name} --old-node-lost` on another \
             machine"
        );
        if obstacle.can_remove_lost {
            remedy += &format!(
                ", or vote them out with `djdns propose {name} participant remove KEY` once enough other nodes can sign"
            );
        }
        remedies.push(remedy);
    }
    remedies.join("; ")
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
pub fn describe_seal_progress(
    SealProgress { page, percent, next }: &SealProgress,
    people: &DisplayNames,
) -> String {
    let state = match percent {
        None => "has not begun".to_owned(),
        Some(percent) => format!("has {percent} % of its signatures"),
    };
    let passes = |until: &Option<Timestamp>| {
        let passes = until.map(|until| format!(", or another machine takes over after {until}"));
        passes.unwrap_or_default()
    };
    let any = |owners| format_alternative_signers(owners, people);
    let next = match next {
        NextSigner::Unknown => "no other machine of the page has been seen yet".into(),
        NextSigner::AnyOther => "any other machine of the page must come online next".into(),
        NextSigner::OwnTurn => "it is this machine's turn".into(),
        NextSigner::Turn(owners) => format!("it is the turn of {}", any(owners)),
        NextSigner::Offline { owners, until } => {
            format!("the machine of {} must come online next{}", any(owners), passes(until))
        }
        NextSigner::Unnamed { until } => {
            format!(
                "a participant who has named no machine has to run `djdns host`{}",
                passes(until)
            )
        }
        NextSigner::Online(owners) => {
            format!("the machine of {} is online, but has not signed yet", any(owners))
        }
        NextSigner::NextRound => {
            "the machines disagree about the seal, and will vote on it again".into()
        }
        NextSigner::OwnSignature => "this machine has not signed yet".into(),
    };
    format!("the next seal of {page} {state}: {next}")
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
