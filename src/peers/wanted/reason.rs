//! The reasons for which a page is wanted, with their limits, timeouts and pauses.

use std::time::Duration;

use crate::{dns::Lacking, id::Id, limits::*, sync::LookupTerms, util::backoff::Backoff};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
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
pub(crate) struct Demand {
    pub page: Id,
    pub terms: LookupTerms,
}

impl Demand {
    pub(crate) fn within(mut self, bytes_max: u64) -> Demand {
        self.terms.bytes_max = Some(bytes_max);
        self
    }
}

impl Reason {
    pub(crate) fn demand(self, Lacking { page, name }: Lacking) -> Demand {
        let is_queried = matches!(self, Reason::Query | Reason::Parent);
        let bytes_max = match self {
            Reason::Comparison | Reason::Chosen => None,
            Reason::Subpage => Some(KEPT_SUBPAGE_BYTES_MAX),
            _ => Some(ASKED_PAGE_BYTES_MAX),
        };

        let terms = LookupTerms {
            name,
            takes_any_name: self == Reason::Successor,
            bytes_max,
            needs_whole: !is_queried && self != Reason::Subpage,
            is_queried,
            is_lasting: !is_queried,
        };
        Demand { page, terms }
    }

    /// The time without progress after which a try has failed.
    pub(super) fn timeout(self) -> Option<Duration> {
        matches!(self, Reason::Query | Reason::Parent | Reason::Tree).then_some(MISS_SOUGHT)
    }

    pub(super) fn backoff(self) -> Backoff {
        match self {
            Reason::Query | Reason::Parent => Backoff::new(MISS_RETRY_FIRST, MISS_RETRY_MAX),
            Reason::Tree | Reason::Successor => Backoff::new(TREE_RETRY, TREE_RETRY_MAX),
            Reason::Subpage => Backoff::new(SUBPAGE_RETRY, SUBPAGE_RETRY),
            Reason::Comparison | Reason::Chosen => Backoff::new(Duration::ZERO, Duration::ZERO),
        }
    }

    /// Whether the next try begins by itself after a pause.
    pub(super) fn is_retried(self) -> bool {
        matches!(self, Reason::Parent | Reason::Tree | Reason::Successor)
    }

    /// How long after a pause its failures still lengthen the next pause.
    pub(super) fn remembered_for(self) -> Duration {
        if self == Reason::Query { MISS_RETRY_MAX } else { Duration::ZERO }
    }
}
