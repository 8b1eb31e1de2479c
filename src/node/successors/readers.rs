//! Collects what a reader knows about the successors of a page, for whole pages and for light copies (G17).

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_api::{failure::Failure, reader_news::DifferenceCounts};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::mutex::lock};
use djdns_governance::{
    Governance,
    attest::Attestation,
    statement::Statement,
    successors::{
        comparison::SuccessorComparison,
        readers::{
            LastPageSignatures, LocalContactState, MemberActivity, PeerSearchStage, SeatSignatures,
            SuccessorSupport,
        },
    },
};
use djdns_page::genesis::Genesis;
use djdns_sync::{
    endorsements,
    endorsements::{EndorsementReport, EndorsementsRequest},
    last_heard::LastSeenTable,
    light_copy::LightCopy,
};

use super::{SUCCESSORS_MAX, contents_fingerprint};
use crate::{Node, limits::LAST_SEEN_CONNECTED_TIME_MIN};

/// The light copies whose reports are kept (choice: a person trusts a few pages).
const REPORTS_MAX: usize = 16;
/// The comparisons that are remembered (choice: more than all successors that are fetched unasked).
const COMPARISONS_MAX: usize = 64;
/// How long a response counts as contact with a light copy's page (choice: two of the hourly requests).
const CONTACT_LIFETIME: Duration = Duration::from_hours(2);
/// How long a search for a light copy counts, and when it is repeated (choice: far less than the week of silence).
const SEARCH_LIFETIME: Duration = Duration::from_hours(24);
const SEARCH_REPEAT_INTERVAL: Duration = Duration::from_hours(12);

/// Kept in memory only. Nothing is locked after these locks.
#[derive(Default)]
pub(super) struct ReaderState {
    /// For each light copy whose page has a successor.
    reports: Mutex<BTreeMap<Id, Arc<EndorsementReport>>>,
    /// By the contents of both pages.
    differences: Mutex<BTreeMap<[Id; 2], DifferenceCounts>>,
}

impl Node {
    /// Who is still heard on a whole page.
    pub fn member_activity(&self, page: &Governance) -> MemberActivity {
        let id = page.page().id();
        let now = self.timestamp();
        let awake = self.clock_steady_for();
        let connected =
            self.lock_state().pages.get(&id).map(|held| held.sealing.connected_for(now));

        // By a clock that is ahead, all other nodes seem silent.
        let has_contact = awake.min(connected.unwrap_or_default()) >= LAST_SEEN_CONNECTED_TIME_MIN
            && self.clock_ahead_since().is_none();
        let listener = LocalContactState {
            contact: has_contact.then_some(now),
            search: PeerSearchStage::from_uptime(awake, self.has_listened_long_enough(&id)),
        };
        self.last_signatures(page).measure_activity(listener, now)
    }

    /// Who is still heard on the page of a light copy.
    pub fn light_copy_member_activity(
        &self,
        copy: &LightCopy,
        report: &EndorsementReport,
    ) -> MemberActivity {
        let now = self.timestamp();

        // One peer can withhold all attestations, and the other peers respond only to an unconditional request.
        let search = if report.was_searched_within(SEARCH_LIFETIME) {
            PeerSearchStage::from_uptime(self.clock_steady_for(), true)
        } else {
            PeerSearchStage::Begun
        };
        let contact = self.clock_ahead_since().is_none().then_some(report.received);
        let listener = LocalContactState { contact, search };

        let mut hearing = report.last_signatures(&copy.seal).measure_activity(listener, now);
        hearing.has_contact &= now.since(report.received) < CONTACT_LIFETIME;

        // A page without a seal is fresh without any attestation.
        let is_fresh = copy.seal.newest.height > 0 && now < copy.attested_until;
        if is_fresh { hearing.with_fresh_seal() } else { hearing }
    }

    /// A connection is no signature: an endorser's node stays connected after it has left the page.
    fn last_signatures(&self, page: &Governance) -> LastPageSignatures {
        let id = page.page().id();
        let now = self.now();
        let heard = self.last_seen_times(&id);
        let attestations = self.field(&id);

        let last_signed = |node: &PublicKey| {
            let recent = attestations.last_signed(node, now).map(|(time, _)| Timestamp(time));
            let stored = heard.as_ref().and_then(|heard| heard.last_seen(node));

            // Without any signature, a node is silent only since this machine has listened.
            let listened = heard.as_ref().map(LastSeenTable::listening_since);
            recent.max(stored).or(listened).unwrap_or(Timestamp(now))
        };
        let seat = |(key, power): (&PublicKey, u32)| {
            let presences = page.sealed_presence(key).into_iter().chain(page.presence(key));
            let presences = presences.filter_map(Statement::as_presence);
            SeatSignatures::new(power, presences, last_signed, |key| {
                page.presence(key)?.as_presence()
            })
            .with_ballot(page.last_voted(key))
        };

        LastPageSignatures {
            seats: page.page().roster().iter().map(seat).collect(),
            total_power: page.page().roster().total(),
            parameters: page.page().parameters().clone(),
            sealed: Timestamp(page.page().head().time),
        }
    }

    /// How a stored successor differs from the old page. Both pages are read only after one of them has changed.
    pub fn successor_differences(&self, old: &Governance, new: &Governance) -> DifferenceCounts {
        let known = &self.successors.readers.differences;
        let contents = [
            contents_fingerprint(old, &new.page().id()),
            contents_fingerprint(new, &old.page().id()),
        ];
        if let Some(differences) = lock(known).get(&contents) {
            return *differences;
        }

        let differences = DifferenceCounts::from(&SuccessorComparison::new(old, new, 0));
        let mut known = lock(known);
        if known.len() >= COMPARISONS_MAX {
            known.clear();
        }
        known.insert(contents, differences);
        differences
    }

