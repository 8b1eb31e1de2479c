//! Queries djdns before the machine depends on it, and runs commands of the system.
//!
//! Opens no data directory: under `sudo` that would create one in root's home.

use std::{
    io::ErrorKind,
    net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};

use djdns_api::{
    control::{calls, greeting::Greeting},
    status::NodeStatus,
};
use djdns_base::util::{
    message::{message, step},
    sort::CompactSort,
};
use djdns_client::{
    Client, ClientError, Result,
    error::config_error,
    location::NodeLocation,
    session::{SERVICE_DIR, call_daemon_at, greet_daemon_at, read_env_var},
};
use djdns_os::{clock, random, users};
use djdns_page::{name::Name, record::RecordType};

use super::plan::DesiredSetup;
use crate::{api::SystemError, daemon::COMMON_SUFFIX, limits::GUARD_PROBE_TIMEOUT};

/// Response codes (RFC 1035 section 4.1.1).
pub(crate) const NOERROR: u8 = 0;
const SERVFAIL: u8 = 2;
const NXDOMAIN: u8 = 3;

/// Classes (RFC 1035 section 3.2.4).
const CLASS_IN: u16 = 1;
const CLASS_CHAOS: u16 = 3;

/// Timeout for an answer from this machine (choice: far longer than an answer takes).
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// A running daemon of any version.
pub(crate) struct RunningDaemon {
    pub data_dir: PathBuf,
    pub greeting: Greeting,
}

impl RunningDaemon {
    pub(crate) fn at(data_dir: &Path) -> Option<RunningDaemon> {
        let greeting = greet_daemon_at(data_dir)?.ok()?;
        Some(RunningDaemon { data_dir: data_dir.to_owned(), greeting })
    }

    /// The daemon of the user who runs the command, or else of the system's service.
    pub(crate) fn find(client: &Client) -> Option<RunningDaemon> {
        let mut dirs = callers_data_dir(client).into_iter().chain([SERVICE_DIR.into()]);
        dirs.find_map(|dir| RunningDaemon::at(&dir))
    }

    /// Fails if the daemon has another version.
    pub(crate) fn read_status(&self) -> Result<NodeStatus> {
        call_daemon_at(&self.data_dir, calls::ReadStatus)
            .unwrap_or_else(|| Err(ClientError::NoDaemon { data_dir: self.data_dir.clone() }))
    }

    /// The top-level domains of its pages. Fails if the daemon has another version.
    pub(crate) fn list_domains(&self) -> Result<Vec<String>> {
        let anchors = self.read_status()?.anchors;
        // A stored root that is not trusted, such as a stopped demonstration, gives no names.
        let has_root = anchors.iter().any(|(name, _)| name.is_root());
        let anchors = anchors.iter().filter(|(name, _)| *name != Name::root());
        let mut domains: Vec<String> = anchors.map(|(name, _)| name.to_host()).collect();

        let mut after = None;
        loop {
            let call = calls::ReadContents { page: ".".to_owned(), height: None, after };
            let contents = has_root.then(|| call_daemon_at(&self.data_dir, call)).flatten();
            let Some(Ok((part, more))) = contents else { break };
            for (owner, _) in part.entries.iter().filter(|(owner, _)| !owner.is_apex()) {
                domains.extend(owner.to_string().rsplit('.').next().map(str::to_owned));
            }
            after = part.entries.last().map(|(owner, _)| owner.clone());
            if !more || after.is_none() {
                break;
            }
        }
        domains.sort_compact();
        domains.dedup();
        Ok(domains)
    }
}

/// The data directory that the same command would mean without `sudo`, which removes the user's variables.
pub(crate) fn callers_data_dir(client: &Client) -> Result<PathBuf> {
    let id = read_env_var("SUDO_UID").and_then(|id| id.into_string().ok());
    let Some(user) = users::find(|user| Some(user.id.to_string()) == id) else {
        return client.data_dir();
    };

    let env = |name: &str| match name {
        "HOME" => Some(user.home.clone().into_os_string()),
        _ => read_env_var(name),
    };
    Ok(NodeLocation::find(client.options(), &env).map_err(config_error)?.data_dir)
}

/// The addresses for DNS of the daemon of a data directory. Empty if it is not running.
pub(crate) fn daemon_dns_addresses(data_dir: &Path) -> Vec<SocketAddr> {
    RunningDaemon::at(data_dir).map_or_default(|daemon| daemon.greeting.dns)
}

/// Whether a daemon with these addresses for DNS gets the queries to an address.
pub(crate) fn is_listening_on(address: SocketAddr, dns: &[SocketAddr]) -> bool {
    let reaches = |own: SocketAddr| {
        let is_any = own.ip().is_unspecified() && address.ip().is_loopback();
        own.port() == address.port() && (own.ip() == address.ip() || is_any)
    };
    dns.iter().copied().any(reaches)
}

