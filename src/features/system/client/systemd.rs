//! `djdns system` on Linux with systemd: runs the daemon as a service, and makes it the nameserver only while it answers.
//!
//! The daemon serves the user's own data directory without privileges. A second, privileged service, the [`guard`], changes the
//! machine's files, and [`fallback`] changes them back. This file has the actions.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

pub(crate) mod commands;
mod containers;
pub(crate) mod fallback;
mod guard;
mod household;
mod install;
pub(crate) mod link;
mod lookup;
pub(crate) mod networks;
pub(crate) mod record;
mod relay;
mod reports;
pub(crate) mod setup;
pub(crate) mod status;
mod units;
mod vpn;

pub(super) use containers::advise_stale_relay_settings;
use djdns_api::{error::files::describe_chain, upstream::ResolverRequirements};
use djdns_client::{
    Client, ClientError, QuestionKind, Result, options::SystemOptions, session::SERVICE_DIR,
};
use djdns_os::{clock, platform::Platform, systemd};
use djdns_page::name::Name;
pub(super) use household::is_service_behind_other_server;
pub(super) use install::has_installed_files;
pub(super) use lookup::find_blocker_for_name;
use record::DaemonUnitKind;
pub(super) use record::ServiceRecord;
pub(crate) use relay::is_responding as relay_answers;
pub(super) use status::{add_service_status, find_worst_problem};
pub(super) use vpn::repair_stale_resolv_conf;

use super::{
    NameserverOptions, SystemChange, SystemPlan, apply,
    detect::{OriginalFiles, ResolvConfManager, detect_resolver_setup, parse_nameservers},
    engines,
    files::FilesystemRoot,
    firefox, make_command_runner,
    plan::{DesiredSetup, SetupPlan},
    probe,
    record::{ChangePhase, ChangeRecord, RECORD_FILE},
    resolved,
    service::{
        apply::{remove_file, wait_until},
        is_routable, path_to_argument, program_to_install,
    },
    writer,
};
use crate::{
    api::{PauseEndTrigger, RollbackOutcome, SystemAdvice, SystemError},
    client::{filesystem_root, writable_root},
    daemon::{SuffixList, is_valid_suffix},
    limits::SERVICE_SETTLE_TIMEOUT,
};

/// Whether this machine can have the service. The directory of a test cannot.
pub(super) fn is_available(root: &FilesystemRoot) -> bool {
    root.is_real_machine() && systemd::is_running()
}

/// Whether the service can replace the server of a set-up without the service. That may be another machine or a container.
pub(super) fn can_convert_to_service(client: &Client, addresses: &[SocketAddr]) -> bool {
    let own =
        probe::callers_data_dir(client).map_or(Vec::new(), |dir| probe::daemon_dns_addresses(&dir));
    let known = [own, probe::daemon_dns_addresses(SERVICE_DIR.as_ref())].concat();

    addresses.iter().all(|address| {
        probe::is_listening_on(*address, &known)
            || address.ip().is_loopback() && probe::diagnose_no_response(*address).is_some()
    })
}

