//! Decides which suffixes are sent to the service, and by which rules. Reads and writes nothing.
//!
//! The daemon's list is not trusted: its user needs no privileges to change it, and the routes apply to all users. Another program's route
//! is never replaced.

use std::net::SocketAddr;

use djdns_base::util::sort::CompactSort;
use djdns_os::platform::Platform;
use djdns_page::{icann, name::Name, outside_use::RESERVED_TLDS, reverse_name};

use crate::{
    daemon::{COMMON_SUFFIX, SuffixList},
    limits::NRPT_RULE_NAMESPACES_MAX,
};

/// How the registry keys of the NRPT rules of djdns begin. A number follows.
pub(crate) const RULE_PREFIX: &str = "djdns-route-";

/// A file in /etc/resolver, or an NRPT rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DnsRouteRule {
    /// The name of the file or the registry key.
    pub name: String,
    /// `None` if the rule is damaged.
    pub server: Option<SocketAddr>,
    /// The names that it covers, as the system writes them.
    pub namespaces: Vec<String>,
    /// Whether it lacks a line that this version writes.
    pub is_outdated: bool,
}

/// The rules that a machine has.
#[derive(Debug, Default)]
pub(crate) struct DnsRouteTable {
    pub own: Vec<DnsRouteRule>,
    /// The suffixes of all other rules, in lower case and without dots at their ends.
    pub foreign: Vec<String>,
}

/// The rules that a machine should have.
#[derive(Debug, Default)]
pub(crate) struct DesiredRoutes {
    pub rules: Vec<DnsRouteRule>,
    /// Suffixes that are left out, because they exist outside the pages and no administrator has allowed them.
    pub public: Vec<String>,
    /// Suffixes that are left out, because another rule has them.
    pub taken: Vec<String>,
}

impl DesiredRoutes {
    /// `allowed` has the domains of `djdns system enable --domain`.
    pub(crate) fn compute(
        platform: Platform,
        list: &SuffixList,
        allowed: &[String],
        table: &DnsRouteTable,
    ) -> DesiredRoutes {
        let mut routes = DesiredRoutes::default();
        let mut suffixes = list.suffixes.clone();
        if !is_usable_server_address(platform, list.address) {
            return routes;
        }
        suffixes.sort_compact();
        suffixes.dedup();
        let mut routed = Vec::new();
        for suffix in suffixes {
            if !is_routable(&suffix, allowed) {
                routes.public.push(suffix);
            } else if table.foreign.contains(&suffix) {
                routes.taken.push(suffix);
            } else {
                routed.push(suffix);
            }
        }
        DesiredRoutes { rules: build_rules(platform, list.address, routed), ..routes }
    }
}

impl DnsRouteTable {
    /// The names of the rules to remove, and the rules to write.
    pub(crate) fn diff_rules<'a>(
        &'a self,
        wanted: &'a [DnsRouteRule],
    ) -> (Vec<&'a str>, Vec<&'a DnsRouteRule>) {
        let stale = self.own.iter().filter(|own| !wanted.iter().any(|rule| rule.name == own.name));
        let missing = wanted.iter().filter(|rule| !self.own.contains(rule));
        (stale.map(|rule| rule.name.as_str()).collect(), missing.collect())
    }

    pub(crate) fn matches(&self, wanted: &[DnsRouteRule]) -> bool {
        let (stale, missing) = self.diff_rules(wanted);
        stale.is_empty() && missing.is_empty()
    }

    /// The addresses to which the rules of djdns send queries.
    pub(crate) fn servers(&self) -> Vec<SocketAddr> {
        let mut servers: Vec<SocketAddr> = self.own.iter().filter_map(|rule| rule.server).collect();
        servers.dedup();
        servers
    }

    /// The suffixes that are sent to djdns, sorted.
    pub(crate) fn suffixes(&self) -> Vec<String> {
        let namespaces = self.own.iter().flat_map(|rule| &rule.namespaces);
        let mut suffixes: Vec<String> = namespaces.map(|name| namespace_to_suffix(name)).collect();
        suffixes.sort_compact();
        suffixes.dedup();
        suffixes
    }
}

/// The suffix that a namespace or a file name stands for. Both systems ignore the case.
pub(crate) fn namespace_to_suffix(namespace: &str) -> String {
    namespace.trim_matches('.').to_ascii_lowercase()
}

/// Whether a rule can name this address. An NRPT rule has no port.
pub(crate) fn is_usable_server_address(platform: Platform, address: SocketAddr) -> bool {
    platform != Platform::Windows || address.port() == 53
}

