//! The fuzz target for the requests of all calls of the program.

use std::sync::LazyLock;

#[cfg(test)]
pub(super) use djdns_handlers::registry::fuzz::seeds;
use djdns_handlers::registry::{Handlers, fuzz};

use crate::FEATURES;

pub(super) fn run(message: &[u8]) {
    static HANDLERS: LazyLock<Handlers> = LazyLock::new(|| Handlers::new(FEATURES));
    fuzz::run(&HANDLERS, message);
}
