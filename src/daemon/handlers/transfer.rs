//! Reports whether statements can leave this machine, and serves the export and import of trees and incremental bundles.

use crate::{
    api::{
        request::Failure,
        transfer::{PageTransferAnswer, PageTransferRequest},
        tree::PageStorageState,
    },
    daemon::handlers::Api,
    id::Id,
    node::{known_seals, links::scan_linked_pages, visit},
    page::entry::Rdata,
    peers::PeersService,
    sync::Replica as _,
};

/// The attestations of one page in a file (choice: they fit in one message).
const ATTESTATIONS_MAX: usize = 1024;

pub(super) fn handle(
    api: Api<'_>,
    request: PageTransferRequest,
) -> Result<PageTransferAnswer, Failure> {
    let node = api.node;
    Ok(match request {
        PageTransferRequest::CutOff => {
            PageTransferAnswer::CutOff(api.peers().and_then(PeersService::isolation_problem))
        }
        PageTransferRequest::HostAddresses => {
            PageTransferAnswer::HostAddresses(api.peers().map(PeersService::addresses_for_presence))
        }
        PageTransferRequest::IsUnsent(id) => {
            PageTransferAnswer::IsUnsent(has_unsent_statements(api, id))
        }
        PageTransferRequest::Branch(id) => {
            let mut links = Vec::new();
            for link in scan_linked_pages(&node.select(&id.to_string())?) {
                links.push((link.page, node.linked_page_storage(&link) == PageStorageState::Whole));
            }

            let mut attestations = Vec::new();
            for statement in node.field(&id).statements().keys().take(ATTESTATIONS_MAX) {
                attestations.extend(node.stored(&id, statement).map(|bytes| Rdata(bytes.into())));
            }
            PageTransferAnswer::Branch(links, attestations)
        }
        PageTransferRequest::UnprovedSubpages { parent, as_snapshots } => {
            let mut links = scan_linked_pages(&node.select(&parent.to_string())?);
            links.retain(|link| {
                !known_seals::export_proves_link(node, &parent, &link.page, as_snapshots)
            });
            PageTransferAnswer::UnprovedSubpages(links.into_iter().map(|link| link.name).collect())
        }
        PageTransferRequest::FollowsLink(id) => PageTransferAnswer::FollowsLink(
            node.is_history_decided_by_link(&node.lock_state(), &id),
        ),
        PageTransferRequest::NoteInTree(id) => {
            node.record_imported_with_tree(&id)?;
            PageTransferAnswer::Added
        }
        PageTransferRequest::AddAttestations(id, signed) => {
            // They are verified like a peer's attestations. Without them the page is only stale.
            node.admit(&id, &node.key(), signed.into_iter().map(|bytes| bytes.0.into()).collect());
            PageTransferAnswer::Added
        }
        PageTransferRequest::ExportIncrement(page, since) => {
            let (file, report) =
                visit::export_increment(node, node.select(&page)?.page().id(), since)?;
            PageTransferAnswer::Exported(Rdata(file.into()), Box::new(report))
        }
        PageTransferRequest::ImportIncrement(file) => {
            PageTransferAnswer::Imported(Box::new(visit::import_increment(node, &file.0)?))
        }
    })
}

/// Whether the new statements of a page wait on this machine, although it has other machines.
pub(super) fn has_unsent_statements(api: Api<'_>, id: Id) -> bool {
    let page = api.node.page(&id).filter(|page| !page.page().is_demonstration());
    let has_others = page.is_some_and(|page| page.seats().any(|(_, seat)| seat != api.node.key()));
    has_others && !api.peers().is_some_and(|peers| peers.has_responding_peer(id))
}
