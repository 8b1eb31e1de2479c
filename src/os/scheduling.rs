//! Processors, time slices, priorities and timer slack of threads.
//!
//! These settings reduce DNS latency while the rest of the process is busy, and wake-ups while it is idle. If the kernel
//! refuses them, responses are only slower and wake-ups more frequent.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        pub use self::linux::{TimerSlack, claim_processor, lower_priority};
    }
    _ => {
        mod portable;
        pub use self::portable::{TimerSlack, claim_processor, lower_priority};
    }
}
