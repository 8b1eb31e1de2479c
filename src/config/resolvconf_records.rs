//! Reads the records of resolvconf(8), in the order in which it would write their servers.

use std::path::Path;

use djdns_base::util::sort::CompactSort;

use super::system_files::{concatenate_files, list_file_names};

/// The interfaces that come first by default: `interface_order` and `dynamic_order` of resolvconf.conf(5).
const DEFAULT_INTERFACE_ORDER: [&str; 6] = ["lo", "tap", "tun", "vpn", "wg", "ppp"];

/// The records in a directory as one resolv.conf. openresolv keeps their options in the directories beside it.
pub(super) fn merge_records(root: &Path, directory: &Path) -> String {
    let marked = |option| list_file_names(root, &directory.with_file_name(option));
    // These marks are named "NUMBER RECORD", and the lowest number wins.
    let rank = |marks: &[String], record: &str| {
        let is_its = |mark: &String| mark.split_once(' ').is_some_and(|(_, name)| name == record);
        marks.iter().position(is_its).unwrap_or(usize::MAX)
    };
    let exclusive = marked("exclusive");
    let metrics = marked("metrics");
    let private = marked("private");

    let mut records = list_file_names(root, directory);
    records.retain(|record| !private.contains(record));
    records.sort_compact_by_cached_key(|record| {
        let kind = DEFAULT_INTERFACE_ORDER
            .iter()
            .position(|start| record.starts_with(start))
            .unwrap_or(usize::MAX);
        [rank(&exclusive, record), kind, rank(&metrics, record)]
    });
    if records.first().is_some_and(|first| rank(&exclusive, first) != usize::MAX) {
        records.truncate(1);
    }
    concatenate_files(root, directory, &records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system_dns::tests::machine;

    #[test]
    fn options_choose_and_order_the_records() {
        let check = |mark: &str, expect: &str| {
            let records =
                [("/keys/eth0", "eth"), ("/keys/office", "office"), ("/keys/tun0", "tun")];
            let root = machine(&[&records[..], &[(mark, "")]].concat());
            assert_eq!(
                merge_records(root.path(), Path::new("/keys")).trim().replace('\n', " "),
                expect
            );
        };
        check("/exclusive/9999999 gone", "tun eth office");
        check("/exclusive/9999999 office", "office");
        check("/metrics/0000000 office", "tun office eth");
        check("/private/tun0", "eth office");
    }
}
