//! `djdns system` on Linux with systemd: runs the daemon as a service, and makes it the nameserver only while it answers.
//!
//! The daemon serves the user's own data directory without privileges. A second, privileged service, the [`guard`], changes the
//! machine's files, and [`fallback`] changes them back. This file has the actions.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

mod commands;
mod containers;
mod fallback;
mod guard;
mod household;
mod install;
mod link;
mod lookup;
mod networks;
mod record;
mod relay;
mod reports;
mod setup;
mod status;
mod units;
mod vpn;

pub(super) use containers::leftover_lines;
pub(super) use household::is_service_behind;
pub(super) use install::has_traces;
pub(super) use lookup::obstacle_for;
use record::Daemon;
pub(super) use record::ServiceRecord;
pub(crate) use relay::answers as relay_answers;
pub(super) use status::{add_service, problem};
pub(super) use vpn::repair;

use super::{
    NameserverOptions, ServiceChoices, SystemChange, SystemOptions, SystemPlan, apply,
    detect::{Governor, Sight, detect, nameservers},
    engines,
    files::Root,
    firefox,
    plan::{DesiredSetup, Plan},
    probe,
    record::{Phase, RECORD, Record},
    resolved, runner,
    service::{
        apply::{remove_file, wait_until},
        is_routable, path_text, program,
    },
    writer,
};
use crate::{
    api::upstream::ResolverRequirements,
    client::{Client, ClientError, QuestionKind, Result, session::SERVICE_DIR},
    clock,
    features::system::{
        api::{Advice, PauseEnd, RollBack, SystemError},
        daemon::{SuffixList, is_suffix},
        limits::SERVICE_SETTLE_TIMEOUT,
    },
    node,
    os::{platform::Platform, systemd},
    page::name::Name,
};

/// Whether this machine can have the service. The directory of a test cannot.
pub(super) fn is_available(root: &Root) -> bool {
    root.is_real() && systemd::is_running()
}

/// Whether the service can replace the server of a set-up without the service. That may be another machine or a container.
pub(super) fn can_convert(client: &Client, addresses: &[SocketAddr]) -> bool {
    let dns = |dir: &Path| probe::status_at(dir).map_or(Vec::new(), |status| status.dns);
    let own = probe::callers_data_dir(client).map_or(Vec::new(), |dir| dns(&dir));
    let known = [own, dns(SERVICE_DIR.as_ref())].concat();

    addresses.iter().all(|address| {
        probe::is_among(*address, &known)
            || address.ip().is_loopback() && probe::silence(*address).is_some()
    })
}

/// The present record, and the record that a command asks for.
fn records(
    client: &Client,
    root: &Root,
    nameserver: &NameserverOptions,
    choices: ServiceChoices,
    options: &SystemOptions,
) -> Result<(Option<ServiceRecord>, ServiceRecord)> {
    let previous = ServiceRecord::load(root)?;
    let (data_dir, daemon) = setup::choose(client, root, previous.as_ref())?;

    let is_default = !nameserver.split && nameserver.domains.is_empty();
    let held = Record::load(root)?;
    let found = detect(root, &Sight::new(root, held.as_ref()))?;
    let is_automatic = !nameserver.split
        && !choices.all
        && previous.as_ref().map_or(held.is_none(), |previous| previous.is_automatic);
    // A VPN's file hides the manager for a while.
    let is_hidden = nameservers(&found.text).first().is_some_and(|server| writer::is_of_vpn(root, server));
    let by_link = link::is_possible(root, &found, is_hidden && !options.force);

    let (split, mut domains) = match (&previous, held) {
        (Some(previous), _) if is_default => (previous.split, previous.domains.clone()),
        // A set-up without the service is converted.
        (None, Some(held)) if is_default => (held.desired.split, held.desired.domains),
        _ => (nameserver.split, nameserver.domain_texts()?),
    };
    if let Some(domain) = domains.iter().find(|domain| !is_suffix(domain)) {
        return Err(ClientError::invalid(format!("`{domain}` cannot be routed")));
    }
    if nameserver.domains.is_empty() {
        // The administrator's command allows the public domains that have pages now. All other domains follow the pages.
        let served = probe::daemon_at(data_dir.as_ref()).map_or(Vec::new(), |(_, served)| served);
        for domain in served.into_iter().filter(|domain| is_suffix(domain)) {
            if !is_routable(&domain, &domains) {
                domains.push(domain);
            }
        }
    }

    let search = match choices.search {
        Some(names) => search_domains(names, &domains)?,
        None => previous.as_ref().map_or(Vec::new(), |previous| previous.search.clone()),
    };

    let record = ServiceRecord {
        version: 1,
        is_complete: true,
        program: path_text(&program(options)?)?,
        data_dir,
        daemon,
        address: previous.as_ref().and_then(|previous| previous.address),
        split: if is_automatic { by_link } else { split && !choices.all },
        is_automatic,
        by_link,
        keeps_tls: found.encrypted
            && !options.force
            && previous.as_ref().is_none_or(|previous| previous.keeps_tls),
        lasting_server: vpn::lasting_server(root, previous.as_ref(), options.force),
        domains,
        search,
        fallback: choices.fallback.or(previous.as_ref().and_then(|previous| previous.fallback)),
        paused_until: None,
        reported_networks: previous.as_ref().map_or(Vec::new(), |record| record.reported_networks.clone()),
        found_networks: Vec::new(),
    };
    Ok((previous, record))
}

