//! Prepares the return to the previous nameservers, as a shell script.
//!
//! The script has to work when little else does. It needs no djdns program, and no free space: each previous file waits beside its
//! replacement, and is only renamed. It removes the record of the changed files and itself, so the machine is then as before.
//! Only openresolv needs free space, to write `resolv.conf`.

use std::{
    fs,
    process::{Command, Stdio},
};

use data_encoding::HEXLOWER;
use djdns_api::text::shell_word::shell_quote;
use djdns_base::util::{message::message, sort::CompactSort};
use djdns_client::{ClientError, Result};
use djdns_os::file_system;
use sha2::{Digest, Sha256};

use crate::client::{
    detect::{OPENRESOLV_HEADER, RESOLV_CONF, ResolvConfManager},
    files::{FilesystemRoot, PathEntry},
    plan::GENERATED_FILE_MARKER,
    record::{ChangeRecord, RECORD_FILE, RecordedFileChange},
};

pub(crate) const SCRIPT: &str = "/var/lib/djdns-system/fallback.sh";

/// The script's name while the user does not allow the fallback. Then only her own commands run it.
const BLOCKED_SCRIPT: &str = "/var/lib/djdns-system/fallback.sh.off";

/// `is_ours` leaves a file that another program has replaced. `keep_edits` copies a file that a person has edited.
const SHELL_FUNCTIONS: &str = r#"is_ours() { [ ! -s "$1" ] || grep -qF "$mark" "$1" || { [ ! -L "$1" ] && grep -qxF "$server" "$1"; }; }
keep_edits() {
    [ -s "$1" ] && [ "$(sha256sum < "$1")" != "$2  -" ] || return 0
    edited=$1.djdns-edited-$(date +%Y%m%d-%H%M%S)
    ln -v "$1" "$edited" || cp -v "$1" "$edited"
}
# A VPN will put the file of djdns back, so the original has to wait.
is_taken() { [ ! -L "$1" ] && [ -e "$2" ] && [ "$(cat "$1")" != "$(cat "$2")" ] && grep -m1 ^nameserver "$1" | grep -qvxF "$server"; }
# A mounted file cannot be replaced.
restore() { [ ! -e "$2" ] && [ ! -L "$2" ] || mv -f "$2" "$1" || cat "$2" > "$1" || exit 1; }
"#;

/// Whether a script is ready, and the machine may run it by itself.
pub(crate) fn is_allowed(root: &FilesystemRoot) -> bool {
    root.exists(SCRIPT)
}

pub(crate) fn is_prepared(root: &FilesystemRoot) -> bool {
    root.exists(SCRIPT) || root.exists(BLOCKED_SCRIPT)
}

/// Prepares the undoing of a record. This comes before its files are changed.
pub(crate) fn prepare_script(
    root: &FilesystemRoot,
    record: &ChangeRecord,
    is_allowed: bool,
) -> Result<()> {
    for change in record.changes.iter().filter(|change| change.before != PathEntry::Absent) {
        root.replace_atomically(&backup_path(&change.path), &change.before)?;
        file_system::copy_selinux_label(
            &root.real_path(&change.path),
            &root.real_path(&backup_path(&change.path)),
        );
    }

    set_allowed(root, is_allowed)?;
    let path = if is_allowed { SCRIPT } else { BLOCKED_SCRIPT };
    root.replace_atomically(path, &PathEntry::from_text(build_script(root, record)))
}

/// Allows or blocks a prepared script. A full disk does not prevent that.
pub(crate) fn set_allowed(root: &FilesystemRoot, is_allowed: bool) -> Result<()> {
    let [from, to] = if is_allowed { [BLOCKED_SCRIPT, SCRIPT] } else { [SCRIPT, BLOCKED_SCRIPT] };
    if !root.exists(from) {
        return Ok(());
    }

    let from = root.real_path(from);
    fs::rename(&from, root.real_path(to))
        .map_err(|error| ClientError::from_file_error("renamed", &from, &error))
}

