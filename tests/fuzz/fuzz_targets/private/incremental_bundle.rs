//! Any bytes for `incremental_bundle`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::incremental_bundle(bytes));
