//! Describes a [`ChangeDetails`]: in sentences here, in one line in [`summary`], and record by record in [`diff`].
//!
//! A description is complete: each changed record is part of a clause, or is counted in a note.

pub mod diff;
mod members;
pub mod music;
pub mod own_proposal;
mod records;
mod renames;
mod requests;
mod roster;
pub(crate) mod summary;
pub(crate) mod undo;
pub mod undone_work;

use djdns_base::{
    key::{PublicKey, RawKey},
    time::date,
    util::plural::format_percent,
};
use djdns_governance::{ballot::Choice, presence::Presence};
use djdns_page::name::{Name, Owner};
pub use roster::warn_of_duplicate_name;

use self::music::describe_music_change;
use super::{
    display_domain_ascii,
    sentence::{format_number, format_number_with_noun, words},
};
use crate::{
    change::{
        AwaitedChange, CacheTimeChanges, ChangeContent, ChangeDetails, ChangeTense, EffectKind,
        OperationEffect, OperationsSummary, Requesters, VoterWarning, WithdrawalKind,
    },
    limits::REVIEW_TEXT_CHARS_MAX,
    sentence::{ChangeDescription, Clause, DescriptionNote, RichText, SentencePart},
    side_effect::SideEffect,
    text::contested_key,
};

pub(crate) fn describe(change: &ChangeDetails) -> ChangeDescription {
    let mut description = match &change.content {
        ChangeContent::Operations(operations) => describe_operations(change, operations),
        ChangeContent::Counted(operations) => {
            ChangeDescription::of(change_count_clause(*operations))
        }
        ChangeContent::Join { thresholds, taken_name } => {
            roster::describe_join_request(change, thresholds.as_ref(), taken_name.as_deref())
        }
        ChangeContent::Rejoin { lost } => roster::describe_rejoin_request(change, *lost),
        ChangeContent::Ballot { votes, choice, target, reason } => {
            describe_ballot(*votes, *choice, target.as_deref(), reason)
        }
        ChangeContent::Presence { before, after } => describe_presence(before.as_deref(), after),
    };
    if let Some(withdrawal) = change.withdrawal {
        description.notes.insert(0, describe_withdrawal(change, withdrawal));
    }
    if let Some(awaited) = &change.waits_for {
        description.note(describe_awaited(awaited));
    }
    description.notes.extend(change.links.iter().flat_map(super::links::build_link_notes));
    for remark in &change.remarks {
        add_remark(&change.page.name, remark, &mut description);
    }
    for reference in &change.dead_targets {
        description.warn(words![
            format!("The {} record of ", reference.rtype),
            SentencePart::Name(full_name(&change.page.name, &reference.source)),
            " still points to ",
            SentencePart::Name(full_name(&change.page.name, &reference.target)),
            ", which loses its address."
        ]);
    }
    description.notes.extend(change.side_effects.iter().map(SideEffect::to_note));
    for work in undone_work::describe_by_author(&change.page.name, &change.undoes) {
        description.warn(words!["This undoes ", work, "."]);
    }
    requests::describe(&change.page.name, &change.requests, &mut description);
    if change.more_in_seal > 0 {
        let more = format_number_with_noun(change.more_in_seal, "more change");
        description.note(format!("{more} became final at the same time."));
    }
    description
}

/// "ann's proposal ", or "eve's request " for a change that she has asked for. The aim can follow.
pub(crate) fn name_proposal(
    author: SentencePart,
    requesters: Option<&Requesters>,
    is_taken_back: bool,
) -> RichText {
    let noun = if is_taken_back { " withdrawn proposal " } else { " proposal " };
    match requesters.and_then(|it| Some((it.sole_key()?, it.is_checked))) {
        Some((key, true)) if !is_taken_back => words![SentencePart::Possessive(key), " request "],
        Some((key, _)) => words![author, noun, "for ", SentencePart::Person(key), " "],
        None => words![author, noun],
    }
}

/// "ann's proposal to …".
fn name_with_aim(change: &ChangeDetails) -> RichText {
    name_with(change, describe(change).aim())
}

fn name_with(change: &ChangeDetails, aim: RichText) -> RichText {
    let author = SentencePart::for_owner(change.author);
    name_proposal(author, change.requests.requesters.as_ref(), false).and(aim)
}

fn describe_awaited(awaited: &AwaitedChange) -> RichText {
    match awaited {
        AwaitedChange::Open(parent) => words![
            "It waits for ",
            name_with_aim(parent),
            format!(" ({}), which still needs votes.", parent.shown_id().short())
        ],
        AwaitedChange::Failed => {
            "It builds on a change that has failed or was replaced. Its author can propose it again."
                .into()
        }
        AwaitedChange::Missing => "It builds on a change that has not arrived here yet.".into(),
    }
}