/// The present record, and the record that a command asks for.
fn current_and_desired_records(
    client: &Client,
    root: &FilesystemRoot,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<(Option<ServiceRecord>, ServiceRecord)> {
    let previous = ServiceRecord::load(root)?;
    let (data_dir, daemon) = setup::choose_daemon(client, root, previous.as_ref())?;

    let is_default = !nameserver.split && nameserver.domains.is_empty();
    let held = ChangeRecord::load(root)?;
    let found = detect_resolver_setup(root, &OriginalFiles::new(root, held.as_ref()))?;
    let is_automatic = !nameserver.split
        && !nameserver.all
        && previous.as_ref().map_or(held.is_none(), |previous| previous.is_automatic);
    // A VPN's file hides the manager for a while.
    let is_hidden = parse_nameservers(&found.text)
        .first()
        .is_some_and(|server| writer::is_vpn_server(root, server));
    let by_link = link::is_supported(root, &found, is_hidden && !options.force);

    let (was_split, previous_domains) = match (&previous, held) {
        (Some(previous), _) => (previous.split, previous.domains.clone()),
        // A set-up without the service is converted.
        (None, Some(held)) => (held.desired.split, held.desired.domains),
        (None, None) => (false, Vec::new()),
    };
    let split = nameserver.split || was_split;
    let mut domains = if is_default { previous_domains } else { nameserver.domain_strings()? };
    if let Some(domain) = domains.iter().find(|domain| !is_valid_suffix(domain)) {
        return Err(ClientError::invalid(format!("`{domain}` cannot be routed")));
    }
    if nameserver.domains.is_empty() {
        // The administrator's command allows the public domains that have pages now. All other domains follow the pages.
        let served = probe::list_service_domains(data_dir.as_ref());
        for domain in served.into_iter().filter(|domain| is_valid_suffix(domain)) {
            if !is_routable(&domain, &domains) {
                domains.push(domain);
            }
        }
    }

    let search = match nameserver.search.clone() {
        Some(names) => search_domains(names, &domains)?,
        None => previous.as_ref().map_or(Vec::new(), |previous| previous.search.clone()),
    };

    let record = ServiceRecord {
        version: 1,
        is_complete: true,
        program: path_to_argument(&program_to_install(options)?)?,
        data_dir,
        daemon,
        address: previous.as_ref().and_then(|previous| previous.address),
        split: if is_automatic { by_link } else { split && !nameserver.all },
        is_automatic,
        by_link,
        keeps_tls: found.encrypted
            && !options.force
            && previous.as_ref().is_none_or(|previous| previous.keeps_tls),
        lasting_server: vpn::find_permanent_tunnel_server(root, previous.as_ref(), options.force),
        domains,
        search,
        fallback: nameserver.fallback.or(previous.as_ref().and_then(|previous| previous.fallback)),
        paused_until: None,
        reported_networks: previous
            .as_ref()
            .map_or(Vec::new(), |record| record.reported_networks.clone()),
        found_networks: Vec::new(),
    };
    Ok((previous, record))
}

/// The domains of `--search`, each once. `allowed` has the public domains that pages may replace.
fn search_domains(names: Vec<Name>, allowed: &[String]) -> Result<Vec<String>> {
    let mut search = Vec::new();
    for name in names {
        let domain = name.to_host();
        if !is_valid_suffix(&domain) || !is_routable(&domain, allowed) {
            return Err(ClientError::invalid(SystemError::SearchOutsidePages { domain }));
        }
        if !search.contains(&domain) {
            search.push(domain);
        }
    }
    Ok(search)
}

/// The machine's settings as far as they are known before the service runs.
fn expected_setup(root: &FilesystemRoot, record: &ServiceRecord) -> DesiredSetup {
    if let Some((list, _)) = reports::read_heartbeat(root) {
        return record.desired_setup(&list);
    }

    let mut suffixes = probe::list_service_domains(record.data_dir.as_ref());
    suffixes.retain(|suffix| is_valid_suffix(suffix));

    let address = household::expected_address(root, record);
    let with_relay = engines::is_any_installed(root);
    record.desired_setup(&SuffixList {
        address,
        suffixes,
        needs: ResolverRequirements::default(),
        with_relay,
    })
}

/// Refuses what would fail, or would give up protection, before anything is changed.
fn check_preconditions(
    root: &FilesystemRoot,
    previous: Option<&ServiceRecord>,
    record: &ServiceRecord,
    force: bool,
) -> Result<()> {
    let desired = expected_setup(root, record);
    if household::is_behind_other_server(root, desired.addresses[0]) {
        return Ok(());
    }
    if vpn::active_vpn_server(root, record)?.is_none() {
        apply::plan_enable(root, &desired)?;
    }
    if force {
        return Ok(());
    }
    check_no_edits(root)?;

    let held = ChangeRecord::load(root)?;
    let found = detect_resolver_setup(root, &OriginalFiles::new(root, held.as_ref()))?;
    let has_tls =
        (found.manager == ResolvConfManager::Resolved || found.resolved_beside) && found.encrypted;
    let keeps_tls = |split: bool| split && (record.by_link || resolved::supports_delegates(&found));

    let was_split = previous.map(|previous| previous.split).or(held.map(|held| held.desired.split));
    let loses_tls = has_tls && was_split.is_none_or(keeps_tls) && !keeps_tls(record.split);
    if loses_tls && !setup::read_upstream_protection(&record.daemon).is_encrypted {
        return Err(SystemError::WouldLoseTls.into());
    }
    Ok(())
}

/// Fails if a person has edited a changed file. A file that a program has replaced is no edit.
fn check_no_edits(root: &FilesystemRoot) -> Result<()> {
    if apply::next_resume_action(root, clock::now())? == apply::ResumeAction::Nothing
        && apply::find_foreign_nameserver(root)?.is_none()
    {
        apply::plan_disable(root, false)?;
    }
    Ok(())
}

pub(super) fn enable(
    client: &Client,
    root: &FilesystemRoot,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (previous, mut record) = current_and_desired_records(client, root, nameserver, options)?;
    let mut previous = previous.filter(|previous| previous.is_complete);
    check_preconditions(root, previous.as_ref(), &record, options.force)?;

    vpn::reclaim_from_dead_vpn(root)?;
    // With this command the user says that an unknown writer is no VPN.
    if apply::find_foreign_nameserver(root)?
        .is_some_and(|server| options.force || !writer::is_vpn_server(root, &server))
    {
        install::stop_guard(root).map_err(to_client_error)?;
        apply::adopt_resolv_conf(root, true)?;
        vpn::regenerate_fallback_script(root)?;
        fallback::run_script(root)?;
    }

    let is_unchanged = previous.as_ref() == Some(&record);
    if let Some(previous) =
        previous.as_mut().filter(|previous| previous.fallback != record.fallback)
    {
        // This choice matters most when the daemon cannot start, so a failure must not undo it.
        previous.fallback = record.fallback;
        previous.save(root)?;
    }

    let edits =
        ChangeRecord::load(root)?.map_or(Ok(Vec::new()), |held| held.diff_edited_files(root))?;
    let running = reports::suffix_list_if_responding(root).filter(|_| {
        previous.is_some()
            && edits.is_empty()
            && root.exists(units::GUARD_DIR)
            && !containers::is_relay_missing(root)
            && install::is_installed(root, &record, record.program.as_ref())
    });
    let was_applied = running
        .as_ref()
        .is_some_and(|list| guard::is_applied(root, &record.desired_setup(list)).unwrap_or(false));

    let list = match running {
        Some(list) => list,
        None => install(client, root, previous.as_ref(), &record)?,
    };
    let is_behind = household::is_behind_other_server(root, list.address);
    if !is_behind {
        ask_about_fallback(client, &mut record, &list)?;
    }
    record.address.get_or_insert(list.address);

    // A container gets the new nameservers at its next start, so this warning still comes in time.
    let is_listed = !is_behind && networks::would_list_relay(root, &record.desired_setup(&list));
    record.reported_networks = networks::find_blocked_networks(root, is_listed, previous.as_ref());
    for cut_off in networks::group_by_engine(root, &record.reported_networks, is_listed) {
        client.warn(SystemAdvice::NetworksCutOff(cut_off));
    }

    let already = was_applied && is_unchanged;
    if previous.as_ref() != Some(&record) {
        record.save(root)?;
    }
    install::await_guard(root, &record, &list).map_err(to_client_error)?;

    if is_behind {
        report_service(client, &record);
        let change = household::report_other_server(client, root, &record, &list, is_unchanged);
        containers::report_container_dns(client, root, false);
        if !record.search.is_empty() {
            client.warn(SystemAdvice::SearchBehindOtherServer { domains: record.search.clone() });
        }
        return Ok(change);
    }

    let desired = record.desired_setup(&list);
    if !already {
        report_enabled(client, root, &record, &desired, &list);
    }
    household::report_other_server(client, root, &record, &list, already);
    if !vpn::is_vpn_queried_first(root, &record) {
        containers::report_container_dns(client, root, previous.is_none());
    }
    if let Some(problem) = lookup::diagnose_vpn_takeover(root, &record) {
        client.warn(problem.message());
        return Ok(SystemChange::Enabled { addresses: Vec::new(), domains: Vec::new(), already });
    }
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already })
}

