//! Publishes folders as sites, lists sites, and removes them (W1).

mod access_rules;
mod copies;
mod exposure;
pub(crate) mod folder;
pub(crate) mod get;
mod secret_search;

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use djdns_api::{
    failure::Failure,
    features::sites::ExternalHosts,
    plan::RecordLocation,
    text::{display_domain, plain_text::sanitize, shell_word::quote_page_name},
    timeline::ProposedEntry,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::message,
        plural::{format_count, size},
    },
};
use djdns_client::{
    Client, ClientError, NoteKind, Proposal, ProposalState, ProposeOptions, Result,
    propose::{
        entry,
        entry::EntryRecordSets,
        plan::{EditPlan, locate_record, records_with_open_changes},
    },
    timeline::PossiblyStaleInput,
};
use djdns_config::secret_paths::known_secret_paths;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::Name,
    rdata::SiteRecord,
    record::RecordType,
};
use folder::SiteFolder;
pub use folder::{LeftOut, LeftOutReason};

pub use super::api::{Site, SiteList};
use super::{
    api::{
        SiteCopyState,
        error::{SiteActionError, SiteNote},
    },
    findings::SiteFindings,
    layout::SiteLayout,
    limits::{SITE_NOTE_ITEMS_MAX, SITE_PART_BYTES_MAX},
};

/// Options of [`publish_site`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PublishOptions {
    /// The signing key and the proposer's vote.
    pub propose: ProposeOptions,
    /// Only checks and hashes the folder. Nothing is stored or proposed, and no key is unlocked.
    pub dry_run: bool,
    /// Consents to undoing the work of other members or machines that the folder lacks, and to dropping access rules such as
    /// those of `.htaccess`.
    pub yes: bool,
    /// Files that are published although they have a secret, are archives that cannot be searched, or are more private than the start
    /// page. A subfolder allows the last two for its files. Each path is relative to the folder, or to the working directory.
    pub allowed_secrets: Vec<PathBuf>,
}

/// The result of [`publish_site`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PublishedSite {
    /// Identifies this version. The same files always give the same id.
    pub version: Id,
    /// The number of files.
    pub files: usize,
    /// The size of all files.
    pub bytes: u64,
    /// The bytes that this node did not have yet. A node with the same versions fetches as many.
    pub new_bytes: u64,
    /// Hidden files, links, special files, and the files of file managers.
    pub left_out: Vec<LeftOut>,
    /// `None` in a dry run, if this version is served already, if this machine has claimed the name, or if the user is no
    /// participant of the page.
    pub proposal: Option<Proposal>,
    pub(crate) findings: SiteFindings,
}

impl From<SiteActionError> for ClientError {
    fn from(error: SiteActionError) -> ClientError {
        Failure::from(error).into()
    }
}

