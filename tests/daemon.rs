//! The daemon as a process: killed under load, started on damaged data, with a full disk, and stopped. No
//! acknowledged change is ever missing. Also its peers, secondaries that copy its pages, floods of packets,
//! and commands that need a real process.
//!
//! The longest tests run in a small version. These commands run the whole:
//!
//! ```text
//! DJDNS_FULL=1 tests/run --test daemon endurance -- --nocapture --test-threads 1
//!     10,000,000 fuzzed packets over UDP and TCP, memory within 5 % of that at 1,000,000;
//!     10,000 silent TCP connections, 200 slow writers and 200 that never read
//! DJDNS_FULL=1 tests/run --test daemon kills
//!     500 kills under load in ten directories (tests/daemon/kills.rs)
//! DJDNS_FULL=1 tests/run --test daemon lan::soak -- --nocapture
//!     five nodes seal one page through ten minutes of faults; DJDNS_SEED=7 chooses other faults
//! DJDNS_FULL=1 tests/run --test daemon after_a_long_cut
//!     a seal within 10 s after a partition of five minutes
//! benches/load_1m.sh and benches/answers_during.sh
//!     a page of 1,000,000 names: founded, started, imported while others are answered
//! DJDNS_SEED=7 tests/run --test dns differential
//!     other random questions to djdns, NSD, Knot and Unbound
//! ```
//!
//! `--test-threads 1`, because the two tests of `endurance` would disturb each other's measurements.

#![cfg(target_os = "linux")]

mod daemon {
    mod agents;
    mod backup;
    pub mod bounds;
    pub mod commands;
    mod console;
    pub mod damage;
    pub mod encrypted;
    pub mod examples;
    pub mod images;
    mod inputs;
    pub mod kills;
    pub mod load;
    mod machines;
    pub mod operations;
    mod peers;
    mod released;
    pub mod service;
    mod settings;
    #[cfg(not(feature = "portable"))]
    mod systemd;
    mod versions;
    /// Thousands of connections and millions of packets.
    mod endurance {
        pub mod crowd;
        pub mod fuzz;
        pub mod packets;
        pub mod process;
    }
    /// Daemons on a local network that the test makes from network namespaces.
    mod lan {
        #[cfg(not(feature = "portable"))]
        mod agents;
        mod clock;
        mod content;
        mod dht;
        mod discovery;
        mod firewall;
        mod five_homes;
        mod founding;
        mod friends;
        mod homes;
        mod indirect;
        mod inviting;
        mod node;
        mod refused_sends;
        mod relay;
        mod routers;
        mod sealing;
        mod soak;
        mod stories;
        mod story;
    }
    /// NSD, Knot and BIND as secondaries, with signed transfers.
    mod secondaries {
        mod configured;
        mod primary;
        mod servers;
        mod slow;
    }
}
mod support;
