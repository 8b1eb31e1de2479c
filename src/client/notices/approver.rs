//! Approves the requests of owners with a moderator's key, in each round of the watcher (G15).

use std::{
    collections::{HashMap, HashSet, VecDeque},
    time::Duration,
};

use djdns_api::{
    control::calls::{carry_over, owners},
    error::owner::OwnerNote,
    owners::UndecidedOwnerPetitions,
    text::error::action::WATCHER_LOCK_HOLDER,
    user_files::UserFile,
};
use djdns_base::{id::Id, key::SecretKey, time::Tick};
use djdns_governance::{
    operation::SetEntry,
    owners::{
        AuthorRelation, OwnerRegistry,
        plan::VerifiedRequest,
        rule,
        rule::{AutoApprovalDecision, AutoApprovalLog, AutoApprovalRule, ManualReviewReason},
    },
    petition::{Petition, edit::Edit, request},
    reason::Reason,
    statement::Statement,
};
use djdns_os::{
    clock,
    lock_file::{LockError, LockFile},
};
use djdns_page::{entry::Rdata, name::Name};

use crate::{
    Client, ClientError, Result, participant,
    propose::{from_petition, from_petition::ApprovedRequest},
    signing,
};

/// The pause after a failure, and while another watcher of the same user approves (choice).
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// The rule leaves this share of a moderator's slots to her own proposals (choice: a quarter).
const RESERVED_SLOTS_DIVISOR: usize = 4;
/// The rule's own statements about which no notice is sent (choice: more than it signs in an hour).
const REMEMBERED_STATEMENTS_MAX: usize = 8192;

pub struct AutoApprover {
    page: Id,
    name: Name,
    key: SecretKey,
    /// When each request was first found fit for a proposal.
    fit_since: HashMap<Id, Tick>,
    /// The requests that were reported as waiting for a person.
    reported: HashMap<Id, ManualReviewReason>,
    /// The requests that need no person, and so no notice.
    handled: HashSet<Id>,
    /// The ids of the newest statements that the rule has signed.
    signed: VecDeque<Id>,
    has_warned_of_hosting: bool,
    is_failing: bool,
}

/// A request with the changes that the rule has derived from it.
type DueRequest<'a> = (&'a VerifiedRequest, Vec<SetEntry>);

impl AutoApprover {
    /// Unlocks the key, which has to be a participant of the page.
    pub fn new(client: &mut Client, page: &str, key: Option<&str>) -> Result<AutoApprover> {
        let key = participant::unlock_participant_key(client, page, key)?;
        let draft = signing::fetch_participant_draft(client, page, &key.public(), Vec::new(), 0)?;
        Ok(AutoApprover {
            page: draft.page,
            name: draft.name,
            key,
            fit_since: HashMap::new(),
            reported: HashMap::new(),
            handled: HashSet::new(),
            signed: VecDeque::new(),
            has_warned_of_hosting: false,
            is_failing: false,
        })
    }

    /// Whether a request or a proposal is the rule's business, and no news for its moderator.
    pub(crate) fn is_responsible_for(&self, id: &Id) -> bool {
        self.handled.contains(id) || self.signed.contains(id)
    }

    /// Approves what is due, and returns the time until more is due. A lasting failure is reported once.
    pub(crate) fn run_round(&mut self, client: &mut Client) -> Duration {
        let result = self.approve_due_requests(client, true);
        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        result.unwrap_or_else(|error| {
            self.handled.clear();
            if !was_failing {
                client.warn(
                    error
                        .message()
                        .cause("Owners' requests are approved again when that is solved"),
                );
            }
            RETRY_DELAY
        })
    }