/// Stores the files of a folder on this node, and proposes them as the site of a name. Other records of the name stay.
pub fn publish_site(
    client: &mut Client,
    folder: &Path,
    name: &Name,
    options: &PublishOptions,
) -> Result<PublishedSite> {
    let path = folder;
    let folder = SiteFolder::scan(path)?;
    let mut own = known_secret_paths(&client.data_dir()?);
    own.extend(client.key_dir().ok());
    folder.refuse_own_directories(&own)?;
    let place = locate_site(client, name)?;
    check_conflicting_records(client, name, &place)?;
    let host_bytes_max = client.call(super::calls::ReadSiteHostLimit)?;
    // Reading the files and a passphrase take time. Other commands can use the data directory meanwhile.
    client.release_data_dir();
    // The search for secrets would call a damaged copy an archive, and suggest publishing it anyway.
    copies::refuse_false_copies(&folder)?;
    exposure::refuse_exposed_files(client, &folder, &options.allowed_secrets)?;
    exposure::confirm_dropped_rules(client, &folder, options)?;
    let findings = SiteFindings::from_files(&folder.files, &mut |file, range, bytes| {
        folder.read_file_range(file, range, bytes)
    });
    let findings = findings.map_err(ClientError::refused)?;
    report_omissions(client, &folder, host_bytes_max);
    report_findings(client, &findings);
    let plan = match options.dry_run {
        true => None,
        false => Some(EditPlan::for_name(client, name, &options.propose)?),
    };
    client.release_data_dir();
    let layout = compute_layout(client, &folder)?;
    let mut published = PublishedSite {
        version: layout.record.root,
        files: folder.files.len(),
        bytes: folder.bytes,
        new_bytes: 0,
        left_out: folder.left_out.clone(),
        proposal: None,
        findings,
    };
    let author = match &plan {
        Some((plan, _)) => plan.author(),
        None => EditPlan::dry_run(client, &place.selector, &options.propose)
            .ok()
            .and_then(|plan| plan.author()),
    };
    confirm_undone_work(
        client,
        name,
        path,
        &place,
        author,
        &layout,
        options.yes || options.dry_run,
    )?;
    let Some((plan, owner)) = plan else { return Ok(published) };

    published.new_bytes = store_site(client, &folder, &layout, &place)?;
    let data = Rdata(layout.record.to_rdata().into());
    let has_version =
        |set: &RecordSet| set.rtype == RecordType::SITE && set.rdata == [data.clone()];
    let is_served = place.sets.iter().any(has_version);
    let is_intended =
        plan.fetch_records(client, std::slice::from_ref(&owner))?.iter().flatten().any(has_version);

    if is_served && is_intended {
        client.show_note_of_kind(
            NoteKind::Result,
            format!("{} already has exactly these files", display_domain(name)),
        );
    } else if plan.needs_request() {
        suggest_petition(client, name, &place, layout.record);
    } else {
        let proposal = plan.change_name(client, &owner, &|sets| {
            entry::set_record(sets, RecordType::SITE, None, data.clone())
        })?;
        published.proposal = proposal_unless_claimed(client, &plan, proposal, name, "is served")
            .filter(|proposal| proposal.state != ProposalState::Withdrawn);
    }

    // The proposal may fail, so the version that it replaces counts too.
    let served =
        place.sets.iter().filter(|set| set.rtype == RecordType::SITE).flat_map(|set| &set.rdata);
    let served = served.filter_map(|data| Some(SiteRecord::from_rdata(&data.0)?.root));
    client.record_folder_versions(path, name, served.chain([layout.record.root]).collect());
    if !client.daemon_runs()? {
        client.show_hint(SiteNote::NoDaemon);
    }
    Ok(published)
}

/// Proposes that a kept version is served again. `None` if this machine has claimed the name, so that no vote is needed.
pub(crate) fn restore_site_version(
    client: &mut Client,
    name: &Name,
    version: &str,
    options: &ProposeOptions,
) -> Result<Option<Proposal>> {
    let data = Rdata(get::find_site_version(client, name, Some(version))?.record.to_rdata().into());
    let place = locate_site(client, name)?;
    check_conflicting_records(client, name, &place)?;

    let (plan, owner) = EditPlan::for_name(client, name, options)?;
    let proposal = plan.change_name(client, &owner, &|sets| {
        entry::set_record(sets, RecordType::SITE, None, data.clone())
    })?;
    Ok((!plan.page.is_claimed).then_some(proposal))
}

/// Proposes to remove the site of a name. Other records of the name stay.
pub fn unpublish_site(
    client: &mut Client,
    name: &Name,
    options: &ProposeOptions,
) -> Result<Option<Proposal>> {
    let place = locate_site(client, name)?;
    let has_site = |sets: &EntryRecordSets| sets.iter().any(|set| set.rtype == RecordType::SITE);
    if !has_site(&place.sets) && !has_site(&records_with_open_changes(client, name, options)?) {
        return Err(SiteActionError::NoSite { name: name.clone() }.into());
    }

    let (plan, owner) = EditPlan::for_name(client, name, options)?;
    let proposal = plan
        .change_name(client, &owner, &|sets| entry::delete_records(sets, Some(RecordType::SITE)))?;
    Ok(proposal_unless_claimed(client, &plan, proposal, name, "is removed"))
}

