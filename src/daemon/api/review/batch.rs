//! Describes one or many operations together. The changes that matter most come first, and the rest is counted by kind.

use std::collections::BTreeMap;

use super::{Effect, Reviewer, music, records, roster};
use crate::{
    control::{
        review::Review,
        sentence::{Clause, Description, Tense, Text, count, number, words},
    },
    id::Id,
    key::PublicKey,
    limits::REVIEW_PARTS_MAX,
    node::log::versions::Changed,
    page::record::RecordType,
};

/// The kinds of change, in the order in which a voter should read them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Governance,
    Delegation,
    Wildcard,
    Removal,
    Replacement,
    Publication,
    Addition,
}

impl Kind {
    /// `None` if the effect is unknown, or changes only music.
    fn of(effect: &Effect) -> Option<Kind> {
        let changed = match effect {
            Effect::Entry(changed) => changed,
            Effect::Other(_) => return Some(Kind::Governance),
            Effect::Unknown => return None,
        };
        let types = records::changed_types(changed);
        let has = |meant: &[RecordType]| types.iter().any(|rtype| meant.contains(rtype));
        let Changed { owner, before, after } = changed;
        Some(match before {
            Some(_) if !types.is_empty() && types.iter().copied().all(music::is_music) => {
                return None;
            }
            _ if has(&[RecordType::PAGE, RecordType::NS, RecordType::DNAME]) => Kind::Delegation,
            _ if owner.is_wildcard() => Kind::Wildcard,
            _ if after.is_empty() => Kind::Removal,
            None => Kind::Replacement,
            Some(before) if !before.is_empty() => Kind::Replacement,
            _ if has(&[RecordType::SITE, RecordType::SERVICE, RecordType::AGENT]) => {
                Kind::Publication
            }
            _ => Kind::Addition,
        })
    }

    fn counted(self, n: usize) -> String {
        match self {
            Kind::Governance => count(n, "change") + " of participants, rules or links",
            Kind::Delegation => count(n, "change") + " of who controls a name",
            Kind::Wildcard => count(n, "wildcard"),
            Kind::Removal => count(n, "removed name"),
            Kind::Replacement => count(n, "changed name"),
            Kind::Publication => count(n, "new name") + " with a site, service or agent",
            Kind::Addition => count(n, "new name"),
        }
    }
}

/// A review that only says how many changes there were.
pub(super) fn counted(id: Id, author: PublicKey, tense: Tense, changes: usize) -> Review {
    let clause = Clause::act("make", count(changes, "change").into());
    Review::new(id, author.to_string(), tense, Description::of(clause))
}

pub(super) fn describe(
    reviewer: &Reviewer<'_>,
    id: Id,
    author: PublicKey,
    tense: Tense,
    effects: &[Effect],
) -> Review {
    let mut ranked: Vec<(Kind, &Effect)> =
        effects.iter().filter_map(|effect| Some((Kind::of(effect)?, effect))).collect();
    ranked.sort_by_key(|(kind, effect)| match effect {
        Effect::Entry(changed) => (*kind, Some(changed.owner.wire().get(1..).unwrap_or_default())),
        _ => (*kind, None),
    });
    let mut description = Description::default();
    for (_, effect) in ranked.iter().take(REVIEW_PARTS_MAX) {
        let one = match effect {
            Effect::Entry(changed) => records::describe(reviewer, &author, changed),
            Effect::Other(statement) => roster::describe(reviewer, &author, statement),
            Effect::Unknown => continue,
        };
        description.summary.clone_from(&one.summary);
        description.extend(one);
    }
    let entries = effects.iter().filter_map(|effect| match effect {
        Effect::Entry(changed) => Some(changed),
        _ => None,
    });
    let (music, albums) = music::describe(reviewer.page, entries);
    let music_summary = music.summary.clone();
    description.extend(music);

    let unlisted = ranked.get(REVIEW_PARTS_MAX..).unwrap_or_default();
    note_unlisted(unlisted.iter().map(|(kind, _)| *kind), &mut description);
    let unknown = effects.iter().filter(|effect| matches!(effect, Effect::Unknown)).count();
    if unknown > 0 {
        description.warn(format!(
            "This machine has not received {} of the changes, so it cannot show them. A vote counts for them too.",
            number(unknown)
        ));
    }
    let is_partial = unknown > 0 || !unlisted.is_empty() || music_summary.is_some();
    let all = || Clause::act("make", count(effects.len(), "change").into());
    description.summary = match effects {
        [Effect::Other(_)] => description.summary.take(),
        _ if ranked.is_empty() && unknown == 0 => music_summary,
        [Effect::Entry(changed)] if description.clauses.len() > 2 => {
            let name = records::name(reviewer.page, &changed.owner);
            Some(Clause::act(
                "make",
                words![count(description.clauses.len(), "change"), " to ", name],
            ))
        }
        _ => is_partial.then(all),
    };
    Review { albums, ..Review::new(id, author.to_string(), tense, description) }
}

fn note_unlisted(kinds: impl Iterator<Item = Kind>, description: &mut Description) {
    let mut counts: BTreeMap<Kind, usize> = BTreeMap::new();
    for kind in kinds {
        *counts.entry(kind).or_default() += 1;
    }
    let Some(gravest) = counts.keys().next().copied() else { return };
    let list = Text::list(counts.into_iter().map(|(kind, n)| kind.counted(n).into()), 0, "and");
    let text = words!["Not listed here: ", list, "."];
    if gravest < Kind::Addition { description.warn(text) } else { description.note(text) }
}