/// Installs or updates the service, and starts it. A failure is undone.
fn install(
    client: &Client,
    root: &FilesystemRoot,
    previous: Option<&ServiceRecord>,
    record: &ServiceRecord,
) -> Result<SuffixList> {
    // A set-up without the service, which is converted.
    let converted = ChangeRecord::load(root)?
        .filter(|held| previous.is_none() && held.phase != ChangePhase::Paused);
    let is_new = previous.is_none() && !root.exists(RECORD_FILE);

    let attempt = || {
        let begun = ServiceRecord { is_complete: previous.is_some(), ..record.clone() };
        vpn::regenerate_fallback_script(root)?;
        install::write_files(root, &begun, record.program.as_ref())?;
        if previous.is_none() {
            install::create_data_dir(record)?;
        }
        if let Some(held) = &converted {
            // The machine depends on the daemon that is about to stop.
            let may_fall_back =
                record.split || !setup::read_upstream_protection(&record.daemon).is_any_enabled();
            fallback::prepare_script(root, held, record.fallback.unwrap_or(may_fall_back))?;
            commands::systemctl(&["start", units::GUARD_UNIT])?;
        }

        containers::start_relay();
        let list = install::start_daemon(client, root, record)?;
        // A machine that is offline can still be updated.
        let is_checked = is_new && !household::is_behind_other_server(root, list.address);
        if is_checked {
            probe::check_djdns_resolves(&record.desired_setup(&list))?;
        }

        install::stop_guard(root)?;
        discard_edits(client, root)?;
        install::start_guard(root, record, &list)?;
        if is_checked
            && !vpn::is_vpn_queried_first(root, record)
            && let Err(cause) = probe::check_system_resolver(&record.desired_setup(&list))
        {
            anyhow::bail!("programs on this machine got no response through djdns ({cause})");
        }

        remove_file(&root.real_path(install::PREVIOUS_PROGRAM))?;
        anyhow::Ok(list)
    };

    attempt().map_err(|error| {
        let cause = describe_chain(&*error);
        let roll_back = match previous {
            Some(previous) => roll_back_update(client, root, previous),
            None => remove_new_service(client, root, record, converted.as_ref()),
        };
        let roll_back =
            roll_back.unwrap_or_else(|error| RollbackOutcome::Failed(describe_chain(&*error)));
        SystemError::EnableFailed { platform: Platform::Linux, cause, roll_back }.into()
    })
}