/// Says that the author no longer wants her proposal, and who does.
fn describe_withdrawal(change: &ChangeDetails, withdrawal: WithdrawalKind) -> DescriptionNote {
    let author = SentencePart::for_person(change.author);
    let deed = match withdrawal {
        WithdrawalKind::TakenBack => "took it back",
        WithdrawalKind::Replaced => "replaced it by a later change",
    };
    let text = words![author, " proposed this and ", deed];

    match change.votes.as_ref().map(|votes| &votes.agreed).filter(|agreed| !agreed.is_empty()) {
        Some(agreed) => DescriptionNote {
            text: words![text, ", but ", agreed.format_names("and"), " approved it."],
            is_warning: change.tense == ChangeTense::Wants,
        },
        None => DescriptionNote { text: text.and("."), is_warning: false },
    }
}

fn add_remark(page: &Name, remark: &VoterWarning, description: &mut ChangeDescription) {
    let whole = |owner| SentencePart::Name(full_name(page, owner));
    match remark {
        VoterWarning::MissingDot(owner) => description.warn(words![
            "A final dot may be missing: ",
            whole(owner),
            " was probably meant as ",
            SentencePart::Name(owner.to_string()),
            "."
        ]),
        VoterWarning::LostGlue(server, delegation) => description.warn(words![
            "The nameserver ",
            whole(server),
            " loses its last address (glue), but ",
            whole(delegation),
            " is still delegated to it."
        ]),
        VoterWarning::ContestedKey => description.warn(format!(
            "Another new key is proposed for this member too. {}.",
            contested_key::REMEDY
        )),
        VoterWarning::EarlierVote(voter, choice) => {
            let verb = if *choice == Choice::Reject { "rejected" } else { "approved" };
            description.note(words![
                "It replaces a proposal that ",
                SentencePart::Person(*voter),
                format!(" {verb}.")
            ]);
        }
    }
}

fn change_count_clause(changes: usize) -> Clause {
    Clause::act("make", format_number_with_noun(changes, "change").into())
}

fn describe_operations(
    change: &ChangeDetails,
    operations: &OperationsSummary,
) -> ChangeDescription {
    let OperationsSummary { count: total, listed, unlisted, cache_times, unknown, foreign, .. } =
        operations;
    let is_whole = unlisted.is_empty() && cache_times.is_none() && *unknown == 0;
    if is_whole && let Some(mut description) = members::describe(change, listed) {
        warn_of_foreign_changes(change, *foreign, &mut description);
        return description;
    }

    let (mut description, others) = renames::describe(&change.page, listed);
    for effect in others {
        let part = match effect {
            OperationEffect::Entry(effect) => {
                requests::describe_owner_change(&change.page.name, &effect.entry).unwrap_or_else(
                    || records::describe(&change.page, effect, cache_times.is_none()),
                )
            }
            OperationEffect::Link(link) => roster::describe_link_change(&change.page, link),
            OperationEffect::Roster(effect) => roster::describe(change, effect),
        };
        description.summary.clone_from(&part.summary);
        description.extend(part);
    }
    let of_features = describe_music_change(&change.page.name, &operations.music);
    let feature_summary = of_features.summary.clone();
    description.extend(of_features);
    description.clauses.extend(cache_times.map(describe_cache_times));

    if let Some((gravest, _)) = unlisted.first() {
        let list = RichText::list(
            unlisted.iter().map(|(kind, n)| format_effect_count(*kind, *n).into()),
            0,
            "and",
        );
        let text = words!["Not listed here: ", list, "."];
        if *gravest < EffectKind::Addition {
            description.warn(text);
        } else {
            description.note(text);
        }
    }
    if *unknown > 0 {
        description.warn(format!(
            "This machine has not received {} of the changes, so it cannot show them. A vote counts for them too.",
            format_number(*unknown)
        ));
    }
    warn_of_foreign_changes(change, *foreign, &mut description);
    let is_partial = *unknown > 0
        || !unlisted.is_empty()
        || feature_summary.is_some()
        || cache_times.is_some() && description.clauses.len() > 2;
    description.summary = match (total, &listed[..]) {
        (1, [OperationEffect::Link(_) | OperationEffect::Roster(_)]) => description.summary.take(),
        (_, []) if *unknown == 0 && cache_times.is_none() => feature_summary,
        (1, [OperationEffect::Entry(effect)]) if description.clauses.len() > 2 => {
            let name = domain_name_part(&change.page.name, &effect.entry.owner);
            let changes = format_number_with_noun(description.clauses.len(), "change");
            Some(Clause::act("make", words![changes, " to ", name]))
        }
        _ => is_partial.then(|| change_count_clause(*total)),
    };
    description
}

fn describe_cache_times(CacheTimeChanges { names, shortest, longest }: CacheTimeChanges) -> Clause {
    let mut time = records::format_exact_duration(longest);
    if shortest != longest {
        time = format!("between {} and {time}", records::format_exact_duration(shortest));
    }
    let names = format_number_with_noun(names, "name");
    Clause::act("change", format!("the cache time of {names} to {time}").into())
}

