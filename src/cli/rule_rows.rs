//! Joins the rules of neighbouring reverse zones, so that a rule for an address prefix takes one row, and not up to 128.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use djdns_base::util::sort::CompactSort;
use djdns_page::name::Name;

/// The addresses of one or more reverse zones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Network {
    is_ipv6: bool,
    /// The address, in the highest bits.
    bits: u128,
    length: u32,
}

impl Network {
    /// `None` unless each label before the ending is a part of an address.
    fn from_zone(zone: &Name) -> Option<Network> {
        let host = zone.to_host();
        let (digits, is_ipv6) = match host.strip_suffix(".in-addr.arpa") {
            Some(digits) => (digits, false),
            None => (host.strip_suffix(".ip6.arpa")?, true),
        };
        let (radix, step, length_max) = if is_ipv6 { (16, 4, 128) } else { (10, 8, 32) };

        let mut network = Network { is_ipv6, bits: 0, length: 0 };
        for label in digits.rsplit('.') {
            let number = u128::from_str_radix(label, radix).ok().filter(|n| *n < 1 << step)?;
            network.length = Some(network.length + step).filter(|length| *length <= length_max)?;
            network.bits |= number << (128 - network.length);
        }
        Some(network)
    }

    /// The network of which these are the lower and the upper half.
    fn join(self, upper: Network) -> Option<Network> {
        let length = self.length.checked_sub(1)?;
        let last_bit = 1 << (127 - length);
        let are_halves =
            self.bits & last_bit == 0 && upper == Network { bits: self.bits | last_bit, ..self };
        are_halves.then_some(Network { length, ..self })
    }

    fn to_prefix(self) -> String {
        let address: IpAddr = if self.is_ipv6 {
            Ipv6Addr::from_bits(self.bits).into()
        } else {
            Ipv4Addr::from_bits((self.bits >> 96) as u32).into()
        };
        format!("{address}/{}", self.length)
    }
}

/// Takes each rule's domain with the text of its servers. Returns a label for each row, and the index of its first rule.
pub(crate) fn join_rules(rules: &[(Name, String)]) -> Vec<(String, usize)> {
    let mut rows = Vec::new();
    let mut zones = Vec::new();
    for (index, (domain, _)) in rules.iter().enumerate() {
        match Network::from_zone(domain) {
            Some(network) => zones.push((network, index)),
            None => rows.push((domain.to_string(), index)),
        }
    }

    // Zones of one length come together, so that a narrower rule does not part the halves of a wider one.
    zones.sort_compact_by_key(|(network, _)| (network.is_ipv6, network.length, network.bits));
    let mut joined: Vec<(Network, usize)> = Vec::new();
    for (mut network, mut index) in zones {
        while let Some(&(lower, first)) = joined.last()
            && rules[first].1 == rules[index].1
            && let Some(whole) = lower.join(network)
        {
            joined.pop();
            (network, index) = (whole, first);
        }
        joined.push((network, index));
    }

    for (network, index) in joined {
        let domain = &rules[index].0;
        let is_one_zone = Network::from_zone(domain) == Some(network);
        rows.push((if is_one_zone { domain.to_string() } else { network.to_prefix() }, index));
    }
    rows
}

#[cfg(test)]
mod tests {
    use djdns_config::Config;

    use super::*;

    fn labels(rules: &str) -> Vec<String> {
        let config = Config::parse(&format!("[rules]\n{rules}")).unwrap();
        let rules = config.rules.iter().map(|(domain, to)| (domain.0.clone(), to.0[0].to_string()));
        join_rules(&Vec::from_iter(rules)).into_iter().map(|(label, _)| label).collect()
    }

    #[test]
    fn the_zones_of_a_prefix_take_one_row() {
        for prefix in ["100.64.0.0/10", "192.168.2.0/23", "192.0.2.128/25", "fc00::/7"] {
            assert_eq!(labels(&format!("'{prefix}' = ['10.0.0.1']")), [prefix]);
        }
        assert_eq!(labels("'10.0.0.0/8, lan' = ['10.0.0.1']"), ["lan.", "10.in-addr.arpa."]);
    }

    #[test]
    fn zones_with_other_servers_stay_apart() {
        let rules = "'10.0.0.0/14' = ['10.0.0.1']\n'10.3.0.0/16' = ['10.0.0.2']";
        assert_eq!(labels(rules), ["10.0.0.0/15", "2.10.in-addr.arpa.", "3.10.in-addr.arpa."]);
    }
}
