//! `djdns site`: publishes a folder as the site of a name, lists sites, and removes them.

pub(crate) mod get;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use djdns_api::text::{display_domain, shell_word::quote_page_name};
use djdns_base::{
    id::Id,
    util::{
        message::{message, step},
        plural::{format_count, size},
    },
};
use djdns_cli::{
    args,
    context::CommandContext,
    json::{contract::prints, proposals::ProposalJson},
    output,
    output::sanitize,
    propose,
    propose::ProposerArgs,
    table::{TextTable, number_cell, text_cell},
};
use djdns_client::Result;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    api::{Site, SiteCopyState, SiteList},
    client::{LeftOutReason, PublishOptions, PublishedSite},
    findings::SiteFindings,
};
use crate::client::{list_sites, locate_site, publish_site, unpublish_site};

/// Publish a folder as a web site, or list, get and remove sites.
///
/// A site needs no web server. The members of its page vote on each version, and every node that follows the
/// page serves it to its own browser.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns site list")]
pub(crate) struct SiteCommand {
    #[command(subcommand)]
    action: SiteSubcommand,
}

#[derive(Subcommand)]
enum SiteSubcommand {
    /// Propose the files of a folder as the site of a name.
    ///
    /// Voters see which files change, and can open a preview. Keep `djdns serve` running until another host of the page
    /// has fetched the files. Everything in the folder becomes public, except symbolic links, the files of file managers,
    /// and names that begin with a dot; `.well-known` is included. Other records of the name stay.
    ///
    /// The command refuses a file that has a secret, such as a key or a password, an archive that it cannot search, and a
    /// file that fewer users can read than the start page. It asks before it drops access rules, such as those of `.htaccess`.
    /// It also refuses a compressed copy that differs from its file, such as an old `index.html.gz`.
    ///
    /// The command names the other hosts that the files mention, links that lead nowhere, and the lines of `_redirects` and
    /// `_headers` that are not supported.
    ///
    /// To publish a new version, run the command again. Only the changed parts are transferred. `djdns propose PAGE
    /// revert ID` brings a version from `djdns site versions` back. If an older folder would undo another member's
    /// change, or one that you made on another machine, the command names the files and asks.
    #[command(after_help = "EXAMPLE\n  djdns site publish public/ club.ff.ct --as alice")]
    #[command(add = prints::<PublishedJson>())]
    Publish {
        /// The folder with index.html
        #[arg(value_name = "FOLDER")]
        folder: PathBuf,
        /// The site's full name, such as www.ourclub
        #[arg(value_name = "NAME", value_parser = args::parse_name)]
        name: Name,
        /// Check the folder, its links and its rules. Store and propose nothing
        #[arg(long)]
        dry_run: bool,
        /// Publish the folder even if that undoes the work of other members or of your other machines, or drops access rules
        #[arg(long)]
        yes: bool,
        /// Publish this file although it may be secret. A subfolder allows its private files and its archives. May be repeated
        #[arg(long, value_name = "FILE")]
        allow_secret: Vec<PathBuf>,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    /// List the served and the proposed sites, and whether this machine has their files.
    ///
    /// The column COPY is `complete`; `fetching`, if this node hosts the page; `too large`, if the page's sites exceed
    /// `sites-host-size`; `on demand`, if files are fetched when a browser requests them; or `invalid`.
    #[command(after_help = "EXAMPLE\n  djdns site list")]
    #[command(add = prints::<SiteList>())]
    List,
    Get(get::SiteGetCommand),
    Versions(get::SiteVersionsCommand),
    /// Propose to remove the site of a name.
    ///
    /// Other records of the name stay. Nodes keep the files for 30 days, so that the change can be reverted.
    #[command(after_help = "EXAMPLE\n  djdns site unpublish old.ff.ct --as alice")]
    #[command(add = prints::<ProposalJson>().or::<()>("if no vote is needed"))]
    Unpublish {
        /// The site's full name
        #[arg(value_name = "NAME", value_parser = args::parse_name)]
        name: Name,
        #[command(flatten)]
        casting: ProposerArgs,
    },
}

/// The JSON output of `site publish`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PublishedJson<'a> {
    name: &'a Name,
    version: Id,
    files: usize,
    bytes: u64,
    new_bytes: u64,
    left_out: Vec<LeftOutJson<'a>>,
    operation: Option<ProposalJson<'a>>,
    findings: &'a SiteFindings,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LeftOutJson<'a> {
    path: &'a str,
    /// `hidden`, `link`, `special` or `file-manager`.
    reason: &'static str,
}

impl SiteCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.action {
            SiteSubcommand::Publish { folder, name, dry_run, yes, allow_secret, casting } => {
                if !folder.exists() && Path::new(&display_domain(&name)).is_dir() {
                    context.show_hint(
                        message!("the folder comes first")
                            .step(step!(["djdns site publish FOLDER NAME"]))
                            .joined(": "),
                    );
                }

                let name = if casting.author.key.is_some() {
                    name
                } else {
                    context.qualify_with_club(&name)
                };
                let options = PublishOptions {
                    propose: casting.options(),
                    dry_run,
                    yes,
                    allowed_secrets: allow_secret,
                };
                let published = publish_site(context, &folder, &name, &options)?;
                match context.json {
                    true => output::print_json(&published_to_json(&name, &published)),
                    false => print_published_site(context, &name, &published, dry_run),
                }
            }
            SiteSubcommand::Get(get) => get.run(context),
            SiteSubcommand::Versions(versions) => versions.run(context),
            SiteSubcommand::List => {
                let report = list_sites(context)?;
                if context.json {
                    return output::print_json(&report);
                }
                if report.sites.is_empty() {
                    context.show_note(
                        message!("no page here has a site")
                            .step(step!("Publish one: "["djdns site publish FOLDER NAME"]))
                            .joined(". "),
                    );
                    return Ok(());
                }
                context.print_paged(&format_site_list(&report, context))
            }
            SiteSubcommand::Unpublish { name, casting } => {
                let Some(proposal) = unpublish_site(context, &name, &casting.options())? else {
                    return if context.json { output::print_json(&()) } else { Ok(()) };
                };
                let page = locate_site(context, &name)?.selector;
                propose::print_proposal(context, &page, &proposal)
            }
        }
    }
}

