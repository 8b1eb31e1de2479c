//! DNS cookies of the server (RFC 7873), in the interoperable format (RFC 9018).
//!
//! A cookie lets the client check that the response comes from the server it asked. Queries without a cookie
//! are answered all the same, since the access list already limits the clients. BADCOOKIE is sent only to a
//! query that has no question and asks for a check of its server cookie (RFC 7873 section 5.4). Secret, time
//! and client address are arguments, so this file needs no clock.

use std::net::IpAddr;

use siphasher::sip::SipHasher24;

use crate::limits::{COOKIE_AHEAD_MAX, COOKIE_LIFE, COOKIE_RENEWED_AFTER, COOKIE_SECRET_LIFE};

/// The COOKIE option's code (RFC 7873 section 8).
pub(crate) const OPTION: u16 = 10;
/// Octets of the client cookie, and of a server cookie made here (RFC 9018 section 4).
const CLIENT_COOKIE_BYTES: usize = 8;
const OWN_SERVER_COOKIE_BYTES: usize = 16;
/// Octets of the option's data in a response.
pub(crate) const ANSWER: usize = CLIENT_COOKIE_BYTES + OWN_SERVER_COOKIE_BYTES;
/// Octets of any server cookie (RFC 7873 section 4).
const SERVER_COOKIE_BYTES_RANGE: std::ops::RangeInclusive<usize> = 8..=32;
/// Version of the server cookie (RFC 9018 section 4.1).
const VERSION: u8 = 1;

/// Content of a COOKIE option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cookie {
    client: [u8; CLIENT_COOKIE_BYTES],
    server: ReceivedServerCookie,
}

/// The server cookie that a client sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReceivedServerCookie {
    Absent,
    /// Has the length of the server cookies made here.
    Known([u8; OWN_SERVER_COOKIE_BYTES]),
    /// Has another length, so another server made it.
    Foreign,
}

impl Cookie {
    /// Reads the option's data. `None` when its length is wrong, which is a FORMERR (RFC 7873
    /// section 5.2.2).
    pub fn read(data: &[u8]) -> Option<Cookie> {
        let (client, server) = data.split_first_chunk::<CLIENT_COOKIE_BYTES>()?;
        let server = match server.len() {
            0 => ReceivedServerCookie::Absent,
            OWN_SERVER_COOKIE_BYTES => ReceivedServerCookie::Known(server.try_into().ok()?),
            len if SERVER_COOKIE_BYTES_RANGE.contains(&len) => ReceivedServerCookie::Foreign,
            _ => return None,
        };
        Some(Cookie { client: *client, server })
    }

    /// Whether the client sent a server cookie.
    pub(crate) fn has_server_part(&self) -> bool {
        self.server != ReceivedServerCookie::Absent
    }
}

/// Makes and checks server cookies.
#[derive(Clone)]
pub struct Cookies {
    seed: [u8; 16],
    clock: fn() -> u64,
}

impl Cookies {
    /// Makes cookies from a random seed of this process. `clock` returns seconds since 1970.
    pub fn new(seed: [u8; 16], clock: fn() -> u64) -> Cookies {
        Cookies { seed, clock }
    }

    /// Data of the COOKIE option in the response.
    pub fn answer(&self, cookie: &Cookie, client: IpAddr) -> [u8; ANSWER] {
        self.moment().answer(cookie, client)
    }

    /// Whether the server cookie was made for this client and has not expired.
    pub fn knows(&self, cookie: &Cookie, client: IpAddr) -> bool {
        let moment = self.moment();
        verify_and_get_age(&|time| moment.daily_secret(time), cookie, client, moment.now).is_some()
    }

    /// The cookies at the current time.
    pub fn moment(&self) -> Moment<'_> {
        // The timestamp in a cookie wraps around in 2106 (RFC 9018 section 4.3).
        let now = (self.clock)() as u32;
        Moment { cookies: self, now, secret: self.daily_secret(now) }
    }

    /// The secret of the day in which a cookie was made. It changes daily (RFC 7873 section 7.1), and follows
    /// from the seed, so that old ones need not be stored.
    fn daily_secret(&self, time: u32) -> [u8; 16] {
        let day = day_number(time);
        let seed = SipHasher24::new_with_key(&self.seed);
        let half = |which: u8| {
            let mut input = [which; 9];
            input[..8].copy_from_slice(&day.to_be_bytes());
            seed.hash(&input)
        };
        let mut secret = [0; 16];
        secret[..8].copy_from_slice(&half(0).to_le_bytes());
        secret[8..].copy_from_slice(&half(1).to_le_bytes());
        secret
    }
}

