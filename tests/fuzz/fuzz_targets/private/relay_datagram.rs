//! Any bytes for `relay_datagram`; see src/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::relay_datagram(bytes));
