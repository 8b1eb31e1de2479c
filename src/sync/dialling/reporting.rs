//! Sends and receives reports, with the referrals in them (N19).

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{backoff::Backoff, sort::CompactSort},
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Beacon, PeerSource, limits::*};
use djdns_page::entry::Rdata;

use super::{
    policy::LocalPageRole,
    referrals::RecentReader,
    report::{NO_DISTANCE, Referral, SourceReport, SourceStatus},
    state::ReferralRequest,
};
use crate::{
    Output, book::NetworkGroup, engine::SyncEngine, limits::*, peer_manager::ConnectedPeer,
};

impl SyncEngine {
    /// Reports to each peer whose last report is outdated. `common` has the pages of each peer.
    pub(super) fn send_reports(&mut self, common: &BTreeMap<PublicKey, Vec<Id>>) {
        self.plan_referral_requests();

        let keys: Vec<PublicKey> = self.manager.peers.keys().copied().collect();
        for key in keys {
            if let Some(report) = self.due_report(&key, common.get(&key).map_or(&[], Vec::as_slice))
            {
                self.manager.push_output(Output::Report { peer: key, report: report.encode() });
            }
        }
    }

    fn due_report(&mut self, key: &PublicKey, common: &[Id]) -> Option<SourceReport> {
        let now = self.manager.now.tick();
        let status = self.source_status_for(self.manager.peers.get(key)?, common);
        let ties = &mut self.manager.peers.get_mut(key)?.ties;

        let wants_referrals = ties.referrals == ReferralRequest::Due;
        let refers = ties.owes_referrals && self.dialler.check_due_or_schedule(ties.refer_at, now);
        let is_news = ties.sent.as_ref() != Some(&status) || wants_referrals || refers;
        if !is_news || !self.dialler.check_due_or_schedule(ties.report_at, now) {
            return None;
        }

        ties.report_at = now + REPORT_PAUSE;
        ties.sent = Some(status.clone());
        // A repeated report may arrive on the next connection, so the numbers do not begin again there.
        let sequence = now.next().0;
        if wants_referrals {
            ties.referrals = ReferralRequest::Sent;
        }

        let mut referrals = Vec::new();
        if refers {
            ties.owes_referrals = false;
            ties.refer_at = now + REFERRAL_PAUSE;
            for (page, _) in ties.received.clone().unwrap_or_default().distances {
                referrals.extend(self.build_referral(page, key));
            }
        }
        Some(SourceReport { sequence, status, wants_referrals, referrals })
    }

    fn source_status_for(&self, peer: &ConnectedPeer, common: &[Id]) -> SourceStatus {
        let is_held =
            |id: &&Id| self.pages.get(id).is_some_and(|page| page.context.local.is_some());
        let requested =
            peer.ties.received.iter().flat_map(|status| &status.distances).map(|(id, _)| id);
        let requested = requested.filter(is_held).filter(|id| !common.contains(id));

        let mut distances = Vec::new();
        for id in common.iter().chain(requested).take(REPORTED_PAGES_MAX) {
            let distance = if self.manager.named.has_seat(id, &self.manager.me) {
                Some(0)
            } else {
                let page = self.pages.get(id).filter(|page| page.forwards_changes_at_once());
                page.and_then(|page| page.supply.distance)
            };
            distances.push((*id, distance.unwrap_or(NO_DISTANCE)));
        }
        distances.sort_compact();

        SourceStatus {
            is_reachable: self.dialler.facts.is_reachable,
            is_crowded: self.dialler.is_crowded || peer.ties.visitor_pause.is_some(),
            is_needed: peer.ties.is_needed,
            visit_pause: peer.ties.visitor_pause.map_or(0, |pause| pause.as_secs() as u32),
            distances,
        }
    }

    /// A reader asks each host and each full node once. While it lacks good sources, it asks again after growing pauses.
    fn plan_referral_requests(&mut self) {
        let now = self.manager.now.tick();
        let mut asked = Vec::new();
        for (id, page) in &mut self.pages {
            if page.context.lookup.is_some() || page.supply.role != LocalPageRole::Reader {
                continue;
            }

            let calls = &page.seat_calls;
            let is_complete =
                calls.recommended.len() >= RECOMMENDED_PEERS_PER_PAGE && calls.rotate_at > now;
            if is_complete && !page.supply.wants_referrals() {
                continue;
            }

            let mut hosts = Vec::new();
            let mut others = Vec::new();
            for key in page.context.peers.keys() {
                let Some(peer) =
                    self.manager.peers.get(key).filter(|peer| peer.ties.received.is_some())
                else {
                    continue;
                };
                let is_host = peer.named_by.is_some() && self.manager.named.has_seat(id, key);
                if (is_host || peer.ties.is_short_term_connection())
                    && peer.ties.referrals == ReferralRequest::Never
                {
                    asked.push(*key);
                }
                if is_host { hosts.push(*key) } else { others.push(*key) }
            }

            let calls = &mut page.seat_calls;
            let peers = if hosts.is_empty() { others } else { hosts };
            let is_wanted =
                page.supply.wants_referrals() || calls.hosts.is_empty() && !page.supply.has_host;
            if is_wanted
                && !peers.is_empty()
                && self.dialler.check_due_or_schedule(calls.referrals_at, now)
            {
                asked.push(peers[self.manager.random_index(peers.len())]);
                let pause = Backoff::new(REFERRALS_PAUSE_FIRST, REFERRALS_PAUSE_MAX)
                    .nth_delay(calls.referral_requests);
                calls.referrals_at = self.manager.jittered_deadline(pause);
                calls.referral_requests = calls.referral_requests.saturating_add(1);
            }
        }

        for key in asked {
            self.manager
                .peers
                .entry(key)
                .and_modify(|peer| peer.ties.referrals = ReferralRequest::Due);
        }
    }

