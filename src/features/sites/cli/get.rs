//! `djdns site get` and `djdns site versions`: give the files of a site back.

use std::path::PathBuf;

use crate::{api::VersionState, client::get::SiteCopyReport};
use clap::Args;
use djdns_api::{failure::Failure, text::steps};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{
        message::{message, step},
        plural::{format_count, singular_or_plural},
    },
};
use djdns_cli::{args, context::CommandContext, json::contract::prints, output, output::sanitize};
use djdns_client::{Result, signing::KeyNames};
use djdns_os::clock;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    api::SiteVersion,
    client::get::{copy_site, find_site_version, require_site_versions},
    limits::SITE_CHANGES_LISTED_MAX,
};

#[derive(Serialize, JsonSchema)]
pub(crate) struct SiteCopyJson<'a> {
    version: Id,
    copy: &'a SiteCopyReport,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SiteVersionJson {
    version: Id,
    state: VersionState,
    author: Option<PublicKey>,
    files: u32,
    bytes: u64,
    replaced: Option<Timestamp>,
    /// Whether all its files are on this machine.
    complete: bool,
}

/// Copy the files of a site into a new folder.
///
/// This works on every machine that follows the club, also if the site's author is gone. Files that this machine lacks are
/// fetched from other machines. If no machine that is on has a file, the other files are copied, the missing file is named,
/// and the exit code is 4. Nothing is overwritten.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns site get www.ourclub our-site")]
#[command(add = prints::<SiteCopyJson>())]
pub(crate) struct SiteGetCommand {
    /// The site's full name, such as www.ourclub
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
    /// A folder that is new or empty
    #[arg(value_name = "FOLDER")]
    folder: PathBuf,
    /// A version from `djdns site versions` [default: the current version, or the last version of a removed site]
    #[arg(long, value_name = "ID")]
    version: Option<String>,
}

/// List the versions of a site that `djdns site get` can copy.
///
/// `djdns propose PAGE revert ID` brings an earlier version back. With the id of the served version, it undoes that version.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns site versions www.ourclub")]
#[command(add = prints::<Vec<SiteVersionJson>>())]
pub(crate) struct SiteVersionsCommand {
    /// The site's full name, such as www.ourclub
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
}

impl SiteGetCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let version = find_site_version(context, &self.name, self.version.as_deref())?;
        let copy = copy_site(context, version.record, &self.folder)?;
        context.record_folder_versions(&self.folder, &self.name, vec![version.record.root]);
        if context.json {
            output::print_json(&SiteCopyJson { version: version.record.root, copy: &copy })?;
        }
        context.show_note(format!(
            "copied {} of {} to {} ({})",
            format_count(copy.files, "file"),
            self.name.to_host(),
            self.folder.display(),
            version.state_label().to_lowercase()
        ));
        copy.warning_lines().take(SITE_CHANGES_LISTED_MAX).for_each(|line| context.show_note(line));
        if copy.missing.len() + copy.renamed.len() > SITE_CHANGES_LISTED_MAX {
            context
                .show_note(message!("and more").step(step!({"--json"} " lists all")).joined("; "));
        }
        if copy.missing.is_empty() {
            return Ok(());
        }
        let remedy = if context.daemon_runs()? {
            step!("When more members' machines are on, run the command again with a new folder")
        } else {
            steps::start_daemon_with("To fetch from other machines, start the daemon with ")
                .and(". Then use a new folder")
        };
        let count = copy.missing.len();
        let are = singular_or_plural(copy.missing.len(), "file is", "files are");
        Err(Failure::unreachable(message!("{count} {are} missing").step(remedy)).into())
    }
}

impl SiteVersionsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let versions = require_site_versions(context, &self.name)?;
        if context.json {
            return output::print_json(&versions.iter().map(to_json).collect::<Vec<_>>());
        }
        let people = KeyNames::load(context);
        for version in &versions {
            let facts = version.format_summary(people.people(), clock::wall_clock_now());
            let id = version.record.root.short();
            output::print(&sanitize(&format!("{id}  {}: {facts}\n", version.state_label())))?;
        }
        let name = self.name.to_host();
        context
            .show_note(step!("to copy a version: "["djdns site get {name} FOLDER --version ID"]));
        Ok(())
    }
}

fn to_json(version: &SiteVersion) -> SiteVersionJson {
    SiteVersionJson {
        version: version.record.root,
        state: version.state,
        author: version.author,
        files: version.record.files,
        bytes: version.record.bytes,
        replaced: version.replaced,
        complete: version.is_complete,
    }
}