/// Whether a suffix may go to djdns. `allowed` has the public domains that an administrator has named.
pub(crate) fn is_routable(suffix: &str, allowed: &[String]) -> bool {
    let covers = |domain: &String| format!(".{suffix}").ends_with(&format!(".{domain}"));
    let is_private = Name::parse(suffix).is_ok_and(|name| reverse_name::is_private(name.wire()));
    is_private || !is_public_suffix(suffix) || allowed.iter().any(covers)
}

/// Whether the public DNS or a local network may have names below a suffix.
fn is_public_suffix(suffix: &str) -> bool {
    let top = suffix.rsplit('.').next().unwrap_or_default();
    suffix != COMMON_SUFFIX && (icann::is_delegated(top.as_bytes()) || RESERVED_TLDS.contains(&top))
}

fn build_rules(
    platform: Platform,
    address: SocketAddr,
    suffixes: Vec<String>,
) -> Vec<DnsRouteRule> {
    let server = Some(address);
    if platform != Platform::Windows {
        let file = |name: String| DnsRouteRule {
            namespaces: vec![name.clone()],
            name,
            server,
            is_outdated: false,
        };
        return suffixes.into_iter().map(file).collect();
    }
    // `.a.example` is documented to cover only the names below. A single label without a dot would be a rule for a prefix.
    let both =
        |suffix: String| [Some(format!(".{suffix}")), suffix.contains('.').then_some(suffix)];
    let namespaces: Vec<String> = suffixes.into_iter().flat_map(both).flatten().collect();
    let rule = |(part, number): (&[String], u32)| DnsRouteRule {
        name: format!("{RULE_PREFIX}{number}"),
        server,
        namespaces: part.to_vec(),
        is_outdated: false,
    };
    namespaces.chunks(NRPT_RULE_NAMESPACES_MAX).zip(1..).map(rule).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(address: &str, suffixes: &str) -> SuffixList {
        SuffixList::parse(format!("{address}\n{}", suffixes.replace(' ', "\n")).as_bytes()).unwrap()
    }

    fn routed(routes: DesiredRoutes) -> Vec<String> {
        DnsRouteTable { own: routes.rules, foreign: Vec::new() }.suffixes()
    }

    #[test]
    fn public_names_need_the_administrator() {
        let list = list("127.0.0.1:53", "ct djdns.alt com bank.com a.club.org myclub.org lan alt");
        for platform in [Platform::MacOs, Platform::Windows] {
            let routes = DesiredRoutes::compute(
                platform,
                &list,
                &["club.org".to_owned()],
                &DnsRouteTable::default(),
            );
            assert_eq!(routes.public, ["alt", "bank.com", "com", "lan", "myclub.org"]);
            assert_eq!(routed(routes), ["a.club.org", "ct", "djdns.alt"]);
        }
    }

    #[test]
    fn the_suffix_of_a_foreign_rule_is_left_out() {
        let table = DnsRouteTable { own: Vec::new(), foreign: vec![namespace_to_suffix(".CT")] };
        let routes = DesiredRoutes::compute(
            Platform::Windows,
            &list("127.0.0.1:53", "ct ff.ct"),
            &[],
            &table,
        );
        assert_eq!(routes.taken, ["ct"]);
        assert_eq!(routes.rules[0].namespaces, [".ff.ct", "ff.ct"]);
    }

    #[test]
    fn only_macos_can_use_another_port() {
        let list = list("127.0.0.1:5300", "ct");
        let routes = |platform| {
            routed(DesiredRoutes::compute(platform, &list, &[], &DnsRouteTable::default()))
        };
        assert_eq!(routes(Platform::MacOs), ["ct"]);
        assert!(routes(Platform::Windows).is_empty());
    }

    #[test]
    fn nrpt_rules_have_50_names_and_stale_rules_go() {
        let rules = |count: usize| {
            let names: Vec<String> = (0..count).map(|number| format!("club{number:03}")).collect();
            let list = list("127.0.0.1:53", &names.join(" "));
            DesiredRoutes::compute(Platform::Windows, &list, &[], &DnsRouteTable::default()).rules
        };
        let table = DnsRouteTable { own: rules(101), foreign: Vec::new() };
        let fewer = rules(51);
        let sizes: Vec<usize> = table.own.iter().map(|rule| rule.namespaces.len()).collect();
        assert_eq!(sizes, [50, 50, 1]);
        assert!(table.matches(&rules(101)));
        assert_eq!(table.diff_rules(&fewer), (vec!["djdns-route-3"], vec![&fewer[1]]));
    }
}