/// Lists the served and the proposed sites of all pages on this machine.
pub fn list_sites(client: &mut Client) -> Result<SiteList> {
    let mut list = client.call(super::calls::ListSites)?;
    for site in &mut list.sites {
        site.is_complete = site.copy == SiteCopyState::Complete;
    }
    Ok(list)
}

/// The page that is authoritative for a name, and the name's records.
pub(crate) fn locate_site(client: &mut Client, name: &Name) -> Result<RecordLocation> {
    locate_record(client, name, RecordType::SITE)
}

/// Sends the parts that the node is missing. Returns their size.
fn store_site(
    client: &mut Client,
    folder: &SiteFolder,
    layout: &SiteLayout,
    place: &RecordLocation,
) -> Result<u64> {
    let record = Rdata(layout.record.to_rdata().into());
    let manifest = Rdata(layout.manifest.clone().into());
    let begin = super::calls::BeginSiteVersion {
        page: place.page,
        owner: place.owner.clone(),
        record,
        manifest,
    };
    let missing = client.call(begin)?;
    let mut missing: HashSet<Id> = missing.into_iter().collect();
    let parts: Vec<_> =
        layout.parts.iter().filter(|(part, _)| missing.remove(&part.root)).collect();
    let total = parts.iter().map(|(part, _)| u64::from(part.size)).sum();
    let mut progress = client.start_progress();
    let mut done = 0;
    for (part, source) in parts {
        let read = source
            .read(&folder.files, &mut |file, range, out| folder.read_file_range(file, range, out));
        let bytes = read.map_err(ClientError::refused)?;
        if !part.matches_bytes(&bytes) {
            return Err(ClientError::refused(folder::file_changed_message()));
        }
        client.call(super::calls::StoreSitePart { bytes: Rdata(bytes.into()) })?;
        done += u64::from(part.size);
        progress.update("storing", done, total);
    }
    Ok(total)
}

/// The proposal, unless the name key has made the change. Then a note says what has become of the site.
fn proposal_unless_claimed(
    client: &Client,
    plan: &EditPlan,
    proposal: Proposal,
    name: &Name,
    result: &str,
) -> Option<Proposal> {
    if !plan.page.is_claimed {
        return Some(proposal);
    }

    client.show_note_of_kind(
        NoteKind::Result,
        format!("the site of {} {result}. A claimed name needs no vote", display_domain(name)),
    );
    None
}

/// Gets consent if the work of other members or machines is missing from the folder.
fn confirm_undone_work(
    client: &mut Client,
    name: &Name,
    folder: &Path,
    place: &RecordLocation,
    author: Option<PublicKey>,
    layout: &SiteLayout,
    is_given: bool,
) -> Result<()> {
    if place.is_claimed || !place.sets.iter().any(|set| set.rtype == RecordType::SITE) {
        return Ok(());
    }

    let mut sets = place.sets.clone();
    entry::set_record(&mut sets, RecordType::SITE, None, Rdata(layout.record.to_rdata().into()))?;
    let files = Some(layout.file_hashes());
    let folder_versions = client.folder_versions(folder, name);
    let entry = ProposedEntry { owner: place.owner.clone(), sets, files, folder_versions };

    let page = client.page_name(&place.selector)?;
    let remedy = super::text::older_folder_remedy(name);
    let copy = PossiblyStaleInput {
        subject: "this folder",
        remedy,
        page: place.page,
        name: &page,
        author,
    };
    copy.confirm_undone_work(client, [entry], is_given)
}

/// Divides the folder into parts.
fn compute_layout(client: &Client, folder: &SiteFolder) -> Result<SiteLayout> {
    // Large files are read twice.
    let reads = |size: u64| if size > SITE_PART_BYTES_MAX as u64 { 2 * size } else { size };
    let total = folder.files.iter().map(|file| reads(file.size)).sum();
    let mut progress = client.start_progress();
    let mut done = 0;

    let layout = SiteLayout::from_files(&folder.files, &mut |file, range, bytes| {
        done += range.end - range.start;
        progress.update("checking", done, total);
        folder.read_file_range(file, range, bytes)
    });
    layout.map_err(ClientError::refused)
}

