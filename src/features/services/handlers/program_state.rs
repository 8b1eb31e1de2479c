//! Asks other machines whether the programs of their services run, and keeps the answers for some seconds (W4).

use std::{
    num::NonZeroUsize,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{id::Id, time::Tick, util::mutex::lock};
use djdns_daemon::handle::DaemonHandle;
use djdns_os::clock;
use djdns_page::name::Name;
use djdns_peers::PeersContext;
use lru::LruCache;
use tokio::{io::AsyncReadExt, time::timeout};

use crate::{
    CallerKind, ServiceTarget, limits::SERVICE_REQUEST_TIMEOUT, origins::StreamPurpose,
    peers::open_service, probe::ProgramState,
};

/// The age at which a state is asked for again, if a user looks at it (choice: a few updates of the console).
const STATE_LIFETIME: Duration = Duration::from_secs(10);
/// The services whose states are kept (choice: as many as a list has).
const STATES_MAX: NonZeroUsize = NonZeroUsize::new(1000).unwrap();

/// When a service was last asked about, and the last response.
type LastProbe = (Tick, Option<ProgramState>);

/// The last known states of other machines' services.
struct KnownStates(Arc<Mutex<LruCache<(Id, Name), LastProbe>>>);

impl Default for KnownStates {
    fn default() -> KnownStates {
        KnownStates(Arc::new(Mutex::new(LruCache::new(STATES_MAX))))
    }
}

/// The state of a service, as its machine has last said. An old state is asked for again, but this does not wait for it.
pub(super) fn last_known_state(
    daemon: &DaemonHandle,
    target: &ServiceTarget,
) -> Option<ProgramState> {
    let peers = daemon.peers()?.shared.clone();
    let states = daemon.extensions.get_or_default::<KnownStates>().0.clone();
    let (key, now) = ((target.page, target.name.clone()), clock::monotonic_now());

    let last = lock(&states).get(&key).copied();
    if last.is_none_or(|(asked, _)| now.since(asked) >= STATE_LIFETIME) {
        lock(&states).put(key.clone(), (now, last.and_then(|(_, state)| state)));
        let target = target.clone();
        daemon.runtime().spawn(async move {
            let state = fetch_state(&peers, target).await;
            lock(&states).put(key, (now, state));
        });
    }
    last?.1
}

async fn fetch_state(peers: &Arc<PeersContext>, target: ServiceTarget) -> Option<ProgramState> {
    let mut stream =
        open_service(peers, target, CallerKind::Participant, StreamPurpose::State).await.ok()?;
    let state = timeout(SERVICE_REQUEST_TIMEOUT, stream.read_u8()).await.ok()?.ok()?;
    [ProgramState::Running, ProgramState::NotListening, ProgramState::NotShared]
        .into_iter()
        .find(|known| *known as u8 == state)
}
