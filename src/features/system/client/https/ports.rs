//! The gateway's address on `lo`, and the helper that opens its ports 80 and 443 for the daemon (W3).
//!
//! The daemon drops all privileges when it starts, and a user's daemon never has any. The helper is a separate process
//! that may bind the two ports, and passes them to the daemon's user on request. With a [redirect](super::redirect) it opens the ports to
//! which that leads.

use std::{
    io::{self, ErrorKind},
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener},
    path::Path,
    process::Stdio,
    time::Duration,
};

use djdns_base::util::message::{Message, message, step};
use djdns_beacon::scope::is_carrier_grade_nat;
use djdns_client::{ClientError, Result, session::call_daemon_at};
use djdns_daemon::systemd::notify;
use djdns_gateway::daemon::https::{
    endpoint::GatewayEndpoint,
    settings,
    settings::{HELPER_SOCKET, HttpsSettings, SETTINGS_NAME},
};
use djdns_os::{
    autostart, clock,
    interfaces::is_local,
    port_helper,
    port_helper::{ADDRESS_LABEL, PortHelperSocket, PortReservation},
    port_owner, privileges, process,
};

use super::redirect::{KEEPER_UNIT_FILE, NFT_TABLE};
use crate::{
    api::{PortRedirectBlocker, SystemError},
    client::{
        files::{FilesystemRoot, PathEntry, SymlinkTarget},
        has_systemd,
        plan::SetupPlan,
        service,
    },
};

/// The default address. It is reserved for benchmarks (RFC 2544), so no network routes it.
pub(crate) const DEFAULT_ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 53);

/// Marks the route that makes the gateway's address local. No routing daemon has this number (rt_protos of iproute2).
const ROUTE_PROTOCOL: u8 = 153;

/// Without an IPv4 address other than 127.0.0.1, the C library would look up no IPv4 address in a network with only IPv6
/// (`AI_ADDRCONFIG` in getaddrinfo(3)).
const EXTRA_LOOPBACK_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 154);

const UNIT: &str = "djdns-https.service";
pub(crate) const UNIT_FILE: &str = "/etc/systemd/system/djdns-https.service";
const UNIT_LINK: &str = "/etc/systemd/system/multi-user.target.wants/djdns-https.service";

/// How often [`start_port_helper`] checks whether the helper runs, and the pause between two checks (choice: 10 s).
const START_POLLS: usize = 500;
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The current state of the machine.
#[derive(Clone, Copy)]
pub(crate) struct PortSetupState {
    pub systemd: bool,
    pub helper: bool,
    /// Whether the table of the redirect is loaded. Only root can check that.
    pub table: bool,
    /// The gateway's address if it is local, or else any other address that djdns has left on `lo`.
    pub address: Option<Ipv4Addr>,
}

impl PortSetupState {
    /// In the directory of a test, everything runs that the settings ask for.
    pub(crate) fn detect(
        root: &FilesystemRoot,
        settings: Option<&HttpsSettings>,
    ) -> PortSetupState {
        let systemd = has_systemd(root);
        if !root.is_real_machine() {
            let address = settings.map(|settings| settings.address);
            return PortSetupState {
                systemd,
                helper: address.is_some(),
                table: root.exists(NFT_TABLE.file),
                address,
            };
        }
        let routed = settings.map(|settings| settings.address).filter(|ip| is_local((*ip).into()));
        let labelled =
            interface_addresses().find(|(name, _)| name == ADDRESS_LABEL).map(|(_, ip)| ip);
        let address = routed.or(labelled);
        let helper = port_helper::is_running(Path::new(HELPER_SOCKET));
        let table = settings.is_some_and(|settings| settings.is_redirected)
            && (!privileges::is_root() || NFT_TABLE.is_loaded());
        PortSetupState { systemd, helper, table, address }
    }
}

/// The machine's IPv4 addresses, with the names of their interfaces.
fn interface_addresses() -> impl Iterator<Item = (String, Ipv4Addr)> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default().into_iter();
    interfaces.filter_map(|interface| match interface.ip() {
        IpAddr::V4(ip) => Some((interface.name, ip)),
        IpAddr::V6(_) => None,
    })
}

