//! Reports about peers, for `djdns peers`, `djdns status` and metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use djdns_api::{
    failure::Failure,
    peers::{NetworkStatus, PeerList, PeerSummary},
    problem::{PeerProblem, Problem, ProblemKind},
    report::{
        peers::{Alongside, Liar, Peer, PostponedSeal, SharedPage},
        running::PeerStats,
    },
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::message::message};
use djdns_governance::{history::has_expired, limits::SEAL_CLOCK_GAP_MAX};
use djdns_network::{Network, PeerLook};
use djdns_page::name::Name;
use djdns_sync::{
    Beside, HeldSeal, KnownNode, PeerReport, Progress, Stall, limits::NETWORK_SILENT,
};

use super::{EngineStatus, PeersService, lock};
use crate::limits::PEERS_LOOK_PATIENCE;

impl PeersService {
    /// Up to `count` known peers whose key matches. Empty if the sync engine is busy for long.
    pub fn known(&self, count: usize, is_meant: impl Fn(&PublicKey) -> bool) -> Vec<PublicKey> {
        let keys: Option<Vec<PublicKey>> =
            self.shared.query_engine(PEERS_LOOK_PATIENCE, |engine| {
                engine.book().nodes().map(|(key, _)| *key).collect()
            });
        keys.into_iter().flatten().filter(is_meant).take(count).collect()
    }

