//! Decides which requests of owners a moderator's machine approves without a person (G15).
//!
//! Each moderator derives the changes from the owner's signed request, and votes only for operations that equal them. What a
//! proposer says about an operation plays no part.

use std::{collections::BTreeSet, fmt, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_page::{entry::RecordSet, entry_key, name::Owner, record::RecordType};

use super::{
    AuthorRelation, OpenChange, OwnerRecord, OwnerRegistry, is_at_or_below, owned_name_for_record,
    owner_record_name,
    plan::{self, RequestSkipReason, VerifiedRequest},
    registry::OwnedName,
};
use crate::operation::SetEntry;

/// The time over which approvals are counted.
const RATE_LIMIT_WINDOW: Duration = Duration::from_secs(3600);
/// Approvals for one owner in that time (choice: enough to set up a service by trial and error).
pub const OWNER_APPROVALS_MAX: usize = 20;
/// Approvals for all owners in that time (choice: a large provider moves its customers).
pub const TOTAL_APPROVALS_MAX: usize = 1000;
/// Records at one name, and the bytes of their data (choice: mail with two large DKIM keys).
pub const RECORDS_MAX: usize = 32;
pub const DATA_BYTES_MAX: usize = 4096;
/// Approvals that are remembered (choice: more than one window, in less than a megabyte).
const STORED_APPROVALS_MAX: usize = 2048;
/// The notes of handovers among them that no approval displaces (choice: it leaves more than one window).
const HANDOVERS_MAX: usize = 512;
/// Stands for the request in the note of a handover.
const HANDOVER_REQUEST_ID: Id = Id::ZERO;
/// The time that a moderator leaves to the moderator before her, and the most turns that she waits (choice: a proposal spreads
/// faster, and the whole wait is short).
const MODERATOR_TURN_DELAY: Duration = Duration::from_millis(750);
const TURNS_MAX: usize = 4;

/// What the rule does about a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AutoApprovalDecision {
    /// Vote for these changes. Unless one author has proposed all of them, they have to be proposed first.
    Approve {
        changes: Vec<SetEntry>,
        is_proposed: bool,
    },
    /// Nothing yet: this voter has voted, or an older request for the name comes first.
    Wait,
    Person(ManualReviewReason),
}

/// Why a request needs a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ManualReviewReason {
    /// Its standing is not [`AuthorRelation::FromOwner`].
    Standing(AuthorRelation),
    NewName(Owner),
    Wildcard(Owner),
    /// The name has or gets a link, a delegation or a DNAME.
    Redirects(Owner, RecordType),
    RemovesName(Owner),
    TooLarge(Owner),
    /// The moderators changed this owned name after its owner's last request.
    Moderated(Owner),
    /// A proposal that is no such request changes this owned name, and is still open.
    Undecided(Owner),
    /// The owner's key has asked to hand this name over or to give it up, as after a theft of that key.
    HandedOver(Owner),
    /// A participant has voted against it.
    Opposed,
    OwnerRate,
    TotalRate,
    Impossible(RequestSkipReason),
}

/// One approval of a change of one owned name.
#[derive(Clone, Debug, PartialEq, Eq)]
struct AutoApproval {
    time: Timestamp,
    /// A hash of the page and the voter.
    scope: Id,
    request: Id,
    /// The bytes of the owner's key.
    owner: Id,
    /// The entry key of the owner's record, and that record's date and version before the change.
    record: Id,
    date: Timestamp,
    version: Id,
}

/// The approvals that one machine remembers, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AutoApprovalLog(Vec<AutoApproval>);

/// The rule of one voter at one moment.
pub struct AutoApprovalRule<'a> {
    pub registry: &'a OwnerRegistry,
    pub voter: PublicKey,
    pub now: Timestamp,
}

