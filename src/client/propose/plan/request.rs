//! Sends the edits of a plan as a request, which includes and replaces the author's undecided requests for these names (G13).
//!
//! A request is withdrawn only as a whole. So the new request also takes over the other names of a replaced request.
//!
//! A change that the author has already requested yields the id of that request. A change that leads back to the served records only
//! withdraws the request. In JSON, a replaced request keeps its former state, and has the `reason` `replaced by a later change`.
//!
//! If a member has already proposed the earlier request, it can still pass by votes that were cast before the withdrawal arrived. The new
//! request then corrects the name afterwards.

use std::collections::BTreeMap;

use djdns_api::{
    error::request::{RequestError, RequestNote},
    petition::RequestDraft,
    plan::EntryDraft,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    petition::{
        edit::Edit,
        message::RequestMessage,
        request::{PARTS_MAX, RequestedEntry},
    },
    reason::{Purpose, Reason},
};
use djdns_os::clock;
use djdns_page::{
    entry::RecordSet,
    name::Owner,
    renaming::open::{ChangeGroup, EntryChange, Rename},
};

use super::{EditFn, EditPlan, steps};
use crate::{
    Client, ClientError, NoteKind, Petition, Result,
    propose::{entry, entry::EntryRecordSets},
};

/// The requested change of one name.
pub struct RequestEdit<'e> {
    pub owner: Owner,
    pub edit: EditFn<'e>,
    /// Whether a new record set joins a set that appears while the request waits.
    pub adds: bool,
}

/// An undecided request of the author.
struct EarlierRequest {
    report: Petition,
    /// The parts that are not in effect.
    parts: Vec<RequestedEntry>,
}

/// What an author has asked for so far, around some names.
pub(super) struct PendingRequests<'a> {
    plan: &'a EditPlan,
    /// Has the served records of `names`.
    draft: RequestDraft,
    names: Vec<Owner>,
    /// Oldest first.
    earlier: Vec<EarlierRequest>,
}

impl<'a> PendingRequests<'a> {
    /// Reads the served records of these names, and the author's undecided requests for them.
    pub(crate) fn load(
        client: &mut Client,
        plan: &'a EditPlan,
        owners: &[Owner],
    ) -> Result<PendingRequests<'a>> {
        let key = plan.author().ok_or(ClientError::UnexpectedResponse)?;
        let mut undecided = client.own_petitions()?;
        undecided.retain(|request| is_replaceable_request(request, plan, key));

        // The other names of a request may be in further requests.
        let mut names = owners.to_vec();
        let mut reports = Vec::new();
        while let Some(place) = undecided.iter().position(|request| affects_names(request, &names))
        {
            let report = undecided.swap_remove(place);
            for part in &report.parts {
                if !names.contains(&part.owner) {
                    names.push(part.owner.clone());
                }
            }
            reports.push(report);
        }
        reports.sort_compact_by_key(|report| report.created);

