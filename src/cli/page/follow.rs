//! `djdns page follow`: how often and how much of a page is synchronized (N8).

use std::time::Duration;

use super::tree::FollowedTreesJson;
use crate::json::contract::prints;
use clap::{Args, ValueEnum};
use djdns_api::{draft::PageSelector, report::FollowReport};
use djdns_client::{FollowOptions, Result};
use djdns_page::name::Name;
use djdns_sync::Pace;

use crate::{args, context::CommandContext, output};

/// The options that apply to one page, and not to a tree.
const PAGE_OPTIONS: [&str; 5] = ["pace", "max_rate", "announcing", "copy", "history"];

const SETTING_IGNORED_NOTE: &str = "ignored: this node signs the page's seals, so it updates live";

/// Set how often this machine updates its copy of a page, or show it.
///
/// Without options the current settings are shown. Settings that you do not give are unchanged. While a page is paused,
/// its names still resolve, and your own votes and proposals are still sent to other nodes. A page whose seals this
/// machine signs is always updated live, because the other members wait for its signature.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page follow music.ct\n  djdns page follow music.ct --every 6h --max-size 500M\n  djdns page follow ct --tree --max-size 2G"
)]
#[command(add = prints::<FollowReport>().or::<FollowedTreesJson>("with --tree or --no-tree"))]
pub(crate) struct FollowPageCommand {
    /// The page: its name, or the first digits of its id; all digits if it is not on this machine yet
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Update immediately after each change; this is the default
    #[arg(long, group = "pace")]
    live: bool,
    /// Update at this interval, such as 30m, 6h or 1d
    #[arg(long, value_name = "D", group = "pace", value_parser = args::parse_duration)]
    every: Option<Duration>,
    /// Do not update
    #[arg(long, group = "pace")]
    paused: bool,
    /// Stop updating if the page with its history takes more disk space than this: bytes, or 500K, 20M, 1G; `none` for no
    /// limit. A page that this node seals is never stopped
    #[arg(long, value_name = "S", value_parser = args::size)]
    max_size: Option<u64>,
    /// Bandwidth for updates, in bytes per second, with the same units
    #[arg(long, value_name = "S", value_parser = args::size)]
    max_rate: Option<u64>,
    /// Announce in the DHT that this machine has the page, so that other nodes can fetch it from here. The announcement
    /// is public
    #[arg(long, group = "announcing")]
    announce: bool,
    /// Do not announce the page. This is the default, except for pages that you host, take part in or invite to
    #[arg(long, group = "announcing")]
    no_announce: bool,
    /// Keep only a light copy, which fetches the parts that queries need. Peers learn which parts
    #[arg(long, group = "copy", conflicts_with = "announce")]
    light: bool,
    /// Fetch and keep the whole page, however large it is
    #[arg(long, group = "copy")]
    whole: bool,
    /// How much of the page's history this machine keeps
    #[arg(long, value_name = "H")]
    history: Option<HistoryRetentionArg>,
    /// Also keep every page below this page, now and later, and serve them to other readers. --max-size then limits the whole
    /// tree, by default to 1G
    #[arg(long, conflicts_with_all = PAGE_OPTIONS)]
    tree: bool,
    /// Stop following the pages below this page
    #[arg(long, conflicts_with_all = PAGE_OPTIONS, conflicts_with_all = ["tree", "max_size"])]
    no_tree: bool,
    /// Let the root page answer reverse lookups of private addresses, where it has an entry
    #[arg(long, conflicts_with_all = PAGE_OPTIONS, conflicts_with_all = ["tree", "no_tree"])]
    reverse_names: bool,
    /// Do not use the root page's reverse names
    #[arg(long, conflicts_with_all = PAGE_OPTIONS, conflicts_with_all = ["tree", "no_tree", "reverse_names"])]
    no_reverse_names: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum HistoryRetentionArg {
    /// Keep every change
    Whole,
    /// Delete old changes from time to time. The names stay as they are
    Recent,
    /// The default: `recent` for claimed names and for pages that you did not choose, and otherwise `whole`
    Auto,
}

impl FollowPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.reverse_names || self.no_reverse_names {
            context.set_reverse_names(&self.page, self.reverse_names)?;
            let state = if self.reverse_names { "used" } else { "not used" };
            context.show_note(format!("the root page's reverse names are {state}"));
        }
        if self.tree {
            return super::tree::follow(context, &self.page, self.max_size);
        }
        if self.no_tree {
            return super::tree::unfollow(context, &self.page);
        }

        let pace = match (self.live, self.every, self.paused) {
            (true, _, _) => Some(Pace::Live),
            (_, Some(every), _) => Some(Pace::Every(every)),
            (_, _, true) => Some(Pace::Paused),
            _ => None,
        };
        let options = FollowOptions {
            pace,
            max_size: self.max_size,
            max_rate: self.max_rate,
            announce: (self.announce || self.no_announce).then_some(self.announce),
            light: (self.light || self.whole).then_some(self.light),
        };
        let (following, copy) = context.follow_with_report(&self.page, &options)?;
        if let Some(history) = self.history {
            let is_whole = (history != HistoryRetentionArg::Auto)
                .then_some(history == HistoryRetentionArg::Whole);
            let part = if context.keep_history(&self.page, is_whole)? { "whole" } else { "recent" };
            context.show_note(format!("this node keeps the page's {part} history"));
        }
        // A light copy and a page that is not here yet have no report, and no seats.
        let is_signer = following.pace != Pace::Live
            && context
                .page_info(&following.page_id.to_string())
                .is_ok_and(|info| info.own_power > 0);
        if context.json {
            if is_signer {
                context.warn(format!("the pace is {SETTING_IGNORED_NOTE}"));
            }
            copy.into_iter()
                .for_each(|words| context.show_note(format!("this node keeps {words}")));
            return output::print_json(&following);
        }
        let name = following.name.as_ref();
        let page =
            name.map_or_else(|| format!("the page {}", following.page_id.short()), Name::to_string);
        if let Some(words) = copy {
            output::print(&format!(
                "{page}: this node keeps {}\n",
                output::sanitize(&words.to_string())
            ))?;
        }
        output::print(&format!(
            "{page}: updates {}\n",
            describe_follow_settings(&following, is_signer)
        ))
    }
}

/// The settings of [`FollowPageCommand`] in a few words, after "updates". `is_signer`: this node signs the page's seals.
pub(crate) fn describe_follow_settings(following: &FollowReport, is_signer: bool) -> String {
    let mut words = match following.pace {
        Pace::Live => "live, as soon as the page changes".to_owned(),
        Pace::Paused => "paused".to_owned(),
        Pace::Every(every) => format!("every {}", args::format_duration(every.as_secs())),
    };
    if is_signer && following.pace != Pace::Live {
        words += &format!(" ({SETTING_IGNORED_NOTE})");
    }
    if let Some(limit) = following.bytes_max {
        words += &format!("; up to a size of {}", args::size_words(limit));
    }
    if let Some(limit) = following.bytes_per_second_max {
        words += &format!("; at most {} per second", args::size_words(limit));
    }
    if following.announced {
        words += "; announced in the DHT";
    }
    words
}
