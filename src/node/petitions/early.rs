//! Requests to join a page that has not arrived yet (G13). They move to the page's outbox when it arrives.

use djdns_api::{failure::Failure, problem::StorageProblem};
use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_governance::petition::Petition;
use djdns_page::{codec, entry::Rdata};
use djdns_store::files;

use super::{inbox, outbox};
use crate::{Node, sentence};

/// The most requests that wait for their pages. A further request replaces the oldest (choice).
const WAITING_MAX: usize = 64;

/// Stores a request to join. It replaces an earlier request of its author to the same page.
pub fn store_join_request(node: &Node, bytes: &[u8]) -> Result<(), Failure> {
    let petition = Petition::admit(bytes).map_err(Failure::refused)?;
    if petition.joining().is_none() {
        return Err(Failure::refused("only a request to join can wait for its page"));
    }
    let _file = lock(&node.outboxes.early);
    let mut waiting = load_requests(node);
    let subject = |petition: &Petition| (petition.page(), petition.asking().author);
    waiting.retain(|other| subject(other) != subject(&petition));
    waiting.insert(0, petition);
    waiting.truncate(WAITING_MAX);
    save_requests(node, &waiting)?;
    node.outboxes.wake();
    Ok(())
}

/// Moves the requests whose pages have arrived to the outboxes. Returns whether there were any.
pub fn move_ready_to_outboxes(node: &Node, now: Timestamp) -> bool {
    let _file = lock(&node.outboxes.early);
    let (arrived, waiting): (Vec<_>, Vec<_>) =
        load_requests(node).into_iter().partition(|petition| node.page(&petition.page()).is_some());
    if arrived.is_empty() {
        return false;
    }
    for petition in &arrived {
        let queued = inbox::validate_petition(node, petition.bytes()).and_then(|(page, _)| {
            // The author may be that member, and has to be asked first.
            if let Some(name) = inbox::conflicting_member_name(&page, petition) {
                return Err(Failure::refused(format!("a member is called {name} too")));
            }
            outbox::send_to_other_hosts(node, petition, now)
        });
        if let Err(failure) = queued {
            node.add_problem(StorageProblem::JoinRequestNotSent {
                page: petition.page(),
                cause: failure.to_string(),
            });
        }
    }
    if let Err(failure) = save_requests(node, &waiting) {
        tracing::warn!(%failure, "cannot update the file of waiting requests to join");
    }
    true
}

/// The waiting requests, newest first.
fn load_requests(node: &Node) -> Vec<Petition> {
    let bytes = node.store.load(files::JOINS);
    let rows: Vec<Rdata> = codec::reader::from_slice(&bytes).unwrap_or_default();
    rows.iter().filter_map(|row| Petition::admit(&row.0).ok()).collect()
}

fn save_requests(node: &Node, waiting: &[Petition]) -> Result<(), Failure> {
    let rows: Vec<Rdata> = waiting.iter().map(|petition| Rdata(petition.bytes().into())).collect();
    let bytes = rmp_serde::to_vec(&rows).map_err(Failure::refused)?;
    node.store.save(files::JOINS, &bytes).map_err(sentence)
}