/// Refuses a name whose records exclude a site, and notes addresses that stay.
fn check_conflicting_records(client: &Client, name: &Name, place: &RecordLocation) -> Result<()> {
    let has = |rtype| place.sets.iter().any(|set| set.rtype == rtype);
    if let Some(by) = [RecordType::CNAME, RecordType::SERVICE].into_iter().find(|rtype| has(*rtype))
    {
        let name = name.clone();
        let page = place.selector.clone();
        let owner = place.owner.clone();
        return Err(SiteActionError::Excluded { name, page, owner, by }.into());
    }
    if has(RecordType::A) || has(RecordType::AAAA) {
        client.show_hint(format!(
            "the addresses of {} stay, but the gateway will show this site instead of their server",
            display_domain(name)
        ));
    }
    Ok(())
}

/// Notes what is left out, and what hosts will miss.
fn report_omissions(client: &Client, folder: &SiteFolder, host_bytes_max: u64) {
    for (reason, noun) in [
        (LeftOutReason::Hidden, "hidden name"),
        (LeftOutReason::Link, "symbolic link"),
        (LeftOutReason::Special, "special file"),
        (LeftOutReason::FileManager, "system file"),
    ] {
        let all = folder.left_out.iter().filter(|file| file.reason == reason);
        let mut paths: Vec<String> =
            all.map(|file| sanitize(file.path.trim_end()).replace('\n', " ")).collect();
        let count = paths.len();
        if count > SITE_NOTE_ITEMS_MAX {
            paths.truncate(SITE_NOTE_ITEMS_MAX);
            paths.push("…".to_owned());
        }
        if count > 0 {
            client.show_note_of_kind(
                NoteKind::Result,
                format!("left out {}: {}", format_count(count, noun), paths.join(", ")),
            );
        }
    }
    if folder.bytes > host_bytes_max {
        client.warn(
            message!(
                "hosts may not keep a copy of this site, because it is larger than {}",
                size(host_bytes_max)
            )
            .cause("Each host can raise `sites-host-size` in [content] in its configuration"),
        );
    }
}

/// Notes what visitors will miss, and whom their browsers may contact.
fn report_findings(client: &Client, findings: &SiteFindings) {
    let SiteFindings {
        has_start_page,
        hosts,
        ignored_rules,
        broken_links,
        wrong_case_links,
        base_path,
        service_workers,
        misnamed_files,
    } = findings;
    if !has_start_page {
        client.warn("the folder has no index.html, so the site has no start page");
    }
    for file in misnamed_files {
        client.warn(SiteNote::Misnamed(file));
    }
    for (count, note) in [
        (ignored_rules.total_count(), SiteNote::IgnoredRules(ignored_rules)),
        (broken_links.total_count(), SiteNote::BrokenLinks(broken_links)),
        (wrong_case_links.total_count(), SiteNote::WrongCaseLinks(wrong_case_links)),
        (hosts.blocked.total_count(), SiteNote::BlockedHosts(&hosts.blocked)),
        (service_workers.total_count(), SiteNote::ServiceWorkers(service_workers)),
    ] {
        if count > 0 {
            client.warn(note);
        }
    }
    if let Some(base_path) = base_path {
        client.warn(SiteNote::BuiltFor(base_path));
    }
    let ExternalHosts { loaded, mentioned, unsearched_files, .. } = hosts;
    if loaded.total_count() + mentioned.total_count() + unsearched_files > 0 {
        client.show_note_of_kind(NoteKind::Result, SiteNote::OtherHosts(hosts));
    }
}

/// Suggests the petition by which a user who is no participant requests the site.
fn suggest_petition(client: &Client, name: &Name, place: &RecordLocation, record: SiteRecord) {
    let page = quote_page_name(&place.selector);
    let called = if page == "." { "the root page".to_owned() } else { format!("the page {page}") };
    client.show_note(
        message!(
            "nothing was proposed: {} is in {called}, where you are not a participant",
            display_domain(name)
        )
        .step("For a site of your club, end the name with the club's name, as in www.ourclub")
        .step("If the name is right, ask the participants to publish the stored files:"),
    );
    client.suggest_command(&SiteNote::Request { place, record }.message().fact);
}
