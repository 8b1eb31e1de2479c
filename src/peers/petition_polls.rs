//! Asks the hosts of pages about undecided petitions, so that a decision is known everywhere within seconds (G13).
//!
//! One request 32 covers all petitions to a page. Request 12 then fetches the outcomes that have changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::petition::Refusal;
use djdns_node::petitions::{outbox, polls, polls::PetitionPoll};
use djdns_os::runtime::spawn_blocking;
use djdns_page::entry::Rdata;
use djdns_sync::{
    limits::PETITION_HOSTS_MAX,
    message,
    message::{PetitionAnswer, PetitionStateRequest},
    outbox::Errand,
    petition_stages::{IDS_MAX, PetitionStage, RESPONSE_BYTES_MAX, StagesRequest, StagesResponse},
};
use tokio::time::timeout;

use super::{PeersContext, lock, petition_delivery::HostTasks};
use crate::limits::PETITION_ANSWER_PATIENCE;

/// The interval of the questions (choice: a person is waiting, and a question has about 70 bytes).
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// A requester without a connection to a host tries to connect in one of so many rounds (choice: twice a minute).
const ROUNDS_PER_CONNECT_ATTEMPT: u64 = 3;

/// For each host and page, a digest of the host's mark and of the received petitions that it was last asked about.
type LastPollDigests = Arc<Mutex<BTreeMap<(PublicKey, Id), Id>>>;

/// The objections that each host has got.
type DeliveredObjections = Arc<Mutex<BTreeSet<(PublicKey, Id)>>>;

impl PeersContext {
    /// Asks at intervals while any petition is undecided, and sleeps otherwise.
    pub(crate) async fn poll_petitions(self: Arc<Self>) {
        let mut tasks = HostTasks::new(PETITION_HOSTS_MAX);
        let marks = LastPollDigests::default();
        let delivered = DeliveredObjections::default();
        for round in 0..u64::MAX {
            let node = self.node.clone();
            let due = spawn_blocking(move || polls::list_due_polls(&node, node.timestamp())).await;
            let due = due.unwrap_or_default();
            lock(&marks).retain(|(host, page), _| {
                due.iter().any(|poll| poll.page.id() == *page && poll.hosts.contains(host))
            });
            let objections: BTreeSet<Id> =
                due.iter().flat_map(|poll| &poll.objections).map(Refusal::id).collect();
            lock(&delivered).retain(|(_, objection)| objections.contains(objection));
            if due.is_empty() {
                self.node.outboxes.undecided.notified().await;
                continue;
            }
            let mut by_host: BTreeMap<PublicKey, Vec<PetitionPoll>> = BTreeMap::new();
            let peers = self.connected_peers();
            let is_connected = |host: &PublicKey| peers.iter().any(|peer| peer.key == *host);
            for poll in &due {
                let connects = round.is_multiple_of(ROUNDS_PER_CONNECT_ATTEMPT)
                    && !poll.holders.iter().any(is_connected);
                for host in &poll.hosts {
                    if is_connected(host) || connects && poll.holders.contains(host) {
                        by_host.entry(*host).or_default().push(poll.clone());
                    }
                }
            }
            for (host, polls) in by_host {
                tasks.spawn_unless_running(
                    host,
                    self.clone().poll_host(host, polls, marks.clone(), delivered.clone()),
                );
            }
            let ending = async {
                loop {
                    tasks.wait_for_any_task().await;
                }
            };
            let _: Result<(), _> = timeout(POLL_INTERVAL, ending).await;
        }
    }

    async fn poll_host(
        self: Arc<Self>,
        host: PublicKey,
        polls: Vec<PetitionPoll>,
        marks: LastPollDigests,
        delivered: DeliveredObjections,
    ) {
        for poll in polls {
            let is_connected = self.connected_peers().iter().any(|peer| peer.key == host);
            if !is_connected {
                let node = self.node.clone();
                let page = poll.page.clone();
                let beacons = spawn_blocking(move || page.beacons(&node)).await;
                let beacon = beacons.into_iter().flatten().find(|beacon| beacon.key() == host);
                if !self.clone().try_connect_in_background(host, beacon).await {
                    return;
                }
            }
            self.send_objections(host, &poll.objections, &delivered).await;
            self.poll_page(host, &poll, &marks).await;
        }
    }

