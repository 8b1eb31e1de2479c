//! Reports whether statements can leave this machine, and serves the export and import of trees and incremental bundles.

use djdns_api::{control::calls::transfer as calls, tree::PageStorageState};
use djdns_base::id::Id;
use djdns_node::petitions::hosts::other_hosts;
use djdns_node::{known_seals, links::scan_linked_pages, visit};
use djdns_page::entry::Rdata;
use djdns_peers::PeersService;
use djdns_sync::Replica as _;

use super::registry::Handlers;
use crate::Api;

/// The attestations of one page in a file (choice: they fit in one message).
const ATTESTATIONS_MAX: usize = 1024;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::FindIsolation| {
        Ok(cx.api.peers().and_then(PeersService::isolation_problem))
    });
    handlers.add(|cx, calls::ListHostAddresses| {
        Ok(cx.api.peers().map(PeersService::addresses_for_presence))
    });
    handlers.add(|cx, calls::IsUnsent { page }| Ok(has_unsent_statements(cx.api, page)));
    handlers.add(|cx, calls::ReadBranch { page }| {
        let mut links = Vec::new();
        for link in scan_linked_pages(&cx.node.select(&page.to_string())?) {
            links.push((link.page, cx.node.linked_page_storage(&link) == PageStorageState::Whole));
        }

        let mut attestations = Vec::new();
        for statement in cx.node.field(&page).statements().keys().take(ATTESTATIONS_MAX) {
            attestations.extend(cx.node.stored(&page, statement).map(|bytes| Rdata(bytes.into())));
        }
        Ok((links, attestations))
    });
    handlers.add(|cx, calls::ListUnprovedSubpages { parent, as_snapshots }| {
        let mut links = scan_linked_pages(&cx.node.select(&parent.to_string())?);
        links.retain(|link| {
            !known_seals::export_proves_link(cx.node, &parent, &link.page, as_snapshots)
        });
        Ok(links.into_iter().map(|link| link.name).collect())
    });
    handlers.add(|cx, calls::IsDecidedByLink { page }| {
        Ok(cx.node.is_history_decided_by_link(&cx.node.lock_state(), &page))
    });
    handlers
        .add(|cx, calls::MarkImportedWithTree { page }| cx.node.record_imported_with_tree(&page));
    handlers.add(|cx, calls::AddAttestations { page, signed }| {
        // They are verified like a peer's attestations. Without them the page is only stale.
        let signed = signed.into_iter().map(|bytes| bytes.0.into()).collect();
        cx.node.admit(&page, &cx.node.key(), signed);
        Ok(())
    });
    handlers.add(|cx, calls::ExportIncrement { page, since }| {
        let page = cx.node.select(&page)?.page().id();
        let (file, report) = visit::export_increment(cx.node, page, since)?;
        Ok((Rdata(file.into()), report))
    });
    handlers.add(|cx, calls::ImportIncrement { file }| visit::import_increment(cx.node, &file.0));
}

/// Whether the new statements of a page wait on this machine, although it has other machines.
pub(crate) fn has_unsent_statements(api: Api<'_>, id: Id) -> bool {
    let page = api.node.page(&id).filter(|page| !page.page().is_demonstration());
    let has_others = page.is_some_and(|page| page.seats().any(|(_, seat)| seat != api.node.key()));
    has_others && !api.peers().is_some_and(|peers| peers.has_responding_peer(id))
}

/// Whether no other machine can have later changes of a page, as far as a peer that responds now knows.
pub(crate) fn is_page_current(api: Api<'_>, id: Id) -> bool {
    let is_alone = api.node.page(&id).is_some_and(|page| other_hosts(api.node, &page).is_empty());
    is_alone
        || api.peers().is_some_and(|peers| {
            peers.has_responding_peer(id)
                && peers.progress(&id).is_some_and(|progress| {
                    progress.is_in_step && progress.peers.iter().any(|peer| peer.is_matched)
                })
        })
}
