//! Fetches one part of a site from peers (W1). A part is a content of one piece, so the scheduler of C3 requests it.

use std::{
    collections::BTreeSet,
    ops::Range,
    sync::{Arc, Mutex, OnceLock, Weak},
};

use bytes::Bytes;
use djdns_api::features::sites::MissingPart;
use djdns_base::{id::Id, time::Tick, util::mutex::lock};
use djdns_content::{
    limits::CONTENT_PATIENCE,
    pieces::Pieces,
    scheduler::{Prospects, Urgency},
    tree::Tree,
};
use djdns_os::clock;
use djdns_peers::{
    PeersContext, PeersService,
    content::{
        arrivals::{PieceSink, SinkOutcome},
        scheduling::{PieceDownload, SCHEDULER_INTERVAL, WantGuard},
    },
};
use tokio::time::timeout;

use super::{
    SitePart,
    limits::{SITE_SILENCE_TIMEOUT, SITE_SOURCE_TIMEOUT},
};

/// The sites for which hosts are being called, by the roots of their manifests.
#[derive(Default)]
struct SoughtSites(Mutex<BTreeSet<Id>>);

/// Takes the verified bytes of a whole part. May block.
pub(crate) type StorePartFn = Box<dyn Fn(&Bytes) + Send + Sync>;

/// A part that is being fetched, as far as its readers want it.
///
/// Once the part is whole, only the reads that wait for it hold its bytes. So a paused visitor, who keeps the fetches of her next parts,
/// holds none of them in memory.
pub(crate) struct PartFetch {
    peers: Arc<PeersContext>,
    /// The root of the site's manifest.
    site: Id,
    download: PieceDownload,
    handover: Arc<Mutex<PartHandover>>,
}

/// Passes a whole part to the reads that wait for it.
#[derive(Default)]
struct PartHandover {
    is_done: bool,
    /// The waiting reads own this slot.
    slot: Weak<OnceLock<Bytes>>,
}

impl PartHandover {
    /// The slot that will get the part. `None` if that has happened, and no read has it any more.
    fn subscribe(&mut self) -> Option<Arc<OnceLock<Bytes>>> {
        let slot = self.slot.upgrade().or_else(|| (!self.is_done).then(Arc::default))?;
        self.slot = Arc::downgrade(&slot);
        Some(slot)
    }

    fn deliver(&mut self, bytes: Bytes) {
        self.is_done = true;
        if let Some(slot) = self.slot.upgrade() {
            slot.get_or_init(|| bytes);
        }
    }
}

/// What a reader wants of a part.
pub(crate) struct PartRead {
    pub range: Range<usize>,
    /// The read ends as soon as so many bytes at the beginning of the range are here.
    pub least: usize,
    pub urgency: Urgency,
    /// Whether a visitor has got bytes of this response, so that she can no longer get an explanation.
    pub has_begun: bool,
}

struct PartSink {
    part: SitePart,
    handover: Arc<Mutex<PartHandover>>,
    store: StorePartFn,
}

impl PieceSink for PartSink {
    fn put(&self, _piece: u32, bytes: &[u8]) -> SinkOutcome {
        if !self.part.matches_bytes(bytes) {
            return SinkOutcome::False;
        }
        let bytes = Bytes::copy_from_slice(bytes);
        (self.store)(&bytes);
        lock(&self.handover).deliver(bytes);
        SinkOutcome::Stored
    }
}

impl PartFetch {
    /// `None` if the part has no bytes, or more than a piece.
    pub(crate) fn start(
        peers: &PeersService,
        site: Id,
        part: SitePart,
        store: StorePartFn,
    ) -> Option<PartFetch> {
        let tree = Tree::new(part.size.into(), vec![part.root])?;
        let handover = Arc::new(Mutex::default());
        let sink = Box::new(PartSink { part, handover: handover.clone(), store });
        let download = PieceDownload::start(&peers.shared, site, tree, Pieces::none(1), sink);
        Some(PartFetch { peers: peers.shared.clone(), site, download, handover })
    }

    pub(crate) fn is_whole(&self) -> bool {
        lock(&self.handover).is_done
    }

    pub(crate) fn want(&self, range: &Range<usize>, urgency: Urgency) -> WantGuard {
        self.download.want(range.start as u64..range.end as u64, urgency)
    }

