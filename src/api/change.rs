//! A change of a page as plain data: what an operation, a batch, a petition, a ballot or a presence does.
//!
//! `handlers::review` collects the data, and [`crate::text::change`] describes it.

use std::collections::BTreeSet;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    ballot::Choice,
    operation,
    operation::{RosterChange, SetLink},
    presence::Presence,
    reason::Reason,
};
use djdns_page::{
    change::ChangeKind,
    entry::{EntryRefusal, RecordSet, RecordSets},
    genesis::Parameters,
    name::{Name, Owner},
    record::RecordType,
};
use serde::{Deserialize, Serialize};

pub use super::subject::OperationSubject;
use super::{links::CheckedLink, review::VoteSummary, totals::ChangeCounts};
use crate::{
    features::{
        music::review::MusicChange,
        sites::{ExternalHosts, SiteError},
    },
    limits::REVIEW_VALUES_MAX,
};

/// A statement or a petition, with everything that a voter has to know about it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ChangeDetails {
    pub id: Id,
    pub author: RawKey,
    pub page: PageContext,
    pub tense: ChangeTense,
    pub content: ChangeContent,
    /// The names of proposed sites, with the addresses of their previews.
    pub previews: Vec<(Owner, String)>,
    /// `None` for a petition, and if the votes on an ended proposal were not looked up.
    pub votes: Option<VoteSummary>,
    /// The records of an operation, of a petition, or of the first operations of a batch.
    pub diffs: Vec<ChangeDiff>,
    /// In a timeline, the number of further changes in the same seal that are not listed.
    pub more_in_seal: usize,
    pub requests: CitedRequests,
    /// The first new links of open operations. Links that cannot work come first.
    pub links: Vec<CheckedLink>,
    pub remarks: Vec<VoterWarning>,
    /// The served records that an open change leaves without a target.
    pub dead_targets: Vec<djdns_page::relations::NameReference>,
    /// What an open proposal does to other answers. A petition has its own list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub side_effects: Vec<super::side_effect::SideEffect>,
    /// The work of other people that an open change undoes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undoes: Vec<UndoneWork>,
    /// Set if its author no longer wants it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<WithdrawalKind>,
    /// Set if it cannot take effect before another change has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<AwaitedChange>,
}

/// The change that a waiting proposal builds on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AwaitedChange {
    /// It still needs votes.
    Open(Box<ChangeDetails>),
    Failed,
    /// It has not arrived on this machine.
    Missing,
}

impl ChangeDetails {
    /// The id that people read: the id of its request, or else its own.
    pub fn shown_id(&self) -> Id {
        self.requests.requesters.as_ref().and_then(|it| it.request).unwrap_or(self.id)
    }

    /// Whether it is this member's wish: she is its author, or has approved it after its author has taken it back.
    pub(crate) fn is_wish_of(&self, member: RawKey) -> bool {
        match self.votes.as_ref().and_then(|votes| votes.agreed.named.first()) {
            Some(voter) if self.withdrawal.is_some() && self.tense != ChangeTense::Wanted => {
                voter.key.raw() == member
            }
            _ => self.author == member,
        }
    }
}

/// How an author has given up her proposal. Other members can still pass it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WithdrawalKind {
    /// She has withdrawn her vote, or rejects the proposal.
    TakenBack,
    /// She has made a later change in its place.
    Replaced,
}

/// A person's changes of one name that a proposal undoes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UndoneWork {
    pub author: PublicKey,
    pub owner: Owner,
    /// The first undone files, if the name has a site.
    pub files: Vec<String>,
    pub more_files: usize,
}

impl UndoneWork {
    pub fn new(author: PublicKey, owner: Owner) -> UndoneWork {
        UndoneWork { author, owner, files: Vec::new(), more_files: 0 }
    }

    pub fn add_files(&mut self, files: Vec<String>) {
        for file in files {
            if self.files.contains(&file) {
                continue;
            }
            match self.files.len() < REVIEW_VALUES_MAX {
                true => self.files.push(file),
                false => self.more_files += 1,
            }
        }
    }
}