/// Cookies at one moment. A batch of queries reads the clock and derives the day's secret once, and each
/// answer then costs one or two hashes.
pub struct Moment<'c> {
    cookies: &'c Cookies,
    now: u32,
    /// Secret of the current day.
    secret: [u8; 16],
}

impl Moment<'_> {
    /// Data of the COOKIE option in the response.
    pub fn answer(&self, cookie: &Cookie, client: IpAddr) -> [u8; ANSWER] {
        build_response_cookie(&|time| self.daily_secret(time), cookie, client, self.now)
    }

    /// The secret of the day in which a cookie was made.
    fn daily_secret(&self, time: u32) -> [u8; 16] {
        match day_number(time) == day_number(self.now) {
            true => self.secret,
            false => self.cookies.daily_secret(time),
        }
    }
}

fn day_number(time: u32) -> u64 {
    u64::from(time) / COOKIE_SECRET_LIFE.as_secs()
}

/// The secret of the time at which a cookie was made.
type SecretLookupFn<'s> = &'s dyn Fn(u32) -> [u8; 16];

/// Seconds since the server cookie was made, negative where clocks differ. `None` when it is invalid.
fn verify_and_get_age(
    secret: SecretLookupFn<'_>,
    cookie: &Cookie,
    client: IpAddr,
    now: u32,
) -> Option<i64> {
    let ReceivedServerCookie::Known(server) = &cookie.server else { return None };
    let (head, mac) = server.split_first_chunk::<8>()?;
    let made = u32::from_be_bytes([head[4], head[5], head[6], head[7]]);
    // Serial arithmetic (RFC 1982).
    let age = i64::from(now.wrapping_sub(made) as i32);
    let good = -(COOKIE_AHEAD_MAX.as_secs() as i64)..=COOKIE_LIFE.as_secs() as i64;
    let expect = || hash_server_cookie(&secret(made), &cookie.client, head, client);
    (head[0] == VERSION && good.contains(&age) && constant_time_eq(&expect(), mac)).then_some(age)
}

/// Returns the client's server cookie while it is recent, else a new one.
fn build_response_cookie(
    secret: SecretLookupFn<'_>,
    cookie: &Cookie,
    client: IpAddr,
    now: u32,
) -> [u8; ANSWER] {
    let young = COOKIE_RENEWED_AFTER.as_secs() as i64;
    let server = match cookie.server {
        ReceivedServerCookie::Known(server)
            if verify_and_get_age(secret, cookie, client, now).is_some_and(|age| age <= young) =>
        {
            server
        }
        _ => make_server_cookie(&secret(now), &cookie.client, client, now),
    };
    let mut data = [0; ANSWER];
    data[..CLIENT_COOKIE_BYTES].copy_from_slice(&cookie.client);
    data[CLIENT_COOKIE_BYTES..].copy_from_slice(&server);
    data
}

/// Makes a new server cookie (RFC 9018 section 4).
fn make_server_cookie(
    secret: &[u8; 16],
    cookie: &[u8; CLIENT_COOKIE_BYTES],
    client: IpAddr,
    now: u32,
) -> [u8; OWN_SERVER_COOKIE_BYTES] {
    let mut head = [VERSION, 0, 0, 0, 0, 0, 0, 0];
    head[4..].copy_from_slice(&now.to_be_bytes());
    let mut server = [0; OWN_SERVER_COOKIE_BYTES];
    server[..8].copy_from_slice(&head);
    server[8..].copy_from_slice(&hash_server_cookie(secret, cookie, &head, client));
    server
}

/// Hash of a server cookie (RFC 9018 section 4.4).
fn hash_server_cookie(
    secret: &[u8; 16],
    client: &[u8; CLIENT_COOKIE_BYTES],
    head: &[u8; 8],
    address: IpAddr,
) -> [u8; 8] {
    let mut input = [0; CLIENT_COOKIE_BYTES + 8 + 16];
    input[..CLIENT_COOKIE_BYTES].copy_from_slice(client);
    input[CLIENT_COOKIE_BYTES..16].copy_from_slice(head);
    let len = match address.to_canonical() {
        IpAddr::V4(address) => {
            input[16..20].copy_from_slice(&address.octets());
            20
        }
        IpAddr::V6(address) => {
            input[16..].copy_from_slice(&address.octets());
            32
        }
    };
    SipHasher24::new_with_key(secret).hash(&input[..len]).to_le_bytes()
}

