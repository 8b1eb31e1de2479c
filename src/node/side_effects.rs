//! Compares the answers of a page before and after a change.
//!
//! A change alters other answers in two ways only. A name begins or ceases to exist, which decides whether a wildcard answers at and
//! below it. Or a cut comes or goes, which decides about the names below it. So the comparison looks up the changed names, their
//! ancestors, the names below changed cuts, and the targets of aliases among these.
//!
//! Any other change costs a few reads of the page's table. Reading the whole table is left to changes that need the names below a cut or
//! the aliases of a name, and happens once for all changes that one [`AnswerComparer`] sees.

pub mod served;

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use djdns_api::{
    limits::{REVIEW_PARTS_MAX, SIDE_EFFECT_NAMES_MAX},
    side_effect::{SideEffect, SideEffectKind},
};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_dns::{PageView, View};
use djdns_governance::owners::owned_name_for_record;
use djdns_page::{
    delta::find_record_set,
    entry::{RecordSet, RecordSets},
    name::{Name, Owner},
    rdata,
    record::RecordType,
    relations::{NameReference, find_lost_types, find_references, loses_addresses},
};

use self::served::{
    CUT_TYPES, Cut, exists, find_cut, find_wildcard, find_wildcard_above, has_records, has_type,
    name_and_ancestors, read_records,
};

/// Finds the side effects of changes of one page.
pub struct AnswerComparer {
    served: Arc<View>,
    page: Id,
    /// A view with only this page, so that the result does not depend on what this machine trusts.
    before: OnceCell<View>,
    /// For each name except the apex, the labels directly below it, one after the other in wire form.
    child_labels: OnceCell<HashMap<Box<[u8]>, Vec<u8>>>,
    /// The references to names of the page, by the last label of the target.
    references: OnceCell<HashMap<Vec<u8>, Vec<NameReference>>>,
}

/// A page before and after one change.
struct Comparison<'a> {
    before: &'a View,
    after: &'a View,
    old: &'a PageView,
    new: &'a PageView,
}

/// The names that are found so far, by what happens to them.
#[derive(Default)]
struct SideEffectList(BTreeMap<SideEffectKind, (Vec<Name>, usize)>);

impl AnswerComparer {
    pub fn new(served: Arc<View>, page: Id) -> AnswerComparer {
        AnswerComparer {
            served,
            page,
            before: OnceCell::new(),
            child_labels: OnceCell::new(),
            references: OnceCell::new(),
        }
    }

    /// The side effects of giving these names these records, losses first. A light copy shows none.
    pub fn find_side_effects(&self, changes: &[(Owner, RecordSets)]) -> Vec<SideEffect> {
        let Some(old) = self.served.page(&self.page).filter(|page| !page.is_light_copy()) else {
            return Vec::new();
        };
        let causes = select_causes(old, changes);
        if causes.is_empty() {
            return Vec::new();
        }

        let before = self.before.get_or_init(|| {
            let view = View::new().allowing([Name::root()]);
            view.with_anchor(&old.meta().name, self.page).with_built(old.clone())
        });
        let after = self.apply_changes(before, old, changes);
        let Some(new) = after.page(&self.page) else { return Vec::new() };
        let comparison = Comparison { before, after: &after, old, new };

        let mut found = SideEffectList::default();
        for owner in self.list_candidates(old, &causes) {
            if let Some(kind) = comparison.compare_name(&owner)
                && let Some(name) = comparison.to_name(&owner)
            {
                found.add(kind, name);
            }
        }
        self.add_dead_targets(&comparison, changes, &causes, &mut found);
        found.into_side_effects()
    }

