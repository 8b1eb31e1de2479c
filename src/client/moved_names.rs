//! Takes the names at and below a link along into the linked page (U1).
//!
//! The subpage gets the records first, and the link then hides the parent's entries in one step. So the names never stop answering, and
//! the link is the only change that the parent's members vote on. Deleting these entries with it would let a split vote cause an outage.

use std::collections::HashMap;

use djdns_api::{
    control::calls::links,
    error::{claim::ClaimError, link::LinkError},
    failure::Failure,
    text::display_domain,
};
use djdns_base::{id::Id, key::SecretKey, util::plural::format_count};
use djdns_page::{
    entry::{Entry, Rdata, RecordSet, RecordSets},
    name::{Name, Owner},
    relations::merge_moved_sets,
};

use crate::{
    Client, ClientError, ProposeOptions, Result, participant,
    propose::plan::{EditPlan, NameEdit},
};

type MovedEntry = (Owner, Vec<RecordSet>);

/// The entries that a parent page serves at and below a name, as a page of that name would have them.
pub(crate) struct MovedNames {
    name: Name,
    entries: Vec<MovedEntry>,
}

impl MovedNames {
    /// None are found if this machine does not have the whole page `parent`.
    pub(crate) fn fetch(client: &mut Client, parent: &str, name: &Name) -> Result<MovedNames> {
        let call = links::ListNamesToMove { parent: parent.to_owned(), name: name.clone() };
        Ok(MovedNames { name: name.clone(), entries: client.call(call)? })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Adds the names to the encoded first entries of a new page, whose own records win.
    pub(crate) fn add_to_initial_entries(&self, initial: &mut Vec<Rdata>) -> Result<()> {
        let mut rest: HashMap<&[u8], &MovedEntry> =
            self.entries.iter().map(|entry| (entry.0.wire(), entry)).collect();

        for encoded in initial.iter_mut() {
            let wire = Entry::owner_wire(&encoded.0);
            if let Some((owner, moved)) = wire.and_then(|wire| rest.remove(wire)) {
                let own = Entry::decode_validated(&encoded.0).sets;
                let sets = self.merge(owner, own.as_slice(), moved)?;
                *encoded = Rdata(Entry::initial(owner.clone(), sets));
            }
        }
        for (owner, moved) in &self.entries {
            if rest.contains_key(owner.wire()) {
                initial.push(Rdata(Entry::initial(owner.clone(), self.merge(owner, &[], moved)?)));
            }
        }
        Ok(())
    }

    /// Gives an existing subpage the records that it lacks, if the user can change that page. `key` may be one of its participants.
    ///
    /// Returns whether the link may replace the records of its own name, because the subpage has them.
    ///
    /// # Errors
    /// If records cannot move, or need further votes in the subpage.
    pub(crate) fn add_to_subpage(
        &self,
        client: &mut Client,
        subpage: Id,
        key: Option<&SecretKey>,
    ) -> Result<bool> {
        let Some(missing) = self.list_missing(client, subpage)? else { return Ok(false) };
        let plan = if missing.is_empty() { None } else { choose_plan(client, subpage, key)? };
        let Some(plan) = plan else { return Ok(self.has_moved_apex(&missing)) };

        let mut edits = Vec::new();
        for (owner, moved) in &missing {
            let edit = NameEdit::new(owner.clone(), move |sets| {
                *sets = self.merge(owner, sets, moved)?.into_vec();
                Ok(())
            });
            edits.push(NameEdit { group: Some(0), ..edit });
        }
        let batch = plan.change_names(client, &edits)?;

        if self.list_missing(client, subpage)?.is_none_or(|missing| !missing.is_empty()) {
            let name = self.name.clone();
            return Err(LinkError::NamesAwaitVotes { name, proposals: batch.vote_on }.into());
        }
        let names = format_count(missing.len(), "name");
        client.show_note(format!("copied {names} into the page {}", display_domain(&self.name)));
        Ok(self.has_moved_apex(&[]))
    }

    /// [`MovedNames::add_to_subpage`] without a change of the subpage.
    pub(crate) fn check_subpage(&self, client: &mut Client, subpage: Id) -> Result<bool> {
        Ok(self.list_missing(client, subpage)?.is_some_and(|missing| self.has_moved_apex(&missing)))
    }

    fn has_moved_apex(&self, missing: &[&MovedEntry]) -> bool {
        self.entries.iter().any(|(owner, _)| owner.is_apex())
            && missing.iter().all(|(owner, _)| !owner.is_apex())
    }

    /// The entries with records that a subpage does not serve. `None` if this machine does not have that whole page.
    fn list_missing(&self, client: &mut Client, subpage: Id) -> Result<Option<Vec<&MovedEntry>>> {
        if self.is_empty() {
            return Ok(Some(Vec::new()));
        }

        let owners: Vec<Owner> = self.entries.iter().map(|(owner, _)| owner.clone()).collect();
        let drafts = match EditPlan::for_reading(client, &subpage.to_string(), None) {
            // The check of the link refuses a page of another name.
            Ok(plan) if plan.page.name != self.name => return Ok(None),
            plan => plan.and_then(|plan| plan.fetch_entry_drafts(client, &owners)),
        };
        let drafts = match drafts {
            Err(error) if error.is_refusal() => return Ok(None),
            drafts => drafts?,
        };

        let mut missing = Vec::new();
        for (entry, draft) in self.entries.iter().zip(drafts) {
            let merged = merge_moved_sets(&draft.ratified, &entry.1, &entry.0, &self.name);
            if !merged.is_ok_and(|merged| merged.as_slice() == draft.ratified) {
                missing.push(entry);
            }
        }
        Ok(Some(missing))
    }

    fn merge(&self, owner: &Owner, own: &[RecordSet], moved: &[RecordSet]) -> Result<RecordSets> {
        merge_moved_sets(own, moved, owner, &self.name).map_err(|cause| {
            let page = self.name.clone();
            let owner = owner.clone();
            ClientError::from(Failure::from(ClaimError::RecordsCannotMove { page, owner, cause }))
        })
    }
}

/// The way in which the user changes a subpage. `None` if she could only request a change.
fn choose_plan(
    client: &mut Client,
    subpage: Id,
    key: Option<&SecretKey>,
) -> Result<Option<EditPlan>> {
    let page = subpage.to_string();
    let mut options = ProposeOptions::default().reason("these names move here from the page above");

    let found = EditPlan::for_reading(client, &page, key.map(SecretKey::public))?.page;
    if !found.is_claimed {
        // This key needs no further passphrase.
        if let Some(key) = key.filter(|_| found.takes_part) {
            return EditPlan::with_key(client, &page, key, &options).map(Some);
        }
        let members = participant::own_participant_keys(client, &page)?;
        let Some(member) = members.first() else { return Ok(None) };
        options = options.key(member.name.clone());
    }
    EditPlan::for_page(client, &page, &options).map(Some)
}