/// Compares in constant time.
fn constant_time_eq(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).fold(0, |wrong, (a, b)| wrong | (a ^ b)) == 0
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    fn hex<const N: usize>(text: &str) -> [u8; N] {
        HEXLOWER.decode(text.as_bytes()).unwrap().try_into().unwrap()
    }

    fn ask(secret: &str, sent: &str, client: &str, now: u32) -> String {
        let cookie = Cookie::read(&HEXLOWER.decode(sent.as_bytes()).unwrap()).unwrap();
        let secret = hex(secret);
        HEXLOWER.encode(&build_response_cookie(&|_| secret, &cookie, client.parse().unwrap(), now))
    }

    const SECRET: &str = "e5e973e5a6b2a43f48e7dc849e37bfcf";
    const FIRST: &str = "2464c4abcf10c957010000005cf79f111f8130c3eee29480";

    /// Test vectors of RFC 9018 appendix A.
    #[test]
    fn the_vectors_of_the_rfc() {
        let check = |secret: &str, sent: &str, client: &str, now: u32, expect: &str| {
            assert_eq!(ask(secret, sent, client, now), expect, "{sent} from {client}");
        };
        check(SECRET, "2464c4abcf10c957", "198.51.100.100", 1_559_731_985, FIRST);
        check(
            SECRET,
            FIRST,
            "198.51.100.100",
            1_559_734_385,
            "2464c4abcf10c957010000005cf7a871d4a564a1442aca77",
        );
        check(
            SECRET,
            "fc93fc62807ddb8601abcdef5cf78f71a314227b6679ebf5",
            "203.0.113.203",
            1_559_734_700,
            "fc93fc62807ddb86010000005cf7a9acf73a7810aca2381e",
        );
        check(
            "445536bcd2513298075a5d379663c962",
            "22681ab97d52c298010000005cf7c57926556bd0934c72f8",
            "2001:db8:220:1:59de:d0f4:8769:82b8",
            1_559_741_961,
            "22681ab97d52c298010000005cf7c609a6bb79d16625507a",
        );
    }

    #[test]
    fn a_cookie_is_renewed_after_half_an_hour() {
        let made = 1_559_731_985;
        let kept = |client: &str, now: u32| ask(SECRET, FIRST, client, now) == FIRST;
        assert!(kept("198.51.100.100", made + 1800));
        assert!(!kept("198.51.100.100", made + 1801));
        assert!(kept("198.51.100.100", made - 300));
        assert!(!kept("198.51.100.100", made - 301));
        assert!(!kept("198.51.100.101", made + 1));
        let other = FIRST.replace("1f81", "1f82");
        assert_ne!(ask(SECRET, &other, "198.51.100.100", made + 1), other);
        // Reserved bits are hashed as received (RFC 9018 section 4.2).
        let reserved = "fc93fc62807ddb8601abcdef5cf78f71a314227b6679ebf5";
        assert_eq!(ask(SECRET, reserved, "203.0.113.203", 0x5cf7_8f71), reserved);
    }

    #[test]
    fn lengths_are_the_rfcs() {
        for len in 0..60 {
            let expect = len == 8 || (16..=40).contains(&len);
            assert_eq!(Cookie::read(&vec![7; len]).is_some(), expect, "{len}");
        }
    }

    #[test]
    fn a_cookie_stays_valid_over_midnight() {
        let midnight = 86_400 * 20_000;
        let cookies = Cookies::new([7; 16], || 86_400 * 20_000 + 60);
        assert_ne!(cookies.daily_secret(midnight - 1), cookies.daily_secret(midnight));
        assert_eq!(cookies.daily_secret(midnight), cookies.daily_secret(midnight + 86_399));
        let client = "192.0.2.1".parse().unwrap();
        let before = Cookies::new([7; 16], || 86_400 * 20_000 - 60);
        let fresh = before.answer(&Cookie::read(&[1; 8]).unwrap(), client);
        assert_eq!(cookies.answer(&Cookie::read(&fresh).unwrap(), client), fresh);
        // A moment can check cookies of both days.
        let moment = cookies.moment();
        assert_eq!(moment.answer(&Cookie::read(&fresh).unwrap(), client), fresh);
        assert_eq!(moment.daily_secret(midnight - 1), before.daily_secret(midnight - 1));
        assert_eq!(moment.daily_secret(midnight + 9), cookies.daily_secret(midnight));
    }
}
