//! Finds who asked for proposed changes, in the ballots that cite requests, and checks that against the inbox (G13).

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use djdns_api::change::{ChangeTense, CitedRequests, EntryChange, RequestObjection, RequestOrigin};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance, Proposal,
    ballot::Choice,
    operation::{Change, Register, SetLink},
    owners::{
        OwnerRecord, nearest_owner_key, nearest_record, owned_name_for_record, plan::linked_page,
    },
    petition::{
        Petition,
        citation::RequestCitation,
        inbox::{Row, Verdict},
        request,
        request::{PARTS_MAX, PetitionGroup, RequestKey},
    },
    statement::Statement,
};
use djdns_node::{
    Node,
    petitions::{
        inbox,
        inbox::{objections, objections::PetitionObjection},
        zone_sender,
    },
};
use djdns_page::{entry::RecordSet, name::Owner};

use super::{ChangeDescriber, KnownOperation, requesters::RequestShare};
use crate::limits::{REVIEW_CITING_VOTERS_MAX, REVIEW_REQUESTS_MAX};

/// The whole requests for records in a page's inbox.
#[derive(Default)]
pub(super) struct InboxRequests {
    requests: HashMap<Id, PetitionGroup<Row>>,
    /// The requests for each name that are not refused, each with the operation that has taken it up.
    wanted: HashMap<Owner, Vec<(Id, Option<Id>)>>,
    /// The petitions of each author for each name, oldest first.
    by_name: HashMap<(RawKey, Owner), Vec<Petition>>,
    /// The refusals and withdrawals of proposed requests, also of requests to join.
    objections: Vec<PetitionObjection>,
    /// The author of the last granted zone file.
    job: Option<PublicKey>,
}

impl InboxRequests {
    /// An unreadable inbox verifies nothing. It is reported when it is opened.
    pub(super) fn read(node: &Node, page: &Governance) -> InboxRequests {
        let objections = objections::list_open(node, page, node.timestamp());
        let mut rows =
            inbox::list_rows(node, &page.page().id(), true, node.timestamp()).unwrap_or_default();
        rows.retain(|row| !row.petition.has_joining_form());
        rows.sort_compact_by_cached_key(|row| row.petition.asking().created);
        let job = zone_sender::last_granted_author(page, &rows);
        let mut held = InboxRequests { objections, job, ..InboxRequests::default() };
        for request in request::group_petitions(rows, |row| &row.petition) {
            if !request.is_whole {
                continue;
            }
            for Row { petition, verdict, .. } in &request.parts {
                let asking = petition.asking();
                held.wanted.entry(asking.owner.clone()).or_default().extend(match verdict {
                    None => Some((request.id, None)),
                    Some(Verdict::TakenUp(operation)) => Some((request.id, Some(*operation))),
                    Some(Verdict::Refused(_)) => None,
                });
                let name = (asking.author, asking.owner.clone());
                held.by_name.entry(name).or_default().push(petition.clone());
            }
            held.requests.insert(request.id, request);
        }
        held
    }

    /// Whether a request asks for this change, or brings it about as the record of an owner.
    fn requests_change(&self, request: &PetitionGroup<Row>, entry: &EntryChange) -> bool {
        let mut parts = request.parts.iter().map(|row| &row.petition);
        let recorded = owned_name_for_record(&entry.owner);
        let name = recorded.as_ref().unwrap_or(&entry.owner);
        let key = OwnerRecord::from_record_sets(entry.after.as_slice()).map(|record| record.key);
        parts.any(|part| {
            let asking = part.asking();
            match (owned_name_for_record(&asking.owner), &recorded) {
                // The owner gives the name up, or hands it over.
                (Some(top), _) if asking.sets.is_empty() => {
                    entry.after.is_empty() && is_at_or_below(name, &top)
                }
                (Some(top), Some(_)) if top == *name => {
                    key.is_some()
                        && key == OwnerRecord::from_record_sets(&asking.sets).map(|heir| heir.key)
                }
                (Some(top), Some(_)) => entry.after.is_empty() && is_at_or_below(name, &top),
                (Some(_), None) => false,
                (None, Some(_)) if entry.after.is_empty() => is_at_or_below(name, &asking.owner),
                (None, Some(_)) => {
                    key == Some(part.author()) && is_at_or_below(&asking.owner, name)
                }
                (None, None) => asking.owner == *name && self.petition_causes_change(part, entry),
            }
        })
    }

    /// Whether a petition makes this change, alone or with the adjacent petitions of its author for the name.
    fn petition_causes_change(&self, part: &Petition, entry: &EntryChange) -> bool {
        let all = self.by_name.get(&(part.asking().author, entry.owner.clone()));
        let (Some(all), Some(before)) = (all, &entry.before) else { return false };
        let at = all.iter().position(|other| other == part).unwrap_or_default();
        (at.saturating_sub(PARTS_MAX)..=at).any(|first| {
            let mut sets = before.as_slice().to_vec();
            all.iter().enumerate().take(at + PARTS_MAX).skip(first).any(|(n, petition)| {
                sets = apply_petition(petition, &sets);
                n >= at && sets == entry.after.as_slice()
            })
        })
    }
}

