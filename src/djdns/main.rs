//! The `djdns` program, which only starts the library.

use std::{
    ffi::{c_int, c_long},
    process::ExitCode,
};

/// A forwarded question allocates some fifty times, and many are under way at once. glibc's allocator takes a tenth of the
/// answers per second for that. Huge pages stay off: with a large page they save no time, and take a fifth more memory.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay` of mimalloc 3: how long freed pages stay in memory, in milliseconds.
const PURGE_DELAY: c_int = 15;

#[expect(unsafe_code, reason = "mimalloc's options have no other interface")]
fn main() -> ExitCode {
    unsafe extern "C" {
        fn mi_option_set(option: c_int, value: c_long);
    }
    // With its default of a second, reading a large page takes a quarter more memory than keeping it.
    // SAFETY: it stores a number. mimalloc is linked in, and no other thread runs yet.
    unsafe { mi_option_set(PURGE_DELAY, 10) };
    djdns_cli::main(djdns::FEATURES)
}
