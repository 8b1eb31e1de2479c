//! Starts the queue of updates, and connects the DNS and HTTP listeners with it (U2).

use std::{sync::Arc, time::Duration};

use anyhow::Context;
use djdns_base::time::Timestamp;
use djdns_node::Node;
use djdns_os::{clock, runtime::Spawner};

use super::{
    dns::UpdateService, http::DyndnsHandler, node::queue::UpdateQueue, store::SignatureTimeFile,
};

/// Starts the queue, and returns its interfaces for DNS and HTTP.
pub(crate) fn start_update_services(
    runtime: &Spawner,
    node: &Arc<Node>,
) -> anyhow::Result<(UpdateService, DyndnsHandler)> {
    let queue = UpdateQueue::start(runtime, node);
    let dns = UpdateService::new(queue.clone(), load_signature_times(node)?, clock::now);
    Ok((dns, DyndnsHandler::new(queue, clock::ticks)))
}

/// The times of the newest signed updates. Signatures up to these times count as replays (U3), so after a restart within
/// the second of an update this waits for the next second.
fn load_signature_times(node: &Node) -> anyhow::Result<SignatureTimeFile> {
    let times =
        SignatureTimeFile::open(node.store.disk.clone(), node.data_dir()).with_context(|| {
            format!("cannot open the file update-times in {}", node.data_dir().display())
        })?;
    let now = clock::milliseconds();
    if times.initial_marks().iter().any(|mark| mark.time == Timestamp(now / 1000)) {
        clock::pause(Duration::from_millis(1000 - now % 1000));
    }
    Ok(times)
}
