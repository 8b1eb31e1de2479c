//! The record of the service on Linux: which daemon runs, and which names the machine is to send to it.
//!
//! It belongs to root, and all users can read it. The files that are changed at the moment have a record of their own.

use std::{net::SocketAddr, path::Path};

use djdns_api::{
    features::system::BlockedContainerNetwork, files::SERVICE_CHANGES_FILE,
    limits::TEXT_FILE_BYTES_MAX,
};
use djdns_base::util::sort::CompactSort;
use djdns_client::Result;
use djdns_config::file;
use djdns_os::{platform::Platform, systemd::USER_SERVICE};
use serde::{Deserialize, Serialize};

use crate::{
    api::SystemError,
    client::{
        files::FilesystemRoot,
        plan::DesiredSetup,
        record::to_json_file,
        service::{is_routable, is_same_path},
    },
    daemon::{COMMON_SUFFIX, SuffixList},
    limits::ROUTED_SUFFIXES_MAX,
};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ServiceRecord {
    pub version: u32,
    /// False until the first installation has ended, and while the service is removed.
    pub is_complete: bool,
    /// The program of which the service has a copy. The installers update the service only for this program.
    pub program: String,
    pub data_dir: String,
    pub daemon: DaemonUnitKind,
    /// Where the daemon answered at its first start. It must not take another resolver's address by starting earlier.
    pub address: Option<SocketAddr>,
    /// Whether only page names go to the daemon.
    pub split: bool,
    /// Whether the user has left that choice to djdns. All names then go to the daemon while its settings need them.
    #[serde(default)]
    pub is_automatic: bool,
    /// Whether systemd-resolved can route the page names to a link.
    #[serde(default)]
    pub by_link: bool,
    /// Whether systemd-resolved uses DNS over TLS, which an automatic choice must not end.
    #[serde(default)]
    pub keeps_tls: bool,
    /// A server in a tunnel that is this machine's lasting nameserver, so that the guard does not wait for the tunnel's end.
    #[serde(default)]
    pub lasting_server: Option<String>,
    /// The domains that the administrator has allowed, in addition to the suffixes that the daemon lists.
    pub domains: Vec<String>,
    /// The domains that programs append to a short name, while the daemon has pages for them.
    #[serde(default)]
    pub search: Vec<String>,
    /// Whether the machine may use its previous nameservers while the daemon does not answer. `None` until the user has chosen.
    pub fallback: Option<bool>,
    /// In seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    /// The networks without a way to the relay that `enable` has named. Only root can ask the engines for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reported_networks: Vec<BlockedContainerNetwork>,
    /// The same for the last update, whose output the user may not have seen.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub found_networks: Vec<BlockedContainerNetwork>,
}

/// What runs the daemon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(crate) enum DaemonUnitKind {
    /// A unit that djdns writes. It runs the copy of the program, with these further options of `serve`.
    Own { user: u32, group: u32, options: Vec<String> },
    /// A unit that existed before, such as the Debian package's unit.
    Existing { unit: String },
}

impl ServiceRecord {
    pub(crate) fn load(root: &FilesystemRoot) -> Result<Option<ServiceRecord>> {
        let path = root.real_path(SERVICE_CHANGES_FILE);
        if !root.exists(SERVICE_CHANGES_FILE) {
            return Ok(None);
        }

        let bytes = file::read(&path, TEXT_FILE_BYTES_MAX).unwrap_or_default();
        match serde_json::from_slice::<ServiceRecord>(&bytes) {
            Ok(record) if record.version == 1 => Ok(Some(record)),
            _ => Err(SystemError::RecordDamaged { platform: Platform::Linux, path }.into()),
        }
    }

    pub(crate) fn save(&self, root: &FilesystemRoot) -> Result<()> {
        root.replace_atomically(SERVICE_CHANGES_FILE, &to_json_file(self)?)
    }

    /// The unit of the daemon.
    pub(crate) fn unit_name(&self) -> &str {
        match &self.daemon {
            DaemonUnitKind::Own { .. } => USER_SERVICE,
            DaemonUnitKind::Existing { unit } => unit,
        }
    }

    pub(crate) fn serves_data_dir(&self, data_dir: &Path) -> bool {
        is_same_path(self.data_dir.as_ref(), data_dir)
    }

    pub(crate) fn is_paused(&self, now: u64) -> bool {
        self.paused_until.is_some_and(|until| until > now)
    }

    /// Whether the daemon should get all names, although the pages' domains could be routed. A full list may lack some domains.
    pub(crate) fn wants_all_names(&self, list: &SuffixList) -> bool {
        let is_full = list.suffixes.len() + self.domains.len() >= ROUTED_SUFFIXES_MAX;
        self.is_automatic && (list.needs.wants_all_names || is_full)
    }

    /// Whether only page names go to a daemon with this list.
    pub(crate) fn is_split_dns(&self, list: &SuffixList) -> bool {
        let loses_tls = self.keeps_tls && !list.needs.is_encrypted;
        self.split && (!self.wants_all_names(list) || loses_tls)
    }

    /// Whether the previous nameservers may replace the daemon. That would give up its protection, so the user has to agree.
    pub(crate) fn may_fall_back(&self, list: &SuffixList) -> bool {
        self.fallback.unwrap_or(self.is_split_dns(list) || !list.needs.is_protected)
    }

    /// The machine's settings for a daemon with this list. Its user needs no privileges to change the list, so a public domain in
    /// it counts only if the administrator has allowed it.
    pub(crate) fn desired_setup(&self, list: &SuffixList) -> DesiredSetup {
        let listed = list.suffixes.iter().filter(|suffix| *suffix != COMMON_SUFFIX);
        let listed = listed.filter(|suffix| is_routable(suffix, &self.domains));

        let mut domains: Vec<String> = listed.chain(&self.domains).cloned().collect();
        domains.sort_compact();
        domains.dedup();
        if domains.is_empty() {
            // Without any domain, the plan would turn off the validation of systemd-resolved.
            domains.push(COMMON_SUFFIX.to_owned());
        }

        // Without its page, a search domain would send every short name to the upstreams.
        let mut search = self.search.clone();
        search.retain(|name| domains.iter().any(|domain| is_at_or_below(name, domain)));

        // Any account could take another port while the daemon is down.
        let split = self.is_split_dns(list);
        let by_link = split && self.by_link && list.address.port() == 53;
        let with_relay = list.with_relay && !split;
        DesiredSetup { addresses: vec![list.address], split, domains, by_link, search, with_relay }
    }
}

pub(crate) fn is_at_or_below(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}
