//! Lists the user's failed proposals, and proposes one of them again.
//!
//! A retry repeats what she meant, which [`djdns_page::intent`] derives for names, and a feature for its own records. While a rejected
//! proposal is open, a retry and an equal new proposal both lead back to it, so its rejections still count.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use djdns_api::{
    control::calls::people,
    people::{Intent, ProposalSetback, ProposalWithSetback},
    text::{
        change::{diff::format_rdata, format_key},
        truncate_with_length,
    },
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::{operation::RosterChange, owners::owned_name_for_record, reason::Reason};
use djdns_page::{
    delta::{EntryDelta, find_record_set},
    entry::RecordSet,
    intent::{NameIntent, repeat_edit},
    name::Owner,
};

use super::{
    batch::{ProposedBatch, format_first_names},
    entry::EntryRecordSets,
    from_petition::propose_requests_again,
    members::{MemberChange, ProposedMembers},
    plan::{EditPlan, NameEdit},
    proposer::Proposer,
    rename::{self, RecordMove},
};
use crate::{
    Client, ClientError, NoteKind, Proposal, Result, Risk, grants::ends, keys::ring::Keyring,
    signing,
};

/// The longest data of a record in a question (choice: an IPv6 address or a host name fits).
const RECORD_CHARS_MAX: usize = 60;

/// The new proposal.
pub enum RetryOutcome {
    Operation(Box<Proposal>),
    Batch(Box<ProposedBatch>),
    Members(ProposedMembers),
}

impl Client {
    /// The proposals that have failed, or need more than their author expects: of one key, or by default of the user's
    /// keys.
    pub fn list_setbacks(&mut self, key: Option<&str>) -> Result<Vec<ProposalWithSetback>> {
        let authors = if key.is_some() {
            vec![signing::signer_public_key(self, key)?.raw()]
        } else {
            Keyring::open(self)?.load_all()?.0.iter().map(|own| own.file.public().raw()).collect()
        };
        self.list_setbacks_for_keys(authors)
    }

    /// [`Client::list_setbacks`] of these keys.
    pub(crate) fn list_setbacks_for_keys(
        &mut self,
        authors: Vec<djdns_base::key::RawKey>,
    ) -> Result<Vec<ProposalWithSetback>> {
        if authors.is_empty() {
            return Ok(Vec::new());
        }
        self.call(people::ListSetbacks { authors })
    }

    /// Makes a failed proposal again, on top of the present members or records, with the approval of its author.
    /// `key` is the argument of [`Client::list_setbacks`]. `yes` consents to replacing newer records.
    pub fn retry_proposal(
        &mut self,
        failed: &ProposalWithSetback,
        key: Option<&str>,
        yes: bool,
    ) -> Result<RetryOutcome> {
        let key =
            signing::unlock_signer(self, Some(key.unwrap_or(&format_key(failed.change.author))))?;
        let intent = self.call(people::DeriveIntent {
            page: failed.page,
            id: failed.change.id,
            author: key.public(),
            settled: failed.parts.settled.clone(),
        })?;
        let proposer = Proposer::new(self, &failed.page.to_string(), key, Some(Reason::default()))?;

        match intent {
            Intent::Names { intent, added_types, open } => {
                // On other records, the same intent can have another result than she remembers.
                let mut plan = proposer.to_edit_plan(self)?;
                plan.options.list_changes = true;
                plan.added_types = added_types;
                plan.marks.retry_of = Some(failed.change.id);
                plan.retried = open;
                retry_names(self, plan, intent, yes)
            }
            Intent::Requests(ids) => {
                let has_lost = failed.is_retry_useful();
                Ok(match propose_requests_again(self, &proposer, &ids, has_lost)? {
                    (_, Some(batch)) => RetryOutcome::Batch(Box::new(batch)),
                    (operation, None) => RetryOutcome::Operation(Box::new(operation)),
                })
            }
            Intent::Link(link) => {
                let operation = proposer.propose_relink(self, link.owner, link.page)?;
                Ok(RetryOutcome::Operation(Box::new(operation)))
            }
            Intent::Roster(changes) => retry_roster_changes(self, proposer, failed, &changes),
        }
    }
}

