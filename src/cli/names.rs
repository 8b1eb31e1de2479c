//! `djdns names`: lists, renames and imports names.

use std::{net::IpAddr, path::PathBuf};

use crate::{json::contract::prints, propose::batch::ProposedBatchJson};
use clap::{Args, Subcommand};
use djdns_api::text::display_domain;
use djdns_base::{
    id::Id,
    util::{
        message::{message, step},
        sort::CompactSort,
    },
};
use djdns_client::{
    ApplyOptions, ClientError, ListedName, LocalOptions, NameList, NamesOptions, ProposeOptions,
    Result,
    petition::zone::require_current_copy,
    propose::{apply::FileImport, hosts::SuffixPolicy, rename::rename},
};
use djdns_page::{name::Name, record::RecordType};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args,
    context::CommandContext,
    guesses,
    json::records::ListedRecordJson,
    local_names::{self, LocalChangesJson, LocalNameListJson},
    output,
    propose::{
        ProposerArgs,
        batch::{self, DryRunArgs},
    },
    sentences,
    table::{TextTable, text_cell},
    zone,
};

/// The names of one page in a list (choice: a search finds the other names).
const NAMES_PER_PAGE_MAX: usize = 2000;

/// List your names and what they lead to; rename or import names.
///
/// The list also shows what waits for votes, and which names lead nowhere. `djdns page export` prints a zone file.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns names ff.ct --find brick\n  djdns names --local")]
#[command(add = prints::<Vec<NameListJson>>().or::<LocalNameListJson>("with --local"))]
pub(crate) struct NamesCommand {
    /// Only this page: its name, or the first digits of its id [default: all your pages]
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: Option<String>,
    /// Only names or values with this text. A whole IP address finds no longer address
    #[arg(long, value_name = "TEXT")]
    find: Option<String>,
    /// The local names of this machine, in place of a page
    #[arg(long, global = true)]
    local: bool,
    #[command(subcommand)]
    action: Option<NamesSubcommand>,
}

