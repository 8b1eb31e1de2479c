//! The dyndns2 protocol, by which routers and ddclient set the addresses of a name (U2).
//!
//! Clients search the body for a few fixed words, so the reason for a refusal is in the header `Djdns-Reason` and in
//! the log.
//!
//! | body | meaning |
//! |---|---|
//! | `good` | the new addresses are on disk, and are served |
//! | `nochg` | the name already has these addresses |
//! | `badauth` | the id or the secret is wrong |
//! | `nohost` | the secret does not cover this name, or the name is a CNAME |
//! | `notfqdn`, `numhost` | a name is not valid, or the request has too many names |
//! | `badagent` | the request has no valid address, or comes from a browser |
//! | `911` | the daemon cannot write the change, has lost its secrets, or keeps this secret closed after a restore |
//!
//! `hostname` lists names, which change together. `myip`, `myipv4` and `myipv6` replace the records of their address families.

use std::{
    net::{IpAddr, Ipv6Addr},
    sync::{Arc, Mutex},
};

use data_encoding::BASE64;
use djdns_base::{
    id::Id,
    time::MonotonicClock,
    util::{
        mutex::lock,
        plural::join_displayed,
        rate_limiter::{Rate, RateLimiter},
        sort::CompactSort,
    },
};
use djdns_beacon::scope::is_global;
use djdns_dns::limits::REFUSAL_LOG_INTERVAL;
use djdns_http::{EndpointFuture, FeatureEndpoint, plain_text_response, proxy::ReverseProxyMarker};
use djdns_page::{change::RecordUpdate, credential::Credential, name::Name, record::RecordType};
use http_body_util::Full;
use hyper::{
    Method, Request, Response, StatusCode,
    body::Bytes,
    header::{self, HeaderValue},
};
use zeroize::Zeroizing;

use super::{
    DnsUpdate, Prerequisite, UpdateBackend, UpdateOutcome, UpdateRefusal,
    limits::{DYNDNS_ADDRESSES_MAX, DYNDNS_HOSTS_MAX, DYNDNS_TTL},
};

pub mod fuzz;

/// The paths of versions 2 and 3 of the protocol.
const PATHS: [&str; 2] = ["/nic/update", "/v3/update"];
/// Refusals that are logged (choice: enough to set up a router, too few to fill the log).
const LOG_RATE: Rate = Rate::one_per(16, REFUSAL_LOG_INTERVAL);

/// Why a request changed nothing.
#[derive(Debug, thiserror::Error)]
enum DyndnsRefusal {
    #[error("web browsers may not send updates")]
    Browser,
    #[error("use GET or POST")]
    Method,
    #[error("the request has no Basic authentication")]
    NoPassword,
    #[error("the user name or password is wrong, or the secret was revoked")]
    WrongPassword,
    #[error("`hostname` is missing, or is not a domain name")]
    Hostname,
    #[error("a request may name {DYNDNS_HOSTS_MAX} hosts")]
    TooManyHosts,
    #[error("`myip` must list 1 to {DYNDNS_ADDRESSES_MAX} addresses, separated by commas")]
    Address,
    #[error(
        "`myip` is missing, and the request does not come from a public address. Add the public address to the URL as `myip`"
    )]
    InnerAddress,
    #[error("{1}")]
    Update(usize, UpdateRefusal),
}

/// Answers dyndns2 requests.
pub(crate) struct DyndnsHandler {
    updates: Arc<dyn UpdateBackend>,
    logged: Mutex<RateLimiter>,
    /// Milliseconds of a monotonic clock.
    clock: MonotonicClock,
}

impl FeatureEndpoint for DyndnsHandler {
    fn serves_path(&self, path: &str) -> bool {
        PATHS.contains(&path)
    }