/// The domains of `--search`, each once. `allowed` has the public domains that pages may replace.
fn search_domains(names: Vec<Name>, allowed: &[String]) -> Result<Vec<String>> {
    let mut search = Vec::new();
    for name in names {
        let domain = name.to_host();
        if !is_suffix(&domain) || !is_routable(&domain, allowed) {
            return Err(ClientError::invalid(SystemError::SearchOutsidePages { domain }));
        }
        if !search.contains(&domain) {
            search.push(domain);
        }
    }
    Ok(search)
}

/// The machine's settings as far as they are known before the service runs.
fn expected(root: &Root, record: &ServiceRecord) -> DesiredSetup {
    if let Some((list, _)) = reports::heartbeat(root) {
        return record.desired(&list);
    }

    let served = probe::daemon_at(record.data_dir.as_ref()).map(|(_, served)| served);
    let mut suffixes = served.unwrap_or_default();
    suffixes.retain(|suffix| is_suffix(suffix));

    let address = household::expected_address(root, record);
    let with_relay = engines::is_any_installed(root);
    record.desired(&SuffixList { address, suffixes, needs: ResolverRequirements::default(), with_relay })
}

/// Refuses what would fail, or would give up protection, before anything is changed.
fn check(
    root: &Root,
    previous: Option<&ServiceRecord>,
    record: &ServiceRecord,
    force: bool,
) -> Result<()> {
    let desired = expected(root, record);
    if household::is_behind(root, desired.addresses[0]) {
        return Ok(());
    }
    if vpn::holder(root, record)?.is_none() {
        apply::planned(root, &desired)?;
    }
    if force {
        return Ok(());
    }
    refuse_edits(root)?;

    let held = Record::load(root)?;
    let found = detect(root, &Sight::new(root, held.as_ref()))?;
    let has_tls = (found.manager == Governor::Resolved || found.resolved_beside) && found.encrypted;
    let keeps_tls = |split: bool| split && (record.by_link || resolved::has_delegates(&found));

    let was_split = previous.map(|previous| previous.split).or(held.map(|held| held.desired.split));
    let loses_tls = has_tls && was_split.is_none_or(keeps_tls) && !keeps_tls(record.split);
    if loses_tls && !setup::protection(&record.daemon).is_encrypted {
        return Err(SystemError::WouldLoseTls.into());
    }
    Ok(())
}

/// Fails if a person has edited a changed file. A file that a program has replaced is no edit.
fn refuse_edits(root: &Root) -> Result<()> {
    if apply::due(root, clock::now())? == apply::Due::Nothing
        && apply::other_writer(root)?.is_none()
    {
        apply::undone(root, false)?;
    }
    Ok(())
}

