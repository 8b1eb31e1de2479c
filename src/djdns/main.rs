//! The `djdns` program, which only starts the library.

use std::process::ExitCode;

use mimalloc::sys::{mi_option_arena_purge_immediate_size, mi_option_purge_delay, mi_option_set};

/// A forwarded question allocates some fifty times, and many are under way at once. glibc's allocator takes a tenth of the
/// answers per second for that. Huge pages stay off: with a large page they save no time, and take a fifth more memory.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[expect(unsafe_code, reason = "mimalloc's options have no other interface")]
fn main() -> ExitCode {
    // SAFETY: each call stores a number, and no other thread runs yet.
    unsafe {
        // Freed pages stay for 10 ms. With the default of a second, reading a large page takes a quarter more memory than keeping it.
        mi_option_set(mi_option_purge_delay, 10);
        // Blocks of over 2,000 KiB, such as the frames of a new log, are returned at once. An idle daemon would keep them, because
        // only a later allocation ends the delay. The pieces of a download are smaller.
        mi_option_set(mi_option_arena_purge_immediate_size, 2000);
    }
    djdns_cli::main(djdns::FEATURES)
}