    /// Applies the request of `client`. The password proves the request, so `Host` is not checked: HTTP/1.0 has none.
    fn handle_request<'a>(
        &'a self,
        request: &'a Request<Bytes>,
        client: IpAddr,
    ) -> EndpointFuture<'a> {
        Box::pin(async move {
            let refusal = match self.handle_update(request, client).await {
                Ok(lines) => return plain_text_response(StatusCode::OK, lines),
                Err(refusal) => refusal,
            };
            // Some clients send their password only after a challenge.
            let is_challenge = matches!(refusal, DyndnsRefusal::NoPassword);
            if !is_challenge && lock(&self.logged).take(self.clock.now()) {
                tracing::warn!(%client, "a dyndns2 update was refused: {refusal}");
            }
            refusal.to_response()
        })
    }
}

impl DyndnsHandler {
    pub(crate) fn new(updates: Arc<dyn UpdateBackend>, ticks: fn() -> u64) -> DyndnsHandler {
        let clock = MonotonicClock(ticks);
        DyndnsHandler {
            updates,
            logged: Mutex::new(RateLimiter::new(LOG_RATE, clock.now())),
            clock,
        }
    }

    /// Sets the addresses of all hosts, or of none. Returns a line for each host.
    async fn handle_update(
        &self,
        request: &Request<Bytes>,
        client: IpAddr,
    ) -> Result<String, DyndnsRefusal> {
        if is_from_browser(request) {
            return Err(DyndnsRefusal::Browser);
        }
        if ![Method::GET, Method::POST].contains(request.method()) {
            return Err(DyndnsRefusal::Method);
        }
        let credential = self.authenticate(request)?;
        let hosts = parse_list_parameter(request, &["hostname"]).unwrap_or_default();
        if hosts.len() > DYNDNS_HOSTS_MAX {
            return Err(DyndnsRefusal::TooManyHosts);
        }
        let hosts: Option<Vec<Name>> = hosts.iter().map(|host| Name::parse(host).ok()).collect();
        let hosts = hosts.filter(|hosts| !hosts.is_empty()).ok_or(DyndnsRefusal::Hostname)?;
        let addresses = addresses_from_request(request, client)?;
        let update = build_address_update(&credential.zone, &hosts, &addresses);
        let word = match self.updates.apply(credential, update).await {
            Ok(UpdateOutcome::Changed) => "good",
            Ok(UpdateOutcome::Unchanged) => "nochg",
            Err(refusal) => return Err(DyndnsRefusal::Update(hosts.len(), refusal)),
        };
        Ok(format!("{word} {}\n", join_displayed(addresses, ",")).repeat(hosts.len()))
    }

    /// The credential that the request proves (RFC 7617).
    fn authenticate(&self, request: &Request<Bytes>) -> Result<Arc<Credential>, DyndnsRefusal> {
        let header =
            request.headers().get(header::AUTHORIZATION).ok_or(DyndnsRefusal::NoPassword)?;
        let (id, password) = parse_basic_login(header).ok_or(DyndnsRefusal::WrongPassword)?;
        let Some(credential) = self.updates.find_credential(&id) else {
            // Clients stop for good after `badauth`.
            let refusal = self.updates.temporary_refusal(&id);
            return Err(refusal.map_or(DyndnsRefusal::WrongPassword, |refusal| {
                DyndnsRefusal::Update(1, refusal)
            }));
        };

        // The time for comparing hashes reveals nothing about the password.
        let hash = |password: &str| Id::hash(&[password.as_bytes()]);
        let is_right = hash(&password) == hash(credential.password().as_str());
        is_right.then_some(credential).ok_or(DyndnsRefusal::WrongPassword)
    }
}