        let draft = draft_for_all_names(client, plan, key, &names)?;
        let mut requesting = PendingRequests { plan, draft, names, earlier: Vec::new() };
        for report in reports {
            let parts = requesting.open_parts(client, &report)?;
            if !parts.is_empty() {
                requesting.earlier.push(EarlierRequest { report, parts });
            }
        }
        Ok(requesting)
    }

    /// Requests changes of records. If they only take earlier changes back, returns a withdrawn request.
    pub(crate) fn request_edits(
        mut self,
        client: &mut Client,
        edits: &[RequestEdit<'_>],
        message: &str,
    ) -> Result<Petition> {
        // The change of a link needs more votes, and cannot share a request with records.
        let mut earlier = std::mem::take(&mut self.earlier);
        earlier.retain(|request| !self.changes_link(request));
        self.earlier = earlier;

        let mut wanted = Vec::new();
        let mut is_repeated = true;
        for RequestEdit { owner, edit, adds } in edits {
            let draft = self.draft_entry(owner);
            let sets = steps::apply_edit_to_draft(self.plan, owner, &draft, *edit)?;
            is_repeated &= sets == draft.records();

            // A revision says all that she wants of the name, so nothing of her earlier changes remains.
            let (mut history, before) = match self.plan.revises(owner) {
                true => (Vec::new(), &draft.ratified[..]),
                false => (self.earlier_changes(owner), draft.records()),
            };
            let edit = Edit::from_diff(before, &sets, *adds);
            history.push(RequestedEntry { owner: owner.clone(), sets, edit });
            wanted.extend(self.combine_changes(&history));
        }
        if wanted.len() > PARTS_MAX {
            return Err(RequestError::TooManyNames(wanted.len()).into());
        }

        // Half of a rename is nothing that she has asked for.
        let mut settled: Vec<Owner> = edits.iter().map(|edit| edit.owner.clone()).collect();
        if wanted.is_empty() {
            let renames = edits.iter().filter_map(|edit| self.find_open_rename(&edit.owner));
            settled.extend(renames.flat_map(|rename| rename.names));
        }

        let mut requests = self.untouched_earlier_changes(&settled);
        let carried: usize = requests.iter().map(|(_, parts)| parts.len()).sum();
        if wanted.len() + carried <= PARTS_MAX {
            wanted.extend(requests.drain(..).flat_map(|(_, parts)| parts));
        }
        wanted.sort_compact_by_cached_key(|part| part.owner.label_count());

        if self.earlier.is_empty() && wanted.is_empty() {
            let name = edits.first().map_or_default(|edit| edit.owner.to_string());
            return Err(ClientError::Unchanged { name });
        }
        if is_repeated && let Some(request) = self.find_reusable_request(client, message) {
            return Ok(request);
        }

        if !wanted.is_empty() {
            requests.push((self.choose_message(message), wanted));
        }
        self.replace_requests(client, &requests)
    }

    /// Requests to replace or to remove a link, in place of the author's earlier requests to do so.
    pub(crate) fn request_link_change(
        mut self,
        client: &mut Client,
        wanted: RequestedEntry,
        message: &str,
    ) -> Result<Petition> {
        let mut earlier = std::mem::take(&mut self.earlier);
        earlier.retain(|request| self.changes_link(request));
        earlier.retain(|request| request.parts[0].owner == wanted.owner);
        self.earlier = earlier;

        let is_repeated = self.earlier.iter().all(|request| request.parts[0].sets == wanted.sets);
        if is_repeated && let Some(request) = self.find_reusable_request(client, message) {
            return Ok(request);
        }

        let requests = [(self.choose_message(message), vec![wanted])];
        self.replace_requests(client, &requests)
    }

    /// A name with the author's undecided requests.
    pub(crate) fn draft_entry(&self, owner: &Owner) -> EntryDraft {
        EntryDraft {
            pending: self.earlier_changes(owner).pop().map(|part| part.sets),
            reason: self.choose_message(""),
            ..EntryDraft::unchanged(Id::ZERO, self.served_records(owner).to_vec())
        }
    }

    /// The records that the author has requested, for each name of these requests.
    pub(crate) fn list_requested_records(&self) -> BTreeMap<Owner, EntryRecordSets> {
        let requested =
            |owner: &Owner| Some((owner.clone(), self.earlier_changes(owner).pop()?.sets));
        self.names.iter().filter_map(requested).collect()
    }

    /// The undecided request that renames a name, from or to `owner`.
    pub(crate) fn find_open_rename(&self, owner: &Owner) -> Option<Rename> {
        self.earlier.iter().find_map(|request| {
            let changes: Vec<EntryChange<'_>> = (request.parts.iter())
                .map(|part| EntryChange {
                    owner: part.owner.clone(),
                    before: self.served_records(&part.owner).to_vec(),
                    after: &part.sets,
                })
                .collect();
            let batch = ChangeGroup { page: &self.plan.page.name, changes, is_import: false };
            batch.find_rename(owner, &|_| Vec::new())
        })
    }

    fn served_records(&self, owner: &Owner) -> &[RecordSet] {
        let place = self.names.iter().position(|name| name == owner);
        place.and_then(|place| self.draft.entries.get(place)).map_or(&[], Vec::as_slice)
    }

    /// The parts of a request that are not granted, and would still change their names.
    fn open_parts(&self, client: &mut Client, report: &Petition) -> Result<Vec<RequestedEntry>> {
        let (_, signed) = client.fetch_verified_request(&report.id.to_string())?;

        let mut parts = Vec::new();
        for (part, petition) in report.parts.iter().zip(&signed) {
            let asking = petition.asking();
            let served = self.served_records(&asking.owner);
            let edit = petition.message().edit;
            let edit = edit.unwrap_or_else(|| Edit::from_diff(served, &asking.sets, false));

            if !part.is_granted() && edit.apply(&asking.sets, served) != served {
                parts.push(RequestedEntry {
                    owner: asking.owner.clone(),
                    sets: asking.sets.clone(),
                    edit,
                });
            }
        }
        Ok(parts)
    }

    fn changes_link(&self, request: &EarlierRequest) -> bool {
        request.parts.iter().any(|part| {
            let served = self.served_records(&part.owner);
            let link = entry::linked_page(served);
            link.is_some() && link != entry::linked_page(&part.edit.apply(&part.sets, served))
        })
    }

    /// The earlier changes of a name. The last item has the served records with all of these changes.
    fn earlier_changes(&self, owner: &Owner) -> Vec<RequestedEntry> {
        let served = self.served_records(owner);
        let mut history = Vec::new();
        let mut pending = served.to_vec();

        for part in self.earlier.iter().flat_map(|request| &request.parts) {
            if part.owner != *owner {
                continue;
            }

            // Of two changes that exclude each other, such as an alias and an address, the later change stays.
            let merged = part.edit.apply(&part.sets, &pending);
            pending = entry::validate_records(&self.plan.page.name, owner, served, merged)
                .unwrap_or_else(|_| part.sets.clone());
            history.push(part.clone());
        }

        if !history.is_empty() {
            history.push(RequestedEntry { owner: owner.clone(), sets: pending, edit: Edit::NONE });
        }
        history
    }

    /// One petition for all changes of a name. `None` if they end with the served records.
    fn combine_changes(&self, history: &[RequestedEntry]) -> Option<RequestedEntry> {
        let RequestedEntry { owner, sets, .. } = history.last()?.clone();
        let served = self.served_records(&owner);
        if sets == served {
            return None;
        }

        let changes: Vec<(&Edit, &EntryRecordSets)> =
            history.iter().map(|part| (&part.edit, &part.sets)).collect();
        let mut edit = Edit::combine(&changes, &sets);
        if edit.apply(&sets, served) != sets {
            edit = Edit::from_diff(served, &sets, false);
        }
        Some(RequestedEntry { owner, sets, edit })
    }

    /// The message of each earlier request, with its changes of other names than `settled`.
    fn untouched_earlier_changes(&self, settled: &[Owner]) -> Vec<(String, Vec<RequestedEntry>)> {
        let mut done: Vec<&Owner> = settled.iter().collect();
        let mut requests = Vec::new();

        for request in &self.earlier {
            let mut parts = Vec::new();
            for RequestedEntry { owner, .. } in &request.parts {
                if !done.contains(&owner) {
                    done.push(owner);
                    parts.extend(self.combine_changes(&self.earlier_changes(owner)));
                }
            }
            if !parts.is_empty() {
                requests.push((request.report.message.clone(), parts));
            }
        }
        requests
    }

    /// The only earlier request, unless the author has a new message. It keeps its place and its votes.
    fn find_reusable_request(&self, client: &Client, message: &str) -> Option<Petition> {
        let [EarlierRequest { report, .. }] = &self.earlier[..] else { return None };
        if !message.is_empty() && message != report.message {
            return None;
        }

        client.show_note_of_kind(NoteKind::Result, RequestNote::Repeated(report.id));
        Some(report.clone())
    }

    /// The author's message, or else the message of her latest request that has one.
    fn choose_message(&self, message: &str) -> String {
        let latest = self.earlier.iter().rfind(|request| !request.report.message.is_empty());
        match latest {
            Some(request) if message.is_empty() => request.report.message.clone(),
            _ => message.to_owned(),
        }
    }

    /// Withdraws the earlier requests, and sends these. Returns the last request that it has sent, or else withdrawn.
    fn replace_requests(
        mut self,
        client: &mut Client,
        requests: &[(String, Vec<RequestedEntry>)],
    ) -> Result<Petition> {
        let key = self.plan.key().ok_or(ClientError::UnexpectedResponse)?;

        // An invalid request must not cost the author her earlier request.
        let mut signed = Vec::new();
        for (message, wanted) in requests {
            let petitions =
                client.sign_request(&self.draft, key, &RequestMessage::new(message), wanted)?;
            if let Some(petition) = petitions.first() {
                self.draft.newest = Timestamp(petition.asking().created);
            }
            signed.push(petitions);
        }

        // The withdrawals come first, because an inbox holds only a few waiting requests of one key.
        let reason = if signed.is_empty() {
            Reason::default()
        } else {
            Reason::for_purpose(Purpose::Replacement)
        };
        let mut result = Err(ClientError::UnexpectedResponse);
        for request in &self.earlier {
            result = Ok(client.withdraw_request_with_key(&request.report, key, &reason)?);
        }

        let withdrawn: Vec<Id> = self.earlier.iter().map(|request| request.report.id).collect();
        for petitions in &signed {
            result = client.submit_petitions(&self.draft, petitions);
            if result.is_err() {
                if !withdrawn.is_empty() {
                    client.warn(RequestNote::OnlyWithdrawn(withdrawn));
                }
                return result;
            }
        }

        if !withdrawn.is_empty() {
            let note = RequestNote::Replaced { withdrawn, sent: signed.len() };
            client.show_note_of_kind(NoteKind::Result, note);
        }
        result
    }
}

