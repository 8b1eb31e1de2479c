//! Imports a bundle, which is a page with its history in one file. Also writes and imports incremental bundles.

use djdns_api::{
    control::{calls, calls::transfer},
    error::{action::ActionError, increment::IncrementError},
    increment::IncrementReport,
    page::ImportOutcome,
    problem::InternalProblem,
    report::ImportReport,
    trust::{HistoryGapCause, TrustFault},
};
use djdns_base::{
    id::{Id, Kind},
    util::message::message,
};
use djdns_governance::increment::IncrementalBundle;
use djdns_page::{
    bundle, entry::Rdata, genesis::Genesis, limits::FOUNDING_ENTRIES_MAX, name::Name,
};

use super::{Client, ClientError, Result, input, pages::stage, parse};

/// The result of importing a bundle.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ImportedBundle {
    /// The id of the bundle's page.
    pub page_id: Id,
    /// The outcome of the import.
    pub outcome: ImportOutcome,
    /// The number of statements that are new on this machine.
    pub statements: usize,
    /// The number of seals that are new on this machine.
    pub seals: usize,
}

impl Client {
    /// Verifies a bundle and imports its page. Creates the data directory if it is missing.
    pub fn import_bundle(&mut self, bundle: &[u8], page: Option<&str>) -> Result<ImportedBundle> {
        if IncrementalBundle::matches_file_header(bundle) {
            let report = import_incremental_bundle(self, bundle, page)?;
            let received = report.received.unwrap_or_default();
            let is_new = received.seals + received.statements + received.signatures > 0;
            return Ok(ImportedBundle {
                page_id: report.page,
                outcome: if is_new { ImportOutcome::Newer } else { ImportOutcome::Nothing },
                statements: received.statements,
                seals: received.seals,
            });
        }

        let report = self.import_with_report(bundle, page)?;
        Ok(ImportedBundle {
            page_id: report.page.page_id,
            outcome: report.outcome,
            statements: report.statements,
            seals: report.seals,
        })
    }

    pub(crate) fn import_with_report(
        &mut self,
        bundle: &[u8],
        page: Option<&str>,
    ) -> Result<ImportReport> {
        self.allow_creating_data_dir();
        import_bundle(self, bundle, |genesis| {
            page.map_or(Ok(()), |page| check_page_matches(page, genesis))
        })
    }
}

/// Sends a bundle to the node, if `check` accepts the page's first statement.
///
/// # Errors
/// The first error of the bundle.
pub fn import_bundle(
    client: &mut Client,
    bytes: &[u8],
    check: impl FnOnce(&[u8]) -> Result<()>,
) -> Result<ImportReport> {
    let parts = BundleParts::from_records(
        bundle::verify_and_iter_records(bytes).map_err(ClientError::refused)?,
    )?;
    check(parts.genesis)?;
    let own = |bytes: &[u8]| Rdata(bytes.into());
    let said = parts.said.into_iter().map(|(kind, bytes)| (kind, own(bytes)));
    let carried = stage::upload_and_import(client, own(parts.genesis), parts.entries, said)?;

    if carried.outcome == ImportOutcome::Newer {
        warn_of_unstored_history(client, carried.page.page_id);
    }
    Ok(carried)
}

/// An import succeeds with its news, also if its earlier seals do not fit on the disk.
fn warn_of_unstored_history(client: &mut Client, page: Id) {
    let Some(status) = client.call_if_possible(calls::ReadStatus) else { return };

    for problem in status.problems {
        if let Some(InternalProblem::Trust(trust)) = problem.as_internal()
            && trust.page == page
            && matches!(trust.fault, TrustFault::Holes { cause: HistoryGapCause::NoSpace, .. })
        {
            client.warn_of_problem(&problem);
        }
    }
}

/// Sends an incremental bundle to the node (S10). With `page`, a name or the first digits of an id, a file of any other page is
/// refused.
pub fn import_incremental_bundle(
    client: &mut Client,
    file: &[u8],
    page: Option<&str>,
) -> Result<IncrementReport> {
    // A damaged file is refused before the data directory is opened.
    let found = read_page_id(file)?;
    if let Some(page) = page {
        check_page_id(file, client.resolve_page_id(page)?)?;
    }
    client.check_data_dir_mounted(&client.data_dir()?)?;
    if !client.daemon_runs()? && djdns_datadir::is_new(&client.data_dir()?) {
        return Err(ClientError::refused(IncrementError::NoPage { page: found }));
    }
    client.call(transfer::ImportIncrement { file: Rdata(file.into()) })
}

/// An incremental bundle with what follows the height `since` (S10).
pub fn export_increment(
    client: &mut Client,
    page: &str,
    since: u64,
) -> Result<(Vec<u8>, IncrementReport)> {
    let (file, report) = client.call(transfer::ExportIncrement { page: page.to_owned(), since })?;
    Ok((file.0.into_vec(), report))
}

/// Refuses a file whose page, or whose first page, has another id.
pub fn check_page_id(file: &[u8], expected: Id) -> Result<()> {
    let found = read_page_id(file)?;
    if found != expected {
        return Err(ClientError::refused(IncrementError::OtherPage { expected, found }));
    }
    Ok(())
}