pub(super) fn enable(
    client: &Client,
    root: &Root,
    nameserver: &NameserverOptions,
    choices: ServiceChoices,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (previous, mut record) = records(client, root, nameserver, choices, options)?;
    let mut previous = previous.filter(|previous| previous.is_complete);
    check(root, previous.as_ref(), &record, options.force)?;

    vpn::reclaim_if_dead(root)?;
    // With this command the user says that an unknown writer is no VPN.
    if apply::other_writer(root)?.is_some_and(|server| options.force || !writer::is_of_vpn(root, &server)) {
        install::stop_guard(root).map_err(refused)?;
        apply::adopt(root, true)?;
        vpn::renew_fallback(root)?;
        fallback::run(root)?;
    }

    let is_unchanged = previous.as_ref() == Some(&record);
    if let Some(previous) =
        previous.as_mut().filter(|previous| previous.fallback != record.fallback)
    {
        // This choice matters most when the daemon cannot start, so a failure must not undo it.
        previous.fallback = record.fallback;
        previous.save(root)?;
    }

    let edits = Record::load(root)?.map_or(Ok(Vec::new()), |held| held.edits(root))?;
    let running = reports::answering(root).filter(|_| {
        previous.is_some()
            && edits.is_empty()
            && root.has(units::GUARD_DIR)
            && !containers::lacks_relay(root)
            && install::is_installed(root, &record, record.program.as_ref())
    });
    let was_applied = running
        .as_ref()
        .is_some_and(|list| guard::is_applied(root, &record.desired(list)).unwrap_or(false));

    let list = match running {
        Some(list) => list,
        None => install(client, root, previous.as_ref(), &record)?,
    };
    let is_behind = household::is_behind(root, list.address);
    if !is_behind {
        ask_about_fallback(client, &mut record, &list)?;
    }
    record.address.get_or_insert(list.address);

    // A container gets the new nameservers at its next start, so this warning still comes in time.
    let is_listed = !is_behind && networks::would_list_relay(root, &record.desired(&list));
    record.reported_networks = networks::find(root, is_listed, previous.as_ref());
    for cut_off in networks::by_engine(root, &record.reported_networks, is_listed) {
        client.warn(Advice::NetworksCutOff(cut_off));
    }

    let already = was_applied && is_unchanged;
    if previous.as_ref() != Some(&record) {
        record.save(root)?;
    }
    install::await_guard(root, &record, &list).map_err(refused)?;

    if is_behind {
        report_service(client, &record);
        let change = household::report(client, root, &record, &list, is_unchanged);
        containers::report(client, root, false);
        if !record.search.is_empty() {
            client.warn(Advice::SearchBehindOtherServer { domains: record.search.clone() });
        }
        return Ok(change);
    }

    let desired = record.desired(&list);
    if !already {
        report(client, root, &record, &desired, &list);
    }
    household::report(client, root, &record, &list, already);
    if !vpn::is_in_front(root, &record) {
        containers::report(client, root, previous.is_none());
    }
    if let Some(problem) = lookup::taken_by_vpn(root, &record) {
        client.warn(problem);
        return Ok(SystemChange::Enabled { addresses: Vec::new(), domains: Vec::new(), already });
    }
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already })
}

/// Installs or updates the service, and starts it. A failure is undone.
fn install(
    client: &Client,
    root: &Root,
    previous: Option<&ServiceRecord>,
    record: &ServiceRecord,
) -> Result<SuffixList> {
    // A set-up without the service, which is converted.
    let converted =
        Record::load(root)?.filter(|held| previous.is_none() && held.phase != Phase::Paused);
    let is_new = previous.is_none() && !root.has(RECORD);

    let attempt = || {
        let begun = ServiceRecord { is_complete: previous.is_some(), ..record.clone() };
        vpn::renew_fallback(root)?;
        install::write_files(root, &begun, record.program.as_ref())?;
        if previous.is_none() {
            install::create_node(record)?;
        }
        if let Some(held) = &converted {
            // The machine depends on the daemon that is about to stop.
            let may_fall_back = record.split || !setup::protection(&record.daemon).is_any();
            fallback::prepare(root, held, record.fallback.unwrap_or(may_fall_back))?;
            commands::systemctl(&["start", units::GUARD])?;
        }

        containers::start_relay();
        let list = install::start_daemon(client, root, record)?;
        // A machine that is offline can still be updated.
        let is_checked = is_new && !household::is_behind(root, list.address);
        if is_checked {
            probe::check(&record.desired(&list))?;
        }

        install::stop_guard(root)?;
        discard_edits(client, root)?;
        install::start_guard(root, record, &list)?;
        if is_checked
            && !vpn::is_in_front(root, record)
            && let Err(cause) = probe::by_system(&record.desired(&list))
        {
            anyhow::bail!("programs on this machine got no response through djdns ({cause})");
        }

        remove_file(&root.at(install::PREVIOUS_PROGRAM))?;
        anyhow::Ok(list)
    };

    attempt().map_err(|error| {
        let cause = format!("{error:#}");
        let roll_back = match previous {
            Some(previous) => restore_service(client, root, previous),
            None => remove_new_service(client, root, record, converted.as_ref()),
        };
        let roll_back = roll_back.unwrap_or_else(|error| RollBack::Failed(format!("{error:#}")));
        SystemError::EnableFailed { platform: Platform::Linux, cause, roll_back }.into()
    })
}

