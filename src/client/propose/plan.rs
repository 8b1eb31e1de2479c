//! The plan for every change of names: which page, with which key, and from which records.
//!
//! A caller says how the records of each name should change. The plan applies that to the ratified records with the author's own
//! open changes (`steps`). It then writes with this machine's name key, proposes (`proposal`), or sends a request (`request`).
//!
//! A plan changes only one page, which is the named page if a command names one. An assistant can only propose: it casts no vote, and never uses the name key.

mod dead_targets;
mod order;
mod owners;
mod proposal;
mod renames;
mod request;
pub(crate) mod side_effects;
mod steps;

use std::collections::BTreeMap;

use djdns_api::{
    control::calls,
    error::plan::PlanError,
    plan::{EntryDraft, PageToChange, RecordLocation},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{
        message::{message, step},
        plural::format_count,
        sort::CompactSort,
    },
};
use djdns_governance::{
    petition::request::{PARTS_MAX, RequestedEntry},
    reason::{Reason, ReasonMarks},
};
use djdns_page::{
    delta::{EntryDelta, find_record_set, revision::RevisionBasis},
    name::{Name, Owner},
    record::RecordType,
    relations::find_occluding_type,
    renaming::open::Rename,
};

pub(crate) use self::request::RequestEdit;
use self::{proposal::SingleOrBatch, request::PendingRequests, steps::EntryPlanStep};
pub use self::{proposal::count_free_slots, steps::NameEdit};
use super::{
    batch::{NameChange, ProposedBatch},
    entry::EntryRecordSets,
};
use crate::{
    Client, ClientError, NoteKind, Petition, Proposal, ProposeOptions, Result, participant,
    sign_options::check_words, signing,
};

/// Entries in one draft request (choice: the response stays well below the limit of a message, unless entries are unusually large).
const NAMES_PER_DRAFT_MAX: usize = 512;
/// The same for very many names, which get [`DRAFT_REQUESTS`] requests if they can (choice: 16 KiB for each entry).
const NAMES_PER_LARGE_DRAFT_MAX: usize = 4096;
/// Each request looks at the whole of the open batches that change its names, so their number must not grow with the names.
const DRAFT_REQUESTS: usize = 16;

/// Changes the records of one name. It may run several times.
pub(crate) type EditFn<'e> = &'e dyn Fn(&mut EntryRecordSets) -> Result<()>;

/// A page, and the way in which this user changes it.
pub struct EditPlan {
    pub page: PageToChange,
    pub options: ProposeOptions,
    /// The types to which the change adds records, as `add` does. It replaces the records of any other type.
    pub added_types: Vec<RecordType>,
    /// The name whose edit starts from the records that a form shows, and takes the place of the author's open change as a whole.
    pub revised_name: Option<Owner>,
    /// The marks that the command sets in the author's approval.
    pub(crate) marks: ReasonMarks,
    /// The open operations of the failed proposal that the change repeats, and takes the place of.
    pub retried: BTreeMap<Id, Owner>,
    way: SubmissionMethod,
}

enum SubmissionMethod {
    /// This machine has claimed the name, and needs no vote.
    NameKey,
    Proposal(SecretKey),
    /// The key is no participant.
    Request(SecretKey),
    /// Nothing is signed. Without an author, all slots count as free.
    DryRun(Option<PublicKey>),
}

/// A name as its author sees it.
#[derive(Clone, Debug, Default)]
pub struct NameState {
    pub basis: RevisionBasis,
    pub open_change: OpenChange,
    /// The reason of her open change.
    pub reason: String,
}

/// What an author has proposed or requested for a name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum OpenChange {
    #[default]
    None,
    Records,
    Removal,
    /// She has approved a request for the name.
    Grant,
    Rename(Rename),
}

/// What a change of a name has become.
#[derive(Clone, Debug)]
pub enum Submitted {
    /// The user is a member, or this machine has claimed the name. The state tells whether the change still needs votes.
    Proposal(Box<Proposal>),
    /// The user has no vote, and has sent a request to the members.
    Petition(Box<Petition>),
}

