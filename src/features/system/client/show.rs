//! `djdns system status`: the machine's nameservers, changed files and advice.

use std::{fmt, net::SocketAddr, path::PathBuf};

use serde::Serialize;

use super::{
    apply,
    detect::{Governor, RESOLV_CONF, Sight, detect, nameservers},
    files::{Root, Thing},
    https::{self, HttpsStatus},
    record::{FileState, Phase, Record},
};
use crate::{client::Result, time::date, util::plural::joined};

/// The nameservers of this machine. Serializes as in `djdns system status --json`; `Display` gives the text.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SystemStatus {
    /// Whether djdns was made the nameserver.
    pub state: SystemState,
    /// The program that manages `/etc/resolv.conf`. On Windows and macOS, what holds the routes.
    pub manager: &'static str,
    /// The kind of `/etc/resolv.conf`: a file, a link, or absent. Empty on Windows and macOS.
    pub resolv_conf: String,
    /// The nameservers as that file lists them.
    pub nameservers: Vec<String>,
    /// Whether the machine really sends its queries to djdns.
    pub points_to_djdns: bool,
    /// Whether only names below `domains` are sent to djdns.
    pub split: bool,
    /// The top-level domains of the pages.
    pub domains: Vec<String>,
    /// The addresses of djdns.
    pub addresses: Vec<SocketAddr>,
    /// The end of a pause, in seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    /// The files that djdns changed.
    pub changes: Vec<ChangedFile>,
    /// The user's next steps, as sentences.
    pub advice: Vec<String>,
    /// The setup of `djdns system https`, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub https: Option<HttpsStatus>,
    /// The service of `djdns system enable` on Windows and macOS, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceStatus>,
}

/// The service on Windows and macOS.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ServiceStatus {
    /// The data directory that it serves.
    pub data_dir: PathBuf,
    /// The daemon's log file.
    pub log: PathBuf,
    /// Whether the daemon runs.
    pub daemon_runs: bool,
    /// Whether the service runs that updates the routes when pages are joined or left.
    pub routes_follow: bool,
}

/// Whether djdns is the nameserver of this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum SystemState {
    /// It was never enabled, or was disabled.
    Off,
    /// It was enabled.
    Enabled,
    /// The previous nameservers are used for a while.
    Paused,
    /// A change was not finished.
    Interrupted,
}

/// A file that djdns changed.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ChangedFile {
    /// Its absolute path.
    pub path: String,
    /// Whether it has changed since.
    pub state: FileState,
    /// Later edits, as lines that start with `-` or `+`.
    pub difference: Vec<String>,
}

impl fmt::Display for SystemStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&render(self))
    }
}

/// Finds the status of a machine.
pub fn status(root: &Root, now: u64) -> Result<SystemStatus> {
    let held = Record::load(root)?;
    let found = detect(root, &Sight::new(root, held.as_ref()))?;
    let today = Sight::new(root, None);
    let text = today.text(RESOLV_CONF)?;
    let nameservers: Vec<String> = nameservers(&text).into_iter().map(str::to_owned).collect();
    let changes = changed(root, held.as_ref())?;
    let state = match held.as_ref().map(|held| held.phase) {
        None => SystemState::Off,
        Some(Phase::Enabled) => SystemState::Enabled,
        Some(Phase::Paused) => SystemState::Paused,
        Some(Phase::Enabling | Phase::Undoing) => SystemState::Interrupted,
    };
    let written = changes.iter().all(|change| change.state == FileState::AsWritten);
    let desired = held.as_ref().map(|held| &held.desired);
    let asks_first = |address: &SocketAddr| {
        nameservers.first().is_some_and(|first| *first == address.ip().to_string())
    };
    let points = desired.is_some_and(|desired| match found.manager {
        Governor::Resolved => true,
        _ => desired.addresses.iter().any(asks_first),
    });
    let mut status = SystemStatus {
        state,
        manager: found.manager.name(),
        resolv_conf: match today.read(RESOLV_CONF)? {
            Thing::Absent => "absent".to_owned(),
            Thing::Symlink { target } => format!("symbolic link to {target}"),
            Thing::File { .. } => "file".to_owned(),
        },
        nameservers,
        points_to_djdns: state == SystemState::Enabled && written && points,
        split: desired.is_some_and(|desired| desired.split),
        domains: desired.map_or(Vec::new(), |desired| desired.domains.clone()),
        addresses: desired.map_or(Vec::new(), |desired| desired.addresses.clone()),
        paused_until: held.as_ref().and_then(|held| held.paused_until),
        changes,
        advice: Vec::new(),
        https: None,
        service: None,
    };
    let rewritten = held.is_some() && apply::due(root, now)? != apply::Due::Nothing;
    status.advice = advice(&status, rewritten, now);
    Ok(status)
}

/// Adds the https setup and its advice.
pub fn add_https(status: &mut SystemStatus, root: &Root) -> Result<()> {
    if let Some((https, advice)) = https::status(root)? {
        status.https = Some(https);
        status.advice.extend(advice);
    }
    Ok(())
}

