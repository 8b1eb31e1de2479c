//! Any bytes for `gateway_pass`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::gateway_pass(bytes));