/// The user name and the password in an `Authorization` header.
fn parse_basic_login(header: &HeaderValue) -> Option<(Name, Zeroizing<String>)> {
    let (scheme, encoded) = header.to_str().ok()?.split_once(' ')?;
    let decoded = Zeroizing::new(BASE64.decode(encoded.trim().as_bytes()).ok()?);
    let (user, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
    let login = (Name::parse(user).ok()?, Zeroizing::new(password.to_owned()));
    scheme.eq_ignore_ascii_case("basic").then_some(login)
}

/// Whether a browser sent the request. It would add a password that it remembers to the request of any web page.
///
/// A page can suppress `Origin` and `Referer`, and browsers send `Sec-Fetch-Site` only to HTTPS and localhost. But they
/// always send `Accept-Language`, and a page that sets another `User-Agent` causes an `Origin`.
fn is_from_browser<B>(request: &Request<B>) -> bool {
    let headers = request.headers();
    let agent = headers.get(header::USER_AGENT).map_or(&[][..], HeaderValue::as_bytes);
    ["origin", "referer", "sec-fetch-site"].iter().any(|name| headers.contains_key(*name))
        || agent.starts_with(b"Mozilla/5") && headers.contains_key(header::ACCEPT_LANGUAGE)
}

/// The comma-separated values of these parameters, in the query or a form. `None` if there is no such parameter.
fn parse_list_parameter(request: &Request<Bytes>, names: &[&str]) -> Option<Vec<String>> {
    let query = request.uri().query().unwrap_or_default().as_bytes();
    let parameters = form_urlencoded::parse(query).chain(form_urlencoded::parse(request.body()));
    let mut values: Option<Vec<String>> = None;
    for (_, value) in parameters.filter(|(name, _)| names.contains(&name.as_ref())) {
        let items = value.split(',').map(str::trim).filter(|item| !item.is_empty());
        values.get_or_insert_default().extend(items.map(str::to_owned));
    }
    values
}

/// The addresses to set, IPv4 first. Without `myip` it is the client's address, if that is public and not a proxy's.
fn addresses_from_request(
    request: &Request<Bytes>,
    client: IpAddr,
) -> Result<Vec<IpAddr>, DyndnsRefusal> {
    let Some(values) = parse_list_parameter(request, &["myip", "myipv4", "myipv6"]) else {
        let client = client.to_canonical();
        let is_public =
            is_global(client) && request.extensions().get::<ReverseProxyMarker>().is_none();
        return is_public.then(|| vec![client]).ok_or(DyndnsRefusal::InnerAddress);
    };
    let parsed = values.iter().map(|value| parse_myip(value).ok_or(DyndnsRefusal::Address));
    let mut addresses = parsed.collect::<Result<Vec<IpAddr>, _>>()?;
    // Routers send zeros for a family in which they have no address.
    addresses.retain(|address| !address.is_unspecified());
    addresses.sort_compact();
    addresses.dedup();
    let is_valid = (1..=DYNDNS_ADDRESSES_MAX).contains(&addresses.len());
    is_valid.then_some(addresses).ok_or(DyndnsRefusal::Address)
}

/// Reads a value of `myip`. An IPv6 address may have a prefix length. A network's prefix names no host, and counts as `::`.
fn parse_myip(value: &str) -> Option<IpAddr> {
    let Some((address, length)) = value.split_once('/') else {
        return Some(value.parse::<IpAddr>().ok()?.to_canonical());
    };
    let address: Ipv6Addr = address.parse().ok()?;
    let length: u32 = length.parse().ok().filter(|length| *length <= 128)?;
    let is_network = address.to_bits().checked_shl(length) == Some(0);
    Some(if is_network { Ipv6Addr::UNSPECIFIED } else { address }.to_canonical())
}

/// Replaces the record sets of the families that `addresses` has. The other family stays.
fn build_address_update(zone: &Name, hosts: &[Name], addresses: &[IpAddr]) -> DnsUpdate {
    let record = |address: &IpAddr| match address {
        IpAddr::V4(address) => (RecordType::A, address.octets().to_vec()),
        IpAddr::V6(address) => (RecordType::AAAA, address.octets().to_vec()),
    };
    let mut prerequisites = Vec::new();
    let mut changes = Vec::new();
    for host in hosts {
        // At an alias the additions would be skipped, and the client would get `nochg`.
        prerequisites.push(Prerequisite::SetAbsent(host.clone(), RecordType::CNAME));
        let records = || addresses.iter().map(record);
        changes.extend(records().map(|(rtype, _)| RecordUpdate::DeleteSet(host.clone(), rtype)));
        changes.extend(records().map(|(rtype, rdata)| RecordUpdate::Add {
            name: host.clone(),
            rtype,
            ttl: DYNDNS_TTL,
            rdata,
        }));
    }
    DnsUpdate { zone: zone.clone(), prerequisites, changes }
}

impl DyndnsRefusal {
    /// Clients read the body only with status 200 or 401.
    fn to_response(&self) -> Response<Full<Bytes>> {
        let (status, word, lines) = match self {
            DyndnsRefusal::Browser => (StatusCode::FORBIDDEN, "badagent", 1),
            DyndnsRefusal::Method => (StatusCode::METHOD_NOT_ALLOWED, "badagent", 1),
            DyndnsRefusal::NoPassword
            | DyndnsRefusal::WrongPassword
            | DyndnsRefusal::Update(_, UpdateRefusal::Revoked) => {
                (StatusCode::UNAUTHORIZED, "badauth", 1)
            }
            DyndnsRefusal::Hostname => (StatusCode::OK, "notfqdn", 1),
            DyndnsRefusal::TooManyHosts => (StatusCode::OK, "numhost", 1),
            DyndnsRefusal::Address | DyndnsRefusal::InnerAddress => (StatusCode::OK, "badagent", 1),
            DyndnsRefusal::Update(
                hosts,
                UpdateRefusal::Busy
                | UpdateRefusal::SealedElsewhere(_)
                | UpdateRefusal::SecretsLost
                | UpdateRefusal::SecretClosed
                | UpdateRefusal::Failed(_),
            ) => (StatusCode::OK, "911", *hosts),
            DyndnsRefusal::Update(hosts, _) => (StatusCode::OK, "nohost", *hosts),
        };
        let mut response = plain_text_response(status, format!("{word}\n").repeat(lines));
        let headers = response.headers_mut();
        let reason = self.to_string();
        if let Ok(reason) =
            HeaderValue::from_bytes(reason.lines().next().unwrap_or_default().as_bytes())
        {
            headers.insert("djdns-reason", reason);
        }
        if status == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"djdns\"");
            headers.insert(header::WWW_AUTHENTICATE, challenge);
        }
        if status == StatusCode::METHOD_NOT_ALLOWED {
            headers.insert(header::ALLOW, HeaderValue::from_static("GET, POST"));
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_inner_address_or_prefix_is_published() {
        for (query, client, expect) in [
            ("", "198.51.100.7", Some("198.51.100.7")),
            ("", "2001:db8::7", Some("2001:db8::7")),
            ("", "192.168.1.1", None),
            ("", "::ffff:100.64.0.1", None),
            ("", "fe80::1", None),
            ("myip=192.168.1.9", "192.168.1.1", Some("192.168.1.9")),
            ("myip=192.0.2.1,2001:db8:0:100::/56", "192.168.1.1", Some("192.0.2.1")),
            ("myipv6=2001:db8::1%2F64,2001:db8::/128", "::1", Some("2001:db8::,2001:db8::1")),
            ("myip=2001:db8::/56", "198.51.100.7", None),
            ("myip=192.0.2.1,2001:db8::/129", "::1", None),
        ] {
            let request = Request::get(format!("/nic/update?{query}")).body(Bytes::new()).unwrap();
            let found = addresses_from_request(&request, client.parse().unwrap()).ok();
            assert_eq!(
                found.map(|all| join_displayed(all, ",")).as_deref(),
                expect,
                "{query} {client}"
            );
        }
    }
}