/// Whether a request of this author may still be granted as a whole. A job's request is replaced only by its next file.
fn is_replaceable_request(request: &Petition, plan: &EditPlan, key: PublicKey) -> bool {
    let is_own = request.page_id == plan.page.id && request.author == key;
    let is_for_records = request.joins_as.is_none() && !request.is_zone_file;

    // A request whose vote is unknown here may have been decided long ago.
    let is_undecided = match request.proposal {
        Some(_) => request.is_undecided(),
        None => clock::wall_clock_now() < request.expires_at,
    };
    is_own && is_for_records && is_undecided && request.is_whole && request.can_be_withdrawn()
}

fn affects_names(request: &Petition, names: &[Owner]) -> bool {
    request.parts.iter().any(|part| names.contains(&part.owner))
}

fn draft_for_all_names(
    client: &mut Client,
    plan: &EditPlan,
    key: PublicKey,
    names: &[Owner],
) -> Result<RequestDraft> {
    let mut parts = names.chunks(PARTS_MAX);
    let first = parts.next().unwrap_or_default();
    let mut draft = client.draft_request_of(&plan.page.selector, key, first.to_vec())?;

    for part in parts {
        let more = client.draft_request_of(&plan.page.selector, key, part.to_vec())?;
        draft.entries.extend(more.entries);
        draft.newest = draft.newest.max(more.newest);
    }
    Ok(draft)
}