impl EditPlan {
    fn new(page: PageToChange, options: &ProposeOptions, way: SubmissionMethod) -> EditPlan {
        EditPlan {
            page,
            options: options.clone(),
            added_types: Vec::new(),
            revised_name: None,
            marks: ReasonMarks::default(),
            retried: BTreeMap::new(),
            way,
        }
    }

    /// For a whole name, in the page that answers for it.
    pub fn for_name(
        client: &mut Client,
        name: &Name,
        options: &ProposeOptions,
    ) -> Result<(EditPlan, Owner)> {
        let page = client.call(calls::plan::LocateName { name: name.clone() })?;
        let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
        Ok((EditPlan::choose_submission_method(client, page, options)?, owner))
    }

    /// For a page that the user has named. No other page is changed.
    pub fn for_page(client: &mut Client, page: &str, options: &ProposeOptions) -> Result<EditPlan> {
        let page = client.call(calls::plan::LocatePage { page: page.to_owned(), key: None })?;
        if page.is_claimed && options.no_vote {
            return Err(ClientError::refused(
                message!("nothing was changed, because a claimed name has no votes to wait for")
                    .step(step!("Leave out " {"--no-vote"} " to change it at once")),
            ));
        }
        EditPlan::choose_submission_method(client, page, options)
    }

    /// [`EditPlan::for_page`] with exactly this key. It never uses the name key.
    pub(crate) fn with_key(
        client: &mut Client,
        page: &str,
        key: &SecretKey,
        options: &ProposeOptions,
    ) -> Result<EditPlan> {
        check_words(options.reason.as_deref().unwrap_or_default())?;
        let page = client
            .call(calls::plan::LocatePage { page: page.to_owned(), key: Some(key.public()) })?;
        let way = if page.takes_part {
            SubmissionMethod::Proposal(key.clone())
        } else {
            SubmissionMethod::Request(key.clone())
        };
        Ok(EditPlan::new(page, options, way))
    }

    /// [`EditPlan::for_page`] for a plan that only compares. No key is unlocked.
    pub fn dry_run(client: &mut Client, page: &str, options: &ProposeOptions) -> Result<EditPlan> {
        check_words(options.reason.as_deref().unwrap_or_default())?;
        let author = match options.key.as_deref() {
            None => {
                match &participant::own_participant_keys(client, page).unwrap_or_default()[..] {
                    [only] => Some(only.file.public()),
                    _ => None,
                }
            }
            named => Some(signing::signer_public_key(client, named)?),
        };

        Ok(EditPlan { options: options.clone(), ..EditPlan::for_reading(client, page, author)? })
    }

    /// A plan that only reads, with the open changes of this author.
    pub(crate) fn for_reading(
        client: &mut Client,
        page: &str,
        author: Option<PublicKey>,
    ) -> Result<EditPlan> {
        let page = client.call(calls::plan::LocatePage { page: page.to_owned(), key: author })?;
        Ok(EditPlan::new(page, &ProposeOptions::default(), SubmissionMethod::DryRun(author)))
    }

    fn choose_submission_method(
        client: &mut Client,
        page: PageToChange,
        options: &ProposeOptions,
    ) -> Result<EditPlan> {
        if page.is_claimed {
            return Ok(EditPlan::new(page, options, SubmissionMethod::NameKey));
        }

        let key =
            participant::unlock_participant_key(client, &page.selector, options.key.as_deref())?;
        client.finish_admissions_with_key(&key);
        EditPlan::with_key(client, &page.selector, &key, options)
    }

    /// `None` for the name key, and in a dry run without a key.
    pub fn author(&self) -> Option<PublicKey> {
        match &self.way {
            SubmissionMethod::NameKey => None,
            SubmissionMethod::Proposal(key) | SubmissionMethod::Request(key) => Some(key.public()),
            SubmissionMethod::DryRun(author) => *author,
        }
    }

    /// The unlocked key of the author.
    pub fn key(&self) -> Option<&SecretKey> {
        match &self.way {
            SubmissionMethod::Proposal(key) | SubmissionMethod::Request(key) => Some(key),
            SubmissionMethod::NameKey | SubmissionMethod::DryRun(_) => None,
        }
    }