/// The guard overwrites no edits. Here the user has allowed that, or a DHCP client has made them.
fn discard_edits(client: &Client, root: &FilesystemRoot) -> Result<()> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(()) };
    if held.diff_edited_files(root)?.is_empty()
        || apply::next_resume_action(root, clock::now())? != apply::ResumeAction::Nothing
        || apply::find_foreign_nameserver(root)?.is_some()
    {
        return Ok(());
    }
    apply::enable(root, &held.desired, true, &mut make_command_runner(client, root)).map(drop)
}

/// Undoes a failed first installation. `converted` is the set-up that the machine had.
fn remove_new_service(
    client: &Client,
    root: &FilesystemRoot,
    failed: &ServiceRecord,
    converted: Option<&ChangeRecord>,
) -> anyhow::Result<RollbackOutcome> {
    install::stop_guard(root)?;
    fallback::run_script(root)?;
    install::remove_service(root, Some(failed))?;

    let has_daemon = install::start_user_daemon(failed);
    if let Some(held) = converted
        .filter(|_| has_daemon || setup::read_upstream_protection(&failed.daemon).is_any_enabled())
    {
        apply::enable(root, &held.desired, false, &mut make_command_runner(client, root))?;
    }
    Ok(if has_daemon { RollbackOutcome::Removed } else { RollbackOutcome::DaemonStopped })
}