/// Checks that an address can be the gateway's on any machine.
pub(crate) fn check_address(address: Ipv4Addr) -> Result<()> {
    let why = if address.is_loopback() || address.is_link_local() {
        "Browsers let a site at such an address read the services on 127.0.0.1"
    } else if address.is_private() || is_carrier_grade_nat(address) {
        "Browsers let a site at a private address send requests to the local network"
    } else if !(1..224).contains(&address.octets()[0]) {
        "No interface can have such an address"
    } else {
        return Ok(());
    };
    Err(ClientError::invalid(
        message!("{address} cannot be the gateway's address")
            .cause(why)
            .step(format!("Choose an unused address such as {DEFAULT_ADDRESS}")),
    ))
}

/// Why the gateway cannot get this address and its ports now.
pub(crate) fn find_blocker(
    endpoint: GatewayEndpoint,
    no_redirect: Option<&PortRedirectBlocker>,
) -> Option<Message> {
    let address = endpoint.address;
    if let Some((name, _)) =
        interface_addresses().find(|(name, ip)| *ip == address && name != ADDRESS_LABEL)
    {
        return Some(
            message!("{address} is already an address of the interface {name}")
                .step(step!("Choose an unused address with " {"--address"})),
        );
    }
    // Without root, a dry run cannot try the ports.
    let (taken, error) =
        bind_ports(endpoint).err().filter(|(_, error)| error.kind() == ErrorKind::AddrInUse)?;
    let explanation = describe_bind_error(taken, &error);
    Some(match no_redirect {
        Some(cause) => explanation.then(cause.message()),
        None => explanation,
    })
}

fn bind_ports(endpoint: GatewayEndpoint) -> Result<[TcpListener; 2], (SocketAddr, io::Error)> {
    let listen = |address| port_helper::listen_locally(address).map_err(|error| (address, error));
    let [http, https] = endpoint.listen_addresses();
    Ok([listen(http)?, listen(https)?])
}

/// Keeps other users from the ports to which the redirect leads, also while the daemon is stopped.
fn reserve_ports(endpoint: GatewayEndpoint) -> Result<[PortReservation; 2]> {
    let reserve = |address| {
        PortReservation::new(address)
            .map_err(|error| ClientError::refused(describe_bind_error(address, &error)))
    };
    let [http, https] = endpoint.listen_addresses();
    Ok([reserve(http)?, reserve(https)?])
}

fn listen_on_reserved_ports([http, https]: &[PortReservation; 2]) -> io::Result<[TcpListener; 2]> {
    Ok([http.listen()?, https.listen()?])
}

fn describe_bind_error(address: SocketAddr, error: &io::Error) -> Message {
    if error.kind() != ErrorKind::AddrInUse {
        return message!("cannot listen on {address}: {error}").step("Remove the cause");
    }
    let port = address.port();
    let holder = port_owner::of("tcp", address);
    let holder = holder.map_or("another program".to_owned(), |holder| holder.to_string());
    message!("port {port} of {} is in use by {holder}", address.ip())
        .cause(format!("A server that listens on all addresses (0.0.0.0:{port} or [::]:{port}) blocks the gateway"))
        .step("Make it listen on this machine's own addresses only, or stop it")
}

/// The commands that make an address local. As an address of `lo` it would be the machine's first address, which Podman gives to
/// containers as `host.containers.internal`.
fn add_address_commands(address: Ipv4Addr) -> [String; 2] {
    [
        format!("ip route replace local {address} dev lo protocol {ROUTE_PROTOCOL}"),
        format!("ip address replace {EXTRA_LOOPBACK_ADDRESS}/32 dev lo label {ADDRESS_LABEL}"),
    ]
}

/// The commands that undo [`add_address_commands`] for any address. They also remove the labelled address of version 0.7.
fn remove_address_commands() -> [String; 2] {
    [
        format!("ip route flush table local protocol {ROUTE_PROTOCOL}"),
        format!("ip -4 address flush dev lo label {ADDRESS_LABEL}"),
    ]
}

