//! Finds the daemon that is to serve the gateway, and sends it requests.
//!
//! Opens no data directory: under `sudo` that would leave files of root in it.

use std::path::{Path, PathBuf};

use crate::{
    client::{
        Client, ClientError, Result,
        session::{SERVICE_DIR, call_daemon_at},
    },
    control::calls::TypedCall,
    features::{gateway::api::https::HttpsReport, system::client::probe},
    node,
    os::permissions,
    util::version::is_older,
};

/// A daemon, which need not be running.
pub(crate) struct GatewayDaemonInfo {
    /// Without symbolic links.
    pub data_dir: PathBuf,
    /// The user and group of the data directory.
    pub owner: (u32, u32),
    /// The top-level labels of its pages. `None` if it is not running.
    pub labels: Option<Vec<String>>,
    /// Whether it runs a version that would keep ports 80 and 443, and could not tell who connects through a rule.
    pub predates_redirect: bool,
    answers_port_53: bool,
}

impl GatewayDaemonInfo {
    fn from_data_dir(data_dir: &Path) -> Option<GatewayDaemonInfo> {
        let data_dir = data_dir.canonicalize().ok().filter(|dir| !node::is_new(dir))?;
        let running = probe::query_daemon_in_data_dir(&data_dir);
        let on_53 = |address: &String| address.ends_with(":53");
        Some(GatewayDaemonInfo {
            owner: permissions::owner(&data_dir.metadata().ok()?),
            predates_redirect: running
                .as_ref()
                .is_some_and(|(status, _)| is_older(&status.version, "0.7.0")),
            answers_port_53: running
                .as_ref()
                .is_some_and(|(status, _)| status.dns.iter().any(on_53)),
            labels: running
                .map(|(_, domains)| domains.iter().map(|domain| top_label(domain)).collect()),
            data_dir,
        })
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
    let best =
        dirs.iter().rev().filter_map(|dir| GatewayDaemonInfo::from_data_dir(dir)).max_by_key(rank);
    best.ok_or_else(|| {
        let dirs: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
        ClientError::not_found(format!(
            "there is no djdns node that could serve https\nNo pages are in {}\n\
             Start djdns first, or name its data directory with --data-dir",
            dirs.join(" or ")
        ))
    })
}

/// Sends a call to the daemon of a data directory. `None` if it is not running.
pub(crate) fn call_daemon(
    data_dir: &Path,
    call: TypedCall<HttpsReport>,
) -> Option<Result<HttpsReport, String>> {
    Some(call_daemon_at(data_dir, call)?.map_err(|_| {
        "the daemon did not respond to a request about https\n\
         It may be an older version of djdns. Restart it"
            .to_owned()
    }))
}
