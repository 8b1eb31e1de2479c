//! `djdns page carry`: imports a bundle (N8), which may be incremental (S10).

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    page::ImportOutcome,
    report::{ImportReport, PageSummary},
    text::{display_domain_ascii, shell_word::shell_quote, steps},
};
use djdns_base::{
    id::Id,
    util::{
        message::{Message, message, step},
        plural::format_count,
    },
};
use djdns_client::{
    ClientError, Result,
    bundle::{check_page_id, import_incremental_bundle},
    pages::anchor::NewAnchor,
    petition::parse_page_id,
    tree_file,
};
use djdns_governance::increment::IncrementalBundle;
use djdns_page::{bundle, name::Name};

use super::visit;
use crate::{anchor, context::CommandContext, output, zone};

/// Import a bundle, a file with a signed copy of a page or of a whole tree.
///
/// All signatures are checked. If the page is already on this machine, only new statements are added; an older
/// bundle changes nothing. If the bundle has a different history, the page stays unchanged until you choose a history
/// with `djdns page choose`.
///
/// An imported page is not trusted. If its name comes from another page, that page stays in use unless you give
/// --replace, and the command shows which of that page's members have signed anything on the imported page.
///
/// A file from `djdns page export --since` also has the signatures of the next seal. This machine adds its own, and the command
/// says whose machine the file should visit next. In this way a club decides without any network.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page carry ct.bundle")]
#[command(add = prints::<ImportReport>().or::<tree_file::TreeImportReport>("for a tree").or::<visit::IncrementImportJson>("for the newest changes"))]
pub(crate) struct ImportBundleCommand {
    /// The file; `-` is standard input
    file: PathBuf,
    /// Also trust the page for its name, in place of the page that the name comes from now
    #[arg(long)]
    replace: bool,
    /// Refuse the file unless its page has this whole id. Any page can have the same name
    #[arg(long, value_name = "PAGE-ID", value_parser = parse_page_id)]
    id: Option<Id>,
}

impl ImportBundleCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        context.allow_creating_data_dir();
        let Some(bytes) = zone::read_if_header_matches(&self.file, bundle::is_bundle)? else {
            if self.file.as_os_str() == "-" {
                return Err(ClientError::refused(
                    message!("standard input is not a bundle")
                        .step("If noise has damaged its beginning, ask for the same file again"),
                ));
            }
            return Err(ClientError::refused(
                message!("{} is not a bundle", self.file.display()).step(step!(
                    "To create a bundle, run "["djdns page export PAGE --format bundle"]
                )),
            ));
        };
        if let Some(expected) = self.id {
            check_page_id(&bytes, expected)?;
        }

        if IncrementalBundle::matches_file_header(&bytes) {
            if self.replace {
                return Err(ClientError::invalid(
                    message!(
                        "--replace needs a whole bundle, and this file has only the newest changes"
                    )
                    .step(step!("Omit " {"--replace"})),
                ));
            }
            let report = import_incremental_bundle(context, &bytes, None)?;
            return visit::report_import(context, &report, &self.file);
        }
        if tree_file::is_tree_file(&bytes) {
            return import_tree(context, &bytes, self.replace);
        }

        let mut carried = djdns_client::bundle::import_bundle(context, &bytes, |_| Ok(()))?;
        if !self.replace || carried.outcome == ImportOutcome::Fork {
            return print_import_result(context, &carried);
        }
        let page = carried.page.page_id;
        let anchor = NewAnchor { name: &carried.page.name, page, replaces: true };
        let trusted = anchor.trust(context)?;
        carried.page = context.page_summary(&page.to_string())?;
        print_import_result(context, &carried)?;
        if context.json { Ok(()) } else { anchor::print_trusted_page(context, &trusted) }
    }
}

fn import_tree(context: &mut CommandContext, file: &[u8], replaces: bool) -> Result<()> {
    let tree = tree_file::import_tree(context, file)?;
    if context.json {
        output::print_json(&tree)?;
    } else {
        for carried in &tree.pages {
            let is_new = carried.outcome == ImportOutcome::New;
            let line = describe_import_outcome(carried)
                .filter(|_| !is_new)
                .unwrap_or_else(|| format!("{} is added", carried.page.name));
            output::print(&(line + "\n"))?;
        }
    }
    // The pages below a refused page are skipped because of that refusal.
    if tree.unlinked > 0 && (tree.problems.is_empty() || tree.is_damaged) {
        context.show_note(format!(
            "skipped {} that no page above links to",
            format_count(tree.unlinked, "page")
        ));
    }

    if let Some(top) = tree.pages.first() {
        if replaces {
            NewAnchor { name: &top.page.name, page: top.page.page_id, replaces }.trust(context)?;
        } else if let Some(hint) = suggest_link_commands(&top.page) {
            let hint = describe_replaced_page(context, &top.page).unwrap_or(hint);
            context.show_note(hint);
        }
    }

    if tree.problems.is_empty() {
        return Ok(());
    }
    let taken = format_count(tree.pages.len(), "page");
    let remedy = tree.is_damaged.then(|| step!("Copy the whole file again"));
    Err(ClientError::refused(
        message!("only {taken} of the file could be taken")
            .cause(tree.problems.join("\n"))
            .step(remedy),
    ))
}

