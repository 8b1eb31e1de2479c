//! Pins threads to processors, and sets their time slices, nice values and timer slack.

use std::{fs, io, num::NonZeroU64, time::Duration};

use rustix::{
    process::{getpriority_process, setpriority_process},
    thread::{
        CpuSet, current_timer_slack, sched_getaffinity, sched_setaffinity, set_current_timer_slack,
    },
};

/// The time slice that a DNS thread requests (choice: the least that Linux accepts; hundreds of
/// answers, shorter than any change of a page).
const DNS_WORKER_TURN: Duration = Duration::from_micros(100);
/// Nice value of a thread that imports a page (choice: half way; with a higher one the user would
/// wait for ever on a busy machine).
const NICE_OF_IMPORTS: i32 = 10;

/// The time slice of a thread of low priority (choice: the most that Linux accepts).
const LOW_PRIORITY_TIME_SLICE: Duration = Duration::from_millis(100);

/// Pins the calling thread to the `n`th processor of this process, and shortens its time slices.
pub fn claim_processor(n: usize) {
    pin(n);
    // Applying an update to a page takes part of a millisecond, for which a query would have to wait otherwise.
    if let Err(error) = set_time_slice(DNS_WORKER_TURN) {
        tracing::info!(%error, "cannot shorten a DNS worker's time slice; responses may be slower");
    }
}

/// Permanently lowers the priority of the calling thread and of the threads that it starts (setpriority(2)).
pub fn lower_priority() -> io::Result<()> {
    // On Linux this affects the calling thread only.
    setpriority_process(None, NICE_OF_IMPORTS)?;
    // Whatever its nice value, a thread near the end of its slice is not preempted, and then runs until the next tick of
    // the kernel's clock. Long slices end rarely, and leave the thread's share of the processor as it is.
    // `SCHED_IDLE` does no better.
    set_time_slice(LOW_PRIORITY_TIME_SLICE)
}

/// Lets the timeouts of the calling thread end late, until this is dropped. Threads that it starts meanwhile keep that
/// slack for good (PR_SET_TIMERSLACK in prctl(2)). Notifications wake a thread without delay.
pub struct TimerSlack {
    before: Option<NonZeroU64>,
}

impl TimerSlack {
    pub fn set(slack: Duration) -> TimerSlack {
        let before = current_timer_slack().ok().and_then(NonZeroU64::new);
        let nanoseconds = slack.as_nanos() as u64;
        // With 32 bits, prctl(2) takes four seconds at most.
        if before.is_some() && set_current_timer_slack(NonZeroU64::new(nanoseconds)).is_err() {
            let _ = write_timer_slack(nanoseconds);
        }
        TimerSlack { before }
    }
}

impl Drop for TimerSlack {
    fn drop(&mut self) {
        if self.before.is_some() {
            let _ = set_current_timer_slack(self.before);
        }
    }
}

/// Sets the timer slack of the calling thread through procfs, where the file is not in the `task` directory.
fn write_timer_slack(nanoseconds: u64) -> io::Result<()> {
    let task = fs::read_link("/proc/thread-self")?;
    let id = task.file_name().ok_or(io::ErrorKind::NotFound)?;
    fs::write(format!("/proc/{}/timerslack_ns", id.display()), nanoseconds.to_string())
}

/// Pins the thread, so that its data stays in that processor's cache.
fn pin(n: usize) {
    let Ok(allowed) = sched_getaffinity(None) else { return };
    let all = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu));
    if let Some(own) = all.cycle().nth(n) {
        let mut set = CpuSet::new();
        set.set(own);
        if let Err(error) = sched_setaffinity(None, &set) {
            tracing::info!(%error, "cannot pin a DNS worker to a processor; responses may be slower");
        }
    }
}

/// Asks for time slices of this length. Since Linux 6.12 a waking thread with a shorter slice preempts the running
/// one. Earlier versions ignore the length.
#[expect(unsafe_code, reason = "no library has sched_setattr(2) for normal threads")]
fn set_time_slice(turn: Duration) -> io::Result<()> {
    let attributes = SchedAttr {
        size: size_of::<SchedAttr>() as u32,
        policy: 0,
        flags: KEEP_POLICY,
        nice: getpriority_process(None).unwrap_or(0),
        priority: 0,
        turn: turn.as_nanos() as u64,
        deadline: 0,
        period: 0,
    };
    // SAFETY: the kernel reads `size` octets from the pointer and keeps none of them. 0 is the calling
    // thread, and the last 0 means no flags.
    let done = unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0) };
    if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Keeps the scheduling policy that the administrator chose (SCHED_FLAG_KEEP_POLICY).
const KEEP_POLICY: u64 = 0x08;

/// `struct sched_attr` in its first version (sched_setattr(2)).
#[repr(C)]
struct SchedAttr {
    size: u32,
    policy: u32,
    flags: u64,
    nice: i32,
    priority: u32,
    /// Length of a time slice in nanoseconds (`sched_runtime`).
    turn: u64,
    deadline: u64,
    period: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_worker_is_pinned_and_keeps_its_nice_value() {
        let one = std::thread::spawn(|| {
            setpriority_process(None, 3).unwrap();
            claim_processor(100);
            assert_eq!(sched_getaffinity(None).unwrap().count(), 1);
            assert_eq!(getpriority_process(None).unwrap(), 3);
            if let Some(turn) = turn() {
                assert_eq!(turn, DNS_WORKER_TURN.as_nanos());
            }
        });
        one.join().unwrap();
    }

    #[test]
    fn an_import_has_low_priority_and_long_slices() {
        let one = std::thread::spawn(|| {
            lower_priority().unwrap();
            assert_eq!(getpriority_process(None).unwrap(), NICE_OF_IMPORTS);
            assert!(turn().is_none_or(|turn| turn == LOW_PRIORITY_TIME_SLICE.as_nanos()));
        });
        one.join().unwrap();
    }

    #[test]
    fn only_new_threads_keep_the_timer_slack() {
        let own = || current_timer_slack().unwrap();
        let before = own();
        let slack = TimerSlack::set(Duration::from_secs(1));
        let inherited = std::thread::spawn(own).join().unwrap();
        write_timer_slack(2_000_000_000).unwrap();
        let written = own();
        drop(slack);
        assert_eq!([inherited, written, own()], [1_000_000_000, 2_000_000_000, before]);
    }

    /// The time slice of the calling thread in nanoseconds; `None` where the kernel has no such setting.
    #[expect(unsafe_code, reason = "no library has sched_getattr(2)")]
    fn turn() -> Option<u128> {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
        let mut numbers = release.split('.').map_while(|part| part.parse::<u32>().ok());
        let kernel = (numbers.next().unwrap(), numbers.next().unwrap());
        let size = size_of::<SchedAttr>() as u32;
        let mut found = SchedAttr {
            size,
            policy: 0,
            flags: 0,
            nice: 0,
            priority: 0,
            turn: 0,
            deadline: 0,
            period: 0,
        };
        // SAFETY: the kernel writes at most `size` octets to the pointer.
        let done = unsafe { libc::syscall(libc::SYS_sched_getattr, 0, &raw mut found, size, 0u32) };
        assert_eq!(done, 0);
        (kernel >= (6, 12)).then(|| found.turn.into())
    }
}