    /// Approves what is due. Without `takes_turns`, it does not wait for another moderator to propose.
    pub(crate) fn approve_due_requests(
        &mut self,
        client: &mut Client,
        takes_turns: bool,
    ) -> Result<Duration> {
        if let Some(successor) =
            client.call(carry_over::FindNeighbors { page: self.page })?.successor
        {
            self.page = successor.id;
            self.name = successor.name;
        }

        let UndecidedOwnerPetitions { petitions, registry, moderators, receives_requests } =
            client.call(owners::ListUndecidedRequests { page: self.page })?;
        if !receives_requests && !std::mem::replace(&mut self.has_warned_of_hosting, true) {
            client.warn(OwnerNote::NoRequestsArrive { page: self.name.clone() });
        }
        let requests = verify_requests(&self.page, petitions);
        let ids: HashSet<Id> = requests.iter().map(|request| request.id).collect();
        self.fit_since.retain(|id, _| ids.contains(id));
        self.reported.retain(|id, _| ids.contains(id));
        self.handled = ids;

        // Read second, so that a handover which is withdrawn meanwhile is in one of the two lists.
        let withdrawn = client.call(owners::ListWithdrawnHandovers { page: self.page })?;
        let handovers = verify_requests(&self.page, withdrawn.petitions);
        if requests.is_empty() && handovers.is_empty() {
            return Ok(Duration::MAX);
        }

        let file = client.create_notices_dir()?.join("approvals.lock");
        let _lock = match LockFile::acquire(&file, WATCHER_LOCK_HOLDER) {
            Ok(lock) => lock,
            Err(LockError::Held(_)) => return Ok(Duration::ZERO),
            Err(LockError::Io(error)) => {
                return Err(ClientError::from_file_error("written", &file, &error));
            }
        };
        let stored = client.read_user_file(UserFile::Approvals);
        let mut approvals = AutoApprovalLog::parse(&String::from_utf8_lossy(&stored));
        let voter = self.key.public();
        let now = clock::wall_clock_now();
        let rule = AutoApprovalRule { registry: &registry, voter, now };
        let withdrawn_rule = AutoApprovalRule { registry: &withdrawn.registry, ..rule };
        let has_withdrawn = withdrawn_rule.record_handovers(&handovers, &mut approvals);
        if rule.record_handovers(&requests, &mut approvals) || has_withdrawn {
            client.write_user_file(UserFile::Approvals, approvals.to_string().as_bytes())?;
        }
        let mut due = Vec::new();
        let mut timeout = Duration::MAX;
        let clock = clock::boot_clock_now();
        let earlier = self.load_predecessor_owners(client, &requests)?;
        for (request, decision) in requests.iter().zip(rule.decide(&requests, &approvals)) {
            let inherited = earlier
                .as_ref()
                .and_then(|earlier| rule.check_predecessor_page(earlier, request, &approvals));
            match inherited.map_or(decision, AutoApprovalDecision::Person) {
                AutoApprovalDecision::Approve { changes, is_proposed } => {
                    let since = *self.fit_since.entry(request.id).or_insert(clock);
                    let turn = since + rule::moderator_delay(&request.id, &voter, &moderators);
                    if takes_turns && !is_proposed && clock < turn {
                        timeout = timeout.min(turn.since(clock));
                    } else {
                        due.push((request, changes));
                    }
                }
                AutoApprovalDecision::Wait => {}
                AutoApprovalDecision::Person(reason) => {
                    self.defer_to_moderator(client, request.id, reason);
                }
            }
        }
        if !due.is_empty() {
            self.submit_approvals(client, &rule, due, approvals)?;
        }
        Ok(timeout)
    }

    /// The owners of the requested names on the page's predecessor, if it has one.
    fn load_predecessor_owners(
        &self,
        client: &mut Client,
        requests: &[VerifiedRequest],
    ) -> Result<Option<OwnerRegistry>> {
        let Some(old) = client.call(carry_over::FindNeighbors { page: self.page })?.predecessor
        else {
            return Ok(None);
        };

        let names = requests.iter().flat_map(VerifiedRequest::names).cloned().collect();
        client.call(owners::ReadOwnerRegistry { page: old, names }).map(Some)
    }

    fn defer_to_moderator(&mut self, client: &Client, request: Id, reason: ManualReviewReason) {
        self.handled.remove(&request);
        // A request that was just applied is outdated, until the node has noticed.
        let may_be_applied = reason == ManualReviewReason::Standing(AuthorRelation::Outdated)
            && self.fit_since.contains_key(&request);
        if !may_be_applied
            && self.reported.insert(request, reason.clone()).as_ref() != Some(&reason)
        {
            client.show_note(OwnerNote::NeedsPerson { page: self.name.clone(), request, reason });
        }
    }

