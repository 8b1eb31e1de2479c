//! Finds the daemon that is to serve the gateway.
//!
//! Opens no data directory: under `sudo` that would leave files of root in it.

use std::path::{Path, PathBuf};

use djdns_base::util::message::{message, step};
use djdns_client::{Client, ClientError, Result, session::SERVICE_DIR};
use djdns_os::permissions;

use crate::client::{probe, probe::RunningDaemon};

/// A daemon, which need not be running.
pub(crate) struct GatewayDaemonInfo {
    /// Without symbolic links.
    pub data_dir: PathBuf,
    /// The user and group of the data directory.
    pub owner: (u32, u32),
    /// The top-level labels of its pages. `None` if it is not running.
    pub labels: Option<Vec<String>>,
    answers_port_53: bool,
}

impl GatewayDaemonInfo {
    /// `None` if the directory has no node. Fails if its daemon has another version.
    fn from_data_dir(data_dir: &Path) -> Result<Option<GatewayDaemonInfo>> {
        let Some(data_dir) = data_dir.canonicalize().ok().filter(|dir| !djdns_datadir::is_new(dir))
        else {
            return Ok(None);
        };
        let Ok(metadata) = data_dir.metadata() else { return Ok(None) };

        let running = RunningDaemon::at(&data_dir);
        let domains = running.as_ref().map(RunningDaemon::list_domains).transpose()?;
        let dns = running.map_or_default(|daemon| daemon.greeting.dns);
        Ok(Some(GatewayDaemonInfo {
            owner: permissions::owner(&metadata),
            answers_port_53: dns.iter().any(|address| address.port() == 53),
            labels: domains.map(|all| all.iter().map(|domain| top_label(domain)).collect()),
            data_dir,
        }))
    }
}

/// The last label of a domain.
pub(crate) fn top_label(domain: &str) -> String {
    domain.trim_end_matches('.').rsplit('.').next().unwrap_or_default().to_owned()
}

/// Finds the daemon for these labels. `present` is the data directory for which https is already set up.
///
/// Without a chosen data directory, the candidates are the daemons of the user who ran `sudo`, of this user, and of the
/// system service. A running daemon that has the labels is preferred, then the one on port 53.
pub(crate) fn find_daemon(
    client: &Client,
    present: Option<&Path>,
    labels: &[String],
) -> Result<GatewayDaemonInfo> {
    let own = client.data_dir_with_source();
    let is_chosen =
        own.as_ref().is_ok_and(|(_, from)| ["--data-dir", "$DJDNS_DATA_DIR"].contains(from));
    let own = own.ok().map(|(dir, _)| dir);
    let dirs: Vec<PathBuf> = match present {
        _ if is_chosen => own.into_iter().collect(),
        Some(dir) => vec![dir.to_owned()],
        None => probe::callers_data_dir(client)
            .into_iter()
            .chain(own)
            .chain([SERVICE_DIR.into()])
            .collect(),
    };
    let rank = |daemon: &GatewayDaemonInfo| {
        let has_labels =
            daemon.labels.as_ref().map(|has| labels.iter().all(|label| has.contains(label)));
        (has_labels, daemon.answers_port_53)
    };
    // Of equal daemons, `max_by_key` returns the last.
    let mut candidates = Vec::new();
    for dir in dirs.iter().rev() {
        candidates.extend(GatewayDaemonInfo::from_data_dir(dir)?);
    }
    candidates.into_iter().max_by_key(rank).ok_or_else(|| {
        let dirs: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
        ClientError::not_found(
            message!("there is no djdns node that could serve https")
                .cause(format!("No pages are in {}", dirs.join(" or ")))
                .step(step!("Start djdns first, or name its data directory with " {"--data-dir"})),
        )
    })
}
