//! A load generator for DNS over UDP, and a minimal server for comparison.
//!
//! `benches/answers.sh` runs both. By hand:
//!
//! ```text
//! load bare ADDRESS                        serves one fixed address for every query, on each core
//! load peak ADDRESS NAMES SECONDS          counts as many answers as possible, 10 % of the names absent
//! load latency ADDRESS NAMES SECONDS RATE  measures latency at a fixed rate of queries per second
//! load during ADDRESS NAMES COMMAND...     measures latency at 5,000 queries per second, until a command ends
//! load flood ADDRESS NAMES SECONDS RATE    sends bursts at this rate, whatever comes back
//! load same ADDRESS OTHER NAMES            checks that two servers give the same answers
//! load stream                              measures a plain QUIC stream on loopback
//! load used PID...                         prints the processor time of each process so far, in microseconds
//! load run COMMAND...                      runs a command, and prints its processor time and its duration
//! ```
//!
//! Names start at `n0000001.bench.`, as the script creates them. The variable `LOAD_ZONE` replaces `bench`. Half of
//! the queries have EDNS, and letter case is random. dnsperf handles one datagram per system call, so beyond a quarter
//! of a million queries per second it measures itself.

#![expect(clippy::disallowed_methods, reason = "it measures time")]

mod bare;
mod dns;
mod during;
mod processes;
mod queries;
mod stream;

use std::{error::Error, process::Command, time::Duration};

use dns::{Load, same};

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words[..] {
        ["bare", address] => bare::serve(address.parse()?)?,
        ["peak", address, names, seconds] => {
            let load = Load::new(address.parse()?, names.parse()?)?;
            load.peak(Duration::from_secs_f64(seconds.parse()?))?;
        }
        ["latency", address, names, seconds, rate] => {
            let load = Load::new(address.parse()?, names.parse()?)?;
            load.latency(Duration::from_secs_f64(seconds.parse()?), rate.parse()?)?;
        }
        ["flood", address, names, seconds, rate] => {
            let load = Load::new(address.parse()?, names.parse()?)?;
            load.flood(Duration::from_secs_f64(seconds.parse()?), rate.parse()?)?;
        }
        ["during", address, names, program, ref arguments @ ..] => {
            during::measure(
                address.parse()?,
                names.parse()?,
                Command::new(program).args(arguments),
            )?;
        }
        ["stream"] => tokio::runtime::Runtime::new()?.block_on(stream::measure())?,
        ["same", one, other, names] => same(one.parse()?, other.parse()?, names.parse()?)?,
        ["used", ref pids @ ..] => {
            let mut used = Vec::new();
            for pid in pids {
                used.push(processes::used(pid.parse()?).to_string());
            }
            println!("{}", used.join(" "));
        }
        ["run", program, ref arguments @ ..] => processes::run(program, arguments),
        _ => return Err("benches/load/src/main.rs lists the commands".into()),
    }
    Ok(())
}
