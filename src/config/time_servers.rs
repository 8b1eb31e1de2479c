//! Reads the names of this machine's time servers from the files of systemd-timesyncd, chrony and ntpd.
//!
//! These names have to resolve while the clock is too wrong for an encrypted upstream's certificate.

use std::path::Path;

use djdns_page::name::Name;

use super::system_files::{self, concatenate_files, list_file_names};

const FILES: [&str; 8] = [
    "/etc/systemd/timesyncd.conf",
    "/etc/chrony.conf",
    "/etc/chrony/chrony.conf",
    "/etc/ntp.conf",
    "/etc/ntpsec/ntp.conf",
    "/etc/ntpd.conf",
    "/etc/openntpd/ntpd.conf",
    "/etc/ntpd-rs/ntp.toml",
];

const DIRECTORIES: [&str; 5] = [
    "/etc/systemd/timesyncd.conf.d",
    "/run/systemd/timesyncd.conf.d",
    "/usr/lib/systemd/timesyncd.conf.d",
    "/etc/chrony/conf.d",
    "/etc/chrony/sources.d",
];

/// The time servers that the files below `root` name.
pub fn read(root: &Path) -> Vec<Name> {
    let files = FILES.iter().filter_map(|path| system_files::read(root, Path::new(path)));
    let directories = DIRECTORIES
        .iter()
        .map(Path::new)
        .map(|path| concatenate_files(root, path, &list_file_names(root, path)));
    let texts: Vec<String> = files.chain(directories).collect();
    texts.iter().flat_map(|text| text.lines()).flat_map(parse_line).collect()
}

fn parse_line(line: &str) -> Vec<Name> {
    let meant = line.split('#').next().unwrap_or_default();
    let mut words = meant.split([' ', '\t', '=', '"']).filter(|word| !word.is_empty());
    let count = match words.next() {
        Some("NTP" | "FallbackNTP") => usize::MAX,
        Some("server" | "servers" | "pool" | "peer" | "address") => 1,
        _ => 0,
    };
    // ntpd has options such as `-4` before the name, and ntpd-rs a port behind it.
    let hosts = words.filter(|word| !word.starts_with('-')).take(count);
    hosts.filter_map(|host| Name::parse(host.split(':').next()?).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system_dns::tests::machine;

    #[test]
    fn the_files_of_each_time_service_are_read() {
        let root = machine(&[
            ("/etc/systemd/timesyncd.conf", "[Time]\n#NTP=no.example\nNTP=a.example b.example\n"),
            ("/etc/ntp.conf", "driftfile /x\nserver -4 c.example iburst\n"),
            ("/etc/ntpd-rs/ntp.toml", "address = \"d.example:123\"\n"),
            ("/etc/chrony/sources.d/own.sources", "pool e.example nts # mine\n"),
        ]);
        let names: Vec<String> = read(root.path()).iter().map(ToString::to_string).collect();
        assert_eq!(names, ["a", "b", "c", "d", "e"].map(|label| format!("{label}.example.")));
    }
}