fn retry_roster_changes(
    client: &mut Client,
    mut proposer: Proposer,
    failed: &ProposalWithSetback,
    changes: &[RosterChange],
) -> Result<RetryOutcome> {
    proposer.is_independent = failed.setback == ProposalSetback::Blocked;
    if let [RosterChange::Add(_) | RosterChange::Replace(_)] = changes {
        let call = people::FindNewcomerName { page: failed.page, id: failed.change.id };
        let name = client.call(call)?;
        proposer.approval =
            Some(name.map_or_default(|name| Reason::default().with_newcomer(&name)));
    }

    // A choice to keep the members' grants stays.
    let removed: Vec<PublicKey> = changes.iter().filter_map(removed_member).collect();
    let keeps_grants = client.has_kept_grants(failed.page, &removed);
    let proposer = ends::prepare_removals(client, proposer, &removed, keeps_grants)?;

    let (retried, outcome): (Vec<(RosterChange, Id)>, _) = if let [change] = changes {
        let operation = proposer.propose_roster_change(client, change)?;
        (vec![(change.clone(), operation.id)], RetryOutcome::Operation(Box::new(operation)))
    } else {
        let changes = unapplied_member_changes(client, &proposer.page, changes)?;
        let proposed = proposer.change_members(client, &changes)?;
        let changes = changes.into_iter().map(|member| member.change);
        (changes.zip(proposed.proposals.iter().copied()).collect(), RetryOutcome::Members(proposed))
    };

    let removals = retried.iter().filter_map(|(change, id)| Some((removed_member(change)?, *id)));
    let removals: Vec<_> = removals.collect();
    client.record_removals(failed.page, &proposer, &removals, &HashSet::new(), keeps_grants)?;
    Ok(outcome)
}

fn removed_member(change: &RosterChange) -> Option<PublicKey> {
    match change {
        RosterChange::Remove(key) => PublicKey::admit(*key).ok(),
        _ => None,
    }
}

/// The additions and removals of a batch that are not in effect.
fn unapplied_member_changes(
    client: &mut Client,
    page: &str,
    changes: &[RosterChange],
) -> Result<Vec<MemberChange>> {
    let roster = client.page_info(page)?.roster;
    let is_member = |key| roster.iter().any(|seat| seat.key.raw() == key);

    let mut remaining = Vec::new();
    for change in changes {
        let is_done = match change {
            RosterChange::Add(new) => is_member(new.key),
            RosterChange::Remove(key) => !is_member(*key),
            _ => false,
        };
        if !is_done {
            remaining.push(change.clone().into());
        }
    }

    if remaining.is_empty() {
        return Err(ClientError::refused(
            "nothing was proposed, because all of these changes are in effect",
        ));
    }
    Ok(remaining)
}

fn retry_names(
    client: &mut Client,
    mut plan: EditPlan,
    mut intent: NameIntent,
    yes: bool,
) -> Result<RetryOutcome> {
    let mut retry = NameRetry::default();
    let mut notes = Vec::new();
    for (from, to) in &intent.renames {
        let sets = plan.fetch_records(client, std::slice::from_ref(from))?.concat();
        if sets.is_empty() {
            return Err(ClientError::refused(
                message!("nothing was proposed, because `{from}` has been removed since")
                    .step(format!("If you want `{to}` all the same, add it as a new name")),
            ));
        }
        let rename = rename::plan_rename(client, &plan, from, to, sets)?;

        // The records of a move have their new targets already, so they may differ from the records to delete.
        let old_names = Vec::from_iter(rename.moves.iter().map(|moved| moved.from.clone()));
        let old_records = plan.fetch_records(client, &old_names)?;
        for (RecordMove { from, to, sets }, old) in rename.moves.into_iter().zip(old_records) {
            retry.push_delta(&plan, to, EntryDelta::new(&[], &sets), Some(0));
            retry.push_delta(&plan, from, EntryDelta::new(&old, &[]), Some(0));
        }
        retry.steps.extend(rename.references.into_iter().map(|edit| (edit, None)));
        notes.extend(rename.note);
    }
    for feature in client.features() {
        let repeated = feature.repeat_edits(client, &plan, &mut intent.edits)?;
        retry.steps.extend(repeated.edits.into_iter().map(|edit| (edit, None)));
        retry.replaced.extend(repeated.replaced);
    }
    let mut extended = Vec::new();
    for (owner, delta) in intent.edits.into_iter().filter(|(_, it)| it.before != it.after) {
        extended.extend(delta.types().into_iter().filter(|rtype| delta.keeps_all_records(*rtype)));
        retry.push_delta(&plan, owner, delta, None);
    }

    // An addition stays one for the next retry, also if its records are now the first of their type.
    plan.added_types.append(&mut extended);

    for (old, present) in &intent.followed {
        let note = format!("`{old}` has been renamed, so this changes `{present}`");
        client.show_note_of_kind(NoteKind::Result, note);
    }
    retry.confirm_replacements(client, &plan, yes)?;

    let outcome = match &retry.join_edits()[..] {
        [only] if only.after.is_none() => match plan.change_name(client, &only.owner, &only.edit) {
            Err(ClientError::Unchanged { .. }) => None,
            operation => Some(RetryOutcome::Operation(Box::new(operation?))),
        },
        edits => Some(plan.change_names(client, edits)?)
            .filter(|batch| !batch.changes.is_empty() || !batch.withdrawn.is_empty())
            .map(|batch| RetryOutcome::Batch(Box::new(batch))),
    };
    for note in notes {
        client.warn(note);
    }
    outcome.ok_or_else(|| {
        ClientError::refused(
            message!(
                "nothing was proposed, because the proposal has nothing left to change";
                "A retry of a deletion keeps the records that other members have added since"
            )
            .step("To remove these records, delete them")
            .joined(". "),
        )
    })
}

