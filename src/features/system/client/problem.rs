//! Finds what `djdns status` has to say about the machine's nameserver.

use std::path::Path;

use djdns_api::{
    features::system::NameserverProblem,
    problem::{InternalProblem, Problem},
};
use djdns_client::Client;
use djdns_os::{clock, platform::Platform};
use djdns_page::name::Name;

use super::{
    files::FilesystemRoot,
    probe,
    record::{ChangePhase, ChangeRecord},
    service, show,
    systemd::{self, ServiceRecord},
};
use crate::api::{SystemAdvice, SystemStatus};

/// The worst problem that concerns the node of this data directory.
pub(crate) fn find_worst_problem(data_dir: &Path) -> Option<Problem> {
    if Platform::CURRENT != Platform::Linux {
        return service::diagnose_resolution(data_dir);
    }

    let root = FilesystemRoot::new(Path::new("/"));
    let problem = match ServiceRecord::load(&root) {
        Ok(Some(record)) if record.serves_data_dir(data_dir) => {
            diagnose_service(&root, &record, clock::now())?
        }
        Ok(Some(_)) => return None,
        Ok(None) => diagnose_without_service(&root, data_dir)?,
        Err(error) => NameserverProblem::NotApplied { cause: error.to_string() },
    };
    Some(InternalProblem::Nameserver(problem).into())
}

pub(crate) fn is_set_up(data_dir: &Path) -> bool {
    systemd::record_for_data_dir(data_dir).is_some()
}

/// Why programs on this machine do not get the answer of the service for a name.
pub(crate) fn diagnose_name(data_dir: &Path, name: &Name, is_page: bool) -> Option<Problem> {
    let root = FilesystemRoot::new(Path::new("/"));
    let record = systemd::record_for_data_dir(data_dir)?;
    let problem = systemd::find_blocker_for_name(&root, &record, &name.to_host(), is_page)?;
    Some(InternalProblem::Nameserver(problem).into())
}

/// A pause matters less than a failure, and more than a past restart.
fn diagnose_service(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    now: u64,
) -> Option<NameserverProblem> {
    let problem = systemd::find_worst_problem(root, record, now);

    match (problem, record.paused_until) {
        (None | Some(NameserverProblem::Restarted { .. }), Some(until)) if until > now => {
            Some(NameserverProblem::Paused { until })
        }
        (problem, _) => problem,
    }
}

/// Adds the advice for a machine that was pointed to a daemon for good.
pub(super) fn add_advice_without_service(
    client: &Client,
    status: &mut SystemStatus,
    root: &FilesystemRoot,
) {
    show::add_no_response_advice(status, probe::diagnose_no_response);
    status
        .advice
        .extend(systemd::advise_stale_relay_settings(root).iter().map(SystemAdvice::to_text));
    if status.points_to_djdns
        && systemd::is_available(root)
        && systemd::can_convert_to_service(client, &status.addresses)
    {
        status.advice.push(NameserverProblem::Fragile.to_string());
    }
}

/// The problem of a machine that was pointed to a daemon for good.
fn diagnose_without_service(root: &FilesystemRoot, data_dir: &Path) -> Option<NameserverProblem> {
    let held = ChangeRecord::load(root).ok()?.filter(|held| held.phase == ChangePhase::Enabled)?;
    let address = *held.desired.addresses.first().filter(|address| address.ip().is_loopback())?;
    let own = probe::RunningDaemon::at(data_dir).map(|daemon| daemon.greeting.dns);
    let has_systemd = systemd::is_available(root);

    if probe::diagnose_no_response(address).is_some() {
        let program =
            std::env::current_exe().ok().filter(|_| own.is_some() && address.port() == 53);
        return Some(NameserverProblem::Silent {
            address,
            is_cut_off: !held.desired.split,
            has_systemd,
            without_port: program.map(|program| program.display().to_string()),
        });
    }

    // Another account's daemon may be the nameserver.
    (has_systemd && probe::is_listening_on(address, &own?)).then_some(NameserverProblem::Fragile)
}