    /// The view after the changes, with the newly linked pages that are stored here.
    fn apply_changes(
        &self,
        before: &View,
        old: &PageView,
        changes: &[(Owner, RecordSets)],
    ) -> View {
        let entries = changes.iter().map(|(owner, sets)| (owner, sets, None));
        let mut after = before.with_entries(&self.page, entries);
        for (owner, sets) in changes {
            let linked = sets.page_link().and_then(|link| self.served.page(&link.page));
            if let Some(linked) = linked.filter(|page| !page.is_light_copy())
                && linked.meta().id != self.page
                && !has_type(old, owner, RecordType::PAGE)
            {
                after = after.with_built(linked.clone());
            }
        }
        after
    }

    /// The names whose answers may differ.
    fn list_candidates(&self, old: &PageView, causes: &[&(Owner, RecordSets)]) -> BTreeSet<Owner> {
        let mut candidates = BTreeSet::new();
        for (owner, sets) in causes {
            candidates.extend(name_and_ancestors(owner));
            if changes_cut(old, owner, sets) {
                self.add_names_below(old, owner, &mut candidates);
            }
            // This name stands for the names below the link, for which a wildcard has answered.
            if sets.page_link().is_some() && !exists(old, owner) {
                candidates.extend(owner.wildcard());
            }
        }
        candidates
    }

    fn add_names_below(&self, old: &PageView, top: &Owner, into: &mut BTreeSet<Owner>) {
        if old.node(top.wire()).is_none_or(|node| node.children() == 0) {
            return;
        }

        let index = self.child_labels.get_or_init(|| index_child_labels(old));
        let mut labels = index.get(top.wire()).map_or(&[][..], Vec::as_slice);
        while let Some((label, rest)) = split_first_label(labels) {
            labels = rest;
            if let Ok(child) = Owner::from_wire(&[label, top.wire()].concat()) {
                self.add_names_below(old, &child, into);
                into.insert(child);
            }
        }
    }

    /// Adds the names that point to a name whose answer goes.
    fn add_dead_targets(
        &self,
        comparison: &Comparison<'_>,
        changes: &[(Owner, RecordSets)],
        causes: &[&(Owner, RecordSets)],
        found: &mut SideEffectList,
    ) {
        let index = self.references.get_or_init(|| index_references(comparison.old));
        if index.is_empty() {
            return;
        }

        let tops: BTreeSet<&[u8]> =
            causes.iter().filter_map(|(owner, _)| owner.labels().next_back()).collect();
        let mut references: Vec<&NameReference> = if tops.contains(&b"*"[..]) {
            index.values().flatten().collect()
        } else {
            tops.iter().filter_map(|top| index.get(*top)).flatten().collect()
        };

        let changed: HashMap<&Owner, &[RecordSet]> =
            changes.iter().map(|(owner, sets)| (owner, sets.as_slice())).collect();
        references.retain(|reference| comparison.breaks_reference(reference, &changed));
        references.sort_compact_by_key(|reference| (&reference.source, &reference.target));
        references.dedup_by_key(|reference| (reference.source.clone(), reference.target.clone()));

        for reference in references {
            if let Some(source) = comparison.to_name(&reference.source)
                && let Some(target) = comparison.to_name(&reference.target)
            {
                found.add(SideEffectKind::DeadTarget { target }, source);
            }
        }
    }
}

/// The changes that can alter other answers.
fn select_causes<'c>(
    old: &PageView,
    changes: &'c [(Owner, RecordSets)],
) -> Vec<&'c (Owner, RecordSets)> {
    let changes_wildcard = changes.iter().any(|(owner, _)| owner.is_wildcard());
    let is_cause = |(owner, sets): &&(Owner, RecordSets)| {
        let comes_or_goes = has_records(old, owner) == sets.is_empty();
        owner.is_wildcard()
            || changes_cut(old, owner, sets)
            || comes_or_goes && (changes_wildcard || find_wildcard_above(old, owner).is_some())
    };

    // The record of an owner is read from the page, and not by DNS (G15).
    let names = changes.iter().filter(|(owner, _)| owned_name_for_record(owner).is_none());
    names.filter(is_cause).collect()
}

