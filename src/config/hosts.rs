//! Parses a hosts(5) file: addresses and their names on this machine.

use std::{borrow::Cow, net::IpAddr};

use djdns_base::util::text_file;
use djdns_dns::Overrides;
use djdns_page::{name, name::Name};

use crate::limits::HOSTS_FAULTS_LISTED;

/// The contents of a hosts file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hosts {
    /// Names and addresses. Only the first name of a line is used for reverse lookups; the others are
    /// aliases.
    pub overrides: Overrides,
    /// Lines with skipped or doubtful parts, counted from 1, and the reasons. The last may sum up many more.
    pub faults: Vec<(usize, String)>,
}

impl Hosts {
    /// Parses the text. A line has an address, a name and aliases; `#` begins a comment.
    pub fn parse(text: &str) -> Hosts {
        let mut hosts = Hosts::default();
        let mut unlisted: Option<(usize, usize)> = None;
        for (number, line) in text.lines().enumerate() {
            let meant = line.split('#').next().unwrap_or_default();
            // Text that is copied from a web page has no-break spaces.
            let odd_space = find_non_ascii_space(meant);
            let meant = match odd_space {
                Some(_) => Cow::Owned(meant.replace(char::is_whitespace, " ")),
                None => Cow::Borrowed(meant),
            };
            let mut words = meant.split_ascii_whitespace();
            let Some(address) = words.next() else { continue };
            let mut fault = |what: String| match hosts.faults.len() < HOSTS_FAULTS_LISTED {
                true => hosts.faults.push((number + 1, what)),
                false => unlisted.get_or_insert((number + 1, 0)).1 += 1,
            };
            if !meant.is_ascii()
                && let Some(found) = text_file::in_line(&meant)
            {
                fault(format!("{found}: line skipped"));
                continue;
            }
            let address = match address.parse::<IpAddr>() {
                Ok(address) => address,
                Err(_) if address.contains('%') => {
                    fault(format!(
                        "`{address}` has an interface, which DNS cannot express: line skipped"
                    ));
                    continue;
                }
                Err(_) => {
                    fault(format!("`{address}` is not an IP address: line skipped"));
                    continue;
                }
            };
            if let Some(space) = odd_space {
                let code = u32::from(space);
                fault(format!(
                    "U+{code:04X} is read as a plain space, which other programs may not do"
                ));
            }
            let mut first = true;
            for word in words {
                match name::to_ascii(word).and_then(|word| Name::parse(&word)) {
                    // The C library reads no wildcards either.
                    Ok(_) if word.starts_with("*.") => {
                        fault(format!("`{word}` is a wildcard: skipped. Put it into [overrides]"));
                        first = false;
                    }
                    Ok(name) => {
                        hosts.overrides.add(&name, address, first);
                        first = false;
                    }
                    Err(refusal) => fault(format!("`{word}` is not a name ({refusal}): skipped")),
                }
            }
            if first {
                fault(format!("`{address}` has no name"));
            }
        }
        let more = |(line, count)| (line, format!("{count} more errors from this line on"));
        hosts.faults.extend(unlisted.map(more));
        hosts
    }
}

/// The first space in a line that is not ASCII.
fn find_non_ascii_space(line: &str) -> Option<char> {
    if line.is_ascii() {
        return None;
    }
    line.chars().find(|letter| letter.is_whitespace() && !letter.is_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_an_address_a_name_and_aliases() {
        let hosts = Hosts::parse(
            "# this machine\n127.0.0.1\tlocalhost\n::1 localhost ip6-localhost\n\
             192.168.1.7   NAS.lan nas # the box\n\n   10.0.0.1 bücher.lan\n",
        );
        assert!(hosts.faults.is_empty(), "{:?}", hosts.faults);
        let of = |text: &str| hosts.overrides.addresses(Name::parse(text).unwrap().wire());
        assert_eq!(of("localhost").map(<[IpAddr]>::len), Some(2));
        assert_eq!(of("nas"), Some(&["192.168.1.7".parse().unwrap()][..]));
        assert!(of("xn--bcher-kva.lan").is_some());
        let reverse = Name::parse("7.1.168.192.in-addr.arpa").unwrap();
        let names = hosts.overrides.names(reverse.wire()).unwrap();
        assert_eq!(names, [Name::parse("nas.lan").unwrap()]);
    }

    #[test]
    fn a_blocklist_has_few_reverse_names_and_faults() {
        let lines = |address: &str| -> String {
            (0..1000).map(|n| format!("{address} ads{n}.example\n")).collect()
        };
        let blocked = ["127.0.0.1", "10.0.0.100", "no-address"].map(lines).concat();
        let hosts = Hosts::parse(&format!("127.0.0.1 localhost\n{blocked}"));
        let names = |text: &str| hosts.overrides.names(Name::parse(text).unwrap().wire()).unwrap();
        assert_eq!(names("1.0.0.127.in-addr.arpa"), [Name::parse("localhost").unwrap()]);
        assert_eq!(names("100.0.0.10.in-addr.arpa").len(), 10);
        assert_eq!((hosts.overrides.len(), hosts.faults.len()), (1001, HOSTS_FAULTS_LISTED + 1));
        assert_eq!(hosts.faults.last().unwrap().1, "900 more errors from this line on");
    }

    #[test]
    fn bad_lines_are_reported_and_skipped() {
        let hosts = Hosts::parse(
            "300.1.1.1 a\nfe80::1%lo0 b\n192.0.2.1\n192.0.2.2 a..b good\n192.0.2.3 last\n\
             192.0.2.4\u{a0}nas\n",
        );
        let lines: Vec<usize> = hosts.faults.iter().map(|(line, _)| *line).collect();
        assert_eq!(lines, [1, 2, 3, 4, 6]);
        assert!(hosts.faults[4].1.contains("U+00A0 is read as"), "{:?}", hosts.faults);
        assert!(hosts.overrides.addresses(Name::parse("nas").unwrap().wire()).is_some());
        assert_eq!(hosts.overrides.len(), 3);
        // The first valid name is used for reverse lookups.
        let reverse = Name::parse("2.2.0.192.in-addr.arpa").unwrap();
        assert!(hosts.overrides.names(reverse.wire()).is_some());
    }
}