fn helper_command(program: &Path, action: &str) -> Vec<String> {
    let arguments = ["system", "https", "--ports", action].map(str::to_owned);
    [program.display().to_string()].into_iter().chain(arguments).collect()
}

/// Adds the unit that restores the address and the helper when the machine starts.
///
/// The helper runs as the daemon's user, because that user may be able to replace the program.
pub(crate) fn plan_systemd_unit(
    settings: &HttpsSettings,
    program: &Path,
    plan: &mut SetupPlan,
) -> Result<()> {
    if program.to_str().is_none_or(|path| path.contains(char::is_control)) {
        return Err(ClientError::refused(
            message!("the path of djdns cannot be written in a systemd unit")
                .step("Move djdns to a path of plain text"),
        ));
    }
    let add = add_address_commands(settings.address)
        .map(|line| format!("ExecStartPre=+{line}\n"))
        .concat();
    let remove = remove_address_commands().map(|line| format!("ExecStopPost=-+{line}\n")).concat();
    let serve = autostart::unit_command(&helper_command(program, "serve"));
    let (user, group) = settings.owner;
    let keeper = match settings.is_redirected {
        true => format!("Wants={0}\nAfter={0}\n", NFT_TABLE.unit_name()),
        false => String::new(),
    };
    let text = format!(
        "# Written by `djdns system https`; `djdns system https --off` removes it.\n\
         [Unit]\n\
         Description=djdns: opens ports 80 and 443 of the gateway for the daemon\n\
         Before=djdns.service systemd-user-sessions.service\n\
         {keeper}\
         \n\
         [Service]\n\
         Type=notify\n\
         {add}\
         ExecStart={serve}\n\
         {remove}\
         TimeoutStartSec=20s\n\
         # The program may be in a home directory that is mounted at login.\n\
         Restart=on-failure\n\
         RestartSec=30s\n\
         User={user}\n\
         Group={group}\n\
         RuntimeDirectory=djdns-https\n\
         AmbientCapabilities=CAP_NET_BIND_SERVICE\n\
         CapabilityBoundingSet=CAP_NET_BIND_SERVICE\n\
         NoNewPrivileges=yes\n\
         ProtectSystem=strict\n\
         ProtectHome=read-only\n\
         RestrictAddressFamilies=AF_INET AF_UNIX\n\
         RestrictNamespaces=yes\n\
         SystemCallFilter=@system-service\n\
         SystemCallErrorNumber=EPERM\n\
         \n\
         [Install]\n\
         WantedBy=multi-user.target\n"
    );
    if settings.is_redirected {
        plan.add_file(KEEPER_UNIT_FILE, NFT_TABLE.keeper_unit_text());
    }
    plan.add_file(UNIT_FILE, text);
    let target = SymlinkTarget::Text(UNIT_FILE.to_owned());
    plan.files.push((UNIT_LINK.to_owned(), PathEntry::Symlink { target }));
    Ok(())
}

/// The commands that stop the helper, and remove the address and the redirect.
pub(crate) fn stop_commands(
    root: &FilesystemRoot,
    running: PortSetupState,
    program: &Path,
) -> Vec<Vec<String>> {
    let mut plan = SetupPlan::default();
    if running.systemd && root.exists(UNIT_FILE) {
        plan.add_command(&format!("systemctl stop {UNIT}"));
    } else {
        plan.commands.extend(running.helper.then(|| helper_command(program, "stop")));
        if running.address.is_some() {
            remove_address_commands().iter().for_each(|line| plan.add_command(line));
        }
    }

    if running.systemd && root.exists(KEEPER_UNIT_FILE) {
        plan.add_command(&format!("systemctl stop {}", NFT_TABLE.unit_name()));
    } else if running.table {
        plan.commands.push(NFT_TABLE.remove_command());
    }
    plan.commands
}