#[derive(Subcommand)]
enum NamesSubcommand {
    /// Move the records of a name to another name, with one vote.
    ///
    /// Its wildcard and its service names, such as _smb._tcp, move too. The page's aliases, mail servers and other records that
    /// point to it get the new name. Other names below it stay.
    #[command(
        after_help = "EXAMPLE\n  djdns names rename shop.brickwindows.ff.ct store.ff.ct --as alice"
    )]
    #[command(add = prints::<ProposedBatchJson>())]
    Rename {
        /// The whole name
        #[arg(value_parser = args::parse_name)]
        old: Name,
        /// The new name, in the same page
        new: String,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    /// Add the names of a hosts file, or make a page match a zone file, with one vote.
    ///
    /// With a zone file, the names that the file lacks are deleted. Sites, services, music and links stay. Its SOA record or
    /// $ORIGIN chooses the page, or has to agree with the page that you name. $INCLUDE reads files in or below the zone file's folder.
    ///
    /// A hosts file only adds records. So do the local names of Pi-hole, dnsmasq and Unbound. dnsmasq's `address=` and Unbound's
    /// `redirect` zones also give a wildcard. Blocked names are ignored. The command names each other line that it leaves out, such
    /// as a loopback address, `dhcp-host=` or `include:`, and exits with 1. Save other formats, such as CSV and AdGuard's files, as a
    /// hosts file first.
    ///
    /// The page's name replaces the local endings `lan`, `home`, `home.arpa`, `local`, `localdomain`, `internal` and `fritz.box`.
    /// If names end in one public domain, the command offers to replace that ending too. Other public names are left out.
    ///
    /// If anything is left out, also for lack of free slots, the command proposes the rest, names what is missing, and exits with 1.
    ///
    /// With --local, the names of a hosts file, Pi-hole, dnsmasq or Unbound become local names, and keep their endings.
    #[command(after_help = "EXAMPLE\n  djdns names ff.ct import ff.ct.zone --dry-run --as alice")]
    #[command(add = prints::<ProposedBatchJson>().or::<LocalChangesJson>("with --local"))]
    Import {
        /// The file; `-` is standard input
        file: PathBuf,
        #[command(flatten)]
        dry_run: DryRunArgs,
        /// Consent to deleting names, and to undoing the work of other members or of your other machines. Do not ask about an ending
        #[arg(long)]
        yes: bool,
        /// Also delete the sites, services, music, agents, beacons and granted names that a zone file lacks
        #[arg(long)]
        prune: bool,
        /// In a list of names, replace this domain with the page's name, so that nas.example.com becomes nas
        #[arg(long, value_name = "DOMAIN", value_parser = args::parse_name)]
        ending: Option<Name>,
        #[command(flatten)]
        casting: ProposerArgs,
    },
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct NameListJson {
    page: Name,
    page_id: Id,
    names: Vec<ListedNameJson>,
    /// The number of names that are not listed. `djdns page export` has all.
    more: usize,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ListedNameJson {
    name: String,
    records: Vec<ListedRecordJson>,
    /// The number of records that are not listed.
    more: usize,
    #[serde(rename = "final")]
    is_final: bool,
    /// The open proposals that would change it.
    proposals: Vec<Id>,
    /// Why it leads nowhere, as a sentence.
    fault: Option<String>,
    /// For a claimed name, the addresses that it has in its subpage.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    subpage_addresses: Vec<IpAddr>,
    /// The records of a local name that wins over this name on this machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    local_records: Vec<ListedRecordJson>,
}

impl NamesCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.local {
            return self.run_local(context);
        }

        let list_changes = !context.json;
        match self.action {
            None => {
                let guess = self.page.clone();
                list(context, self.page, &self.find.unwrap_or_default()).inspect_err(|_| {
                    // The parser takes such a word for the page.
                    let tip = guess.and_then(|word| guesses::find_subcommand_tip("names", &word));
                    tip.into_iter().for_each(|tip| context.show_hint(tip));
                })
            }
            Some(NamesSubcommand::Rename { old, new, casting }) => {
                let options = ProposeOptions { list_changes, ..casting.options() };
                let proposed = rename(context, &old, &new, &options).map_err(|error| {
                    advise_request(error, "set NEW TYPE DATA --and 'delete OLD'")
                })?;

                // A rename back to the served name only withdraws, and the plan has said so.
                if proposed.changes.is_empty() && !context.json {
                    return Ok(());
                }
                batch::show(context, &proposed, false)
            }
            Some(NamesSubcommand::Import { file, dry_run, yes, prune, ending, casting }) => {
                let text = zone::read(context, &file)?.text;
                let page = context.choose_page_for_file(self.page, &text)?;
                if dry_run.exit_code {
                    require_current_copy(context, &page)?;
                }
                let options = ApplyOptions {
                    propose: ProposeOptions { list_changes, ..casting.options() },
                    dry_run: dry_run.is_set(),
                    yes,
                };
                let ending = SuffixPolicy::from_options(ending, yes);
                let proposed = FileImport { file: &file, text: &text, prune, ending }
                    .apply(context, &page, &options);
                let proposed =
                    proposed.map_err(|error| advise_request(error, "apply ZONE-FILE"))?;
                if dry_run.is_set() {
                    dry_run.show(context, &proposed)
                } else {
                    batch::show(context, &proposed, false)
                }
            }
        }
    }

    fn run_local(self, context: &mut CommandContext) -> Result<()> {
        if self.page.is_some() {
            return Err(ClientError::invalid(
                message!("local names are in no page, so --local takes no PAGE")
                    .step(step!("To search them, use " {"--find"})),
            ));
        }

        match self.action {
            None => {
                let options = NamesOptions::default().find(self.find.unwrap_or_default());
                local_names::list(context, &options.limit(NAMES_PER_PAGE_MAX))
            }
            Some(NamesSubcommand::Rename { .. }) => Err(ClientError::invalid(
                message!("only the names of a page can be renamed")
                    .step(step!("Run " ["djdns set NEW VALUE --local"] ", and then " ["djdns delete OLD --local"])),
            )),
            Some(NamesSubcommand::Import { file, dry_run, yes: _, prune, ending, casting }) => {
                local_names::refuse_proposer_options(&casting)?;
                if prune || ending.is_some() {
                    return Err(ClientError::invalid(
                        "--local only adds names, with their endings, so it takes no --prune or --ending",
                    ));
                }

                let text = zone::read(context, &file)?.text;
                let options = LocalOptions::default().dry_run(dry_run.is_set());
                let result = djdns_client::local_names::import(context, &file, &text, &options)?;
                context.has_differences = dry_run.exit_code && !result.changes.is_empty();
                local_names::show_changes(
                    context,
                    &result,
                    dry_run.is_set(),
                    "the file has no new names",
                )
            }
        }
    }
}