/// The edits of a retry. A name can have several.
#[derive(Default)]
struct NameRetry {
    /// Each edit, with the records that its author knew if it may replace other records.
    steps: Vec<(NameEdit<'static>, Option<EntryRecordSets>)>,
    /// The newer work that would be lost.
    replaced: BTreeSet<String>,
}

impl NameRetry {
    fn push_delta(
        &mut self,
        plan: &EditPlan,
        owner: Owner,
        delta: EntryDelta,
        group: Option<usize>,
    ) {
        // The record of an owner only accompanies the addition.
        let is_name = owned_name_for_record(&owner).is_none();
        let added = if is_name { plan.added_types.clone() } else { Vec::new() };

        let known = delta.before.clone();
        let edit = NameEdit::new(owner, move |sets| {
            repeat_edit(&delta, &added, sets);
            Ok(())
        });
        self.steps.push((NameEdit { group, ..edit }, Some(known)));
    }

    /// Tries the edits on the present records, and gets consent if they replace any that their author has not seen.
    fn confirm_replacements(
        &mut self,
        client: &mut Client,
        plan: &EditPlan,
        yes: bool,
    ) -> Result<()> {
        let owners: Vec<Owner> = self.steps.iter().map(|(edit, _)| edit.owner.clone()).collect();
        let mut present =
            BTreeMap::from_iter(owners.iter().zip(plan.fetch_records(client, &owners)?));

        for (edit, known) in &self.steps {
            let sets = present.entry(&edit.owner).or_default();
            let earlier = sets.clone();
            (edit.edit)(sets)?;
            if let Some(known) = known {
                self.replaced.extend(format_lost_records(
                    &edit.owner,
                    &earlier,
                    [&known[..], &sets[..]],
                ));
            }
        }
        if self.replaced.is_empty() {
            return Ok(());
        }

        let records = format_first_names(self.replaced.iter().map(String::as_str));
        let risk = Risk::new(format!("this replaces newer records: {records}"), "Replace them?");
        client.require_consent(&risk, yes)
    }

    /// One edit for each name, in the place of its first edit.
    fn join_edits(self) -> Vec<NameEdit<'static>> {
        let mut places = BTreeMap::new();
        let mut joined: Vec<NameEdit<'static>> = Vec::new();
        for (next, _) in self.steps {
            let place = *places.entry(next.owner.clone()).or_insert(joined.len());
            let Some(first) = joined.get_mut(place) else {
                joined.push(next);
                continue;
            };
            let earlier = std::mem::replace(&mut first.edit, Box::new(|_| Ok(())));
            first.edit = Box::new(move |sets| earlier(sets).and_then(|()| (next.edit)(sets)));
        }
        joined
    }
}

/// The records among `earlier` that are in neither of the `others`.
fn format_lost_records(
    owner: &Owner,
    earlier: &[RecordSet],
    others: [&[RecordSet]; 2],
) -> Vec<String> {
    let mut lost = Vec::new();
    for set in earlier {
        let same = others.map(|sets| find_record_set(sets, set.rtype));
        for record in &set.rdata {
            if same.iter().flatten().all(|other| !other.rdata.contains(record)) {
                let data =
                    truncate_with_length(format_rdata(set.rtype, &record.0), RECORD_CHARS_MAX);
                lost.push(format!("{owner} {} {data}", set.rtype));
            }
        }
    }
    lost
}
