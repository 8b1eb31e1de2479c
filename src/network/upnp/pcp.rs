//! Requests for a mapping by PCP (RFC 6887) and by its predecessor NAT-PMP (RFC 6886).
//!
//! Each request is sent from the address that is mapped. Routers refuse any other sender, and for IPv6 the system
//! would choose a link-local or temporary address.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use djdns_base::id::Id;
use djdns_os::udp;
use tokio::{net::UdpSocket, time::timeout};

use super::{NoMapping, check_external_address};
use crate::limits::{MAPPING_LEASE, MAPPING_RETRANSMIT_TIMEOUTS, PCP_ERROR_LIFETIME_MAX};

#[doc(hidden)]
pub mod fuzz;

/// The router's port for both protocols.
pub const SERVER_PORT: u16 = 5351;

const PCP_VERSION: u8 = 2;
const NAT_PMP_VERSION: u8 = 0;
/// The opcode of PCP's MAP, and of NAT-PMP's mapping for UDP.
const OPCODE_MAP: u8 = 1;
/// The opcode of NAT-PMP's request for the external address, and of announcements in both protocols.
const OPCODE_ADDRESS: u8 = 0;
/// The bit that marks the opcode of a response.
const RESPONSE_BIT: u8 = 0x80;
const PROTOCOL_UDP: u8 = 17;
/// The result code of both protocols for another version.
const UNSUPPORTED_VERSION: u8 = 1;
/// The longest message (RFC 6887 section 7).
const MESSAGE_BYTES_MAX: usize = 1100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MappingProtocol {
    Pcp,
    NatPmp,
}

/// The parties of a mapping.
#[derive(Clone, Copy, Debug)]
pub(super) struct PcpClient {
    pub inside: SocketAddr,
    pub server: SocketAddr,
    /// PCP lets only the holder of this value change the mapping.
    nonce: [u8; 12],
}

/// A mapping that the router granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GrantedMapping {
    pub outside: SocketAddr,
    pub lifetime: Duration,
    /// Seconds since the router last lost its mappings.
    pub epoch: u32,
}

/// A request that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MappingDenial {
    pub why: NoMapping,
    /// How long the request should not be repeated. Only a PCP server says that.
    pub lifetime: Duration,
}

impl From<NoMapping> for MappingDenial {
    fn from(why: NoMapping) -> MappingDenial {
        MappingDenial { why, lifetime: Duration::ZERO }
    }
}

impl PcpClient {
    /// The nonce cannot be guessed, and differs for each server (RFC 6887 section 11.2). Many routers have the same
    /// address, so this machine's address is part of it too.
    pub(crate) fn new(inside: SocketAddr, server: SocketAddr, secret: &[u8; 32]) -> PcpClient {
        let parties = format!("{} {}", inside.ip(), server.ip());
        let mut nonce = [0; 12];
        nonce.copy_from_slice(&Id::hash(&[secret, parties.as_bytes()]).as_bytes()[..12]);
        PcpClient { inside, server, nonce }
    }

    /// Creates or renews the mapping. The router grants `port` if it is free. A renewal suggests the external address
    /// that it has (RFC 6887 section 11.2.1).
    pub(crate) async fn request_mapping(
        &self,
        protocol: MappingProtocol,
        ip: Option<IpAddr>,
        port: u16,
    ) -> Result<GrantedMapping, MappingDenial> {
        let lifetime = MAPPING_LEASE.as_secs() as u32;
        let grant = match protocol {
            MappingProtocol::Pcp => {
                let request = self.build_pcp_request(ip, port, lifetime);
                self.send_until_response(&request, |response| parse_pcp_grant(response, &request))
                    .await?
            }
            MappingProtocol::NatPmp => {
                let ip = self
                    .send_until_response(&[NAT_PMP_VERSION, OPCODE_ADDRESS], parse_nat_pmp_address)
                    .await?;
                check_external_address(ip)?;
                let request = self.build_nat_pmp_request(port, lifetime);
                self.send_until_response(&request, |response| {
                    parse_nat_pmp_grant(response, &request, ip)
                })
                .await?
            }
        };
        if grant.outside.port() == 0 || grant.lifetime.is_zero() {
            return Err(NoMapping::Refused("it grants no port".to_owned()).into());
        }
        if let Err(why) = check_external_address(grant.outside.ip()) {
            self.delete_mapping(protocol).await;
            return Err(why.into());
        }
        Ok(grant)
    }

    /// Deletes the mapping. After a failure it expires by its lifetime.
    pub(crate) async fn delete_mapping(&self, protocol: MappingProtocol) {
        let request = match protocol {
            MappingProtocol::Pcp => self.build_pcp_request(None, 0, 0),
            MappingProtocol::NatPmp => self.build_nat_pmp_request(0, 0),
        };
        let _: MappingResult<()> = self.send_until_response(&request, |_| Some(Ok(()))).await;
    }