/// Undoes a failed update or restart.
fn roll_back_update(
    client: &Client,
    root: &FilesystemRoot,
    previous: &ServiceRecord,
) -> anyhow::Result<RollbackOutcome> {
    let kept = root.real_path(install::PREVIOUS_PROGRAM);
    let is_replaced = kept.exists();
    if is_replaced {
        std::fs::rename(kept, root.real_path(units::PROGRAM_PATH))?;
    }
    if root.exists(units::PROGRAM_PATH) {
        install::write_files(root, previous, &root.real_path(units::PROGRAM_PATH))?;
    }

    commands::systemctl(&[if is_replaced { "restart" } else { "start" }, units::GUARD_UNIT])?;
    let runs = !is_replaced && reports::suffix_list_if_responding(root).is_some()
        || install::start_daemon(client, root, previous).is_ok();
    Ok(if runs { RollbackOutcome::RunsAsBefore } else { RollbackOutcome::StillDown })
}

/// Asks once whether the fallback may give up the protection that the user has configured.
fn ask_about_fallback(
    client: &Client,
    record: &mut ServiceRecord,
    list: &SuffixList,
) -> Result<()> {
    if record.fallback.is_none()
        && !record.may_fall_back(list)
        && client.may_ask(QuestionKind::Dialogue)
    {
        record.fallback = Some(client.ui().confirm(&SystemAdvice::FallbackQuestion.to_text())?);
    }
    Ok(())
}

fn report_service(client: &Client, record: &ServiceRecord) {
    client.show_note(format!(
        "{} starts at boot, with the pages in {}",
        record.unit_name(),
        record.data_dir
    ));
    if let DaemonUnitKind::Own { options, .. } = &record.daemon
        && !options.is_empty()
    {
        client.show_note(format!("it has the daemon's options: {}", options.join(" ")));
    }
}

fn report_enabled(
    client: &Client,
    root: &FilesystemRoot,
    record: &ServiceRecord,
    desired: &DesiredSetup,
    list: &SuffixList,
) {
    report_service(client, record);

    let account = match &record.daemon {
        DaemonUnitKind::Own { user, .. } => format!("the account {}", setup::account_name(*user)),
        DaemonUnitKind::Existing { unit } => format!("every account that may control {unit}"),
    };
    client.show_hint(SystemAdvice::WhoDecides {
        account,
        is_limited: record.split && !record.is_automatic,
    });
    if record.is_automatic && desired.split {
        client.show_hint(SystemAdvice::WidensWithSettings);
    }

    for advice in status::search_domain_advice(record, desired) {
        client.show_hint(advice);
    }

    // There is no plan while a VPN's file hides the manager.
    if let Ok((_, plan)) = apply::plan_enable(root, desired) {
        plan.notes.iter().for_each(|note| client.show_hint(note));
    }
    if !record.may_fall_back(list) {
        client.show_hint(SystemAdvice::NoFallback);
    }
}

pub(super) fn plan_enable(
    client: &Client,
    root: &FilesystemRoot,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (previous, record) = current_and_desired_records(client, root, nameserver, options)?;
    let desired = expected_setup(root, &record);
    let (manager, mut plan) = if household::is_behind_other_server(root, desired.addresses[0]) {
        let mut plan = SetupPlan::default();
        plan.add_note(SystemAdvice::BehindOtherServer);
        (String::new(), plan)
    } else {
        let (held, plan) = apply::plan_enable(root, &desired)?;
        (held.manager, plan)
    };
    let obstacle = check_preconditions(root, previous.as_ref(), &record, options.force)
        .err()
        .map(|error| error.to_string());

    let is_listed = !manager.is_empty() && networks::would_list_relay(root, &desired);
    let found = networks::find_blocked_networks(root, is_listed, previous.as_ref());
    for cut_off in networks::group_by_engine(root, &found, is_listed) {
        plan.add_note(SystemAdvice::NetworksCutOff(cut_off));
    }
    plan.files.extend(firefox::plan_enable(root, &expected_setup(root, &record).domains));

    let mut steps = Vec::new();
    if !install::is_installed(root, &record, record.program.as_ref()) {
        plan.files.splice(0..0, units::unit_files(&record));
        steps.push(format!("copy this program to {}", units::PROGRAM_PATH));
        steps.push(format!("restart the daemon of {} as {}", record.data_dir, record.unit_name()));
        steps.push(format!("start {}, which changes the nameserver's files", units::GUARD_UNIT));
    }
    if containers::is_relay_missing(root) {
        steps.push(format!(
            "start {}, which adds the link {}",
            units::RELAY_UNIT,
            relay::HOST_VETH_NAME
        ));
    }
    if desired.by_link {
        steps.push(format!("route {} to the link {}", desired.domains.join(", "), link::LINK_NAME));
    }
    Ok(SystemPlan { obstacle, steps, ..SystemPlan::from_plan(root, &manager, &plan) })
}