impl AutoApprovalRule<'_> {
    /// One decision for each request. Of the requests for one owned name, only the oldest that needs no person is approved.
    pub fn decide(
        &self,
        requests: &[VerifiedRequest],
        approvals: &AutoApprovalLog,
    ) -> Vec<AutoApprovalDecision> {
        let mut approvals = approvals.clone();
        self.record_handovers(requests, &mut approvals);
        let approvals = &approvals;

        let mut scratch = self.registry.clone();
        let derived: Vec<_> = requests
            .iter()
            .map(|request| self.derive_changes(&mut scratch, request, approvals))
            .collect();
        // Moderators who got two requests in different orders must not wait for each other.
        let is_requested = |open: &OpenChange| {
            derived.iter().flatten().flatten().any(|change| open.makes_same_change(change))
        };
        let undecided =
            self.registry.open.iter().filter(|open| open.is_alive && !is_requested(open));
        let undecided: Vec<Owner> = undecided
            .map(|open| owned_name_for_record(&open.name).unwrap_or_else(|| open.name.clone()))
            .collect();
        let mut busy = BTreeSet::new();
        let mut order: Vec<usize> = (0..requests.len()).collect();
        order.sort_compact_by_key(|n| (requests[*n].date, requests[*n].id));
        let mut decisions = vec![AutoApprovalDecision::Wait; requests.len()];
        let mut counted = approvals.clone();
        for n in order {
            let request = &requests[n];
            let owned = self.affected_owned_names(&requests[n]);
            let is_undecided =
                |held: &&OwnedName| undecided.iter().any(|name| is_at_or_below(name, &held.name));
            if let Some(held) = owned.iter().find(is_undecided) {
                let opposed = derived[n]
                    .clone()
                    .err()
                    .filter(|reason| *reason == ManualReviewReason::Opposed);
                let reason =
                    opposed.unwrap_or_else(|| ManualReviewReason::Undecided(held.name.clone()));
                decisions[n] = AutoApprovalDecision::Person(reason);
                continue;
            }
            if owned.iter().any(|held| busy.contains(&held.name)) {
                continue;
            }
            let checked = derived[n].clone().and_then(|changes| {
                self.check_rate(request, &counted)?;
                Ok(self.choose_vote_or_proposal(changes))
            });
            if checked.is_ok() {
                busy.extend(owned.into_iter().map(|held| held.name));
                self.record_approval(request, &mut counted);
            }
            decisions[n] = checked.unwrap_or_else(AutoApprovalDecision::Person);
        }
        decisions
    }

    /// Notes that a request is approved now. It counts once, however often that happens.
    pub fn record_approval(&self, request: &VerifiedRequest, approvals: &mut AutoApprovalLog) {
        if !self.has_approved(request, approvals) {
            approvals.0.extend(
                self.affected_owned_names(request)
                    .iter()
                    .map(|held| self.build_approval(request, held)),
            );
            approvals.trim();
        }
    }

    /// Notes the names whose owners' keys ask to part with them, and returns whether any is new.
    ///
    /// A thief may have such a key, and could withdraw the request. So the note lasts until a person has approved a request.
    pub fn record_handovers(
        &self,
        requests: &[VerifiedRequest],
        approvals: &mut AutoApprovalLog,
    ) -> bool {
        let mut is_changed = false;

        for request in requests {
            // A request to become the owner may still wait when its author has got the name.
            let asked = request.parts.iter().map(|(part, _)| part.asking());
            let parting = asked.filter(|asking| {
                OwnerRecord::from_record_sets(&asking.sets)
                    .is_none_or(|record| record.key != request.author)
            });

            let held = parting.filter_map(|petition| {
                self.registry.find_owned_ancestor(&owned_name_for_record(&petition.owner)?)
            });
            for held in held.filter(|held| held.record.key == request.author) {
                if !self.is_handed_over(&held, approvals) {
                    let record = self.handover_mark(&held);
                    let approval = self.build_approval(request, &held);
                    approvals.0.push(AutoApproval {
                        record,
                        request: HANDOVER_REQUEST_ID,
                        ..approval
                    });
                    is_changed = true;
                }
            }
        }

        approvals.trim();
        is_changed
    }

    /// Why a request on a successor needs a person because of what happened on the `earlier` page.
    ///
    /// A renewal resets all versions. That must not hide a moderator's change or a reported theft, until the owner's record changes.
    pub fn check_predecessor_page(
        &self,
        earlier: &OwnerRegistry,
        request: &VerifiedRequest,
        approvals: &AutoApprovalLog,
    ) -> Option<ManualReviewReason> {
        let before = AutoApprovalRule { registry: earlier, voter: self.voter, now: self.now };
        let is_inherited = |held: &OwnedName| {
            let record = owner_record_name(&held.name, &self.registry.name);
            record.is_some_and(|record| self.registry.is_unchanged_since_genesis(&record))
        };

        self.affected_owned_names(request).into_iter().filter(is_inherited).find_map(|held| {
            match earlier
                .find_owned_ancestor(&held.name)
                .filter(|old| old.record.key == held.record.key)
            {
                Some(old) if before.is_handed_over(&old, approvals) => {
                    Some(ManualReviewReason::HandedOver(held.name))
                }
                Some(old) if earlier.is_as_owner_left_it(&old) => None,
                _ => Some(ManualReviewReason::Moderated(held.name)),
            }
        })
    }

    fn is_handed_over(&self, held: &OwnedName, approvals: &AutoApprovalLog) -> bool {
        let scope = self.scope_id();
        let mark = self.handover_mark(held);
        approvals.0.iter().any(|approval| (approval.scope, approval.record) == (scope, mark))
    }

    /// Stands for the owner's record in the note of a handover. It changes with that record.
    fn handover_mark(&self, held: &OwnedName) -> Id {
        let record = owner_record_name(&held.name, &self.registry.name).unwrap_or_default();
        Id::hash(&[b"handover", self.registry.version(&record).as_bytes()])
    }

    /// The changes that a request makes, unless its kind needs a person.
    fn derive_changes(
        &self,
        scratch: &mut OwnerRegistry,
        request: &VerifiedRequest,
        approvals: &AutoApprovalLog,
    ) -> Result<Vec<SetEntry>, ManualReviewReason> {
        let standing =
            self.registry.relation_for_request(request.parts.iter().map(|(part, _)| part));
        if let Some(other) = standing.filter(|standing| *standing != AuthorRelation::FromOwner) {
            return Err(ManualReviewReason::Standing(other));
        }
        let owned = self.affected_owned_names(request);
        if let Some(held) = owned.iter().find(|held| self.is_handed_over(held, approvals)) {
            return Err(ManualReviewReason::HandedOver(held.name.clone()));
        }
        let is_moderated = |held: &&OwnedName| {
            !self.registry.is_as_owner_left_it(held)
                || self.is_rolled_back(request, held, approvals)
        };
        if let Some(held) = owned.iter().find(is_moderated) {
            return Err(ManualReviewReason::Moderated(held.name.clone()));
        }
        let changes =
            plan::changes_for_request(scratch, request).map_err(ManualReviewReason::Impossible)?;
        for change in changes.iter().filter(|change| owned_name_for_record(&change.owner).is_none())
        {
            let name = &change.owner;
            let has_record = owner_record_name(name, &self.registry.name)
                .is_some_and(|record| !self.registry.record_sets(&record).is_empty());
            if has_record && change.sets.is_empty() {
                return Err(ManualReviewReason::RemovesName(name.clone()));
            }
            check_entry(name, self.registry.record_sets(name), &change.sets)?;
        }
        let mut opposed = self.registry.open.iter().filter(|open| open.is_opposed);
        if opposed.any(|open| changes.iter().any(|change| open.makes_same_change(change))) {
            return Err(ManualReviewReason::Opposed);
        }
        Ok(changes)
    }

    /// Whether a participant has restored an earlier record of the owner, as a revert of version 0.3 does.
    fn is_rolled_back(
        &self,
        request: &VerifiedRequest,
        held: &OwnedName,
        approvals: &AutoApprovalLog,
    ) -> bool {
        let now = self.build_approval(request, held);
        approvals.0.iter().any(|then| {
            (then.scope, then.record) == (now.scope, now.record)
                && now.date <= then.date
                && now.version != then.version
        })
    }

    fn check_rate(
        &self,
        request: &VerifiedRequest,
        approvals: &AutoApprovalLog,
    ) -> Result<(), ManualReviewReason> {
        if self.has_approved(request, approvals) {
            return Ok(());
        }
        let scope = self.scope_id();
        let owner = Id::from_bytes(*request.author.as_bytes());
        let recent = || {
            approvals.0.iter().filter(|approval| self.now.since(approval.time) < RATE_LIMIT_WINDOW)
        };
        if recent().filter(|approval| (approval.scope, approval.owner) == (scope, owner)).count()
            >= OWNER_APPROVALS_MAX
        {
            return Err(ManualReviewReason::OwnerRate);
        }
        if recent().count() >= TOTAL_APPROVALS_MAX {
            Err(ManualReviewReason::TotalRate)
        } else {
            Ok(())
        }
    }

    /// All moderators vote for the same proposal of these changes, so that their votes add up.
    fn choose_vote_or_proposal(&self, changes: Vec<SetEntry>) -> AutoApprovalDecision {
        let open = self.registry.find_equal_proposal(&changes);
        let has_voted =
            |open: &Vec<&OpenChange>| open.iter().all(|open| open.voters.contains(&self.voter));
        if changes.is_empty() || open.as_ref().is_some_and(has_voted) {
            return AutoApprovalDecision::Wait;
        }
        AutoApprovalDecision::Approve { changes, is_proposed: open.is_some() }
    }

    /// The owned names that a request concerns.
    fn affected_owned_names(&self, request: &VerifiedRequest) -> Vec<OwnedName> {
        let mut seen = BTreeSet::new();
        let owned = request.names().filter_map(|name| self.registry.find_owned_ancestor(name));
        owned.filter(|held| seen.insert(held.name.clone())).collect()
    }

    fn has_approved(&self, request: &VerifiedRequest, approvals: &AutoApprovalLog) -> bool {
        let scope = self.scope_id();
        approvals.0.iter().any(|approval| (approval.scope, approval.request) == (scope, request.id))
    }

    fn build_approval(&self, request: &VerifiedRequest, held: &OwnedName) -> AutoApproval {
        let record = owner_record_name(&held.name, &self.registry.name).unwrap_or_default();
        AutoApproval {
            time: self.now,
            scope: self.scope_id(),
            request: request.id,
            owner: Id::from_bytes(*request.author.as_bytes()),
            record: entry_key(&record),
            date: held.record.date,
            version: self.registry.version(&record),
        }
    }

    fn scope_id(&self) -> Id {
        Id::hash(&[self.registry.page.as_bytes(), self.voter.as_bytes()])
    }
}

