//! Fills in the sentence fields of released reports from the data of [`crate::api`].
//!
//! This runs in the client's process. The daemon does it only for a caller that sends a released request.

use std::fmt::{self, Display, Formatter};

use super::shell_word::shell_quote;
use crate::{
    api::{
        inbox,
        inbox::PageInbox,
        light::LightCopyReport,
        page::{
            ForkChoiceResult, FreshnessReason, JoinProgress, PageCondition, PageCopyState,
            PageDamage, PageDetails, PageFreshness, PageRow,
        },
        problem::FetchProgress,
        report::{Chosen, PageReport, PageSummary, Rival, Superseded, Waiting, peers::Joining},
        status::{NodeStatus, WAITING_PROPOSALS_MAX, WaitingProposal},
    },
    limits::TOO_LARGE_MESSAGE,
    sync::light_copy::Staleness,
    text::people::{DisplayNames, DisplayWithNames, display_unnamed},
    util::plural::to_strings,
};

pub(crate) fn add_staleness_text(
    (mut report, stale): (LightCopyReport, Option<Staleness>),
) -> LightCopyReport {
    report.light.stale = stale.map(|reason| reason.to_string());
    report
}

impl PageCondition {
    pub(crate) fn fill_summary_text(&self, summary: &mut PageSummary) {
        summary.damaged = self.damage.as_ref().map(PageDamage::to_string);
        summary.awaited = self.describe_awaited_seal();
    }

    /// The seal that the page waits for, in a few words.
    pub(crate) fn describe_awaited_seal(&self) -> Option<String> {
        let (seal, height) = self.awaited_seal?;
        Some(format!("waits for the seal {} at height {height}", seal.short()))
    }
}

impl PageRow {
    /// The row with the sentences in its summary.
    pub fn described(mut self) -> PageRow {
        self.condition.fill_summary_text(&mut self.summary);
        self
    }

    pub fn into_summary(self) -> PageSummary {
        self.described().summary
    }
}

impl PageDetails {
    pub fn described(mut self) -> PageReport {
        self.condition.fill_summary_text(&mut self.report.summary);
        PageReport { freshness: self.freshness.to_string(), ..self.report }
    }
}

impl ForkChoiceResult {
    pub fn described(self) -> Chosen {
        Chosen { page: self.page.into_summary(), at: self.at, gone: self.gone }
    }
}

impl JoinProgress {
    pub(crate) fn into_report(self) -> Joining {
        Joining { state: self.state().into(), words: self.to_string() }
    }
}

impl NodeStatus {
    /// The first operations of each page that wait for votes, as the released report lists them.
    pub fn waiting_operations(&self) -> Vec<Waiting> {
        let mut rows = Vec::new();
        for page in self.waiting.chunk_by(|a, b| a.selector == b.selector) {
            rows.extend(
                page.iter()
                    .take(WAITING_PROPOSALS_MAX)
                    .map(|proposal| proposal.to_report_row(&DisplayNames::unnamed())),
            );
        }
        rows
    }

    /// The first proposals of each page that wait for votes. A batch is one row.
    pub fn waiting_rows(&self, people: &DisplayNames) -> Vec<Waiting> {
        let mut rows: Vec<Waiting> = Vec::new();
        for one in &self.waiting {
            let mut row = one.to_report_row(people);
            if let Some(batch) = one.batch {
                row.id = batch.to_string();
                row.change = format!("a batch with: {}", row.change);
            }
            if rows.iter().all(|known| known.id != row.id) {
                rows.push(row);
            }
        }
        rows
    }
}

impl WaitingProposal {
    fn to_report_row(&self, people: &DisplayNames) -> Waiting {
        Waiting {
            page: self.selector.clone(),
            id: self.id.to_string(),
            change: self.subject.named(people),
            reason: self.cause.to_string(),
            awaited: to_strings(&self.awaited),
            awaited_more: self.awaited_more,
            awaited_away: self.awaited_away.clone(),
        }
    }
}

impl PageInbox {
    pub(crate) fn superseded_rows(&self) -> Vec<Superseded> {
        let row = |superseded: &inbox::SupersededProposal| Superseded {
            page: self.name.to_string(),
            id: superseded.id.to_string(),
            change: superseded.subject.to_string(),
            by: Rival {
                id: superseded.by.to_string(),
                author: superseded.by_author.map_or_default(|key| key.to_string()),
                change: superseded.by_subject.as_ref().map_or_default(ToString::to_string),
            },
            height: superseded.sealed.map(|(height, _)| height),
            time: superseded.sealed.map(|(_, time)| time.0),
        };
        self.superseded.iter().map(row).collect()
    }
}

/// A few words that may follow "damaged", except for a page that is too large.
impl Display for PageDamage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            PageDamage::Unreadable { fault } => f.write_str(fault),
            PageDamage::InRepair { fault, height } => {
                write!(f, "{fault}; being repaired up to height {height}")
            }
            PageDamage::TooLarge => f.write_str(TOO_LARGE_MESSAGE),
        }
    }
}

display_unnamed!(PageFreshness);

impl DisplayWithNames for PageFreshness {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use FreshnessReason::*;
        match &self.reason {
            Stale(reason) => reason.fmt_with_names(f, people),
            Demonstration => write!(f, "demonstration pages are always up to date"),
            Unsealable => write!(f, "no node can seal the page yet, so there is no newer seal"),
            Confirmed => write!(
                f,
                "nodes with enough voting power confirm that this machine has the newest seal"
            ),
        }?;
        self.postponed.map_or(Ok(()), |seal| write!(f, "; {}", seal.words()))
    }
}

impl Display for JoinProgress {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use JoinProgress::*;
        match self {
            LightCopy => {
                write!(f, "a light copy is here. Peers send its names when queries need them")
            }
            Fetched { is_in_sync: true } => write!(f, "the page is here, and is kept in sync"),
            Fetched { is_in_sync: false } => {
                write!(f, "the page is here. Its open proposals are still being fetched")
            }
            Running(progress) => write!(f, "{progress}. `djdns status` shows the progress"),
            Delayed { trusted_as: None, cause } => write!(f, "{cause}"),
            Delayed { trusted_as: Some(name), cause } => write!(
                f,
                "{cause}. Names below {name} do not resolve until then. `djdns page forget {name} --untrust` \
                 withdraws the trust"
            ),
            Wanted { progress: FetchProgress::SendsRefused, unreached: Some(problem) } => {
                write!(f, "{problem}")
            }
            Wanted { progress, unreached: None } => write!(f, "{progress}"),
            Wanted { progress, unreached: Some(problem) } => write!(f, "{progress}; {problem}"),
        }
    }
}

impl Display for PageCopyState {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PageCopyState::*;
        match self {
            Light => write!(f, "a light copy"),
            LightOnceFetched => write!(f, "a light copy, once it is fetched"),
            Shrunk => write!(f, "a light copy. The whole page is deleted here"),
            Whole => write!(f, "the whole page"),
            WholeOnceFetched(None) => write!(f, "the whole page, once it is fetched"),
            WholeOnceFetched(Some(progress)) => write!(
                f,
                "the whole page, once it is fetched: {progress}\nThe light copy answers until then"
            ),
            AlreadyWhole(name) => write!(
                f,
                "{name} is here already, and stays whole\nTo shrink it: `djdns page follow {} --light`",
                shell_quote(name)
            ),
        }
    }
}
