//! Any bytes for `site_index`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::site_index(bytes));