    /// The known addresses of a peer.
    pub(super) fn known_addresses(&self, key: &PublicKey) -> Vec<SocketAddr> {
        let key = *key;
        let known = self.shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            engine.book().get(&key).map(KnownNode::addresses)
        });
        known.flatten().unwrap_or_default()
    }

    /// Whether a peer is connected. True for this node's own key.
    pub fn is_connected(&self, key: &PublicKey) -> bool {
        *key == self.shared.node.key()
            || self.shared.connected_peers().iter().any(|look| look.key == *key)
    }

    /// When a peer was last connected, if that is known.
    pub fn met(&self, key: &PublicKey) -> Option<Timestamp> {
        self.all_met().remove(key)
    }

    /// When each node was last connected, as far as that is known.
    pub fn all_met(&self) -> BTreeMap<PublicKey, Timestamp> {
        // The engine notes when a connection began, also in earlier runs.
        let begun = self.shared.query_engine(PEERS_LOOK_PATIENCE, |engine| {
            let met = engine.book().nodes().filter(|(_, known)| known.met > 0);
            met.map(|(key, known)| (*key, Timestamp(known.met))).collect::<Vec<_>>()
        });
        let mut met: BTreeMap<PublicKey, Timestamp> = begun.into_iter().flatten().collect();
        for (key, ended) in lock(&self.shared.partings).iter() {
            let last = met.entry(key).or_default();
            *last = ended.max(*last);
        }
        let now = self.shared.node.timestamp();
        // Such a time was noted while the clock was ahead.
        met.retain(|_, time| *time <= now);
        met.extend(self.shared.connected_peers().iter().map(|look| (look.key, now)));
        met
    }

    /// When the last connection with a node ended, if that was since the start.
    pub fn disconnected_at(&self, node: &PublicKey) -> Option<Timestamp> {
        lock(&self.shared.partings).last_disconnect(node)
    }

    /// When a call of a node for a service, an agent, a request or a download last failed.
    pub fn dial_failed_at(&self, node: &PublicKey) -> Option<Timestamp> {
        lock(&self.shared.failed_calls).last_disconnect(node)
    }

    /// The report of `djdns peers`.
    ///
    /// # Errors
    /// When the sync engine is busy for long.
    pub fn peers(&self) -> Result<PeerList, Failure> {
        let shared = &self.shared;
        let looked = shared.query_engine(PEERS_LOOK_PATIENCE, |engine| {
            let liars = engine.book().liars();
            let liars = liars.map(|(key, lie)| Liar {
                key: *key,
                what: lie.what.clone(),
                when: Timestamp(lie.at),
            });
            (engine.peers(), engine.book().len(), liars.collect::<Vec<Liar>>())
        });
        let Some((reports, known, liars)) = looked else {
            return Err(Failure::unreachable(
                message!("this node is busy syncing pages")
                    .step("Try again in a moment")
                    .joined(". "),
            ));
        };
        let connected = self.shared.connected_peers();
        let peers: Vec<Peer> = connected
            .iter()
            .map(|look| self.build_peer_entry(look, find_peer_report(&reports, &look.key)))
            .collect();
        let known = known.saturating_sub(reports.len());
        let mut problems = self.connection_problems(&reports);
        problems.extend(self.is_ipv6_only_without_peers().then(|| PeerProblem::NoIpv4.into()));
        problems.extend(shared.node.double_vote_problems());
        let beacon = shared.own_beacon().map(|beacon| beacon.short().to_string());
        let node = shared.node.key();
        let network = self.network_state();
        Ok(PeerList { node, beacon, network, peers, known, liars, problems })
    }

    /// How other nodes find and reach this node. Does not wait for the sync engine.
    pub fn network_state(&self) -> NetworkStatus {
        let shared = &self.shared;
        let is_on_lan = lock(&self.shared.discovery).is_some();
        NetworkStatus {
            listening: shared.network().map_or_default(Network::addresses),
            is_on_lan,
            router: shared.router_report(),
            dht: shared.dht.report(),
            reachability: shared.reachability(),
        }
    }

    /// The number of connected peers and their traffic. Does not wait for the sync engine.
    pub fn stats(&self) -> PeerStats {
        let connected = self.shared.connected_peers();
        PeerStats {
            connected: connected.len() as u64,
            bytes_in: connected.iter().map(|look| look.bytes_in).sum(),
            bytes_out: connected.iter().map(|look| look.bytes_out).sum(),
        }
    }

    /// The bytes that were received from and sent to peers since the start, including connections that have ended.
    pub fn traffic_bytes(&self) -> (u64, u64) {
        self.shared.network().map_or_default(Network::traffic_bytes)
    }

    /// The part of `djdns status` about peers, and their problems.
    pub fn summary(&self) -> (PeerSummary, Vec<Problem>) {
        let facts = self.shared.engine_status();
        let reports = self.shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers());
        let mut problems = self.connection_problems(&reports.unwrap_or_default());
        // A missing page has a problem of its own.
        let view = self.shared.view.load();
        let name = |page: &Id| Some(view.page(page)?.meta().name.clone());
        problems.extend(facts.stuck.iter().filter_map(|(page, why)| {
            let kind = ProblemKind::PageNotInSync { page: name(page)?, cause: why.fact.clone() };
            Some(Problem::new(kind).with_parts_of(why))
        }));
        let beside = self.alongside();
        let postponed =
            beside.iter().filter_map(|(page, comparison)| Some((page, comparison.postponed?)));
        let node = &self.shared.node;
        let is_renewed = |id: &Id| {
            node.page(id).and_then(|old| node.page_role(old.page()).successor()).is_some()
        };
        let postponed = postponed.filter(|(page, _)| !is_renewed(page));
        let now = node.now();
        problems.extend(
            postponed
                .filter_map(|(page, seal)| Some(postponed_seal_problem(name(page)?, &seal, now))),
        );
        let followed = beside.values().filter(|comparison| comparison.peers > 0);
        let pages = followed.clone().count();
        let connected = self.shared.connected_peers().len();
        let pages_in_step = followed.filter(|comparison| comparison.in_step).count();
        (PeerSummary { network: self.network_state(), connected, pages, pages_in_step }, problems)
    }

    /// The problems that concern no single page.
    fn connection_problems(&self, reports: &[PeerReport]) -> Vec<Problem> {
        let shared = &self.shared;
        let facts = self.shared.engine_status();
        let reaching = shared
            .duplicate_key_warnings()
            .into_iter()
            .chain(shared.symmetric_nat_warning(reports))
            .chain(shared.connectivity_problems());
        let clock = clock_problem(&facts);
        let finding = facts
            .problems
            .into_iter()
            .chain(shared.public_address_failure())
            .chain(shared.web.problem());
        reaching.map(Problem::from).chain(clock).chain(finding.map(Problem::from)).collect()
    }

    /// The state of each page compared with that of its peers.
    pub fn alongside(&self) -> BTreeMap<Id, Alongside> {
        let pages: Vec<Id> = self.shared.view.load().pages().map(|page| page.meta().id).collect();
        let looked = self.shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            let progress = pages.into_iter().map(|page| (page, engine.progress(&page)));
            progress.filter_map(|(page, progress)| Some((page, progress?))).collect::<Vec<_>>()
        });
        let looked = looked.into_iter().flatten();
        let unheard = self.silent_peers();
        looked
            .map(|(page, progress)| (page, compare_page_with_peers(&progress, &unheard)))
            .collect()
    }

    /// The pages that do not catch up with a node that has a seat.
    pub fn stalled_pages(&self) -> Vec<(Id, Stall)> {
        self.shared
            .query_engine(PEERS_LOOK_PATIENCE, |engine| engine.stalled_pages())
            .unwrap_or_default()
    }

    /// Whether the clocks of the connected peers are more than a day ahead of this machine's clock. `None` without peers.
    pub fn is_clock_far_behind(&self) -> Option<bool> {
        let reports = self.shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers())?;
        let offsets: Vec<i64> = reports.iter().filter_map(|peer| peer.clock_off).collect();

        let gap = SEAL_CLOCK_GAP_MAX.as_secs() as i64;
        let ahead = offsets.iter().filter(|seconds| **seconds > gap).count();
        (!offsets.is_empty()).then_some(2 * ahead > offsets.len())
    }

    /// Whether a connected node keeps a page in sync with this node.
    pub fn syncs_with(&self, page: &Id, node: PublicKey) -> bool {
        let page = *page;
        let found = self.shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            let mut peers = engine.progress(&page).into_iter().flat_map(|progress| progress.peers);
            peers.any(|peer| peer.key == node && !peer.is_silent && !peer.is_elsewhere)
        });
        found.unwrap_or(false)
    }

    /// The newest seal of a page, if its date lies ahead and it is held back (T7).
    pub fn postponed(&self, page: &Id) -> Option<PostponedSeal> {
        compare_page_with_peers(&self.progress(page)?, &BTreeSet::new()).postponed
    }

    /// Connected peers that have sent nothing for long.
    fn silent_peers(&self) -> BTreeSet<PublicKey> {
        let silent =
            self.shared.connected_peers().into_iter().filter(|look| look.silent >= NETWORK_SILENT);
        silent.map(|look| look.key).collect()
    }

    fn build_peer_entry(&self, look: &PeerLook, report: Option<&PeerReport>) -> Peer {
        let pages = report.map_or_default(|report| report.pages.as_slice());
        let view = self.shared.view.load();
        let shared_page =
            |id: &Id| Some(SharedPage { page: view.page(id)?.meta().name.clone(), page_id: *id });
        Peer {
            key: look.key,
            address: look.address,
            outbound: look.outbound,
            found: report.map(|report| report.how),
            program: report.map_or_else(String::new, |report| report.program.clone()),
            round_trip_seconds: look.round_trip.as_secs_f64(),
            silent_seconds: silent_seconds(look.silent, report.and_then(|report| report.owes)),
            connected_seconds: look.connected.as_secs(),
            bytes_in: look.bytes_in,
            bytes_out: look.bytes_out,
            pages: pages.iter().filter_map(shared_page).collect(),
            credit: report.map_or(0, |report| report.credit),
            faults: report.map_or_else(Vec::new, |report| report.faults.clone()),
            clock_off_seconds: report.and_then(|report| report.clock_off),
        }
    }
}

