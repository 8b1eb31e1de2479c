//! `djdns page import`: imports a zone file as operations, or a bundle as a page.

use std::path::PathBuf;

use clap::Args;

use super::{carry, visit};
use crate::{
    api::request::PageSelector,
    cli::{
        args,
        context::CommandContext,
        propose::{self, ProposerArgs},
        zone,
    },
    client::{
        ApplyOptions, ProposeOptions, Result,
        bundle::import_incremental_bundle,
        propose::{apply, hosts::SuffixPolicy},
    },
    governance::increment::IncrementalBundle,
    page::bundle,
};

/// Import a zone file or a hosts file as proposals, or a bundle as a page.
///
/// A zone file (RFC 1035) is compared with the page. All differences are proposed as one batch, with
/// your vote, as by `djdns names PAGE import FILE`. Links, sites, services and granted names stay. A hosts file
/// or a Pi-hole's list of names only adds records. A bundle from `djdns page
/// export` is checked and added, as by `djdns page carry`.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page import ff.ct ff.ct.zone --as alice\n  djdns page import ct ct.bundle"
)]
pub(crate) struct ImportPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The file; `-` is standard input
    file: PathBuf,
    /// Consent to deleting names, and to undoing the work of other members
    #[arg(long)]
    yes: bool,
    /// Also delete the sites, services, music, agents, beacons and granted names that the zone file lacks
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    casting: ProposerArgs,
}

impl ImportPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let bytes = zone::read(&self.file)?;
        if IncrementalBundle::matches_file_header(&bytes) {
            let report = import_incremental_bundle(context, &bytes, Some(&self.page))?;
            return visit::report_import(context, &report, &self.file);
        }
        if bundle::is_bundle(&bytes) {
            let imported = context.import_with_report(&bytes, Some(&self.page))?;
            return carry::print_import_result(context, &imported);
        }
        let propose = ProposeOptions { list_changes: !context.json, ..self.casting.options() };
        let options = ApplyOptions { propose, dry_run: false, yes: self.yes };
        let ending = SuffixPolicy::from_options(None, self.yes);
        let import =
            apply::FileImport { file: &self.file, text: &bytes, prune: self.prune, ending };
        propose::apply_zone_file(context, &self.page, &import, &options)
    }
}
