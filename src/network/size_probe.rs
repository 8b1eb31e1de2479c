//! The datagrams that test which sizes of packets pass to a node (N1).

/// The beginning of a probe. The octets after it stand for its size, and the response repeats them.
pub(super) const PROBE: &[u8] = b"\0djdns/1<";
const RESPONSE: &[u8] = b"\0djdns/1>";

/// The responses of one address to small and to large probes.
pub(super) type ResponseCounts = [u32; 2];

/// The response to a datagram that is a probe. It is as long as the probe, so that the way back is tested too.
pub(super) fn respond_to_probe(datagram: &[u8]) -> Option<Vec<u8>> {
    Some([RESPONSE, datagram.strip_prefix(PROBE)?].concat())
}

/// The place in [`ResponseCounts`] of a datagram that is a response.
pub(super) fn parse_response(datagram: &[u8]) -> Option<usize> {
    match datagram.strip_prefix(RESPONSE)? {
        [size @ (0 | 1), ..] => Some(usize::from(*size)),
        _ => None,
    }
}