/// The guard overwrites no edits. Here the user has allowed that, or a DHCP client has made them.
fn discard_edits(client: &Client, root: &Root) -> Result<()> {
    let Some(held) = Record::load(root)? else { return Ok(()) };
    if held.edits(root)?.is_empty()
        || apply::due(root, clock::now())? != apply::Due::Nothing
        || apply::other_writer(root)?.is_some()
    {
        return Ok(());
    }
    apply::enable(root, &held.desired, true, &mut runner(client, root)).map(drop)
}

/// Undoes a failed first installation. `converted` is the set-up that the machine had.
fn remove_new_service(
    client: &Client,
    root: &Root,
    failed: &ServiceRecord,
    converted: Option<&Record>,
) -> anyhow::Result<RollBack> {
    install::stop_guard(root)?;
    fallback::run(root)?;
    install::remove(root, Some(failed))?;

    let has_daemon = install::start_own_daemon(failed);
    if let Some(held) =
        converted.filter(|_| has_daemon || setup::protection(&failed.daemon).is_any())
    {
        apply::enable(root, &held.desired, false, &mut runner(client, root))?;
    }
    Ok(if has_daemon { RollBack::Removed } else { RollBack::DaemonStopped })
}

/// Undoes a failed update or restart.
fn restore_service(
    client: &Client,
    root: &Root,
    previous: &ServiceRecord,
) -> anyhow::Result<RollBack> {
    let kept = root.at(install::PREVIOUS_PROGRAM);
    let is_replaced = kept.exists();
    if is_replaced {
        std::fs::rename(kept, root.at(units::PROGRAM))?;
    }
    if root.has(units::PROGRAM) {
        install::write_files(root, previous, &root.at(units::PROGRAM))?;
    }

    commands::systemctl(&[if is_replaced { "restart" } else { "start" }, units::GUARD])?;
    let runs = !is_replaced && reports::answering(root).is_some()
        || install::start_daemon(client, root, previous).is_ok();
    Ok(if runs { RollBack::RunsAsBefore } else { RollBack::StillDown })
}

/// Asks once whether the fallback may give up the protection that the user has configured.
fn ask_about_fallback(
    client: &Client,
    record: &mut ServiceRecord,
    list: &SuffixList,
) -> Result<()> {
    if record.fallback.is_none() && !record.may_fall_back(list) && client.may_ask(QuestionKind::Consent)
    {
        record.fallback = Some(client.ui().confirm(&Advice::FallbackQuestion.to_string())?);
    }
    Ok(())
}

fn report_service(client: &Client, record: &ServiceRecord) {
    client.show_note(format!("{} starts at boot, with the pages in {}", record.unit(), record.data_dir));
    if let Daemon::Own { options, .. } = &record.daemon
        && !options.is_empty()
    {
        client.show_note(format!("it has the daemon's options: {}", options.join(" ")));
    }
}

fn report(
    client: &Client,
    root: &Root,
    record: &ServiceRecord,
    desired: &DesiredSetup,
    list: &SuffixList,
) {
    report_service(client, record);

    let account = match &record.daemon {
        Daemon::Own { user, .. } => format!("the account {}", setup::account_name(*user)),
        Daemon::Existing { unit } => format!("every account that may control {unit}"),
    };
    client.show_hint(Advice::WhoDecides { account, is_limited: record.split && !record.is_automatic });
    if record.is_automatic && desired.split {
        client.show_hint(Advice::WidensWithSettings);
    }

    for advice in status::search_advice(record, desired) {
        client.show_hint(advice);
    }

    // There is no plan while a VPN's file hides the manager.
    if let Ok((_, plan)) = apply::planned(root, desired) {
        plan.notes.iter().for_each(|note| client.show_hint(note));
    }
    if !record.may_fall_back(list) {
        client.show_hint(Advice::NoFallback);
    }
}

