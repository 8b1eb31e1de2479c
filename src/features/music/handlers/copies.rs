//! Frees the disk space of music on request. The peers are asked first, so that a last copy is recognised (C2).

use std::collections::BTreeSet;

use crate::{
    api::request::Failure,
    content::{
        claims::FileClaim,
        replicas::{
            Keep,
            share::{self, ReplicaHolder},
        },
    },
    daemon::handlers::Api,
    features::music::{
        api::copies::{CopiesAnswer, CopiesRequest, Forgotten, KeepResult, LastCopies},
        limits::MUSIC_COPIES_DEFAULT,
    },
    id::Id,
    limits::CONTENT_STORE_BYTES,
    store::content::Pin,
    util::collect::CollectTree as _,
};

pub(crate) fn handle(api: Api<'_>, request: CopiesRequest) -> Result<CopiesAnswer, Failure> {
    Ok(match request {
        CopiesRequest::Forget { contents, last } => {
            CopiesAnswer::Forgotten(forget_checked(api, contents, last)?)
        }
        CopiesRequest::Keep { page, copies, bytes_max, last } => {
            CopiesAnswer::Kept(keep(api, &page, copies, bytes_max, last)?)
        }
        CopiesRequest::Missing => CopiesAnswer::Missing(api.node.music_without_copy()),
    })
}

/// The claims of the connected peers about these roots. A peer is a member if any of the pages names it.
fn ask_peers(api: Api<'_>, roots: &[Id], pages: &[Id]) -> Vec<ReplicaHolder> {
    let mut keepers = match api.peers() {
        Some(peers) if !roots.is_empty() => peers.survey(roots),
        _ => Vec::new(),
    };

    for page in pages.iter().filter_map(|id| api.node.page(id)) {
        for keeper in &mut keepers {
            keeper.is_member |= page.is_named(&keeper.key);
        }
    }
    keepers
}

fn forget_checked(
    api: Api<'_>,
    mut contents: Vec<Id>,
    policy: LastCopies,
) -> Result<Forgotten, Failure> {
    let store = api.node.content()?;
    let mut stored: Vec<(Id, Id)> = Vec::new();
    for content in &contents {
        stored.extend(store.get(content).map(|file| (*content, file.tree.root())));
    }
    let roots: Vec<Id> = stored.iter().map(|(_, root)| *root).collect();

    let mut pages = Vec::new();
    for music in api.node.listed_music() {
        if music.files.iter().any(|file| roots.contains(&file.root)) {
            pages.push(music.page);
        }
    }

    let peers = ask_peers(api, &roots, &pages);
    stored.retain(|(_, root)| share::count_member_copies(root, &peers) == 0);
    let last: Vec<Id> = stored.into_iter().map(|(content, _)| content).collect();

    if policy == LastCopies::Stop && !last.is_empty() {
        return Ok(Forgotten { last, kept_page: None });
    }
    if policy == LastCopies::Leave {
        contents.retain(|content| !last.contains(content));
    }
    Ok(Forgotten { last, ..forget(api, &contents)? })
}

/// Removes contents, also if they are last copies.
pub(super) fn forget(api: Api<'_>, contents: &[Id]) -> Result<Forgotten, Failure> {
    let store = api.node.content()?;
    let removed: BTreeSet<Id> = contents.iter().copied().collect_tree();

    let mut forgotten = Forgotten::default();
    let mut declined = Vec::new();
    for music in api.node.listed_music().into_iter().filter(|music| music.keep.copies > 0) {
        for file in music.files.iter().filter(|file| removed.contains(&file.content)) {
            declined.push(file.root);
            forgotten.kept_page = Some(music.name.clone());
        }
    }

    // On a full disk the choice can only be written after the files are gone.
    let saved = api.node.decline_copies(&declined);
    for content in &removed {
        if let Some(peers) = api.peers() {
            peers.cancel_content(content);
        }
        store.forget_if_present(content).map_err(Failure::refused)?;
    }
    api.node.retry_saving(saved)?;

    check_copies(api);
    Ok(forgotten)
}

pub(super) fn keep(
    api: Api<'_>,
    page: &str,
    copies: Option<usize>,
    bytes_max: Option<u64>,
    policy: LastCopies,
) -> Result<KeepResult, Failure> {
    let node = api.node;
    let store = node.content()?;
    let page = api.select_or_fetch_page(page)?.page().id();

    // After `--copies 0`, a request without a number starts to keep copies again.
    let earlier = node.chosen_keep(&page);
    let earlier_copies = earlier.map(|keep| keep.copies).filter(|copies| *copies > 0);
    let copies = copies.or(earlier_copies).unwrap_or(MUSIC_COPIES_DEFAULT);
    let bytes_max = bytes_max.or(earlier.map(|keep| keep.bytes_max)).unwrap_or(CONTENT_STORE_BYTES);
    let limit = if copies == 0 { 0 } else { bytes_max };

    let music = node.listed_music().into_iter().find(|music| music.page == page);
    let files = music.map(|music| music.planned_files()).unwrap_or_default();
    let mut me = ReplicaHolder::new(node.key(), copies);
    for file in &files {
        if store.by_root(&file.root).is_some_and(|(_, stored)| stored.pin == Pin::Copy) {
            me.claims.insert(file.root, FileClaim::Copy);
        }
    }
    let roots: Vec<Id> = me.claims.keys().copied().collect();
    let peers =
        if me.replica_bytes(&files) > limit { ask_peers(api, &roots, &[page]) } else { Vec::new() };
    let excess = share::select_excess_copies(&me, limit, &files, &peers);

    let mut result = KeepResult { copies, bytes_max, freed: 0, last: excess.last.len() };
    if policy == LastCopies::Stop && result.last > 0 {
        return Ok(result);
    }

    // The copies go first, which makes space for the choice on a full disk.
    let mut deleted = excess.replicated;
    if policy == LastCopies::Delete {
        deleted.extend(excess.last);
    }
    for root in &deleted {
        result.freed += store.by_root(root).map_or(0, |(_, stored)| stored.tree.size());
        store.drop_copy(root).map_err(Failure::refused)?;
    }
    node.set_keep(&page, Some(Keep { copies, bytes_max }))?;

    check_copies(api);
    Ok(result)
}

/// Undoes the removal of a file that the user has fetched again.
pub(super) fn accept(api: Api<'_>, root: &Id) {
    if api.node.accept_copy(root) {
        check_copies(api);
    }
}

/// Makes the daemon compare its copies with the peers soon.
pub(super) fn check_copies(api: Api<'_>) {
    if let Some(peers) = api.peers() {
        peers.transfers().copies.notify_one();
    }
}
