//! Decides which requests of owners a moderator's machine approves without a person (G15).
//!
//! Each moderator derives the changes from the owner's signed request, and votes only for operations that equal them. What a
//! proposer says about an operation plays no part.

use std::{collections::BTreeSet, fmt, time::Duration};

use super::{
    OpenChange, OwnerRecord, Registry, Standing, is_within,
    plan::{self, Obstacle, Verified},
    record_name, recorded_name,
    registry::Holding,
};
use crate::{
    governance::operation::SetEntry,
    id::Id,
    key::PublicKey,
    page::{entry::RecordSet, entry_key, name::Owner, record::RecordType},
    time::Timestamp,
};

/// The time over which approvals are counted.
const WINDOW: Duration = Duration::from_secs(3600);
/// Approvals for one owner in that time (choice: enough to set up a service by trial and error).
pub(crate) const PER_OWNER_MAX: usize = 20;
/// Approvals for all owners in that time (choice: a large provider moves its customers).
pub(crate) const TOTAL_MAX: usize = 1000;
/// Records at one name, and the bytes of their data (choice: mail with two large DKIM keys).
pub(crate) const RECORDS_MAX: usize = 32;
pub(crate) const DATA_BYTES_MAX: usize = 4096;
/// Approvals that are remembered (choice: more than one window, in less than a megabyte).
const REMEMBERED_MAX: usize = 2048;
/// The notes of handovers among them that no approval displaces (choice: it leaves more than one window).
const HANDOVERS_MAX: usize = 512;
/// Stands for the request in the note of a handover.
const HANDOVER: Id = Id::ZERO;
/// The time that a moderator leaves to the moderator before her, and the most turns that she waits (choice: a proposal spreads
/// faster, and the whole wait is short).
const TURN: Duration = Duration::from_millis(750);
const TURNS_MAX: usize = 4;

/// What the rule does about a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Vote for these changes. Unless one author has proposed all of them, they have to be proposed first.
    Approve {
        changes: Vec<SetEntry>,
        is_proposed: bool,
    },
    /// Nothing yet: this voter has voted, or an older request for the name comes first.
    Wait,
    Person(Reason),
}

/// Why a request needs a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Its standing is not [`Standing::FromOwner`].
    Standing(Standing),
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
    Impossible(Obstacle),
}

/// One approval of a change of one owned name.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Approval {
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
pub(crate) struct Approvals(Vec<Approval>);

/// The rule of one voter at one moment.
pub(crate) struct Rule<'a> {
    pub registry: &'a Registry,
    pub voter: PublicKey,
    pub now: Timestamp,
}

