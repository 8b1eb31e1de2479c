//! Checks that programs find the names of pages, by asking the system's resolver as they do.
//!
//! A route that exists need not be in effect: Windows does not always reload the NRPT, some versions of macOS ignore the port of a
//! route, and a VPN can override the routes.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::Path,
};

use data_encoding::HEXLOWER;
use djdns_api::control::calls;
use djdns_client::{Result, session::call_daemon_at};
use djdns_os::{clock, random};
use djdns_page::{entry::RecordSet, record::RecordType};

use super::machine::ServiceMachineState;
use crate::{
    api::SystemAdvice,
    client::{https::top_label, probe},
    daemon::COMMON_SUFFIX,
    limits::{RESOLVER_CHECK_NAMES_MAX, RESOLVER_CHECK_TRIES, ROUTES_UPDATE_INTERVAL},
};

/// As [`check_resolution_once`], but gives the resolver time to read new routes.
pub(crate) fn check_resolution_with_retry(
    machine: &ServiceMachineState,
) -> Result<Option<SystemAdvice>> {
    for _ in 1..RESOLVER_CHECK_TRIES {
        if check_resolution_once(machine)?.is_none() {
            return Ok(None);
        }
        clock::pause(ROUTES_UPDATE_INTERVAL);
        machine.flush_caches();
    }
    check_resolution_once(machine)
}

/// Advice if the service answers a routed name, and programs do not find that name.
pub(crate) fn check_resolution_once(machine: &ServiceMachineState) -> Result<Option<SystemAdvice>> {
    let table = machine.read_route_table()?;
    let record = machine.load_record()?.filter(|_| machine.root.is_real_machine());
    let (Some(record), Some(&address)) = (record, table.servers().first()) else { return Ok(None) };
    let missed = find_unresolved_name(
        record.daemon.data_dir.as_ref(),
        address,
        &table.suffixes(),
        &machine.https_labels(),
    );
    Ok(missed.map(|name| SystemAdvice::NotResolved { platform: machine.platform(), name, address }))
}

/// A name below these suffixes that the daemon at `address` answers, and that programs do not find.
pub(crate) fn find_unresolved_name(
    data_dir: &Path,
    address: SocketAddr,
    suffixes: &[String],
    https_labels: &[String],
) -> Option<String> {
    let system_finds =
        |name: &str| probe::resolve_via_system(name).is_some_and(|addresses| !addresses.is_empty());
    find_unresolved_name_with(data_dir, address, suffixes, https_labels, &system_finds)
}

/// [`find_unresolved_name`] for any resolver.
pub(crate) fn find_unresolved_name_with(
    data_dir: &Path,
    address: SocketAddr,
    suffixes: &[String],
    https_labels: &[String],
    finds: &dyn Fn(&str) -> bool,
) -> Option<String> {
    let hosts = page_hosts_with_address(data_dir, suffixes, https_labels);
    let names = select_probe_names(&HEXLOWER.encode(&random::bytes::<6>()), suffixes, &hosts);
    first_unresolved_name(names, address, &probe::returns_a_record, finds)
}

/// Names of the pages that have an address: first the sites and services below the labels of https.
fn page_hosts_with_address(
    data_dir: &Path,
    suffixes: &[String],
    https_labels: &[String],
) -> Vec<String> {
    let mut hosts = Vec::new();
    if !https_labels.is_empty()
        && let Some(Ok(links)) = call_daemon_at(data_dir, djdns_gateway::calls::ListWebLinks)
    {
        let web = links.into_iter().map(|link| link.name.to_host());
        hosts.extend(web.filter(|host| https_labels.contains(&top_label(host))));
    }
    let status = call_daemon_at(data_dir, calls::ReadStatus).and_then(Result::ok);
    let pages = status.into_iter().flat_map(|status| status.anchors).map(|(name, _)| name);
    for page in
        pages.filter(|page| suffixes.contains(&page.to_host())).take(RESOLVER_CHECK_NAMES_MAX)
    {
        let contents = call_daemon_at(
            data_dir,
            calls::ReadContents { page: page.to_string(), height: None, after: None },
        );
        let Some(Ok((part, _))) = contents else { continue };

        // Private addresses come first, because rebind protection drops only these.
        let mut public = Vec::new();
        for (owner, sets) in &part.entries {
            let Some(set) = sets.iter().find(|set| set.rtype == RecordType::A) else { continue };
            let Ok(name) = owner.at(&page) else { continue };
            match has_private_address(set) {
                true => hosts.push(name.to_host()),
                false => public.push(name.to_host()),
            }
        }
        hosts.append(&mut public);
    }
    hosts
}

fn has_private_address(set: &RecordSet) -> bool {
    let mut addresses = set.rdata.iter().filter_map(|data| <[u8; 4]>::try_from(&data.0[..]).ok());
    addresses.any(|octets| Ipv4Addr::from(octets).is_private())
}

/// The names to ask for: a new name that no cache has, then a host for each of the first suffixes.
///
/// The first name belongs to no page. If the routes are not in effect at all, no name of a club reaches another resolver.
fn select_probe_names(nonce: &str, suffixes: &[String], hosts: &[String]) -> Vec<String> {
    let has_common = suffixes.iter().any(|suffix| suffix == COMMON_SUFFIX);
    let fresh = has_common.then(|| format!("{nonce}.localhost.{COMMON_SUFFIX}"));
    // Resolvers add a search domain to a single label, and refuse other characters.
    let is_host =
        |host: &str| host.bytes().all(|c| c.is_ascii_alphanumeric() || b".-".contains(&c));
    let host_below = |suffix: &String| {
        let ending = format!(".{suffix}");
        hosts.iter().find(|host| host.ends_with(&ending) && is_host(host)).cloned()
    };
    let of_pages = suffixes.iter().filter_map(host_below).take(RESOLVER_CHECK_NAMES_MAX);
    fresh.into_iter().chain(of_pages).collect()
}

/// The first name that the server answers, and the system does not find.
fn first_unresolved_name(
    names: Vec<String>,
    server: SocketAddr,
    answers: &dyn Fn(SocketAddr, &str) -> bool,
    system_finds: &dyn Fn(&str) -> bool,
) -> Option<String> {
    names.into_iter().find(|name| answers(server, name) && !system_finds(name))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    fn names() -> Vec<String> {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let hosts = words("ourclub *.ourclub www.notourclub www.ourclub nas.ourclub a.ct");
        select_probe_names("5a", &words("ct djdns.alt empty ourclub"), &hosts)
    }

    #[test]
    fn each_club_is_checked_by_one_host() {
        assert_eq!(names(), ["5a.localhost.djdns.alt", "a.ct", "www.ourclub"]);
    }

    #[test]
    fn only_names_that_djdns_answers_count() {
        let server = "127.0.0.1:5300".parse().unwrap();
        let finds = |name: &str| name.ends_with(".alt");
        let missed = first_unresolved_name(names(), server, &|_, name| name != "a.ct", &finds);
        assert_eq!(missed.as_deref(), Some("www.ourclub"));
        assert_eq!(first_unresolved_name(names(), server, &|_, _| true, &|_| true), None);
    }

    #[test]
    fn without_routes_no_name_of_a_club_is_sent() {
        let server = "127.0.0.1:5300".parse().unwrap();
        let asked = RefCell::new(Vec::new());
        let finds = |name: &str| {
            asked.borrow_mut().push(name.to_owned());
            false
        };
        assert!(first_unresolved_name(names(), server, &|_, _| true, &finds).is_some());
        assert_eq!(*asked.borrow(), ["5a.localhost.djdns.alt"]);
    }
}
