//! The clock, randomness, disk and features of a node.
//!
//! A process passes in those of the machine. The simulation passes in its own, so that one seed
//! decides everything that a node does there.

use std::sync::Arc;

use djdns_base::features::FeatureList;
use djdns_os::{clock, random};
use djdns_store::disk::{Disk, RealDisk};

/// Clock, randomness, disk and features of a node. Clones share them.
#[derive(Clone)]
pub struct Environment {
    /// The features of the program. A data directory that they have used must not be opened without them.
    pub features: FeatureList,
    pub disk: Arc<dyn Disk>,
    /// Milliseconds since 1970 (UTC).
    pub milliseconds: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// Milliseconds of a monotonic clock with any start.
    pub ticks: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// Unpredictable bytes: keys are made of them.
    pub random: Arc<dyn Fn() -> [u8; 32] + Send + Sync>,
    /// Whether an empty directory gets the demonstration.
    pub demonstration: bool,
    /// Whether the process ends with the node, which then need not free its memory: a million names
    /// take a second.
    pub ends_with_process: bool,
}

impl Environment {
    /// Clock, randomness and disk of this machine.
    pub fn real(features: FeatureList) -> Environment {
        Environment {
            features,
            disk: Arc::new(RealDisk),
            milliseconds: Arc::new(clock::milliseconds),
            ticks: Arc::new(clock::ticks),
            random: Arc::new(random::bytes),
            demonstration: true,
            ends_with_process: true,
        }
    }

    /// Seconds since 1970 (UTC).
    pub fn now(&self) -> u64 {
        (self.milliseconds)() / 1000
    }
}

#[cfg(test)]
mod tests {
    use std::{
        path::Path,
        sync::atomic::{AtomicU64, Ordering},
    };

    use djdns_store::fake::{FakeDisk, Survival};

    use super::*;
    use crate::Node;

    fn open(disk: &FakeDisk, clock: &Arc<AtomicU64>) -> Arc<Node> {
        let clock = clock.clone();
        let env = Environment {
            disk: Arc::new(disk.clone()),
            milliseconds: Arc::new(move || clock.load(Ordering::Relaxed)),
            ticks: Arc::new(clock::ticks),
            random: Arc::new(|| [7; 32]),
            demonstration: true,
            ends_with_process: false,
            features: FeatureList::EMPTY,
        };
        Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
    }

    #[test]
    fn a_node_uses_the_given_disk_and_clock() {
        let disk = FakeDisk::new();
        let clock = Arc::new(AtomicU64::new(5_500));
        let node = open(&disk, &clock);
        assert_eq!((node.now(), node.pages().len()), (5, 4));
        assert_eq!(node.key(), djdns_base::key::SecretKey::from_seed(&[7; 32]).public());
        clock.store(9_000, Ordering::Relaxed);
        assert_eq!((node.now(), node.milliseconds()), (9, 9_000));
        drop(node);
        // Everything was synced: the least and the most that a crash may keep are the same.
        for survival in Survival::all().take(2) {
            let again = open(&disk.reboot(survival), &clock);
            assert_eq!((again.pages().len(), again.notices()), (4, vec![]));
        }
    }
}
