//! Divides changes that need more slots than their author has, so that no part breaks a name.

use std::collections::HashMap;

use djdns_base::util::sort::CompactSort;
use djdns_page::{
    name::{Name, Owner},
    relations::find_targets_in_page,
};

use super::steps::EntryPlanStep;
use crate::propose::diff::EntryDiff;

/// The longest chain of targets that is put in order (choice: resolvers follow about as many aliases).
const TARGET_CHAIN_MAX: usize = 16;

/// Whether the step at this position belongs to the group of the step before it.
fn continues_group(steps: &[EntryPlanStep], at: usize) -> bool {
    let group = |at: usize| steps.get(at)?.group;
    at > 0 && group(at).is_some() && group(at) == group(at - 1)
}

/// How many steps are proposed with so many free slots.
pub(super) fn count_fitting_steps(steps: &[EntryPlanStep], slots: usize) -> usize {
    (0..=slots.min(steps.len())).rfind(|at| !continues_group(steps, *at)).unwrap_or(0)
}

pub(super) fn count_groups(steps: &[EntryPlanStep]) -> usize {
    (0..steps.len()).filter(|at| !continues_group(steps, *at)).count()
}

/// Sorts into additions, changes and deletions. A target is made before the names that point to it, and is deleted after them.
pub(super) fn sort_steps(page: &Name, steps: &mut [EntryPlanStep]) {
    let mut ranks: Vec<usize> =
        steps.iter().map(|step| sort_rank(&step.change) * (TARGET_CHAIN_MAX + 1)).collect();

    // A loop of aliases would never settle, so the rounds are limited.
    let dependencies = find_step_dependencies(page, steps);
    for _ in 0..TARGET_CHAIN_MAX {
        for (first, second) in &dependencies {
            ranks[*second] = ranks[*second].max(ranks[*first] + 1);
        }
    }

    for at in 1..steps.len() {
        if continues_group(steps, at) {
            ranks[at] = ranks[at - 1];
        }
    }

    let mut ranks = ranks.into_iter();
    steps.sort_compact_by_cached_key(|_| ranks.next());
}

fn sort_rank(change: &EntryDiff) -> usize {
    if change.before.is_empty() {
        0
    } else if is_deletion(change) {
        2
    } else {
        1
    }
}

/// Whether a name or some of its types go, and nothing takes their place.
fn is_deletion(change: &EntryDiff) -> bool {
    change.after.iter().all(|set| change.before.contains(set))
}

/// Pairs of positions of steps, of which the first has to come first.
fn find_step_dependencies(page: &Name, steps: &[EntryPlanStep]) -> Vec<(usize, usize)> {
    let mut places: HashMap<&Owner, usize> = HashMap::new();
    for (place, step) in steps.iter().enumerate() {
        places.insert(&step.change.owner, place);
    }

    let mut pairs = Vec::new();
    for (place, EntryPlanStep { change, .. }) in steps.iter().enumerate() {
        for target in find_targets_in_page(page, &change.after) {
            if let Some(&other) = places.get(&target)
                && other != place
                && !is_deletion(&steps[other].change)
            {
                pairs.push((other, place));
            }
        }

        for target in find_targets_in_page(page, &change.before) {
            if let Some(&other) = places.get(&target)
                && other != place
                && is_deletion(&steps[other].change)
            {
                pairs.push((place, other));
            }
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::zonefile;

    use super::*;

    fn page() -> Name {
        Name::parse("ct").unwrap()
    }

    fn step(name: &str, before: &str, after: &str) -> EntryPlanStep {
        let sets = |record: &str| {
            if record.is_empty() {
                return Vec::new();
            }
            let zone = zonefile::read(format!("{name} {record}").as_bytes(), &page(), &mut |_| {});
            zone.unwrap().entries.remove(0).1.into_vec()
        };
        let change = EntryDiff {
            owner: Owner::parse(name, &page()).unwrap(),
            before: sets(before),
            after: sets(after),
        };
        EntryPlanStep {
            change,
            parent: Id::ZERO,
            group: None,
            replaces: Vec::new(),
            included: Vec::new(),
            kept: None,
            added_types: Vec::new(),
            has_stale_mark: false,
            earlier_reason: String::new(),
        }
    }

    #[test]
    fn a_group_is_proposed_whole_or_not_at_all() {
        let steps =
            [0, 1, 1, 1].map(|group| EntryPlanStep { group: Some(group), ..step("a", "", "") });
        assert_eq!(
            [0, 1, 3, 4, 9].map(|slots| count_fitting_steps(&steps, slots)),
            [0, 1, 1, 4, 4]
        );
        assert_eq!([0, 1, 4].map(|start| count_groups(&steps[start..])), [2, 1, 0]);
    }

    #[test]
    fn a_target_exists_while_a_name_points_to_it() {
        let mut steps = [
            step("old", "A 192.0.2.1", ""),
            step("gone", "CNAME old", ""),
            step("a", "A 192.0.2.2", "CNAME b"),
            step("b", "CNAME a", "A 192.0.2.2"),
            step("www", "CNAME old", "CNAME web"),
            step("web", "", "CNAME new"),
            step("new", "", "A 192.0.2.1"),
        ];
        sort_steps(&page(), &mut steps);
        assert_eq!(
            steps.map(|step| step.change.owner.to_string()),
            ["new", "web", "b", "www", "a", "gone", "old"]
        );
    }
}
