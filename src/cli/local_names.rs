//! The option `--local` of `set`, `add`, `delete` and `names`: shows local names and their changes.

use djdns_api::text::display_domain;
use djdns_base::util::{
    message::{message, step},
    plural::format_count,
};
use djdns_client::{
    ClientError, NamesOptions, Result,
    local_names::{self, LocalChanges, LocalName, LocalSource},
};
use djdns_config::system_dns;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    context::CommandContext,
    json::records::ListedRecordJson,
    output,
    proposals::render_diff_line,
    propose::ProposerArgs,
    table::{TextTable, text_cell},
};

/// Changes of local names.
#[derive(Serialize, JsonSchema)]
pub(crate) struct LocalChangesJson<'a> {
    /// The configuration file that stores the names.
    file: String,
    /// Empty if nothing had to change.
    changes: Vec<LocalChangeJson<'a>>,
    dry_run: bool,
    /// Whether a running daemon has applied the changes.
    in_force: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LocalChangeJson<'a> {
    name: &'a str,
    /// Removed values with `-`, then added values with `+`.
    diff: &'a [String],
}

/// The local names of this machine.
#[derive(Serialize, JsonSchema)]
pub(crate) struct LocalNameListJson<'a> {
    names: Vec<LocalNameJson<'a>>,
    /// The number of names that are not listed.
    more: usize,
    /// Whether the names of the hosts file are left out, because it is as long as a blocklist.
    long_hosts_file: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LocalNameJson<'a> {
    name: &'a Name,
    records: Vec<ListedRecordJson>,
    source: LocalSource,
    /// Whether it hides its public records of all other types.
    only: bool,
    blocked: bool,
    /// The page whose records for this name it hides.
    hides_page: Option<&'a Name>,
    /// The page that answers instead.
    hidden_by_page: Option<&'a Name>,
}

/// Refuses the options of a proposal.
pub(crate) fn refuse_proposer_options(proposer: &ProposerArgs) -> Result<()> {
    if proposer.has_any_option() {
        return Err(ClientError::invalid(
            "a local name needs no key and no vote, so --local takes no --as, --no-vote or --reason",
        ));
    }
    Ok(())
}

/// `if_unchanged` is the note if nothing had to change.
pub(crate) fn show_changes(
    context: &mut CommandContext,
    result: &LocalChanges,
    is_dry_run: bool,
    if_unchanged: &str,
) -> Result<()> {
    if context.json {
        let changes = result.changes.iter();
        output::print_json(&LocalChangesJson {
            file: result.file.display().to_string(),
            changes: changes
                .map(|one| LocalChangeJson { name: &one.name, diff: &one.diff })
                .collect(),
            dry_run: is_dry_run,
            in_force: result.is_in_force,
        })?;
    } else {
        let lines = result.changes.iter().flat_map(|change| &change.lines);
        let text: String = lines.map(|line| render_diff_line(line, context.style) + "\n").collect();
        output::print(&text)?;
    }

    let names = format_count(result.changes.len(), "local name");
    let file = result.file.display();
    context.show_note(if result.changes.is_empty() {
        format!("{if_unchanged}. Nothing was changed")
    } else if is_dry_run {
        format!("this would change {names}. Nothing was saved")
    } else if result.is_in_force {
        format!("changed {names} in {file}")
    } else {
        format!("changed {names} in {file}\nThis takes effect when djdns starts")
    });
    Ok(())
}

/// `djdns names --local`.
pub(crate) fn list(context: &mut CommandContext, options: &NamesOptions) -> Result<()> {
    let list = local_names::list(context, options)?;
    if context.json {
        return output::print_json(&LocalNameListJson {
            names: list.names.iter().map(to_json).collect(),
            more: list.more,
            long_hosts_file: list.has_long_hosts_file,
        });
    }

    if list.names.is_empty() {
        context.show_note(match options.find.as_deref().filter(|text| !text.is_empty()) {
            Some(text) => message!("no local name has `{text}`"),
            None => message!("this machine has no local names")
                .step(step!("To add one: "["djdns set NAME ADDRESS --local"]))
                .joined(". "),
        });
    } else {
        let mut text = render_table(context, &list.names);
        if list.more > 0 {
            text += &format!("and {} more, which --find searches too\n", list.more);
        }
        context.print_paged(&text)?;
    }
    if list.has_long_hosts_file {
        context.show_note(
            message!("{} is too long to be listed", system_dns::hosts_file().display())
                .step(step!(["djdns explain NAME"] " shows whether it has a name"))
                .joined(". "),
        );
    }
    Ok(())
}

fn to_json(local: &LocalName) -> LocalNameJson<'_> {
    LocalNameJson {
        name: &local.name,
        records: local.records.iter().map(ListedRecordJson::from).collect(),
        source: local.source,
        only: local.is_only,
        blocked: local.is_blocked,
        hides_page: local.hides_page.as_ref(),
        hidden_by_page: local.hidden_by_page.as_ref(),
    }
}

fn render_table(context: &CommandContext, names: &[LocalName]) -> String {
    let mut table = TextTable::new(["NAME", "KIND", "LEADS TO", "NOTE"]);
    let mut has_notes = false;
    for local in names {
        let mut rows: Vec<(String, String)> = Vec::new();
        if local.is_blocked {
            rows.push(("blocked".to_owned(), "nowhere".to_owned()));
        } else {
            let records = local.records.iter().map(|record| &record.description);
            rows.extend(records.map(|one| (one.label.to_lowercase(), one.value_with_detail())));
            if local.is_only {
                rows.push(("only".to_owned(), "no records of other types".to_owned()));
            }
        }

        let note = describe_standing(local);
        has_notes |= !note.is_empty();
        for (kind, value) in rows {
            table.add_row([
                text_cell(display_domain(&local.name)),
                text_cell(kind),
                text_cell(output::sanitize(&value)),
                text_cell(&note),
            ]);
        }
    }
    if !has_notes {
        table.remove_column("NOTE");
    }
    table.render(context.style)
}

/// Where a name is stored, unless in the settings, and whether it or a page answers.
fn describe_standing(local: &LocalName) -> String {
    let mut notes = Vec::new();
    if local.source == LocalSource::HostsFile {
        notes.push(format!("from {}", system_dns::hosts_file().display()));
    }
    if let Some(page) = &local.hides_page {
        notes.push(format!("hides this name of the page {}", display_domain(page)));
    }
    if let Some(page) = &local.hidden_by_page {
        notes.push(format!("not used: the page {} answers", display_domain(page)));
    }
    notes.join("; ")
}
