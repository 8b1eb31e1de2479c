//! Parses a hosts(5) file: addresses and their names on this machine.

use std::{
    borrow::Cow,
    net::{IpAddr, Ipv4Addr},
};

use djdns_base::util::text_file;
use djdns_dns::local::LocalNamesBuilder;
use djdns_page::{name, name::Name};

use crate::limits::HOSTS_FAULTS_LISTED;

/// The address that Debian's installer gives to the machine's own name.
const DEBIAN_MACHINE_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 1, 1));

/// The contents of a hosts file.
#[derive(Default)]
pub struct Hosts {
    /// Names and addresses. Only the first name of a line is used for reverse lookups; the others are
    /// aliases.
    pub names: LocalNamesBuilder,
    /// Lines with skipped or doubtful parts, counted from 1, and the reasons. The last may sum up many more.
    pub faults: Vec<(usize, String)>,
}

impl Hosts {
    /// Parses the text. A line has an address, a name and aliases; `#` begins a comment.
    ///
    /// `machine` is this machine's host name, or empty.
    pub fn parse(text: &str, machine: &str) -> Hosts {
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
            let is_this_machine = address == DEBIAN_MACHINE_ADDRESS
                || address.is_loopback() && words.clone().any(|word| names_machine(word, machine));
            let mut first = true;
            for word in words {
                match name::to_ascii(word).and_then(|word| Name::parse(&word)) {
                    // The C library reads no wildcards either.
                    Ok(_) if word.starts_with("*.") => {
                        fault(format!("`{word}` is a wildcard: skipped. Put it into [overrides]"));
                        first = false;
                    }
                    Ok(name) => {
                        hosts.names.add_host(&name, address, first);
                        if is_this_machine {
                            hosts.names.mark_machine_name(&name);
                        }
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

/// Whether a name stands for this machine, whatever its domain.
fn names_machine(name: &str, machine: &str) -> bool {
    let [name, machine] = [name, machine].map(|name| name.split('.').next().unwrap_or_default());
    ["localhost", "ip6-localhost", machine].iter().any(|own| name.eq_ignore_ascii_case(own))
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
    use djdns_diagnostics::local_entry::{DecisionStep, StepCause};
    use djdns_dns::{
        local::{LocalNames, LocalPolicy, Place},
        query_name::QueryName,
    };

    use super::*;

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn read(text: &str) -> (LocalPolicy, Vec<(usize, String)>) {
        let hosts = Hosts::parse(text, "");
        let mut policy = LocalPolicy::default();
        policy.set_names(hosts.names.finish().into());
        (policy, hosts.faults)
    }

    fn reverse_names(policy: &LocalPolicy, reverse: &str) -> Vec<Name> {
        let steps = policy.explain(&QueryName::from(&name(reverse)), Place::Outside);
        let [DecisionStep { cause: StepCause::Entry(entry), .. }] = &steps[..] else {
            panic!("{steps:?}")
        };
        entry.records.iter().map(|record| Name::from_wire(&record.rdata).unwrap()).collect()
    }

    fn count_addresses(names: &LocalNames, text: &str) -> usize {
        names.addresses(&name(text)).len()
    }

    #[test]
    fn a_line_is_an_address_a_name_and_aliases() {
        let (policy, faults) = read(
            "# this machine\n127.0.0.1\tlocalhost\n::1 localhost ip6-localhost\n\
             192.168.1.7   NAS.lan nas # the box\n\n   10.0.0.1 bücher.lan\n",
        );
        assert!(faults.is_empty(), "{faults:?}");
        assert_eq!(count_addresses(policy.names(), "localhost"), 2);
        assert_eq!(policy.names().addresses(&name("nas")), [IpAddr::from([192, 168, 1, 7])]);
        assert_eq!(count_addresses(policy.names(), "xn--bcher-kva.lan"), 1);
        assert_eq!(reverse_names(&policy, "7.1.168.192.in-addr.arpa"), [name("nas.lan")]);
    }

    #[test]
    fn a_blocklist_has_few_reverse_names_and_faults() {
        let lines = |address: &str| -> String {
            (0..1000).map(|n| format!("{address} ads{n}.example\n")).collect()
        };
        let blocked = ["127.0.0.1", "10.0.0.100", "no-address"].map(lines).concat();
        let (policy, faults) = read(&format!("127.0.0.1 localhost\n{blocked}"));
        assert_eq!(reverse_names(&policy, "1.0.0.127.in-addr.arpa"), [name("localhost")]);
        assert_eq!(reverse_names(&policy, "100.0.0.10.in-addr.arpa").len(), 10);
        assert_eq!(
            (policy.names().hosts_name_count(), faults.len()),
            (1001, HOSTS_FAULTS_LISTED + 1)
        );
        assert_eq!(faults.last().unwrap().1, "900 more errors from this line on");
    }

    #[test]
    fn bad_lines_are_reported_and_skipped() {
        let (policy, faults) = read(
            "300.1.1.1 a\nfe80::1%lo0 b\n192.0.2.1\n192.0.2.2 a..b good\n192.0.2.3 last\n\
             192.0.2.4\u{a0}nas\n",
        );
        let lines: Vec<usize> = faults.iter().map(|(line, _)| *line).collect();
        assert_eq!(lines, [1, 2, 3, 4, 6]);
        assert!(faults[4].1.contains("U+00A0 is read as"), "{faults:?}");
        assert_eq!(count_addresses(policy.names(), "nas"), 1);
        assert_eq!(policy.names().hosts_name_count(), 3);
        // The first valid name is used for reverse lookups.
        assert_eq!(reverse_names(&policy, "2.2.0.192.in-addr.arpa"), [name("good")]);
    }

    #[test]
    fn the_machine_is_known_by_its_first_label() {
        assert!(names_machine("Server.example.org", "server"));
        assert!(names_machine("server", "server.example.org"));
        assert!(names_machine("localhost.localdomain", ""));
        assert!(!names_machine("ads.server", "server"));
    }
}
