//! Measures for how long a page has not caught up with a peer, whatever the cause (N3). Callers pass the time.

use std::time::Duration;

use djdns_base::{key::PublicKey, time::Tick};

use crate::limits::SYNC_STALL_TIMEOUT;

/// How often a page is looked at while it lacks something (choice). A longer gap is a suspended machine, and does not count.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// From this time without progress, a peer that leaves has not just been switched off (choice: longer than a dead connection
/// lasts). A line that loses large packets ends its connections, and lets no new connection through.
const SUSPICIOUS_STALL_TIME: Duration = Duration::from_secs(40);
/// For how long such a stall is remembered without the peer (choice: the peer may be off by now).
const STALL_MEMORY_TIME: Duration = Duration::from_secs(3600);

/// What has arrived of a page, from any peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProgressCounters {
    pub height: u64,
    /// How much has arrived of the next seal, or of a snapshot.
    pub parts: u64,
    /// The number of responses that have brought open statements.
    pub admitted: u64,
}

/// What a peer has shown, and is missing here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MissingDataKind {
    Seal,
    Statements,
}

impl ProgressCounters {
    /// Whether anything that is missing has arrived since. Open statements do not bring a seal nearer.
    fn is_progress_from(&self, before: &ProgressCounters, lack: MissingDataKind) -> bool {
        self.height != before.height
            || self.parts > before.parts
            || lack == MissingDataKind::Statements && self.admitted != before.admitted
    }
}

/// A fetch that makes no progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The node that has shown what is missing here.
    pub peer: PublicKey,
    /// The time since the last progress.
    pub duration: Duration,
}

#[derive(Clone, Copy, Debug)]
struct WatchedFetch {
    lack: MissingDataKind,
    arrivals: ProgressCounters,
    stall: Stall,
    /// When the peer was last seen, and whether it is still connected.
    seen_at: Tick,
    is_connected: bool,
}

impl WatchedFetch {
    /// The time without progress. The time without the peer counts only after a suspicious time with it.
    fn stalled_duration(&self, now: Tick) -> Duration {
        let unseen = now.since(self.seen_at);
        let duration = self.stall.duration;

        if self.is_connected {
            duration + unseen.min(2 * CHECK_INTERVAL)
        } else if unseen >= STALL_MEMORY_TIME {
            Duration::ZERO
        } else if duration >= SUSPICIOUS_STALL_TIME {
            duration + unseen
        } else {
            duration
        }
    }
}

/// The watch on one page.
#[derive(Debug, Default)]
pub(super) struct StallWatch(Option<WatchedFetch>);

impl StallWatch {
    /// Notes that a connected node has something that is missing here.
    pub(super) fn on_data_missing(
        &mut self,
        peer: PublicKey,
        lack: MissingDataKind,
        arrivals: ProgressCounters,
        now: Tick,
    ) {
        let stalled = self.0.filter(|fetch| !arrivals.is_progress_from(&fetch.arrivals, lack));
        let duration = stalled.map_or(Duration::ZERO, |fetch| fetch.stalled_duration(now));

        let stall = Stall { peer, duration };
        self.0 = Some(WatchedFetch { lack, arrivals, stall, seen_at: now, is_connected: true });
    }

    /// Notes that no connected node has anything more. A bad line also breaks connections, so the count continues when a peer that
    /// has left returns, unless another peer has delivered meanwhile.
    pub(super) fn on_nothing_missing(
        &mut self,
        arrivals: ProgressCounters,
        is_connected: impl Fn(&PublicKey) -> bool,
    ) {
        let Some(fetch) = &mut self.0 else { return };
        fetch.is_connected = false;
        if arrivals.is_progress_from(&fetch.arrivals, fetch.lack) || is_connected(&fetch.stall.peer)
        {
            self.clear();
        }
    }

    pub(super) fn clear(&mut self) {
        self.0 = None;
    }

    /// The stall, if it has lasted long.
    pub(super) fn current_stall(&self, now: Tick) -> Option<Stall> {
        let fetch = self.0?;
        let duration = fetch.stalled_duration(now);
        (duration >= SYNC_STALL_TIMEOUT).then_some(Stall { duration, ..fetch.stall })
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use djdns_base::key::SecretKey;

    use super::*;

    const BEFORE: ProgressCounters = ProgressCounters { height: 4, parts: 0, admitted: 0 };

    fn at(second: u64) -> Tick {
        Tick(second * 1000)
    }

    fn lack(
        watch: &mut StallWatch,
        lack: MissingDataKind,
        arrivals: ProgressCounters,
        seconds: Range<u64>,
    ) -> bool {
        let peer = SecretKey::from_seed(&[1; 32]).public();
        for second in seconds.clone() {
            watch.on_data_missing(peer, lack, arrivals, at(second));
        }
        watch.current_stall(at(seconds.end)).is_some()
    }

    #[test]
    fn any_progress_restarts_the_count() {
        let mut watch = StallWatch::default();
        assert!(!lack(&mut watch, MissingDataKind::Seal, BEFORE, 0..119));
        assert!(lack(&mut watch, MissingDataKind::Seal, BEFORE, 119..121));
        assert!(lack(&mut watch, MissingDataKind::Statements, BEFORE, 121..122), "another peer");
        assert!(!lack(
            &mut watch,
            MissingDataKind::Seal,
            ProgressCounters { parts: 1, ..BEFORE },
            122..240
        ));
    }

    #[test]
    fn a_laptop_that_is_closed_is_no_stall() {
        let mut watch = StallWatch::default();
        lack(&mut watch, MissingDataKind::Seal, BEFORE, 0..30);
        watch.on_nothing_missing(BEFORE, |_| false);

        assert_eq!(watch.current_stall(at(1000)), None);
        assert!(!lack(&mut watch, MissingDataKind::Seal, BEFORE, 1000..1010));
    }

    #[test]
    fn a_stall_outlasts_the_connection_that_it_ends() {
        let mut watch = StallWatch::default();
        lack(&mut watch, MissingDataKind::Seal, BEFORE, 0..60);
        watch.on_nothing_missing(BEFORE, |_| false);

        assert_eq!(watch.current_stall(at(119)), None);
        assert!(watch.current_stall(at(120)).is_some());
        assert_eq!(watch.current_stall(at(4000)), None, "the peer may be off by now");
    }

    #[test]
    fn a_stall_ends_when_nothing_is_missing() {
        for (height, is_connected) in [(5, false), (4, true)] {
            let mut watch = StallWatch::default();
            assert!(lack(&mut watch, MissingDataKind::Seal, BEFORE, 0..130));
            watch.on_nothing_missing(ProgressCounters { height, ..BEFORE }, |_| is_connected);
            assert_eq!(watch.current_stall(at(130)), None);
        }
    }

    #[test]
    fn statements_from_another_peer_end_their_stall() {
        for (missing, is_stalled) in
            [(MissingDataKind::Statements, false), (MissingDataKind::Seal, true)]
        {
            let mut watch = StallWatch::default();
            assert!(lack(&mut watch, missing, BEFORE, 0..130));
            watch.on_nothing_missing(ProgressCounters { admitted: 1, ..BEFORE }, |_| false);
            assert_eq!(watch.current_stall(at(130)).is_some(), is_stalled, "{missing:?}");
        }
    }
}