    /// Waits for verified bytes. Works on any runtime. `None` if the part was whole before the read began.
    pub(crate) async fn read(&self, read: &PartRead) -> Result<Option<Bytes>, MissingPart> {
        let Some(whole) = lock(&self.handover).subscribe() else { return Ok(None) };
        let PartRead { range, least, urgency, has_begun } = read;
        let mut changes = self.download.changes();
        let mut want = None;
        let since = clock::monotonic_now();
        let mut patience = ReadPatience { since, source_at: since, has_begun: *has_begun };

        loop {
            let blocks = self.download.read_blocks(range.start as u64..range.end as u64, *least);
            if let Some(bytes) = blocks.or_else(|| Some(whole.get()?.slice(range.clone()))) {
                return Ok(Some(bytes));
            }
            want.get_or_insert_with(|| self.want(&(range.start..range.start + least), *urgency));

            if timeout(SCHEDULER_INTERVAL, changes.changed()).await.is_err() {
                let prospects = self.download.prospects();
                patience.check(prospects, clock::monotonic_now())?;
                if !prospects.has_source {
                    dial_site_hosts(&self.peers, self.site);
                }
            }
        }
    }
}

/// Decides when a reader gives up. A visitor soon gets an explanation for an absent site, but a download outlasts a gap in its line.
struct ReadPatience {
    since: Tick,
    source_at: Tick,
    has_begun: bool,
}

impl ReadPatience {
    fn check(&mut self, prospects: Prospects, now: Tick) -> Result<(), MissingPart> {
        if prospects.has_source {
            self.source_at = now;
        }
        let has_advanced = self.has_begun || prospects.advanced_at > self.since;
        let is_interrupted =
            self.has_begun || has_advanced && prospects.source_left_at > self.since;

        if now.since(self.source_at)
            >= if is_interrupted { CONTENT_PATIENCE } else { SITE_SOURCE_TIMEOUT }
        {
            return Err(MissingPart::NoSource { connected: prospects.peers });
        }
        let silence = now.since(prospects.advanced_at.max(self.since));
        let silence_max = if has_advanced { CONTENT_PATIENCE } else { SITE_SILENCE_TIMEOUT };
        if silence < silence_max { Ok(()) } else { Err(MissingPart::Late) }
    }
}

/// Waits until a node connects.
pub(crate) async fn wait_for_new_peer(peers: &PeersService) {
    peers.shared.introductions.wait_for_next_connection().await;
}

/// Connects to nodes that may have a site for a while, unless that is being done.
fn dial_site_hosts(peers: &Arc<PeersContext>, site: Id) {
    if lock(&peers.extensions.get_or_default::<SoughtSites>().0).insert(site) {
        let shared = peers.clone();
        peers.runtime.spawn(async move {
            let _ = timeout(SITE_SOURCE_TIMEOUT, shared.dial_holders_while_stalled(site, || None))
                .await;
            lock(&shared.extensions.get_or_default::<SoughtSites>().0).remove(&site);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second in which a read gives up, if a source sends until one second, and leaves in another.
    fn last_second(has_begun: bool, sends_until: u64, leaves_at: u64) -> u64 {
        let mut patience = ReadPatience { since: Tick::START, source_at: Tick::START, has_begun };
        let gives_up = |second: &u64| {
            let has_source = *second < leaves_at;
            let advanced_at = Tick(sends_until.min(*second) * 1000);
            let source_left_at = Tick(if has_source { 0 } else { leaves_at * 1000 });
            patience
                .check(
                    Prospects { has_source, advanced_at, source_left_at, peers: 1 },
                    Tick(second * 1000),
                )
                .is_err()
        };
        (1..).find(gives_up).unwrap()
    }

    #[test]
    fn only_waiting_reads_hold_a_whole_part() {
        let bytes = Bytes::from(vec![7; 100]);
        let mut handover = PartHandover::default();
        let slots = [handover.subscribe().unwrap(), handover.subscribe().unwrap()];
        handover.deliver(bytes.clone());
        assert!(slots.iter().all(|slot| slot.get() == Some(&bytes)));

        drop(slots);
        assert!(bytes.is_unique());
        assert!(handover.subscribe().is_none());
    }

    #[test]
    fn only_a_download_that_has_begun_waits_long() {
        assert_eq!(last_second(false, 0, 0), 10, "no peer has it");
        assert_eq!(last_second(false, 0, 999), 15, "the peer is silent");
        assert_eq!(last_second(false, 300, 316), 360, "a slow line, and then a gap");
        assert_eq!(last_second(true, 0, 0), 60);
    }
}
