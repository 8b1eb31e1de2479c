//! Limits of QUIC in WebSockets (N17).

use std::time::Duration;

/// The longest message (choice: more than any packet of QUIC on an Ethernet).
pub(crate) const STREAM_PACKET_BYTES_MAX: usize = 2048;
/// The packets that wait to be written to one stream (choice: 50 ms of 100 Mbit/s).
pub(crate) const STREAM_QUEUE_PACKETS: usize = 512;
/// The packets of all streams that wait for QUIC (choice: a few batches).
pub(crate) const STREAM_INBOX_PACKETS: usize = 256;
/// The packets of a stream before it has a connection (choice: several handshakes).
pub(crate) const STREAM_EARLY_PACKETS_MAX: usize = 64;
/// Inbound streams without a connection (choice: two thirds of the inbound connections).
pub(crate) const UNCONNECTED_STREAMS_MAX: usize = 128;
/// A stream ends if no packet is read or written for this long (choice: more than the longest pause between keep-alives).
pub(crate) const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// The time for TCP, the proxy, TLS and the upgrade (choice: a web server may first get its certificate).
pub(crate) const STREAM_OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// The length of a web address, and how many are stored, sent in one response, and in use for one page (choice).
pub(crate) const WEB_ADDRESS_BYTES_MAX: usize = 200;
pub(crate) const WEB_ADDRESSES_MAX: usize = 32;
pub(crate) const WEB_ADDRESSES_SENT_MAX: usize = 4;
pub(crate) const PAGE_STREAMS_MAX: usize = 2;
/// How long UDP is tried alone (choice: two handshakes on a slow line).
pub(crate) const WEB_DIAL_AFTER: Duration = Duration::from_secs(3);