    /// Whether the user can only request changes of this page.
    pub fn needs_request(&self) -> bool {
        matches!(self.way, SubmissionMethod::Request(_))
    }

    /// Fails if the user can only request changes of this page.
    pub(crate) fn require_vote(&self, client: &mut Client) -> Result<()> {
        if let SubmissionMethod::Request(key) = &self.way {
            signing::fetch_participant_draft(
                client,
                &self.page.selector,
                &key.public(),
                Vec::new(),
                0,
            )?;
        }
        Ok(())
    }

    /// The names with open changes that the author approves, sorted.
    pub(crate) fn names_with_open_changes(&self, client: &mut Client) -> Result<Vec<Owner>> {
        match self.author() {
            Some(author) => client.call(calls::plan::ListOpenNames { page: self.page.id, author }),
            None => Ok(Vec::new()),
        }
    }

    /// A draft of each of these entries.
    pub fn fetch_entry_drafts(
        &self,
        client: &mut Client,
        owners: &[Owner],
    ) -> Result<Vec<EntryDraft>> {
        let mut drafts = Vec::with_capacity(owners.len());
        let size = owners.len().div_ceil(DRAFT_REQUESTS);
        for part in owners.chunks(size.clamp(NAMES_PER_DRAFT_MAX, NAMES_PER_LARGE_DRAFT_MAX)) {
            drafts.extend(client.call(calls::plan::DraftEntries {
                page: self.page.id,
                author: self.author(),
                owners: part.to_vec(),
                retried: self.retried.keys().copied().collect(),
            })?);
        }
        Ok(drafts)
    }

    /// The records of these entries, with the author's open proposals. For a request, a light copy is enough.
    pub fn fetch_records(
        &self,
        client: &mut Client,
        owners: &[Owner],
    ) -> Result<Vec<EntryRecordSets>> {
        if let SubmissionMethod::Request(key) = &self.way {
            let mut records = Vec::new();
            for part in owners.chunks(PARTS_MAX) {
                records
                    .extend(client.draft_request(&self.page.selector, key, part.to_vec())?.entries);
            }
            return Ok(records);
        }
        Ok(self
            .fetch_entry_drafts(client, owners)?
            .iter()
            .map(|draft| draft.records().to_vec())
            .collect())
    }

    /// A name with the author's open proposal or request.
    pub fn fetch_name_state(&self, client: &mut Client, owner: &Owner) -> Result<NameState> {
        let owners = std::slice::from_ref(owner);
        let (draft, rename) = match self.author() {
            Some(_) if !self.page.takes_part => {
                let requests = PendingRequests::load(client, self, owners)?;
                (requests.draft_entry(owner), requests.find_open_rename(owner))
            }
            _ => {
                let draft = self.fetch_entry_drafts(client, owners)?.pop();
                let draft = draft.ok_or(ClientError::UnexpectedResponse)?;
                (draft, renames::fetch_open_rename(client, self, owner)?)
            }
        };

        let open_change = match (rename, &draft.pending) {
            (Some(rename), _) => OpenChange::Rename(rename),
            (None, Some(pending)) if pending.is_empty() => OpenChange::Removal,
            (None, Some(_)) => OpenChange::Records,
            (None, None) if draft.grant.is_some() => OpenChange::Grant,
            (None, None) => OpenChange::None,
        };
        let basis = RevisionBasis { shown: draft.shown_records().to_vec(), served: draft.ratified };
        Ok(NameState { basis, open_change, reason: draft.reason })
    }

    /// The records in the author's undecided requests for a name, also those of their other names. A member has none.
    pub(crate) fn fetch_requested_records(
        &self,
        client: &mut Client,
        owner: &Owner,
    ) -> Result<BTreeMap<Owner, EntryRecordSets>> {
        if !self.needs_request() {
            return Ok(BTreeMap::new());
        }
        Ok(PendingRequests::load(client, self, std::slice::from_ref(owner))?
            .list_requested_records())
    }

    fn revises(&self, owner: &Owner) -> bool {
        self.revised_name.as_ref() == Some(owner)
    }