    /// Responds to the request of a light copy. `None` if it is malformed.
    pub fn serve_endorsements(&self, request: &[u8]) -> Option<Vec<u8>> {
        let request = EndorsementsRequest::decode(request)?;
        let page = self.page(&request.page).filter(|page| !page.page().is_demonstration());
        let Some(page) = page else { return Some(endorsements::empty_response()) };

        let endorsed = page.endorsed_successors();
        let is_news = || {
            let now = self.timestamp();
            let listener =
                LocalContactState { contact: Some(now), search: PeerSearchStage::Complete };
            let hearing = self.last_signatures(&page).measure_activity(listener, now);
            endorsed
                .iter()
                .any(|new| hearing.classify_support(new.page, new.power) != SuccessorSupport::Few)
        };
        if !request.is_unconditional && (endorsed.is_empty() || !is_news()) {
            return Some(endorsements::empty_response());
        }

        let strongest = endorsed.iter().take(SUCCESSORS_MAX);
        let stored: Vec<Governance> =
            strongest.filter_map(|successor| self.page(&successor.page)).collect();
        let successors: Vec<&Genesis> =
            stored.iter().map(|successor| successor.page().genesis()).collect();
        Some(endorsements::build_response(
            &page,
            &self.last_attestations(&request.page),
            &successors,
        ))
    }

    fn last_attestations(&self, id: &Id) -> BTreeMap<PublicKey, Attestation> {
        let heard = self.last_seen_times(id);
        let recent = self.field(id);
        let stored = heard.iter().flat_map(LastSeenTable::attestations);

        let mut newest: BTreeMap<PublicKey, Attestation> = BTreeMap::new();
        for attestation in stored.chain(recent.attestations()) {
            let node = attestation.node();
            if newest.get(&node).is_none_or(|known| known.time() < attestation.time()) {
                newest.insert(node, attestation.clone());
            }
        }
        newest
    }

    /// The light copies that the user trusts for their names.
    pub fn anchored_light_copies(&self) -> Vec<Id> {
        let state = self.lock_state();
        let anchored = state.anchors.values().filter(|id| state.light.copies.contains_key(*id));
        anchored.copied().collect()
    }

    /// The request for a light copy. Once an endorsement is known, its withdrawal has to arrive too.
    pub fn endorsements_request(&self, page: Id) -> EndorsementsRequest {
        let report = self.endorsement_report(&page);
        EndorsementsRequest {
            page,
            is_unconditional: report
                .is_some_and(|report| !report.endorsed_successors(&page).is_empty()),
        }
    }

    /// Takes a peer's response for a light copy.
    pub fn on_endorsements_response(&self, id: &Id, response: &[u8]) {
        let Some(copy) = self.light_copy(id) else { return };
        let Some(mut report) =
            EndorsementReport::from_response(response, &copy.seal, self.timestamp())
        else {
            return;
        };
        let copies = self.light_copy_ids();
        let anchored = self.anchored_light_copies();

        let mut reports = lock(&self.successors.readers.reports);
        let earlier = reports.remove(id);
        report.merge(earlier.as_deref(), id, SUCCESSORS_MAX);

        // The pages that voters have looked at give way to the trusted pages.
        let is_full = reports.len() >= REPORTS_MAX;
        reports.retain(|page, _| copies.contains(page) && (!is_full || anchored.contains(page)));
        if reports.len() < REPORTS_MAX {
            reports.insert(*id, Arc::new(report));
        }
        drop(reports);

        self.change_counter.increment();
    }

    /// Whether a light copy knows an endorsement, and has to ask its peers for their attestations.
    pub fn needs_endorsement_search(&self, id: &Id) -> bool {
        self.endorsement_report(id).is_some_and(|report| {
            !report.was_searched_within(SEARCH_REPEAT_INTERVAL)
                && !report.endorsed_successors(id).is_empty()
        })
    }

    /// Notes that the peers of a light copy have responded, or have had the time for it.
    pub fn end_endorsement_search(&self, id: &Id) {
        let now = self.timestamp();
        if let Some(report) = lock(&self.successors.readers.reports).get_mut(id) {
            Arc::make_mut(report).searched = Some(now);
        }

        self.change_counter.increment();
    }

    /// What peers have reported about the successors of a light copy's page.
    pub fn endorsement_report(&self, id: &Id) -> Option<Arc<EndorsementReport>> {
        lock(&self.successors.readers.reports).get(id).cloned()
    }

    /// [`Node::is_successor_declined`] for a light copy.
    pub fn is_declined_for_light_copy(&self, old: &Id, new: &Id, power: u64, total: u64) -> bool {
        self.successor_decision(old).is_declined(new, power, total)
    }

    /// Trusts a stored successor of a light copy's page for its name.
    ///
    /// # Errors
    /// If the successor is missing, or the disk fails.
    pub fn switch_light_copy(&self, old: &LightCopy, new: &Genesis) -> Result<(), Failure> {
        let name = &new.raw().name;
        let is_interim = self.needs_interim_anchor(&old.name, name);
        self.join(name, &new.id())?;

        self.update_successor_decision(old.id(), |decision| {
            decision.switched_to = Some(new.id());
            decision.has_interim_anchor |= is_interim;
        })
    }
}
