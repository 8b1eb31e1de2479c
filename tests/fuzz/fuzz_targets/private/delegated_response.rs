//! Any bytes for `delegated_response`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::delegated_response(bytes));
