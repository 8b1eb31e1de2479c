//! Fetches the inputs and results of tasks that are too long for a message (A4).

use std::time::Duration;

use djdns_base::time::{Tick, Timestamp};
use djdns_node::Node;
use djdns_os::clock;
use djdns_page::rdata::Track;
use djdns_peers::{content::download::DownloadError, handle::PeersHandle};
use djdns_store::content::Pin;

use crate::{
    NodeContact, attachment::SealedContent, limits::TASK_FILE_PATIENCE, peers::dial_for_file,
};

/// Interval at which a fetch is looked at (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The pause between two attempts to connect to the node that has a file (choice).
const REDIAL_INTERVAL: Duration = Duration::from_secs(10);
/// The time before a task's deadline at which a stalled download fails, so that the reason arrives in time (choice).
const REPORT_MARGIN: Duration = Duration::from_secs(5);

/// Fetches encrypted content from the node of the agent that named it, or from any other node that has it.
///
/// `deadline` is the task's, if the download has one.
pub(super) fn fetch_attachment(
    node: &Node,
    peers: &PeersHandle,
    content: &SealedContent,
    from: Option<&NodeContact>,
    deadline: Option<Timestamp>,
    is_wanted: &dyn Fn() -> bool,
) -> Result<(), DownloadError> {
    let store = node.content().map_err(|failure| DownloadError::Stalled(failure.to_string()))?;
    if store.get(&content.content).is_some() {
        return Ok(());
    }
    // An interrupted task runs again as soon as the daemon starts.
    while peers.is_starting() {
        clock::pause(POLL_INTERVAL);
    }
    let peers = peers.get();
    let peers = peers.ok_or_else(|| DownloadError::Stalled("this node has no peers".to_owned()))?;

    let mut dialed_at: Option<Tick> = None;
    peers.start_or_join_download(&content_to_track(content), Pin::Task).wait_blocking(
        TASK_FILE_PATIENCE,
        &mut |_, idle| {
            let now = clock::monotonic_now();
            let is_due = dialed_at.is_none_or(|at| now.since(at).min(idle) > REDIAL_INTERVAL);
            if let Some(from) = from.filter(|_| is_due) {
                dialed_at = Some(now);
                dial_for_file(peers, from);
            }

            let left = deadline.map_or(Duration::MAX, |deadline| deadline.since(node.timestamp()));
            is_wanted() && !has_stalled(idle, left)
        },
    )
}

/// Whether a download fails that has received nothing for `idle`, with `left` until the task's deadline.
fn has_stalled(idle: Duration, left: Duration) -> bool {
    idle > TASK_FILE_PATIENCE || left <= REPORT_MARGIN && idle.as_secs() > left.as_secs()
}

fn content_to_track(content: &SealedContent) -> Track {
    Track {
        title: "a file of a task".to_owned(),
        content: content.content,
        size: content.size,
        media_type: "application/octet-stream".to_owned(),
        root: content.root,
        ..Track::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stalled_download_fails_before_the_deadline() {
        let check = |idle, left| has_stalled(Duration::from_secs(idle), Duration::from_secs(left));
        assert!(!check(120, 3600) && check(121, 3600));
        assert!(!check(20, 6) && check(20, 5));
        assert!(!check(0, 2) && check(2, 1), "a short deadline leaves some time for the download");
    }
}