    fn build_pcp_request(&self, ip: Option<IpAddr>, port: u16, lifetime: u32) -> Vec<u8> {
        let octets = |ip| match ip {
            IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
            IpAddr::V6(ip) => ip.octets(),
        };
        let any = match self.inside {
            SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        [
            &[PCP_VERSION, OPCODE_MAP, 0, 0][..],
            &lifetime.to_be_bytes(),
            &octets(self.inside.ip()),
            &self.nonce,
            &[PROTOCOL_UDP, 0, 0, 0],
            &self.inside.port().to_be_bytes(),
            &port.to_be_bytes(),
            &octets(ip.unwrap_or(any)),
        ]
        .concat()
    }

    fn build_nat_pmp_request(&self, port: u16, lifetime: u32) -> Vec<u8> {
        [
            &[NAT_PMP_VERSION, OPCODE_MAP, 0, 0][..],
            &self.inside.port().to_be_bytes(),
            &port.to_be_bytes(),
            &lifetime.to_be_bytes(),
        ]
        .concat()
    }

    /// Sends a request until `read` accepts a datagram as its response.
    async fn send_until_response<T, E: From<NoMapping>>(
        &self,
        request: &[u8],
        read: impl Fn(&[u8]) -> ParsedResponse<T, E>,
    ) -> Result<T, E> {
        let socket = UdpSocket::bind(SocketAddr::new(self.inside.ip(), 0)).await;
        let socket = socket.map_err(|_| NoMapping::NoAddress)?;
        socket.connect(self.server).await.map_err(|_| NoMapping::NoAddress)?;
        let mut buffer = vec![0; MESSAGE_BYTES_MAX];
        for time_limit in MAPPING_RETRANSMIT_TIMEOUTS {
            socket.send(request).await.map_err(|_| NoMapping::NoRouter)?;
            let response = async {
                loop {
                    let received = udp::next_response(&socket, &mut buffer).await;
                    let length = received.map_err(|_| NoMapping::NoRouter)?;
                    if let Some(outcome) = read(&buffer[..length]) {
                        return outcome;
                    }
                }
            };
            if let Ok(outcome) = timeout(time_limit, response).await {
                return outcome;
            }
        }
        Err(NoMapping::NoRouter.into())
    }
}

type MappingResult<T> = Result<T, NoMapping>;
/// `None` for a datagram that is not the response.
type ParsedResponse<T, E = NoMapping> = Option<Result<T, E>>;

/// Whether a datagram announces that the router has restarted or has a new address.
pub(super) fn is_announcement(datagram: &[u8]) -> bool {
    matches!(datagram, [PCP_VERSION | NAT_PMP_VERSION, opcode, ..] if *opcode == RESPONSE_BIT | OPCODE_ADDRESS)
}

fn parse_pcp_grant(
    response: &[u8],
    request: &[u8],
) -> ParsedResponse<GrantedMapping, MappingDenial> {
    let [version, opcode, _, result] = read_field(response, 0)?;
    if result == UNSUPPORTED_VERSION {
        return Some(Err(NoMapping::NoRouter.into()));
    }
    if (version, opcode) != (PCP_VERSION, RESPONSE_BIT | OPCODE_MAP) {
        return None;
    }
    let why = match result {
        0 => {
            let nonce_and_protocol = 24..37;
            let inside_port = 40..42;
            let is_echoed =
                |part: std::ops::Range<usize>| response.get(part.clone()) == request.get(part);
            let ip = Ipv6Addr::from(read_field::<16>(response, 44)?).to_canonical();
            let grant = GrantedMapping {
                outside: SocketAddr::new(ip, u16::from_be_bytes(read_field(response, 42)?)),
                lifetime: parse_duration_seconds(read_field(response, 4)?),
                epoch: u32::from_be_bytes(read_field(response, 8)?),
            };
            return (is_echoed(nonce_and_protocol) && is_echoed(inside_port)).then_some(Ok(grant));
        }
        2 => NoMapping::forbidden(),
        7 => NoMapping::no_external_address(),
        8 | 10 | 11 => NoMapping::no_free_port(),
        _ => NoMapping::Refused(format!("PCP error {result}")),
    };
    let lifetime = parse_duration_seconds(read_field(response, 4)?).min(PCP_ERROR_LIFETIME_MAX);
    Some(Err(MappingDenial { why, lifetime }))
}

fn parse_nat_pmp_address(response: &[u8]) -> ParsedResponse<IpAddr> {
    match parse_nat_pmp_result(response, OPCODE_ADDRESS)? {
        Ok(()) => Some(Ok(IpAddr::from(read_field::<4>(response, 8)?))),
        Err(why) => Some(Err(why)),
    }
}

fn parse_nat_pmp_grant(
    response: &[u8],
    request: &[u8],
    ip: IpAddr,
) -> ParsedResponse<GrantedMapping> {
    if let Err(why) = parse_nat_pmp_result(response, OPCODE_MAP)? {
        return Some(Err(why));
    }
    let grant = GrantedMapping {
        outside: SocketAddr::new(ip, u16::from_be_bytes(read_field(response, 10)?)),
        lifetime: parse_duration_seconds(read_field(response, 12)?),
        epoch: u32::from_be_bytes(read_field(response, 4)?),
    };
    (read_field::<2>(response, 8) == read_field(request, 4)).then_some(Ok(grant))
}

fn parse_nat_pmp_result(response: &[u8], request_opcode: u8) -> ParsedResponse<()> {
    let [version, opcode, high, low] = read_field(response, 0)?;
    if low == UNSUPPORTED_VERSION {
        return Some(Err(NoMapping::NoRouter));
    }
    let outcome = match u16::from_be_bytes([high, low]) {
        0 => Ok(()),
        2 => Err(NoMapping::forbidden()),
        3 => Err(NoMapping::no_external_address()),
        4 => Err(NoMapping::no_free_port()),
        result => Err(NoMapping::Refused(format!("NAT-PMP error {result}"))),
    };
    ((version, opcode) == (NAT_PMP_VERSION, RESPONSE_BIT | request_opcode)).then_some(outcome)
}

fn read_field<const N: usize>(message: &[u8], at: usize) -> Option<[u8; N]> {
    message.get(at..)?.first_chunk().copied()
}

fn parse_duration_seconds(bytes: [u8; 4]) -> Duration {
    Duration::from_secs(u32::from_be_bytes(bytes).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client() -> PcpClient {
        let [inside, server] =
            ["192.168.1.2:31415", "192.168.1.1:5351"].map(|a| a.parse().unwrap());
        PcpClient { inside, server, nonce: [9; 12] }
    }

    #[test]
    fn a_pcp_response_must_match_its_request() {
        let request = client().build_pcp_request(None, 4242, 3600);
        let mut response = request.clone();
        response[1] |= RESPONSE_BIT;
        response[8..12].copy_from_slice(&77u32.to_be_bytes());
        response[56..].copy_from_slice(&[203, 0, 113, 7]);
        let outside = "203.0.113.7:4242".parse().unwrap();
        let grant = GrantedMapping { outside, lifetime: Duration::from_secs(3600), epoch: 77 };
        assert_eq!(parse_pcp_grant(&response, &request), Some(Ok(grant)));
        for length in 0..response.len() {
            assert_eq!(parse_pcp_grant(&response[..length], &request), None, "{length}");
        }
        let with = |at: usize, byte: u8| {
            let mut changed = response.clone();
            changed[at] = byte;
            parse_pcp_grant(&changed, &request)
        };
        // Version, opcode, nonce, protocol and internal port.
        for at in [0, 1, 30, 36, 41] {
            assert_eq!(with(at, 99), None, "{at}");
        }
        let denied = |why| Some(Err(MappingDenial { why, lifetime: PCP_ERROR_LIFETIME_MAX }));
        assert_eq!(with(3, 2), denied(NoMapping::forbidden()));
        assert_eq!(with(3, 200), denied(NoMapping::Refused("PCP error 200".to_owned())));
        let from_nat_pmp = [0, 0x81, 0, 1, 0, 0, 0, 5];
        assert_eq!(parse_pcp_grant(&from_nat_pmp, &request), Some(Err(NoMapping::NoRouter.into())));
    }

    #[test]
    fn the_nonce_depends_on_the_secret_and_the_router() {
        let nonce = |router: u8, secret: u8| {
            PcpClient::new(client().inside, ([192, 168, 1, router], 5351).into(), &[secret; 32])
                .nonce
        };
        assert_eq!(nonce(1, 1), nonce(1, 1));
        assert!(nonce(1, 1) != nonce(2, 1) && nonce(1, 1) != nonce(1, 2));
    }

    #[test]
    fn a_nat_pmp_response_must_match_its_request() {
        let request = client().build_nat_pmp_request(4242, 3600);
        let ip = IpAddr::from([203, 0, 113, 7]);
        assert_eq!(
            parse_nat_pmp_address(&[0, 128, 0, 0, 0, 0, 0, 5, 203, 0, 113, 7]),
            Some(Ok(ip))
        );
        assert_eq!(
            parse_nat_pmp_address(&[0, 128, 0, 3, 0, 0, 0, 5]),
            Some(Err(NoMapping::no_external_address()))
        );
        let mut response = [&[0, 129, 0, 0, 0, 0, 0, 5], &request[4..]].concat();
        let grant = parse_nat_pmp_grant(&response, &request, ip).unwrap().unwrap();
        assert_eq!((grant.outside.port(), grant.lifetime.as_secs(), grant.epoch), (4242, 3600, 5));
        for length in 0..response.len() {
            assert_eq!(parse_nat_pmp_grant(&response[..length], &request, ip), None, "{length}");
        }
        response[9] ^= 1;
        assert_eq!(parse_nat_pmp_grant(&response, &request, ip), None);
    }
}
