//! Finds the node of a shared service, and connects the streams of visitors to ports and URLs (W4).
//!
//! [`super::node`] decides who is admitted, and [`super::network`] carries the bytes.

pub(crate) mod connector;
pub(crate) mod trial;

use std::sync::Arc;

use djdns_api::features::services::{
    share::{Proxy, Share},
    visit::ServiceFault,
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_network::Peer;
use djdns_node::{Node, log::former_names};
use djdns_os::{
    clock, runtime,
    runtime::{AbortOnDropTask, spawn_blocking},
};
use djdns_page::name::Name;
use djdns_peers::PeersContext;
use djdns_sync::{Replica, limits::*};
use djdns_web::http::AsyncStream;
use futures_util::future::BoxFuture;
use tokio::{
    io::duplex,
    sync::{Semaphore, watch},
    time::timeout,
};

use self::{connector::ShareConnector, trial::ShareTrial};
use super::{
    CallerKind, ServiceError, ServiceTarget, StreamRefusal, StreamRequest, http,
    http::ProxiedApplication,
    limits::{
        SERVICE_BUFFER_BYTES, SERVICE_OPEN_TIMEOUT, SERVICE_PARTICIPANT_STREAMS_MAX,
        SERVICE_REQUEST_TIMEOUT, SERVICE_STRANGER_STREAMS_MAX,
    },
    network::{AdmittedConnection, ServiceHost, ServiceSocket, ServiceStream, calls},
    node::{AdmissionTable, VisitingNode, visits::LastVisits},
    origins::StreamPurpose,
    share::VisitorIdentity,
    visit::Visit,
};
use crate::{node::shared_services, probe::ProgramState};

/// Connects admitted streams to the shared ports and URLs of this machine. A clone shares the limits.
#[derive(Clone)]
pub(crate) struct LocalServiceHost {
    table: watch::Receiver<AdmissionTable>,
    visits: Arc<LastVisits>,
    participants: Arc<Semaphore>,
    strangers: Arc<Semaphore>,
    gateway_guests: Arc<Semaphore>,
    connector: ShareConnector,
    node: PublicKey,
}

impl LocalServiceHost {
    pub(crate) fn new(node: &Node) -> LocalServiceHost {
        LocalServiceHost {
            table: shared_services(node).subscribe(),
            visits: shared_services(node).visits.clone(),
            participants: Arc::new(Semaphore::new(SERVICE_PARTICIPANT_STREAMS_MAX)),
            strangers: Arc::new(Semaphore::new(SERVICE_STRANGER_STREAMS_MAX)),
            gateway_guests: Arc::new(Semaphore::new(SERVICE_STRANGER_STREAMS_MAX)),
            connector: ShareConnector::new(node),
            node: node.key(),
        }
    }

    /// Fails if a share's application skips its login, or is djdns itself. A program that has not been tried yet is tried first.
    async fn check_application(&self, share: &Share) -> Result<(), ServiceFault> {
        if share.is_unchecked {
            return Ok(());
        }

        let visits = self.visits.clone();
        let tried = share.clone();
        let visit = match spawn_blocking(move || visits.find_valid_trial(&tried)).await {
            Ok(Some(visit)) => visit,
            _ => {
                let connector = self.connector.clone();
                let trial = ShareTrial { connector, share: share.clone(), node: self.node };
                let visit = trial.run(&self.visits).await;
                self.visits.record_visit(share, visit.clone(), clock::monotonic_now());
                visit
            }
        };
        match visit {
            Visit::Fails(fault @ (ServiceFault::SkipsLogin | ServiceFault::OwnPort(_))) => {
                Err(fault)
            }
            _ => Ok(()),
        }
    }

    /// Admits a stream and connects it.
    pub(crate) async fn admit_and_connect(
        self,
        visitor: VisitingNode,
        request: StreamRequest,
    ) -> Result<AdmittedConnection, StreamRefusal> {
        let (share, is_participant) = {
            let table = self.table.borrow();
            let grant = table.admit_stream(visitor, &request)?;
            (grant.share.clone(), grant.is_participant)
        };
        let limit = match (is_participant, request.is_gateway) {
            (true, _) => &self.participants,
            (false, true) => &self.gateway_guests,
            (false, false) => &self.strangers,
        };
        let permit = limit.clone().try_acquire_owned().map_err(|_| StreamRefusal::Busy)?;
        self.visits.forget_trial_if_unreached(&share);
        match Box::pin(self.check_application(&share)).await {
            // The proxy of a URL checks each of its connections, and explains this fault.
            Err(ServiceFault::OwnPort(_)) if share.proxy.is_some() => {}
            checked => checked.map_err(|_| StreamRefusal::NotShared)?,
        }
        let socket = match share.proxy.clone() {
            Some(proxy) => {
                let (near, far) = duplex(SERVICE_BUFFER_BYTES);
                let node = visitor.key();
                let request = request.clone();
                let url = SharedUrlApplication {
                    host: self.clone(),
                    share: share.clone(),
                    proxy,
                    node,
                    request,
                };
                let _task = AbortOnDropTask(runtime::spawn(http::serve_stream(far, Arc::new(url))));
                ServiceSocket::Proxy { stream: near, _task }
            }
            None => {
                match timeout(SERVICE_REQUEST_TIMEOUT, self.connector.open_port(share.port)).await {
                    Ok(Ok(socket)) => ServiceSocket::Port(socket),
                    Ok(Err(ServiceFault::NotListening)) => return Err(StreamRefusal::NotListening),
                    Ok(Err(_)) => return Err(StreamRefusal::NotShared),
                    Err(_) => return Err(StreamRefusal::Busy),
                }
            }
        };
        let mut table = self.table;
        let revoked = Box::pin(async move {
            let _permit = permit;
            let holds = |table: &AdmissionTable| {
                let grant = table.admit_stream(visitor, &request);
                grant
                    .is_ok_and(|new| new.share.port == share.port && new.share.proxy == share.proxy)
            };
            drop(table.wait_for(|table| !holds(table)).await);
        });
        Ok(AdmittedConnection { socket, revoked })
    }
}

/// The application at a shared URL, for one stream.
struct SharedUrlApplication {
    host: LocalServiceHost,
    share: Share,
    proxy: Proxy,
    node: PublicKey,
    request: StreamRequest,
}

impl ProxiedApplication for SharedUrlApplication {
    fn name(&self) -> &Name {
        &self.share.name
    }

    fn proxy_options(&self) -> &Proxy {
        &self.proxy
    }

    fn visitor_identity(&self) -> VisitorIdentity {
        self.host.table.borrow().identify_visitor(self.node, &self.request)
    }

    fn public_hosts(&self) -> Vec<String> {
        let gateways = self.share.gateways.iter();
        let own = gateways.filter(|gateway| self.request.is_gateway && gateway.node == self.node);
        own.map(|gateway| gateway.host_for_name(&self.share.name)).collect()
    }

    fn connect(&self) -> BoxFuture<'_, Result<Box<dyn AsyncStream>, ServiceFault>> {
        Box::pin(async move {
            // A stream can outlast the program that it met first.
            self.host.check_application(&self.share).await?;
            let connected = self.host.connector.open_url(&self.proxy).await;
            let visits = &self.host.visits;
            match &connected {
                Ok(_) => visits.record_connected(&self.share),
                Err(fault) => visits.record_visit(
                    &self.share,
                    Visit::Fails(fault.clone()),
                    clock::monotonic_now(),
                ),
            }
            connected
        })
    }
}

