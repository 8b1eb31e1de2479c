//! The records that a petition changes (G13).

use djdns_api::{
    change::{ChangeDiff, EntryChange},
    failure::Failure,
};
use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    operation::Register,
    petition::{Petition, PetitionBody, edit::Edit, inbox::Fate, request::RequestKey},
};
use djdns_node::{
    Node,
    petitions::{inbox, outbox, requested},
};
use djdns_page::{
    delta::find_record_set,
    entry::{RecordSet, RecordSets},
    name::Name,
    origin_version,
};
use djdns_sync::outbox::SentFate;

use super::{entry_version, operations};

/// The entry before and after a petition, as people are shown it.
///
/// Without an edit, or with one that no longer fits the entry, it is the whole entry of the petition.
pub(crate) fn entry_change_for_display(
    page: &Name,
    petition: &Petition,
    edit: Option<&Edit>,
    before: RecordSets,
) -> EntryChange {
    let asking = petition.asking();
    let admit = |sets| RecordSets::admit(sets, &asking.owner, page).ok();
    let edited = |before: &RecordSets| admit(edit?.apply(&asking.sets, &before.clone().into_vec()));
    let whole = || admit(asking.sets.clone()).unwrap_or_default();
    let (before, after) = match edited(&before).unwrap_or_else(whole) {
        // Once the request is granted, the version that it changed is forgotten. The requested records are shown then.
        after if after == before => {
            let requested = edited(&RecordSets::NONE).filter(|sets| *sets != RecordSets::NONE);
            (RecordSets::NONE, requested.unwrap_or_else(whole))
        }
        after => (before, after),
    };
    EntryChange { owner: asking.owner.clone(), before: Some(before), after }
}

/// The records beside which a petition is shown. `has_ended`: it no longer waits for a member.
fn find_records_before(
    page: &Governance,
    petition: &Petition,
    edit: Option<&Edit>,
    operation: Option<Id>,
    has_ended: bool,
) -> RecordSets {
    let PetitionBody { owner, sets, .. } = petition.asking();
    // An accepted petition may be ratified already. The diff shows the version that it changed.
    if let Some(proposal) = operation.and_then(|operation| page.proposal(&operation)) {
        return entry_version::find_records_at_version(
            page,
            owner,
            proposal.operation().change.parent(),
        );
    }
    let present = page.ratified(owner).0;
    let is_unchanged =
        page.version(&Register::Entry(owner.clone())) == origin_version(&page.page().id(), owner);
    if !has_ended || is_unchanged {
        return present;
    }

    // The name may have changed since. Beside its present records, the petition would ask for things that its author never saw.
    let after = edit.map_or_else(|| sets.clone(), |edit| edit.apply(sets, present.as_slice()));
    let mut deleted = present.into_vec();
    deleted.retain(|set| find_record_set(&after, set.rtype).is_none());
    RecordSets::admit(deleted, owner, page.page().name()).unwrap_or_default()
}

/// The records that a petition changes. `operation` is the operation that proposes it.
pub(crate) fn build_record_diff(
    page: &Governance,
    petition: &Petition,
    edit: Option<&Edit>,
    operation: Option<Id>,
    has_ended: bool,
) -> ChangeDiff {
    let before = find_records_before(page, petition, edit, operation, has_ended);
    let entry = entry_change_for_display(page.page().name(), petition, edit, before);
    let grant = operations::link_grant_context(page, &entry);
    ChangeDiff { id: petition.id(), entry, lists_unchanged: false, grant, site: None }
}

/// The ids of the other petitions of a petition's request, as far as they are here.
pub(crate) fn find_sibling_petitions(
    node: &Node,
    page: &Governance,
    first: &Petition,
) -> Result<Vec<Id>, Failure> {
    let key = RequestKey::from_petition(first);
    let now = node.timestamp();
    if matches!(key, RequestKey::Single(_)) {
        return Ok(Vec::new());
    }
    let parts: Vec<Petition> = match inbox::find_request(node, page, &first.id(), now)? {
        Some(request) => request.parts.into_iter().map(|row| row.petition).collect(),
        None => {
            let sent = outbox::list_rows(node, &page.page().id(), true, now)?;
            sent.into_iter()
                .map(|row| row.petition)
                .filter(|sibling| RequestKey::from_petition(sibling) == key)
                .collect()
        }
    };
    Ok(parts.iter().map(Petition::id).filter(|id| *id != first.id()).collect())
}

/// A petition in an inbox or an outbox.
pub(crate) struct StoredPetition {
    pub petition: Petition,
    pub edit: Option<Edit>,
    /// The operation with which a participant has taken it up.
    pub operation: Option<Id>,
    /// Whether it no longer waits for a member.
    pub has_ended: bool,
}

impl StoredPetition {
    /// The entry as it would be if the petition were granted now.
    pub(crate) fn requested_record_sets(&self, page: &Governance) -> Vec<RecordSet> {
        let asking = self.petition.asking();
        match &self.edit {
            Some(edit) => edit.apply(&asking.sets, page.ratified(&asking.owner).0.as_slice()),
            None => asking.sets.clone(),
        }
    }
}

pub(crate) fn find_stored_petition(
    node: &Node,
    page: &Governance,
    id: &Id,
) -> Result<Option<StoredPetition>, Failure> {
    let page_id = page.page().id();
    let now = node.timestamp();
    let sent = outbox::find_row(node, &page_id, id)?;
    let Some(row) = inbox::find_by_prefix(node, &page_id, &id.to_string())?.pop() else {
        return Ok(sent.map(|sent| StoredPetition {
            edit: sent.petition.message().edit,
            operation: if let SentFate::TakenUp(id) = sent.fate(now.0) { Some(id) } else { None },
            has_ended: !matches!(sent.fate(now.0), SentFate::OnItsWay | SentFate::Waiting),
            petition: sent.petition,
        }));
    };
    let fate = outbox::effective_outcome(&row, sent.as_ref(), now);
    Ok(Some(StoredPetition {
        edit: requested::find_requested_edit(node, page, &row),
        operation: if let Fate::TakenUp(id) = fate { Some(id) } else { None },
        has_ended: fate != Fate::Waiting,
        petition: row.petition,
    }))
}
