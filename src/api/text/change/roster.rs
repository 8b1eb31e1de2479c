//! Describes changes of participants, rules and links, and what they do to the number of votes that changes need (G4).

use djdns_base::{
    key::{PublicKey, RawKey},
    util::plural::format_percent,
};
use djdns_governance::operation::{RosterChange, SetLink};
use djdns_page::{genesis::Parameters, name::Owner};

use super::{
    abbreviate_key, domain_name_part,
    records::{format_exact_duration, warn_of_link},
};
use crate::{
    change::{
        ChangeDetails, ChangeTense, PageContext, RosterEffect, RosterForecast, ThresholdChanges,
        VoteThreshold,
    },
    sentence::{ChangeDescription, Clause, RichText, SentencePart},
    text::{
        grants,
        sentence::{format_number, format_number_with_noun, words},
    },
};

pub(super) fn describe_link_change(page: &PageContext, link: &SetLink) -> ChangeDescription {
    let name = domain_name_part(&page.name, &link.owner);
    if link.page.is_empty() {
        let rest = words![name.clone(), " back from its separate page"];
        let mut description = ChangeDescription::of(Clause::act("take", rest));
        description.warn(words![name, " and all names below it then stop working."]);
        return description;
    }
    let mut description =
        ChangeDescription::of(Clause::act("link", words![name, " to another page"]));
    warn_of_link(page, &link.owner, &mut description);
    description
}

pub(super) fn describe(change: &ChangeDetails, effect: &RosterEffect) -> ChangeDescription {
    let name = domain_name_part(&change.page.name, &Owner::apex());
    let person = |key: RawKey| SentencePart::for_person(key);
    let is_open = effect.outlook.is_some();
    let mut description = match &effect.change {
        RosterChange::Add(new) => {
            let power = match new.power {
                1 => String::new(),
                power => format!(", with a vote power of {}", format_number(power as usize)),
            };
            let rest = words![person(new.key), " to ", name, power];
            let mut description = ChangeDescription::of(Clause::act("admit", rest));
            if is_open {
                description.note(words![
                    "Anyone can choose any name. If in doubt, ask whether ",
                    SentencePart::for_owner(new.key),
                    format!(" key begins with {}", abbreviate_key(new.key))
                ]);
            }
            description
        }
        RosterChange::Remove(key) if change.is_wish_of(*key) => {
            ChangeDescription::of(Clause::act("leave", name.into()))
        }
        RosterChange::Remove(key) => {
            ChangeDescription::of(Clause::act("remove", words![person(*key), " from ", name]))
        }
        RosterChange::SetPower(_) if effect.ends_founding => {
            let rest = words!["the founding of ", name, ", so that every member has one vote"];
            ChangeDescription::of(Clause::act("end", rest))
        }
        RosterChange::SetPower(new) => {
            let old = effect.old_power.map(|old| format!(" from {}", format_number(old as usize)));
            let whose = SentencePart::for_owner(new.key);
            let to = format!(" to {}", format_number(new.power as usize));
            let rest = words![whose, " vote power", old.unwrap_or_default(), to];
            ChangeDescription::of(Clause::act("change", rest))
        }
        // The member's name now belongs to the new key.
        RosterChange::Replace(keys) if matches!(change.tense, ChangeTense::Done) => {
            let member = SentencePart::for_owner(keys.new);
            ChangeDescription::of(Clause::act("replace", words![member, " key"]))
        }
        RosterChange::Replace(keys) => {
            let old = SentencePart::for_owner(keys.old);
            let new = abbreviate_key(keys.new);
            let rest = words![old.clone(), format!(" key with the new key {new}")];
            let mut description = ChangeDescription::of(Clause::act("replace", rest));
            if is_open {
                description.warn(words![
                    "The holder of the new key takes over ",
                    old,
                    " vote. Check in person or by phone that the key is correct."
                ]);
            }
            description
        }
        RosterChange::SetParameters(new) => {
            describe_rule_changes(effect.old_parameters.as_ref(), new, name)
        }
    };
    if let Some(outlook) = &effect.outlook {
        if let RosterChange::Remove(key) = &effect.change {
            grants::add_grant_notes(PublicKey::from_prevalidated(*key), outlook, &mut description);
            if outlook.has_skipped_page {
                grants::add_skipped_page_note(PublicKey::from_prevalidated(*key), &mut description);
            }
        }
        if let Some(departure) = &outlook.departure {
            crate::text::seats::add_departure_notes(departure, &mut description);
        }
        add_forecast_notes(outlook, &mut description);
    }
    description
}

