//! Measures for how long a page has not caught up with a node that has a seat, whatever the cause (N3). Callers pass the time.

use std::time::Duration;

use crate::{key::PublicKey, limits::SYNC_STALL_TIME, time::Tick};

/// How often a page is looked at while it lacks something (choice). A longer gap is a suspended machine, and does not count.
pub(super) const LOOK_INTERVAL: Duration = Duration::from_secs(15);

/// What has arrived of a page, while it lacks something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Lack {
    pub height: u64,
    /// Whether a newer seal is missing. Otherwise only open statements are.
    pub is_seal: bool,
    /// How much has arrived of the next seal, or of a snapshot.
    pub parts: u64,
    /// The number of responses that have brought open statements.
    pub admitted: u64,
}

impl Lack {
    /// Whether anything that is missing has arrived since. Open statements do not bring a seal nearer.
    fn is_progress_from(&self, before: &Lack) -> bool {
        self.height != before.height
            || self.parts > before.parts
            || !self.is_seal && self.admitted != before.admitted
    }
}

/// A fetch that makes no progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stall {
    /// A node with a seat that has shown what is missing here.
    pub peer: PublicKey,
    /// For how long such a node has been connected since the last progress.
    pub duration: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Fetch {
    lack: Lack,
    stall: Stall,
    /// When such a node was last seen, and whether it is still connected.
    seen_at: Tick,
    is_connected: bool,
}

/// The watch on one page.
#[derive(Debug, Default)]
pub(super) struct StallWatch(Option<Fetch>);

impl StallWatch {
    /// Notes that a connected node with a seat has something that is missing here.
    pub(super) fn on_lacking(&mut self, peer: PublicKey, lack: Lack, now: Tick) {
        let duration = match self.0.filter(|fetch| !lack.is_progress_from(&fetch.lack)) {
            Some(fetch) if fetch.is_connected => {
                fetch.stall.duration + now.since(fetch.seen_at).min(2 * LOOK_INTERVAL)
            }
            Some(fetch) => fetch.stall.duration,
            None => Duration::ZERO,
        };

        let stall = Stall { peer, duration };
        self.0 = Some(Fetch { lack, stall, seen_at: now, is_connected: true });
    }

    /// Notes that no connected node has anything more. A bad line also breaks connections, so the count goes on when a peer that
    /// has left returns.
    pub(super) fn on_nothing_shown(
        &mut self,
        height: u64,
        is_connected: impl Fn(&PublicKey) -> bool,
    ) {
        let Some(fetch) = &mut self.0 else { return };
        fetch.is_connected = false;
        if height != fetch.lack.height || is_connected(&fetch.stall.peer) {
            self.clear();
        }
    }

    pub(super) fn clear(&mut self) {
        self.0 = None;
    }

    /// The stall, if it has lasted long. It ends soon after the peer has gone, because that machine may just be off.
    pub(super) fn stall(&self, now: Tick) -> Option<Stall> {
        let fetch = self.0.filter(|fetch| now.since(fetch.seen_at) < SYNC_STALL_TIME)?;
        Some(fetch.stall).filter(|stall| stall.duration >= SYNC_STALL_TIME)
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;
    use crate::key::SecretKey;

    const SEAL: Lack = Lack { height: 4, is_seal: true, parts: 0, admitted: 0 };

    fn at(second: u64) -> Tick {
        Tick(second * 1000)
    }

    fn lack(watch: &mut StallWatch, lack: Lack, seconds: Range<u64>) -> bool {
        let peer = SecretKey::from_seed(&[1; 32]).public();
        for second in seconds.clone() {
            watch.on_lacking(peer, lack, at(second));
        }
        watch.stall(at(seconds.end)).is_some()
    }

    #[test]
    fn any_progress_restarts_the_count() {
        let mut watch = StallWatch::default();
        assert!(!lack(&mut watch, SEAL, 0..120));
        assert!(lack(&mut watch, SEAL, 120..121));
        assert!(lack(&mut watch, Lack { is_seal: false, ..SEAL }, 121..122), "another peer");
        assert!(!lack(&mut watch, Lack { parts: 1, ..SEAL }, 122..240));
    }

    #[test]
    fn only_the_time_with_the_peer_counts() {
        let mut watch = StallWatch::default();
        lack(&mut watch, SEAL, 0..100);
        watch.on_nothing_shown(4, |_| false);
        assert!(!lack(&mut watch, SEAL, 1000..1010));
        assert!(lack(&mut watch, SEAL, 1010..1030));

        watch.on_nothing_shown(4, |_| false);
        assert!(watch.stall(at(1060)).is_some());
        assert_eq!(watch.stall(at(1200)), None, "the peer is off");
    }

    #[test]
    fn a_stall_ends_when_nothing_is_missing() {
        for (height, is_connected) in [(5, false), (4, true)] {
            let mut watch = StallWatch::default();
            assert!(lack(&mut watch, SEAL, 0..130));
            watch.on_nothing_shown(height, |_| is_connected);
            assert_eq!(watch.stall(at(130)), None);
        }
    }
}