fn changes_cut(old: &PageView, owner: &Owner, sets: &RecordSets) -> bool {
    CUT_TYPES.into_iter().any(|rtype| has_type(old, owner, rtype) != sets.get(rtype).is_some())
}

/// The first label with its length, and the rest.
fn split_first_label(wire: &[u8]) -> Option<(&[u8], &[u8])> {
    wire.split_at_checked(1 + usize::from(*wire.first()?))
}

fn index_child_labels(page: &PageView) -> HashMap<Box<[u8]>, Vec<u8>> {
    let mut index: HashMap<Box<[u8]>, Vec<u8>> = HashMap::new();
    for (label, parent) in page.nodes().filter_map(|node| split_first_label(node.owner())) {
        if !parent.is_empty() {
            index.entry(parent.into()).or_default().extend(label);
        }
    }
    index
}

fn index_references(page: &PageView) -> HashMap<Vec<u8>, Vec<NameReference>> {
    let mut index: HashMap<Vec<u8>, Vec<NameReference>> = HashMap::new();
    for node in page.nodes() {
        // The targets of these types need no records of their own.
        let sets = node.sets().filter(|set| !CUT_TYPES.contains(&set.rtype));
        for record in sets.filter(|set| rdata::has_target(set.rtype)).flat_map(|set| set.iter()) {
            if let Some(wire) = rdata::target(record.rtype, record.rdata)
                && let Ok(name) = Name::from_wire(&wire.to_ascii_lowercase())
                && let Ok(target) = name.relative_to(&page.meta().name)
                && let Ok(source) = Owner::from_wire(node.owner())
                && !target.is_apex()
            {
                let top = target.labels().next_back().unwrap_or_default().to_vec();
                let reference = NameReference { source, rtype: record.rtype, target };
                index.entry(top).or_default().push(reference);
            }
        }
    }
    index
}

