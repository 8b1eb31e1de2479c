//! In random zones with wildcards, each answer that a change alters is on its card, and each name on the card gets another answer.
//!
//! The judge is the server's lookup in two views that are built from scratch. It queries all names of up to four labels.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use djdns_api::side_effect::{SideEffect, SideEffectKind};
use djdns_base::id::Id;
use djdns_dns::{Answer, PageMeta, View, query_name::QueryName};
use djdns_node::side_effects::AnswerComparer;
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

use super::seeds::play_seeds;
use crate::support::random::Random;

const LABELS: [&str; 3] = ["a", "b", "_c"];
const TYPES: [RecordType; 4] =
    [RecordType::A, RecordType::TXT, RecordType::CNAME, RecordType::DNAME];
const ZONES_PER_SEED: usize = 25;

type Zone = BTreeMap<Owner, RecordSets>;

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn origin() -> Name {
    name("ourclub")
}

fn page_id(name: &Name) -> Id {
    Id::hash(&[name.wire()])
}

fn build_sets(page: &Name, owner: &Owner, records: &[(RecordType, String)]) -> Option<RecordSets> {
    let records = records
        .iter()
        .map(|(rtype, text)| (*rtype, 60, rdata::parse_text(*rtype, text, page).unwrap()));
    RecordSets::gather(records, owner, page).ok()
}

fn add_page(view: &View, name: Name, zone: &Zone) -> View {
    let meta = PageMeta { id: page_id(&name), name, serial: 1, fresh: true, absence_ttl: 60 };
    view.with_page(meta, zone.clone())
}

fn random_owner(random: &mut Random, page: &Name) -> Owner {
    let mut labels: Vec<&str> = (0..=random.below(3)).map(|_| *random.pick(&LABELS)).collect();
    if random.percent(35) {
        labels[0] = "*";
    }
    Owner::parse(&labels.join("."), page).unwrap()
}

/// No records, if the random records are not valid at this name.
fn random_sets(random: &mut Random, page: &Name, owner: &Owner) -> RecordSets {
    let address = (RecordType::A, format!("192.0.2.{}", random.below(3)));
    let text = (RecordType::TXT, format!("text{}", random.below(3)));
    let records = match random.below(14) {
        0..=4 => vec![address],
        5..=7 => vec![text],
        8 => vec![address, text],
        9 => vec![(RecordType::CNAME, "www.example.org.".to_owned())],
        10 => vec![(RecordType::NS, "ns.example.org.".to_owned())],
        11 => vec![(RecordType::NS, "ns.example.org.".to_owned()), address],
        12 => vec![(RecordType::DNAME, "example.org.".to_owned())],
        _ => {
            let subpage = page_id(&owner.at(page).unwrap());
            return RecordSets::NONE.with_page(&subpage, owner, page).unwrap_or_default();
        }
    };
    build_sets(page, owner, &records).unwrap_or_default()
}

fn random_zone(random: &mut Random, page: &Name, names: usize) -> Zone {
    let mut zone = Zone::new();
    for _ in 0..names {
        let owner = random_owner(random, page);
        zone.insert(owner.clone(), random_sets(random, page, &owner));
    }
    zone.retain(|_, sets| !sets.is_empty());
    zone
}

/// A view with the subpages that this machine has. Some have the parent's names, as after a claim.
fn random_subpages(random: &mut Random, parent: &Zone) -> View {
    let mut view = View::new().with_anchor(&origin(), page_id(&origin()));
    for label in LABELS {
        let page = name(&format!("{label}.ourclub"));
        let mut zone = random_zone(random, &page, 2);
        zone.retain(|_, sets| sets.page_link().is_none());
        for (owner, sets) in parent {
            if let Ok(moved) = owner.at(&origin()).unwrap().relative_to(&page)
                && let Ok(sets) = RecordSets::admit(sets.clone().into_vec(), &moved, &page)
                && random.percent(70)
            {
                zone.insert(moved, sets);
            }
        }
        if random.percent(70) {
            view = add_page(&view, page, &zone);
        }
    }
    view
}

