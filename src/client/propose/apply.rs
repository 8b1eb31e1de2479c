//! Changes a page to agree with a zone file, or adds the names of a hosts file.
//!
//! If a file has more changes than its author has free slots, additions are proposed first, then changes, then deletions. A name comes
//! before the aliases that point to it.
//!
//! Voters are warned if a name or a target probably lacks its final dot, and if a nameserver loses its last address. In a page of more
//! than 20,000 names, the second warning appears only for a nameserver whose own name lies in the zone that is delegated to it.

use std::path::Path;

use djdns_api::{
    error::plan::{PlanError, PlanNote},
    text::{change::undone_work, display_domain},
    timeline::ProposedEntry,
};
use djdns_base::util::{
    message::{message, step},
    plural::{singular_or_plural, to_strings},
};
use djdns_page::{delta::find_record_set, entry::RecordSets, name::Owner, zonefile};

use super::{
    batch::{ProposedBatch, format_first_names},
    diff::{self, CurrentEntries, DeletionPolicy, EntryDiff, ZoneFileDiff},
    entry,
    hosts::{self, SuffixPolicy},
    plan::{EditPlan, NameEdit},
};
use crate::{
    Client, ClientError, ProposeOptions, Result, Risk,
    pages::{export, zone},
    timeline::PossiblyStaleInput,
};

/// Options of [`Client::apply_zone`].
#[derive(Clone, Debug, Default)]
pub struct ApplyOptions {
    /// The signing key and the proposer's vote.
    pub propose: ProposeOptions,
    /// Only compares. Nothing is proposed, and no key is unlocked.
    pub dry_run: bool,
    /// Consents to the deletion of names, and to undoing the work of other members or of the user's other machines.
    pub yes: bool,
}

impl Client {
    /// Compares a page with the text of a zone file (RFC 1035), and proposes the differences as a batch.
    pub fn apply_zone(
        &mut self,
        page: &str,
        file: &Path,
        zone: &[u8],
        options: &ApplyOptions,
    ) -> Result<ProposedBatch> {
        let ending = SuffixPolicy::from_options(None, options.yes);
        FileImport { file, text: zone, prune: false, ending }.apply(self, page, options)
    }
}

/// A zone file or a hosts file for a page.
pub struct FileImport<'a> {
    /// The file's name in messages.
    pub file: &'a Path,
    pub text: &'a [u8],
    /// Whether a zone file speaks for all records, as an export does.
    pub prune: bool,
    pub ending: SuffixPolicy,
}

