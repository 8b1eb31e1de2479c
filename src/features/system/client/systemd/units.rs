//! The units of the service on Linux, as text. Reads and writes nothing.
//!
//! The daemon keeps access to its user's home directory, `/tmp` and devices, because sites and agents need them. Agents' programs
//! cannot create namespaces. A daemon whose data is in an encrypted home directory keeps that directory in use after a logout.
//!
//! `systemd-analyze security` of version 252 rates the guard 3.0 and the daemon 2.9
//! (`MANAGER=plain PARTS=extras tests/suites/vpns PROGRAM`).

use djdns_os::{
    autostart::unit_command,
    systemd::{UNIT_DIR, USER_SERVICE},
};

use super::{
    fallback::SCRIPT,
    record::{DaemonUnitKind, ServiceRecord},
    relay::HOST_VETH_NAME,
};
use crate::{
    client::{
        detect::RESOLV_CONF,
        engines,
        files::{PathEntry, SymlinkTarget},
        plan::GENERATED_FILE_HEADER,
        record::RECORD_FILE,
    },
    daemon::{ENDED_FILE, SERVICE_DIR_VARIABLE, SUFFIX_LIST_FILE},
};

/// The copy of the program. Only root can replace it, and SELinux lets units run the programs of this directory.
pub(crate) const PROGRAM_PATH: &str = "/usr/local/sbin/djdns-service";

/// The unit that changes the machine's nameserver.
pub(crate) const GUARD_UNIT: &str = "djdns-guard.service";

/// The unit of the containers' nameserver. The guard's unit starts it.
pub(crate) const RELAY_UNIT: &str = "djdns-containers.service";

/// The directories that systemd creates for the daemon and for the guard.
pub(crate) const DAEMON_DIR: &str = "/run/djdns-service";
pub(crate) const GUARD_DIR: &str = "/run/djdns-guard";

/// The unit that `disable` leaves while a VPN has a copy of the resolv.conf of djdns, and the original that this unit restores.
pub(crate) const CLEANUP_UNIT: &str = "djdns-cleanup.service";
pub(crate) const ORIGINAL_RESOLV_CONF: &str = "/etc/.resolv.conf.djdns-original";

/// What neither the daemon nor the guard needs. None of these settings needs free disk space.
const SANDBOX_SETTINGS: &str = "\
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

const INSTALL_SECTION: &str = "[Install]\nWantedBy=multi-user.target";

/// The units, and the links that start them at boot.
pub(crate) fn unit_files(record: &ServiceRecord) -> Vec<(String, PathEntry)> {
    let mut files = match &record.daemon {
        DaemonUnitKind::Own { user, options, .. } => {
            unit_file_with_link(USER_SERVICE, daemon_unit_text(*user, &record.data_dir, options))
        }
        DaemonUnitKind::Existing { unit } => {
            vec![(drop_in_path(unit), PathEntry::from_text(drop_in_text()))]
        }
    };
    files.extend(unit_file_with_link(GUARD_UNIT, guard_unit_text()));
    files.push((format!("{UNIT_DIR}/{RELAY_UNIT}"), PathEntry::from_text(relay_unit_text())));
    files
}

/// The paths of a unit of djdns and of its link.
pub(crate) fn unit_and_link_paths(unit: &str) -> [String; 2] {
    [format!("{UNIT_DIR}/{unit}"), format!("{UNIT_DIR}/multi-user.target.wants/{unit}")]
}

pub(crate) fn drop_in_dir(unit: &str) -> String {
    format!("{UNIT_DIR}/{unit}.d")
}

pub(crate) fn drop_in_path(unit: &str) -> String {
    format!("{}/djdns-guard.conf", drop_in_dir(unit))
}

fn unit_file_with_link(unit: &str, text: String) -> Vec<(String, PathEntry)> {
    let [file, link] = unit_and_link_paths(unit);
    let target = SymlinkTarget::Text(file.clone());
    vec![(file, PathEntry::from_text(text)), (link, PathEntry::Symlink { target })]
}

fn daemon_unit_text(user: u32, data_dir: &str, options: &[String]) -> String {
    let command = [PROGRAM_PATH, "serve", "--service", DAEMON_DIR, "--data-dir", data_dir];
    let command = unit_command(&[&command.map(str::to_owned)[..], options].concat());
    let root_access = if user == 0 { " CAP_DAC_OVERRIDE" } else { "" };
    let is_in_system = data_dir.starts_with("/usr/") || data_dir.starts_with("/etc/");
    let protects_system = if is_in_system { "no" } else { "full" };

    format!(
        "{GENERATED_FILE_HEADER}\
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
         {SANDBOX_SETTINGS}\
         # These calls confine and supervise agents' programs.\n\
         SystemCallFilter=landlock_create_ruleset landlock_add_rule landlock_restrict_self seccomp pidfd_getfd\n\
         {}\n\
         {INSTALL_SECTION}\n",
        common_daemon_settings()
    )
}