    /// Sends each objection once. A host that lacks the petition gets it again, because the petition may be on its way.
    async fn send_objections(
        &self,
        host: PublicKey,
        objections: &[Refusal],
        delivered: &DeliveredObjections,
    ) {
        let Some(network) = self.network() else { return };

        for objection in objections {
            if lock(delivered).contains(&(host, objection.id())) {
                continue;
            }

            let request = message::Request::Petition(Rdata(objection.bytes().into()));
            let bytes_max = request.answer_bytes_max();
            let response =
                network.ask(&host, request.encode(), bytes_max, PETITION_ANSWER_PATIENCE);
            let Ok(response) = response.await else { return };

            if !matches!(request.read_petition(&response), Ok(PetitionAnswer::Unknown(_))) {
                lock(delivered).insert((host, objection.id()));
            }
        }
    }

    /// `None` if the host does not respond. The next round asks it again.
    async fn poll_page(
        self: &Arc<Self>,
        host: PublicKey,
        poll: &PetitionPoll,
        marks: &LastPollDigests,
    ) -> Option<()> {
        let page = poll.page.id();
        let StagesResponse { mark, stages } =
            self.request_petition_stages(host, page, &poll.sent).await?;
        let node = self.node.clone();
        let stages: Vec<(Id, PetitionStage)> = poll.sent.iter().copied().zip(stages).collect();
        let changed =
            spawn_blocking(move || outbox::record_host_stages(&node, &page, &host, &stages)).await;
        self.request_petition_outcomes(host, page, changed.unwrap_or_default()).await;

        let ids = poll.received.iter().chain([&mark]);
        let digest = Id::hash(&ids.map(|id| &id.as_bytes()[..]).collect::<Vec<&[u8]>>());
        let is_known = lock(marks).get(&(host, page)) == Some(&digest);
        if is_known || poll.received.is_empty() {
            return Some(());
        }
        let stages = self.request_petition_stages(host, page, &poll.received).await?.stages;
        let decided = poll.received.iter().zip(stages);
        let decided =
            decided.filter(|(_, stage)| *stage == PetitionStage::Refused || stage.is_proposed());
        let decided: Vec<Id> = decided.map(|(id, _)| *id).collect();
        if self.request_petition_outcomes(host, page, decided).await {
            lock(marks).insert((host, page), digest);
        }
        Some(())
    }

    /// Sends one request even without petitions, for the host's mark.
    async fn request_petition_stages(
        &self,
        host: PublicKey,
        page: Id,
        petitions: &[Id],
    ) -> Option<StagesResponse> {
        let mut all = StagesResponse { mark: Id::ZERO, stages: Vec::new() };
        for first in (0..petitions.len().max(1)).step_by(IDS_MAX) {
            let some = petitions.iter().skip(first).take(IDS_MAX).copied().collect();
            let request = StagesRequest { page, petitions: some };
            let bytes = request.encode();
            let time_limit = PETITION_ANSWER_PATIENCE;
            let asked = self.ask_peer(&host, bytes, RESPONSE_BYTES_MAX, time_limit);
            let response = request.decode_response(&asked.await?)?;
            all.mark = response.mark;
            all.stages.extend(response.stages);
        }
        Some(all)
    }

    /// Sends request 12 for each petition. Returns whether the host could be reached throughout.
    async fn request_petition_outcomes(
        self: &Arc<Self>,
        host: PublicKey,
        page: Id,
        petitions: Vec<Id>,
    ) -> bool {
        let errand = |petition| {
            let request = message::Request::Fate(PetitionStateRequest { page, petition });
            Errand { page, petition, host, request }
        };
        let errands: Vec<Errand> = petitions.into_iter().map(errand).collect();
        self.send_petition_requests(errands).await
    }
}
