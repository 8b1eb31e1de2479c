//! What one machine has bound to a page, and what of it has moved to the page's successor.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::presence::Presence;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::grants::{GrantPage, GrantedRight};

/// A setting or stored item of this machine that belongs to one page.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PageBoundItem {
    /// A shared service, with its gateways (W4).
    Share { name: Name },
    /// An agent, with its permissions (A8).
    Agent { name: String },
    /// The sites that were published here, and so are in backups (W1).
    Sites,
    /// The copies of music that this machine keeps for other nodes (C2).
    MusicCopies,
    /// How the page is followed, stored and announced (N8, N12, N13, N14).
    FollowSettings,
    /// A claimed name with its update secrets. It survives a renewal, but not a renaming (U1).
    ClaimedName { name: Name },
    /// The page's name in `[gateway]`. It survives a renewal, but not a renaming (W6).
    GatewaySetting,
    /// The page's name in `[transfer]` or `[public]`. It survives a renewal, but not a renaming.
    TransferSetting,
    /// Undecided requests, which are signed for one page (G13).
    Requests { count: usize },
}

/// A page and the page that takes its place on this machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageReplacement {
    pub old: GrantPage,
    pub new: GrantPage,
}

/// The result of carrying this machine's settings over to another page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryOverReport {
    pub pages: PageReplacement,
    /// What has moved in this call. It uses the old page's names.
    pub moved: Vec<PageBoundItem>,
    /// What still belongs to the old page.
    pub left: Vec<PageBoundItem>,
}

/// The settings of this machine that still belong to a replaced page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryOverLeftovers {
    pub pages: PageReplacement,
    pub left: Vec<PageBoundItem>,
}

/// The pages from which and to which this machine's settings have moved.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PredecessorAndSuccessor {
    /// `None` also if that page is no longer stored.
    pub predecessor: Option<Id>,
    /// The newest successor, while it is in use.
    pub successor: Option<GrantPage>,
}

/// What a member's first presence on a successor takes from the old page (G6).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PredecessorPresence {
    /// A presence with only her name and her machines.
    pub settings: Presence,
    /// Her sealing node, unless that is this machine, a delegate's machine, or the machine of a member who was left out.
    pub sealer: Option<SealingMachine>,
}

/// Another machine that seals the old page for a member.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct SealingMachine {
    pub key: PublicKey,
    pub is_connected: bool,
    /// Whether it keeps the successor in sync with this node.
    pub has_page: bool,
}

impl PageReplacement {
    pub fn is_renaming(&self) -> bool {
        self.old.name != self.new.name
    }

    /// The name that a name of the old page has in the new page.
    pub fn map_to_new_name(&self, name: &Name) -> Option<Name> {
        djdns_page::renaming::rebase_name(name, &self.old.name, &self.new.name)
    }
}

impl PageBoundItem {
    /// The setting of this machine that gives a right, if the setting belongs to a page.
    ///
    /// A new kind of right has to be decided here. If its setting does not move, `status` names it.
    pub fn for_right(right: &GrantedRight) -> Option<PageBoundItem> {
        match right {
            GrantedRight::Gateway { service: name, .. } | GrantedRight::PublicService { name } => {
                Some(PageBoundItem::Share { name: name.clone() })
            }
            GrantedRight::AgentTasks { agent } => {
                Some(PageBoundItem::Agent { name: agent.clone() })
            }
            GrantedRight::Pass { .. } => Some(PageBoundItem::GatewaySetting),
            // These are in the successor's genesis, or in the member's first presence.
            GrantedRight::Vote { .. }
            | GrantedRight::Machine { .. }
            | GrantedRight::ClaimedName { .. }
            | GrantedRight::OwnedName { .. }
            | GrantedRight::Service { .. }
            | GrantedRight::Agent { .. } => None,
            // A loan is signed for one page, and ends with it.
            GrantedRight::BorrowedSeats { .. } => None,
            // These belong to the page of a claimed name, or to no page.
            GrantedRight::Secret { .. } | GrantedRight::PlayerPassword => None,
        }
    }

    /// Whether other people rely on it, or get access by it, so that it must not stay with a replaced page.
    pub fn concerns_others(&self) -> bool {
        self.is_movable() && !matches!(self, PageBoundItem::Sites | PageBoundItem::FollowSettings)
            || matches!(self, PageBoundItem::GatewaySetting | PageBoundItem::TransferSetting)
    }

    /// Whether the daemon can move it by itself.
    pub fn is_movable(&self) -> bool {
        match self {
            PageBoundItem::Share { .. }
            | PageBoundItem::Agent { .. }
            | PageBoundItem::Sites
            | PageBoundItem::MusicCopies
            | PageBoundItem::FollowSettings => true,
            PageBoundItem::ClaimedName { .. }
            | PageBoundItem::GatewaySetting
            | PageBoundItem::TransferSetting
            | PageBoundItem::Requests { .. } => false,
        }
    }
}
