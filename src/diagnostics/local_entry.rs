//! An entry of the overrides or the hosts file, as plain data.

use std::net::IpAddr;

use djdns_page::name::Name;

/// An entry that this machine has for a name.
#[derive(Debug, PartialEq, Eq)]
pub struct LocalEntry {
    /// The name itself, or a wildcard above it.
    pub owner: Name,
    /// Whether it is in `[overrides]`. Otherwise it is in the hosts file.
    pub is_override: bool,
    pub data: LocalEntryData,
}

/// What a [`LocalEntry`] says.
#[derive(Debug, PartialEq, Eq)]
pub enum LocalEntryData {
    Blocked,
    Addresses(Vec<IpAddr>),
    /// The host names of a reverse name.
    Hosts(Vec<Name>),
}
