//! Serves content to players: connects the gateway with the node and its peers.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use arc_swap::ArcSwap;
use bytes::Bytes;
use djdns_api::{
    control::socket_path,
    features::music::MusicProblem,
    problem::{BindFailure, Problem},
};
use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_config::{content::USUAL, door::HttpListen};
use djdns_content::limits::{CONTENT_PATIENCE, CONTENT_PIECE_BYTES};
use djdns_daemon::handle::DaemonHandle;
use djdns_dns::Access;
use djdns_http::{Http, RunningServer};
use djdns_node::Node;
use djdns_os::{
    control_socket, random,
    runtime::{spawn_blocking, spawn_blocking_with_permit},
};
use djdns_page::rdata::Track;
use djdns_peers::content::download::DownloadHandle;
use djdns_store::content::Pin;
use tokio::sync::Semaphore;

use super::{
    http::{
        gateway::{Library, PeerRow, PeersFuture, ReadFuture, Source},
        server::serve_music,
        subsonic::{SubsonicEnvironment, read_only::ReadOnlySubsonicApi},
    },
    library::{ListedTrack, Shelf, is_audio},
    listening::PlayerFile,
};
use crate::{
    node::{
        find_proposed_file, is_player_password_unconfirmed, load_shelf, player_password,
        read_player_file, shelf_for_pages, write_player_file,
    },
    peers::available,
};

/// How long a player waits for a machine that has a song (choice: enough to call a machine that is not connected).
const SONG_FETCH_TIMEOUT: Duration = Duration::from_secs(8);

/// The content of a node, for players.
struct NodeLibrary {
    node: Arc<Node>,
    daemon: Arc<DaemonHandle>,
    /// `None` for the music of all pages.
    selection: Option<ServedPagesFn>,
}

/// Returns the pages whose music is served now. May block.
pub(crate) type ServedPagesFn = Box<dyn Fn() -> Vec<Id> + Send + Sync>;

/// One content: from the disk, or else from peers.
struct NodeContentSource {
    node: Arc<Node>,
    daemon: Arc<DaemonHandle>,
    track: Track,
    /// The piece that was read last: players read it in parts.
    piece: Mutex<(u32, Bytes)>,
    /// The fetch, if the content is not here, or if the disk has changed it.
    arriving: OnceLock<DownloadHandle>,
}

impl NodeContentSource {
    /// Reads and proves a piece from the disk. `None`: it has to be fetched.
    async fn read_stored_piece(&self, piece: u32) -> Option<Bytes> {
        let known = lock(&self.piece).clone();
        if known.0 == piece && !known.1.is_empty() {
            return Some(known.1);
        }
        let node = self.node.clone();
        let content = self.track.content;
        let read = spawn_blocking(move || {
            let read = node.content().ok()?.proved_piece(&content, piece, node.now());
            read.ok().flatten().map(Bytes::from)
        });
        let bytes = read.await.ok().flatten()?;
        *lock(&self.piece) = (piece, bytes.clone());
        Some(bytes)
    }
}

impl Source for NodeContentSource {
    fn read(&self, at: u64, most: usize) -> ReadFuture<'_> {
        Box::pin(async move {
            if self.arriving.get().is_none() {
                let piece = u32::try_from(at / CONTENT_PIECE_BYTES as u64).unwrap_or(u32::MAX);
                if let Some(bytes) = self.read_stored_piece(piece).await {
                    let from = ((at % CONTENT_PIECE_BYTES as u64) as usize).min(bytes.len());
                    return Ok(bytes.slice(from..(from + most).min(bytes.len())));
                }
            }
            let peers = self.daemon.peers().ok_or("peers are off")?;
            let time_limit = match self.arriving.get() {
                Some(_) => CONTENT_PATIENCE,
                None if is_audio(&self.track.media_type) => SONG_FETCH_TIMEOUT,
                // A browser has six connections, and absent covers must not occupy them.
                None => Duration::ZERO,
            };
            let download =
                self.arriving.get_or_init(|| peers.start_or_join_download(&self.track, Pin::None));
            download.read(at, most, time_limit).await
        })
    }
}

impl Library for NodeLibrary {
    fn shelf(&self) -> Arc<Shelf> {
        let selected = |pages: &ServedPagesFn| shelf_for_pages(&self.node, &pages());
        self.selection.as_ref().map_or_else(|| load_shelf(&self.node), selected)
    }

    fn proposed(&self, content: &Id) -> Option<ListedTrack> {
        find_proposed_file(&self.node, content)
    }