impl ServiceHost for LocalServiceHost {
    fn is_participant(&self, node: &PublicKey) -> bool {
        self.table.borrow().is_participant(node)
    }

    fn allowed_origins(
        &self,
        visitor: PublicKey,
        request: &StreamRequest,
    ) -> Result<Vec<Name>, StreamRefusal> {
        self.table.borrow().allowed_origins(VisitingNode::Other(visitor), request)
    }

    fn probe(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<ProgramState, StreamRefusal>> {
        let share = self.table.borrow().share_to_probe(VisitingNode::Other(visitor), &request);
        let visits = self.visits.clone();
        Box::pin(async move {
            let Some(share) = share? else { return Ok(ProgramState::NotShared) };
            // The state of a URL is that of its last visit, which is repeated if it is old.
            visits.wanted.notify_one();
            match spawn_blocking(move || visits.is_listening(&share)).await {
                Ok(true) => Ok(ProgramState::Running),
                Ok(false) => Ok(ProgramState::NotListening),
                Err(_) => Err(StreamRefusal::Busy),
            }
        })
    }

    fn connect(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<AdmittedConnection, StreamRefusal>> {
        Box::pin(self.clone().admit_and_connect(VisitingNode::Other(visitor), request))
    }
}

/// Opens a stream to a service of another node. May be called on any runtime.
pub(crate) async fn open_service(
    peers: &Arc<PeersContext>,
    target: ServiceTarget,
    caller: CallerKind,
    purpose: StreamPurpose,
) -> Result<ServiceStream, ServiceError> {
    let shared = peers.clone();
    // A connection runs on the runtime that opens it.
    let opening = peers.runtime.spawn(async move {
        let network = shared.network().ok_or(ServiceError::PeersOff)?;
        refuse_former_member(shared.node.clone(), target.clone()).await?;
        let reach = |key| -> BoxFuture<'static, Option<Peer>> {
            Box::pin(connect_to_sharing_node(shared.clone(), key, target.page))
        };
        let opened = timeout(
            SERVICE_OPEN_TIMEOUT,
            calls::open_service(network, &target, caller, purpose, &reach),
        );
        opened.await.unwrap_or(Err(ServiceError::Unreachable))
    });
    // A visitor who has left must not take a stream.
    let mut opening = AbortOnDropTask(opening);
    (&mut opening.0).await.unwrap_or(Err(ServiceError::PeersOff))
}

/// Keeps a visit from the machine of a removed member, also before her name has ended.
async fn refuse_former_member(node: Arc<Node>, target: ServiceTarget) -> Result<(), ServiceError> {
    let machine = PublicKey::admit(target.node).map_err(|_| ServiceError::InvalidKey)?;
    let is_closed = move || {
        let Some(page) = node.page(&target.page) else { return false };
        let owner = target.name.relative_to(page.page().name());
        owner.is_ok_and(|owner| former_names::is_closed(&node, &page, &owner, &machine))
    };
    let is_closed = spawn_blocking(is_closed).await.map_err(|_| ServiceError::Busy)?;
    if is_closed { Err(ServiceError::FormerMember) } else { Ok(()) }
}

/// [`PeersContext::connect_by_key`] with the node's beacon in the page of its service.
async fn connect_to_sharing_node(
    peers: Arc<PeersContext>,
    key: PublicKey,
    page: Id,
) -> Option<Peer> {
    let network = peers.network()?;
    // A stranger's site can make a browser request many services, and must not use up the user's introductions.
    let kept = if network.is_own_node(&key) { 0 } else { INTRODUCTIONS_KEPT };

    let mut beacon = None;
    if network.peers().iter().all(|peer| peer.key != key) {
        let node = peers.node.clone();
        let beacons = spawn_blocking(move || Replica::beacons(&*node, &page)).await.ok()?;
        beacon = beacons.into_iter().find(|beacon| beacon.key() == key);
    }
    peers.connect_by_key(key, beacon, kept).await
}
