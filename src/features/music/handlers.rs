//! Answers requests about content: what there is, and what is added, fetched and removed.

use std::collections::BTreeSet;

use super::{
    api::{
        AlbumDetails, AlbumRow, Albums, ContentAnswer, ContentRequest, Fetched, MusicError,
        MusicProblem, Player, Stored, TrackRow, Unlisted, copies::LastCopyPolicy,
    },
    http::subsonic::USER,
    library::{AlbumRelease, Listed, is_audio},
};
use crate::{
    api::{
        problem::{BindFailure, BindReason, Problem},
        report::peers::PEERS_OFF_MESSAGE,
        request::Failure,
    },
    daemon::{handle::DaemonHandle, handlers::Api},
    id::Id,
    limits::{CONTENT_PIECE_BYTES, CONTENT_SOURCE_PATIENCE},
    node::{Node, Progress},
    page::{entry::Rdata, rdata::Track},
    peers::{PeersService, content::download::DownloadError},
    store::content::{ContentError, Pin},
    util::collect::CollectTree as _,
};
use import::ImportSession;

pub(crate) mod albums;
pub(crate) mod copies;
pub(crate) mod grants;
pub(crate) mod import;
pub(crate) mod review;

/// Answers a request. `importing` has the files that the client is adding.
///
/// # Errors
/// A [`Failure`] with a sentence for the user.
pub(crate) fn handle(
    api: Api<'_>,
    importing: &mut ImportSession,
    request: ContentRequest,
    progress: Progress,
) -> Result<ContentAnswer, Failure> {
    let node = api.node;
    let store = node.content()?;
    let now = node.now();
    Ok(match request {
        ContentRequest::Albums { page } => ContentAnswer::Albums(list_albums(api, page)?.0),
        ContentRequest::AlbumDetails { page } => {
            let (albums, details) = list_albums(api, page)?;
            ContentAnswer::AlbumDetails(albums, details)
        }
        ContentRequest::Proposed { page, user, after } => {
            let page = api.select_or_fetch_page(&page)?;
            ContentAnswer::Proposed(albums::list_proposed_entries(
                &page,
                store,
                &user,
                after.as_ref(),
            ))
        }
        ContentRequest::Add => {
            importing.incoming = Some(store.add(node.new_log_nonce()).map_err(Failure::refused)?);
            ContentAnswer::Done
        }
        ContentRequest::Part(bytes) => {
            let file = importing.incoming.as_mut().ok_or_else(no_file_error)?;
            if let Err(error) = file.write(&bytes.0) {
                importing.incoming = None;
                return Err(Failure::refused(error));
            }
            ContentAnswer::Done
        }
        ContentRequest::Finish => {
            let file = importing.incoming.take().ok_or_else(no_file_error)?;
            let stored = store.finish(file, now).map_err(Failure::refused)?;
            let size = stored.tree.size();
            let root = stored.tree.root();
            ContentAnswer::Stored(Stored { content: stored.content, size, root })
        }
        ContentRequest::Import(request) => {
            node.restore_disk_reserve();
            importing.handle(node, request)?
        }
        ContentRequest::Fetch { content, pin } => {
            let pin = if pin { Pin::Person } else { Pin::None };
            if let Some(held) = store.get(&content) {
                if pin == Pin::Person {
                    store.pin(&content, pin).map_err(Failure::refused)?;
                }
                copies::undo_forget(api, &held.tree.root());
                let size = held.tree.size();
                let liars = Vec::new();
                return Ok(ContentAnswer::Fetched(Fetched { size, liars }));
            }
            let track = find_listed_content(node, &content)?.track;
            let peers = require_peers(api)?;
            let fetched = fetch_content(peers, &track, pin, progress)?;
            copies::undo_forget(api, &track.root);
            // A player may have begun the download.
            if pin == Pin::Person {
                store.pin(&content, pin).map_err(Failure::refused)?;
            }
            ContentAnswer::Fetched(fetched)
        }
        ContentRequest::Read { content, at } => {
            let piece = u32::try_from(at / CONTENT_PIECE_BYTES as u64).unwrap_or(u32::MAX);
            let bytes = store.proved_piece(&content, piece, now).map_err(Failure::refused)?;
            let bytes = bytes.unwrap_or_default();
            let from = ((at % CONTENT_PIECE_BYTES as u64) as usize).min(bytes.len());
            ContentAnswer::Bytes(Rdata(bytes[from..].into()))
        }
        ContentRequest::Verify { content } => {
            let size = store.get(&content).map_or(0, |held| held.tree.size());
            let mut on_progress = |done| progress("reading", done, size);
            let is_right = store.verify(&content, &mut on_progress).map_err(Failure::refused)?;
            if !is_right {
                store.demote(&content).map_err(Failure::refused)?;
                copies::schedule_copy_check(api);
            }
            ContentAnswer::Verified(is_right)
        }
        ContentRequest::Forget { content } => {
            let is_coming = api.peers().is_some_and(|peers| peers.transfer(&content).is_some());
            let is_stored = store.get(&content).is_some() || store.unfinished(&content).is_some();
            if !is_stored && !is_coming && store.pin_before_damage(&content).is_none() {
                return Err(Failure::refused(ContentError::Absent(content)));
            }
            copies::forget_contents(api, &[content])?;
            ContentAnswer::Done
        }
        ContentRequest::Pin { content, pin } => {
            let pin = if pin { Pin::Person } else { Pin::None };
            store.pin(&content, pin).map_err(Failure::refused)?;
            ContentAnswer::Done
        }
        ContentRequest::Keep { page, copies, bytes_max } => {
            copies::configure_copies(
                api,
                &page,
                Some(copies),
                Some(bytes_max),
                LastCopyPolicy::Leave,
            )?;
            ContentAnswer::Done
        }
        ContentRequest::Player => ContentAnswer::Player(Player {
            address: api.daemon.and_then(DaemonHandle::content).map(|at| at.to_string()),
            user: USER.to_owned(),
            password: node.player_password()?,
        }),
    })
}

