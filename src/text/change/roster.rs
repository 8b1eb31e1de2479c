//! Describes changes of participants, rules and links, and what they do to the number of votes that changes need (G4).

use super::{
    key_stub, key_text, name,
    records::{exactly, warn_of_link},
};
use crate::{
    api::{
        change::{ChangeDetails, PageContext, RosterEffect, RosterForecast, ChangeTense, VoteThreshold, ThresholdChanges},
        sentence::{Clause, ChangeDescription, RichText, SentencePart},
    },
    governance::operation::{RosterChange, SetLink},
    key::RawKey,
    page::{genesis::Parameters, name::Owner},
    text::{
        grants,
        sentence::{count, number, words},
    },
    util::plural::percent,
};

pub(super) fn of_link(page: &PageContext, link: &SetLink) -> ChangeDescription {
    let name = name(&page.name, &link.owner);
    if link.page.is_empty() {
        let rest = words![name.clone(), " back from its separate page"];
        let mut description = ChangeDescription::of(Clause::act("take", rest));
        description.warn(words![name, " and all names below it then stop working."]);
        return description;
    }
    let mut description = ChangeDescription::of(Clause::act("link", words![name, " to another page"]));
    warn_of_link(page, &link.owner, &mut description);
    description
}

pub(super) fn describe(change: &ChangeDetails, effect: &RosterEffect) -> ChangeDescription {
    let name = name(&change.page.name, &Owner::apex());
    let person = |key: RawKey| SentencePart::Person(key_text(key));
    let is_open = effect.outlook.is_some();
    let mut description = match &effect.change {
        RosterChange::Add(new) => {
            let power = match new.power {
                1 => String::new(),
                power => format!(", with a vote power of {}", number(power as usize)),
            };
            let rest = words![person(new.key), " to ", name, power];
            let mut description = ChangeDescription::of(Clause::act("admit", rest));
            if is_open {
                description.note(words![
                    "Anyone can choose any name. If in doubt, ask whether ",
                    SentencePart::Possessive(key_text(new.key)),
                    format!(" key begins with {}", key_stub(new.key))
                ]);
            }
            description
        }
        RosterChange::Remove(key) if *key == change.author => {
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
            let old = effect.old_power.map(|old| format!(" from {}", number(old as usize)));
            let whose = SentencePart::Possessive(key_text(new.key));
            let to = format!(" to {}", number(new.power as usize));
            let rest = words![whose, " vote power", old.unwrap_or_default(), to];
            ChangeDescription::of(Clause::act("change", rest))
        }
        // The member's name now belongs to the new key.
        RosterChange::Replace(keys) if matches!(change.tense, ChangeTense::Done) => {
            let member = SentencePart::Possessive(key_text(keys.new));
            ChangeDescription::of(Clause::act("replace", words![member, " key"]))
        }
        RosterChange::Replace(keys) => {
            let old = SentencePart::Possessive(key_text(keys.old));
            let new = key_stub(keys.new);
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
        RosterChange::SetParameters(new) => rules(effect.old_parameters.as_ref(), new, name),
    };
    if let Some(outlook) = &effect.outlook {
        if let RosterChange::Remove(key) = &effect.change {
            grants::note_lasting(key_text(*key), &outlook.lasting, &mut description);
            if outlook.has_skipped_page {
                grants::note_skipped_page(key_text(*key), &mut description);
            }
        }
        if let Some(departure) = &outlook.departure {
            crate::text::seats::note_departure(departure, &mut description);
        }
        note_outlook(outlook, &mut description);
    }
    description
}

/// A request to join. `thresholds` is `None` if its author takes part already.
pub(super) fn of_join(
    change: &ChangeDetails,
    thresholds: Option<&ThresholdChanges>,
    taken_name: Option<&str>,
) -> ChangeDescription {
    let page = name(&change.page.name, &Owner::apex());
    let mut description = ChangeDescription::of(Clause::act("join", page.into()));
    if let Some(thresholds) = thresholds {
        description.note(format!(
            "Anyone can send a request under any name. This person's key begins with {}",
            key_stub(change.author)
        ));
        if let Some(name) = taken_name {
            description.warn(second_member(name));
        }
        note_thresholds(thresholds, &mut description);
    }
    description
}

/// The warning about a request to join under the name of a member.
pub(crate) fn second_member(name: &str) -> String {
    format!(
        "The club already has a member called {name}. Admit only another person. \
         A member who has lost a key should join again, and answer yes to “Is this you?”."
    )
}

/// A request to take the place of a lost key.
pub(super) fn of_rejoin(change: &ChangeDetails, lost: RawKey) -> ChangeDescription {
    let whose = SentencePart::Possessive(key_text(lost));
    let page = name(&change.page.name, &Owner::apex());
    let mut description =
        ChangeDescription::of(Clause::act("replace", words![whose.clone(), " lost key in ", page]));
    description.warn(words![
        "The sender takes over ",
        whose,
        format!(
            " vote, and anyone can send this request. Check in person or by phone that the new key begins with {}",
            key_stub(change.author)
        )
    ]);
    description
}

pub(super) fn note_outlook(outlook: &RosterForecast, description: &mut ChangeDescription) {
    if outlook.is_held_back {
        description.note(
            "This waits until earlier newcomers have finished joining, and then continues by itself.",
        );
    }
    if outlook.earlier > 0 {
        description.note(format!(
            "This takes effect only after {} of members.",
            count(outlook.earlier, "earlier change")
        ));
    }
    if let Some(founder) = outlook.founder {
        let founder = SentencePart::Possessive(key_text(founder));
        description.note(words!["Until the founding ends, only ", founder, " vote decides."]);
    }
    if let Some((key, share)) = outlook.share {
        let share = format!(" vote then has {} of all vote power.", percent(share));
        description.note(words![SentencePart::Possessive(key_text(key)), share]);
    }
    note_thresholds(&outlook.thresholds, description);
}

fn note_thresholds(thresholds: &ThresholdChanges, description: &mut ChangeDescription) {
    for (threshold, what) in thresholds.iter().zip(["names", "members or rules"]) {
        let Some((old, new)) = threshold else { continue };
        if old != new {
            let old = votes(old);
            let new = votes(new);
            description.note(format!("A change of {what} then needs {new} votes (now {old})."));
        }
        if new.least == 1 && old.least > 1 {
            description.warn(format!("One member can then change {what} alone."));
        }
    }
}

/// "2 of 5", or "2 to 4 of 5" with unequal power.
fn votes(&VoteThreshold { least, most, participants }: &VoteThreshold) -> String {
    let range = if least == most { String::new() } else { format!(" to {}", number(most)) };
    format!("{}{range} of {}", number(least), number(participants))
}

/// A clause for each rule that changes. Without the previous rules, for every rule.
fn rules(old: Option<&Parameters>, new: &Parameters, page: SentencePart) -> ChangeDescription {
    let old = old.map(rule_texts);
    let mut description = ChangeDescription::default();
    for (n, (rule, value)) in rule_texts(new).into_iter().enumerate() {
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

fn rule_texts(parameters: &Parameters) -> [(&'static str, String); 6] {
    let Parameters {
        track1_bp,
        track2_bp,
        min_voters,
        seal_interval,
        soft_ttl_max,
        open_operations_max,
    } = parameters;
    [
        ("the share of votes for a change of names", percent(*track1_bp)),
        ("the share of votes for a change of members or rules", percent(*track2_bp)),
        ("the minimum number of people who must agree", number(*min_voters as usize)),
        ("the time until changes become final", exactly(*seal_interval)),
        ("the cache time of changes that are not final", exactly(*soft_ttl_max)),
        ("the limit of open proposals for each member", number(*open_operations_max as usize)),
    ]
}
