//! `djdns page export`: writes a page as a zone file, as JSON, or as a signed bundle.

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::{Args, ValueEnum, builder::ArgPredicate};
use djdns_api::draft::PageSelector;
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, ExportFormat, ExportOptions, Result, bundle,
    pages::export::{ExportedPage, is_export},
    tree_file,
};

use super::visit;
use crate::{args, context::CommandContext, out::OutputPlace};

/// Write a page to a file.
///
/// A zone file (RFC 1035) or JSON has the current records, for other DNS software and for scripts. A
/// bundle has every signed statement, so that another node can check and use the page. A snapshot is a
/// bundle without the history, which every version of djdns imports.
///
/// --height writes the records as an earlier seal made them final. `djdns page history --details` shows the heights.
/// To restore these records, propose the file with `djdns names PAGE import FILE`.
///
/// --since writes a small bundle with only the later seals, the open proposals and votes, and the signatures of the next seal.
/// With such files and `djdns page carry`, a club makes changes final without any network.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page export ff.ct > ff.ct.zone\n  djdns page export ff.ct \
                  --format bundle -o ff.ct.bundle\n  djdns page export ff.ct --height 41 -o before.zone\n  \
                  djdns page export ff.ct --since 0 -o news.bundle"
)]
#[command(add = prints::<ExportedPage>().with_note("with -o, it goes to the file"))]
pub(crate) struct ExportPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The file format
    #[arg(
        long,
        default_value = "zone",
        default_value_if("tree", "true", "bundle"),
        default_value_if("since", ArgPredicate::IsPresent, "bundle")
    )]
    format: Format,
    /// Write the records as they were at this height [default: the current records]
    #[arg(long, value_name = "N")]
    height: Option<u64>,
    /// Also write all stored pages below the page, as bundles or snapshots. `djdns page carry` reads the file
    #[arg(long, conflicts_with = "height")]
    tree: bool,
    /// Write a bundle with only what follows this height, for a machine that has the page up to there
    #[arg(long, value_name = "HEIGHT", conflicts_with_all = ["height", "tree"])]
    since: Option<u64>,
    /// Write to this file instead of standard output
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Replace the file even if it is no earlier export. A key is never replaced
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    /// A zone file
    Zone,
    /// All signed statements
    Bundle,
    /// A bundle without the history: the sealed state with its proof, and open proposals
    Snapshot,
    /// One JSON object
    Json,
}

impl ExportPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let format = match if context.json { Format::Json } else { self.format } {
            Format::Zone => ExportFormat::Zone,
            Format::Bundle => ExportFormat::Bundle,
            Format::Snapshot => ExportFormat::Snapshot,
            Format::Json => ExportFormat::Json,
        };
        let options = ExportOptions { format, height: self.height };
        options.check()?;
        if self.tree && matches!(format, ExportFormat::Zone | ExportFormat::Json) {
            return Err(ClientError::invalid(
                message!("a tree is written as bundles or snapshots")
                    .step(step!("Omit " {"--format"} " and " {"--json"}))
                    .joined(". "),
            ));
        }
        if self.since.is_some() && format != ExportFormat::Bundle {
            return Err(ClientError::invalid(
                message!("--since writes a bundle")
                    .step(step!("Omit " {"--format"} " and " {"--json"}))
                    .joined(". "),
            ));
        }
        let name = context.page_name(&self.page).ok();
        let is_earlier =
            |head: &[u8]| name.as_ref().is_some_and(|name| is_export(head, format, name));
        let place = OutputPlace::check(context, self.output.as_deref(), &is_earlier, self.yes)?;
        let mut out = place.open()?;
        if matches!(format, ExportFormat::Bundle | ExportFormat::Snapshot) && out.is_terminal() {
            return Err(ClientError::refused(
                message!("a bundle is binary and cannot be shown on a terminal")
                    .step(step!("Write it to a file with "["-o FILE"])),
            ));
        }
        if let Some(since) = self.since {
            let (file, report) = bundle::export_increment(context, &self.page, since)?;
            out.write(&file)?;
            out.finish()?;
            visit::report_export(context, &report);
            return Ok(());
        }
        if self.tree {
            tree_file::export(context, &self.page, &options, &mut out)?;
        } else {
            context.export_page(&self.page, &options, &mut out)?;
        }
        out.finish()
    }
}
