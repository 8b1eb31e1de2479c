//! Any bytes for `krpc_message`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::krpc_message(bytes));