/// Adds a line of advice if djdns does not answer. `silence` queries an address and returns the reason.
pub fn add_silence(status: &mut SystemStatus, silence: impl Fn(SocketAddr) -> Option<String>) {
    if !status.points_to_djdns {
        return;
    }
    let asked = status.addresses.iter().copied();
    let silent: Vec<String> =
        asked.filter_map(|address| Some(format!("{address} ({})", silence(address)?))).collect();
    if silent.is_empty() {
        return;
    }
    let so = match (silent.len() < status.addresses.len(), status.split) {
        (true, _) => "so names resolve slowly".to_owned(),
        (_, true) => format!("so names below {} do not resolve", status.domains.join(", ")),
        (_, false) => "so this machine cannot resolve names".to_owned(),
    };
    let advice = format!(
        "djdns does not answer at {}, {so}\n\
               Run `sudo systemctl start djdns` or `sudo djdns system disable`",
        silent.join(" and ")
    );
    status.advice.insert(0, advice);
}

fn changed(root: &Root, held: Option<&Record>) -> Result<Vec<ChangedFile>> {
    let Some(held) = held else { return Ok(Vec::new()) };
    let edits = |change: &super::record::Change, now: &Thing| {
        super::record::difference(&change.after.lines(), &now.lines())
    };
    let standings = held.standings(root)?.into_iter().map(|(change, now, state)| ChangedFile {
        path: change.path.clone(),
        state,
        difference: if state == FileState::Edited { edits(change, &now) } else { Vec::new() },
    });
    Ok(standings.collect())
}

fn advice(status: &SystemStatus, rewritten: bool, now: u64) -> Vec<String> {
    let mut advice = Vec::new();
    match (status.state, status.paused_until) {
        (SystemState::Interrupted, _) => advice.push(
            "a change was interrupted\n\
                   Finish it with `djdns system enable`, or undo it with `djdns system disable`"
                .to_owned(),
        ),
        (SystemState::Paused, Some(until)) if until <= now => advice.push(
            "the pause is over, but djdns is not the nameserver again\n\
                   Run `djdns system resume`. The unit djdns-system.service does this after a restart"
                .to_owned(),
        ),
        (SystemState::Paused, _) => advice.push("`djdns system enable` ends the pause".to_owned()),
        (SystemState::Off, _) => {
            advice.push("`djdns system enable` makes djdns the nameserver".to_owned());
        }
        _ => {}
    }
    let edited = status.changes.iter().any(|change| change.state == FileState::Edited);
    let gone = status.changes.iter().any(|change| change.state == FileState::AsBefore);
    if edited && rewritten {
        advice.push(
            "another program, probably a DHCP client, has replaced resolv.conf\n\
                   Run `djdns system resume`\n\
                   The units djdns-system.path and djdns-system.service do this automatically"
                .to_owned(),
        );
    } else if edited {
        advice.push(
            "files were edited since djdns wrote them\n\
                   `djdns system enable --force` overwrites the edits\n\
                   `djdns system disable --force` restores the files from before djdns"
                .to_owned(),
        );
    } else if status.state == SystemState::Enabled && gone {
        advice.push(
            "the files from before djdns were restored by hand. `djdns system enable` changes them again"
                .to_owned(),
        );
    } else if status.state == SystemState::Enabled && !status.points_to_djdns {
        advice.push(format!(
            "{RESOLV_CONF} does not list djdns first yet. Let {} write it again",
            status.manager
        ));
    }
    advice
}

/// The status as text.
pub fn render(status: &SystemStatus) -> String {
    let whole = if status.split {
        format!("names below {}", status.domains.join(", "))
    } else {
        "all names".to_owned()
    };
    let mut out = match status.state {
        SystemState::Enabled if status.points_to_djdns => {
            format!("This machine uses djdns at {} for {whole}.\n", joined(&status.addresses, ", "))
        }
        SystemState::Enabled => {
            "This machine was set to use djdns, but does not use it now.\n".to_owned()
        }
        SystemState::Paused => {
            let until = status.paused_until.map_or("?".to_owned(), date);
            format!("djdns is paused until {until}: this machine uses its previous nameservers.\n")
        }
        SystemState::Interrupted => "A change of the nameserver was interrupted.\n".to_owned(),
        SystemState::Off => "This machine does not use djdns.\n".to_owned(),
    };
    out += &format!("managed by   {}\n", status.manager);
    if !status.resolv_conf.is_empty() {
        out += &format!(
            "resolv.conf  {}; {}\n",
            status.resolv_conf,
            match &status.nameservers[..] {
                [] => "no nameserver".to_owned(),
                some => format!("nameserver {}", some.join(", ")),
            }
        );
    }
    if let Some(ServiceStatus { data_dir, log, daemon_runs, .. }) = &status.service {
        let state = if *daemon_runs { "running" } else { "stopped" };
        out += &format!("service      {state}, for {}\n", data_dir.display());
        out += &format!("log          {}\n", log.display());
    }
    if let Some(HttpsStatus { labels, address, data_dir, .. }) = &status.https {
        let (labels, data_dir) = (labels.join(", "), data_dir.display());
        out += &format!("https        for {labels}; at {address}, by the daemon of {data_dir}\n");
    }
    let for_https = status.https.iter().flat_map(|https| &https.changes);
    for change in status.changes.iter().chain(for_https) {
        let state = match change.state {
            FileState::AsWritten => "written by djdns",
            FileState::AsBefore => "as before djdns",
            FileState::Edited => "edited since (- as djdns wrote it, + now)",
        };
        out += &format!("{}: {state}\n", change.path);
        out += &change.difference.iter().map(|line| format!("{line}\n")).collect::<String>();
    }
    out + &status
        .advice
        .iter()
        .map(|line| crate::control::plain_text::list_item(line))
        .collect::<String>()
}
