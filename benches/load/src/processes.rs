//! Measures the processor time of other processes.

use std::{
    process::{Command, Stdio},
    time::Instant,
};

/// The processor time of a process in microseconds, with its ended threads.
pub fn used(pid: u32) -> i64 {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: each call writes only to the variable that it is given.
    let is_read = unsafe {
        libc::clock_getcpuclockid(pid as libc::pid_t, &raw mut clock) == 0
            && libc::clock_gettime(clock, &raw mut time) == 0
    };
    assert!(is_read, "the process {pid} has ended");
    time.tv_sec * 1_000_000 + time.tv_nsec / 1000
}

pub fn run(program: &str, arguments: &[&str]) {
    let (before, begun) = (used_by_children(), Instant::now());
    let output = Command::new(program).args(arguments).stdout(Stdio::null()).output();
    let (output, duration) = (output.expect("the program starts"), begun.elapsed());
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    println!("{} {}", used_by_children() - before, duration.as_micros());
}

/// The processor time of all ended children, in microseconds.
fn used_by_children() -> i64 {
    // SAFETY: `rusage` has only numbers, and the call writes only to it.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_CHILDREN, &raw mut usage);
        usage
    };
    [usage.ru_utime, usage.ru_stime].iter().map(|time| time.tv_sec * 1_000_000 + time.tv_usec).sum()
}
