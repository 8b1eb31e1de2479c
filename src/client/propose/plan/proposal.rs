//! Proposes the steps of a plan: signs their operations, and withdraws the author's earlier operations (G5, G5b).
//!
//! Each operation has the whole result, and builds on the ratified version. If it built on her earlier operation, a vote for a
//! correction could ratify only the mistake.
//!
//! If a name cannot have both results, such as an address and an alias, the later change counts. A change that leads back to the served
//! records only withdraws the earlier proposal, so the command prints no id. With `--no-vote`, the earlier proposal stays open. `undo`
//! withdraws the new proposal, and with it both changes. Members who voted on the earlier proposal are asked again, and see how they
//! voted.

use std::collections::BTreeSet;

use djdns_api::{
    control::calls,
    draft::Draft,
    error::{
        action::SlotIncreaseProposal,
        owner::{OwnerError, OwnerNote},
    },
    links::NewLink,
    plan::RetainedOperation,
    report::effect::fingerprint,
    side_effect::SideEffect,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{
        message::{message, step},
        plural::format_count,
    },
};
use djdns_governance::{
    ballot::Choice,
    limits::BATCH_ROWS_MAX,
    operation::{Change, SetEntry, Track},
    owners::owned_name_for_record,
    reason::{Purpose, Reason},
    statement::Statement,
};
use djdns_page::{limits::OPEN_OPERATIONS_MAX, record::RecordType, renaming::open::Rename};

use super::{
    EditPlan, dead_targets, order, owners, renames, side_effects,
    steps::{self, EntryPlanStep, NameEdit},
};
use crate::{
    Client, ClientError, NoteKind, Result,
    propose::{
        base,
        batch::{NameChange, ProposedBatch, format_first_names},
        diff::EntryDiff,
        entry, open_already,
    },
    signing,
};

/// Changed records that are listed with the result (choice: a screenful; `--dry-run` lists all).
const LISTED_CHANGES_MAX: usize = 40;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SingleOrBatch {
    /// One name. Voters get the id of its operation.
    Single,
    Batch,
}

/// The steps of a plan, by what they need.
struct ClassifiedSteps {
    /// The author's slots and sequence.
    draft: Draft,
    /// The steps that need an operation.
    new: Vec<EntryPlanStep>,
    /// The steps that an open operation proposes already.
    open: Vec<(EntryPlanStep, Id)>,
    /// The batch that has exactly these open operations.
    open_batch: Option<Id>,
    /// The author's operations that are to be withdrawn.
    replaced: Vec<Id>,
    /// The names of these operations.
    replaced_names: Vec<String>,
    /// The other operations of their batches, which she keeps.
    rest: Vec<RetainedOperation>,
    /// The rename that the steps take back.
    undone_rename: Option<Rename>,
}

/// The rest of a corrected batch, as it goes into the new batch.
#[derive(Default)]
struct BatchRemainder {
    moved: Vec<Id>,
    /// The operations that are signed again, and their new operations.
    renewed: Vec<Id>,
    operations: Vec<Statement>,
}

/// A plan that is being proposed.
struct ProposalBuilder<'a> {
    plan: &'a EditPlan,
    key: &'a SecretKey,
    edits: &'a [NameEdit<'a>],
    form: SingleOrBatch,
}