/// Runs the script, even if it is blocked. Returns false if none is prepared, or if another program has resolv.conf.
pub(crate) fn run_script(root: &FilesystemRoot) -> Result<bool> {
    let Some(script) = [SCRIPT, BLOCKED_SCRIPT].into_iter().find(|path| root.exists(path)) else {
        return Ok(false);
    };

    let output = Command::new("/bin/sh").arg(root.real_path(script)).stdin(Stdio::null()).output();
    let cause = match output {
        Ok(output) if output.status.success() => return Ok(!is_prepared(root)),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(ClientError::refused(message!("cannot restore the previous nameservers").cause(cause)))
}

/// systemd refuses the sixth start of a unit within ten seconds, and the machine would then have no resolver. This resets the count.
pub(crate) fn add_reset_failed_commands(commands: &[Vec<String>]) -> Vec<Vec<String>> {
    let mut all = Vec::new();
    for command in commands {
        if let [program, verb, unit] = &command[..]
            && verb == "restart"
        {
            all.push(vec![program.clone(), "reset-failed".to_owned(), unit.clone()]);
        }
        all.push(command.clone());
    }
    all
}

/// Where the previous version of a file waits. No resolver reads a hidden file with this suffix.
fn backup_path(path: &str) -> String {
    let (dir, name) = path.rsplit_once('/').unwrap_or(("", path));
    format!("{dir}/.{name}.djdns-spare")
}

fn build_script(root: &FilesystemRoot, record: &ChangeRecord) -> String {
    let quoted = |path: &str| shell_quote(root.real_path(path).display());
    let server = record.desired.addresses.first().map(|address| address.ip().to_string());
    let server = format!("nameserver {}", server.unwrap_or_default());
    let mut lines = vec![
        format!("# {GENERATED_FILE_MARKER}. Restores the previous nameservers."),
        format!("mark='{GENERATED_FILE_MARKER}' server='{server}'"),
        SHELL_FUNCTIONS.to_owned(),
    ];

    if record.desired.by_link && root.is_real_machine() {
        lines.push(format!("ip link delete {} 2> /dev/null", super::link::LINK_NAME));
    }
    let file = quoted(RESOLV_CONF);
    if record.manager == ResolvConfManager::Openresolv.name() {
        lines.push(format!("if is_taken {file} /dev/null && ! grep -qxF '{OPENRESOLV_HEADER}' {file}; then exit 0; fi"));
    } else if record
        .resolv_conf_change()
        .is_some_and(|change| change.after.to_text().contains(GENERATED_FILE_MARKER))
    {
        let original = quoted(&backup_path(RESOLV_CONF));
        lines.push(format!("if is_taken {file} {original}; then exit 0; fi"));
    }

    // resolv.conf comes first, because the copy of its old servers goes too.
    let mut changes: Vec<&RecordedFileChange> = record.changes.iter().collect();
    changes.sort_compact_by_key(|change| change.path != RESOLV_CONF);
    for change in changes {
        lines.push(format_undo_line(
            change,
            &quoted(&change.path),
            &quoted(&backup_path(&change.path)),
        ));
    }
    for directory in record.directories.iter().map(|directory| quoted(directory)) {
        lines.push(format!("rmdir {directory} 2> /dev/null"));
    }

    // A command fails if its service does not run, as during boot and shutdown. That service reads the files when it starts.
    for command in
        add_reset_failed_commands(&record.commands).iter().filter(|_| root.is_real_machine())
    {
        lines.push(command.iter().map(shell_quote).collect::<Vec<_>>().join(" "));
    }

    lines.push(format!("rm -f {}", [RECORD_FILE, SCRIPT, BLOCKED_SCRIPT].map(quoted).join(" ")));
    lines.join("\n") + "\n"
}

fn format_undo_line(change: &RecordedFileChange, file: &str, spare: &str) -> String {
    let undo = match change.before {
        PathEntry::Absent => format!("rm -f {file}"),
        _ => format!("restore {file} {spare}"),
    };
    let written = match &change.after {
        PathEntry::File { content, .. } => content.bytes(),
        _ => Vec::new(),
    };

    if !String::from_utf8_lossy(&written).contains(GENERATED_FILE_MARKER) {
        return format!("{undo}; rm -f {spare}");
    }

    let hash = HEXLOWER.encode(&Sha256::digest(&written));
    format!("if is_ours {file}; then keep_edits {file} {hash}; {undo}; fi; rm -f {spare}")
}