/// The comparison with the page in use, if the imported page would replace one.
fn describe_replaced_page(context: &mut CommandContext, imported: &PageSummary) -> Option<String> {
    let PageSummary { name, page_id: page, .. } = imported;
    let anchor = NewAnchor { name, page: *page, replaces: false };
    // The import has succeeded, with or without a comparison.
    let comparison =
        anchor.compare_with_current(context).ok()?.filter(|comparison| comparison.needs_consent)?;
    Some(format!(
        "{}\nThe page in use stays in use.\nTo replace it: djdns page join {} {page}",
        anchor.describe_comparison(context, &comparison),
        shell_quote(name)
    ))
}

/// Prints the result of an import.
///
/// # Errors
/// When the bundle contradicts the page on this machine.
pub(crate) fn print_import_result(
    context: &mut CommandContext,
    carried: &ImportReport,
) -> Result<()> {
    if context.json {
        output::print_json(carried)?;
    } else if let Some(sentence) = describe_import_outcome(carried) {
        output::print(&(sentence + "\n"))?;
    }
    let outcome = carried.outcome;
    if outcome == ImportOutcome::Fork {
        return Err(ClientError::refused(describe_history_conflict(carried)));
    }
    if let Some(hint) =
        suggest_link_commands(&carried.page).filter(|_| outcome == ImportOutcome::New)
    {
        let hint = describe_replaced_page(context, &carried.page).unwrap_or(hint);
        context.show_note(hint);
    }
    Ok(())
}

fn describe_import_outcome(carried: &ImportReport) -> Option<String> {
    let ImportReport { page, statements, seals, brought, .. } = carried;
    let name = &page.name;
    Some(match carried.outcome {
        ImportOutcome::New => page.page_id.to_string(),
        ImportOutcome::Newer => {
            format!("{name} is updated with {}", format_count(seals + statements, "new statement"))
        }
        ImportOutcome::Nothing if *brought < page.height => {
            format!("nothing is new: {name} is newer on this machine than in the bundle")
        }
        ImportOutcome::Nothing => format!("nothing is new: {name} already has all of this bundle"),
        ImportOutcome::Fork | ImportOutcome::Unknown => return None,
    })
}

fn describe_history_conflict(carried: &ImportReport) -> Message {
    message!("the bundle has another history of {} than this machine", carried.page.name)
        .cause("The page is unchanged, and the history from the bundle is kept as evidence.")
        .step(steps::status_shows("what you can do"))
}

/// The commands that make an unlinked page resolve.
fn suggest_link_commands(page: &PageSummary) -> Option<String> {
    let PageSummary { name, page_id, linked: false, .. } = page else { return None };
    let typed = |name: &Name| shell_quote(display_domain_ascii(name));
    let join = format!("djdns page join {} {page_id}", typed(name));
    let above = name.parent().and_then(|above| {
        let label = name.relative_to(&above).ok()?;
        let above = typed(&above);
        let label = shell_quote(label);
        Some(format!("djdns propose {above} link {label} {page_id}"))
    });
    let link = above.map_or(String::new(), |link| {
        format!("\nTo make it resolve for all users of the parent page: {link}")
    });
    Some(format!("its names do not resolve yet\nTo use it on this machine: {join}{link}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn carried(
        outcome: ImportOutcome,
        statements: usize,
        seals: usize,
        brought: u64,
    ) -> ImportReport {
        let forked = (outcome == ImportOutcome::Fork).then_some(1);
        let page = PageSummary { height: 2, forked, ..PageSummary::example("ct.") };
        ImportReport { page, outcome, statements, seals, brought }
    }

    #[test]
    fn the_result_of_an_import_is_one_sentence() {
        let check = |carried: ImportReport, expect: Option<&str>| {
            assert_eq!(describe_import_outcome(&carried).as_deref(), expect, "{carried:?}");
        };
        check(carried(ImportOutcome::New, 5, 2, 2), Some(&"5f".repeat(32)));
        check(carried(ImportOutcome::Newer, 5, 1, 2), Some("ct. is updated with 6 new statements"));
        check(carried(ImportOutcome::Newer, 1, 0, 2), Some("ct. is updated with 1 new statement"));
        let older = "nothing is new: ct. is newer on this machine than in the bundle";
        check(carried(ImportOutcome::Nothing, 0, 0, 1), Some(older));
        let same = "nothing is new: ct. already has all of this bundle";
        check(carried(ImportOutcome::Nothing, 0, 0, 2), Some(same));
        check(carried(ImportOutcome::Fork, 0, 0, 2), None);
        assert!(
            describe_history_conflict(&carried(ImportOutcome::Fork, 0, 0, 2))
                .fact
                .contains("another history of ct.")
        );
    }

    #[test]
    fn an_unlinked_page_comes_with_a_hint() {
        let check = |name: &str, linked: bool, expect: Option<&str>| {
            let page = PageSummary { linked, ..PageSummary::example(name) };
            assert_eq!(
                suggest_link_commands(&page),
                expect.map(|hint| hint.replace("ID", &"5f".repeat(32))),
                "{name}"
            );
        };
        let begin = "its names do not resolve yet\nTo use it on this machine: ";
        check("a.ct.", true, None);
        check(".", false, Some(&format!("{begin}djdns page join . ID")));
        let both = "djdns page join a.ct ID\n\
         To make it resolve for all users of the parent page: djdns propose ct link a ID";
        check("a.ct.", false, Some(&format!("{begin}{both}")));
        let both = "djdns page join ct ID\n\
         To make it resolve for all users of the parent page: djdns propose . link ct ID";
        check("ct.", false, Some(&format!("{begin}{both}")));
        let both = both.replace(" ct ", r" 'x\032y' ");
        check(r"x\032y.", false, Some(&format!("{begin}{both}")));
    }
}