/// The albums of a page, or of all pages.
fn list_albums(api: Api<'_>, page: Option<String>) -> Result<(Albums, Vec<AlbumDetails>), Failure> {
    let node = api.node;
    let store = api.node.content()?;
    let name = page.map(|page| api.select_or_fetch_page(&page)).transpose()?;
    let shelf = node.shelf();
    let is_meant =
        |album: &&AlbumRelease| name.as_ref().is_none_or(|of| album.page == *of.page().name());
    let albums = shelf.releases().iter().filter(is_meant);
    let (albums, details) =
        albums.map(|album| (album_row(api, album), albums::album_details(album))).unzip();
    let (held_bytes, max_bytes) = store.room();
    let unlisted = store
        .all()
        .into_iter()
        .filter(|(content, held)| held.pin != Pin::Task && shelf.track(content).is_none());
    let unlisted = unlisted.map(|(content, held)| Unlisted {
        content: content.to_string(),
        size: held.tree.size(),
        pinned: held.pin == Pin::Person,
    });
    Ok((Albums { albums, unlisted: unlisted.collect(), held_bytes, max_bytes }, details))
}

/// Keeps copies of a successor's content in place of the old page's content.
pub(crate) fn move_copies_to_successor(api: Api<'_>, old: &Id, new: &Id) -> Result<(), Failure> {
    let Some(keep) = api.node.configured_keep_policy(old) else { return Ok(()) };

    if api.node.configured_keep_policy(new).is_none() {
        api.node.set_keep_policy(new, Some(keep))?;
    }
    api.node.set_keep_policy(old, None)?;

    copies::schedule_copy_check(api);
    Ok(())
}

fn no_file_error() -> Failure {
    Failure::refused(
        "the connection to the daemon was interrupted while a file was being stored\nRun the command again",
    )
}

fn require_peers(api: Api<'_>) -> Result<&PeersService, Failure> {
    let running = api.daemon.ok_or(MusicError::NoDaemon)?;
    running.peers().ok_or_else(|| Failure::unreachable(PEERS_OFF_MESSAGE))
}

/// The record of a content, from any page.
fn find_listed_content(node: &Node, content: &Id) -> Result<Listed, Failure> {
    node.shelf()
        .track(content)
        .cloned()
        .ok_or_else(|| MusicError::NotListed { content: *content }.into())
}

