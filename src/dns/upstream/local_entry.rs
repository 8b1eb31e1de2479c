//! Finds the entry of the overrides or the hosts file that answers a name.

use std::net::IpAddr;

use djdns_diagnostics::local_entry::{LocalEntry, LocalEntryData};
use djdns_page::name::Name;

use super::Overrides;

impl Overrides {
    /// The entry that answers a name.
    pub fn find_entry(&self, name: &Name) -> Option<LocalEntry> {
        let owner = self.find_matching_owner(name.wire());
        let data = match self.addresses(owner) {
            Some(addresses) if addresses.iter().any(IpAddr::is_unspecified) => {
                LocalEntryData::Blocked
            }
            Some(addresses) => LocalEntryData::Addresses(addresses.to_vec()),
            None => LocalEntryData::Hosts(self.names(owner)?.to_vec()),
        };

        let is_override = self.upper.contains(owner);
        Some(LocalEntry { owner: Name::from_wire(owner).ok()?, is_override, data })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_knows_its_file() {
        let name = |text: &str| Name::parse(text).unwrap();
        let ip = IpAddr::from([192, 0, 2, 9]);
        let mut configured = Overrides::default();
        configured.add(&name("*.home.example"), ip, true);
        configured.add(&name("nas.example"), ip, true);
        let mut hosts = Overrides::default();
        hosts.add(&name("ads.home.example"), IpAddr::from([0, 0, 0, 0]), true);
        let all = configured.over(hosts);

        let check = |asked: &str, owner: &str, is_override: bool, data: LocalEntryData| {
            let expected = LocalEntry { owner: name(owner), is_override, data };
            assert_eq!(all.find_entry(&name(asked)), Some(expected));
        };
        check("ads.home.example", "ads.home.example", false, LocalEntryData::Blocked);
        check("tv.home.example", "*.home.example", true, LocalEntryData::Addresses(vec![ip]));
        let reverse = "9.2.0.192.in-addr.arpa";
        check(reverse, reverse, true, LocalEntryData::Hosts(vec![name("nas.example")]));
        assert_eq!(all.find_entry(&name("home.example")), None);
    }
}
