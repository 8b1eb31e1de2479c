//! Frees the disk space of music on request. The peers are asked first, so that a last copy is recognised (C2).

use std::collections::BTreeSet;

use djdns_api::failure::Failure;
use djdns_base::id::Id;
use djdns_config::limits::CONTENT_STORE_BYTES;
use djdns_content::{
    claims::FileClaim,
    replicas::{Keep, share, share::ReplicaHolder},
};
use djdns_handlers::{Api, registry::Handlers};
use djdns_store::content::Pin;

use crate::{
    api::copies::{ForgetResult, KeepResult, LastCopyPolicy},
    calls,
    limits::MUSIC_COPIES_DEFAULT,
    node::copies::{
        all_pages_with_music, configured_keep_policy, decline_copies, set_keep_policy,
        undo_decline_copy,
    },
    peers::query_file_keepers,
};

pub(super) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ForgetContents { contents, last }| {
        forget_with_last_copy_check(cx.api, contents, last)
    });
    handlers.add(|cx, calls::ChooseCopies { page, copies, bytes_max, last }| {
        configure_copies(cx.api, &page, copies, bytes_max, last)
    });
}

/// The claims of the connected peers about these roots. A peer is a member if any of the pages names it.
fn query_peer_copies(api: Api<'_>, roots: &[Id], pages: &[Id]) -> Vec<ReplicaHolder> {
    let mut keepers = match api.peers() {
        Some(peers) if !roots.is_empty() && !pages.is_empty() => {
            query_file_keepers(peers, roots, pages)
        }
        _ => Vec::new(),
    };

    for page in pages.iter().filter_map(|id| api.node.page(id)) {
        for keeper in &mut keepers {
            keeper.is_member |= page.is_named(&keeper.key);
        }
    }
    keepers
}

fn forget_with_last_copy_check(
    api: Api<'_>,
    mut contents: Vec<Id>,
    policy: LastCopyPolicy,
) -> Result<ForgetResult, Failure> {
    let store = api.node.content()?;
    let mut stored: Vec<(Id, Id)> = Vec::new();
    for content in &contents {
        stored.extend(store.get(content).map(|file| (*content, file.tree.root())));
    }
    let roots: Vec<Id> = stored.iter().map(|(_, root)| *root).collect();

    let mut pages = Vec::new();
    for music in all_pages_with_music(api.node) {
        if music.files.iter().any(|file| roots.contains(&file.root)) {
            pages.push(music.page);
        }
    }

    let peers = query_peer_copies(api, &roots, &pages);
    stored.retain(|(_, root)| share::count_member_copies(root, &peers) == 0);
    let last: Vec<Id> = stored.into_iter().map(|(content, _)| content).collect();

    if policy == LastCopyPolicy::Stop && !last.is_empty() {
        return Ok(ForgetResult { last, kept_page: None });
    }
    if policy == LastCopyPolicy::Leave {
        contents.retain(|content| !last.contains(content));
    }
    Ok(ForgetResult { last, ..forget_contents(api, &contents)? })
}

/// Removes contents, also if they are last copies.
pub(super) fn forget_contents(api: Api<'_>, contents: &[Id]) -> Result<ForgetResult, Failure> {
    let store = api.node.content()?;
    let removed: BTreeSet<Id> = contents.iter().copied().collect();

    let mut forgotten = ForgetResult::default();
    let mut declined = Vec::new();
    for music in all_pages_with_music(api.node).into_iter().filter(|music| music.keep.copies > 0) {
        for file in music.files.iter().filter(|file| removed.contains(&file.content)) {
            declined.push(file.root);
            forgotten.kept_page = Some(music.name.clone());
        }
    }

    // On a full disk the choice can only be written after the files are gone.
    let saved = decline_copies(api.node, &declined);
    for content in &removed {
        if let Some(peers) = api.peers() {
            peers.cancel_content(content);
        }
        store.forget_if_present(content)?;
    }
    api.node.retry_saving(saved)?;

    schedule_copy_check(api);
    Ok(forgotten)
}

pub(super) fn configure_copies(
    api: Api<'_>,
    page: &str,
    copies: Option<usize>,
    bytes_max: Option<u64>,
    policy: LastCopyPolicy,
) -> Result<KeepResult, Failure> {
    let node = api.node;
    let store = node.content()?;
    let page = api.select_or_fetch_page(page)?.page().id();

    // After `--copies 0`, a request without a number starts to keep copies again.
    let earlier = configured_keep_policy(node, &page);
    let earlier_copies = earlier.map(|keep| keep.copies).filter(|copies| *copies > 0);
    let copies = copies.or(earlier_copies).unwrap_or(MUSIC_COPIES_DEFAULT);
    let bytes_max = bytes_max.or(earlier.map(|keep| keep.bytes_max)).unwrap_or(CONTENT_STORE_BYTES);
    let limit = if copies == 0 { 0 } else { bytes_max };

    let music = all_pages_with_music(node).into_iter().find(|music| music.page == page);
    let files = music.map_or_default(|music| music.planned_files());
    let mut me = ReplicaHolder::new(node.key(), copies);
    for file in &files {
        if store.by_root(&file.root).is_some_and(|(_, stored)| stored.pin == Pin::Copy) {
            me.claims.insert(file.root, FileClaim::Copy);
        }
    }
    let roots: Vec<Id> = me.claims.keys().copied().collect();
    let peers = if me.replica_bytes(&files) > limit {
        query_peer_copies(api, &roots, &[page])
    } else {
        Vec::new()
    };
    let excess = share::select_excess_copies(&me, limit, &files, &peers);

    let mut result = KeepResult { copies, bytes_max, freed: 0, last: excess.last.len() };
    if policy == LastCopyPolicy::Stop && result.last > 0 {
        return Ok(result);
    }

    // The copies go first, which makes space for the choice on a full disk.
    let mut deleted = excess.replicated;
    if policy == LastCopyPolicy::Delete {
        deleted.extend(excess.last);
    }
    for root in &deleted {
        result.freed += store.by_root(root).map_or(0, |(_, stored)| stored.tree.size());
        store.drop_copy(root)?;
    }
    set_keep_policy(node, &page, Some(Keep { copies, bytes_max }))?;

    schedule_copy_check(api);
    Ok(result)
}

/// Undoes the removal of a file that the user has fetched again.
pub(super) fn undo_forget(api: Api<'_>, root: &Id) {
    if undo_decline_copy(api.node, root) {
        schedule_copy_check(api);
    }
}

/// Makes the daemon compare its copies with the peers soon.
pub(super) fn schedule_copy_check(api: Api<'_>) {
    if let Some(peers) = api.peers() {
        peers.transfers().copies.notify_one();
    }
}