    /// The reason why a record of this type at `owner` would never answer.
    pub(crate) fn find_record_obstacle(
        &self,
        client: &mut Client,
        owner: &Owner,
        rtype: RecordType,
    ) -> Result<Option<PlanError>> {
        let name = owner.at(&self.page.name).map_err(ClientError::invalid)?;
        let path: Vec<Owner> = std::iter::successors(Some(owner.clone()), Owner::parent).collect();

        for (above, sets) in path.iter().zip(self.fetch_records(client, &path)?).rev() {
            if let Some(by) = find_occluding_type(above, &sets, owner, rtype)
                && self.is_served(client, above, by)?
            {
                let at = above.at(&self.page.name).map_err(ClientError::invalid)?;
                return Ok(Some(PlanError::Hidden { name, at, by }));
            }
        }

        let is_public = self.page.name.is_root()
            && !self.find_hidden_names(client, std::slice::from_ref(owner))?.is_empty();
        Ok(is_public.then_some(PlanError::PublicName { name }))
    }

    /// Those of these names for which a linked page or the public DNS answers, sorted.
    pub(crate) fn find_hidden_names(
        &self,
        client: &mut Client,
        owners: &[Owner],
    ) -> Result<Vec<Owner>> {
        let mut hidden = Vec::new();
        for part in owners.chunks(NAMES_PER_DRAFT_MAX) {
            let page = self.page.name.clone();
            hidden.extend(client.call(calls::plan::SelectHiddenNames {
                page: self.page.id,
                origin: page,
                owners: part.to_vec(),
            })?);
        }
        hidden.sort_compact();
        Ok(hidden)
    }

    /// Whether a record of [`EditPlan::fetch_records`] is ratified. A record that is only proposed hides nothing yet.
    fn is_served(&self, client: &mut Client, owner: &Owner, rtype: RecordType) -> Result<bool> {
        if self.needs_request() {
            return Ok(true);
        }
        let drafts = self.fetch_entry_drafts(client, std::slice::from_ref(owner))?;
        Ok(drafts.iter().any(|draft| find_record_set(&draft.ratified, rtype).is_some()))
    }

    /// Changes one name, and sends a request if the user has no vote.
    pub(crate) fn propose_or_request(
        &self,
        client: &mut Client,
        owner: &Owner,
        edit: EditFn<'_>,
    ) -> Result<Submitted> {
        if !self.needs_request() {
            return Ok(Submitted::Proposal(Box::new(self.change_name(client, owner, edit)?)));
        }

        let edits = [RequestEdit { owner: owner.clone(), edit, adds: false }];
        Ok(Submitted::Petition(Box::new(self.send_request(client, &edits)?)))
    }

    /// [`EditPlan::propose_or_request`] for records that a person has typed. A member is offered to keep what a wildcard has given.
    pub(crate) fn submit_typed_change(
        &self,
        client: &mut Client,
        owner: &Owner,
        edit: EditFn<'_>,
    ) -> Result<Submitted> {
        if self.needs_request() {
            return self.propose_or_request(client, owner, edit);
        }
        let proposal = side_effects::change_name_with_offer(client, self, owner, edit)?;
        Ok(Submitted::Proposal(Box::new(proposal)))
    }