impl FileImport<'_> {
    pub fn apply(
        &self,
        client: &mut Client,
        page: &str,
        options: &ApplyOptions,
    ) -> Result<ProposedBatch> {
        let mut plan = match options.dry_run {
            true => EditPlan::dry_run(client, page, &options.propose)?,
            false => EditPlan::for_page(client, page, &options.propose)?,
        };
        plan.require_vote(client)?;
        let is_given = options.dry_run || options.yes;
        let difference = self.diff_with_page(client, &plan, is_given)?;
        if let Some(risk) = describe_deletions(&plan, &difference) {
            client.require_consent(&risk, is_given)?;
        }

        if !difference.only_adds {
            plan.marks.is_import = true;
            // The reason of her open change is no reason for an import.
            plan.options.reason.get_or_insert_default();
        }

        let mut edits = Vec::new();
        for entry in difference.entries {
            edits.push(NameEdit { is_whole: !difference.only_adds, ..NameEdit::from_diff(entry) });
        }
        let batch = plan.change_names(client, &edits)?;

        let has_signed =
            !options.dry_run && (!batch.proposals.is_empty() || !batch.withdrawn.is_empty());
        if has_signed && plan.page.lacks_daemon {
            client.warn(PlanError::NotSent);
        }
        Ok(ProposedBatch { kept_links: to_strings(&difference.kept), ..batch })
    }

    /// Compares the file with the page as the plan's author left it. Unless `may_undo`, undoing the work of others needs consent.
    pub(crate) fn diff_with_page(
        &self,
        client: &mut Client,
        plan: &EditPlan,
        may_undo: bool,
    ) -> Result<ZoneFileDiff> {
        let page = &plan.page.name;
        client.check_file_is_for_page(self.file, self.text, page)?;
        let hosts = hosts::convert_to_zone_file(
            client,
            self.file,
            self.text,
            page,
            Some(plan),
            &self.ending,
        )?;
        let contents = zone::parse(
            client,
            self.file,
            hosts.as_ref().map_or(self.text, String::as_bytes),
            page,
        )?;
        zone::report_warnings(client, &contents);

        if contents.entries.is_empty() {
            return Err(ClientError::refused(
                message!("{} has no records of {}", self.file.display(), display_domain(page); "Nothing was proposed")
                    .step("To empty the page, delete its names")
                    .joined(". "),
            ));
        }
        if hosts.is_some() {
            let mut difference = diff_hosts_additions(client, plan, contents.entries)?;
            leave_out_hidden_names(client, plan, &mut difference)?;
            confirm_undone_work(client, plan, &difference, may_undo)?;
            return Ok(difference);
        }

        let scope = match self.prune || zonefile::is_export(self.text) {
            true => DeletionPolicy::Everything,
            false => DeletionPolicy::Ordinary {
                requester: plan.author().filter(|_| plan.needs_request()),
            },
        };
        let (present, unserved) = load_current_entries(client, plan, &contents.entries, scope)?;
        let difference = diff::diff_page_with_zone(page, present, contents.entries, scope)
            .map_err(ClientError::refused)?;
        let mut difference = ZoneFileDiff { unserved, ..difference };
        leave_out_hidden_names(client, plan, &mut difference)?;

        if !difference.spared.is_empty() {
            let names =
                format_first_names(to_strings(&difference.spared).iter().map(String::as_str));
            let remedy = (!plan.needs_request()).then(|| step!("To delete them, add " {"--prune"}));
            client.show_note(
                message!(
                    "sites, services, music and granted names stay, although the file lacks them: {names}"
                ).step(remedy),
            );
        }
        confirm_undone_work(client, plan, &difference, may_undo)?;
        Ok(difference)
    }
}

/// Leaves out the new names that would never answer, and says so.
fn leave_out_hidden_names(
    client: &mut Client,
    plan: &EditPlan,
    difference: &mut ZoneFileDiff,
) -> Result<()> {
    let new = difference
        .entries
        .iter()
        .filter(|entry| entry.before.is_empty() && !entry.after.is_empty());
    let hidden =
        plan.find_hidden_names(client, &Vec::from_iter(new.map(|entry| entry.owner.clone())))?;
    if hidden.is_empty() {
        return Ok(());
    }

    difference.entries.retain(|entry| hidden.binary_search(&entry.owner).is_err());
    let names = format_first_names(to_strings(&hidden).iter().map(String::as_str));
    client.report_omission(PlanNote::HiddenNames(names));
    Ok(())
}

/// All entries of the page, with the open changes of the author that a zone file replaces. Also the names that she has only proposed.
fn load_current_entries(
    client: &mut Client,
    plan: &EditPlan,
    zone: &[(Owner, RecordSets)],
    scope: DeletionPolicy,
) -> Result<(CurrentEntries, Vec<Owner>)> {
    let entries =
        export::fetch_all_records(client, &plan.page.selector)?.entries.into_iter().collect();
    let mut present = CurrentEntries { entries, open: Vec::new() };
    let open = plan.names_with_open_changes(client)?;

    let mut unserved = Vec::new();
    let mut in_file = vec![&[][..]; open.len()];
    for (owner, sets) in zone {
        if let Ok(place) = open.binary_search(owner) {
            in_file[place] = sets.as_slice();
        }
    }

    for ((owner, draft), in_file) in
        open.iter().zip(plan.fetch_entry_drafts(client, &open)?).zip(in_file)
    {
        // An export has only the served records, so such a name says nothing about her other proposals.
        if !draft.is_imported && scope.leaves_unchanged(&draft.ratified, in_file) {
            continue;
        }

        // A link that is only proposed does not keep the file from changing its name.
        let is_new_link =
            entry::linked_page(draft.records()) != entry::linked_page(&draft.ratified);
        let records = if is_new_link { &draft.ratified } else { draft.records() };
        present.entries.insert(owner.clone(), records.to_vec());
        present.open.push(owner.clone());
        if draft.ratified.is_empty() {
            unserved.push(owner.clone());
        }
    }
    Ok((present, unserved))
}

