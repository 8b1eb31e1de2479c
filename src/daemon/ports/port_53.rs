//! Remembers the loopback addresses whose port 53 another server had.
//!
//! Such a server may start later than djdns after a reboot. It would then fail, and with it the names of all its clients. So the
//! daemon never takes these addresses by default. `djdns.socket` does not start while the file exists. A user who wants djdns at
//! such an address lists it in the setting `dns`.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::Path,
};

use djdns_api::files::SERVICE_DATA_DIR;
use djdns_dns::{ListenError, Listeners};
use djdns_os::platform::Platform;
use djdns_store::{Store, files::PORT_53};

/// The service's address beside a resolver that has only 127.0.0.1.
pub const SECOND_LOOPBACK: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 153);

/// The addresses that the daemon may choose by itself.
const CANDIDATE_ADDRESSES: [IpAddr; 3] =
    [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST), IpAddr::V4(SECOND_LOOPBACK)];

/// The addresses whose port 53 is left to other servers.
#[derive(Debug, Default)]
pub struct Port53Conflicts {
    /// Taken at an earlier start.
    stored: BTreeSet<IpAddr>,
    /// Taken for the first time.
    found: BTreeSet<IpAddr>,
}

impl Port53Conflicts {
    pub(super) fn load(data_dir: &Path) -> Port53Conflicts {
        Port53Conflicts { stored: super::read_json(data_dir, PORT_53), found: BTreeSet::new() }
    }

    /// Finds the addresses that other servers have now. A process that may not use port 53 finds none, and takes none.
    pub fn find_other_servers(&mut self, data_dir: &Path) {
        // On Windows the mobile hotspot has the port for a while, and the system can use no other port.
        if Platform::CURRENT != Platform::Linux {
            return;
        }
        // The sockets that systemd has passed would look like another server.
        if std::env::var_os("LISTEN_FDS").is_some() {
            return;
        }
        let is_package = data_dir == Path::new(SERVICE_DATA_DIR);

        for ip in CANDIDATE_ADDRESSES {
            // Even a short test could make the other server's start fail.
            if self.stored.contains(&ip) {
                continue;
            }
            let Err(ListenError::Taken { holder, .. }) =
                Listeners::bind(&[SocketAddr::new(ip, 53)])
            else {
                continue;
            };

            // systemd holds the package's own socket, and `Ports` settles the conflicts of two daemons.
            let name = holder.map_or_default(|holder| holder.name);
            let is_own = name.starts_with("djdns") || (is_package && name == "systemd");
            if !is_own {
                self.found.insert(ip);
            }
        }
    }

    /// Whether another server has this address, or had it.
    pub fn belongs_to_other_server(&self, ip: IpAddr) -> bool {
        self.belonged_to_other_server(ip) || self.found.contains(&ip)
    }

    /// Whether another server had this address at an earlier start.
    pub(crate) fn belonged_to_other_server(&self, ip: IpAddr) -> bool {
        self.stored.contains(&ip)
    }

    pub(super) fn save(&self, store: &Store) {
        if !self.found.is_empty() {
            super::save_json(store, PORT_53, &(&self.stored | &self.found));
        }
    }
}
