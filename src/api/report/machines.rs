//! The report on the people of pages: whose machine is on, and how far the next seal is.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::{problem::Problem, quorum::QuorumObstacle, report::Member, shares::PowerShares};

/// Which pages to report.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum MachinesQuery {
    /// Only the key of this node.
    Nothing,
    /// One page, by its name or id.
    Page(String),
    /// The pages in which one of these keys takes part, or that this node hosts.
    Own(Vec<RawKey>),
}

/// The response to [`MachinesQuery`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MachinesReport {
    /// The key of this node.
    pub node: PublicKey,
    pub pages: Vec<PageMachines>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageMachines {
    pub page: Name,
    pub page_id: Id,
    /// The most powerful participants. Empty for [`MachinesQuery::Page`], whose caller has the page's report.
    pub roster: Vec<Member>,
    pub participants: usize,
    pub seal: NextSealStatus,
}

/// How far the changes of a page are from being final (S8).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NextSealStatus {
    /// The accepted changes that wait for a seal.
    pub waiting: usize,
    /// The time of the newest seal, and the earliest time of the next.
    pub sealed: Timestamp,
    pub due: Timestamp,
    /// The share of the needed signatures that this node has, in percent.
    pub percent: u64,
    /// Some participants whose machines the seal waits for, and are off. Any of them brings it further.
    pub awaited: Vec<PublicKey>,
    /// The power of all participants, and the power that has to sign.
    pub shares: PowerShares,
    pub quorum: u64,
    /// Why this node holds the seal back.
    pub delay: Option<Problem>,
    /// Why no seal is possible.
    pub obstacle: Option<QuorumObstacle>,
}

impl NextSealStatus {
    /// Whether too few nodes can sign.
    pub fn is_blocked(&self) -> bool {
        self.obstacle.is_some()
    }
}