fn published_to_json<'a>(name: &'a Name, published: &'a PublishedSite) -> PublishedJson<'a> {
    let left_out = published.left_out.iter().map(|file| LeftOutJson {
        path: &file.path,
        reason: match file.reason {
            LeftOutReason::Hidden => "hidden",
            LeftOutReason::Link => "link",
            LeftOutReason::Special => "special",
            LeftOutReason::FileManager => "file-manager",
        },
    });
    PublishedJson {
        name,
        version: published.version,
        files: published.files,
        bytes: published.bytes,
        new_bytes: published.new_bytes,
        left_out: left_out.collect(),
        operation: published.proposal.as_ref().map(Into::into),
        findings: &published.findings,
    }
}

/// Prints the proposal's id to standard output, and the rest to standard error.
fn print_published_site(
    context: &mut CommandContext,
    name: &Name,
    published: &PublishedSite,
    dry_run: bool,
) -> Result<()> {
    let PublishedSite { version, files, bytes, new_bytes, .. } = published;
    if dry_run {
        let files = format_count(*files, "file");
        let bytes = size(*bytes);
        return output::print(&format!("version {}: {files}, {bytes}\n", version.short()));
    }
    if context.details {
        let version = version.short();
        let stored = size(*new_bytes);
        context.show_note(format!(
            "version {version}: stored {stored} that this machine did not have"
        ));
    }
    let Some(proposal) = &published.proposal else { return Ok(()) };
    let page = locate_site(context, name)?.selector;
    propose::print_proposal(context, &page, proposal)?;
    if proposal.votes_needed.is_some() {
        let page = quote_page_name(&page);
        let id = proposal.id.short();
        context.show_note(step!("other members approve it with "["djdns vote {page} {id}"]));
    }
    Ok(())
}

fn format_site_list(report: &SiteList, context: &CommandContext) -> String {
    let mut table = TextTable::new(["NAME", "STATE", "VERSION", "FILES", "SIZE", "COPY"]);
    for site in &report.sites {
        table.add_row([
            text_cell(if context.details {
                site.name.to_string()
            } else {
                display_domain(&site.name)
            }),
            text_cell(
                site.proposal.map_or("served".to_owned(), |id| format!("proposal {}", id.short())),
            ),
            text_cell(site.version.short()),
            number_cell(site.files),
            number_cell(size(site.bytes)),
            text_cell(format_copy_state(site)),
        ]);
    }
    if !context.details {
        table.remove_column("VERSION");
    }
    let (head, rows) = table.lines(context.style);
    let mut out: String = head.into_iter().map(|head| head + "\n").collect();
    // An address has a line of its own, so that a narrow table does not cut it.
    for (row, site) in rows.into_iter().zip(&report.sites) {
        out += &(row + "\n");
        let note = site.error.as_ref().map(ToString::to_string).or_else(|| site.url.clone());
        out.extend(note.map(|line| format!("    {}\n", sanitize(&line))));
    }
    if report.more > 0 {
        out += &format!("and {} more\n", report.more);
    }
    let limit = report.max_bytes.map_or_default(|max| format!(" of {}", size(max)));
    out + &format!("disk space, with previous versions: {}{limit}\n", size(report.stored_bytes))
}

/// The state of this machine's copy, with the stored share of an incomplete copy.
fn format_copy_state(site: &Site) -> String {
    let state = match site.copy {
        SiteCopyState::Complete => "complete",
        SiteCopyState::Fetching => "fetching",
        SiteCopyState::OnDemand => "on demand",
        SiteCopyState::TooLarge => "too large",
        SiteCopyState::Invalid => "invalid",
    };
    match (site.stored_bytes * 100).checked_div(site.bytes) {
        Some(percent @ 1..100) => format!("{state} ({percent} % stored)"),
        _ => state.to_owned(),
    }
}
