//! The datagrams that test which sizes of packets pass to a node (N1).

/// The beginning of a probe. Its last octet stands for its size, and the response repeats it.
pub(super) const PROBE: &[u8] = b"\0djdns/1<";
const RESPONSE: &[u8] = b"\0djdns/1>";

/// The responses of one address to small and to large probes.
pub(super) type ResponseCounts = [u32; 2];

/// The response to a datagram that is a probe. It is never longer than the probe.
pub(super) fn respond_to_probe(datagram: &[u8]) -> Option<Vec<u8>> {
    Some([RESPONSE, &[*datagram.strip_prefix(PROBE)?.last()?]].concat())
}

/// The place in [`ResponseCounts`] of a datagram that is a response.
pub(super) fn parse_response(datagram: &[u8]) -> Option<usize> {
    match datagram.strip_prefix(RESPONSE)? {
        [size @ (0 | 1)] => Some(usize::from(*size)),
        _ => None,
    }
}