fn drop_in_text() -> String {
    format!(
        "{GENERATED_FILE_HEADER}[Service]\nEnvironment={SERVICE_DIR_VARIABLE}={DAEMON_DIR}\n{}",
        common_daemon_settings()
    )
}

/// The lines by which any daemon gets port 53, and reports to the guard and to `status`.
fn common_daemon_settings() -> String {
    format!(
        "AmbientCapabilities=CAP_NET_BIND_SERVICE\n\
         RuntimeDirectory=djdns-service\n\
         RuntimeDirectoryMode=0750\n\
         RuntimeDirectoryPreserve=yes\n\
         ExecStopPost=-/bin/sh -c 'cd {DAEMON_DIR} && umask 022 && rm -f {SUFFIX_LIST_FILE} && echo $$SERVICE_RESULT $$EXIT_STATUS > {ENDED_FILE}'\n"
    )
}

fn guard_unit_text() -> String {
    format!(
        "{GENERATED_FILE_HEADER}\
         [Unit]\n\
         Description=djdns: makes djdns the nameserver while it answers\n\
         After={USER_SERVICE} {RELAY_UNIT}\n\
         Before=nss-lookup.target\n\
         Wants=nss-lookup.target {RELAY_UNIT}\n\
         StartLimitIntervalSec=5min\n\
         StartLimitBurst=30\n\
         \n\
         [Service]\n\
         Type=notify\n\
         ExecStart={PROGRAM_PATH} system guard -v\n\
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
         {SANDBOX_SETTINGS}\
         \n\
         {INSTALL_SECTION}\n"
    )
}

fn relay_unit_text() -> String {
    const CAPABILITIES: &str = "CAP_NET_ADMIN CAP_NET_BIND_SERVICE CAP_SYS_ADMIN";

    let mut conditions = String::new();
    for program in engines::container_programs() {
        conditions += &format!("ConditionPathExists=|{program}\n");
    }

    format!(
        "{GENERATED_FILE_HEADER}\
         [Unit]\n\
         Description=djdns: passes the queries of containers to the machine's nameserver\n\
         {conditions}\
         Before=docker.service podman-restart.service\n\
         StartLimitIntervalSec=1min\n\
         StartLimitBurst=20\n\
         \n\
         [Service]\n\
         Type=notify\n\
         ExecStart={PROGRAM_PATH} system relay\n\
         # The kernel removes the link too, but only a moment later.\n\
         ExecStopPost=-/bin/sh -c 'ip link delete {HOST_VETH_NAME} 2> /dev/null'\n\
         TimeoutStartSec=20s\n\
         Restart=always\n\
         RestartSec=1s\n\
         LimitNOFILE=4096\n\
         OOMScoreAdjust=-500\n\
         DynamicUser=yes\n\
         # The program gives up these rights as soon as it has its network namespace.\n\
         AmbientCapabilities={CAPABILITIES}\n\
         CapabilityBoundingSet={CAPABILITIES}\n\
         DevicePolicy=closed\n\
         MemoryDenyWriteExecute=yes\n\
         ProtectClock=yes\n\
         ProtectHome=yes\n\
         {SANDBOX_SETTINGS}\
         RestrictNamespaces=net\n"
    )
}

/// The unit that restores the original as soon as the file of djdns is back. It then removes itself, or else a minute after
/// the next boot, or when the guard has taken over again.
pub(crate) fn cleanup_unit_files(server: std::net::IpAddr) -> Vec<(String, PathEntry)> {
    const THIS_BOOT: &str = "/run/djdns-cleanup";
    let [unit, link] = unit_and_link_paths(CLEANUP_UNIT);

    let script = format!(
        "n=0; while [ -e {THIS_BOOT} ] || [ $$((n += 1)) -le 60 ]; do [ ! -e {RECORD_FILE} ] || break; \
         if grep -m1 ^nameserver {RESOLV_CONF} | grep -qxF \"nameserver {server}\"; \
         then mv -f {ORIGINAL_RESOLV_CONF} {RESOLV_CONF} || cat {ORIGINAL_RESOLV_CONF} > {RESOLV_CONF}; break; fi; sleep 1; done; \
         rm -f {ORIGINAL_RESOLV_CONF} {THIS_BOOT} {unit} {link}"
    );
    let text = format!(
        "[Unit]\n\
         Description=djdns: restores resolv.conf after a VPN\n\
         \n\
         [Service]\n\
         ExecStart=/bin/sh -c '{script}'\n\
         \n\
         {INSTALL_SECTION}\n"
    );

    let mut files = unit_file_with_link(CLEANUP_UNIT, text);
    files.push((THIS_BOOT.to_owned(), PathEntry::from_text("")));
    files
}