pub(super) fn plan_enable(
    client: &Client,
    root: &Root,
    nameserver: &NameserverOptions,
    choices: ServiceChoices,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (previous, record) = records(client, root, nameserver, choices, options)?;
    let desired = expected(root, &record);
    let (manager, mut plan) = if household::is_behind(root, desired.addresses[0]) {
        let mut plan = Plan::default();
        plan.note(Advice::BehindOtherServer.to_string());
        (String::new(), plan)
    } else {
        let (held, plan) = apply::planned(root, &desired)?;
        (held.manager, plan)
    };
    let obstacle =
        check(root, previous.as_ref(), &record, options.force).err().map(|error| error.to_string());

    let is_listed = !manager.is_empty() && networks::would_list_relay(root, &desired);
    let found = networks::find(root, is_listed, previous.as_ref());
    for cut_off in networks::by_engine(root, &found, is_listed) {
        plan.note(Advice::NetworksCutOff(cut_off).to_string());
    }
    plan.files.extend(firefox::plan_enable(root, &expected(root, &record).domains));

    let mut steps = Vec::new();
    if !install::is_installed(root, &record, record.program.as_ref()) {
        plan.files.splice(0..0, units::files(&record));
        steps.push(format!("copy this program to {}", units::PROGRAM));
        steps.push(format!("restart the daemon of {} as {}", record.data_dir, record.unit()));
        steps.push(format!("start {}, which changes the nameserver's files", units::GUARD));
    }
    if containers::lacks_relay(root) {
        steps.push(format!("start {}, which adds the link {}", units::RELAY, relay::LINK));
    }
    if desired.by_link {
        steps.push(format!("route {} to the link {}", desired.domains.join(", "), link::NAME));
    }
    Ok(SystemPlan { obstacle, steps, ..SystemPlan::of(root, &manager, &plan) })
}

/// Gives the service a copy of `program`, and restarts it. All choices stay, and so does a pause.
pub(super) fn update(client: &Client, root: &Root, program: &Path) -> Result<bool> {
    let Some(previous) = complete_record(root)? else { return Ok(false) };
    let lasting_server = vpn::lasting_server(root, Some(&previous), false);
    let record = ServiceRecord { program: path_text(program)?, lasting_server, ..previous.clone() };

    install(client, root, Some(&previous), &record)?;

    let found_networks = networks::find(root, networks::lists_relay(root), Some(&previous));
    if found_networks != record.found_networks {
        ServiceRecord { found_networks, ..record }.save(root)?;
    }
    Ok(true)
}

/// Restores the previous nameservers, and removes the service. With `starts_daemon`, the user's own daemon runs again.
pub(super) fn disable(
    client: &Client,
    root: &Root,
    force: bool,
    starts_daemon: bool,
) -> Result<()> {
    let record = record_to_undo(root, force)?;
    let had_relay = relay::is_running(root);
    let leftover = record.as_ref().and_then(|record| household::leftover(root, record));

    let remove = || {
        // A full disk or a damaged record must not prevent the removal. The earlier script then runs.
        let _ = vpn::renew_fallback(root).inspect_err(|error| tracing::debug!("{error}"));
        install::stop_guard(root)?;
        if vpn::undo(root, record.as_ref())? {
            client.show_hint(Advice::RestoredAfterVpn);
        }
        install::remove(root, record.as_ref())
    };
    remove().map_err(|error| SystemError::DisableFailed {
        platform: Platform::Linux,
        cause: format!("{error:#}"),
    })?;

    if let Some(problem) = lookup::lost_original(root) {
        client.warn(problem);
    }
    if let Some(problem) = leftover {
        client.warn(problem);
    }
    containers::report_removal(client, root, had_relay);

    let is_own = |record: &&ServiceRecord| matches!(record.daemon, Daemon::Own { .. });
    if let Some(record) = record.as_ref().filter(is_own) {
        client.show_note(Advice::ServiceRemoved(Platform::Linux));
        if starts_daemon && !install::start_own_daemon(record) {
            client.show_hint(Advice::DaemonStopped);
        }
    }
    Ok(())
}

/// The service's record, unless an edited file or a damaged record needs `force`.
fn record_to_undo(root: &Root, force: bool) -> Result<Option<ServiceRecord>> {
    if force {
        return Ok(ServiceRecord::load(root).unwrap_or_default());
    }
    refuse_edits(root)?;
    ServiceRecord::load(root)
}

