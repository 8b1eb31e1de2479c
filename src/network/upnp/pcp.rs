//! Requests for a mapping by PCP (RFC 6887) and by its predecessor NAT-PMP (RFC 6886).
//!
//! Each request is sent from the address that is mapped. Routers refuse any other sender, and for IPv6 the system
//! would choose a link-local or temporary address.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use tokio::{net::UdpSocket, time::timeout};

use super::{NoMapping, check_outside};
use crate::{
    id::Id,
    limits::{MAPPING_LEASE, MAPPING_TRANSMISSIONS, PCP_ERROR_LIFETIME_MAX},
    os::udp,
};

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;

/// The router's port for both protocols.
pub(crate) const SERVER_PORT: u16 = 5351;

const PCP_VERSION: u8 = 2;
const NAT_PMP_VERSION: u8 = 0;
/// The opcode of PCP's MAP, and of NAT-PMP's mapping for UDP.
const MAP: u8 = 1;
/// The opcode of NAT-PMP's request for the external address, and of announcements in both protocols.
const ADDRESS: u8 = 0;
/// The bit that marks the opcode of a response.
const RESPONSE: u8 = 0x80;
const UDP: u8 = 17;
/// The result code of both protocols for another version.
const UNSUPPORTED_VERSION: u8 = 1;
/// The longest message (RFC 6887 section 7).
const MESSAGE_BYTES_MAX: usize = 1100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    Pcp,
    NatPmp,
}

/// The parties of a mapping.
#[derive(Clone, Copy, Debug)]
pub(super) struct Client {
    pub inside: SocketAddr,
    pub server: SocketAddr,
    /// PCP lets only the holder of this value change the mapping.
    nonce: [u8; 12],
}

/// A mapping that the router granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Grant {
    pub outside: SocketAddr,
    pub lifetime: Duration,
    /// Seconds since the router last lost its mappings.
    pub epoch: u32,
}

/// A request that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Denial {
    pub why: NoMapping,
    /// How long the request should not be repeated. Only a PCP server says that.
    pub lifetime: Duration,
}

impl From<NoMapping> for Denial {
    fn from(why: NoMapping) -> Denial {
        Denial { why, lifetime: Duration::ZERO }
    }
}

impl Client {
    /// The nonce cannot be guessed, and differs for each server (RFC 6887 section 11.2). Many routers have the same
    /// address, so this machine's address is part of it too.
    pub(crate) fn new(inside: SocketAddr, server: SocketAddr, secret: &[u8; 32]) -> Client {
        let parties = format!("{} {}", inside.ip(), server.ip());
        let mut nonce = [0; 12];
        nonce.copy_from_slice(&Id::hash(&[secret, parties.as_bytes()]).as_bytes()[..12]);
        Client { inside, server, nonce }
    }

    /// Creates or renews the mapping. The router grants `port` if it is free. A renewal suggests the external address
    /// that it has (RFC 6887 section 11.2.1).
    pub(crate) async fn map(
        &self,
        protocol: Protocol,
        ip: Option<IpAddr>,
        port: u16,
    ) -> Result<Grant, Denial> {
        let lifetime = MAPPING_LEASE.as_secs() as u32;
        let grant = match protocol {
            Protocol::Pcp => {
                let request = self.pcp_request(ip, port, lifetime);
                self.exchange(&request, |response| pcp_grant(response, &request)).await?
            }
            Protocol::NatPmp => {
                let ip = self.exchange(&[NAT_PMP_VERSION, ADDRESS], nat_pmp_address).await?;
                check_outside(ip)?;
                let request = self.nat_pmp_request(port, lifetime);
                self.exchange(&request, |response| nat_pmp_grant(response, &request, ip)).await?
            }
        };
        if grant.outside.port() == 0 || grant.lifetime.is_zero() {
            return Err(NoMapping::Refused("it grants no port".to_owned()).into());
        }
        if let Err(why) = check_outside(grant.outside.ip()) {
            self.delete(protocol).await;
            return Err(why.into());
        }
        Ok(grant)
    }

    /// Deletes the mapping. After a failure it expires by its lifetime.
    pub(crate) async fn delete(&self, protocol: Protocol) {
        let request = match protocol {
            Protocol::Pcp => self.pcp_request(None, 0, 0),
            Protocol::NatPmp => self.nat_pmp_request(0, 0),
        };
        let _: Outcome<()> = self.exchange(&request, |_| Some(Ok(()))).await;
    }

