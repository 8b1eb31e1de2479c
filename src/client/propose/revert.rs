//! Proposes the opposite of an operation or a batch that took effect.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    control::calls,
    effect::{AppliedChanges, IrreversibleReason, LaterChange},
    error::action::ActionError,
    limits::REVIEW_VALUES_MAX,
    report::effect::{ChangedEntry, RevertedEntry, changed_types, undo_entry_change},
    sentence::{RichText, SentencePart},
    text::{change::domain_name_part, plain_text::sanitize, sentence::words},
    undo::UndoBlocker,
};
use djdns_base::id::Id;
use djdns_governance::reason::Purpose;
use djdns_page::{
    entry::{RecordSet, RecordSets},
    name::{Name, Owner},
};

use super::{
    batch::ProposedBatch,
    diff::EntryDiff,
    entry::{self, EntryRecordSets},
    plan::{EditPlan, NameEdit},
};
use crate::{Client, ClientError, Proposal, ProposeOptions, Result, parse, signing::KeyNames};

/// The proposal that undoes an earlier change.
#[derive(Clone, Debug)]
pub enum Reverted {
    /// One proposal undoes one proposal.
    Proposal(Box<Proposal>),
    /// A batch undoes a batch.
    Batch(Box<ProposedBatch>),
}

impl Client {
    /// Proposes the opposite of a proposal or batch that took effect. `id` is its id, or the first six or more digits.
    pub fn revert(&mut self, page: &str, id: &str, options: &ProposeOptions) -> Result<Reverted> {
        let revert = RevertPlan::prepare(self, page, id, options)?;
        revert.report_unreverted_parts(self)?;
        revert.propose(self)
    }
}

/// [`Client::revert`] for a caller that describes the result itself.
pub(crate) fn revert_silently(
    client: &mut Client,
    page: &str,
    id: &str,
    options: &ProposeOptions,
    purpose: Option<Purpose>,
) -> Result<Reverted> {
    let mut revert = RevertPlan::prepare(client, page, id, options)?;
    revert.plan.marks.purpose = purpose;
    let mut quiet = client.new_sharing_connection();
    revert.report_unreverted_parts(&mut quiet)?;
    revert.propose(&mut quiet)
}

/// The opposite of a change, before it is proposed.
pub struct RevertPlan {
    plan: EditPlan,
    effect: AppliedChanges,
    reversal: RevertDiff,
}

impl RevertPlan {
    pub fn prepare(
        client: &mut Client,
        page: &str,
        id: &str,
        options: &ProposeOptions,
    ) -> Result<RevertPlan> {
        let prefix =
            client.resolve_request_id(&parse::parse_id_prefix(id).map_err(ClientError::invalid)?);
        let plan = EditPlan::for_page(client, page, options)?;
        plan.require_vote(client)?;
        let effect = fetch_applied_changes(client, &plan.page.selector, &prefix)?;

        let owners: BTreeSet<&Owner> =
            effect.entries.iter().map(|(entry, _)| &entry.owner).collect();
        let owners: Vec<Owner> = owners.into_iter().cloned().collect();
        let mut present = BTreeMap::new();
        for (owner, draft) in owners.iter().zip(plan.fetch_entry_drafts(client, &owners)?) {
            present.insert(owner.clone(), draft.ratified);
        }

        let reversal = RevertDiff::new(&effect.entries, present, &plan.page.name);
        Ok(RevertPlan { plan, effect, reversal })
    }

    /// Why nothing can be undone.
    pub fn find_blocker(&self) -> Option<UndoBlocker> {
        Some(match self.effect.others.first() {
            _ if !self.reversal.entries.is_empty() => return None,
            _ if !self.reversal.kept.is_empty() => {
                UndoBlocker::ChangedSince(self.reversal.find_blocking_change())
            }
            _ if !self.effect.entries.is_empty() => UndoBlocker::AlreadyUndone,
            Some((_, IrreversibleReason::NotNames(..))) => UndoBlocker::NotNames,
            Some((_, IrreversibleReason::RecordsNotStored(_))) => UndoBlocker::HistoryMissing,
            None => UndoBlocker::NeverPassed,
        })
    }

    /// The later changes that stay, such as "ben's change of www.ourclub (25a7c118)".
    pub fn describe_later_changes(&self) -> Option<RichText> {
        let describe = |kept: &OverwrittenRecords| {
            let later = kept.later.first()?;
            Some(words![
                SentencePart::Possessive(later.author),
                " change of ",
                domain_name_part(&self.plan.page.name, &kept.owner),
                format!(" ({})", later.id.short())
            ])
        };

        let mut texts: Vec<RichText> = self.reversal.kept.iter().filter_map(describe).collect();
        let more = texts.len().saturating_sub(REVIEW_VALUES_MAX);
        texts.truncate(REVIEW_VALUES_MAX);
        (!texts.is_empty()).then(|| RichText::list(texts, more, "and"))
    }