/// The id of the page in a bundle, or of the first page in the file of a tree.
fn read_page_id(file: &[u8]) -> Result<Id> {
    if IncrementalBundle::matches_file_header(file) {
        let increment = IncrementalBundle::decode(file).map_err(IncrementError::from);
        return Ok(increment.map_err(ClientError::refused)?.page());
    }

    let first = bundle::split_first_bundle(file).map_or(file, |(first, _)| first);
    let mut records = bundle::verify_and_iter_records(first).map_err(ClientError::refused)?;
    let (_, genesis) = records.find(|(kind, _)| *kind == Kind::Genesis as u8).unwrap_or_default();
    Ok(Genesis::decode(genesis).map_err(ClientError::refused)?.id())
}

/// The contents of a bundle.
struct BundleParts<'b> {
    genesis: &'b [u8],
    entries: Vec<Rdata>,
    said: Vec<(u8, &'b [u8])>,
}

impl<'b> BundleParts<'b> {
    fn from_records(
        records: impl IntoIterator<Item = bundle::Record<'b>>,
    ) -> Result<BundleParts<'b>> {
        let mut genesis = None;
        let mut entries = Vec::new();
        let mut said = Vec::new();
        let bad_entries =
            |refusal| ClientError::refused(format!("the bundle's entries are invalid: {refusal}"));
        let out_of_memory = |_| input::out_of_memory_error("the bundle");
        let mut count = 0;
        for (kind, bytes) in records {
            if kind == bundle::ENTRIES {
                let before = count;
                bundle::visit_entries(bytes, &mut |_| count += 1).map_err(bad_entries)?;
                if count > FOUNDING_ENTRIES_MAX {
                    return Err(ClientError::refused(format!(
                        "the bundle founds a page with more than {FOUNDING_ENTRIES_MAX} names, which is the limit"
                    )));
                }
                entries.try_reserve(count - before).map_err(out_of_memory)?;
                entries.extend(bundle::read_entries(bytes).map_err(bad_entries)?);
                continue;
            }
            said.try_reserve(1).map_err(out_of_memory)?;
            match Kind::from_tag(kind) {
                Some(Kind::Genesis) if genesis.is_none() => genesis = Some(bytes),
                Some(Kind::Genesis) => {
                    return Err(ClientError::refused("the bundle has more than one page"));
                }
                Some(of) if of.is_said() => said.push((kind, bytes)),
                None if bundle::is_of_jump(kind) => said.push((kind, bytes)),
                _ => {
                    return Err(ClientError::refused(
                        message!("the bundle has a record of kind {kind}, which this version does not know")
                            .step("Use a newer version of djdns"),
                    ));
                }
            }
        }
        let genesis = genesis.ok_or_else(|| {
            ClientError::refused(
                "the bundle is incomplete: the page's founding statement is missing",
            )
        })?;
        Ok(BundleParts { genesis, entries, said })
    }
}

/// Refuses a bundle with another page than the command names.
fn check_page_matches(page: &str, genesis: &[u8]) -> Result<()> {
    let genesis = Genesis::decode(genesis).map_err(ClientError::refused)?;
    let id: Id = genesis.id();
    let by_name = Name::parse(page).is_ok_and(|name| name == genesis.raw().name);
    let by_id = parse::parse_id_prefix(page).is_ok_and(|prefix| id.has_hex_prefix(&prefix));
    if by_name || by_id {
        return Ok(());
    }
    Err(ActionError::OtherPageInBundle {
        page: page.to_owned(),
        name: genesis.raw().name.clone(),
        id,
    }
    .into())
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_page::{
        Page,
        genesis::{Parameters, RawGenesis},
        roster_rows,
    };

    use super::*;

    fn genesis() -> Vec<u8> {
        let roster = roster_rows([(SecretKey::from_seed(&[1; 32]).public(), 1)]);
        let name = Name::parse("ct").unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), 0, Id::ZERO);
        Page::found(raw, []).unwrap().1.genesis
    }

    #[test]
    fn a_bundle_is_imported_only_under_its_own_name() {
        let bytes = genesis();
        let id = Genesis::decode(&bytes).unwrap().id().to_string();
        let check = |page: &str, expect: bool| {
            assert_eq!(check_page_matches(page, &bytes).is_ok(), expect, "{page}");
        };
        check("ct", true);
        check("CT.", true);
        check(&id[..6], true);
        check("ff.ct", false);
        check(".", false);
    }

    #[test]
    fn records_of_a_bundle_are_sorted_by_kind() {
        let entries = bundle::write_entries(&[Rdata((*b"entry").into())]);
        let whole = vec![(1, &b"genesis"[..]), (0, &entries[..]), (2, b"operation"), (0, &entries)];
        let parts = BundleParts::from_records(whole).unwrap();
        assert_eq!((parts.genesis, parts.entries.len()), (&b"genesis"[..], 2));
        assert_eq!(parts.said, [(2, &b"operation"[..])]);
        let refused =
            |records: Vec<bundle::Record>| assert!(BundleParts::from_records(records).is_err());
        refused(vec![]);
        refused(vec![(2, b"operation")]);
        refused(vec![(1, b"a"), (1, b"b")]);
        refused(vec![(1, b"a"), (5, b"an acceptance")]);
        refused(vec![(1, b"a"), (99, b"from the future")]);
        refused(vec![(1, b"a"), (0, b"\xff")]);
    }
}
