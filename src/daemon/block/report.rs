//! What the settings and the stored lists say about blocking, without a daemon.

use std::path::Path;

use djdns_api::block::{BlockList, Blocking};
use djdns_config::{Config, block::ListSource, local_value::LocalValue};

use super::{compile::report_counts, files::ListFiles};

pub fn describe_settings(config: &Config) -> Blocking {
    let overrides =
        config.overrides.iter().filter(|(_, values)| values.0.iter().any(LocalValue::is_block));

    let mut report = Blocking::default();
    report.names = config.block.names.iter().map(|name| name.0.clone()).collect();
    report.overrides = overrides.map(|(name, _)| name.0.clone()).collect();
    report.allowed = config.block.allow.iter().map(|name| name.0.clone()).collect();
    report.lists = config.block.lists.iter().map(describe_source).collect();
    report
}

/// A list that is not loaded.
pub fn describe_source(source: &ListSource) -> BlockList {
    let mut report = BlockList::default();
    report.id = source.id();
    report.source = source.to_string();
    report
}

/// A list as the next start will load it, as far as this process can read the data directory.
pub fn describe_stored_list(source: &ListSource, data_dir: &Path) -> BlockList {
    let mut report = describe_source(source);
    if let Ok(Some(stored)) = ListFiles::new(data_dir).read(&report.id) {
        report.counts = Some(report_counts(&stored.list.counts()));
        report.updated = Some(stored.updated);
    }
    report
}