/// Gives the service a copy of `program`, and restarts it. All choices stay, and so does a pause.
pub(super) fn update_program(
    client: &Client,
    root: &FilesystemRoot,
    program: &Path,
) -> Result<bool> {
    let Some(previous) = load_completed_record(root)? else { return Ok(false) };
    let lasting_server = vpn::find_permanent_tunnel_server(root, Some(&previous), false);
    let record =
        ServiceRecord { program: path_to_argument(program)?, lasting_server, ..previous.clone() };

    install(client, root, Some(&previous), &record)?;

    let found_networks = networks::find_blocked_networks(
        root,
        networks::resolv_conf_lists_relay(root),
        Some(&previous),
    );
    if found_networks != record.found_networks {
        ServiceRecord { found_networks, ..record }.save(root)?;
    }
    Ok(true)
}

/// Restores the previous nameservers, and removes the service. With `starts_daemon`, the user's own daemon runs again.
pub(super) fn disable(
    client: &Client,
    root: &FilesystemRoot,
    force: bool,
    starts_daemon: bool,
) -> Result<()> {
    let record = record_to_undo(root, force)?;
    let had_relay = relay::is_running(root);
    let leftover =
        record.as_ref().and_then(|record| household::find_leftover_settings(root, record));

    let remove = || {
        // A full disk or a damaged record must not prevent the removal. The earlier script then runs.
        let _ =
            vpn::regenerate_fallback_script(root).inspect_err(|error| tracing::debug!("{error}"));
        install::stop_guard(root)?;
        if vpn::undo_setup(root, record.as_ref())? {
            client.show_hint(SystemAdvice::RestoredAfterVpn);
        }
        install::remove_service(root, record.as_ref())
    };
    remove().map_err(|error| SystemError::DisableFailed {
        platform: Platform::Linux,
        cause: describe_chain(&*error),
    })?;

    if let Some(problem) = lookup::diagnose_lost_nameservers(root) {
        client.warn(problem.message());
    }
    if let Some(problem) = leftover {
        client.warn(problem.message());
    }
    containers::report_removal(client, root, had_relay);

    let is_own = |record: &&ServiceRecord| matches!(record.daemon, DaemonUnitKind::Own { .. });
    if let Some(record) = record.as_ref().filter(is_own) {
        client.show_note(SystemAdvice::ServiceRemoved(Platform::Linux));
        if starts_daemon && !install::start_user_daemon(record) {
            client.show_hint(SystemAdvice::DaemonStopped);
        }
    }
    Ok(())
}

/// The service's record, unless an edited file or a damaged record needs `force`.
fn record_to_undo(root: &FilesystemRoot, force: bool) -> Result<Option<ServiceRecord>> {
    if force {
        return Ok(ServiceRecord::load(root).unwrap_or_default());
    }
    check_no_edits(root)?;
    ServiceRecord::load(root)
}

/// Adds the removal of the service to a plan.
pub(super) fn plan_disable(
    root: &FilesystemRoot,
    force: bool,
    plan: &mut SystemPlan,
) -> Result<()> {
    let record = record_to_undo(root, force)?;
    let paths = install::installed_paths(root, record.as_ref());

    plan.files.extend(paths.into_iter().map(|path| (path.into(), None)));
    plan.steps.push("stop the service".to_owned());
    Ok(())
}

