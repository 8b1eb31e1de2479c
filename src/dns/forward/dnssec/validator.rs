//! The keys and delegations that one network has verified, and what it knows about its upstreams.

use std::{
    num::NonZeroUsize,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_base::{
    time::{MonotonicClock, Tick},
    util::mutex::lock,
};
use foldhash::quality::RandomState;
use lru::LruCache;
use tokio::sync::Semaphore;

use super::{BogusError, ValidationSettings, forgeries::ForgeryDetector, zone::VerifiedZone};
use crate::limits::{DNSSEC_BACKGROUND_MAX, DNSSEC_KEYS_REFETCH_AGE, DNSSEC_ZONES_MAX};

/// The state of validation in one network.
pub(crate) struct Validator {
    pub(super) settings: ValidationSettings,
    /// Returns milliseconds on a monotonic clock.
    pub(super) ticks: MonotonicClock,
    /// By the cache key of a name, which its route gives.
    slots: Mutex<LruCache<Box<[u8]>, ZoneCutSlot, RandomState>>,
    /// Permits for validations that continue after their client's timeout.
    pub(super) background: Semaphore,
    /// Whether each upstream has sent the root's keys without signatures, and no signature since.
    pub(super) strips: Vec<AtomicBool>,
    /// Why the root's keys were rejected last time.
    pub(super) root_failure: Mutex<Option<BogusError>>,
    pub forgeries: Mutex<ForgeryDetector>,
}

#[derive(Default)]
struct ZoneCutSlot {
    known: Option<CachedZoneCut>,
    /// Held while the name's queries are running.
    fetching: Arc<tokio::sync::Mutex<()>>,
}

struct CachedZoneCut {
    cut: Result<ZoneCut, BogusError>,
    since: Tick,
    until: Tick,
}

/// Which zone begins at a name.
#[derive(Clone)]
pub(super) enum ZoneCut {
    None,
    Unsigned,
    Signed(Arc<VerifiedZone>),
}

impl Validator {
    pub(crate) fn new(
        settings: ValidationSettings,
        upstreams: usize,
        ticks: MonotonicClock,
    ) -> Validator {
        let most = NonZeroUsize::new(DNSSEC_ZONES_MAX).unwrap_or(NonZeroUsize::MIN);
        Validator {
            settings,
            ticks,
            slots: Mutex::new(LruCache::with_hasher(most, RandomState::default())),
            background: Semaphore::new(DNSSEC_BACKGROUND_MAX),
            strips: (0..upstreams).map(|_| AtomicBool::new(false)).collect(),
            root_failure: Mutex::default(),
            forgeries: Mutex::default(),
        }
    }

    /// Which zone begins at a name, if that is cached.
    pub(super) fn cached_zone_cut(&self, key: &[u8]) -> Option<Result<ZoneCut, BogusError>> {
        let now = self.ticks.now();
        let mut slots = lock(&self.slots);
        let known = slots.get(key)?.known.as_ref()?;
        (now < known.until).then(|| known.cut.clone())
    }

    pub(super) fn cache_zone_cut(
        &self,
        key: Box<[u8]>,
        cut: Result<ZoneCut, BogusError>,
        lifetime: Duration,
    ) {
        let since = self.ticks.now();
        let known = CachedZoneCut { cut, since, until: since + lifetime };
        lock(&self.slots).get_or_insert_mut(key, ZoneCutSlot::default).known = Some(known);
    }

    /// The lock that is held while the queries for a name are running.
    pub(super) fn fetch_lock_for(&self, key: Box<[u8]>) -> Arc<tokio::sync::Mutex<()>> {
        lock(&self.slots).get_or_insert(key, ZoneCutSlot::default).fetching.clone()
    }

    /// Drops the keys of a zone, which may have a new key. Returns false if they were fetched just now.
    pub(super) fn forget_zone_keys(&self, key: &[u8]) -> bool {
        let now = self.ticks.now();
        let mut slots = lock(&self.slots);
        let Some(slot) = slots.get_mut(key) else { return true };

        slot.known.take_if(|known| now >= known.since + DNSSEC_KEYS_REFETCH_AGE);
        slot.known.is_none()
    }

    /// Forgets all keys and delegations.
    pub(crate) fn flush_cache(&self) {
        lock(&self.slots).clear();
    }

    /// Forgets the keys and the delegation at a name, in every scope.
    pub(crate) fn flush_name(&self, name: &[u8]) {
        let mut slots = lock(&self.slots);
        for (_, slot) in slots.iter_mut().filter(|(key, _)| key.starts_with(name)) {
            slot.known = None;
        }
    }

    /// Whether the upstream with this index removes signatures.
    pub(crate) fn strips_signatures(&self, upstream: usize) -> bool {
        self.strips[upstream].load(Ordering::Relaxed)
    }

    /// Why the root's signed keys are rejected, so that no public name resolves.
    pub(crate) fn root_failure(&self) -> Option<BogusError> {
        lock(&self.root_failure).clone()
    }
}