/// All names that the zones can have, and unused names beside and below each of them.
fn list_all_names() -> Vec<Name> {
    let mut all = vec!["ourclub".to_owned()];
    let mut level = all.clone();
    for _ in 0..3 {
        level =
            level.iter().flat_map(|above| LABELS.map(|label| format!("{label}.{above}"))).collect();
        all.extend(level.clone());
    }
    let unused: Vec<String> = all.iter().map(|above| format!("unused.{above}")).collect();
    all.iter().chain(&unused).map(|text| name(text)).collect()
}

/// The records of a name itself, and whether it is handed to another server or to a missing page.
fn look_up(view: &View, name: &Name) -> (BTreeSet<(RecordType, Vec<u8>)>, bool) {
    let mut records = BTreeSet::new();
    let mut is_elsewhere = false;
    for rtype in TYPES {
        let answer = Answer::look_up(view, &QueryName::from(name), rtype);
        is_elsewhere |= answer.lacking.is_some() || !answer.authoritative;
        for part in answer.answer.iter().filter(|part| part.owner.is_none() && part.rtype == rtype)
        {
            records.extend(part.iter().map(|record| (rtype, record.rdata.to_vec())));
        }
    }
    (records, is_elsewhere)
}

struct Trial {
    before: Zone,
    after: Zone,
    changes: Vec<(Owner, RecordSets)>,
    effects: Vec<SideEffect>,
}

impl Trial {
    fn exists(zone: &Zone, name: &Name) -> bool {
        zone.keys().any(|owner| owner.at(&origin()).unwrap().is_at_or_below(name))
    }

    /// Whether a wildcard's name stands for this name in a zone.
    fn is_matched(zone: &Zone, wildcard: &Name, name: &Name) -> bool {
        let above = wildcard.parent().unwrap();
        let mut path = std::iter::successors(Some(name.clone()), Name::parent);
        let closest = path.find(|step| *step == above || Trial::exists(zone, step));
        wildcard.labels().next() == Some(&b"*"[..]) && *name != above && closest == Some(above)
    }

    /// Whether the changed records themselves say that this name gets another answer.
    fn is_in_records(&self, name: &Name) -> bool {
        self.changes.iter().any(|(owner, sets)| {
            let changed = owner.at(&origin()).unwrap();
            let old = self.before.get(owner).cloned().unwrap_or_default();
            let has_cut = |sets: &RecordSets| {
                [RecordType::NS, RecordType::DNAME, RecordType::PAGE]
                    .iter()
                    .any(|cut| sets.get(*cut).is_some())
            };

            // A cut decides about the unused names below it. The names that have records there need a note.
            let has_records =
                name.relative_to(&origin()).is_ok_and(|owner| self.before.contains_key(&owner));
            let is_handed_over =
                (has_cut(&old) || has_cut(sets)) && name.is_at_or_below(&changed) && !has_records;

            let is_own = changed == *name && !old.is_empty();
            let is_first_answer = changed == *name && !self.had_wildcard(name);
            let is_wildcard = [&self.before, &self.after]
                .iter()
                .any(|zone| Trial::is_matched(zone, &changed, name));
            is_own || is_first_answer || is_wildcard || is_handed_over
        })
    }

    fn had_wildcard(&self, name: &Name) -> bool {
        self.before
            .keys()
            .any(|owner| Trial::is_matched(&self.before, &owner.at(&origin()).unwrap(), name))
    }

    fn is_in_notes(&self, name: &Name) -> bool {
        self.effects.iter().any(|effect| {
            use SideEffectKind::*;
            let covers_below = matches!(
                effect.kind,
                WildcardLost { .. } | WildcardEnds { .. } | WildcardGained { .. }
            );
            let is_listed =
                |listed: &Name| listed == name || covers_below && name.is_at_or_below(listed);
            !matches!(effect.kind, Moved { .. }) && effect.names.iter().any(is_listed)
        })
    }

    /// Whether the name is behind a cut before and after, so that no record of this page answers for it.
    fn is_always_behind_cut(&self, name: &Name) -> bool {
        let is_behind_cut = |zone: &Zone| {
            zone.iter().any(|(owner, sets)| {
                let at = owner.at(&origin()).unwrap();
                let covers = |rtype| sets.get(rtype).is_some() && name.is_at_or_below(&at);
                covers(RecordType::NS)
                    || covers(RecordType::PAGE)
                    || covers(RecordType::DNAME) && at != *name
            })
        };
        is_behind_cut(&self.before) && is_behind_cut(&self.after)
    }
}