    /// Notes what stays, with the ids and commands that change it. Fails if nothing can be undone.
    fn report_unreverted_parts(&self, client: &mut Client) -> Result<()> {
        let RevertPlan { plan, effect, reversal } = self;
        let known = KeyNames::load(client);
        let others = effect.obstacles(known.people());
        if let ([only], []) = (&others[..], &effect.entries[..]) {
            return Err(ClientError::refused(only));
        }

        others.iter().for_each(|other| client.show_note(other));
        reversal.kept.iter().for_each(|kept| client.show_note(kept.describe(&known)));
        if reversal.entries.is_empty() {
            return Err(nothing_to_revert_error(
                plan.page.selector.clone(),
                &effect.id.short(),
                effect,
                reversal,
            ));
        }
        Ok(())
    }

    pub fn propose(self, client: &mut Client) -> Result<Reverted> {
        let RevertPlan { mut plan, effect, reversal } = self;
        // The reason of her open change is no reason for an undo.
        plan.options.reason.get_or_insert_default();

        if effect.batch.is_none() {
            for line in reversal.entries.iter().flat_map(EntryDiff::to_diff_lines) {
                client.show_note(sanitize(&line.to_string()));
            }
        }

        let edits: Vec<NameEdit<'_>> =
            reversal.entries.into_iter().map(NameEdit::from_diff).collect();
        Ok(match (effect.batch, &edits[..]) {
            (None, [only]) => {
                Reverted::Proposal(Box::new(plan.change_name(client, &only.owner, &only.edit)?))
            }
            _ => Reverted::Batch(Box::new(plan.change_names(client, &edits)?)),
        })
    }
}

/// The whole effect of an operation or a batch.
fn fetch_applied_changes(client: &mut Client, page: &str, prefix: &str) -> Result<AppliedChanges> {
    let mut part = |after| {
        client.call(calls::ReadEffect { page: page.to_owned(), prefix: prefix.to_owned(), after })
    };
    let mut effect = part(0)?;
    while let Some(after) = effect.next {
        let more = part(after)?;
        effect.entries.extend(more.entries);
        effect.others.extend(more.others);
        effect.next = more.next.filter(|next| *next > after);
    }
    Ok(effect)
}

/// Why nothing is proposed, and what to do instead.
fn nothing_to_revert_error(
    page: String,
    id: &str,
    effect: &AppliedChanges,
    reversal: &RevertDiff,
) -> ClientError {
    if !reversal.kept.is_empty() {
        return ActionError::RevertOverwrites {
            page,
            newest: reversal.find_blocking_change().map(|id| id.short()),
        }
        .into();
    }
    ClientError::refused(match (effect.entries.is_empty(), effect.others.is_empty()) {
        (true, true) => format!(
            "there is nothing to undo: no part of {id} ({}) has taken effect",
            effect.summary()
        ),
        (true, false) => "nothing was proposed".to_owned(),
        _ => format!("{id} ({}) is already undone", effect.summary()),
    })
}

/// The entries to propose, and what stays as later changes left it.
#[derive(Default)]
struct RevertDiff {
    entries: Vec<EntryDiff>,
    kept: Vec<OverwrittenRecords>,
}

/// Records at a name that were changed again since.
struct OverwrittenRecords {
    owner: Owner,
    /// The later changes that block the undo, newest first.
    later: Vec<LaterChange>,
    /// The records that undoing would lose: the records as they were left, and as they are.
    lost: EntryDiff,
}

impl RevertDiff {
    fn find_blocking_change(&self) -> Option<Id> {
        self.kept.iter().find_map(|kept| kept.later.first()).map(|change| change.id)
    }

    fn new(
        changed: &[(ChangedEntry, Vec<LaterChange>)],
        present: BTreeMap<Owner, EntryRecordSets>,
        page: &Name,
    ) -> RevertDiff {
        let mut reversal = RevertDiff::default();
        let mut undone = present.clone();
        for (entry, later) in changed {
            let Some(now) = undone.get_mut(&entry.owner) else { continue };
            let RevertedEntry { sets, mut kept } = undo_entry_change(entry, now);
            let is_valid = RecordSets::admit(sets.clone(), &entry.owner, page).is_ok()
                && entry::linked_page(&sets) == entry::linked_page(now);
            if !is_valid {
                kept = changed_types(entry);
            }
            if !kept.is_empty() {
                let of = |sets: &[RecordSet]| {
                    sets.iter().filter(|set| kept.contains(&set.rtype)).cloned().collect()
                };
                let owner = entry.owner.clone();
                let before = of(&entry.after);
                let after = of(now);
                let lost = EntryDiff { owner, before, after };
                let owner = entry.owner.clone();
                let later = later.clone();
                reversal.kept.push(OverwrittenRecords { owner, later, lost });
            }
            if is_valid {
                *now = sets;
            }
        }
        for ((owner, before), after) in present.into_iter().zip(undone.into_values()) {
            if before != after {
                reversal.entries.push(EntryDiff { owner, before, after });
            }
        }
        reversal
    }
}

