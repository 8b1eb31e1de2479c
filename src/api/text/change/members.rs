//! Describes a batch that admits or removes many people as one change.

use djdns_base::{key::PublicKey, util::plural::singular_or_plural};
use djdns_governance::operation::RosterChange;
use djdns_page::name::Owner;

use super::{domain_name_part, roster::add_forecast_notes};
use crate::{
    change::{ActiveRemovedMembers, ChangeDetails, OperationEffect},
    sentence::{ChangeDescription, Clause, RichText, SentencePart},
    text::{
        grants, member_batch, seats,
        sentence::{format_number, words},
    },
};

/// The most people that the sentence itself names (choice: one line). More people are listed below it.
const NAMED_IN_SENTENCE_MAX: usize = 3;

/// `None` unless there are several effects, which all add a participant with power 1, or all remove a participant.
pub(super) fn describe(
    change: &ChangeDetails,
    effects: &[OperationEffect],
) -> Option<ChangeDescription> {
    let mut admitted = Vec::new();
    let mut removed = Vec::new();
    let mut outlooks = Vec::new();
    for effect in effects {
        let OperationEffect::Roster(effect) = effect else { return None };
        let (people, key) = match &effect.change {
            RosterChange::Add(new) if new.power == 1 => (&mut admitted, new.key),
            RosterChange::Remove(key) => (&mut removed, *key),
            _ => return None,
        };
        people.push(key);
        outlooks.extend(effect.outlook.as_ref().map(|outlook| (key, outlook)));
    }

    let (verb, preposition, people) = match (admitted.len(), removed.len()) {
        (2.., 0) => ("admit", " to ", &admitted),
        (0, 2..) => ("remove", " from ", &removed),
        _ => return None,
    };
    let page = domain_name_part(&change.page.name, &Owner::apex());
    let names = people.iter().map(|key| RichText::from(SentencePart::for_person(*key)));
    let names = RichText::list(names, 0, "and");

    let mut description =
        ChangeDescription::of(Clause::act(verb, words![names, preposition, page.clone()]));
    if people.len() > NAMED_IN_SENTENCE_MAX {
        let count = format!("{} people", format_number(people.len()));
        description.summary = Some(Clause::act(verb, words![count, preposition, page]));
    }

    let Some((_, first)) = outlooks.first() else { return Some(description) };
    description.note("One vote covers all of them. They become final one after the other.");
    if let Some(duration) = member_batch::duration(people.len(), first.seal_interval) {
        description.note(duration + ".");
    }
    if let Some(not_vanished) = &first.not_vanished {
        note_not_vanished(not_vanished, &mut description);
    }
    if !admitted.is_empty() {
        description.note("Anyone can choose any name. If in doubt, compare the keys.");
    }
    for (key, outlook) in &outlooks {
        grants::add_grant_notes(PublicKey::from_prevalidated(*key), outlook, &mut description);
    }
    if let Some((key, _)) = outlooks.iter().find(|(_, outlook)| outlook.has_skipped_page) {
        grants::add_skipped_page_note(PublicKey::from_prevalidated(*key), &mut description);
    }
    if let Some(departure) = &first.departure {
        seats::add_departure_notes(departure, &mut description);
    }
    add_forecast_notes(first, &mut description);
    Some(description)
}

fn note_not_vanished(
    ActiveRemovedMembers { named, count }: &ActiveRemovedMembers,
    description: &mut ChangeDescription,
) {
    if *count == 0 {
        description.note("As far as this machine knows, all of them have vanished.");
        return;
    }

    let names = named.iter().map(|key| RichText::from(SentencePart::Person(*key)));
    let names = RichText::list(names, count.saturating_sub(named.len()), "and");
    let verb = singular_or_plural(*count, "has", "have");
    description.warn(words![
        format!(
            "As far as this machine knows, {} of them {verb} not vanished: ",
            format_number(*count)
        ),
        names,
        "."
    ]);
}