/// Adds the commands that start what does not run yet.
pub(crate) fn plan_start_commands(
    endpoint: GatewayEndpoint,
    running: PortSetupState,
    program: &Path,
    plan: &mut SetupPlan,
) {
    let lacks_table = endpoint.is_redirected && !running.table;
    if lacks_table && running.systemd {
        plan.add_command(&format!("systemctl restart {}", NFT_TABLE.unit_name()));
    } else if lacks_table {
        plan.commands.push(NFT_TABLE.load_command());
    }

    if running.systemd && !running.helper {
        return plan.add_command(&format!("systemctl restart {UNIT}"));
    }
    if running.address != Some(endpoint.address) {
        add_address_commands(endpoint.address).iter().for_each(|line| plan.add_command(line));
    }
    plan.commands.extend((!running.helper).then(|| helper_command(program, "start")));
}

/// Runs the helper until it is stopped. On macOS it also adds the address.
pub(crate) fn run_port_helper() -> Result<()> {
    let file = &settings::settings_dir().map_err(ClientError::refused)?.join(SETTINGS_NAME);
    let socket = Path::new(HELPER_SOCKET);
    let settings = HttpsSettings::load(file)
        .map_err(|error| ClientError::from_file_error("read", file, &error))?;
    let Some(settings) = settings else {
        return Err(SystemError::HttpsNotSetUp.into());
    };
    let endpoint = settings.endpoint();
    let HttpsSettings { address, data_dir, owner: (user, _), .. } = settings;

    let reserved = endpoint.is_redirected.then(|| reserve_ports(endpoint)).transpose()?;
    // Without systemd the helper runs as root, and no unit has started the keeper.
    let needs_keeper = endpoint.is_redirected && !has_systemd(&FilesystemRoot::new(Path::new("/")));
    let keeper = needs_keeper.then(|| NFT_TABLE.spawn_keeper()).transpose();
    let _keeper = keeper.map_err(|error| {
        ClientError::refused(format!("cannot start the keeper of the nftables rules: {error}"))
    })?;

    let failed = |error| ClientError::from_file_error("written", socket, &error);
    let helper = PortHelperSocket::bind(socket).map_err(failed)?;
    if let Some(machine) =
        service::ServiceMachineState::detect(FilesystemRoot::new(Path::new("/")))?
    {
        service::https::add_loopback_alias(&machine, address)
            .map_err(|error| ClientError::refused(format!("{error:#}")))?;
    }
    notify::report_ready(&format!("opening ports 80 and 443 of {address} for the daemon"));
    // A daemon that started first has no ports yet. It requests them before it responds.
    std::thread::spawn(move || call_daemon_at(&data_dir, djdns_gateway::calls::ReloadHttps));
    let open = || match &reserved {
        Some(reserved) => listen_on_reserved_ports(reserved)
            .map_err(|error| format!("cannot listen on {address}: {error}\nRemove the cause")),
        None => bind_ports(endpoint)
            .map_err(|(address, error)| describe_bind_error(address, &error).to_text()),
    };
    helper.serve(user, &open).map_err(failed)
}

/// Starts the helper in the background, on a machine without systemd, and waits until it runs.
pub(crate) fn start_port_helper(program: &Path) -> Result<()> {
    let failed = |why: &dyn std::fmt::Display| {
        ClientError::refused(format!("cannot start the helper for ports 80 and 443: {why}"))
    };
    let mut command = process::detached(program);
    command.args(&helper_command(program, "serve")[1..]).current_dir("/");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| failed(&error))?;
    for _ in 0..START_POLLS {
        if port_helper::is_running(Path::new(HELPER_SOCKET)) {
            return Ok(());
        }
        if let Ok(Some(status)) = child.try_wait() {
            return Err(failed(&status));
        }
        clock::pause(START_POLL_INTERVAL);
    }
    Err(failed(&"it does not respond"))
}

/// Stops the helper that [`start_port_helper`] started.
pub(crate) fn stop_port_helper() -> Result<()> {
    port_helper::stop(Path::new(HELPER_SOCKET)).map_err(|error| {
        ClientError::refused(format!("cannot stop the helper for ports 80 and 443: {error}"))
    })
}
