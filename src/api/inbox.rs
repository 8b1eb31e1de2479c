//! Everything that waits for a participant, on all pages.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::{
    change::OperationSubject,
    petition::Petition,
    proposal::{self, Batch, Proposal},
    quorum::QuorumObstacle,
    report::{RemovalReport, peers::OfferedPage},
};

/// Everything that waits for one key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Inbox {
    /// The key.
    pub key: PublicKey,
    /// The pages with something to decide, or with a replaced proposal of the key.
    pub pages: Vec<PageInbox>,
    /// The pages that wait for `Client::host` by this key.
    pub unhosted: Vec<String>,
    /// Why changes do not become final, on the pages for which the key has named no node.
    #[doc(hidden)]
    pub obstacles: Vec<QuorumObstacle>,
    #[doc(hidden)]
    pub removed: Vec<RemovalReport>,
    /// Pages of peers that the key takes part in and this node lacks. The client adds them.
    #[doc(hidden)]
    pub offered: Vec<OfferedPage>,
}

/// Everything that waits for one key on one page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageInbox {
    /// The page's name. If that name leads to another page, the first digits of the page id.
    pub page: String,
    /// The page's id.
    pub page_id: Id,
    /// The batches with proposals that the key has not voted on.
    pub batches: Vec<Batch>,
    /// The other open proposals that the key has not voted on.
    pub proposals: Vec<Proposal>,
    /// The number of proposals that are not listed.
    pub more: usize,
    /// The waiting petitions.
    pub petitions: Vec<Petition>,
    #[doc(hidden)]
    pub name: Name,
    /// Only for JSON. People read the setbacks of [`super::people::ProposalWithSetback`].
    #[doc(hidden)]
    pub superseded: Vec<SupersededProposal>,
}

/// A proposal that another proposal has replaced, or will replace.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SupersededProposal {
    pub page: Name,
    pub id: Id,
    pub subject: OperationSubject,
    /// The other proposal, with its author and subject if they are known.
    pub by: Id,
    pub by_author: Option<PublicKey>,
    pub by_subject: Option<OperationSubject>,
    /// The height and time of the seal that replaced it. `None` if that is still to come.
    pub sealed: Option<(u64, Timestamp)>,
}

impl Inbox {
    /// Whether nothing waits for the key.
    pub fn is_empty(&self) -> bool {
        self.is_empty_here() && self.offered.is_empty()
    }

    /// Whether nothing waits on the pages of this machine.
    #[doc(hidden)]
    pub fn is_empty_here(&self) -> bool {
        self.pages.is_empty()
            && self.obstacles.is_empty()
            && self.unhosted.is_empty()
            && self.removed.is_empty()
    }
}

impl PageInbox {
    /// The ids of its batches, proposals and petitions.
    #[doc(hidden)]
    pub fn ids(&self) -> impl Iterator<Item = Id> {
        proposal::vote_target_ids(&self.batches, &self.proposals)
            .chain(self.petitions.iter().map(|petition| petition.id))
    }
}