fn check_random_change(random: &mut Random, names: &[Name]) {
    let page = origin();
    let size = 2 + random.below(8);
    let before = random_zone(random, &page, size);

    let mut changed = Zone::new();
    for _ in 0..=random.below(3) {
        let present: Vec<&Owner> = before.keys().collect();
        let is_present = !present.is_empty() && random.percent(40);
        let owner =
            if is_present { (*random.pick(&present)).clone() } else { random_owner(random, &page) };
        let is_deleted = is_present && random.percent(60);
        let sets = if is_deleted { RecordSets::NONE } else { random_sets(random, &page, &owner) };
        changed.insert(owner, sets);
    }
    changed.retain(|owner, sets| before.get(owner).cloned().unwrap_or_default() != *sets);

    let mut after = before.clone();
    after.extend(changed.clone());
    after.retain(|_, sets| !sets.is_empty());

    let subpages = random_subpages(random, &before);
    let old = Arc::new(add_page(&subpages, origin(), &before));
    let new = add_page(&subpages, origin(), &after);

    let changes = Vec::from_iter(changed);
    let effects = AnswerComparer::new(old.clone(), page_id(&page)).find_side_effects(&changes);
    let trial = Trial { before, after, changes, effects };
    let card: Vec<String> = trial.effects.iter().map(SideEffect::to_text).collect();
    let story = format!("{:?}\nchanges: {:?}\ncard: {card:#?}", trial.before, trial.changes);

    for name in names {
        let differs = look_up(&old, name) != look_up(&new, name);
        let is_told = trial.is_in_records(name) || trial.is_in_notes(name);
        assert!(
            !differs || is_told || trial.is_always_behind_cut(name),
            "{name} differs unseen: {story}"
        );
    }

    for (effect, text) in trial.effects.iter().zip(&card) {
        for name in &effect.names {
            assert!(text.contains(name.to_string().trim_end_matches('.')), "{story}");
            let (old, new) = (look_up(&old, name), look_up(&new, name));
            match &effect.kind {
                SideEffectKind::Moved { .. } => assert!(old.0.is_subset(&new.0), "{name}: {story}"),
                SideEffectKind::WildcardLost { .. } => {
                    assert!(!old.0.is_subset(&new.0), "{name}: {story}");
                }
                // A delegation has none of the compared records.
                SideEffectKind::Hidden { .. } => assert!(old.1 || old != new, "{name}: {story}"),
                _ => {}
            }
        }
    }
}

#[test]
fn each_changed_answer_is_on_the_card() {
    play_seeds(20, 1, |seed| {
        let mut random = Random::new(seed);
        let names = list_all_names();
        for _ in 0..ZONES_PER_SEED {
            check_random_change(&mut random, &names);
        }
    });
}

#[test]
fn a_large_change_counts_what_it_does_not_list() {
    let page = origin();
    let entry = |owner: &str, rtype: RecordType, text: &str| {
        let owner = Owner::parse(owner, &page).unwrap();
        let sets = build_sets(&page, &owner, &[(rtype, text.to_owned())]).unwrap();
        (owner, sets)
    };
    let zone = (0..40).map(|n| entry(&format!("*.team{n}"), RecordType::A, "192.0.2.1")).collect();
    let view = Arc::new(add_page(&View::new(), origin(), &zone));

    let text = |n: usize| entry(&format!("host{n}.team{}", n % 40), RecordType::TXT, "text");
    let changes: Vec<_> = (0..4000).map(text).collect();
    let effects = AnswerComparer::new(view, page_id(&page)).find_side_effects(&changes);

    let counts: Vec<_> = effects.iter().map(|effect| (effect.names.len(), effect.more)).collect();
    assert_eq!(counts, [&[(20, 80); 10][..], &[(20, 2980)]].concat());
    assert_eq!(effects[10].kind, SideEffectKind::Other { has_loss: true });
}
