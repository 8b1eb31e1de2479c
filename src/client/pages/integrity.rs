//! Checks that the stored copy of a page is correct and current, and resolves forks (T4, T6).
//!
//! A reader's machine normally has the history only from the seal at which the page arrived. `page verify`, `audit` and
//! `page export --height` cannot go back further than that seal.

use std::ops::RangeInclusive;

use djdns_api::{
    control::calls,
    excerpt::HistoryFilter,
    report::{FieldReport, ForkChoiceReport, VerifyReport},
    trust::HistoryGap,
};
use djdns_base::id::Id;

use crate::{Client, HistoryOptions, Page, Result, Risk, pages::history::HistoryPager};

/// The result of checking the stored copy of a page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Verification {
    /// The page id.
    pub page: Id,
    /// The height of the newest seal.
    pub height: u64,
    /// The number of stored statements.
    pub statements: usize,
    /// The number of signatures that were checked.
    pub signatures: usize,
    /// The number of seal certificates that were checked.
    pub certificates: usize,
    /// A description of the two histories, if the page is forked.
    pub fork: Option<String>,
}

/// Whether other nodes confirm that the copy of a page is up to date.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Freshness {
    /// Whether enough power confirms the newest seal on this machine.
    pub is_fresh: bool,
    /// Why the page is fresh or stale, as a sentence.
    pub reason: String,
    /// The newest seal on this machine.
    pub seal: Id,
    /// The height of that seal.
    pub height: u64,
    /// The share of all power that confirms a seal, in basis points.
    pub strength_bp: u16,
    /// The same share, counted only among the nodes that attested.
    pub coherence_bp: u16,
}

/// The decision between two histories of a forked page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ChosenSeal {
    /// The page after the decision. If its height is lower than `height`, the chosen seal has not arrived yet.
    pub page: Page,
    /// The chosen seal.
    pub seal: Id,
    /// The height of the chosen seal.
    pub height: u64,
    /// The number of seals that were removed from this machine.
    pub removed_seals: u64,
}

impl Client {
    /// Checks the stored copy of a page. With `full`, checks every entry, signature and certificate.
    pub fn verify_page(&mut self, page: &str, full: bool) -> Result<Verification> {
        let VerifyReport {
            page_id,
            height,
            statements,
            signatures,
            certificates,
            forked: fork,
            ..
        } = self.verify_with_report(page, full)?;
        Ok(Verification {
            page: page_id,
            height,
            statements,
            signatures,
            certificates,
            fork: fork.map(|fork| fork.to_string()),
        })
    }

    pub fn verify_with_report(&mut self, page: &str, full: bool) -> Result<VerifyReport> {
        self.call(calls::VerifyPage { page: page.to_owned(), full })
    }

    /// The seals that snapshots have skipped.
    pub fn skipped_heights(&mut self, verified: &VerifyReport) -> Result<Vec<RangeInclusive<u64>>> {
        if verified.held_from == 0 {
            return Ok(Vec::new());
        }

        let gaps =
            self.call(calls::trust::ListHistoryGaps { page: verified.page_id.to_string() })?;
        Ok(gaps.iter().map(HistoryGap::heights).collect())
    }

    /// Reports whether other nodes confirm that a page is up to date.
    pub fn attestations(&mut self, page: &str) -> Result<Freshness> {
        let FieldReport {
            fresh: is_fresh,
            freshness: reason,
            seal,
            height,
            strength_bp,
            coherence_bp,
            ..
        } = self.attestations_report(page)?;
        Ok(Freshness {
            is_fresh,
            reason: reason.to_string(),
            seal,
            height,
            strength_bp,
            coherence_bp,
        })
    }

    pub fn attestations_report(&mut self, page: &str) -> Result<FieldReport> {
        self.call(calls::ReadAttestations { page: page.to_owned() })
    }

    /// Decides between two histories of a forked page. `seal` is at least six digits of the id of the seal to keep.
    pub fn choose_seal(&mut self, page: &str, seal: &str) -> Result<ChosenSeal> {
        let ForkChoiceReport { page, at, gone } = self.choose_fork_with_report(page, seal)?;
        Ok(ChosenSeal {
            page: Page::from_summary(page),
            seal: at.seal,
            height: at.height,
            removed_seals: gone,
        })
    }

    /// Gets consent if the digits name a seal that contradicts the stored history.
    pub fn confirm_other_seal(&mut self, page: &str, digits: &str, yes: bool) -> Result<()> {
        let rows = HistoryPager::new(page, &HistoryOptions::default())
            .with_filter(HistoryFilter::Forks)
            .fetch_remaining(self)?;
        let chosen = rows.iter().filter(|row| row.id.has_hex_prefix(digits));
        let Some(seal) =
            chosen.filter_map(|row| row.seal.as_ref()).find(|seal| seal.contradicts.is_some())
        else {
            return Ok(());
        };

        let facts = djdns_api::text::trust::warn_before_seal_choice(page, seal.height);
        self.require_consent(&Risk::new(facts, "Delete them?"), yes)
    }

    pub fn choose_fork_with_report(&mut self, page: &str, seal: &str) -> Result<ForkChoiceReport> {
        self.call(calls::ChooseSeal { page: page.to_owned(), seal: seal.to_owned() })
    }
}