fn find_peer_report<'r>(reports: &'r [PeerReport], key: &PublicKey) -> Option<&'r PeerReport> {
    reports.iter().find(|report| report.key == *key)
}

/// How long a peer has been silent, in seconds: since its last message, or since an answer was due
/// in milliseconds.
fn silent_seconds(unheard: Duration, owes: Option<u64>) -> Option<u64> {
    let unheard = (unheard >= NETWORK_SILENT).then_some(unheard.as_secs());
    let owes = owes.map(|millis| millis.div_ceil(1000));
    unheard.into_iter().chain(owes).max()
}

/// Compares a page with those of its peers. The state of silent peers is unknown.
fn compare_page_with_peers(progress: &Progress, unheard: &BTreeSet<PublicKey>) -> Alongside {
    let is_silent = |peer: &&Beside| peer.is_silent || unheard.contains(&peer.key);
    let (silent, others): (Vec<&Beside>, Vec<&Beside>) = progress.peers.iter().partition(is_silent);
    // A peer with another history cannot be synced with.
    let (elsewhere, others): (Vec<&Beside>, Vec<&Beside>) =
        others.into_iter().partition(|peer| peer.is_elsewhere);
    let is_matched = !others.is_empty() && others.iter().all(|peer| peer.is_matched);
    let is_left_out = !silent.is_empty() || !elsewhere.is_empty();
    let is_alone = others.is_empty() && !elsewhere.is_empty();
    Alongside {
        peers: progress.peers.len(),
        silent: silent.len(),
        elsewhere: elsewhere.len(),
        in_step: progress.is_in_step && !is_alone || is_matched && is_left_out,
        best_height: others.iter().map(|peer| peer.height).max(),
        lacking: progress.lacking,
        fetched_thousandths: progress.is_snapshot.then_some(progress.fetched_thousandths),
        postponed: progress.postponed.map(|HeldSeal { height, time, is_here }| PostponedSeal {
            height,
            time: Timestamp(time),
            here: is_here,
        }),
    }
}

