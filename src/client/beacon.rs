//! This node's beacon: the code by which other nodes find it (D1).

use std::net::SocketAddr;

use djdns_api::{control::calls, error::action::ActionError, report::BeaconReport};
use djdns_base::{
    key::PublicKey,
    limits::{PEERS_PORT, PRESENCE_BEACON_BYTES_MAX},
};
use djdns_beacon::{Code, Short, limits::BEACON_RECORD_LETTERS};
use djdns_daemon::{
    ports,
    ports::{FallbackPorts, ListenerAddresses},
};
use djdns_os::clock;
use djdns_page::{entry::RecordSet, record::RecordType};

use super::{
    Proposal, ProposeOptions,
    error::{ClientError, Result},
    propose::entry,
    session::{Client, read_env_var},
};
use crate::propose::plan::EditPlan;

/// The code by which other nodes find this node. Pass either form to [`Client::connect`] there.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Beacon {
    /// The node key.
    pub key: PublicKey,
    /// The short form, for reading aloud. It works on the local network and through the DHT.
    pub short: String,
    /// The long form, with signed addresses. `None` if no daemon runs or no address is known.
    pub long: Option<String>,
    /// The addresses in the long form.
    pub addresses: Vec<SocketAddr>,
    /// When the long form expires, in seconds since 1970 (UTC).
    pub expires: Option<u64>,
    /// Whether the daemon runs with peers turned off, so that no node can connect.
    pub peers_are_off: bool,
}

/// The contents of a beacon.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DecodedBeacon {
    /// The short form.
    pub short: String,
    /// The port for peers.
    pub port: u16,
    /// The node key. `None` for the short form.
    pub key: Option<PublicKey>,
    /// The signed addresses of the long form.
    pub addresses: Vec<SocketAddr>,
    /// When the long form expires, in seconds since 1970 (UTC).
    pub expires: Option<u64>,
    /// Why the beacon cannot be used now, for example because it has expired.
    pub problem: Option<String>,
}

impl Beacon {
    fn from_report((report, peers_are_off): (BeaconReport, bool)) -> Beacon {
        let BeaconReport { key, short, long, addresses, expires, .. } = report;
        Beacon { key, short, long, addresses, expires: expires.map(|time| time.0), peers_are_off }
    }
}

impl DecodedBeacon {
    /// Finds a beacon of either form in a text, and checks its signature. Contacts no node.
    ///
    /// # Errors
    /// If the text contains no beacon, or the beacon was altered.
    pub fn parse(text: &str) -> Result<DecodedBeacon> {
        Ok(match Code::find_in_text(text).map_err(ClientError::refused)? {
            Code::Short(short) => DecodedBeacon {
                short: short.to_string(),
                port: short.port(),
                key: None,
                addresses: Vec::new(),
                expires: None,
                problem: None,
            },
            Code::Long(beacon) => DecodedBeacon {
                short: beacon.short().to_string(),
                port: beacon.short().port(),
                key: Some(beacon.key().to_owned()),
                addresses: beacon.addresses().to_vec(),
                expires: Some(beacon.expires()),
                problem: beacon.check_time(clock::now()).err().map(|refusal| refusal.to_string()),
            },
        })
    }
}

impl Client {
    /// Proposes a BEACON record for this node at a name of a page, in place of this node's older beacon there.
    pub fn publish_beacon(
        &mut self,
        page: &str,
        name: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        let (node, code) = self.beacon_to_publish()?;
        let plan = EditPlan::for_page(self, page, options)?;
        let owner = entry::parse_owner_with_hint(self, &plan.page.name, name)?;
        plan.change_name(self, &owner, &|sets| {
            let data =
                entry::parse_rdata(RecordType::BEACON, &[format!("\"{code}\"")], &plan.page.name)?;
            remove_beacon_records(sets, &node);
            entry::add_record(sets, RecordType::BEACON, None, data)
        })
    }

    /// Returns this node's beacon. Without a daemon it has only the short form.
    pub fn beacon(&mut self) -> Result<Beacon> {
        self.beacon_report(false).map(Beacon::from_report)
    }

    /// The node's report, and whether the daemon runs without peers.
    pub fn beacon_report(&mut self, needs_long: bool) -> Result<(BeaconReport, bool)> {
        let report = fetch_own_beacon(self, PRESENCE_BEACON_BYTES_MAX)?;
        if needs_long && report.long.is_none() {
            return Err(no_address_error(self, &report)?);
        }
        are_peers_disabled(self, &report).map(|peers_are_off| (report, peers_are_off))
    }