impl OverwrittenRecords {
    fn describe(&self, known: &KeyNames) -> String {
        let by = |later_change: &LaterChange| {
            let change = later_change.subject.named(known.people());
            let author = known.display_name(&later_change.author);
            format!("{} ({change}, by {author})", later_change.id.short())
        };
        let later: Vec<String> = self.later.iter().map(by).collect();
        let later = match later.is_empty() {
            true => "a later change".to_owned(),
            false => later.join(", "),
        };
        let mut text =
            format!("`{}` stays as it is. Reverting it would also undo {later}:", self.owner);
        for line in self.lost.to_diff_lines() {
            text += &format!("\n  {line}");
        }
        sanitize(&text)
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::{record::RecordType, zonefile};

    use super::*;

    fn ct() -> Name {
        Name::parse("ct").unwrap()
    }

    fn www() -> Owner {
        Owner::parse("www", &ct()).unwrap()
    }

    /// Records of `www.ct`.
    fn sets(text: &str) -> EntryRecordSets {
        let text: String = text.split(';').map(|line| format!("www 60 {line}\n")).collect();
        let text = if text == "www 60 \n" { String::new() } else { text };
        let zone = zonefile::read(text.as_bytes(), &ct(), &mut |_| {}).unwrap();
        zone.entries.into_iter().next().map_or(Vec::new(), |(_, sets)| sets.into_vec())
    }

    fn changed(before: &str, after: &str) -> ChangedEntry {
        ChangedEntry { owner: www(), before: sets(before), after: sets(after) }
    }

    #[test]
    fn a_change_is_taken_out_of_the_present_records() {
        let check = |before: &str, after: &str, now: &str, expect: &str| {
            let found = undo_entry_change(&changed(before, after), &sets(now));
            let expect = RevertedEntry { sets: sets(expect), kept: Vec::new() };
            assert_eq!(found, expect, "{before} -> {after} -> {now}");
        };
        let a1 = "A 10.0.0.1";
        let a2 = "A 10.0.0.2";
        let a3 = "A 10.0.0.3";
        check(a1, a2, a2, a1);
        check("", a1, a1, "");
        check(a1, "", "", a1);
        check(a1, a2, a1, a1);
        check(a1, a2, &format!("{a2};TXT x"), &format!("{a1};TXT x"));
        check("", a1, &format!("{a1};{a2}"), a2);
        check(a1, &format!("{a1};{a2}"), &format!("{a1};{a2};{a3}"), &format!("{a1};{a3}"));
    }

    #[test]
    fn records_that_were_changed_again_stay() {
        let check = |before: &str, after: &str, now: &str| {
            let found = undo_entry_change(&changed(before, after), &sets(now));
            assert_eq!(found, RevertedEntry { sets: sets(now), kept: vec![RecordType::A] });
        };
        check("A 10.0.0.1", "A 10.0.0.2", "A 10.0.0.3");
        check("A 10.0.0.1", "", "A 10.0.0.3");
        check("A 10.0.0.1", "A 10.0.0.2", "");
        check("A 10.0.0.1", "A 10.0.0.1;A 10.0.0.2", "A 10.0.0.2");
    }

    #[test]
    fn an_alias_is_not_restored_next_to_other_records() {
        let check = |now: &str, expect: &str, kept: usize| {
            let present = BTreeMap::from([(www(), sets(now))]);
            let reversal =
                RevertDiff::new(&[(changed("CNAME a", "A 10.0.0.1"), Vec::new())], present, &ct());
            let after: Vec<EntryRecordSets> =
                reversal.entries.into_iter().map(|entry| entry.after).collect();
            let expect = if expect.is_empty() { Vec::new() } else { vec![sets(expect)] };
            assert_eq!((after, reversal.kept.len()), (expect, kept), "{now}");
        };
        check("A 10.0.0.1", "CNAME a", 0);
        check("A 10.0.0.1;TXT x", "", 1);
    }

    #[test]
    fn a_link_is_not_undone_by_a_change_of_names() {
        let mut link = Vec::new();
        entry::link_page_id(&mut link, Id::hash(&[b"ff"])).unwrap();
        let linking = ChangedEntry { owner: www(), before: Vec::new(), after: link.clone() };
        let reversal =
            RevertDiff::new(&[(linking, Vec::new())], BTreeMap::from([(www(), link)]), &ct());
        assert_eq!((reversal.entries.len(), reversal.kept.len()), (0, 1));
    }
}