    fn pcp_request(&self, ip: Option<IpAddr>, port: u16, lifetime: u32) -> Vec<u8> {
        let octets = |ip| match ip {
            IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
            IpAddr::V6(ip) => ip.octets(),
        };
        let any = match self.inside {
            SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        [
            &[PCP_VERSION, MAP, 0, 0][..],
            &lifetime.to_be_bytes(),
            &octets(self.inside.ip()),
            &self.nonce,
            &[UDP, 0, 0, 0],
            &self.inside.port().to_be_bytes(),
            &port.to_be_bytes(),
            &octets(ip.unwrap_or(any)),
        ]
        .concat()
    }

    fn nat_pmp_request(&self, port: u16, lifetime: u32) -> Vec<u8> {
        [
            &[NAT_PMP_VERSION, MAP, 0, 0][..],
            &self.inside.port().to_be_bytes(),
            &port.to_be_bytes(),
            &lifetime.to_be_bytes(),
        ]
        .concat()
    }

    /// Sends a request until `read` accepts a datagram as its response.
    async fn exchange<T, E: From<NoMapping>>(
        &self,
        request: &[u8],
        read: impl Fn(&[u8]) -> Response<T, E>,
    ) -> Result<T, E> {
        let socket = UdpSocket::bind(SocketAddr::new(self.inside.ip(), 0)).await;
        let socket = socket.map_err(|_| NoMapping::NoAddress)?;
        socket.connect(self.server).await.map_err(|_| NoMapping::NoAddress)?;
        let mut buffer = vec![0; MESSAGE_BYTES_MAX];
        for patience in MAPPING_TRANSMISSIONS {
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
            if let Ok(outcome) = timeout(patience, response).await {
                return outcome;
            }
        }
        Err(NoMapping::NoRouter.into())
    }
}

type Outcome<T> = Result<T, NoMapping>;
/// `None` for a datagram that is not the response.
type Response<T, E = NoMapping> = Option<Result<T, E>>;

/// Whether a datagram announces that the router has restarted or has a new address.
pub(super) fn is_announcement(datagram: &[u8]) -> bool {
    matches!(datagram, [PCP_VERSION | NAT_PMP_VERSION, opcode, ..] if *opcode == RESPONSE | ADDRESS)
}

fn pcp_grant(response: &[u8], request: &[u8]) -> Response<Grant, Denial> {
    let [version, opcode, _, result] = field(response, 0)?;
    if result == UNSUPPORTED_VERSION {
        return Some(Err(NoMapping::NoRouter.into()));
    }
    if (version, opcode) != (PCP_VERSION, RESPONSE | MAP) {
        return None;
    }
    let why = match result {
        0 => {
            let nonce_and_protocol = 24..37;
            let inside_port = 40..42;
            let is_echoed =
                |part: std::ops::Range<usize>| response.get(part.clone()) == request.get(part);
            let ip = Ipv6Addr::from(field::<16>(response, 44)?).to_canonical();
            let grant = Grant {
                outside: SocketAddr::new(ip, u16::from_be_bytes(field(response, 42)?)),
                lifetime: seconds(field(response, 4)?),
                epoch: u32::from_be_bytes(field(response, 8)?),
            };
            return (is_echoed(nonce_and_protocol) && is_echoed(inside_port)).then_some(Ok(grant));
        }
        2 => NoMapping::forbidden(),
        7 => NoMapping::unnamed(),
        8 | 10 | 11 => NoMapping::exhausted(),
        _ => NoMapping::Refused(format!("PCP error {result}")),
    };
    let lifetime = seconds(field(response, 4)?).min(PCP_ERROR_LIFETIME_MAX);
    Some(Err(Denial { why, lifetime }))
}

fn nat_pmp_address(response: &[u8]) -> Response<IpAddr> {
    match nat_pmp_result(response, ADDRESS)? {
        Ok(()) => Some(Ok(IpAddr::from(field::<4>(response, 8)?))),
        Err(why) => Some(Err(why)),
    }
}

fn nat_pmp_grant(response: &[u8], request: &[u8], ip: IpAddr) -> Response<Grant> {
    if let Err(why) = nat_pmp_result(response, MAP)? {
        return Some(Err(why));
    }
    let grant = Grant {
        outside: SocketAddr::new(ip, u16::from_be_bytes(field(response, 10)?)),
        lifetime: seconds(field(response, 12)?),
        epoch: u32::from_be_bytes(field(response, 4)?),
    };
    (field::<2>(response, 8) == field(request, 4)).then_some(Ok(grant))
}

fn nat_pmp_result(response: &[u8], request_opcode: u8) -> Response<()> {
    let [version, opcode, high, low] = field(response, 0)?;
    if low == UNSUPPORTED_VERSION {
        return Some(Err(NoMapping::NoRouter));
    }
    let outcome = match u16::from_be_bytes([high, low]) {
        0 => Ok(()),
        2 => Err(NoMapping::forbidden()),
        3 => Err(NoMapping::unnamed()),
        4 => Err(NoMapping::exhausted()),
        result => Err(NoMapping::Refused(format!("NAT-PMP error {result}"))),
    };
    ((version, opcode) == (NAT_PMP_VERSION, RESPONSE | request_opcode)).then_some(outcome)
}

fn field<const N: usize>(message: &[u8], at: usize) -> Option<[u8; N]> {
    message.get(at..)?.first_chunk().copied()
}

fn seconds(bytes: [u8; 4]) -> Duration {
    Duration::from_secs(u32::from_be_bytes(bytes).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client() -> Client {
        let [inside, server] =
            ["192.168.1.2:31415", "192.168.1.1:5351"].map(|a| a.parse().unwrap());
        Client { inside, server, nonce: [9; 12] }
    }

    #[test]
    fn a_pcp_response_must_match_its_request() {
        let request = client().pcp_request(None, 4242, 3600);
        let mut response = request.clone();
        response[1] |= RESPONSE;
        response[8..12].copy_from_slice(&77u32.to_be_bytes());
        response[56..].copy_from_slice(&[203, 0, 113, 7]);
        let outside = "203.0.113.7:4242".parse().unwrap();
        let grant = Grant { outside, lifetime: Duration::from_secs(3600), epoch: 77 };
        assert_eq!(pcp_grant(&response, &request), Some(Ok(grant)));
        for length in 0..response.len() {
            assert_eq!(pcp_grant(&response[..length], &request), None, "{length}");
        }
        let with = |at: usize, byte: u8| {
            let mut changed = response.clone();
            changed[at] = byte;
            pcp_grant(&changed, &request)
        };
        // Version, opcode, nonce, protocol and internal port.
        for at in [0, 1, 30, 36, 41] {
            assert_eq!(with(at, 99), None, "{at}");
        }
        let denied = |why| Some(Err(Denial { why, lifetime: PCP_ERROR_LIFETIME_MAX }));
        assert_eq!(with(3, 2), denied(NoMapping::forbidden()));
        assert_eq!(with(3, 200), denied(NoMapping::Refused("PCP error 200".to_owned())));
        let from_nat_pmp = [0, 0x81, 0, 1, 0, 0, 0, 5];
        assert_eq!(pcp_grant(&from_nat_pmp, &request), Some(Err(NoMapping::NoRouter.into())));
    }

    #[test]
    fn the_nonce_depends_on_the_secret_and_the_router() {
        let nonce = |router: u8, secret: u8| {
            Client::new(client().inside, ([192, 168, 1, router], 5351).into(), &[secret; 32]).nonce
        };
        assert_eq!(nonce(1, 1), nonce(1, 1));
        assert!(nonce(1, 1) != nonce(2, 1) && nonce(1, 1) != nonce(1, 2));
    }

    #[test]
    fn a_nat_pmp_response_must_match_its_request() {
        let request = client().nat_pmp_request(4242, 3600);
        let ip = IpAddr::from([203, 0, 113, 7]);
        assert_eq!(nat_pmp_address(&[0, 128, 0, 0, 0, 0, 0, 5, 203, 0, 113, 7]), Some(Ok(ip)));
        assert_eq!(nat_pmp_address(&[0, 128, 0, 3, 0, 0, 0, 5]), Some(Err(NoMapping::unnamed())));
        let mut response = [&[0, 129, 0, 0, 0, 0, 0, 5], &request[4..]].concat();
        let grant = nat_pmp_grant(&response, &request, ip).unwrap().unwrap();
        assert_eq!((grant.outside.port(), grant.lifetime.as_secs(), grant.epoch), (4242, 3600, 5));
        for length in 0..response.len() {
            assert_eq!(nat_pmp_grant(&response[..length], &request, ip), None, "{length}");
        }
        response[9] ^= 1;
        assert_eq!(nat_pmp_grant(&response, &request, ip), None);
    }
}