/// What a voter should know about an open change besides its records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoterWarning {
    /// This name or target was probably meant as a whole name.
    MissingDot(Owner),
    /// This nameserver of that delegation loses its last address.
    LostGlue(Owner, Owner),
    /// A vote on the proposal that this proposal replaces.
    EarlierVote(PublicKey, Choice),
    /// Another new key is proposed for the same member.
    ContestedKey,
}

/// The requests that an operation, a batch or a ballot carries out (G13).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CitedRequests {
    /// Requests that are not from the owner come first.
    pub listed: Vec<RequestOrigin>,
    pub more: usize,
    /// The voters whose machines approved without a person.
    pub by_rule: Vec<RawKey>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub objections: Vec<RequestObjection>,
    /// Set if the change is nothing but these requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requesters: Option<Requesters>,
}

/// The people who have asked for all of a change. They are the subject of its sentence, in place of its author.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Requesters {
    pub named: Vec<PublicKey>,
    pub more: usize,
    /// Whether this node holds the signed requests, and the change fits them. Otherwise this is its author's word.
    pub is_checked: bool,
    /// The request whose id stands for the change.
    pub request: Option<Id>,
}

impl Requesters {
    /// The requester, if there is only one.
    pub fn sole_key(&self) -> Option<PublicKey> {
        self.named.first().copied().filter(|_| self.named.len() == 1)
    }

    /// [`Requesters::sole_key`], if it is checked.
    pub fn checked_key(&self) -> Option<PublicKey> {
        self.sole_key().filter(|_| self.is_checked)
    }
}

/// A signed refusal or withdrawal of a request that is proposed all the same.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestObjection {
    pub requester: RawKey,
    /// `None` in a request to join.
    pub name: Option<Owner>,
    /// The requester herself in a withdrawal.
    pub refused_by: RawKey,
    pub reason: Reason,
}

/// Who asked for a change, and why.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestOrigin {
    pub requester: RawKey,
    pub names: Vec<Owner>,
    pub words: String,
    pub is_zone_file: bool,
    /// `None` if the names have no owner.
    pub from_owner: Option<bool>,
    /// The voter whose word this is. `None` if this node holds the signed request, and the operations fit it.
    pub claimed_by: Option<RawKey>,
    /// Who the requester is, if the request is a zone file that needs votes.
    pub zone_sender: Option<super::zone_sender::ZoneSenderStatus>,
}

/// The page that a change belongs to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageContext {
    pub name: Name,
    /// The share of the votes that takes a subpage back, in basis points.
    pub track2_bp: u16,
}

/// How far a change is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeTense {
    /// It is proposed or requested.
    Wants,
    /// It ended without taking effect, or the sentence is about the time of the proposal.
    Wanted,
    /// It is in effect.
    Done,
}

/// The substance of a [`ChangeDetails`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ChangeContent {
    /// An operation, a batch, or a petition for records.
    Operations(Box<OperationsSummary>),
    /// The size of an ended batch that is too large to read.
    Counted(usize),
    /// A request to join, with the thresholds after the admission. `None` if the author takes part already.
    /// `taken_name` is the requested name, if a member has it too.
    Join { thresholds: Option<ThresholdChanges>, taken_name: Option<String> },
    /// A request to take the place of a lost key.
    Rejoin { lost: RawKey },
    /// A ballot. `target` is the proposal of a ballot with only one vote, and `choice` is `None` if the votes differ.
    Ballot {
        votes: usize,
        choice: Option<Choice>,
        target: Option<Box<ChangeDetails>>,
        reason: String,
    },
    /// A presence, and the author's previous presence.
    Presence { before: Option<Box<Presence>>, after: Box<Presence> },
}

/// One or many operations. Each operation is listed, counted, or part of the music.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OperationsSummary {
    pub count: usize,
    /// The operations that matter most.
    pub listed: Vec<OperationEffect>,
    /// The numbers of the other operations, in the order of their kinds.
    pub unlisted: Vec<(EffectKind, usize)>,
    /// The new TTLs, if several names have any. The operations that change nothing else are neither listed nor among `unlisted`.
    pub cache_times: Option<CacheTimeChanges>,
    pub music: MusicChange,
    /// The number of operations that this machine has not received.
    pub unknown: usize,
    /// The number of operations by other participants than the batch's author.
    pub foreign: usize,
}