/// Adds the records of a hosts file to the present records.
fn diff_hosts_additions(
    client: &mut Client,
    plan: &EditPlan,
    hosts: Vec<(Owner, RecordSets)>,
) -> Result<ZoneFileDiff> {
    let owners: Vec<Owner> = hosts.iter().map(|(owner, _)| owner.clone()).collect();
    let mut difference = ZoneFileDiff { only_adds: true, ..ZoneFileDiff::default() };
    let mut conflicts = Vec::new();
    let mut widened = Vec::new();

    for ((owner, added), before) in hosts.into_iter().zip(plan.fetch_records(client, &owners)?) {
        let mut after = before.clone();
        for set in diff::keep_spelling(&before, added.into_vec()) {
            let ttl = find_record_set(&before, set.rtype).map_or(set.ttl, |present| present.ttl);
            for data in &set.rdata {
                entry::add_record(&mut after, set.rtype, Some(ttl), data.clone())?;
            }
        }

        let Ok(after) = entry::validate_records(&plan.page.name, &owner, &before, after) else {
            conflicts.push(owner.to_string());
            continue;
        };
        if before.iter().any(|set| !after.contains(set)) {
            widened.push(owner.to_string());
        }
        difference.entries.push(EntryDiff { owner, before, after });
    }

    if !conflicts.is_empty() {
        client.report_omission(
            message!(
                "these names are left out, because an alias or a link allows no other records: {}",
                format_first_names(conflicts.iter().map(String::as_str))
            )
            .step("Delete these names first, or remove them from the file"),
        );
    }
    if !widened.is_empty() {
        client.warn(format!(
            "these names also keep their present addresses, because a hosts file deletes nothing: {}",
            format_first_names(widened.iter().map(String::as_str))
        ));
    }
    Ok(difference)
}

/// Gets consent if the work of other members or machines is missing from the file.
fn confirm_undone_work(
    client: &mut Client,
    plan: &EditPlan,
    difference: &ZoneFileDiff,
    is_given: bool,
) -> Result<()> {
    if plan.page.is_claimed {
        return Ok(());
    }

    let remedy = undone_work::zone_file_remedy(&plan.page.selector);
    let page = plan.page.id;
    let name = &plan.page.name;
    let copy =
        PossiblyStaleInput { subject: "this file", remedy, page, name, author: plan.author() };

    let proposed = |entry: &EntryDiff| ProposedEntry {
        owner: entry.owner.clone(),
        sets: entry.after.clone(),
        files: None,
        folder_versions: Vec::new(),
    };
    copy.confirm_undone_work(client, difference.entries.iter().map(proposed), is_given)
}

/// The served names that the file deletes.
fn describe_deletions(plan: &EditPlan, difference: &ZoneFileDiff) -> Option<Risk> {
    let gone = difference
        .entries
        .iter()
        .filter(|entry| entry.after.is_empty() && !entry.before.is_empty())
        .filter(|entry| !difference.unserved.contains(&entry.owner));
    let gone: Vec<String> = gone.map(|entry| entry.owner.to_string()).collect();
    if gone.is_empty() {
        return None;
    }

    let facts = format!(
        "{} of the {} names of {} {} missing from the file: {}",
        gone.len(),
        difference.names,
        display_domain(&plan.page.name),
        singular_or_plural(gone.len(), "is", "are"),
        format_first_names(gone.iter().map(String::as_str)),
    );
    let them = singular_or_plural(gone.len(), "it", "them");
    Some(Risk::new(facts, format!("Propose to delete {them}?")))
}