/// A batch can list any operation, but a vote on it counts only for its author's operations (G5b).
fn warn_of_foreign_changes(
    change: &ChangeDetails,
    foreign: usize,
    description: &mut ChangeDescription,
) {
    if foreign == 0 {
        return;
    }

    description.warn(words![
        format!(
            "{} in this batch came from other members, not from ",
            format_number_with_noun(foreign, "change")
        ),
        SentencePart::for_person(change.author),
        ". A vote on the batch counts only for its author's changes."
    ]);
}

fn format_effect_count(kind: EffectKind, n: usize) -> String {
    match kind {
        EffectKind::Governance => {
            format_number_with_noun(n, "change") + " of members, rules or links"
        }
        EffectKind::Delegation => format_number_with_noun(n, "change") + " of who controls a name",
        EffectKind::Wildcard => format_number_with_noun(n, "wildcard"),
        EffectKind::Redirection => format_number_with_noun(n, "change") + " of where a name leads",
        EffectKind::CacheTime => format_number_with_noun(n, "change") + " of a cache time",
        EffectKind::Removal => format_number_with_noun(n, "removed name"),
        EffectKind::Replacement => format_number_with_noun(n, "changed name"),
        EffectKind::Publication => {
            format_number_with_noun(n, "new name") + " with a site, service or agent"
        }
        EffectKind::Addition => format_number_with_noun(n, "new name"),
        EffectKind::Ownership => format_number_with_noun(n, "record") + " of who owns these names",
    }
}

/// "ann approved ben's proposal to …".
fn describe_ballot(
    votes: usize,
    choice: Option<Choice>,
    target: Option<&ChangeDetails>,
    reason: &str,
) -> ChangeDescription {
    let proposals = match target {
        Some(target) => name_with_aim(target),
        None => words![format_number_with_noun(votes, "proposal")],
    };
    let mut description = ChangeDescription::of(match choice {
        Some(Choice::Approve) => Clause::act("approve", proposals),
        Some(Choice::Reject) => Clause::act("vote", words!["against ", proposals]),
        Some(Choice::Withdraw) => Clause::act("take", words!["back the vote on ", proposals]),
        None => Clause::act("vote", words!["on ", proposals]),
    });
    if !reason.is_empty() {
        description.note(words!["Reason: ", quote_user_text(reason)]);
    }
    description
}

/// The changes of a participant's machine and lending.
fn describe_presence(before: Option<&Presence>, after: &Presence) -> ChangeDescription {
    let mut description = ChangeDescription::default();
    let (had_node, lent) = before.map_or((None, &[][..]), |before| (before.node(), &before.away));
    description.clauses.extend(match (had_node, after.node()) {
        (old, new) if old == new => None,
        _ if after.is_seat_lent() => Some(Clause::act("lend", "the seat".into())),
        (_, Some(_)) if before.is_some_and(Presence::is_seat_lent) => {
            Some(Clause::act("take", "the lent seat back".into()))
        }
        (None, _) => Some(Clause::act("start", "making changes final".into())),
        (_, None) => Some(Clause::act("stop", "making changes final".into())),
        _ => Some(Clause::act("move", "to another machine".into())),
    });
    if after.away.is_empty() && !lent.is_empty() {
        description.clauses.push(Clause::act("take", "the lent vote back".into()));
    } else if after.away != lent {
        let shares = after.away.iter().filter_map(|(to, share)| {
            let to = SentencePart::Person(PublicKey::admit(*to).ok()?);
            Some(words![format_percent(*share), " of the vote to ", to])
        });
        let until = match after.until {
            0 => String::new(),
            until => format!(" until {}", date(until).split('T').next().unwrap_or_default()),
        };
        description.clauses.push(Clause::act("lend", RichText::list(shares, 0, "and").and(until)));
    }
    description
}

/// A key as `did:key:…`, or why it is invalid.
pub fn format_key(key: RawKey) -> String {
    PublicKey::admit(key).map_or_else(|refusal| refusal.to_string(), |key| key.to_string())
}

/// The short form of a key, or why it is invalid.
fn abbreviate_key(key: RawKey) -> String {
    PublicKey::admit(key).map_or_else(|refusal| refusal.to_string(), |key| key.stub())
}

/// A whole domain name without the final dot. International labels stay in their `xn--` form, which has no look-alikes.
pub fn full_name(page: &Name, owner: &Owner) -> String {
    display_domain_ascii(owner.at(page).map_or_else(|_| owner.to_string(), |name| name.to_string()))
}

pub fn domain_name_part(page: &Name, owner: &Owner) -> SentencePart {
    SentencePart::Name(full_name(page, owner))
}

/// A user's text. If it is too long, the sentence says that it is cut.
pub fn quote_user_text(text: &str) -> RichText {
    match text.char_indices().nth(REVIEW_TEXT_CHARS_MAX) {
        None => SentencePart::Quoted(text.to_owned()).into(),
        Some((at, _)) => words![
            SentencePart::Quoted(format!("{}…", &text[..at])),
            format!(
                " (cut here, {} in all)",
                format_number_with_noun(text.chars().count(), "character")
            ),
        ],
    }
}