fn apply_petition(petition: &Petition, present: &[RecordSet]) -> Vec<RecordSet> {
    let asking = petition.asking();
    petition
        .message()
        .edit
        .map_or_else(|| asking.sets.clone(), |edit| edit.apply(&asking.sets, present))
}

fn is_at_or_below(name: &Owner, top: &Owner) -> bool {
    std::iter::successors(Some(name.clone()), Owner::parent).any(|above| above == *top)
}

/// The ballots on open operations that may cite a request: first the author's, then some of the other voters.
fn open_ballots<'a>(open: &[&'a Proposal]) -> Vec<&'a Statement> {
    let own = open.iter().filter_map(|proposal| proposal.vote_by(&proposal.statement().author()));
    let first = open.iter().take(REVIEW_REQUESTS_MAX);
    let others = first
        .flat_map(|proposal| proposal.cast().take(REVIEW_CITING_VOTERS_MAX).map(|(_, vote)| vote));
    own.chain(others)
        .filter(|cast| cast.choice == Choice::Approve)
        .map(|vote| &vote.ballot)
        .collect()
}

impl ChangeDescriber<'_> {
    fn inbox_requests(&self) -> &InboxRequests {
        self.held.get_or_init(|| InboxRequests::read(self.api.node, self.page))
    }

    /// The requests behind open or ended operations.
    pub(super) fn find_requests(&self, ids: &[Id], tense: ChangeTense) -> CitedRequests {
        let open: Vec<&Proposal> = ids.iter().filter_map(|id| self.page.proposal(id)).collect();
        let ended = self.read_citing_ballots(ids);

        let mut ballots = open_ballots(&open);
        ballots.extend(&ended);
        self.find_cited_requests(ids, &ballots, tense)
    }

    /// The requests behind operations. Of several ballots that cite one request, the first counts.
    pub(super) fn find_cited_requests(
        &self,
        ids: &[Id],
        ballots: &[&Statement],
        tense: ChangeTense,
    ) -> CitedRequests {
        let mut all = CitedRequests::default();
        let mut shares = Vec::new();
        let mut read = HashSet::new();
        let mut cited = HashSet::new();
        let mut members: Option<HashSet<&Id>> = None;
        for statement in ballots.iter().filter(|statement| read.insert(statement.id())) {
            let Some(ballot) = statement.as_ballot() else { continue };
            let Some(citation) = statement.reason().marks.citation else {
                continue;
            };
            if citation.by_rule && !all.by_rule.contains(&ballot.voter) {
                all.by_rule.push(ballot.voter);
            }
            if cited.insert(citation.request) {
                let members = members.get_or_insert_with(|| ids.iter().collect());
                let rows = ballot.rows.iter().map(|(id, _)| *id);
                let rows = rows.partition(|id| members.contains(id));
                shares.extend(self.describe_cited_request(
                    citation,
                    Some(statement.author()),
                    rows,
                    tense,
                ));
            }
        }
        // A proposal without a vote, or by version 0.3, cites nothing.
        let mut uncited: BTreeMap<Id, Vec<Id>> = BTreeMap::new();
        for id in ids.iter().filter(|_| cited.is_empty()) {
            let Some(Register::Entry(name)) = self.page.proposal(id).map(Proposal::register) else {
                continue;
            };
            let wanted = self.inbox_requests().wanted.get(&name).into_iter().flatten();
            for (request, _) in wanted.filter(|(_, taken_by)| taken_by.is_none_or(|by| by == *id)) {
                uncited.entry(*request).or_default().push(*id);
            }
        }
        for (request, ids) in uncited {
            let citation = RequestCitation::from_petition(
                &self.inbox_requests().requests[&request].parts[0].petition,
            );
            shares.extend(self.describe_cited_request(citation, None, (ids, Vec::new()), tense));
        }
        all.requesters = self.find_requesters(ids, &shares, tense);
        all.listed = shares.into_iter().map(|share| share.origin).collect();
        all.listed.sort_compact_by_cached_key(|request| {
            (request.from_owner != Some(false), request.names.first().cloned())
        });
        // A later request can take over an operation of the request that it replaces.
        all.listed.dedup_by(|first, other| {
            (first.requester, first.claimed_by) == (other.requester, other.claimed_by)
                && first.names == other.names
                && first.words == other.words
        });
        all.more = all.listed.len().saturating_sub(REVIEW_REQUESTS_MAX);
        all.listed.truncate(REVIEW_REQUESTS_MAX);
        if tense == ChangeTense::Wants {
            all.objections = self.find_request_objections(ids);
        }

        // A requester who has withdrawn no longer wants it.
        if all.objections.iter().any(|it| it.refused_by == it.requester) {
            all.requesters = None;
        }
        all
    }

    /// One objection for each refused or withdrawn request that these operations take up.
    fn find_request_objections(&self, ids: &[Id]) -> Vec<RequestObjection> {
        let mut listed = BTreeSet::new();
        let objections = self.inbox_requests().objections.iter().filter(|objection| {
            ids.contains(&objection.operation)
                && listed.insert(RequestKey::from_petition(&objection.petition))
        });

        let described = objections.map(|PetitionObjection { petition, refusal, .. }| {
            let owner = &petition.asking().owner;
            let name = owned_name_for_record(owner).unwrap_or_else(|| owner.clone());
            RequestObjection {
                requester: petition.author().raw(),
                name: (!petition.has_joining_form()).then_some(name),
                refused_by: refusal.author().raw(),
                reason: refusal.reason(),
            }
        });
        described.take(REVIEW_REQUESTS_MAX).collect()
    }

    /// The change of a link, if that is the only one of these operations.
    fn sole_link_change(&self, operations: &[Id]) -> Option<SetLink> {
        let [id] = operations else { return None };
        let KnownOperation::Other(statement) = self.find_operation(id) else { return None };

        match &statement.as_operation()?.change {
            Change::SetLink(link) => Some(link.clone()),
            _ => None,
        }
    }

    /// Whether a request asks for exactly this change of a link, and is newer than the owner's record.
    fn requests_link_change(&self, request: &PetitionGroup<Row>, link: &SetLink) -> bool {
        let [Row { petition, .. }] = &request.parts[..] else { return false };
        let asking = petition.asking();

        let is_asked = match link.page.first() {
            Some(page) => asking.owner == link.owner && linked_page(&asking.sets) == Some(*page),
            None => {
                let name =
                    owned_name_for_record(&asking.owner).unwrap_or_else(|| asking.owner.clone());
                asking.sets.is_empty() && name == link.owner
            }
        };
        let record = nearest_record(self.page, &link.owner);

        is_asked && record.is_none_or(|record| record.date.0 < asking.created)
    }

    /// `shown` are the described operations of a ballot, and `rest` its other operations.
    ///
    /// `None` if no voter cites the request, and it cannot be verified.
    fn describe_cited_request(
        &self,
        citation: RequestCitation,
        voter: Option<PublicKey>,
        (shown, rest): (Vec<Id>, Vec<Id>),
        tense: ChangeTense,
    ) -> Option<RequestShare> {
        let entries = |ids: &[Id]| -> Vec<EntryChange> {
            let found = ids.iter().map(|id| self.find_operation(id));
            found
                .filter_map(|entry| {
                    if let KnownOperation::Entry(entry) = entry { Some(entry) } else { None }
                })
                .collect()
        };
        let changes = entries(&shown);
        let requester = citation.requester;
        let name = |change: &EntryChange| {
            owned_name_for_record(&change.owner).unwrap_or_else(|| change.owner.clone())
        };
        let mut names: Vec<Owner> = changes.iter().map(name).collect();
        let link = self.sole_link_change(&shown);
        names.extend(link.iter().map(|link| link.owner.clone()));
        names.sort_compact_by_cached_key(|name| (name.label_count(), name.clone()));
        names.dedup();
        // The page overrules the voter, as long as it has the owners from before the change.
        let owners = || names.iter().filter_map(|name| nearest_owner_key(self.page, name));
        let from_owner = match citation.from_owner {
            cited if tense != ChangeTense::Wants => cited,
            _ if owners().any(|owner| owner != requester) => Some(false),
            cited => cited.filter(|is_owner| !is_owner || owners().next().is_some()),
        };
        let held = self.inbox_requests();
        let verified = held.requests.get(&citation.request).and_then(|request| {
            let first = &request.parts[0].petition;
            let is_newer_than_record = |entry: &EntryChange| {
                let record = OwnerRecord::from_record_sets(entry.known_before().as_slice());
                owned_name_for_record(&entry.owner).is_some()
                    && record.is_some_and(|record| {
                        record.key == requester && record.date.0 < first.asking().created
                    })
            };
            let fits_link =
                link.as_ref().is_some_and(|link| self.requests_link_change(request, link));
            let fits_entries = !changes.is_empty()
                && changes.len() == shown.len()
                && changes.iter().all(|entry| held.requests_change(request, entry))
                && (from_owner != Some(true)
                    || changes.iter().chain(&entries(&rest)).any(is_newer_than_record));
            let is_true = first.author() == requester && (fits_link || fits_entries);
            is_true.then(|| first.message())
        });
        let claimed_by = if verified.is_some() { None } else { Some(voter?.raw()) };
        let (words, is_zone_file) = match verified {
            Some(message) => (message.words, message.is_zone_file),
            None => (citation.words, citation.is_zone_file),
        };
        let zone_sender = (is_zone_file && tense == ChangeTense::Wants)
            .then(|| zone_sender::classify_sender(requester, held.job));
        let requester = requester.raw();
        let origin = RequestOrigin {
            requester,
            names,
            words,
            is_zone_file,
            from_owner,
            claimed_by,
            zone_sender,
        };
        Some(RequestShare { request: citation.request, origin, operations: shown })
    }
}
