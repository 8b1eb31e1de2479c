//! Answers requests about content: what there is, and what is fetched and removed.

use std::collections::BTreeSet;

use djdns_api::{
    failure::Failure,
    features::music::MusicProblem,
    problem::{BindFailure, BindReason, Problem},
    text::error::peer::describe_peers_off,
};
use djdns_base::{id::Id, util::message::message};
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::{Api, registry::Handlers};
use djdns_node::{Node, Progress};
use djdns_page::rdata::Track;
use djdns_peers::{PeersService, content::download::DownloadError};
use djdns_store::content::Pin;

use super::{
    api::{Catalog, Download, MusicError, PlayerLogin, TrackState},
    calls,
    http::subsonic::USER,
    library::{AlbumRelease, ListedTrack, is_audio},
};
use crate::{
    limits::CONTENT_SOURCE_PATIENCE,
    node::{
        copies::{configured_keep_policy, music_without_copy, set_keep_policy},
        load_shelf, player_password,
    },
};

pub(crate) mod albums;
pub(crate) mod copies;
pub(crate) mod grants;
pub(crate) mod review;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListAlbums { page }| list_albums(cx.api, page));
    handlers.add(|cx, calls::ListProposedMusic { page, user, after }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        Ok(albums::list_proposed_entries(&page, cx.node.content()?, &user, after.as_ref()))
    });
    handlers.add(|cx, calls::ReadPlayerLogin| {
        Ok(PlayerLogin {
            address: cx.api.daemon.and_then(DaemonHandle::content),
            user: USER.to_owned(),
            password: player_password(cx.node)?,
        })
    });
    handlers.add(|cx, calls::FetchContent { content }| {
        if let Some(held) = cx.node.content()?.get(&content) {
            copies::undo_forget(cx.api, &held.tree.root());
            return Ok(Download { size: held.tree.size(), faulty_peers: Vec::new() });
        }

        let track = find_listed_content(cx.node, &content)?.track;
        let fetched = fetch_content(require_peers(cx.api)?, &track, Pin::None, cx.progress)?;
        copies::undo_forget(cx.api, &track.root);
        Ok(fetched)
    });
    handlers.add(|cx, calls::VerifyContent { content }| {
        let store = cx.node.content()?;
        let size = store.get(&content).map_or(0, |held| held.tree.size());
        let mut on_progress = |done| (cx.progress)("reading", done, size);
        let is_right = store.verify(&content, &mut on_progress)?;
        if !is_right {
            store.demote(&content)?;
            copies::schedule_copy_check(cx.api);
        }
        Ok(is_right)
    });
    handlers.add(|cx, calls::PinContent { content, pin }| {
        let pin = if pin { Pin::Person } else { Pin::None };
        cx.node.content()?.pin(&content, pin).map_err(Failure::from)
    });

    copies::register(handlers);
}

/// The albums of a page, or of all pages.
fn list_albums(api: Api<'_>, page: Option<String>) -> Result<Catalog, Failure> {
    let node = api.node;
    let store = api.node.content()?;
    let name = page.map(|page| api.select_or_fetch_page(&page)).transpose()?;
    let shelf = load_shelf(node);
    let is_meant =
        |album: &&AlbumRelease| name.as_ref().is_none_or(|of| album.page == *of.page().name());
    let albums = shelf.releases().iter().filter(is_meant);
    let albums = albums.map(|album| albums::report_album(api, album)).collect();
    let (stored_bytes, capacity_bytes) = store.room();
    let unlisted = store
        .all()
        .into_iter()
        .filter(|(content, held)| held.pin != Pin::Task && shelf.track(content).is_none());
    let unlisted = unlisted.map(|(content, held)| {
        let state = if held.pin == Pin::Person { TrackState::Pinned } else { TrackState::Stored };
        super::api::Track::for_unlisted(content, held.tree.size(), state)
    });
    Ok(Catalog { albums, unlisted: unlisted.collect(), stored_bytes, capacity_bytes })
}