/// The new TTLs of several names.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct CacheTimeChanges {
    pub names: usize,
    /// The shortest and the longest new TTL, in seconds.
    pub shortest: u32,
    pub longest: u32,
}

/// The kinds of operation, in the order in which a voter should read them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum EffectKind {
    Governance,
    Delegation,
    Wildcard,
    /// A name that stays, and leads elsewhere.
    Redirection,
    Removal,
    Replacement,
    Publication,
    Addition,
    /// The owner of a name that is added or removed with it.
    Ownership,
    /// Only TTLs change.
    CacheTime,
}

/// The effect of one operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum OperationEffect {
    Entry(EntryEffect),
    Link(SetLink),
    Roster(Box<RosterEffect>),
}

impl OperationSubject {
    /// `before` has the records that a change of an entry replaces.
    pub fn of(change: &operation::Change, before: Option<&RecordSets>) -> OperationSubject {
        match change {
            operation::Change::SetEntry(set) => {
                OperationSubject::from_record_sets(&set.owner, before, &set.sets)
            }
            operation::Change::SetLink(link) => OperationSubject::Link {
                owner: link.owner.clone(),
                page: link.page.first().copied(),
            },
            operation::Change::SetRoster(set) => {
                OperationSubject::Roster(Box::new(set.change.clone()))
            }
        }
    }

    pub fn of_entry(change: &EntryChange) -> OperationSubject {
        OperationSubject::from_record_sets(
            &change.owner,
            change.before.as_ref(),
            change.after.as_slice(),
        )
    }

    fn from_record_sets(
        owner: &Owner,
        before: Option<&RecordSets>,
        sets: &[RecordSet],
    ) -> OperationSubject {
        let new =
            sets.iter().filter(|new| before.is_some_and(|old| old.get(new.rtype) != Some(*new)));
        let old = before.into_iter().flat_map(|old| old.iter()).map(|old| old.rtype);
        OperationSubject::Entry {
            owner: owner.clone(),
            is_deletion: sets.is_empty(),
            set: new.map(|new| new.rtype).collect(),
            removed: old.filter(|old| sets.iter().all(|new| new.rtype != *old)).collect(),
        }
    }

    /// `None` for a change of participants or parameters.
    pub fn owner(&self) -> Option<&Owner> {
        match self {
            OperationSubject::Entry { owner, .. } | OperationSubject::Link { owner, .. } => {
                Some(owner)
            }
            OperationSubject::Roster(_) => None,
        }
    }
}

/// The records of one name before and after a change.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "RawEntryChange")]
pub struct EntryChange {
    pub owner: Owner,
    /// `None` if the log does not reach back so far.
    pub before: Option<RecordSets>,
    pub after: RecordSets,
}

#[derive(Deserialize)]
struct RawEntryChange {
    owner: Owner,
    before: Option<Vec<RecordSet>>,
    after: Vec<RecordSet>,
}

impl TryFrom<RawEntryChange> for EntryChange {
    type Error = EntryRefusal;

    fn try_from(raw: RawEntryChange) -> Result<EntryChange, EntryRefusal> {
        // The page's name only limits the length of the owner.
        let admit = |sets| RecordSets::admit(sets, &raw.owner, &Name::root());
        let before = raw.before.map(admit).transpose()?;
        let after = admit(raw.after)?;
        Ok(EntryChange { owner: raw.owner, before, after })
    }
}

impl EntryChange {
    /// The previous records, or none if they are unknown.
    pub fn known_before(&self) -> &RecordSets {
        static NONE: RecordSets = RecordSets::NONE;
        self.before.as_ref().unwrap_or(&NONE)
    }

    /// The types whose records differ, apart from their TTL.
    pub fn types_with_other_records(&self) -> Vec<RecordType> {
        let differs = |rtype: &RecordType| {
            let before = self.known_before().get(*rtype).map(|set| &set.rdata);
            before != self.after.get(*rtype).map(|set| &set.rdata)
        };
        self.changed_types().into_iter().filter(differs).collect()
    }

    /// The types whose records or TTL differ.
    pub fn changed_types(&self) -> BTreeSet<RecordType> {
        let before = self.known_before();
        let after = &self.after;
        let types = before.iter().chain(after.iter()).map(|set| set.rtype);
        types.filter(|rtype| before.get(*rtype) != after.get(*rtype)).collect()
    }
}