    /// Returns this node's beacon, and requires its long form.
    pub fn long_beacon(&mut self) -> Result<Beacon> {
        self.beacon_report(true).map(Beacon::from_report)
    }

    /// This node's beacon in the size of a record: the long form, if an address is known.
    pub fn beacon_for_record(&mut self) -> Result<String> {
        let report = fetch_own_beacon(self, BEACON_RECORD_LETTERS)?;
        Ok(report.long.unwrap_or(report.short))
    }

    /// The node key and the long form for a BEACON record. Warns about loopback addresses.
    pub(crate) fn beacon_to_publish(&mut self) -> Result<(PublicKey, String)> {
        let report = fetch_own_beacon(self, BEACON_RECORD_LETTERS)?;
        let Some(code) = report.long.clone() else { return Err(no_address_error(self, &report)?) };
        for address in &report.addresses {
            if address.ip().is_loopback() {
                self.warn(format!("other machines cannot reach {address}"));
            }
        }
        Ok((report.key, code))
    }
}

/// This node's beacon.
fn fetch_own_beacon(client: &mut Client, letters: usize) -> Result<BeaconReport> {
    let data_dir = client.data_dir()?;
    let port = match ListenerAddresses::new(&client.config()?, &read_env_var).peers {
        Some(listen) => listen.addresses().first().map(SocketAddr::port),
        None => FallbackPorts::load(&data_dir).get(ports::PEERS_LISTENER),
    };

    client.call(calls::ReadBeacon { port: port.unwrap_or(PEERS_PORT), letters })
}

/// Whether a daemon runs without peers.
fn are_peers_disabled(client: &mut Client, report: &BeaconReport) -> Result<bool> {
    // The addresses in the long form come from the peers.
    if !report.daemon || report.long.is_some() {
        return Ok(false);
    }
    Ok(client.call(calls::ReadStatus)?.peers.is_none())
}

/// Why there is no long form.
fn no_address_error(client: &mut Client, report: &BeaconReport) -> Result<ClientError> {
    if !report.daemon {
        return Ok(ActionError::NoDaemonForBeacon.into());
    }
    Ok(ActionError::NoAddress { are_peers_off: are_peers_disabled(client, report)? }.into())
}

/// Removes the BEACON records of this node from the record sets.
fn remove_beacon_records(sets: &mut Vec<RecordSet>, key: &PublicKey) {
    for set in sets.iter_mut().filter(|set| set.rtype == RecordType::BEACON) {
        set.rdata.retain(|rdata| {
            let codes = djdns_beacon::texts_of_record(&rdata.0);
            codes.is_empty() || !codes.iter().all(|code| is_beacon_of_node(code, key))
        });
    }
    sets.retain(|set| !set.rdata.is_empty());
}

/// Whether a text is a beacon of the node with this key, in either form.
fn is_beacon_of_node(code: &str, key: &PublicKey) -> bool {
    let short: Option<Short> = code.split('/').next().and_then(|short| short.parse().ok());
    short.is_some_and(|short| short.matches(key))
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_page::entry::Rdata;

    use super::*;

    fn record(texts: &[&str]) -> Rdata {
        let strings = texts.iter().map(|text| [&[text.len() as u8][..], text.as_bytes()].concat());
        Rdata(strings.collect::<Vec<_>>().concat().into())
    }

    #[test]
    fn a_new_beacon_replaces_the_nodes_older_one() {
        let code = |n: u8| {
            let key = SecretKey::from_seed(&[n; 32]);
            let addresses = ["192.0.2.1:31415".parse().unwrap()];
            djdns_beacon::Beacon::sign(&key, &addresses, 9).unwrap().to_string()
        };
        let mine = code(1);
        let other = code(2);
        let short = mine.split('/').next().unwrap();
        let key = SecretKey::from_seed(&[1; 32]).public();
        let check = |records: &[Rdata], expect: &[Rdata]| {
            let set = |rdata: &[Rdata]| RecordSet {
                rtype: RecordType::BEACON,
                ttl: 60,
                rdata: rdata.to_vec(),
            };
            let mut sets = vec![set(records)];
            remove_beacon_records(&mut sets, &key);
            let left: Vec<RecordSet> = if expect.is_empty() { vec![] } else { vec![set(expect)] };
            assert_eq!(sets, left);
        };
        check(&[record(&[&mine])], &[]);
        check(&[record(&[short, &mine])], &[]);
        check(&[record(&[&mine]), record(&[&other])], &[record(&[&other])]);
        check(&[record(&[&mine, &other])], &[record(&[&mine, &other])]);
        check(&[record(&["abc"])], &[record(&["abc"])]);
    }
}