pub(super) fn propose(
    client: &mut Client,
    plan: &EditPlan,
    key: &SecretKey,
    edits: &[NameEdit<'_>],
    form: SingleOrBatch,
) -> Result<ProposedBatch> {
    ProposalBuilder { plan, key, edits, form }.run(client)
}

pub(super) fn dry_run(
    client: &mut Client,
    plan: &EditPlan,
    edits: &[NameEdit<'_>],
) -> Result<ProposedBatch> {
    let mut work = ClassifiedSteps::new(client, plan, edits, SingleOrBatch::Batch)?;
    work.check_links(client, plan)?;

    if !work.replaced.is_empty() {
        client.show_note(format!(
            "this would replace {} of yours: {}",
            format_count(work.replaced.len(), "open change"),
            work.format_replaced_names()
        ));
    }

    let mut batch = work.split_by_free_slots(plan);
    batch.side_effects = work.find_side_effects(client, plan, batch.left_out)?;
    side_effects::report_side_effects(client, &batch.side_effects);
    dead_targets::warn_of_dangling_references(client, plan, &work.entry_diffs(0));
    Ok(batch)
}

impl ProposalBuilder<'_> {
    fn run(&self, client: &mut Client) -> Result<ProposedBatch> {
        let mut work = self.classify_steps(client)?;
        if self.form == SingleOrBatch::Batch {
            work.check_links(client, self.plan)?;
        }
        if !work.new.is_empty()
            && base::seal_if_base_is_old(client, self.key, &work.draft, Track::One)?
        {
            work = self.classify_steps(client)?;
        }

        let mut withdrawn = Vec::new();
        if work.lacks_slots() {
            withdrawn = self.withdraw_to_free_slots(client, &mut work)?;
        }

        let mut is_retry = false;
        let mut batch = signing::retry_on_conflict(|| {
            // A new draft would lack the changes that were withdrawn for their slots.
            if is_retry && withdrawn.is_empty() {
                work = self.classify_steps(client)?;
            } else if is_retry {
                work.draft = fetch_draft_with_slots(client, self.plan, work.new.len())?;
            }
            is_retry = true;
            self.submit(client, &mut work)
        })
        .inspect_err(|_| warn_of_withdrawal(client, &withdrawn, &work))?;

        batch.withdrawn.extend(withdrawn);
        self.report_result(client, &work, &batch);
        side_effects::report_side_effects(client, &batch.side_effects);
        dead_targets::warn_of_dangling_references(
            client,
            self.plan,
            &work.entry_diffs(batch.left_out),
        );
        Ok(batch)
    }

    fn classify_steps(&self, client: &mut Client) -> Result<ClassifiedSteps> {
        let mut work = ClassifiedSteps::new(client, self.plan, self.edits, self.form)?;
        if !self.edits.is_empty() {
            signing::require_participant(
                client,
                &self.plan.page.selector,
                &self.key.public(),
                &work.draft,
            )?;
        }
        work.find_equal_operations(client, self.plan)?;
        work.find_batch_remainder(client, self.plan, self.key.public())?;
        Ok(work)
    }

    /// Withdraws the replaced operations first, and gets their slots by a seal. Returns these operations.
    fn withdraw_to_free_slots(
        &self,
        client: &mut Client,
        work: &mut ClassifiedSteps,
    ) -> Result<Vec<Id>> {
        let withdrawn = std::mem::take(&mut work.replaced);
        if !withdrawn.is_empty() {
            signing::build_and_submit(client, &mut |client| {
                let mut draft = fetch_draft_with_slots(client, self.plan, 0)?;
                self.sign_withdrawals(client, &mut draft, &withdrawn, &[])
            })?;
            work.draft = fetch_draft_with_slots(client, self.plan, work.new.len())?;
        }

        if work.lacks_slots() {
            base::seal_to_free_slots(client, self.key, &work.draft)?;
            work.draft = fetch_draft_with_slots(client, self.plan, work.new.len())?;
        }
        Ok(withdrawn)
    }

    /// Submits the withdrawal, the operations, their batches and the approval together.
    fn submit(&self, client: &mut Client, work: &mut ClassifiedSteps) -> Result<ProposedBatch> {
        let mut batch = work.split_by_free_slots(self.plan);
        let taken = &work.new[..work.new.len() - batch.left_out];
        if taken.is_empty() && !work.new.is_empty() {
            self.approve_equal_operations(client, work, &work.open_vote_targets(false))?;
            return Err(self.no_slot_error(client, work)?);
        }
        batch.side_effects = work.find_side_effects(client, self.plan, batch.left_out)?;

        let mut statements = Vec::new();
        for (step, slot) in taken.iter().zip(&work.draft.slots) {
            statements.push(signing::sign_operation(
                &work.draft,
                self.key,
                *slot,
                step_to_change(step),
            )?);
        }
        let mut targets: Vec<Id> = statements.iter().map(Statement::id).collect();
        batch.proposals.extend(&targets);

        // Her kept operations move into the new batch, so that one vote covers the whole change.
        let can_batch = work.draft.batch_slots.len() * BATCH_ROWS_MAX
            >= taken.len() + work.open.len() + work.rest.len();
        let is_batched = self.form == SingleOrBatch::Batch && can_batch;
        let moves =
            is_batched && batch.has_voted && !(taken.is_empty() && work.replaced.is_empty());
        let mut moved: Vec<Id> =
            work.open.iter().filter_map(|(step, _)| step.kept.filter(|_| moves)).collect();
        targets.extend(&moved);
        let has_moved = !moved.is_empty();

        // So does the rest of a batch that she corrects. On its own, the rest of a rename would only delete the name.
        // If she only drops a change, the batch keeps the id that she and the voters know.
        let keeps_batch = targets.is_empty();
        let mut carried = BatchRemainder::default();
        if can_batch && !keeps_batch {
            carried = self.carry_batch_remainder(work, taken.len())?;
        }
        let kept = carried.moved.len() + carried.renewed.len();
        let replaced = [&work.replaced[..], &carried.renewed].concat();
        targets.extend(&carried.moved);
        targets.extend(carried.operations.iter().map(Statement::id));
        moved.extend(carried.moved);
        statements.extend(carried.operations);

        if is_batched || kept > 0 || can_batch && targets.len() > 1 {
            let batches = signing::sign_batches(&work.draft, self.key, targets.clone())?;
            batch.batches = batches.iter().map(Statement::id).collect();
            statements.extend(batches);
        }
        if is_batched || kept > 0 {
            targets.clone_from(&batch.batches);
        }

        if let Some(mut reason) = self.plan.approval_reason() {
            if self.plan.options.reason.is_none() {
                work.earlier_reason().clone_into(&mut reason.words);
            }
            // She is still told of the changes that have no slot.
            reason.marks.retry_of.take_if(|_| batch.left_out > 0);
            // Her next zone file replaces a corrected import too.
            if kept > 0 {
                reason.marks.is_import |= work.rest.iter().any(|part| part.is_imported);
            } else {
                reason.marks.added_types = work.added_types().to_vec();
            }

            let mut draft = work.draft.clone();
            statements.extend(self.sign_withdrawals(client, &mut draft, &replaced, &moved)?);
            statements.extend(signing::sign_ballots(
                &draft,
                self.key,
                targets.clone(),
                Choice::Approve,
                &reason,
            )?);
        }
        if !statements.is_empty() {
            signing::submit_statements(client, &statements)?;
        }

        if let (1.., Some(id)) = (kept, batch.batches.first()) {
            let kept = format_count(kept, "other change");
            client.show_note(format!(
                "the new batch {} also has {kept} of your earlier batch",
                id.short()
            ));
        }

        batch.vote_on = work.open_vote_targets(has_moved);
        self.approve_equal_operations(client, work, &batch.vote_on)?;

        batch.batches.extend(work.open_batch.filter(|_| !has_moved));
        batch.vote_on.extend(targets);
        batch.withdrawn.clone_from(&work.replaced);
        Ok(batch)
    }

    /// Takes the rest of the corrected batches along. `used` slots are taken by the new steps.
    ///
    /// An operation whose votes must not count for the correction is signed again, if a slot is free.
    fn carry_batch_remainder(&self, work: &ClassifiedSteps, used: usize) -> Result<BatchRemainder> {
        let mut slots =
            work.draft.slots.iter().take(signing::count_usable_slots(&work.draft)).skip(used);

        let mut carried = BatchRemainder::default();
        for part in &work.rest {
            let Some((set, slot)) = part.renewal.clone().and_then(|set| Some((set, slots.next()?)))
            else {
                carried.moved.push(part.id);
                continue;
            };

            let change = Change::SetEntry(set);
            carried.operations.push(signing::sign_operation(&work.draft, self.key, *slot, change)?);
            carried.renewed.push(part.id);
        }
        Ok(carried)
    }

    /// Signs the ballots that replace operations, and advances the draft's sequence past them.
    fn sign_withdrawals(
        &self,
        client: &mut Client,
        draft: &mut Draft,
        replaced: &[Id],
        moved: &[Id],
    ) -> Result<Vec<Statement>> {
        if replaced.is_empty() && moved.is_empty() {
            return Ok(Vec::new());
        }

        let call = calls::plan::ListRowsToReplace {
            page: draft.page,
            author: self.key.public(),
            replaced: replaced.to_vec(),
            moved: moved.to_vec(),
        };
        let ballots = signing::sign_ballots(
            draft,
            self.key,
            client.call(call)?,
            Choice::Withdraw,
            &Reason::for_purpose(Purpose::Replacement),
        )?;
        if let Some(last) = ballots.last().and_then(Statement::as_ballot) {
            draft.sequence = last.sequence.saturating_add(1);
        }
        Ok(ballots)
    }

    /// Approves open operations in place of equal new operations, of which only one could take effect.
    fn approve_equal_operations(
        &self,
        client: &mut Client,
        work: &ClassifiedSteps,
        targets: &[Id],
    ) -> Result<()> {
        let page = &self.plan.page.selector;
        let mut approval = self.plan.approval_reason();

        // Her own open operations are no retry. If one of them is rejected, she is still told of that.
        let is_own = |(step, id): &(EntryPlanStep, Id)| {
            step.kept.is_some() || self.plan.retried.contains_key(id)
        };
        if let Some(reason) = &mut approval {
            reason.marks.retry_of.take_if(|_| !work.new.is_empty() || work.open.iter().any(is_own));
        }

        match (self.form, work.open.first(), approval) {
            (SingleOrBatch::Single, Some((step, id)), approval) => {
                let added = work.added_types();
                open_already::approve_equal_proposal(
                    client,
                    page,
                    self.key,
                    approval,
                    added,
                    step.has_stale_mark,
                    *id,
                )
            }
            (SingleOrBatch::Batch, _, Some(mut reason)) if !targets.is_empty() => {
                reason.marks.is_coauthor = true;
                client.approve_by_ids(page, targets, &reason, self.key)
            }
            _ => Ok(()),
        }
    }

    fn no_slot_error(&self, client: &mut Client, work: &ClassifiedSteps) -> Result<ClientError> {
        if signing::count_usable_slots(&work.draft) == 0 {
            return signing::no_free_slot_error(client, &self.plan.page.selector, &work.draft);
        }

        Ok(match self.form {
            SingleOrBatch::Single => {
                OwnerError::NoSlotForOwner { name: self.edits[0].owner.clone() }.into()
            }
            SingleOrBatch::Batch => ClientError::refused(
                message!("nothing was proposed, because the changes belong together and need more free slots")
                    .step("Run this again when your other proposals are final, or after a vote for more slots"),
            ),
        })
    }

    fn report_result(&self, client: &Client, work: &ClassifiedSteps, batch: &ProposedBatch) {
        match self.form {
            SingleOrBatch::Single if work.new.len() > 1 && work.undone_rename.is_none() => {
                client.show_note(OwnerNote::OwnerRemoved { name: self.edits[0].owner.clone() });
            }
            SingleOrBatch::Single => {}
            SingleOrBatch::Batch => {
                if self.plan.options.list_changes {
                    report_changes(client, batch);
                }
                report_already_open(client, work.open.len(), batch.changes.len());
            }
        }

        let mut earlier = match &batch.withdrawn[..] {
            [] => return,
            [only] => format!("your proposal {}", only.short()),
            all => format!("{} of your open changes", all.len()),
        };
        if let Some(Rename { from, to, .. }) = &work.undone_rename {
            earlier = format!("your proposal to rename {from} to {to}");
        } else if self.form == SingleOrBatch::Batch {
            earlier += &format!(" ({})", work.format_replaced_names());
        }

        let result = match batch.proposals.is_empty() {
            true if !work.rest.is_empty() => {
                let rest = format_count(work.rest.len(), "other change");
                format!("withdrew {earlier}. Your batch still proposes {rest}")
            }
            true => {
                format!("withdrew {earlier}. The records stay as they are, so no vote is needed")
            }
            false => format!("this takes the place of {earlier}"),
        };
        client.show_note_of_kind(NoteKind::Result, result);
    }
}

impl ClassifiedSteps {
    fn new(
        client: &mut Client,
        plan: &EditPlan,
        edits: &[NameEdit<'_>],
        form: SingleOrBatch,
    ) -> Result<ClassifiedSteps> {
        // The slots are read before the records. If another command of the author comes between, it takes the same slot,
        // and this command starts again. Each name may bring the record of its owner.
        let draft = fetch_draft_with_slots(client, plan, 2 * edits.len())?;

        let mut steps = steps::build_steps(client, plan, edits)?;
        if form == SingleOrBatch::Batch {
            owners::preserve_owner_dates(&mut steps);
        }
        let undone_rename = renames::take_back_whole_rename(client, plan, edits, &mut steps)?;

        let mut work = ClassifiedSteps {
            draft,
            new: Vec::new(),
            open: Vec::new(),
            open_batch: None,
            replaced: Vec::new(),
            replaced_names: Vec::new(),
            rest: Vec::new(),
            undone_rename,
        };
        for step in owners::sync_owner_removals(client, plan, steps)? {
            if !plan.options.no_vote && !step.replaces.is_empty() {
                work.replaced.extend(&step.replaces);
                work.replaced_names.push(step.change.owner.to_string());
            }
            match step.kept {
                Some(id) => work.open.push((step, id)),
                None if step.changes_records() => work.new.push(step),
                None => {}
            }
        }

        // A retry can change other names than the proposal whose place it takes.
        let replaced = BTreeSet::from_iter(work.replaced.iter().copied());
        for (id, owner) in plan.retried.iter().filter(|(id, _)| !replaced.contains(*id)) {
            work.replaced.push(*id);
            work.replaced_names.push(owner.to_string());
        }
        Ok(work)
    }

    /// Finds the open operations of any author that have the results of new steps.
    fn find_equal_operations(&mut self, client: &mut Client, plan: &EditPlan) -> Result<()> {
        let all = self.new.iter().chain(self.open.iter().map(|(step, _)| step));
        let changes = all.map(|step| fingerprint(&step_to_change(step))).collect();
        let found = client
            .call(calls::FindEqualOperations { page: plan.page.selector.clone(), changes })?;

        // A new batch has only her own operations. If it removes a name, it must not depend on the vote on another
        // proposal, or on her own that has failed.
        let has_new = found.operations.iter().take(self.new.len()).any(Option::is_none);
        let is_removal = |step: &EntryPlanStep| {
            step.change.after.is_empty() && owned_name_for_record(&step.change.owner).is_none()
        };
        let stays_whole = has_new && self.new.iter().any(is_removal);

        self.open_batch = found.batch;
        for (step, equal) in std::mem::take(&mut self.new).into_iter().zip(found.operations) {
            match equal.filter(|id| !stays_whole || step.included.contains(id)) {
                Some(id) => {
                    // She is its co-author already.
                    if step.replaces.contains(&id) || plan.retried.contains_key(&id) {
                        self.replaced.retain(|replaced| *replaced != id);
                    }
                    if step.replaces == [id] {
                        let name = step.change.owner.to_string();
                        self.replaced_names.retain(|replaced| *replaced != name);
                    }
                    self.open.push((step, id));
                }
                None => self.new.push(step),
            }
        }
        Ok(())
    }

    /// Finds the operations that stay of the batches in which she replaces operations, and gets slots to sign them again.
    fn find_batch_remainder(
        &mut self,
        client: &mut Client,
        plan: &EditPlan,
        author: PublicKey,
    ) -> Result<()> {
        if self.replaced.is_empty() {
            return Ok(());
        }

        let call = calls::plan::ListRestOfBatches {
            page: plan.page.id,
            author,
            replaced: self.replaced.clone(),
        };
        self.rest = client.call(call)?;
        let open = BTreeSet::from_iter(self.open.iter().map(|(_, id)| *id));
        self.rest.retain(|part| !open.contains(&part.id));

        let renewals = self.rest.iter().filter(|part| part.renewal.is_some()).count();
        if renewals > 0 {
            // Other slots mean that another command came between, and then this command has to start again.
            let draft = fetch_draft_with_slots(client, plan, self.draft.slots.len() + renewals)?;
            if draft.slots.starts_with(&self.draft.slots) && draft.seal == self.draft.seal {
                self.draft.slots = draft.slots;
            }
        }
        Ok(())
    }

    fn check_links(&self, client: &mut Client, plan: &EditPlan) -> Result<()> {
        let mut links = Vec::new();
        for EntryPlanStep { change, .. } in
            self.new.iter().chain(self.open.iter().map(|(step, _)| step))
        {
            if entry::linked_page(&change.before).is_none() {
                links.extend(NewLink::in_records(&plan.page.name, &change.owner, &change.after));
            }
        }
        client.check_links(&plan.page.selector, links)
    }

    /// The changes of all steps, without the last new steps, which have no slot.
    fn entry_diffs(&self, left_out: usize) -> Vec<&EntryDiff> {
        let new = &self.new[..self.new.len() - left_out];
        let steps = self.open.iter().map(|(step, _)| step).chain(new);
        steps.map(|step| &step.change).collect()
    }

    /// The side effects of [`ClassifiedSteps::entry_diffs`], together with the rest of the corrected batches.
    fn find_side_effects(
        &self,
        client: &mut Client,
        plan: &EditPlan,
        left_out: usize,
    ) -> Result<Vec<SideEffect>> {
        let changes = self.entry_diffs(left_out).into_iter().map(|diff| (&diff.owner, &diff.after));
        let rest = self.rest.iter().map(|part| part.id).collect();
        side_effects::find_side_effects(client, plan.page.id, changes, rest)
    }

    /// The types that the approval marks as added. One ballot covers all names, so only the change of one name has a mark.
    fn added_types(&self) -> &[RecordType] {
        let steps = self.new.iter().chain(self.open.iter().map(|(step, _)| step));
        let mut names = steps.filter(|step| owned_name_for_record(&step.change.owner).is_none());
        match (names.next(), names.next()) {
            (Some(only), None) => &only.added_types,
            _ => &[],
        }
    }

    /// The reason of the open change that all new steps correct or add to.
    fn earlier_reason(&self) -> &str {
        let mut reasons = self.new.iter().map(|step| step.earlier_reason.as_str());
        let first = reasons.next().unwrap_or_default();
        if reasons.all(|reason| reason == first) { first } else { "" }
    }

    fn format_replaced_names(&self) -> String {
        format_first_names(self.replaced_names.iter().map(String::as_str))
    }

    fn lacks_slots(&self) -> bool {
        signing::count_usable_slots(&self.draft) < self.new.len()
    }

    /// The ids by which voters approve the open operations.
    fn open_vote_targets(&self, without_kept: bool) -> Vec<Id> {
        if let Some(batch) = self.open_batch.filter(|_| !without_kept) {
            return vec![batch];
        }
        let open = self.open.iter().filter(|(step, _)| !without_kept || step.kept.is_none());
        open.map(|(_, id)| *id).collect()
    }

    /// Puts the new steps that get a slot first, and describes all changes.
    fn split_by_free_slots(&mut self, plan: &EditPlan) -> ProposedBatch {
        if self.lacks_slots() {
            order::sort_steps(&plan.page.name, &mut self.new);
        }
        let free = FreeSlots::from_draft(plan, &self.draft, self.new.len());
        let left_out = &self.new[order::count_fitting_steps(&self.new, free.fits)..];

        let mut batch = ProposedBatch::empty(plan.page.name.clone(), !plan.options.no_vote);
        for (step, id) in &self.open {
            batch.changes.push(NameChange::from_diff(&step.change));
            batch.proposals.push(*id);
        }
        for step in &self.new {
            batch.changes.push(NameChange::from_diff(&step.change));
        }

        batch.left_out = left_out.len();
        batch.groups = self.open.len() + order::count_groups(&self.new);
        batch.groups_left_out = order::count_groups(left_out);
        batch.raise = free.raise;
        batch
    }
}

fn step_to_change(step: &EntryPlanStep) -> Change {
    Change::SetEntry(SetEntry {
        owner: step.change.owner.clone(),
        parent: step.parent,
        sets: step.change.after.clone(),
    })
}

/// The free slots for a set of changes.
pub struct FreeSlots {
    /// The number of changes that fit.
    pub fits: usize,
    /// The command that adds enough slots, if some changes do not fit.
    pub raise: Option<SlotIncreaseProposal>,
}

impl FreeSlots {
    fn from_draft(plan: &EditPlan, draft: &Draft, changes: usize) -> FreeSlots {
        let fits = signing::count_usable_slots(draft).min(changes);

        // The taken slots, a slot for each change, and the slot that stays free.
        let max = draft.parameters.open_operations_max as usize;
        let wanted = max.saturating_sub(draft.slots.len()) + changes + 1;
        let wanted = u32::try_from(wanted).unwrap_or(OPEN_OPERATIONS_MAX);

        let raise = (fits < changes)
            .then(|| signing::suggest_slot_increase(&plan.page.selector, draft, wanted));
        FreeSlots { fits, raise }
    }
}

pub fn count_free_slots(client: &mut Client, plan: &EditPlan, changes: usize) -> Result<FreeSlots> {
    Ok(FreeSlots::from_draft(plan, &fetch_draft_with_slots(client, plan, changes)?, changes))
}

/// A draft with slots for so many changes. Without an author it has the slots of a demonstration key.
fn fetch_draft_with_slots(client: &mut Client, plan: &EditPlan, changes: usize) -> Result<Draft> {
    let author: Option<PublicKey> =
        plan.author().or_else(|| Some(djdns_demo::key(djdns_demo::NAMES[0])?.public()));
    let author = author.ok_or(ClientError::UnexpectedResponse)?;

    let slots = changes.min(OPEN_OPERATIONS_MAX as usize) + 1;
    signing::fetch_draft_unchecked(client, &plan.page.selector, &author, Vec::new(), slots)
}

/// Says what is left to do after a correction that could only withdraw.
fn warn_of_withdrawal(client: &Client, withdrawn: &[Id], work: &ClassifiedSteps) {
    if withdrawn.is_empty() {
        return;
    }

    let lines: Vec<String> =
        work.new.iter().flat_map(|step| NameChange::from_diff(&step.change).diff).collect();
    client.warn(
        message!(
            "withdrew {} of yours, but the correction is not proposed",
            format_count(withdrawn.len(), "open change")
        )
        .cause(format!(
            "Still to propose: {}",
            format_first_names(lines.iter().map(String::as_str))
        )),
    );
}

/// Reports the first changed records that are proposed.
fn report_changes(client: &Client, batch: &ProposedBatch) {
    let proposed = &batch.changes[..batch.changes.len() - batch.left_out];
    let mut lines = proposed.iter().flat_map(|change| &change.diff);
    for line in lines.by_ref().take(LISTED_CHANGES_MAX) {
        client.show_note(line);
    }

    let more = lines.count();
    if more > 0 {
        client.show_note(
            message!("and {more} more lines").step(step!({"--dry-run"} " shows all")).joined("; "),
        );
    }
}

fn report_already_open(client: &Client, open: usize, all: usize) {
    if open == all && all > 0 {
        client.show_note(
            "all of these changes were already proposed, so they are not proposed again",
        );
    } else if open > 0 {
        client.show_note(format!(
            "{open} of {all} changes were already proposed, so they are not proposed again"
        ));
    }
}
