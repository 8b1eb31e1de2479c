//! Any bytes for `dyndns_request`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::dyndns_request(bytes));