/// The top-level domains of a service's pages. Empty if it is not running, or if its copy of the program is not updated yet.
pub(crate) fn list_service_domains(data_dir: &Path) -> Vec<String> {
    RunningDaemon::at(data_dir).and_then(|daemon| daemon.list_domains().ok()).unwrap_or_default()
}

/// Attempts after SERVFAIL, and the pause between them.
///
/// Together they last over twice [`djdns_config::watch::EVERY`] (choice): by then djdns knows the
/// resolvers of a new network.
const SERVFAIL_ATTEMPTS: u32 = 4;
const SERVFAIL_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Timeout for a lookup by the C library (choice: glibc asks its second server after 5 s).
const SYSTEM_LOOKUP_TIMEOUT: Duration = Duration::from_secs(7);

/// Any name outside the pages; it need not exist (RFC 2606).
const EXTERNAL_TEST_NAME: &str = "example.com";

/// Checks that djdns resolves names at each address that the machine will use.
pub(crate) fn check_djdns_resolves(desired: &DesiredSetup) -> Result<()> {
    desired.addresses.iter().try_for_each(|address| check_resolves_at(*address, desired))
}

fn check_resolves_at(address: SocketAddr, desired: &DesiredSetup) -> Result<()> {
    let name = if desired.split {
        desired.domains.first().map_or("", |name| name)
    } else {
        EXTERNAL_TEST_NAME
    };
    let mut rcode = SERVFAIL;
    for tried in 0..SERVFAIL_ATTEMPTS {
        if tried > 0 {
            clock::pause(SERVFAIL_RETRY_DELAY);
        }
        rcode = match query_a_rcode(address, name) {
            Ok(rcode) => rcode,
            // The server itself responds, so it still waits for its upstream.
            Err(_) if diagnose_no_response(address).is_none() => SERVFAIL,
            Err(error) => {
                return Err(
                    SystemError::Silent { address, cause: describe_query_error(&error) }.into()
                );
            }
        };
        if rcode != SERVFAIL {
            break;
        }
    }
    match rcode {
        NOERROR | NXDOMAIN => Ok(()),
        SERVFAIL => Err(SystemError::CannotResolve { address, name: name.to_owned() }.into()),
        rcode => Err(ClientError::refused(
            message!("the server at {address} does not resolve `{name}` (RCODE {rcode}), so nothing was changed")
                .cause("This machine could not resolve names outside the pages through it")
                .step(step!("Let the server forward those names, or send it only page names with " {"--split"})),
        )),
    }
}

