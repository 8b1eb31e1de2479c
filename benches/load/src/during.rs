//! Times responses for as long as a command runs.
//!
//! Queries leave at a fixed rate. Each response is timed from when its query was due, so a stall counts for all queries that it delays.

use std::{
    io,
    net::{SocketAddr, UdpSocket},
    process::Command,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use crate::queries::ZONE;

const INTERVAL: Duration = Duration::from_micros(200);
/// A lost response counts as this time.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Prints p50, p99, p99.9 and the maximum in microseconds, and then the numbers of queries and of lost ones. A wrong response is an error.
pub fn measure(server: SocketAddr, names: u64, command: &mut Command) -> io::Result<()> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    socket.connect(server)?;
    socket.set_nonblocking(true)?;

    let done = AtomicBool::new(false);
    let (status, times) = thread::scope(|scope| {
        let queries = scope.spawn(|| ask_until(&socket, names, &done));
        let status = command.stdout(std::process::Stdio::null()).status();
        done.store(true, Ordering::Relaxed);
        (status, queries.join())
    });
    let mut times = times.map_err(|_| io::Error::other("a response was wrong"))?;
    if !status?.success() || times.is_empty() {
        return Err(io::Error::other("the command failed"));
    }

    times.sort_by(f64::total_cmp);
    for share in [0.5, 0.99, 0.999, 1.0] {
        print!("{:.0} ", times[((times.len() - 1) as f64 * share) as usize]);
    }
    let lost = times.iter().filter(|time| **time >= TIMEOUT.as_secs_f64() * 1e6).count();
    println!("{} {lost}", times.len());
    Ok(())
}

/// Sends and receives without blocking. Sleeping would add delays of its own.
fn ask_until(socket: &UdpSocket, names: u64, done: &AtomicBool) -> Vec<f64> {
    let mut times: Vec<f64> = Vec::new();
    let mut open = 0;
    let start = Instant::now();
    let mut sent = 0u32;
    let mut buffer = [0; 1500];

    loop {
        let due = INTERVAL * sent;
        let is_over = done.load(Ordering::Relaxed);
        if !is_over && start.elapsed() >= due {
            if socket.send(&query(sent, names)).is_ok() {
                open += 1;
            }
            times.push(TIMEOUT.as_secs_f64() * 1e6);
            sent += 1;
        }

        while let Ok(len) = socket.recv(&mut buffer) {
            assert!(len > 12 && buffer[7] == 1, "one answer");
            let id = u32::from(u16::from_be_bytes([buffer[0], buffer[1]]));
            // The newest query with this id. Ids repeat after 13 s.
            let number = sent - 1 - (sent - 1).wrapping_sub(id) % 65_536;
            let late = start.elapsed().saturating_sub(INTERVAL * number);
            times[number as usize] = late.as_secs_f64() * 1e6;
            open -= 1;
        }

        if is_over && (open == 0 || start.elapsed() > due + TIMEOUT) {
            return times;
        }
    }
}

/// A query for the address of one of the names.
fn query(number: u32, names: u64) -> Vec<u8> {
    let name = 1 + u64::from(number) * 7919 % names;

    let mut bytes = (number as u16).to_be_bytes().to_vec();
    bytes.extend_from_slice(&[1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 8]);
    bytes.extend_from_slice(format!("n{name:07}").as_bytes());
    bytes.extend_from_slice(&ZONE);
    bytes.extend_from_slice(&[0, 1, 0, 1]);
    bytes
}
