//! How `page list`, `page show` and `status` present a light copy.

use djdns_api::{
    light::{LightCopyDetails, LightCopyReport},
    page::PageDamage,
    report::PageSummary,
    text::{pages as remarks, shell_word::shell_quote},
};
use djdns_base::util::plural::{format_count, format_progress_percent};
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use super::follow;
use crate::{
    context::CommandContext,
    output,
    table::{TextTable, label_cell, text_cell},
};

/// A row of `page list`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PageListRow {
    #[serde(flatten)]
    pub page: PageSummary,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub light: Option<LightCopyDetails>,
}

impl PageListRow {
    pub(crate) fn for_light_copy(report: LightCopyReport) -> PageListRow {
        PageListRow { page: report.summary, light: Some(report.light) }
    }

    pub(crate) fn for_full_copy(page: PageSummary) -> PageListRow {
        PageListRow { page, light: None }
    }

    pub(crate) fn remarks(&self) -> String {
        if self.page.is_too_large() {
            return PageDamage::TooLarge.to_string();
        }
        let light = self.light.as_ref().map(|light| match light.whole_thousandths {
            Some(done) => {
                format!("light copy, whole page being fetched, {}", format_progress_percent(done))
            }
            None => "light copy".to_owned(),
        });
        let others =
            Some(remarks::format_page_remarks(&self.page)).filter(|words| !words.is_empty());
        light.into_iter().chain(others).collect::<Vec<_>>().join(", ")
    }
}

/// The stored part of a page, such as `2 buckets with 610 of about 10000000 entries`.
pub(crate) fn describe_stored_part(page: &PageSummary, light: &LightCopyDetails) -> String {
    let buckets = format_count(light.buckets, "bucket");
    let entries = page.entries;
    match light.page_entries {
        Some(all) => format!("{buckets} with {entries} of about {} entries", round_estimate(all)),
        None => buckets,
    }
}

/// An estimate with two significant digits.
fn round_estimate(number: u64) -> u64 {
    let unit = 10u64.pow(number.max(1).ilog10().saturating_sub(1));
    number.saturating_add(unit / 2) / unit * unit
}

/// Prints `page show`.
pub(crate) fn show(context: &CommandContext, report: &LightCopyReport) -> Result<()> {
    if context.json {
        return output::print_json(report);
    }
    let LightCopyReport { summary: page, light, following } = report;
    let mut table = TextTable::new(["", ""]);
    let mut row = |what: &str, value: String| table.add_row([label_cell(what), text_cell(value)]);
    row("name", page.name.to_string());
    row("page id", page.page_id.to_string());
    let why = if light.chosen { "as you chose" } else { "because the page is large" };
    row("copy", format!("light, {why}: peers send the parts that queries need"));
    row("newest seal", format!("height {}, {}", page.height, light.sealed));
    row("seal id", light.seal.to_string());
    match &light.stale {
        Some(why) => row("stale", why.to_string()),
        None if page.height == 0 => row("fresh", "no peer has sent a seal of the page".to_owned()),
        None => row("fresh", "its signers confirmed the seal within 24 hours".to_owned()),
    }
    row("state root", light.state_root.to_string());
    row(
        "stored",
        format!("{}, {} KiB", describe_stored_part(page, light), light.bytes.div_ceil(1024)),
    );
    row("updates", follow::describe_follow_settings(following, false));
    if let Some(kept) = page.kept {
        row("kept because", remarks::kept(kept));
    }
    row(
        "peers",
        match light.peers {
            0 => "no connected peer has the page, so only stored names are answered".to_owned(),
            peers => format!("{} with the whole page", format_count(peers, "connected peer")),
        },
    );
    row(
        "whole page",
        match light.whole_thousandths {
            Some(done) => format!("being fetched, {}", format_progress_percent(done)),
            None => format!("`djdns page follow {} --whole` fetches it", shell_quote(&page.name)),
        },
    );
    output::print(&table.render(context.style))
}