/// Restores the previous nameservers until a time. The daemon keeps running.
pub(super) fn pause(
    root: &FilesystemRoot,
    record: ServiceRecord,
    until: u64,
) -> Result<SystemChange> {
    // A failure here must not prevent the pause.
    let _ = vpn::reclaim_from_dead_vpn(root).inspect_err(|error| tracing::warn!("{error}"));

    if (ServiceRecord { paused_until: Some(until), ..record }).save(root).is_err() {
        // This command is the rescue, so it has to work on a full disk.
        install::stop_guard(root).map_err(to_client_error)?;
        fallback::run_script(root)?;
        return Ok(SystemChange::Paused { until, ending: PauseEndTrigger::Unsaved.describe() });
    }

    // Only one process changes the files.
    let is_restored =
        || Ok(!fallback::is_prepared(root) || apply::find_foreign_nameserver(root)?.is_some());
    if !root.exists(units::GUARD_DIR)
        || !wait_until(SERVICE_SETTLE_TIMEOUT, is_restored).map_err(to_client_error)?
    {
        fallback::run_script(root)?;
    }
    Ok(SystemChange::Paused { until, ending: PauseEndTrigger::Service.describe() })
}

/// Ends a pause if `early` is set. The guard does everything else that `resume` does without the service.
pub(super) fn resume(
    root: &FilesystemRoot,
    record: ServiceRecord,
    early: bool,
) -> Result<SystemChange> {
    if !early || !record.is_paused(clock::now()) {
        return Ok(SystemChange::NothingDue);
    }
    let record = ServiceRecord { paused_until: None, ..record };
    record.save(root)?;

    let Some(list) = reports::suffix_list_if_responding(root) else {
        return Err(SystemError::ServiceStopped.into());
    };
    install::await_guard(root, &record, &list).map_err(to_client_error)?;

    let desired = record.desired_setup(&list);
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already: false })
}

/// The domains that the service's daemon may answer from its pages.
pub(super) fn page_domains(root: &FilesystemRoot) -> Result<Vec<String>> {
    Ok(ServiceRecord::load(root)?
        .map_or(Vec::new(), |record| expected_setup(root, &record).domains))
}

pub(super) fn load_completed_record(root: &FilesystemRoot) -> Result<Option<ServiceRecord>> {
    Ok(ServiceRecord::load(root)?.filter(|record| record.is_complete))
}

pub(super) fn record_for_data_dir(data_dir: &Path) -> Option<ServiceRecord> {
    let root = FilesystemRoot::new(Path::new("/"));
    let record = is_available(&root).then(|| ServiceRecord::load(&root).ok()?).flatten();
    record.filter(|record| record.serves_data_dir(data_dir))
}

/// Whether the service is set up for this data directory.
pub(super) fn serves_data_dir(data_dir: &Path) -> bool {
    record_for_data_dir(data_dir).is_some_and(|record| record.is_complete)
}

/// Whether the unit that djdns has written runs the daemon of this data directory.
pub(super) fn unit_runs_data_dir(data_dir: &Path) -> bool {
    record_for_data_dir(data_dir)
        .is_some_and(|record| matches!(record.daemon, DaemonUnitKind::Own { .. }))
}

/// The data directory for which the service's daemon has to wait, because it is missing.
pub(crate) fn missing_data_dir() -> Option<PathBuf> {
    let record = ServiceRecord::load(&FilesystemRoot::new(Path::new("/"))).ok()??;
    let data_dir = PathBuf::from(record.data_dir);
    (matches!(record.daemon, DaemonUnitKind::Own { .. }) && djdns_datadir::is_new(&data_dir))
        .then_some(data_dir)
}

/// Where the service's daemon answered at its first start.
pub(crate) fn initial_dns_address() -> Option<SocketAddr> {
    ServiceRecord::load(&FilesystemRoot::new(Path::new("/"))).ok()??.address
}

/// Runs the guard until it is killed.
pub(crate) fn run_guard(options: &SystemOptions) -> Result<()> {
    guard::run_guard_loop(&writable_root(options)?)
}

/// Runs the containers' relay until it is killed.
pub(crate) fn run_relay(options: &SystemOptions) -> Result<()> {
    let root = filesystem_root(options);
    if !root.is_real_machine() || ServiceRecord::load(&root)?.is_none() {
        return Err(ClientError::refused(
            "the relay has nothing to do, because the service is not set up",
        ));
    }
    relay::run().map_err(to_client_error)
}

fn to_client_error(error: anyhow::Error) -> ClientError {
    ClientError::refused(describe_chain(&*error))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