/// A change of records, with the pages and machines that the records refer to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EntryEffect {
    pub entry: EntryChange,
    /// The number of participants of the linked page, if that page is stored here.
    pub linked_participants: Option<usize>,
    /// The nodes of changed services, each with the participant for whom it hosts the page.
    pub hosts: Vec<(RawKey, RawKey)>,
    /// Whether the change gives a SERVICE record to a name that has lost one in its last sealed change.
    pub restores_service: bool,
}

/// A change of participants or rules (G4).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RosterEffect {
    pub change: RosterChange,
    /// Whether the founder gives up deciding alone (G14).
    pub ends_founding: bool,
    /// The previous power or rules, if the change replaces them and they are known.
    pub old_power: Option<u32>,
    pub old_parameters: Option<Parameters>,
    /// `None` after the operation has ended.
    pub outlook: Option<RosterForecast>,
}

/// The consequences of an open change of participants or rules.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RosterForecast {
    /// The number of open operations that have to take effect first.
    pub earlier: usize,
    /// The founder who still decides alone after this admission.
    pub founder: Option<RawKey>,
    /// The participant who gets a new power, and its share in basis points. `None` if all powers are equal.
    pub share: Option<(RawKey, u16)>,
    pub thresholds: ThresholdChanges,
    /// What a member who is to be removed would still hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lasting: Vec<super::grants::AccessGrant>,
    /// The names that end with her removal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ending: Vec<super::grants::AccessGrant>,
    /// Whether `lasting` leaves out a page that is too large to search.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_skipped_page: bool,
    /// Whether the addition waits for the nodes of earlier newcomers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_held_back: bool,
    /// What would remain after the removal of a delegate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub departure: Option<Box<super::seats::DepartureForecast>>,
    /// For a batch, the seconds from one of its changes to the next. Otherwise 0.
    pub seal_interval: u32,
    /// For a batch of removals that is too long to check name by name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_vanished: Option<ActiveRemovedMembers>,
}

/// The members whom a batch removes although they have not vanished.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ActiveRemovedMembers {
    /// The members who carry the most votes.
    pub named: Vec<PublicKey>,
    pub count: usize,
}

/// The threshold of each track before and after a change. `None` if it cannot be reached, or does not matter yet.
pub type ThresholdChanges = [Option<(VoteThreshold, VoteThreshold)>; 2];

/// The votes that a new proposal needs if the strongest participants vote, and if the weakest vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoteThreshold {
    pub least: usize,
    pub most: usize,
    pub participants: usize,
}

/// The records and files that one operation or petition changes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ChangeDiff {
    pub id: Id,
    pub entry: EntryChange,
    /// Whether the records that stay are listed too.
    pub lists_unchanged: bool,
    /// The page that grants the name away, if the change creates a link to a subpage (U1).
    pub grant: Option<PageContext>,
    pub site: Option<SiteChange>,
}

/// A proposed change of the site at a name (W1).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SiteChange {
    Removed,
    Published {
        files: u32,
        bytes: u64,
        changes: FileChanges,
        hosts: SiteExternalHosts,
        preview: Option<String>,
    },
}

/// The other hosts that this node has found in the files of a proposed site (W2).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SiteExternalHosts {
    /// The vote is over, or the list of files is unknown too.
    NotSearched,
    /// Some files have not arrived yet.
    Pending,
    Found(Box<ExternalHosts>),
}

/// The files that differ between two versions of a site, or why they are unknown.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum FileChanges {
    /// The first files, with their paths and sizes. If the old version cannot be read, every file counts as added.
    Known { totals: ChangeCounts, first: Vec<(ChangeKind, String, u64)>, is_old_unreadable: bool },
    /// Only a running daemon compares sites.
    NoDaemon,
    /// The response has too many sites to compare them all.
    TooManySites,
    /// The new version is invalid, or has not arrived.
    Unreadable(SiteError),
}

/// A line of a diff. It is displayed after `+`, `-`, `~` or a space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiffLine {
    /// `None` for an unchanged record and for a remark.
    pub kind: Option<ChangeKind>,
    pub text: String,
}