/// Keeps copies of a successor's content in place of the old page's content.
pub(crate) fn move_copies_to_successor(api: Api<'_>, old: &Id, new: &Id) -> Result<(), Failure> {
    let Some(keep) = configured_keep_policy(api.node, old) else { return Ok(()) };

    if configured_keep_policy(api.node, new).is_none() {
        set_keep_policy(api.node, new, Some(keep))?;
    }
    set_keep_policy(api.node, old, None)?;

    copies::schedule_copy_check(api);
    Ok(())
}

fn require_peers(api: Api<'_>) -> Result<&PeersService, Failure> {
    let running = api.daemon.ok_or(MusicError::NoDaemon)?;
    running.peers().ok_or_else(|| Failure::unreachable(describe_peers_off()))
}

/// The record of a content, from any page.
fn find_listed_content(node: &Node, content: &Id) -> Result<ListedTrack, Failure> {
    load_shelf(node)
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
) -> Result<Download, Failure> {
    let download = peers.start_or_join_download(track, pin);
    let ended = download.wait_blocking(CONTENT_SOURCE_PATIENCE, &mut |bytes, _| {
        if bytes > 0 {
            progress("fetching", bytes, track.size);
        }
        true
    });
    ended.map_err(|error| match error {
        DownloadError::Failed(why) => Failure::refused(why),
        DownloadError::Stalled(why) => Failure::unreachable(
            message!("`{}` cannot be fetched now: {why}", track.title)
                .step("Try again when a node that has the content is connected")
                .cause("The download then resumes")
                .joined(". "),
        ),
    })?;

    let faulty_peers =
        download.transfer.liars().into_iter().map(|(peer, count)| (peer.to_string(), count));
    Ok(Download { size: track.size, faulty_peers: faulty_peers.collect() })
}

/// The listed tracks that are sound, without covers and other files.
pub(crate) fn track_count(node: &Node) -> u64 {
    load_shelf(node).all().iter().filter(|listed| is_audio(&listed.track.media_type)).count() as u64
}

/// The problems with the stored files and with the default address for players.
pub(crate) fn collect_problems(api: Api<'_>) -> Vec<Problem> {
    // A command would have to read the whole directory of contents first.
    let Some(daemon) = api.daemon else { return Vec::new() };
    let files = match api.node.content() {
        Ok(store) => lost_files_problem(api.node, store.lost_pinned_contents()),
        Err(failure) => Some(MusicProblem::StoreUnreadable { cause: failure.to_string() }),
    };

    let mut problems = Vec::from_iter(files);
    problems.extend(default_port_problem(api.node, daemon));
    for (page, tracks) in music_without_copy(api.node) {
        problems.push(MusicProblem::NoCopy { page, tracks });
    }
    problems.into_iter().map(Problem::from).collect()
}

fn lost_files_problem(node: &Node, mut lost: BTreeSet<Id>) -> Option<MusicProblem> {
    lost.first()?;
    let listed: BTreeSet<Id> =
        load_shelf(node).all().iter().map(|listed| listed.track.content).collect();
    lost.retain(|content| listed.contains(content));
    Some(MusicProblem::FilesLost { count: lost.len(), first: *lost.first()? })
}

/// Another program on the default address matters only where there is music. Another node there serves players itself.
fn default_port_problem(node: &Node, daemon: &DaemonHandle) -> Option<MusicProblem> {
    let DefaultAddressBindError(failure) = daemon.extensions.cell().get()?;
    let is_node =
        matches!(&failure.reason, BindReason::Taken(Some(by)) if by.name.contains("djdns"));
    (!is_node && track_count(node) > 0).then(|| MusicProblem::NoPlayers(failure.clone()))
}

/// Why the default address for players is not bound.
pub(crate) struct DefaultAddressBindError(pub BindFailure);