impl Comparison<'_> {
    fn to_name(&self, owner: &Owner) -> Option<Name> {
        owner.at(&self.old.meta().name).ok()
    }

    /// What happens to a name besides the change of its own records.
    fn compare_name(&self, owner: &Owner) -> Option<SideEffectKind> {
        match (find_cut(self.old, owner), find_cut(self.new, owner)) {
            (None, None) => self.compare_wildcards(owner),
            (old, new) if old == new => None,
            // One kind of cut takes the place of another.
            (Some(old), Some(new)) if old.at == new.at => None,
            (_, Some(new)) if !has_type(self.old, &new.at, new.by) => {
                self.compare_behind_new_cut(owner, &new)
            }
            (old, _) => self.compare_behind_removed_cut(owner, &old?),
        }
    }

    fn compare_wildcards(&self, owner: &Owner) -> Option<SideEffectKind> {
        if exists(self.old, owner) {
            return self.find_gained_wildcard(owner);
        }
        if !exists(self.new, owner) {
            return None;
        }
        let wildcard = self.to_name(&find_wildcard(self.old, owner)?)?;

        // A name such as `_acme-challenge.git` is never asked for the wildcard's types (RFC 8552).
        if owner.labels().all(|label| !label.starts_with(b"_")) {
            let name = self.to_name(owner)?;
            let before = read_records(self.before, &name)?;
            let types = find_lost_types(&before, &read_records(self.after, &name)?);
            if !types.is_empty() {
                return Some(SideEffectKind::WildcardLost { wildcard, types });
            }
        }

        // The highest new name stands for the names below it.
        exists(self.old, &owner.parent()?).then_some(SideEffectKind::WildcardEnds { wildcard })
    }

    /// The highest name that ceases to exist stands for the names below it.
    fn find_gained_wildcard(&self, owner: &Owner) -> Option<SideEffectKind> {
        let wildcard = self.to_name(&find_wildcard(self.new, owner)?)?;
        exists(self.new, &owner.parent()?).then_some(SideEffectKind::WildcardGained { wildcard })
    }

    fn compare_behind_new_cut(&self, owner: &Owner, cut: &Cut) -> Option<SideEffectKind> {
        let name = self.to_name(owner)?;
        let mut before = read_records(self.before, &name)?;
        before.retain(|set| set.rtype != RecordType::BEACON);
        // The records that the change itself deletes are on its card.
        if cut.by != RecordType::PAGE && has_records(self.old, owner) {
            before.retain(|set| has_type(self.new, owner, set.rtype));
        }
        if before.is_empty() {
            return None;
        }

        let at = self.to_name(&cut.at)?;
        let Some(after) = read_records(self.after, &name) else {
            return Some(SideEffectKind::Unchecked { at });
        };
        let stays = |set: &RecordSet| {
            find_record_set(&after, set.rtype).is_some_and(|kept| kept.rdata == set.rdata)
        };
        if cut.by == RecordType::PAGE && before.iter().all(stays) {
            return Some(SideEffectKind::Moved { at });
        }
        Some(SideEffectKind::Hidden { at, by: cut.by })
    }

    fn compare_behind_removed_cut(&self, owner: &Owner, cut: &Cut) -> Option<SideEffectKind> {
        if !exists(self.new, owner) {
            return self.find_gained_wildcard(owner);
        }

        let after = read_records(self.after, &self.to_name(owner)?)?;
        let is_earlier = |set: &RecordSet| {
            set.rtype != RecordType::BEACON && has_type(self.old, owner, set.rtype)
        };
        let at = self.to_name(&cut.at)?;
        after.iter().any(is_earlier).then_some(SideEffectKind::Revealed { at, by: cut.by })
    }

    /// Whether a reference stays, and its target loses its answer otherwise than by a deletion of its own records.
    fn breaks_reference(
        &self,
        reference: &NameReference,
        changed: &HashMap<&Owner, &[RecordSet]>,
    ) -> bool {
        let NameReference { source, target, .. } = reference;
        let origin = &self.old.meta().name;
        let stays = |sets: &&[RecordSet]| find_references(origin, source, sets).contains(reference);
        if !changed.get(source).is_none_or(stays) {
            return false;
        }

        // Most targets have records, and only a link can take their answer. Behind another cut, the answer is unknown.
        let is_linked = match find_cut(self.new, target) {
            Some(Cut { by: RecordType::PAGE, .. }) => true,
            Some(_) => return false,
            None => false,
        };
        if has_records(self.old, target) && !is_linked {
            return false;
        }

        let Some(name) = self.to_name(target) else { return false };
        let answers = read_records(self.before, &name).zip(read_records(self.after, &name));
        answers.is_some_and(|(before, after)| loses_addresses(&before, &after))
    }
}

impl SideEffectList {
    fn add(&mut self, kind: SideEffectKind, name: Name) {
        let (names, more) = self.0.entry(kind).or_default();
        if names.len() < SIDE_EFFECT_NAMES_MAX {
            names.push(name);
        } else {
            *more += 1;
        }
    }

    /// The first kinds, and one item with the names of all further kinds.
    fn into_side_effects(mut self) -> Vec<SideEffect> {
        // A name comes before the names below it.
        for (names, _) in self.0.values_mut() {
            names.sort_compact_by(|first, second| first.labels().rev().cmp(second.labels().rev()));
        }

        let mut all =
            self.0.into_iter().map(|(kind, (names, more))| SideEffect { kind, names, more });
        let mut listed: Vec<SideEffect> = all.by_ref().take(REVIEW_PARTS_MAX).collect();

        let Some(mut rest) = all.next() else { return listed };
        for effect in all {
            // Losses come first, so the first of the rest says whether any of it is a loss.
            rest.kind = SideEffectKind::Other { has_loss: rest.kind.is_loss() };
            rest.names.extend(effect.names);
            rest.more += effect.more + rest.names.len().saturating_sub(SIDE_EFFECT_NAMES_MAX);
            rest.names.truncate(SIDE_EFFECT_NAMES_MAX);
        }
        listed.push(rest);
        listed
    }
}