/// Fetches a content, and returns when it is here.
fn fetch_content(
    peers: &PeersService,
    track: &Track,
    pin: Pin,
    progress: Progress,
) -> Result<Fetched, Failure> {
    let download = peers.start_or_join_download(track, pin);
    let ended = download.wait_blocking(CONTENT_SOURCE_PATIENCE, &mut |bytes, _| {
        if bytes > 0 {
            progress("fetching", bytes, track.size);
        }
        true
    });
    ended.map_err(|error| match error {
        DownloadError::Failed(why) => Failure::refused(why),
        DownloadError::Stalled(why) => Failure::unreachable(format!(
            "`{}` cannot be fetched now: {why}\nTry again when a node that has the content is connected. The download then resumes",
            track.title
        )),
    })?;

    let liars =
        download.transfer.liars().into_iter().map(|(peer, count)| (peer.to_string(), count));
    Ok(Fetched { size: track.size, liars: liars.collect() })
}

fn album_row(api: Api<'_>, album: &AlbumRelease) -> AlbumRow {
    AlbumRow {
        id: album.id.to_string(),
        page: album.page.to_string(),
        title: album.title.clone(),
        artist: album.artist.clone(),
        date: album.date.clone(),
        cover: album.cover.map(|cover| cover.to_string()),
        names: album.owners.iter().map(ToString::to_string).collect(),
        tracks: album.songs.iter().map(|song| track_row(api, &song.track)).collect(),
    }
}

fn track_row(api: Api<'_>, track: &Track) -> TrackRow {
    let held = api.node.content().ok().and_then(|store| store.get(&track.content));
    let is_coming = || {
        let peers = api.peers();
        peers.is_some_and(|peers| peers.transfer(&track.content).is_some())
    };
    let state = match held.map(|held| held.pin) {
        Some(Pin::None | Pin::Task) => "here",
        Some(Pin::Person) => "pinned",
        Some(Pin::Copy) => "copy",
        None if is_coming() => "fetching",
        None => "away",
    };
    TrackRow {
        title: track.title.clone(),
        artist: track.artist.clone(),
        duration: track.duration,
        size: track.size,
        media_type: track.media_type.clone(),
        content: track.content.to_string(),
        state: state.to_owned(),
    }
}

/// The listed tracks that are sound, without covers and other files.
pub(crate) fn track_count(node: &Node) -> u64 {
    node.shelf().all().iter().filter(|listed| is_audio(&listed.track.media_type)).count() as u64
}

/// The problems with the stored files and with the default address for players.
pub(crate) fn collect_problems(api: Api<'_>) -> Vec<Problem> {
    // A command would have to read the whole directory of contents first.
    let Some(daemon) = api.daemon else { return Vec::new() };
    let files = match api.node.content() {
        Ok(store) => lost_files_problem(api.node, store.lost_pinned_contents()),
        Err(failure) => Some(MusicProblem::StoreUnreadable { cause: failure.message }),
    };
    files.into_iter().chain(default_port_problem(api.node, daemon)).map(Problem::from).collect()
}

fn lost_files_problem(node: &Node, mut lost: BTreeSet<Id>) -> Option<MusicProblem> {
    lost.first()?;
    let listed: BTreeSet<Id> =
        node.shelf().all().iter().map(|listed| listed.track.content).collect_tree();
    lost.retain(|content| listed.contains(content));
    Some(MusicProblem::FilesLost { count: lost.len(), first: *lost.first()? })
}

/// Another program on the default address matters only where there is music. Another node there serves players itself.
fn default_port_problem(node: &Node, daemon: &DaemonHandle) -> Option<MusicProblem> {
    let DefaultAddressBindError(failure) = daemon.features.cell().get()?;
    let is_node =
        matches!(&failure.reason, BindReason::Taken(Some(by)) if by.name.contains("djdns"));
    (!is_node && track_count(node) > 0).then(|| MusicProblem::NoPlayers(failure.clone()))
}

/// Why the default address for players is not bound.
pub(crate) struct DefaultAddressBindError(pub BindFailure);