fn check_entry(
    name: &Owner,
    before: &[RecordSet],
    after: &[RecordSet],
) -> Result<(), ManualReviewReason> {
    const REDIRECTING_TYPES: [RecordType; 3] =
        [RecordType::PAGE, RecordType::NS, RecordType::DNAME];
    let data = || after.iter().flat_map(|set| &set.rdata);
    if let Some(set) = before.iter().chain(after).find(|set| REDIRECTING_TYPES.contains(&set.rtype))
    {
        Err(ManualReviewReason::Redirects(name.clone(), set.rtype))
    } else if name.is_wildcard() {
        Err(ManualReviewReason::Wildcard(name.clone()))
    } else if before.is_empty() {
        Err(ManualReviewReason::NewName(name.clone()))
    } else if data().count() > RECORDS_MAX
        || data().map(|data| data.0.len()).sum::<usize>() > DATA_BYTES_MAX
    {
        Err(ManualReviewReason::TooLarge(name.clone()))
    } else {
        Ok(())
    }
}

/// How long a voter leaves it to other moderators to propose a request. Each request has its own order of moderators.
pub fn moderator_delay(request: &Id, voter: &PublicKey, moderators: &[PublicKey]) -> Duration {
    let rank = |key: &PublicKey| Id::hash(&[request.as_bytes(), key.as_bytes()]);
    let own = rank(voter);
    MODERATOR_TURN_DELAY
        * moderators.iter().filter(|other| rank(other) < own).take(TURNS_MAX).count() as u32
}

