//! The fuzz target for PCP and NAT-PMP.

use super::*;

fn sample_client() -> PcpClient {
    let address = |last| SocketAddr::from(([192, 168, 1, last], 4000));
    PcpClient { inside: address(2), server: address(1), nonce: [9; 12] }
}

/// A datagram grants a mapping only if it repeats the request's nonce and port.
pub fn run(bytes: &[u8]) {
    let pcp = sample_client().build_pcp_request(None, 5, 60);
    let nat_pmp = sample_client().build_nat_pmp_request(5, 60);
    if let Some(Ok(grant)) = parse_pcp_grant(bytes, &pcp) {
        assert!(bytes[24..36] == sample_client().nonce && bytes[40..42] == pcp[40..42]);
        assert!(!is_announcement(bytes));
        let _ = check_external_address(grant.outside.ip());
    }
    if let Some(Ok(_)) = parse_nat_pmp_grant(bytes, &nat_pmp, sample_client().server.ip()) {
        assert_eq!(bytes[8..10], nat_pmp[4..6]);
    }
    if let Some(Ok(address)) = parse_nat_pmp_address(bytes) {
        let _ = check_external_address(address);
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let mut granted = sample_client().build_pcp_request(None, 5, 60);
    granted[1] |= RESPONSE_BIT;
    let address = b"\0\x80\0\0\0\0\0\x09\xcb\0\x71\x07";
    let mapping = b"\0\x81\0\0\0\0\0\x09\x0f\xa0\0\x05\0\0\0\x3c";
    vec![granted, address.to_vec(), mapping.to_vec()]
}
