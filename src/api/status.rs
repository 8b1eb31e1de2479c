//! The state of a node.

use std::{collections::HashSet, net::SocketAddr};

use djdns_base::{id::Id, key::PublicKey, util::serde_text};
use djdns_diagnostics::{secondary::SecondaryState, upstream::LeftOut};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::{
    change::OperationSubject,
    fate::FateDetails,
    peers::PeerSummary,
    problem::{Problem, ProblemKind},
    report::{
        Away, PageCount,
        running::{EncryptedDoors, Rule, UpstreamReport},
    },
};

/// Proposals of a page that are listed as waiting (choice: a few lines, so that one page does not hide other pages).
pub const WAITING_PROPOSALS_MAX: usize = 5;

/// The state of a node, and its problems. All is well if there are none.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NodeStatus {
    pub version: String,
    /// The process id of the running daemon.
    pub daemon: Option<u32>,
    pub data_dir: String,
    #[serde(with = "serde_text::addresses")]
    pub dns: Vec<SocketAddr>,
    pub encrypted: Option<Box<EncryptedDoors>>,
    pub http: Option<SocketAddr>,
    /// The secondaries that get NOTIFY. `None` if zone transfers are off.
    pub secondaries: Option<Vec<SecondaryState>>,
    /// `None` without a daemon.
    pub upstreams: Option<UpstreamStatus>,
    /// `None` without a daemon, or if peers are off.
    pub peers: Option<PeerSummary>,
    /// Whether all trusted pages are available. On a machine that has never had a real page, one has to be trusted.
    pub resolves: bool,
    pub pages: usize,
    pub entries: usize,
    pub open_operations: usize,
    /// The trusted pages, including the root page.
    pub anchors: Vec<(Name, Id)>,
    /// Whether the root page is the public demonstration.
    pub is_demonstration: bool,
    /// The operations that wait for votes: the first [`WAITING_PROPOSALS_MAX`] of each page, and one of each of its first proposals.
    pub waiting: Vec<WaitingProposal>,
    /// The number of each page's waiting operations beyond the first [`WAITING_PROPOSALS_MAX`].
    pub waiting_more: Vec<PageCount>,
    /// The number of waiting petitions of each page.
    pub petitions: Vec<PageCount>,
    /// Sorted by area.
    pub problems: Vec<Problem>,
}

/// An operation that needs more votes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WaitingProposal {
    pub selector: String,
    pub id: Id,
    /// The batch that people vote on in its place.
    pub batch: Option<Id>,
    pub subject: OperationSubject,
    pub cause: FateDetails,
    /// The first participants without a vote, the number of the rest, and the absent participants among the first.
    pub awaited: Vec<PublicKey>,
    pub awaited_more: usize,
    pub awaited_away: Vec<Away>,
}

/// The resolvers for names outside the pages.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UpstreamStatus {
    /// The file or option that names them.
    pub from: String,
    pub all: Vec<UpstreamReport>,
    /// The resolvers for names without a rule.
    pub defaults: Vec<String>,
    pub rules: Vec<Rule>,
    /// The configured resolvers that are not used.
    pub left_out: Vec<LeftOut>,
}

impl WaitingProposal {
    /// The id under which lists show it.
    pub fn listed_id(&self) -> Id {
        self.batch.unwrap_or(self.id)
    }
}

impl NodeStatus {
    /// The first proposals of each page that wait for votes. The first operation of a batch stands for the batch.
    pub fn waiting_items(&self) -> Vec<&WaitingProposal> {
        let mut seen = HashSet::new();
        self.waiting.iter().filter(|proposal| seen.insert(proposal.listed_id())).collect()
    }

    /// The number of a page's proposals that wait for votes. A batch counts once.
    pub fn count_waiting(&self, page: &str) -> usize {
        for problem in &self.problems {
            if let ProblemKind::VotesAwaited { selector, count } = &problem.kind
                && selector == page
            {
                return *count;
            }
        }
        0
    }

    pub fn root(&self) -> Option<Id> {
        self.anchors.iter().find(|(name, _)| name.is_root()).map(|(_, page)| *page)
    }
}
