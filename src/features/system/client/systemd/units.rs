//! The units of the service on Linux, as text. Reads and writes nothing.

use super::{
    fallback::SCRIPT,
    record::{Daemon, ServiceRecord},
    relay::LINK,
};
use crate::{
    features::system::{
        client::{
            detect::RESOLV_CONF,
            engines,
            files::{Target, Thing},
            plan::HEAD,
            record::RECORD,
        },
        daemon::{ENDED_FILE, FILE, SERVICE_DIR_VARIABLE},
    },
    os::{
        autostart::unit_command,
        systemd::{UNIT_DIR, USER_SERVICE},
    },
};

/// The copy of the program. Only root can replace it, and SELinux lets units run the programs of this directory.
pub(crate) const PROGRAM: &str = "/usr/local/sbin/djdns-service";

/// The unit that changes the machine's nameserver.
pub(crate) const GUARD: &str = "djdns-guard.service";

/// The unit of the containers' nameserver. The guard's unit starts it.
pub(crate) const RELAY: &str = "djdns-containers.service";

/// The directories that systemd creates for the daemon and for the guard.
pub(crate) const DAEMON_DIR: &str = "/run/djdns-service";
pub(crate) const GUARD_DIR: &str = "/run/djdns-guard";

/// The unit that `disable` leaves while a VPN has a copy of the resolv.conf of djdns, and the original that this unit restores.
pub(crate) const CLEANUP: &str = "djdns-cleanup.service";
pub(crate) const ORIGINAL: &str = "/etc/.resolv.conf.djdns-original";

/// What neither the daemon nor the guard needs. None of these settings needs free disk space.
const RESTRICTIONS: &str = "\
    NoNewPrivileges=yes\n\
    LockPersonality=yes\n\
    ProtectControlGroups=yes\n\
    ProtectHostname=yes\n\
    ProtectKernelLogs=yes\n\
    ProtectKernelModules=yes\n\
    ProtectKernelTunables=yes\n\
    RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK\n\
    RestrictNamespaces=yes\n\
    RestrictRealtime=yes\n\
    RestrictSUIDSGID=yes\n\
    SystemCallArchitectures=native\n\
    SystemCallErrorNumber=EPERM\n\
    SystemCallFilter=@system-service\n";

const INSTALL: &str = "[Install]\nWantedBy=multi-user.target";

/// The units, and the links that start them at boot.
pub(crate) fn files(record: &ServiceRecord) -> Vec<(String, Thing)> {
    let mut files = match &record.daemon {
        Daemon::Own { user, options, .. } => {
            enabled(USER_SERVICE, daemon(*user, &record.data_dir, options))
        }
        Daemon::Existing { unit } => vec![(drop_in_path(unit), Thing::text(drop_in()))],
    };
    files.extend(enabled(GUARD, guard()));
    files.push((format!("{UNIT_DIR}/{RELAY}"), Thing::text(relay())));
    files
}

/// The paths of a unit of djdns and of its link.
pub(crate) fn paths(unit: &str) -> [String; 2] {
    [format!("{UNIT_DIR}/{unit}"), format!("{UNIT_DIR}/multi-user.target.wants/{unit}")]
}

pub(crate) fn drop_in_dir(unit: &str) -> String {
    format!("{UNIT_DIR}/{unit}.d")
}

pub(crate) fn drop_in_path(unit: &str) -> String {
    format!("{}/djdns-guard.conf", drop_in_dir(unit))
}

fn enabled(unit: &str, text: String) -> Vec<(String, Thing)> {
    let [file, link] = paths(unit);
    let target = Target::Text(file.clone());
    vec![(file, Thing::text(text)), (link, Thing::Symlink { target })]
}

fn daemon(user: u32, data_dir: &str, options: &[String]) -> String {
    let command = [PROGRAM, "serve", "--service", DAEMON_DIR, "--data-dir", data_dir];
    let command = unit_command(&[&command.map(str::to_owned)[..], options].concat());
    let root_access = if user == 0 { " CAP_DAC_OVERRIDE" } else { "" };
    let is_in_system = data_dir.starts_with("/usr/") || data_dir.starts_with("/etc/");
    let protects_system = if is_in_system { "no" } else { "full" };

    format!(
        "{HEAD}\
         [Unit]\n\
         Description=djdns: names from the pages of a user\n\
         After=nss-user-lookup.target\n\
         # The start succeeds again as soon as its obstacle is gone.\n\
         StartLimitIntervalSec=0\n\
         \n\
         [Service]\n\
         # A slow start must not delay the boot. The guard waits for the first answer.\n\
         Type=exec\n\
         NotifyAccess=main\n\
         ExecStart={command}\n\
         ExecReload=/bin/sh -c 'kill -HUP $$MAINPID'\n\
         User={user}\n\
         Restart=on-failure\n\
         RestartSec=3s\n\
         TimeoutStartSec=10s\n\
         TimeoutStopSec=30s\n\
         WatchdogSec=30s\n\
         OOMPolicy=continue\n\
         LimitNOFILE=65536\n\
         CapabilityBoundingSet=CAP_NET_BIND_SERVICE{root_access}\n\
         # The user's sites, music and agents may be anywhere else, also in /tmp.\n\
         ProtectSystem={protects_system}\n\
         {RESTRICTIONS}\
         # These calls confine and supervise agents' programs.\n\
         SystemCallFilter=landlock_create_ruleset landlock_add_rule landlock_restrict_self seccomp pidfd_getfd\n\
         {}\n\
         {INSTALL}\n",
        reporting()
    )
}

