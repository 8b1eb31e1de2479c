//! The two parts of `benches/change_cost.sh` that a shell cannot do.
//!
//! ```sh
//! change_cost prepare DIR PAGES SEALS   # makes a data directory whose newest seal is of about now
//! change_cost used PID...               # prints the processor time of each process so far, in microseconds
//! change_cost run COMMAND...            # runs a command, and prints its processor time and its duration
//! ```

#![expect(unsafe_code, reason = "only libc has exact processor times of other processes")]
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::{
    path::Path,
    process::{Command, Stdio},
    sync::Arc,
    time::Instant,
};

use djdns::{node::env::Environment, store::disk::RealDisk};

#[path = "../tests/support/grown.rs"]
mod grown;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |text: &str| text.parse::<u32>().expect("a number");
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["prepare", dir, pages, seals] => {
            let (pages, seals) = (number(pages), number(seals));
            let start = Environment::real().now() - u64::from(pages + seals);
            grown::Grown::open(Arc::new(RealDisk), Path::new(dir), start).grow(pages, seals);
        }
        ["used", ref pids @ ..] => {
            let used: Vec<String> = pids.iter().map(|pid| used(number(pid)).to_string()).collect();
            println!("{}", used.join(" "));
        }
        ["run", program, ref arguments @ ..] => run(program, arguments),
        _ => println!("run benches/change_cost.sh"),
    }
}

/// The processor time of a process in microseconds, with its ended threads.
fn used(pid: u32) -> i64 {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: each call writes only to the variable that it is given.
    let is_read = unsafe {
        libc::clock_getcpuclockid(pid as libc::pid_t, &raw mut clock) == 0
            && libc::clock_gettime(clock, &raw mut time) == 0
    };
    assert!(is_read, "the process {pid} has ended");
    time.tv_sec * 1_000_000 + time.tv_nsec / 1000
}

fn run(program: &str, arguments: &[&str]) {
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