    /// Signs and submits the requests that have free slots. The others are due again after the next seal.
    fn submit_approvals(
        &mut self,
        client: &mut Client,
        rule: &AutoApprovalRule<'_>,
        mut due: Vec<DueRequest<'_>>,
        before: AutoApprovalLog,
    ) -> Result<()> {
        let page = self.page.to_string();
        let voter = self.key.public();
        // On a host that never got a replaced request, its open grant would leave the later request to a person.
        from_petition::withdraw_outdated_proposals(client, &self.key, self.page, &[])?;

        // The votes go to whole proposals. Other equal operations are ignored.
        let whole =
            due.iter().filter_map(|(_, changes)| rule.registry.find_equal_proposal(changes));
        let mut registry = rule.registry.clone();
        registry.open = whole.flatten().cloned().collect();
        let new = |changes: &[SetEntry]| {
            changes
                .iter()
                .filter(|change| registry.find_equal_open_change(change).is_none())
                .count()
        };
        let draft = signing::fetch_participant_draft(client, &page, &voter, Vec::new(), 0)?;
        let left = draft.parameters.open_operations_max as usize / RESERVED_SLOTS_DIVISOR;
        let wanted = due.iter().map(|(_, changes)| new(changes)).sum::<usize>() + left + 1;
        let draft = signing::fetch_draft_unchecked(client, &page, &voter, Vec::new(), wanted)?;
        let mut free = signing::count_usable_slots(&draft).saturating_sub(left);
        due.retain(|(_, changes)| free.checked_sub(new(changes)).map(|rest| free = rest).is_some());
        if due.is_empty() {
            return Ok(());
        }
        // Stored first, so that neither a crash nor a full disk lifts the limits.
        let mut approvals = before.clone();
        due.iter().for_each(|(request, _)| rule.record_approval(request, &mut approvals));
        if approvals != before {
            client.write_user_file(UserFile::Approvals, approvals.to_string().as_bytes())?;
        }
        let made = signing::build_and_submit(client, &mut |client| {
            let draft = signing::fetch_draft_unchecked(client, &page, &voter, Vec::new(), wanted)?;
            let cite = |(request, changes): &DueRequest<'_>| {
                let names = changes.iter().map(|change| change.owner.clone()).collect();
                ApprovedRequest::new(request, AuthorRelation::FromOwner, names, true)
            };
            let changes = due.iter().flat_map(|(_, changes)| changes);
            let cited = due.iter().map(cite).collect();
            Ok(from_petition::sign_approvals(
                &draft,
                &self.key,
                &registry,
                changes,
                cited,
                Some(&Reason::default()),
            )?
            .statements)
        })?;
        self.signed.extend(made.iter().map(Statement::id));
        self.signed.drain(..self.signed.len().saturating_sub(REMEMBERED_STATEMENTS_MAX));
        for (request, _) in due {
            let page = self.name.clone();
            let name = request.names().next().cloned().unwrap_or_default();
            client.show_note(OwnerNote::Approved { page, request: request.id, name });
        }
        Ok(())
    }
}

/// The whole requests to this page whose signatures are right. The node's edit counts only for a petition that states none.
fn verify_requests(page: &Id, petitions: Vec<(Rdata, Edit)>) -> Vec<VerifiedRequest> {
    let checked = petitions.into_iter().filter_map(|(bytes, found)| {
        let petition =
            Petition::admit(&bytes.0).ok().filter(|petition| petition.page() == *page)?;
        let edit = petition.message().edit.unwrap_or(found);
        Some((petition, edit))
    });
    let whole = request::group_petitions(checked, |(petition, _)| petition).into_iter();
    whole
        .filter(|request| request.is_whole)
        .filter_map(|request| VerifiedRequest::new(request.parts))
        .collect()
}

#[cfg(test)]
mod tests {
    use djdns_governance::petition::request::RequestedEntry;
    use djdns_page::name::Owner;

    use super::*;

    /// G15 refuses: a forged request, a request to another page, and a request with a missing part.
    #[test]
    fn the_rule_checks_signatures_itself() {
        let sets = djdns_governance::owners::OwnerRecord::from_key(
            SecretKey::from_seed(&[1; 32]).public(),
        )
        .to_record_sets();
        let edit = Edit::from_diff(&[], &sets, false);
        let wanted = [&b"\x04shop"[..], b"\x03www\x04shop"].map(|name| RequestedEntry {
            owner: Owner::from_wire(name).unwrap(),
            sets: sets.clone(),
            edit: edit.clone(),
        });
        let parts = request::sign_petitions(
            &Id::ZERO,
            &SecretKey::from_seed(&[9; 32]),
            7,
            &Default::default(),
            &wanted,
        )
        .unwrap();
        let [first, second] = [0, 1].map(|n| parts[n].bytes().to_vec());
        let count = |page: Id, parts: &[&[u8]]| {
            let sent = parts.iter().map(|bytes| (Rdata((*bytes).into()), edit.clone()));
            verify_requests(&page, sent.collect()).len()
        };
        assert_eq!(count(Id::ZERO, &[&first, &second]), 1);
        assert_eq!(count(Id::hash(&[b"other"]), &[&first, &second]), 0);
        assert_eq!(count(Id::ZERO, &[&first]), 0);
        let mut forged = second;
        *forged.last_mut().unwrap() ^= 1;
        assert_eq!(count(Id::ZERO, &[&first, &forged]), 0);
    }
}