fn drop_in() -> String {
    format!("{HEAD}[Service]\nEnvironment={SERVICE_DIR_VARIABLE}={DAEMON_DIR}\n{}", reporting())
}

/// The lines by which any daemon gets port 53, and reports to the guard and to `status`.
fn reporting() -> String {
    format!(
        "AmbientCapabilities=CAP_NET_BIND_SERVICE\n\
         RuntimeDirectory=djdns-service\n\
         RuntimeDirectoryMode=0750\n\
         RuntimeDirectoryPreserve=yes\n\
         ExecStopPost=-/bin/sh -c 'cd {DAEMON_DIR} && umask 022 && rm -f {FILE} && echo $$SERVICE_RESULT $$EXIT_STATUS > {ENDED_FILE}'\n"
    )
}

fn guard() -> String {
    format!(
        "{HEAD}\
         [Unit]\n\
         Description=djdns: makes djdns the nameserver while it answers\n\
         After={USER_SERVICE} {RELAY}\n\
         Before=nss-lookup.target\n\
         Wants=nss-lookup.target {RELAY}\n\
         StartLimitIntervalSec=5min\n\
         StartLimitBurst=30\n\
         \n\
         [Service]\n\
         Type=notify\n\
         ExecStart={PROGRAM} system guard -v\n\
         # This also runs if the program is missing or fails. After a shutdown the set-up stays for the next boot.\n\
         ExecStopPost=-+/bin/sh -c 'test ! -e {SCRIPT} || systemctl is-system-running | grep -qx stopping || . {SCRIPT}'\n\
         TimeoutStartSec=20s\n\
         Restart=always\n\
         RestartSec=2s\n\
         TimeoutStopSec=20s\n\
         WatchdogSec=30s\n\
         OOMScoreAdjust=-500\n\
         RuntimeDirectory=djdns-guard\n\
         CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_NET_ADMIN\n\
         DevicePolicy=closed\n\
         MemoryDenyWriteExecute=yes\n\
         ProtectClock=yes\n\
         ProtectHome=yes\n\
         ProtectSystem=yes\n\
         {RESTRICTIONS}\
         \n\
         {INSTALL}\n"
    )
}

fn relay() -> String {
    const RIGHTS: &str = "CAP_NET_ADMIN CAP_NET_BIND_SERVICE CAP_SYS_ADMIN";

    let mut conditions = String::new();
    for program in engines::programs() {
        conditions += &format!("ConditionPathExists=|{program}\n");
    }

    format!(
        "{HEAD}\
         [Unit]\n\
         Description=djdns: passes the queries of containers to the machine's nameserver\n\
         {conditions}\
         Before=docker.service podman-restart.service\n\
         StartLimitIntervalSec=1min\n\
         StartLimitBurst=20\n\
         \n\
         [Service]\n\
         Type=notify\n\
         ExecStart={PROGRAM} system relay\n\
         # The kernel removes the link too, but only a moment later.\n\
         ExecStopPost=-/bin/sh -c 'ip link delete {LINK} 2> /dev/null'\n\
         TimeoutStartSec=20s\n\
         Restart=always\n\
         RestartSec=1s\n\
         LimitNOFILE=4096\n\
         OOMScoreAdjust=-500\n\
         DynamicUser=yes\n\
         # The program gives up these rights as soon as it has its network namespace.\n\
         AmbientCapabilities={RIGHTS}\n\
         CapabilityBoundingSet={RIGHTS}\n\
         DevicePolicy=closed\n\
         MemoryDenyWriteExecute=yes\n\
         ProtectClock=yes\n\
         ProtectHome=yes\n\
         {RESTRICTIONS}\
         RestrictNamespaces=net\n"
    )
}

/// The unit that restores the original as soon as the file of djdns is back. It then removes itself, or else a minute after
/// the next boot, or when the guard has taken over again.
pub(crate) fn cleanup_files(server: std::net::IpAddr) -> Vec<(String, Thing)> {
    const THIS_BOOT: &str = "/run/djdns-cleanup";
    let [unit, link] = paths(CLEANUP);

    let script = format!(
        "n=0; while [ -e {THIS_BOOT} ] || [ $$((n += 1)) -le 60 ]; do [ ! -e {RECORD} ] || break; \
         if grep -m1 ^nameserver {RESOLV_CONF} | grep -qxF \"nameserver {server}\"; \
         then mv -f {ORIGINAL} {RESOLV_CONF} || cat {ORIGINAL} > {RESOLV_CONF}; break; fi; sleep 1; done; \
         rm -f {ORIGINAL} {THIS_BOOT} {unit} {link}"
    );
    let text = format!(
        "[Unit]\n\
         Description=djdns: restores resolv.conf after a VPN\n\
         \n\
         [Service]\n\
         ExecStart=/bin/sh -c '{script}'\n\
         \n\
         {INSTALL}\n"
    );

    let mut files = enabled(CLEANUP, text);
    files.push((THIS_BOOT.to_owned(), Thing::text("")));
    files
}
