//! Any bytes for `pcp_response`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::pcp_response(bytes));