    fn me(&self) -> PeerRow {
        let address = self.daemon.content().unwrap_or(USUAL);
        let host = address.ip().to_string();
        let port = address.port();
        let shelf = load_shelf(&self.node);
        let is_here = |track: &Track| {
            is_audio(&track.media_type)
                && self.node.content().is_ok_and(|store| store.get(&track.content).is_some())
        };
        let available_tracks = shelf.all().iter().filter(|listed| is_here(&listed.track)).count();
        PeerRow { peer_id: self.node.key().to_string(), host, port, available_tracks }
    }

    fn peers(&self) -> PeersFuture<'_> {
        Box::pin(async move {
            let Some(peers) = self.daemon.peers() else {
                return Vec::new();
            };
            static READING: Semaphore = Semaphore::const_new(1);
            let node = self.node.clone();
            let Ok(shelf) = spawn_blocking_with_permit(&READING, move || load_shelf(&node)).await
            else {
                return Vec::new();
            };
            let tracks = shelf.all().iter().map(|listed| &listed.track);
            let tracks: Vec<Track> =
                tracks.filter(|track| is_audio(&track.media_type)).cloned().collect();
            let row = |(key, address, available_tracks): (PublicKey, SocketAddr, usize)| PeerRow {
                peer_id: key.to_string(),
                host: address.ip().to_string(),
                port: address.port(),
                available_tracks,
            };
            available(peers, tracks).await.into_iter().map(row).collect()
        })
    }

    fn open(&self, track: &Track) -> Option<Box<dyn Source>> {
        let is_here = self.node.content().is_ok_and(|store| store.get(&track.content).is_some());
        (is_here || self.daemon.peers().is_some()).then(|| {
            let piece = Default::default();
            let arriving = Default::default();
            let node = self.node.clone();
            let daemon = self.daemon.clone();
            Box::new(NodeContentSource { node, daemon, track: track.clone(), piece, arriving })
                as Box<dyn Source>
        })
    }

    fn password(&self) -> Option<String> {
        player_password(&self.node).ok().filter(|_| !is_player_password_unconfirmed(&self.node))
    }

    fn is_operator(&self, peer: SocketAddr, local: SocketAddr) -> bool {
        control_socket::is_open_to_tcp_client(&socket_path(self.node.data_dir()), peer, local)
    }
}

impl SubsonicEnvironment for NodeLibrary {
    fn now_millis(&self) -> u64 {
        self.node.milliseconds()
    }

    fn random_bytes(&self) -> [u8; 32] {
        random::bytes()
    }

    fn read_file(&self, file: PlayerFile) -> Result<Option<Vec<u8>>, String> {
        Ok(Some(read_player_file(&self.node, file)))
    }

    fn write_file(&self, file: PlayerFile, content: &[u8]) -> Result<(), String> {
        write_player_file(&self.node, file, content).map_err(|error| error.to_string())
    }
}

/// Binds the socket for players, and adds a problem if a configured address fails.
///
/// # Errors
/// If the default address fails. Whether that is a problem depends on the pages.
pub(crate) fn bind_player_socket(
    listen: Option<HttpListen>,
    access: &Access,
    problems: &mut Vec<Problem>,
) -> Result<Option<Http>, BindFailure> {
    let bind = |address| Http::bind(address).map_err(|error| BindFailure::for_tcp(address, &error));
    let bound = match listen {
        None => return bind(USUAL).map(Some),
        Some(HttpListen::Off) => return Ok(None),
        Some(HttpListen::At(address)) if !access.covers(address) => {
            Err(MusicProblem::PlayersExposed { address })
        }
        Some(HttpListen::At(address)) => bind(address).map_err(MusicProblem::NoPlayers),
    };
    Ok(bound.map_err(|problem| problems.push(problem.into())).ok())
}

/// The Subsonic API for the music of some pages, in which players can save nothing.
pub fn read_only_subsonic_api(
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    pages: ServedPagesFn,
) -> ReadOnlySubsonicApi {
    let node = node.clone();
    let daemon = daemon.clone();
    let library = Arc::new(NodeLibrary { node, daemon, selection: Some(pages) });
    ReadOnlySubsonicApi::new(library.clone(), library)
}

/// Serves players that may also query DNS, until the result is dropped.
///
/// # Errors
/// If the socket cannot be registered with the runtime.
pub(crate) fn serve_players(
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    http: Http,
    access: Arc<ArcSwap<Access>>,
) -> io::Result<RunningServer> {
    let admits = move |client: IpAddr| access.load().allows(client);
    let library =
        Arc::new(NodeLibrary { node: node.clone(), daemon: daemon.clone(), selection: None });
    let serving =
        serve_music(http, daemon.runtime(), library.clone(), Some(library), Arc::new(admits))?;
    daemon.set_content(serving.address());
    Ok(serving)
}