/// A request to join. `thresholds` is `None` if its author takes part already.
pub(super) fn describe_join_request(
    change: &ChangeDetails,
    thresholds: Option<&ThresholdChanges>,
    taken_name: Option<&str>,
) -> ChangeDescription {
    let page = domain_name_part(&change.page.name, &Owner::apex());
    let mut description = ChangeDescription::of(Clause::act("join", page.into()));
    if let Some(thresholds) = thresholds {
        description.note(format!(
            "Anyone can send a request under any name. This person's key begins with {}",
            abbreviate_key(change.author)
        ));
        if let Some(name) = taken_name {
            description.warn(warn_of_duplicate_name(name));
        }
        add_threshold_notes(thresholds, &mut description);
    }
    description
}

/// The warning about a request to join under the name of a member.
pub fn warn_of_duplicate_name(name: &str) -> String {
    format!(
        "The club already has a member called {name}. Admit only another person. \
         A member who has lost a key should join again, and answer yes to “Is this you?”."
    )
}

/// A request to take the place of a lost key.
pub(super) fn describe_rejoin_request(change: &ChangeDetails, lost: RawKey) -> ChangeDescription {
    let whose = SentencePart::for_owner(lost);
    let page = domain_name_part(&change.page.name, &Owner::apex());
    let mut description =
        ChangeDescription::of(Clause::act("replace", words![whose.clone(), " lost key in ", page]));
    description.warn(words![
        "The sender takes over ",
        whose,
        format!(
            " vote, and anyone can send this request. Check in person or by phone that the new key begins with {}",
            abbreviate_key(change.author)
        )
    ]);
    description
}

pub(super) fn add_forecast_notes(outlook: &RosterForecast, description: &mut ChangeDescription) {
    if outlook.is_held_back {
        description.note(
            "This waits until earlier newcomers have finished joining, and then continues by itself.",
        );
    }
    if outlook.earlier > 0 {
        description.note(format!(
            "This takes effect only after {} of members.",
            format_number_with_noun(outlook.earlier, "earlier change")
        ));
    }
    if let Some(founder) = outlook.founder {
        let founder = SentencePart::for_owner(founder);
        description.note(words!["Until the founding ends, only ", founder, " vote decides."]);
    }
    if let Some((key, share)) = outlook.share {
        let share = format!(" vote then has {} of all vote power.", format_percent(share));
        description.note(words![SentencePart::for_owner(key), share]);
    }
    add_threshold_notes(&outlook.thresholds, description);
}

fn add_threshold_notes(thresholds: &ThresholdChanges, description: &mut ChangeDescription) {
    for (threshold, what) in thresholds.iter().zip(["names", "members or rules"]) {
        let Some((old, new)) = threshold else { continue };
        if old != new {
            let old = format_vote_threshold(old);
            let new = format_vote_threshold(new);
            description.note(format!("A change of {what} then needs {new} votes (now {old})."));
        }
        if new.least == 1 && old.least > 1 {
            description.warn(format!("One member can then change {what} alone."));
        }
    }
}

/// "2 of 5", or "2 to 4 of 5" with unequal power.
fn format_vote_threshold(&VoteThreshold { least, most, participants }: &VoteThreshold) -> String {
    let range = if least == most { String::new() } else { format!(" to {}", format_number(most)) };
    format!("{}{range} of {}", format_number(least), format_number(participants))
}

/// A clause for each rule that changes. Without the previous rules, for every rule.
fn describe_rule_changes(
    old: Option<&Parameters>,
    new: &Parameters,
    page: SentencePart,
) -> ChangeDescription {
    let old = old.map(format_rules);
    let mut description = ChangeDescription::default();
    for (n, (rule, value)) in format_rules(new).into_iter().enumerate() {
        description.clauses.extend(match old.as_ref().map(|old| &old[n].1) {
            Some(old) if *old == value => None,
            Some(old) => {
                Some(Clause::act("change", format!("{rule} from {old} to {value}").into()))
            }
            None => Some(Clause::act("set", format!("{rule} to {value}").into())),
        });
    }
    match description.clauses.len() {
        0 => description.clauses.push(Clause::act("confirm", words!["the rules of ", page])),
        1 => {}
        _ if *new == Parameters::default() => {
            description.summary =
                Some(Clause::act("switch", words![page, " to the default rules"]));
        }
        2 => {}
        _ => {
            description.summary =
                Some(Clause::act("change", RichText::from("the rules of ").and(page)));
        }
    }
    description
}

fn format_rules(parameters: &Parameters) -> [(&'static str, String); 6] {
    let Parameters {
        track1_bp,
        track2_bp,
        min_voters,
        seal_interval,
        soft_ttl_max,
        open_operations_max,
    } = parameters;
    [
        ("the share of votes for a change of names", format_percent(*track1_bp)),
        ("the share of votes for a change of members or rules", format_percent(*track2_bp)),
        ("the minimum number of people who must agree", format_number(*min_voters as usize)),
        ("the time until changes become final", format_exact_duration(*seal_interval)),
        ("the cache time of changes that are not final", format_exact_duration(*soft_ttl_max)),
        (
            "the limit of open proposals for each member",
            format_number(*open_operations_max as usize),
        ),
    ]
}
