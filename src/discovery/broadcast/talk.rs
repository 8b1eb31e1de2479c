//! The schedule of a node on the broadcast port (D2).
//!
//! A new node sends a few questions, because datagrams get lost. A node that receives a question, or the beacon of an
//! unknown node, sends its own beacon soon. After that each node repeats its beacon from time to time. So two nodes
//! find each other at once, whichever started first. Times are arguments.

use std::{net::IpAddr, time::Duration};

use djdns_base::time::{Tick, Timestamp, to_millis};
use djdns_beacon::Beacon;

use super::packet::Packet;
use crate::{
    intake::{BeaconIntake, IntakeOutcome},
    limits::*,
};

/// The state of one node. Times are ticks, in milliseconds.
pub(crate) struct BroadcastSchedule {
    beacon: Beacon,
    intake: BeaconIntake,
    seed: u64,
    /// How many questions it still sends.
    asks_left: usize,
    speaks_at: Tick,
    spoke_at: Option<Tick>,
}

impl BroadcastSchedule {
    /// A node that has just started, and sends at once.
    pub(crate) fn new(beacon: Beacon, seed: u64, ticks: Tick) -> BroadcastSchedule {
        let intake = BeaconIntake::new(beacon.key());
        let asks_left = LAN_ASKS.len();
        BroadcastSchedule { beacon, intake, seed, asks_left, speaks_at: ticks, spoke_at: None }
    }

    /// When it sends next.
    pub(crate) fn next_send_at(&self) -> Tick {
        self.speaks_at
    }

    /// The datagram to broadcast now; `None` if it is not time.
    pub(crate) fn take_due_datagram(&mut self, ticks: Tick) -> Option<Vec<u8>> {
        if ticks < self.speaks_at {
            return None;
        }
        let asks = self.asks_left > 0;
        let pause = match self.asks_left.checked_sub(1) {
            Some(left) => LAN_ASKS[LAN_ASKS.len() - 1 - left],
            None => LAN_TELL_INTERVAL,
        };
        self.asks_left = self.asks_left.saturating_sub(1);
        self.speaks_at = ticks + pause - pause / 4 + self.random_delay(pause / 2);
        self.spoke_at = Some(ticks);
        Some(Packet { asks, beacon: self.beacon.bytes() }.write())
    }

    /// Starts over, with a new beacon or in a new network.
    pub(crate) fn restart(&mut self, beacon: Option<Beacon>, ticks: Tick) {
        self.beacon = beacon.unwrap_or_else(|| self.beacon.clone());
        self.asks_left = LAN_ASKS.len();
        self.schedule_send_within(Duration::ZERO, ticks);
    }

    /// Takes a datagram. Returns a beacon to report.
    pub(crate) fn on_datagram(
        &mut self,
        bytes: &[u8],
        from: IpAddr,
        now: Timestamp,
        ticks: Tick,
    ) -> Option<Beacon> {
        let packet = Packet::read(bytes).ok()?;
        if packet.beacon == self.beacon.bytes() {
            return None;
        }
        match self.intake.receive_beacon(packet.beacon, Some(from), now, ticks) {
            IntakeOutcome::New(beacon) => {
                self.schedule_reply(ticks);
                Some(beacon)
            }
            IntakeOutcome::Known(beacon) => {
                if packet.asks {
                    self.schedule_reply(ticks);
                }
                beacon
            }
            // An outdated beacon of this node, or that of a copy of it.
            IntakeOutcome::Own(beacon) => Some(beacon),
            IntakeOutcome::Refused => None,
        }
    }

    /// Sends soon, after a random delay that grows with the number of nodes, so that answers do not collide.
    fn schedule_reply(&mut self, ticks: Tick) {
        let crowd = LAN_ANSWER_SPREAD.saturating_mul(self.intake.len() as u32);
        let spread = crowd.min(LAN_ANSWER_SPREAD_MAX);
        let later = self.random_delay(spread);
        self.schedule_send_within(later, ticks);
    }

    /// Sends after `later` at the latest, unless it has just sent.
    pub(crate) fn schedule_send_within(&mut self, later: Duration, ticks: Tick) {
        let earliest = self.spoke_at.map_or(Tick::START, |spoke| spoke + LAN_SPEAK_GAP);
        self.speaks_at = self.speaks_at.min(earliest.max(ticks + later));
    }

