//! `djdns cache flush`: empties the daemon's cache of forwarded answers, or removes one name from it.

use crate::json::contract::prints;
use clap::{Args, Subcommand};
use djdns_base::util::plural::format_count;
use djdns_client::{Result, parse::parse_name_or_url};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, output};

/// Empty the cache of names outside the pages.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns cache flush")]
pub(crate) struct CacheCommand {
    #[command(subcommand)]
    action: CacheSubcommand,
}

#[derive(Subcommand)]
enum CacheSubcommand {
    /// Remove the answers of upstream resolvers from the running daemon's cache: all, or those for one name.
    ///
    /// That includes negative answers, recent failures, and the expired answers that are used while no upstream
    /// resolver responds. Page names are never cached. Browsers and systemd-resolved (`resolvectl flush-caches`) have
    /// their own caches.
    #[command(after_help = "EXAMPLE\n  djdns cache flush\n  djdns cache flush www.example.org")]
    #[command(add = prints::<FlushJson>())]
    Flush {
        /// Remove only this name, with all its record types and the answers whose aliases pass it. Names below it stay
        #[arg(value_parser = parse_name_or_url)]
        name: Option<Name>,
    },
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct FlushJson {
    /// The number of removed answers.
    removed: u64,
}

impl CacheCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let CacheSubcommand::Flush { name } = self.action;
        let removed = match &name {
            Some(name) => context.flush_cached_name(name)?,
            None => context.flush_cache()?,
        };
        if context.json {
            return output::print_json(&FlushJson { removed });
        }
        output::print(&format!("removed {} from the cache\n", format_count(removed, "answer")))
    }
}
