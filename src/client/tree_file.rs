//! A whole hierarchy in one file (N14): the bundles of its pages, parents first, and a last bundle with their attestations.
//!
//! The file needs no trust. Each bundle is verified, and a page after the first is taken only if a taken page links to it.

use std::{
    collections::{HashSet, VecDeque},
    io::Write,
};

use djdns_api::{
    control::calls::transfer,
    limits::TREE_LINKS_MAX,
    page::ImportOutcome,
    report::ImportReport,
    text::{
        display_domain,
        tree::{describe_omitted_pages, warn_of_unproved_subpages},
    },
};
use djdns_base::{
    id::{Id, Kind},
    util::plural::format_count,
};
use djdns_handlers::limits::CONTROL_PART_BYTES;
use djdns_page::{bundle, codec, genesis::Genesis};
use schemars::JsonSchema;
use serde::Serialize;

use super::{Client, ClientError, Result};
use crate::{ExportFormat, ExportOptions, pages::export::ExportWriter};

/// The kind of a record with a page id and that page's attestations.
const ATTESTATIONS_RECORD_KIND: u8 = 0x30;
/// The problems that an import lists (choice: half a screen).
const PROBLEMS_MAX: usize = 10;

/// The result of an import.
#[derive(Default, Serialize, JsonSchema)]
pub struct TreeImportReport {
    pub pages: Vec<ImportReport>,
    /// The pages that no taken page links to. The file may be older than their parents here.
    pub unlinked: usize,
    /// Why parts of the file were not taken.
    pub problems: Vec<String>,
    /// Whether the file is cut off or damaged. Other problems, such as a full disk, would also stop an intact copy.
    #[serde(skip)]
    pub is_damaged: bool,
}

/// Writes a page and the stored pages below it.
pub fn export(
    client: &mut Client,
    top: &str,
    options: &ExportOptions,
    out: &mut dyn Write,
) -> Result<()> {
    let top = client.page_summary(top)?;
    let mut queue = VecDeque::from([top.page_id]);
    let mut attestations = Vec::new();
    let mut missing = 0;
    let mut unproved = Vec::new();
    let as_snapshots = options.format == ExportFormat::Snapshot;

    // Each link adds a label to the name, so no page comes twice.
    while let Some(page) = queue.pop_front() {
        client.export_page(&page.to_string(), options, out)?;
        let (links, signed) = client.call(transfer::ReadBranch { page })?;
        attestations.push(codec::encode(&(page, signed)));
        if !links.is_empty() {
            let call = transfer::ListUnprovedSubpages { parent: page, as_snapshots };
            unproved.extend(client.call(call)?);
        }
        for (link, is_stored) in links {
            queue.extend(is_stored.then_some(link));
            missing += usize::from(!is_stored);
        }
    }

    let last =
        bundle::write(attestations.iter().map(|record| (ATTESTATIONS_RECORD_KIND, &record[..])));
    ExportWriter(out).write(&last.map_err(ClientError::refused)?)?;
    client.show_note(format!("the file has {}", format_count(attestations.len(), "page")));
    if missing > 0 {
        client.report_omission(describe_omitted_pages("file", missing, &top.name));
    }
    if !unproved.is_empty() {
        client.warn(warn_of_unproved_subpages(&unproved));
    }
    Ok(())
}

pub fn is_tree_file(file: &[u8]) -> bool {
    bundle::split_first_bundle(file).is_some_and(|(_, rest)| bundle::is_bundle(rest))
}

/// Takes all of a file that is intact.
///
/// # Errors
/// Only if the daemon cannot be asked, or the disk of the data directory is not mounted.
pub fn import_tree(client: &mut Client, file: &[u8]) -> Result<TreeImportReport> {
    client.check_data_dir_mounted(&client.data_dir()?)?;

    let mut tree = TreeImportReport::default();
    let mut linked = HashSet::new();
    let mut rest = file;

    while let Some((part, after)) = bundle::split_first_bundle(rest) {
        let offset = file.len() - rest.len();
        rest = after;
        let problems_before = tree.problems.len();
        match import_tree_bundle(client, part, offset == 0, &mut linked, &mut tree) {
            Ok(true) if rest.is_empty() => return Ok(tree),
            Ok(_) => {}
            Err(error) if !error.is_refusal() => return Err(error),
            Err(_) if tree.problems.len() == PROBLEMS_MAX => {}
            Err(error) => tree.problems.push(format!("at byte {offset}: {error}")),
        }
        if tree.problems.len() > problems_before {
            tree.is_damaged |= bundle::verify_and_iter_records(part).is_err();
        }
    }

    tree.is_damaged = true;
    tree.problems.push(format!("it is cut off or damaged after byte {}", file.len() - rest.len()));
    Ok(tree)
}

/// Returns whether this was the bundle with the attestations.
fn import_tree_bundle(
    client: &mut Client,
    part: &[u8],
    is_top: bool,
    linked: &mut HashSet<Id>,
    tree: &mut TreeImportReport,
) -> Result<bool> {
    let mut records =
        bundle::verify_and_iter_records(part).map_err(ClientError::refused)?.peekable();
    if records.peek().is_some_and(|(kind, _)| *kind == ATTESTATIONS_RECORD_KIND) {
        for (_, record) in records.take(TREE_LINKS_MAX as usize) {
            let (page, signed) =
                codec::decode(record, CONTROL_PART_BYTES).map_err(ClientError::refused)?;
            client.call(transfer::AddAttestations { page, signed })?;
        }
        return Ok(true);
    }

    let genesis = records.find(|(kind, _)| *kind == Kind::Genesis as u8).unwrap_or_default().1;
    let page = Genesis::decode(genesis).map_err(ClientError::refused)?.id();
    if !linked.remove(&page) && !is_top {
        tree.unlinked += 1;
        return Ok(false);
    }

    // The import makes any page a chosen page, so this is asked first.
    let follows_link = !is_top && client.call(transfer::IsDecidedByLink { page })?;
    let carried = client.import_with_report(part, None)?;
    if follows_link {
        client.call(transfer::MarkImportedWithTree { page })?;
    }

    linked.extend(client.call(transfer::ReadBranch { page })?.0.into_iter().map(|(link, _)| link));
    if carried.outcome == ImportOutcome::Fork {
        let name = display_domain(&carried.page.name);
        return Err(ClientError::refused(format!("{name} has another history on this machine")));
    }
    tree.pages.push(carried);
    Ok(false)
}