impl AutoApprovalLog {
    /// Drops the oldest rows beyond the limit. A thief's requests must not push out the note of a handover.
    fn trim(&mut self) {
        let mut excess = self.0.len().saturating_sub(STORED_APPROVALS_MAX);
        let handovers = self.0.iter().filter(|row| row.request == HANDOVER_REQUEST_ID).count();
        let mut unprotected = handovers.saturating_sub(HANDOVERS_MAX);

        self.0.retain(|row| {
            let is_handover = row.request == HANDOVER_REQUEST_ID;
            if excess == 0 || (is_handover && unprotected == 0) {
                return true;
            }

            excess -= 1;
            unprotected -= usize::from(is_handover);
            false
        });
    }

    /// Reads one approval from each line. Damaged lines are skipped.
    pub fn parse(text: &str) -> AutoApprovalLog {
        AutoApprovalLog(text.lines().filter_map(AutoApproval::parse).collect())
    }

    pub fn is_valid_line(line: &str) -> bool {
        AutoApproval::parse(line).is_some()
    }
}

impl AutoApproval {
    fn parse(line: &str) -> Option<AutoApproval> {
        let words: Vec<&str> = line.split(' ').collect();
        let [time, scope, request, owner, record, date, version] = words[..] else { return None };
        Some(AutoApproval {
            time: Timestamp(time.parse().ok()?),
            scope: Id::from_hex(scope)?,
            request: Id::from_hex(request)?,
            owner: Id::from_hex(owner)?,
            record: Id::from_hex(record)?,
            date: Timestamp(date.parse().ok()?),
            version: Id::from_hex(version)?,
        })
    }
}

impl fmt::Display for AutoApprovalLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|approval| {
            let AutoApproval { time, scope, request, owner, record, date, version } = approval;
            writeln!(f, "{} {scope} {request} {owner} {record} {} {version}", time.0, date.0)
        })
    }
}