    /// Sends one request for changes of several names. If they only take earlier requests back, returns a withdrawn request.
    pub fn send_request(&self, client: &mut Client, edits: &[RequestEdit<'_>]) -> Result<Petition> {
        let owners: Vec<Owner> = edits.iter().map(|edit| edit.owner.clone()).collect();
        PendingRequests::load(client, self, &owners)?.request_edits(client, edits, self.message())
    }

    /// Sends a request that replaces or removes a link.
    pub(crate) fn request_link_change(
        &self,
        client: &mut Client,
        wanted: RequestedEntry,
    ) -> Result<Petition> {
        let requesting = PendingRequests::load(client, self, std::slice::from_ref(&wanted.owner))?;
        requesting.request_link_change(client, wanted, self.message())
    }

    /// The reason of the author's approval; `None` if she does not vote.
    pub(crate) fn approval_reason(&self) -> Option<Reason> {
        Some(Reason { marks: self.marks.clone(), ..self.options.approval_reason()? })
    }

    fn message(&self) -> &str {
        self.options.reason.as_deref().unwrap_or_default()
    }

    /// Changes one name, and never sends a request. If the edit only takes an open change back, returns that withdrawn proposal.
    pub fn change_name(
        &self,
        client: &mut Client,
        owner: &Owner,
        edit: EditFn<'_>,
    ) -> Result<Proposal> {
        let batch = self.execute_edits(
            client,
            &[NameEdit::new(owner.clone(), edit)],
            SingleOrBatch::Single,
        )?;

        match batch.proposals.first().or(batch.withdrawn.first()) {
            Some(id) => {
                let proposal = client.fetch_proposal(&self.page.selector, *id)?;
                Ok(Proposal { side_effects: batch.side_effects, ..proposal })
            }
            None => Err(ClientError::Unchanged { name: owner.to_string() }),
        }
    }

    /// Changes many names as one batch, as far as the author has slots. It never sends a request.
    pub fn change_names(
        &self,
        client: &mut Client,
        edits: &[NameEdit<'_>],
    ) -> Result<ProposedBatch> {
        self.execute_edits(client, edits, SingleOrBatch::Batch)
    }

    fn execute_edits(
        &self,
        client: &mut Client,
        edits: &[NameEdit<'_>],
        form: SingleOrBatch,
    ) -> Result<ProposedBatch> {
        match &self.way {
            SubmissionMethod::NameKey => self.write_with_name_key(client, edits, form),
            SubmissionMethod::Proposal(key) | SubmissionMethod::Request(key) => {
                proposal::propose(client, self, key, edits, form)
            }
            SubmissionMethod::DryRun(_) => proposal::dry_run(client, self, edits),
        }
    }

    fn write_with_name_key(
        &self,
        client: &mut Client,
        edits: &[NameEdit<'_>],
        form: SingleOrBatch,
    ) -> Result<ProposedBatch> {
        let mut batch = ProposedBatch::empty(self.page.name.clone(), true);
        let steps = steps::build_steps(client, self, edits)?;

        let mut changes = Vec::new();
        for EntryPlanStep { change, .. } in &steps {
            batch.changes.push(NameChange::from_diff(change));
            changes.push((change.owner.clone(), EntryDelta::new(&change.before, &change.after)));
        }
        if changes.is_empty() {
            return Ok(batch);
        }

        batch.groups = changes.len();
        let entries = steps.iter().map(|step| (&step.change.owner, &step.change.after));
        batch.side_effects =
            side_effects::find_side_effects(client, self.page.id, entries, Vec::new())?;
        batch.proposals = client.call(calls::plan::WriteEntries { page: self.page.id, changes })?;
        if form == SingleOrBatch::Batch {
            let names = format_count(batch.groups, "name");
            client.show_note_of_kind(
                NoteKind::Result,
                format!("changed {names}. A claimed name needs no vote"),
            );
        }

        side_effects::report_side_effects(client, &batch.side_effects);
        dead_targets::warn_of_dangling_references(
            client,
            self,
            &steps.iter().map(|step| &step.change).collect::<Vec<_>>(),
        );
        Ok(batch)
    }
}

/// The page that is authoritative for a name, and the name's records. Fails if another record would hide a record of this type.
pub fn locate_record(
    client: &mut Client,
    name: &Name,
    rtype: RecordType,
) -> Result<RecordLocation> {
    client.call(calls::plan::LocateRecord { name: name.clone(), rtype })
}

/// The records of a whole name with the user's open changes. No key is unlocked.
pub fn records_with_open_changes(
    client: &mut Client,
    name: &Name,
    options: &ProposeOptions,
) -> Result<EntryRecordSets> {
    let page = client.call(calls::plan::LocateName { name: name.clone() })?;
    let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;

    let plan = EditPlan::dry_run(client, &page.selector, options)?;
    Ok(plan.fetch_records(client, &[owner])?.pop().unwrap_or_default())
}

/// Whether this machine changes a page with its name key.
pub fn is_claimed_page(client: &mut Client, page: &str) -> bool {
    client
        .call(calls::plan::LocatePage { page: page.to_owned(), key: None })
        .is_ok_and(|page| page.is_claimed)
}