    fn build_referral(&mut self, id: Id, requester: &PublicKey) -> Option<Referral> {
        let page = self.pages.get(&id).filter(|page| page.context.local.is_some())?;
        let is_reader = |beacon: &Beacon| {
            beacon.key() != *requester && !self.manager.named.has_seat(&id, &beacon.key())
        };

        let mut hosts = self.known_hosts(&id);
        hosts.retain(|beacon| beacon.key() != *requester);

        // A quiet page has no recent callers.
        let mut readers =
            self.dialler.recent_readers.beacons_for_page(&id, self.manager.now.tick());
        readers.retain(is_reader);
        let connected = page.context.peers.keys().filter_map(|key| self.manager.peers.get(key));
        let mut connected: Vec<Beacon> =
            connected.filter_map(reachable_beacon).filter(is_reader).collect();
        connected.retain(|beacon| readers.iter().all(|recent| recent.key() != beacon.key()));

        let mut readers = self.sample_beacons(readers, READERS_PER_REFERRAL);
        readers.extend(self.sample_beacons(connected, READERS_PER_REFERRAL - readers.len()));
        Some(Referral { page: id, hosts: self.sample_beacons(hosts, HOSTS_PER_REFERRAL), readers })
    }

    fn sample_beacons(&mut self, mut beacons: Vec<Beacon>, count: usize) -> Vec<Rdata> {
        let mut drawn = Vec::new();
        while drawn.len() < count && !beacons.is_empty() {
            let beacon = beacons.swap_remove(self.manager.random_index(beacons.len()));
            drawn.push(Rdata(beacon.bytes().into()));
        }
        drawn
    }

    /// The beacons of the nodes with seats on a page, as far as this node has them.
    pub(crate) fn known_hosts(&self, id: &Id) -> Vec<Beacon> {
        if let Some(page) = self.pages.get(id).filter(|page| page.light.has_light_copy()) {
            return page.seat_calls.hosts.clone();
        }

        let seating = self.manager.named.seating(id);
        let hosts = self.manager.book.nodes().filter(|(key, _)| seating.names(key));
        hosts.filter_map(|(_, known)| known.beacon.clone()).collect()
    }

    /// Takes the report of a peer.
    pub fn on_report(&mut self, key: &PublicKey, report: SourceReport) {
        let now = self.manager.now.tick();
        let SourceReport { sequence, status, wants_referrals, referrals } = report;
        let Some(peer) = self.manager.peers.get_mut(key) else { return };

        let is_news = peer.ties.received.as_ref() != Some(&status)
            || wants_referrals && !peer.ties.owes_referrals;
        peer.ties.owes_referrals |= wants_referrals;
        // Each beacon costs a signature check, so only requested referrals are read.
        let is_response = !referrals.is_empty() && peer.ties.referrals == ReferralRequest::Sent;
        if is_response {
            peer.ties.referrals = ReferralRequest::Answered;
        }

        if sequence > peer.ties.received_sequence {
            let served = status.distances.iter().filter(|(_, distance)| *distance != NO_DISTANCE);
            let pages: Vec<Id> = served.map(|(id, _)| *id).collect();
            let pause =
                Duration::from_secs(status.visit_pause.into()).min(REQUESTED_VISIT_PAUSE_MAX);
            let is_reachable = status.is_reachable;
            self.manager.book.record_peer_status(key, is_reachable, status.is_crowded);
            peer.ties.received_sequence = sequence;
            peer.ties.received = Some(status);

            if let Some(beacon) = reachable_beacon(peer).filter(|_| !pages.is_empty()) {
                let network = NetworkGroup::from_address(&peer.address);
                let reader =
                    RecentReader { beacon, network, pages, connected_at: peer.since.tick() };
                self.dialler.recent_readers.add(reader, now);
            }
            if !pause.is_zero() {
                self.pause_host_calls(key, pause);
            }
        }

        if is_response {
            referrals.iter().for_each(|referral| self.on_referral(key, referral));
        }
        if is_news {
            self.schedule_peer_review();
        }
    }

    fn on_referral(&mut self, by: &PublicKey, Referral { page: id, hosts, readers }: &Referral) {
        let Some(page) = self.pages.get(id).filter(|page| page.context.peers.contains_key(by))
        else {
            return;
        };
        let admit = |raw: &[Rdata]| {
            raw.iter().map(|bytes| Beacon::admit(&bytes.0)).collect::<Result<Vec<_>, _>>()
        };
        let (Ok(mut hosts), Ok(readers)) = (admit(hosts), admit(readers)) else {
            return self.manager.ban_for_false_data(by, "it forwarded an invalid beacon");
        };

        if !page.light.has_light_copy() {
            hosts.retain(|host| self.manager.named.has_seat(id, &host.key()));
            hosts.iter().for_each(|host| self.add_beacon_to_book(host, PeerSource::Exchange, None));
        }
        self.record_referral(id, by, hosts, readers);
    }
}

fn reachable_beacon(peer: &ConnectedPeer) -> Option<Beacon> {
    let is_reachable = peer.ties.received.as_ref()?.is_reachable
        && ConnectionPath::from_address(peer.address) == ConnectionPath::Udp;
    peer.beacon.clone().filter(|_| is_reachable)
}