impl Rule<'_> {
    /// One decision for each request. Of the requests for one owned name, only the oldest that needs no person is approved.
    pub(crate) fn decide(&self, requests: &[Verified], approvals: &Approvals) -> Vec<Decision> {
        let mut approvals = approvals.clone();
        self.note_handovers(requests, &mut approvals);
        let approvals = &approvals;

        let mut scratch = self.registry.clone();
        let derived: Vec<_> =
            requests.iter().map(|request| self.derive(&mut scratch, request, approvals)).collect();
        // Moderators who got two requests in different orders must not wait for each other.
        let is_requested =
            |open: &OpenChange| derived.iter().flatten().flatten().any(|change| open.makes(change));
        let undecided =
            self.registry.open.iter().filter(|open| open.is_alive && !is_requested(open));
        let undecided: Vec<Owner> = undecided
            .map(|open| recorded_name(&open.name).unwrap_or_else(|| open.name.clone()))
            .collect();
        let mut busy = BTreeSet::new();
        let mut order: Vec<usize> = (0..requests.len()).collect();
        order.sort_by_key(|n| (requests[*n].date, requests[*n].id));
        let mut decisions = vec![Decision::Wait; requests.len()];
        let mut counted = approvals.clone();
        for n in order {
            let request = &requests[n];
            let owned = self.holdings(&requests[n]);
            let is_undecided =
                |held: &&Holding| undecided.iter().any(|name| is_within(name, &held.name));
            if let Some(held) = owned.iter().find(is_undecided) {
                let opposed = derived[n].clone().err().filter(|reason| *reason == Reason::Opposed);
                let reason = opposed.unwrap_or_else(|| Reason::Undecided(held.name.clone()));
                decisions[n] = Decision::Person(reason);
                continue;
            }
            if owned.iter().any(|held| busy.contains(&held.name)) {
                continue;
            }
            let checked = derived[n].clone().and_then(|changes| {
                self.check_rate(request, &counted)?;
                Ok(self.vote(changes))
            });
            if checked.is_ok() {
                busy.extend(owned.into_iter().map(|held| held.name));
                self.remember(request, &mut counted);
            }
            decisions[n] = checked.unwrap_or_else(Decision::Person);
        }
        decisions
    }

    /// Notes that a request is approved now. It counts once, however often that happens.
    pub(crate) fn remember(&self, request: &Verified, approvals: &mut Approvals) {
        if !self.has_approved(request, approvals) {
            approvals
                .0
                .extend(self.holdings(request).iter().map(|held| self.approval(request, held)));
            approvals.trim();
        }
    }

    /// Notes the names whose owners' keys ask to part with them, and returns whether any is new.
    ///
    /// A thief may have such a key, and could withdraw the request. So the note lasts until a person has approved a request.
    pub(crate) fn note_handovers(&self, requests: &[Verified], approvals: &mut Approvals) -> bool {
        let mut is_changed = false;

        for request in requests {
            // A request to become the owner may still wait when its author has got the name.
            let asked = request.parts.iter().map(|(part, _)| part.asking());
            let parting = asked.filter(|asking| {
                OwnerRecord::read(&asking.sets).is_none_or(|record| record.key != request.author)
            });

            let held = parting.filter_map(|petition| self.registry.holding(&recorded_name(&petition.owner)?));
            for held in held.filter(|held| held.record.key == request.author) {
                if !self.is_handed_over(&held, approvals) {
                    let record = self.handover_mark(&held);
                    let approval = self.approval(request, &held);
                    approvals.0.push(Approval { record, request: HANDOVER, ..approval });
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
    pub(crate) fn inherited_reason(
        &self,
        earlier: &Registry,
        request: &Verified,
        approvals: &Approvals,
    ) -> Option<Reason> {
        let before = Rule { registry: earlier, voter: self.voter, now: self.now };
        let is_inherited = |held: &Holding| {
            let record = record_name(&held.name, &self.registry.name);
            record.is_some_and(|record| self.registry.is_original(&record))
        };

        self.holdings(request).into_iter().filter(is_inherited).find_map(|held| {
            match earlier.holding(&held.name).filter(|old| old.record.key == held.record.key) {
                Some(old) if before.is_handed_over(&old, approvals) => {
                    Some(Reason::HandedOver(held.name))
                }
                Some(old) if earlier.is_untouched(&old) => None,
                _ => Some(Reason::Moderated(held.name)),
            }
        })
    }

    fn is_handed_over(&self, held: &Holding, approvals: &Approvals) -> bool {
        let scope = self.scope();
        let mark = self.handover_mark(held);
        approvals.0.iter().any(|approval| (approval.scope, approval.record) == (scope, mark))
    }

    /// Stands for the owner's record in the note of a handover. It changes with that record.
    fn handover_mark(&self, held: &Holding) -> Id {
        let record = record_name(&held.name, &self.registry.name).unwrap_or_default();
        Id::hash(&[b"handover", self.registry.version(&record).as_bytes()])
    }

    /// The changes that a request makes, unless its kind needs a person.
    fn derive(
        &self,
        scratch: &mut Registry,
        request: &Verified,
        approvals: &Approvals,
    ) -> Result<Vec<SetEntry>, Reason> {
        let standing = self.registry.standing_of(request.parts.iter().map(|(part, _)| part));
        if let Some(other) = standing.filter(|standing| *standing != Standing::FromOwner) {
            return Err(Reason::Standing(other));
        }
        let owned = self.holdings(request);
        if let Some(held) = owned.iter().find(|held| self.is_handed_over(held, approvals)) {
            return Err(Reason::HandedOver(held.name.clone()));
        }
        let is_moderated = |held: &&Holding| {
            !self.registry.is_untouched(held) || self.is_rolled_back(request, held, approvals)
        };
        if let Some(held) = owned.iter().find(is_moderated) {
            return Err(Reason::Moderated(held.name.clone()));
        }
        let changes = plan::changes(scratch, request).map_err(Reason::Impossible)?;
        for change in changes.iter().filter(|change| recorded_name(&change.owner).is_none()) {
            let name = &change.owner;
            let has_record = record_name(name, &self.registry.name)
                .is_some_and(|record| !self.registry.sets(&record).is_empty());
            if has_record && change.sets.is_empty() {
                return Err(Reason::RemovesName(name.clone()));
            }
            check_entry(name, self.registry.sets(name), &change.sets)?;
        }
        let mut opposed = self.registry.open.iter().filter(|open| open.is_opposed);
        if opposed.any(|open| changes.iter().any(|change| open.makes(change))) {
            return Err(Reason::Opposed);
        }
        Ok(changes)
    }

    /// Whether a participant has restored an earlier record of the owner, as a revert of version 0.3 does.
    fn is_rolled_back(&self, request: &Verified, held: &Holding, approvals: &Approvals) -> bool {
        let now = self.approval(request, held);
        approvals.0.iter().any(|then| {
            (then.scope, then.record) == (now.scope, now.record)
                && now.date <= then.date
                && now.version != then.version
        })
    }

    fn check_rate(&self, request: &Verified, approvals: &Approvals) -> Result<(), Reason> {
        if self.has_approved(request, approvals) {
            return Ok(());
        }
        let scope = self.scope();
        let owner = Id::from_bytes(*request.author.as_bytes());
        let recent = || approvals.0.iter().filter(|approval| self.now.since(approval.time) < WINDOW);
        if recent().filter(|approval| (approval.scope, approval.owner) == (scope, owner)).count() >= PER_OWNER_MAX
        {
            return Err(Reason::OwnerRate);
        }
        if recent().count() >= TOTAL_MAX { Err(Reason::TotalRate) } else { Ok(()) }
    }

    /// All moderators vote for the same proposal of these changes, so that their votes add up.
    fn vote(&self, changes: Vec<SetEntry>) -> Decision {
        let open = self.registry.equal_proposal(&changes);
        let has_voted =
            |open: &Vec<&OpenChange>| open.iter().all(|open| open.voters.contains(&self.voter));
        if changes.is_empty() || open.as_ref().is_some_and(has_voted) {
            return Decision::Wait;
        }
        Decision::Approve { changes, is_proposed: open.is_some() }
    }

    /// The owned names that a request concerns.
    fn holdings(&self, request: &Verified) -> Vec<Holding> {
        let mut seen = BTreeSet::new();
        let owned = request.names().filter_map(|name| self.registry.holding(name));
        owned.filter(|held| seen.insert(held.name.clone())).collect()
    }

    fn has_approved(&self, request: &Verified, approvals: &Approvals) -> bool {
        let scope = self.scope();
        approvals.0.iter().any(|approval| (approval.scope, approval.request) == (scope, request.id))
    }

    fn approval(&self, request: &Verified, held: &Holding) -> Approval {
        let record = record_name(&held.name, &self.registry.name).unwrap_or_default();
        Approval {
            time: self.now,
            scope: self.scope(),
            request: request.id,
            owner: Id::from_bytes(*request.author.as_bytes()),
            record: entry_key(&record),
            date: held.record.date,
            version: self.registry.version(&record),
        }
    }

    fn scope(&self) -> Id {
        Id::hash(&[self.registry.page.as_bytes(), self.voter.as_bytes()])
    }
}

fn check_entry(name: &Owner, before: &[RecordSet], after: &[RecordSet]) -> Result<(), Reason> {
    const REDIRECTING: [RecordType; 3] = [RecordType::PAGE, RecordType::NS, RecordType::DNAME];
    let data = || after.iter().flat_map(|set| &set.rdata);
    if let Some(set) = before.iter().chain(after).find(|set| REDIRECTING.contains(&set.rtype)) {
        Err(Reason::Redirects(name.clone(), set.rtype))
    } else if name.is_wildcard() {
        Err(Reason::Wildcard(name.clone()))
    } else if before.is_empty() {
        Err(Reason::NewName(name.clone()))
    } else if data().count() > RECORDS_MAX
        || data().map(|data| data.0.len()).sum::<usize>() > DATA_BYTES_MAX
    {
        Err(Reason::TooLarge(name.clone()))
    } else {
        Ok(())
    }
}

/// How long a voter leaves it to other moderators to propose a request. Each request has its own order of moderators.
pub(crate) fn turn(request: &Id, voter: &PublicKey, moderators: &[PublicKey]) -> Duration {
    let rank = |key: &PublicKey| Id::hash(&[request.as_bytes(), key.as_bytes()]);
    let own = rank(voter);
    TURN * moderators.iter().filter(|other| rank(other) < own).take(TURNS_MAX).count() as u32
}

impl Approvals {
    /// Drops the oldest rows beyond the limit. A thief's requests must not push out the note of a handover.
    fn trim(&mut self) {
        let mut excess = self.0.len().saturating_sub(REMEMBERED_MAX);
        let handovers = self.0.iter().filter(|row| row.request == HANDOVER).count();
        let mut unprotected = handovers.saturating_sub(HANDOVERS_MAX);

        self.0.retain(|row| {
            let is_handover = row.request == HANDOVER;
            if excess == 0 || (is_handover && unprotected == 0) {
                return true;
            }

            excess -= 1;
            unprotected -= usize::from(is_handover);
            false
        });
    }

    /// Reads one approval from each line. Damaged lines are skipped.
    pub(crate) fn parse(text: &str) -> Approvals {
        Approvals(text.lines().filter_map(Approval::parse).collect())
    }

    pub(crate) fn is_line(line: &str) -> bool {
        Approval::parse(line).is_some()
    }
}

impl Approval {
    fn parse(line: &str) -> Option<Approval> {
        let words: Vec<&str> = line.split(' ').collect();
        let [time, scope, request, owner, record, date, version] = words[..] else { return None };
        Some(Approval {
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

impl fmt::Display for Approvals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|approval| {
            let Approval { time, scope, request, owner, record, date, version } = approval;
            writeln!(f, "{} {scope} {request} {owner} {record} {} {version}", time.0, date.0)
        })
    }
}
