//! Tries the shares of this machine: for a command, and in the daemon for the list of problems (W4).
//!
//! The daemon tries each share when it starts, and reports a failure as a problem until a later trial succeeds. A login (401) and a
//! missing front page (404) count as success.
//!
//! In JSON, a web application that was tried has the field `works`, and `problem` if that is false. A shared URL has the fields `url`,
//! `host`, `omits_forwarding` and `pin`, and its `port` is 0.

use std::{sync::Arc, thread};

use djdns_api::{
    failure::Failure,
    features::services::{share::Share, visit::ServiceFault},
};
use djdns_base::util::backoff::Backoff;
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::Api;
use djdns_node::Node;
use djdns_os::{clock, runtime::Spawner};
use futures_util::{StreamExt, stream};
use tokio::{runtime::Builder, time::sleep};

use crate::{
    api::ShareError,
    limits::{CONCURRENT_TRIALS_MAX, TRIAL_INTERVAL_AFTER_FAILURE, TRIAL_RETRY_PAUSE_MAX},
    node::shared_services,
    peers::{connector::ShareConnector, trial::ShareTrial},
    visit::Visit,
};

/// Tries a share, unless it is never tried.
pub(super) async fn try_share(
    node: &Node,
    connector: &ShareConnector,
    share: &Share,
) -> Option<Visit> {
    if share.is_unchecked {
        return None;
    }
    let trial = ShareTrial { connector: connector.clone(), share: share.clone(), node: node.key() };
    Some(trial.run(&shared_services(node).visits).await)
}

/// Tries shares, and notes the visits in the node.
pub(super) async fn try_shares(node: &Node, connector: &ShareConnector, shares: Vec<Share>) {
    let trial = |share: Share| async move {
        if let Some(visit) = try_share(node, connector, &share).await {
            shared_services(node).record_visit(&share, visit, clock::monotonic_now());
        }
    };
    let trials: Vec<_> = shares.into_iter().map(trial).collect();
    let mut running = stream::iter(trials).buffer_unordered(CONCURRENT_TRIALS_MAX);
    while running.next().await.is_some() {}
}

/// Tries each share at the daemon's start, and again when the list of problems is read. It repeats failed visits by itself, so
/// that a problem goes away once it is mended.
pub(crate) fn start_trial_task(runtime: &Spawner, node: &Arc<Node>, daemon: &Arc<DaemonHandle>) {
    let daemon = Arc::downgrade(daemon);
    let _ = shared_services(node).resolver.set(Box::new(move |view, begun, wanted| {
        match daemon.upgrade() {
            Some(daemon) => daemon.follow(view, begun, wanted),
            None => begun,
        }
    }));
    runtime.spawn(run_trial_loop(node.clone(), ShareConnector::new(node)));
}

async fn run_trial_loop(node: Arc<Node>, connector: ShareConnector) {
    let services = shared_services(&node);
    let mut pause = TRIAL_INTERVAL_AFTER_FAILURE;
    loop {
        let mut due = services.list();
        let now = clock::monotonic_now();
        due.retain(|share| services.visits.is_trial_due(share, now));
        try_shares(&node, &connector, due).await;
        let fails = |share: &Share| {
            services.visits.for_share(share).is_some_and(|visit| visit.fault().is_some())
        };
        let has_fault = services.list().iter().any(fails);
        pause = tokio::select! {
            () = services.visits.wanted.notified() => TRIAL_INTERVAL_AFTER_FAILURE,
            () = sleep(pause), if has_fault => Backoff::new(TRIAL_INTERVAL_AFTER_FAILURE, TRIAL_RETRY_PAUSE_MAX).next_delay(pause),
        };
    }
}

/// Checks where the URL of a share leads, and pins its server's key unless this machine trusts the certificate.
///
/// A URL that is shared already keeps its pin, so that repeating a command never accepts another key.
pub(super) async fn check_url_and_pin_key(
    node: &Node,
    connector: &ShareConnector,
    mut share: Share,
) -> Result<Share, ShareError> {
    let Some(mut proxy) = share.proxy.clone() else { return Ok(share) };
    match connector.check_url(&proxy.url).await {
        // The server may be off, and its name with it.
        Ok(()) | Err(ServiceFault::NoAddress) => {}
        Err(fault) => return Err(ShareError::Fault(Box::new(share), fault)),
    }
    if !proxy.url.is_tls || proxy.pin.is_some() {
        return Ok(share);
    }
    let earlier = shared_services(node).get(&share.name).and_then(|earlier| earlier.proxy);
    proxy.pin = match earlier.filter(|earlier| earlier.url == proxy.url) {
        Some(earlier) => earlier.pin,
        None => match connector.open_url(&proxy).await {
            Ok(_) => None,
            Err(ServiceFault::OtherKey(hash)) => Some(hash),
            Err(fault) => return Err(ShareError::NothingToPin(Box::new(share), fault)),
        },
    };
    share.proxy = Some(proxy);
    Ok(share)
}

/// Waits for work with sockets. Without a daemon it gets a thread, since the calling program may be inside a runtime.
pub(super) fn block_on<T: Send>(
    api: Api<'_>,
    work: impl Future<Output = T> + Send,
) -> Result<T, Failure> {
    if let Some(daemon) = api.daemon {
        return Ok(daemon.runtime().block_on(work));
    }
    let runtime = Builder::new_current_thread().enable_all().build().map_err(Failure::refused)?;
    let run = move || {
        let result = runtime.block_on(work);
        runtime.shutdown_background();
        result
    };
    thread::scope(|scope| {
        let running = thread::Builder::new().spawn_scoped(scope, run).map_err(Failure::refused)?;
        Ok(running.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}