/// Asks for a name as the programs of this machine do, by the C library. Repeats it for a while, since services restart.
///
/// # Errors
/// The error of the C library, if it gets no answer.
pub(crate) fn check_system_resolver(desired: &DesiredSetup) -> Result<(), String> {
    // systemd-resolved sends a name of one label to no server.
    let name = match desired.domains.first().filter(|_| desired.split) {
        Some(domain) => &format!("djdns-check.{domain}"),
        None => EXTERNAL_TEST_NAME,
    };
    let mut last = String::new();
    // The C library has waited for some seconds each time.
    for tried in 0..2 {
        if tried > 0 {
            clock::pause(SERVFAIL_RETRY_DELAY);
        }
        match look_up_with_timeout(name, SYSTEM_LOOKUP_TIMEOUT) {
            Ok(_) => return Ok(()),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// A name without an address is an answer, too (getaddrinfo(3): EAI_AGAIN is none).
fn look_up_via_libc(name: &str) -> Result<Vec<IpAddr>, String> {
    match (name, 0).to_socket_addrs().map_err(|error| error.to_string()) {
        Ok(found) => Ok(found.map(|address| address.ip()).collect()),
        // The standard library drops the code, and keeps only the English of gai_strerror(3), in glibc's or musl's words.
        Err(error) if error.contains("emporary failure") || error.contains("Try again") => {
            Err(error)
        }
        Err(_) => Ok(Vec::new()),
    }
}

/// Does the same as [`look_up_via_libc`] with a timeout, which getaddrinfo(3) lacks.
fn look_up_with_timeout(name: &str, timeout: Duration) -> Result<Vec<IpAddr>, String> {
    let (sender, receiver) = mpsc::channel();
    let name = name.to_owned();
    thread::spawn(move || sender.send(look_up_via_libc(&name)));

    let no_answer = |_| Err(format!("no answer within {} s", timeout.as_secs()));
    receiver.recv_timeout(timeout).unwrap_or_else(no_answer)
}

/// The addresses that the system's resolver finds for a name. `None` without an answer in time.
pub(crate) fn resolve_via_system(name: &str) -> Option<Vec<IpAddr>> {
    look_up_with_timeout(name, 2 * QUERY_TIMEOUT).ok()
}

/// Whether programs get answers for names outside the pages.
pub(crate) fn can_resolve_external_names() -> bool {
    resolve_via_system(EXTERNAL_TEST_NAME).is_some()
}

/// Whether a server of resolv.conf passes its queries to djdns. The query has a new name, which only djdns answers.
pub(crate) fn forwards_to_djdns(server: &str) -> bool {
    let Ok(ip) = server.parse::<IpAddr>() else { return false };
    let name = format!("{:x}.localhost.{COMMON_SUFFIX}", u64::from_be_bytes(random::bytes()));
    matches!(query_rcode_and_count((ip, 53).into(), &name, GUARD_PROBE_TIMEOUT), Ok((NOERROR, 1..)))
}

/// The reason for a missing answer, as a clause.
fn describe_query_error(error: &std::io::Error) -> String {
    match error.kind() {
        ErrorKind::WouldBlock | ErrorKind::TimedOut => {
            format!("no response within {} s", QUERY_TIMEOUT.as_secs())
        }
        ErrorKind::ConnectionRefused => "no server listens there".to_owned(),
        _ => error.to_string(),
    }
}

/// Why djdns does not answer at an address; `None` if it does, with any response code.
pub(crate) fn diagnose_no_response(address: SocketAddr) -> Option<String> {
    query_a_rcode(address, "localhost").err().map(|error| describe_query_error(&error))
}

/// Whether a server responds in time, with any response code.
pub(crate) fn responds_within(address: SocketAddr, timeout: Duration) -> bool {
    query_rcode_and_count(address, "localhost", timeout).is_ok()
}

/// Queries the A records of a name and returns the response code.
pub(crate) fn query_a_rcode(address: SocketAddr, name: &str) -> std::io::Result<u8> {
    query_rcode_and_count(address, name, QUERY_TIMEOUT).map(|(rcode, _)| rcode)
}

/// Whether a server answers the query for the A records of a name with any record.
pub(crate) fn returns_a_record(address: SocketAddr, name: &str) -> bool {
    query_rcode_and_count(address, name, QUERY_TIMEOUT)
        .is_ok_and(|(rcode, answers)| rcode == NOERROR && answers > 0)
}

/// Queries the SOA record of a domain and returns the response code. dnsmasq may not forward a single label's query for A records.
pub(crate) fn query_soa_rcode(address: SocketAddr, domain: &str) -> std::io::Result<u8> {
    Ok(send_query(address, domain, RecordType::SOA, CLASS_IN, QUERY_TIMEOUT)?[3] & 0x0f)
}

/// A server's response to the customary query for its version, as text.
pub(crate) fn query_server_version(address: SocketAddr) -> std::io::Result<String> {
    let response =
        send_query(address, "version.bind", RecordType::TXT, CLASS_CHAOS, QUERY_TIMEOUT)?;
    Ok(String::from_utf8_lossy_owned(response))
}

/// The response code, and the number of answers.
fn query_rcode_and_count(
    address: SocketAddr,
    name: &str,
    timeout: Duration,
) -> std::io::Result<(u8, u16)> {
    let response = send_query(address, name, RecordType::A, CLASS_IN, timeout)?;
    Ok((response[3] & 0x0f, u16::from_be_bytes([response[6], response[7]])))
}

/// Sends a query, and returns the response, which has at least a header.
fn send_query(
    address: SocketAddr,
    name: &str,
    rtype: RecordType,
    class: u16,
    timeout: Duration,
) -> std::io::Result<Vec<u8>> {
    let any: SocketAddr =
        if address.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0u16; 8], 0).into() };
    let socket = UdpSocket::bind(any)?;
    socket.connect(address)?;
    socket.set_read_timeout(Some(timeout))?;
    let id: [u8; 2] = random::bytes();
    // RFC 1035, 4.1: recursion desired, one question.
    let mut query = [&id[..], &[1, 0, 0, 1, 0, 0, 0, 0, 0, 0]].concat();
    for label in name.split('.').filter(|label| !label.is_empty()) {
        query.push(label.len().min(63) as u8);
        query.extend(label.bytes().take(63));
    }
    query.push(0);
    query.extend(rtype.0.to_be_bytes());
    query.extend(class.to_be_bytes());
    socket.send(&query)?;
    let mut answer = [0; 512];
    let length = socket.recv(&mut answer)?;
    if length < 12 || answer[..2] != id || answer[2] & 0x80 == 0 {
        return Err(std::io::Error::new(ErrorKind::InvalidData, "the response is not valid DNS"));
    }
    Ok(answer[..length].to_vec())
}

/// Runs commands one after the other, and returns a sentence for each that failed.
pub(crate) fn run_commands(commands: &[Vec<String>]) -> Vec<String> {
    let failed = commands.iter().filter_map(|command| {
        let line = command.join(" ");
        let program = command.first()?;
        // Debian's command warns about the system's own bundle even when it succeeds.
        let is_noisy = program == "update-ca-certificates";

        let ran = Command::new(program)
            .args(&command[1..])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(if is_noisy { Stdio::null() } else { Stdio::inherit() })
            .status();
        match ran {
            Ok(status) if status.success() => None,
            Ok(status) => Some(format!("`{line}` failed ({status}): run it yourself to see why")),
            Err(error) => Some(format!("`{line}` could not start ({error}): run it yourself")),
        }
    });
    failed.collect()
}