/// Tells a user without a vote which request makes the same change.
fn advise_request(error: ClientError, request: &str) -> ClientError {
    let ClientError::NotParticipant { key, page, command_page } = &error else { return error };

    ClientError::refused(
        message!(
            "{key} is not a member of {}, and so can only request changes",
            display_domain(page)
        )
        .step(step!("To ask the members: "["djdns request {command_page} {request}"])),
    )
}

fn list(context: &mut CommandContext, page: Option<String>, find: &str) -> Result<()> {
    let pages = page.map_or_else(|| context.own_page_ids(), |page| Ok(vec![page]))?;
    if pages.is_empty() {
        context.show_note(
            message!("you have no names of your own yet")
                .step(step!("To begin: "["djdns found mylab --alone"]))
                .joined(". ")
                .step(step!("For the demonstration: "["djdns names ff.ct"]))
                .joined(". ")
                .step(step!("For the local names of this machine: "["djdns names --local"])),
        );
    }

    let mut out = String::new();
    let mut reports = Vec::new();
    for page in pages {
        let options = NamesOptions::default().find(find).limit(NAMES_PER_PAGE_MAX);
        let NameList { page: origin, names, more, page_id } = context.names(&page, &options)?;

        if context.json {
            let names = names.iter().map(ListedNameJson::from).collect();
            reports.push(NameListJson { page: origin, page_id, names, more });
        } else if names.is_empty() && find.is_empty() {
            context.show_note(
                message!("{} has no names yet", display_domain(&origin))
                    .step(step!("To add a name: " ["djdns set NAME.{} ADDRESS", display_domain(&origin)]))
                    .joined(". "),
            );
        } else if names.is_empty() {
            context.show_note(format!("no name of {} has `{find}`", display_domain(&origin)));
        } else {
            out += &render_table(context, &page, &names)?;
            if more > 0 {
                out += &format!("and {more} more, which --find searches too\n");
            }
        }
    }
    if context.json { output::print_json(&reports) } else { context.print_paged(&out) }
}

impl From<&ListedName> for ListedNameJson {
    fn from(name: &ListedName) -> ListedNameJson {
        ListedNameJson {
            name: name.name.to_string(),
            records: name.records.iter().map(ListedRecordJson::from).collect(),
            more: name.more,
            is_final: name.is_final,
            proposals: name.proposals.clone(),
            fault: name.fault.clone(),
            subpage_addresses: name.subpage_addresses.clone(),
            local_records: name.local_records.iter().map(ListedRecordJson::from).collect(),
        }
    }
}

fn render_table(context: &mut CommandContext, page: &str, names: &[ListedName]) -> Result<String> {
    let mut ids: Vec<_> = names.iter().flat_map(|name| name.proposals.clone()).collect();
    ids.sort_compact();
    ids.dedup();
    let reviews = context.fetch_reviews(page, ids)?;
    let known = context.load_key_names();

    let mut table = TextTable::new(["NAME", "KIND", "LEADS TO"]);
    for name in names {
        let state = if name.is_final { "" } else { " (not final yet)" };
        let mut lines: Vec<(String, String)> = Vec::new();
        for record in name.descriptions() {
            // Where a claimed name leads says more than that it is a subpage.
            if record.rtype == RecordType::PAGE && !name.subpage_addresses.is_empty() {
                lines.extend(name.subpage_addresses.iter().map(|address| {
                    ("address".to_owned(), format!("{address}, set by its owner{state}"))
                }));
            } else {
                let value = record.value_with_detail();
                lines.push((record.label.to_lowercase(), format!("{value}{state}")));
            }
        }
        for record in name.local_records.iter().map(|record| &record.description) {
            let value = format!("{} (wins on this machine)", record.value_with_detail());
            lines.push((format!("local {}", record.label.to_lowercase()), value));
        }
        if name.more > 0 {
            lines.push((String::new(), format!("and {} more", name.more)));
        }
        lines.extend(name.fault.clone().map(|fault| ("dead".to_owned(), fault)));
        for id in &name.proposals {
            let aim = reviews
                .get(*id)
                .map(|review| sentences::render_text(&review.description.aim(), &known));
            let id = reviews.get(*id).map_or(*id, djdns_api::sentence::ChangeReview::shown_id);
            lines.push((
                "proposed".to_owned(),
                format!("{} waits for votes {}", id.short(), aim.unwrap_or_default()),
            ));
        }

        for (kind, value) in lines {
            table.add_row([
                text_cell(display_domain(&name.name)),
                text_cell(kind),
                text_cell(output::sanitize(&value)),
            ]);
        }
    }
    Ok(table.render(context.style))
}