fn postponed_seal_problem(page: Name, seal: &PostponedSeal, now: u64) -> Problem {
    // From 30 days on, statements made before the seal have expired where it counts (T7, G10).
    let sealed = seal.time;
    let is_here = seal.here;
    let votes_expire = has_expired(now, sealed.0);
    Problem::new(ProblemKind::SealPostponed { page, sealed, is_here, votes_expire })
}

/// The problem if this clock differs from the clocks of most peers.
fn clock_problem(facts: &EngineStatus) -> Option<Problem> {
    let seconds = facts.clock_off?;
    let by = Duration::from_secs(seconds.unsigned_abs());
    let is_behind = seconds > 0;
    Some(Problem::new(ProblemKind::ClockDiffers { by, is_behind }))
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::limits::OPERATION_LIFE;

    use super::*;

    #[test]
    fn silent_peers_do_not_count_against_sync() {
        let key = |n: u8| SecretKey::from_seed(&[n; 32]).public();
        let peer = |n, height| Beside {
            key: key(n),
            height,
            is_matched: height <= 7 && n != 5,
            is_elsewhere: n == 5,
            is_silent: n == 9,
        };
        let check = |peers: &[(u8, u64)], silent, in_step, best| {
            let progress = Progress {
                height: Some(7),
                peers: peers.iter().map(|(n, height)| peer(*n, *height)).collect(),
                is_in_step: peers.iter().all(|(n, _)| *n == 5),
                is_snapshot: false,
                fetched_bytes: 0,
                fetched_thousandths: 0,
                lacking: 0,
                postponed: None,
            };
            let said = compare_page_with_peers(&progress, &[key(8)].into());
            assert_eq!((said.peers, said.silent), (peers.len(), silent));
            assert_eq!((said.in_step, said.best_height), (in_step, best), "{peers:?}");
        };
        check(&[(1, 7), (9, 8)], 1, true, Some(7));
        check(&[(1, 7), (8, 8)], 1, true, Some(7));
        check(&[(1, 8), (9, 9)], 1, false, Some(8));
        check(&[(8, 8), (9, 7)], 2, false, None);
        check(&[(1, 7), (2, 7)], 0, false, Some(7));
        check(&[(1, 7), (5, 6)], 0, true, Some(7));
        check(&[(1, 8), (5, 6)], 0, false, Some(8));
        check(&[(5, 6)], 0, false, None);
        check(&[(5, 6), (9, 7)], 1, false, None);
    }

    #[test]
    fn a_peer_without_messages_or_answers_is_silent() {
        let check = |unheard, owes, expect| {
            assert_eq!(silent_seconds(Duration::from_secs(unheard), owes), expect);
        };
        check(0, None, None);
        check(7, None, None);
        check(8, None, Some(8));
        check(1, Some(1200), Some(2));
        check(9, Some(1200), Some(9));
    }

    #[test]
    fn a_seal_dated_ahead_is_explained() {
        let said_of = |here, ahead| {
            let seal = PostponedSeal { height: 13, time: Timestamp(1_795_742_520), here };
            postponed_seal_problem(Name::parse("club").unwrap(), &seal, seal.time.0 - ahead)
                .to_string()
        };
        let said = |here| said_of(here, OPERATION_LIFE.as_secs() - 1);
        assert_eq!(
            said(false),
            "club is behind: its newest final state, dated 2026-11-27T01:22:00Z, is accepted \
             here only at that time\nProposals and votes are exchanged meanwhile"
        );
        assert_eq!(
            said(true),
            "club is ahead of its peers: they accept its newest final state, dated \
             2026-11-27T01:22:00Z, only at that time\nProposals and votes are exchanged meanwhile"
        );
        for here in [false, true] {
            let said = said_of(here, OPERATION_LIFE.as_secs());
            assert!(said.contains("have expired on the other"), "{said}");
            assert!(!said.contains("meanwhile"), "{said}");
        }
    }

    #[test]
    fn a_wrong_clock_is_reported_with_its_direction() {
        let said = |seconds| {
            clock_problem(&EngineStatus { clock_off: Some(seconds), ..EngineStatus::default() })
                .map(|problem| problem.to_string())
        };
        assert!(said(7200).unwrap().contains("behind most peers' clocks"));
        assert!(said(-7200).unwrap().contains("ahead of most peers' clocks"));
        assert!(clock_problem(&EngineStatus::default()).is_none());
    }
}
