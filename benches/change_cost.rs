//! Makes the data directories of `benches/change_cost.sh` and `benches/start.sh`. Nothing here is timed.
//!
//! ```sh
//! change_cost prepare DIR PAGES SEALS   # makes a data directory whose newest seal is of about now
//! ```

use std::{path::Path, sync::Arc};

use djdns_node::env::Environment;
use djdns_store::disk::RealDisk;

#[path = "../tests/support/grown.rs"]
mod grown;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |text: &str| text.parse::<u32>().expect("a number");
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["prepare", dir, pages, seals] => {
            let (pages, seals) = (number(pages), number(seals));
            let start = Environment::real(djdns::FEATURES).now() - u64::from(pages + seals);
            grown::Grown::open(Arc::new(RealDisk), Path::new(dir), start).grow(pages, seals);
        }
        _ => println!("run benches/change_cost.sh"),
    }
}
