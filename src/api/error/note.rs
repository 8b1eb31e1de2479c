//! Notes of the client's actions that name a person, a machine or a command.
//!
//! A field `page` is the page as a command names it.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{
    name::{Name, Owner},
    outside_use::OutsideUse,
};

use crate::shares::PowerShares;

/// A remark on an action. People are keys, which the reader's names replace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ActionNote {
    /// The chosen node is not this node.
    HostedElsewhere {
        page: String,
    },
    /// This machine has had no contact with the chosen node.
    NodeNotMet {
        page: String,
        node: NodeOwnership,
    },
    /// The previous node signs until the next seal (S2).
    Handover {
        page: String,
        old: NodeOwnership,
        new: PublicKey,
    },
    /// When changes become final.
    Outlook {
        page: String,
        shares: PowerShares,
        quorum: u64,
        step: HostingRemedy,
    },
    DelegationOutlasts {
        name: Name,
        shares: PowerShares,
        quorum: u64,
    },
    DelegateLeft {
        name: Name,
        delegate: PublicKey,
    },
    AlreadyProposed {
        page: String,
        proposal: Id,
        author: PublicKey,
        approval: DuplicateApproval,
    },
    SubpageUnknown {
        id: Id,
        name: String,
    },
    ReleasedNameLinked {
        name: Name,
        parent: Name,
        label: Owner,
    },
    NameNeverResolves {
        name: Name,
    },
    NameInPublicDns {
        name: Name,
        top: String,
    },
    NamesTakenOver {
        name: Name,
        usage: OutsideUse,
    },
    NameserverWithoutAddress {
        page: String,
        server: String,
    },
    RestoreUnchecked,
}

/// A node, with what the page says about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeOwnership {
    This,
    /// A machine of the user, by its name.
    Own(String),
    /// A machine of this member.
    Of(PublicKey),
    Unknown(PublicKey),
}

/// A remedy by which changes become final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostingRemedy {
    /// More demonstration keys choose this node. `chosen` participants have a node.
    HostAsOthers {
        chosen: usize,
    },
    OthersHost {
        chosen: usize,
    },
    Wait,
}

/// The user's vote on an open proposal that equals the user's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DuplicateApproval {
    NotCast,
    Earlier,
    Cast,
}

impl ActionNote {
    /// Whether something did not work, or may cause harm.
    pub fn is_warning(&self) -> bool {
        use ActionNote::*;
        !matches!(
            self,
            HostedElsewhere { .. }
                | NodeNotMet { .. }
                | Handover { .. }
                | Outlook { .. }
                | DelegateLeft { .. }
                | AlreadyProposed { .. }
                | ReleasedNameLinked { .. }
        )
    }
}