/// Adds the removal of the service to a plan.
pub(super) fn plan_disable(root: &Root, force: bool, plan: &mut SystemPlan) -> Result<()> {
    let record = record_to_undo(root, force)?;
    let paths = install::paths(root, record.as_ref());

    plan.files.extend(paths.into_iter().map(|path| (path.into(), None)));
    plan.steps.push("stop the service".to_owned());
    Ok(())
}

/// Restores the previous nameservers until a time. The daemon keeps running.
pub(super) fn pause(root: &Root, record: ServiceRecord, until: u64) -> Result<SystemChange> {
    // A failure here must not prevent the pause.
    let _ = vpn::reclaim_if_dead(root).inspect_err(|error| tracing::warn!("{error}"));

    if (ServiceRecord { paused_until: Some(until), ..record }).save(root).is_err() {
        // This command is the rescue, so it has to work on a full disk.
        install::stop_guard(root).map_err(refused)?;
        fallback::run(root)?;
        return Ok(SystemChange::Paused { until, ending: PauseEnd::Unsaved.sentence() });
    }

    // Only one process changes the files.
    let is_restored = || Ok(!fallback::is_prepared(root) || apply::other_writer(root)?.is_some());
    if !root.has(units::GUARD_DIR)
        || !wait_until(SERVICE_SETTLE_TIMEOUT, is_restored).map_err(refused)?
    {
        fallback::run(root)?;
    }
    Ok(SystemChange::Paused { until, ending: PauseEnd::Service.sentence() })
}

/// Ends a pause if `early` is set. The guard does everything else that `resume` does without the service.
pub(super) fn resume(root: &Root, record: ServiceRecord, early: bool) -> Result<SystemChange> {
    if !early || !record.is_paused(clock::now()) {
        return Ok(SystemChange::NothingDue);
    }
    let record = ServiceRecord { paused_until: None, ..record };
    record.save(root)?;

    let Some(list) = reports::answering(root) else {
        return Err(SystemError::ServiceStopped.into());
    };
    install::await_guard(root, &record, &list).map_err(refused)?;

    let desired = record.desired(&list);
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already: false })
}

/// The domains that the service's daemon may answer from its pages.
pub(super) fn page_domains(root: &Root) -> Result<Vec<String>> {
    Ok(ServiceRecord::load(root)?.map_or(Vec::new(), |record| expected(root, &record).domains))
}

pub(super) fn complete_record(root: &Root) -> Result<Option<ServiceRecord>> {
    Ok(ServiceRecord::load(root)?.filter(|record| record.is_complete))
}

pub(super) fn record_for(data_dir: &Path) -> Option<ServiceRecord> {
    let root = Root::new(Path::new("/"));
    let record = is_available(&root).then(|| ServiceRecord::load(&root).ok()?).flatten();
    record.filter(|record| record.serves(data_dir))
}

/// Whether the service is set up for this data directory.
pub(super) fn serves(data_dir: &Path) -> bool {
    record_for(data_dir).is_some_and(|record| record.is_complete)
}

/// Whether the unit that djdns has written runs the daemon of this data directory.
pub(super) fn runs(data_dir: &Path) -> bool {
    record_for(data_dir).is_some_and(|record| matches!(record.daemon, Daemon::Own { .. }))
}

/// The data directory for which the service's daemon has to wait, because it is missing.
pub(crate) fn missing_data_dir() -> Option<PathBuf> {
    let record = ServiceRecord::load(&Root::new(Path::new("/"))).ok()??;
    let data_dir = PathBuf::from(record.data_dir);
    (matches!(record.daemon, Daemon::Own { .. }) && node::is_new(&data_dir)).then_some(data_dir)
}

/// Where the service's daemon answered at its first start.
pub(crate) fn first_address() -> Option<SocketAddr> {
    ServiceRecord::load(&Root::new(Path::new("/"))).ok()??.address
}

/// Runs the guard until it is killed.
pub(crate) fn run_guard(options: &SystemOptions) -> Result<()> {
    guard::run(&options.writable_root()?)
}

/// Runs the containers' relay until it is killed.
pub(crate) fn run_relay(options: &SystemOptions) -> Result<()> {
    let root = options.root();
    if !root.is_real() || ServiceRecord::load(&root)?.is_none() {
        return Err(ClientError::refused(
            "the relay has nothing to do, because the service is not set up",
        ));
    }
    relay::run().map_err(refused)
}

fn refused(error: anyhow::Error) -> ClientError {
    ClientError::refused(format!("{error:#}"))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
