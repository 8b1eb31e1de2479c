//! The nftables tables of djdns, and the keeper that restores a table after a firewall's reload.
//!
//! Each table has a file that only root can write. The keeper is a shell script around `nft`, because it needs CAP_NET_ADMIN,
//! and the daemon's user may be able to replace the program of djdns.
//!
//! The flag `owner` would protect a table from `flush ruleset` without a keeper. But a firewall that was saved with
//! `nft list ruleset` would then contain the table, and could not be loaded again.

use std::{
    io,
    path::Path,
    process::{Child, Command, Stdio},
};

use djdns_os::{autostart::unit_command, privileges, process};

use crate::limits::{NFT_TABLE_CHECK_INTERVAL, NFT_TIMEOUT};

/// Where distributions install `nft`. After `su` this directory may be missing from `$PATH`.
pub(crate) const NFT_PATH: &str = "/usr/sbin/nft";

/// A table of the family `ip`. Neither field may need quotes in a shell.
#[derive(Clone, Copy)]
pub(crate) struct NftTable {
    pub name: &'static str,
    /// The file with the result of [`NftTable::format_file`].
    pub file: &'static str,
}

/// Why this machine cannot have a table.
pub(crate) enum NftUnavailableReason {
    Missing,
    /// With the first line of the error of `nft`.
    Refused(String),
}

impl NftTable {
    /// The text of the file, which replaces the whole table in one transaction.
    pub(crate) fn format_file(self, chains: &str) -> String {
        let name = self.name;
        // Only a table that exists can be deleted.
        format!("table ip {name}\ndelete table ip {name}\ntable ip {name} {{\n{chains}}}\n")
    }

    pub(crate) fn load_command(self) -> Vec<String> {
        [nft_path(), "-f", self.file].map(str::to_owned).to_vec()
    }

    /// The command succeeds also if the table is not loaded.
    pub(crate) fn remove_command(self) -> Vec<String> {
        let name = self.name;
        vec![nft_path().to_owned(), format!("add table ip {name}; delete table ip {name}")]
    }

    /// Whether the kernel has the table. Always false without CAP_NET_ADMIN.
    pub(crate) fn is_loaded(self) -> bool {
        run_nft(&["list", "table", "ip", self.name]).is_ok()
    }

    pub(crate) fn unit_name(self) -> String {
        format!("{}-rules.service", self.name)
    }

    /// The unit of the keeper. The table is loaded when the unit has started, and is removed when the unit stops.
    pub(crate) fn keeper_unit_text(self) -> String {
        let NftTable { name, file } = self;
        let load = unit_command(&self.load_command());
        let keep = unit_command(&["/bin/sh".to_owned(), "-c".to_owned(), self.keeper_script()]);
        let remove = unit_command(&self.remove_command());

        format!(
            "# Written by djdns.\n\
             [Unit]\n\
             Description=djdns: keeps the nftables table {name} loaded\n\
             ConditionPathExists={file}\n\
             After=nftables.service\n\
             \n\
             [Service]\n\
             ExecStartPre={load}\n\
             ExecStart={keep}\n\
             ExecStopPost=-{remove}\n\
             Restart=on-failure\n\
             RestartSec=10s\n\
             CapabilityBoundingSet=CAP_NET_ADMIN\n\
             NoNewPrivileges=yes\n\
             ProtectSystem=strict\n\
             ProtectHome=yes\n\
             RestrictAddressFamilies=AF_NETLINK AF_UNIX\n\
             RestrictNamespaces=yes\n\
             SystemCallFilter=@system-service\n\
             SystemCallErrorNumber=EPERM\n"
        )
    }

    /// Starts the keeper on a machine without systemd. It runs until the result is dropped or this process ends.
    pub(crate) fn spawn_keeper(self) -> io::Result<Child> {
        // `read` returns when the pipe closes, and `kill 0` ends the script's own process group.
        let script = format!("({}) & read -r line; kill 0", self.keeper_script());

        let mut command = process::detached("/bin/sh");
        command.args(["-c", &script]);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn()
    }

    /// The script that loads the file whenever the file or the table differs from the last load. It ends when the file is gone.
    ///
    /// It compares whenever a table is added or deleted, and at intervals, which cover single rules and a failed monitor.
    /// The filter `destroy` of the monitor is a syntax error in nft 1.1.
    fn keeper_script(self) -> String {
        let NftTable { name, file } = self;
        let nft = nft_path();
        let seconds = NFT_TABLE_CHECK_INTERVAL.as_secs();

        format!(
            "{{ {nft} monitor tables & sleep 1; while echo; do sleep {seconds}; done; }} | \
             while read -r event; do \
             text=$(cat {file}) || kill 0; \
             table=$({nft} list table ip {name} 2>/dev/null) && [ \"$text$table\" = \"$loaded\" ] && continue; \
             echo \"$text\" | {nft} -f - && loaded=$text$({nft} list table ip {name}); \
             done"
        )
    }
}

/// Checks that the kernel would accept the text of a table. Without root it only checks that `nft` is installed.
pub(crate) fn validate_table(text: &str) -> Result<(), NftUnavailableReason> {
    if !Path::new(NFT_PATH).is_file() && !process::is_in_path("nft") {
        return Err(NftUnavailableReason::Missing);
    }
    if !privileges::is_root() {
        return Ok(());
    }

    let Err(error) = run_nft(&["--check", text]) else { return Ok(()) };
    let error = error.to_string();
    Err(NftUnavailableReason::Refused(error.lines().next().unwrap_or_default().to_owned()))
}

fn nft_path() -> &'static str {
    if Path::new(NFT_PATH).is_file() { NFT_PATH } else { "nft" }
}

fn run_nft(arguments: &[&str]) -> io::Result<String> {
    process::output_within(Command::new(nft_path()).args(arguments), NFT_TIMEOUT)
}
