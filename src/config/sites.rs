//! The settings of `[content]` for sites: their disk space (W1), and whether they may load from other hosts (W2).
//!
//! `sites-host-size` is allowed three times: for the served sites of a page, for its proposed versions, and for the sites of all kept
//! subpages together. The subpages get at most a quarter of `sites-max-size`.

use djdns_base::limits::MIB;
use serde::Deserialize;

use crate::{
    SettingRow,
    size::{Size, size_words},
};

/// Disk space for all sites, unless it is configured (choice: two versions of the largest site).
const SITE_STORE_BYTES_DEFAULT: u64 = 4096 * MIB as u64;
/// Bytes of a page's sites that a host fetches in advance, unless it is configured (choice: two minutes at 40 Mbit/s).
const SITE_HOST_BYTES_DEFAULT: u64 = 512 * MIB as u64;

/// The names of these settings.
pub(crate) const SETTING_NAMES: [&str; 3] =
    ["sites-max-size", "sites-host-size", "sites-other-hosts"];

/// The settings, as far as they are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SiteSettings {
    sites_max_size: Option<Size>,
    sites_host_size: Option<Size>,
    sites_other_hosts: Option<bool>,
}

impl SiteSettings {
    /// The rows for `djdns config show`.
    pub(crate) fn setting_rows(&self) -> Vec<SettingRow> {
        let row =
            |name, value, is_set| SettingRow { name: format!("content.{name}"), value, is_set };
        let mut rows = Vec::from(self.size_limits().map(|(name, bytes, is_set)| {
            row(name, Vec::from_iter((bytes > 0).then(|| size_words(bytes))), is_set)
        }));
        let other_hosts = vec![self.allows_other_hosts().to_string()];
        rows.push(row(SETTING_NAMES[2], other_hosts, self.sites_other_hosts.is_some()));
        rows
    }

    /// Each limit: its name, its value or 0 for none, and whether it is written.
    fn size_limits(&self) -> [(&'static str, u64, bool); 2] {
        let row = |at: usize, set: Option<Size>, default| {
            (SETTING_NAMES[at], set.map_or(default, |size| size.0), set.is_some())
        };
        [
            row(0, self.sites_max_size, SITE_STORE_BYTES_DEFAULT),
            row(1, self.sites_host_size, SITE_HOST_BYTES_DEFAULT),
        ]
    }

    /// Disk space for all sites.
    pub fn bytes_max(&self) -> u64 {
        self.size_limit_at(0)
    }

    /// Bytes of one page's sites that a host fetches in advance.
    pub fn host_bytes_max(&self) -> u64 {
        self.size_limit_at(1)
    }

    /// Bytes that a host fetches in advance for all kept subpages together. Most of the disk space stays free for its own pages.
    pub fn subpage_bytes_max(&self) -> u64 {
        self.host_bytes_max().min(self.bytes_max() / 4)
    }

    /// Whether a site may load from other hosts over https.
    pub fn allows_other_hosts(&self) -> bool {
        self.sites_other_hosts.unwrap_or(true)
    }

    fn size_limit_at(&self, at: usize) -> u64 {
        match self.size_limits()[at].1 {
            0 => u64::MAX,
            bytes => bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Config, EXAMPLE};

    #[test]
    fn the_limits_of_sites_are_settings_of_content() {
        let limits = |text: &str| {
            let settings = Config::parse(text).unwrap().features.sites;
            (settings.bytes_max(), settings.host_bytes_max())
        };
        assert_eq!(limits(EXAMPLE), limits(""));
        let set = "[content]\nsites-max-size = \"none\"\nsites-host-size = \"1K\"";
        assert_eq!(limits(set), (u64::MAX, 1024));
        let (line, message) = Config::parse("[content]\nsites-host-siz = \"1K\"").unwrap_err();
        assert!(line == 2 && message.contains("sites-host-size"), "{message}");
        assert!(Config::parse("[content]\nsites-max-size = \"big\"").is_err());
    }
}
