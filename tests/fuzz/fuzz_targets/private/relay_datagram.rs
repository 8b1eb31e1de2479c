//! Any bytes for `relay_datagram`; see src/djdns/fuzzing.rs.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| djdns::fuzzing::relay_datagram(bytes));