    /// A span below `most`, or zero, from the seed (xorshift64*, Vigna 2016).
    fn random_delay(&mut self, most: Duration) -> Duration {
        self.seed ^= self.seed >> 12;
        self.seed ^= self.seed << 25;
        self.seed ^= self.seed >> 27;
        self.seed = self.seed.max(1);
        let random = self.seed.wrapping_mul(0x2545_f491_4f6c_dd1d);
        Duration::from_millis(random.checked_rem(to_millis(most)).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {

    use djdns_base::key::SecretKey;

    use super::*;

    fn beacon(n: u8) -> Beacon {
        let key = SecretKey::from_seed(&[n; 32]);
        Beacon::sign(&key, &["192.0.2.1:31415".parse().unwrap()], 1000).unwrap()
    }

    fn ip(n: u8) -> IpAddr {
        [192, 0, 2, n].into()
    }

    /// Runs two nodes, and returns the milliseconds from the start of the second one until both have found each other.
    /// Datagrams are dropped whenever `lost` returns true.
    fn meet(first_at: u64, second_at: u64, mut lost: impl FnMut() -> bool) -> Option<u64> {
        let mut nodes = [(1, first_at), (2, second_at)]
            .map(|(n, at)| (BroadcastSchedule::new(beacon(n), u64::from(n), Tick(at)), false));
        for ticks in 0..second_at + 60_000 {
            for at in 0..2 {
                let Some(packet) = nodes[at].0.take_due_datagram(Tick(ticks)) else { continue };
                let (other, met) = &mut nodes[1 - at];
                if ticks >= [second_at, first_at][at] && !lost() {
                    *met |= other
                        .on_datagram(&packet, ip(at as u8), Timestamp(0), Tick(ticks))
                        .is_some();
                }
            }
            if nodes.iter().all(|(_, met)| *met) {
                return Some(ticks - second_at);
            }
        }
        None
    }

    /// D2 accepts: two nodes that started at any time, with the broadcast alone.
    #[test]
    #[ignore = "computes for long: tests/run heavy"]
    fn two_nodes_meet_within_two_seconds() {
        for (first, second) in [(0, 0), (0, 1), (0, 499), (0, 1600), (0, 20_000), (0, 86_400_000)] {
            let first = first.max(second.min(86_300_000) / 2 * u64::from(second > 1_000_000));
            let met = meet(first, second, || false);
            assert!(met.is_some_and(|ms| ms <= 2000), "{first} {second}: {met:?}");
        }
    }

    #[test]
    fn nodes_meet_despite_lost_datagrams() {
        for phase in 0..3 {
            let mut count = phase;
            let lost = || {
                count += 1;
                count % 3 == 0
            };
            let met = meet(0, 5000, lost);
            assert!(met.is_some_and(|ms| ms <= 3000), "{phase}: {met:?}");
        }
    }

    #[test]
    fn answers_to_endless_questions_are_limited() {
        let mut talk = BroadcastSchedule::new(beacon(1), 1, Tick(0));
        let question = Packet { asks: true, beacon: beacon(2).bytes() }.write();
        let seconds = 600;
        let spoken = (0..seconds * 1000).filter(|ticks| {
            talk.on_datagram(&question, ip(2), Timestamp(0), Tick(*ticks));
            talk.take_due_datagram(Tick(*ticks)).is_some()
        });
        let gap = LAN_SPEAK_GAP.as_millis() as u64;
        let most = seconds * 1000 / gap + 1;
        let spoken = spoken.count() as u64;
        assert!(spoken > seconds / 2 && spoken <= most, "{spoken} of at most {most}");
    }

    #[test]
    fn idle_nodes_rarely_send() {
        let mut talk = BroadcastSchedule::new(beacon(1), 1, Tick(0));
        let hour = 3600 * 1000;
        let spoken = (0..hour)
            .filter(|ticks| talk.take_due_datagram(Tick(*ticks)).is_some())
            .count() as u128;
        let expected = u128::from(hour) / LAN_TELL_INTERVAL.as_millis();
        assert!(spoken > expected / 2 && spoken < expected * 2, "{spoken}");
        talk.restart(Some(beacon(3)), Tick(hour));
        assert!(talk.next_send_at().since(Tick(hour)) <= LAN_SPEAK_GAP);
        let said = talk.take_due_datagram(talk.next_send_at()).unwrap();
        let packet = Packet::read(&said).unwrap();
        assert!(packet.asks);
        assert_eq!(packet.beacon, beacon(3).bytes());
    }

    /// D2 refuses: malformed datagrams, and this node's own.
    #[test]
    fn malformed_and_own_datagrams_get_no_answer() {
        let mut talk = BroadcastSchedule::new(beacon(1), 1, Tick(0));
        let own = talk.take_due_datagram(Tick(0)).unwrap();
        let next = talk.next_send_at();
        let forged = Packet { asks: true, beacon: &[0x94; 200] }.write();
        for bytes in [&own[..], b"", b"djdns/1", &forged] {
            assert_eq!(talk.on_datagram(bytes, ip(2), Timestamp(0), Tick(1)), None);
        }
        assert_eq!(talk.next_send_at(), next);
    }
}
