//! The reasons for which a page is wanted, with their limits, timeouts and pauses.

use std::time::Duration;

use djdns_base::{id::Id, util::backoff::Backoff};
use djdns_dns::MissingPage;
use djdns_node::limits::*;
use djdns_sync::{LookupTerms, limits::*};

use crate::limits::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FetchReason {
    /// A DNS query or a command needs a name in it.
    Query,
    /// It is above a hosted page (D11).
    Parent,
    /// A hosted page links to it (U1).
    Subpage,
    /// It is in a followed tree (N14).
    Tree,
    /// Participants endorse it (G16).
    Successor,
    /// A person compares it with the page that it would replace (T2).
    Comparison,
    /// The user trusts it, or has chosen its whole copy.
    Chosen,
}

/// A page, and the terms on which one reason wants it.
#[derive(Clone, Debug)]
pub(crate) struct PageDemand {
    pub page: Id,
    pub terms: LookupTerms,
}

impl PageDemand {
    pub(crate) fn with_size_limit(mut self, bytes_max: u64) -> PageDemand {
        self.terms.bytes_max = Some(bytes_max);
        self
    }
}

impl FetchReason {
    pub(crate) fn demand_for_page(self, MissingPage { page, name }: MissingPage) -> PageDemand {
        let whole = LookupTerms::for_chosen_page(name);
        let bytes_max = Some(ASKED_PAGE_BYTES_MAX);

        let terms = match self {
            FetchReason::Query | FetchReason::Parent => LookupTerms::for_query(whole.name),
            FetchReason::Subpage => {
                LookupTerms { needs_whole: false, bytes_max: Some(KEPT_SUBPAGE_BYTES_MAX), ..whole }
            }
            FetchReason::Tree => LookupTerms { bytes_max, ..whole },
            FetchReason::Successor => LookupTerms { takes_any_name: true, bytes_max, ..whole },
            FetchReason::Comparison | FetchReason::Chosen => whole,
        };
        PageDemand { page, terms }
    }

    /// The time without progress after which a try has failed.
    pub(super) fn timeout(self) -> Option<Duration> {
        matches!(self, FetchReason::Query | FetchReason::Parent | FetchReason::Tree)
            .then_some(MISS_SOUGHT)
    }

    pub(super) fn backoff(self) -> Backoff {
        match self {
            FetchReason::Query | FetchReason::Parent => {
                Backoff::new(MISS_RETRY_FIRST, MISS_RETRY_MAX)
            }
            FetchReason::Tree | FetchReason::Successor => {
                Backoff::new(TREE_RETRY_DELAY, TREE_RETRY_DELAY_MAX)
            }
            FetchReason::Subpage => Backoff::new(SUBPAGE_RETRY_DELAY, SUBPAGE_RETRY_DELAY),
            FetchReason::Comparison | FetchReason::Chosen => {
                Backoff::new(Duration::ZERO, Duration::ZERO)
            }
        }
    }

    /// Whether the next try begins by itself after a pause.
    pub(super) fn retries_automatically(self) -> bool {
        matches!(self, FetchReason::Parent | FetchReason::Tree | FetchReason::Successor)
    }

    /// How long after a pause its failures still lengthen the next pause.
    pub(super) fn failure_retention(self) -> Duration {
        if self == FetchReason::Query { MISS_RETRY_MAX } else { Duration::ZERO }
    }
}
