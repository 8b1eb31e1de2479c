//! The news for the members of a club: the data behind `djdns watch` and `djdns` alone.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::Governance;
use djdns_page::name::{Name, Owner};
use serde::{Deserialize, Serialize};

use super::{
    people::{ProposalSetback, ProposalWithSetback},
    petition::RequestProgress,
    proposal::ProposalState,
};

/// A part of the news. A reader asks only for the parts that it shows.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum NewsSection {
    /// The proposals, requests and machines of the keys' clubs. Without keys, the news for all members.
    Clubs,
    /// What other pages have lately decided about the keys' pages and names. Without keys, about all own pages.
    Names,
    /// The recent admissions and removals of the keys.
    Membership,
    /// The rejections of the keys' open proposals.
    Objections,
    /// The rejections of the keys' recent proposals that have passed nevertheless.
    OutvotedObjections,
    /// The recent changes that became final by an approval that one of the keys had taken back.
    OverriddenVotes,
}

/// The current news of one club.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClubNews {
    pub page: Name,
    pub page_id: Id,
    pub items: Vec<NewsItem>,
}

impl ClubNews {
    pub fn new(page: &Governance, items: Vec<NewsItem>) -> ClubNews {
        ClubNews { page: page.page().name().clone(), page_id: page.page().id(), items }
    }
}

/// One thing that waits, or that has happened.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewsItem {
    /// The proposal, batch or request. For news about machines, the newest seal. For news about a name, its version.
    pub id: Id,
    pub kind: NewsKind,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NewsKind {
    /// A proposal waits for the reader's vote.
    Vote,
    /// A person asks to join.
    Join { name: String },
    /// A person who is not a member asks for a name.
    Request,
    /// The reader's request to a page has an answer. `name` is the request's first name, and `more` counts the others.
    /// `reason` comes with a refusal.
    Answered { name: Owner, more: usize, progress: RequestProgress, reason: String },
    /// A loan to or by the reader, or absences that endanger the club. The client makes this from a standing.
    Flow(Box<super::vote_flow::VoteFlowEvent>),
    /// The reader's proposal will soon expire.
    Expiring,
    /// The reader's proposal has failed, or needs more than before.
    Setback(Box<ProposalWithSetback>),
    /// The reader's proposal was accepted, or in the news for all members, any proposal was decided. `is_partial`: only some
    /// changes of a batch.
    Decided {
        state: ProposalState,
        is_partial: bool,
        /// The reader is a member, and another member's proposal was decided.
        is_of_others: bool,
    },
    /// Different keys are proposed in place of this member's key.
    ContestedKey { member: PublicKey },
    /// A change waits for its seal, and too few machines are online. `offline` has some members whose machines are missing.
    MachineNeeded { own: Option<OwnSealingMachine>, offline: Vec<PublicKey> },
    /// This machine's data is a copy, and it signs nothing on the page until the reader says whether the old machine is gone.
    CopiedHome,
    /// Another page has decided about the reader's page or name.
    Name { name: Name, event: NameEvent },
    /// A page that the reader only follows has a successor. The client makes this item.
    ReaderNews(Box<super::reader_news::SuccessorNews>),
    /// The reader has become a member, or is none any more.
    Membership(MembershipEvent),
    /// A seal has counted an approval that the reader had taken back.
    Overridden,
    /// A member has rejected the reader's proposal, which can still pass or has passed.
    Objection { ballot: Id, voter: PublicKey, reason: String },
    /// On a large page, the summary that takes the place of each [`NewsKind::Objection`].
    Objections { voters: usize },
    /// A successor of the club waits for the reader's decision. The client makes this item.
    Renewal(super::successors::SuccessorEvent),
}

/// A final change of members that concerns the reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MembershipEvent {
    /// `has_machine`: a machine seals for the reader.
    Admitted {
        has_machine: bool,
    },
    Removed,
    /// A key that the reader does not have has taken the place of her key.
    KeyReplaced,
    /// The reader's new key has taken the place of her old key.
    KeyAccepted {
        has_machine: bool,
    },
}

impl MembershipEvent {
    /// Whether the reader has a seat for which no machine seals.
    pub fn needs_machine(self) -> bool {
        use MembershipEvent::*;
        matches!(self, Admitted { has_machine: false } | KeyAccepted { has_machine: false })
    }
}

/// A decision about the name of the reader's page, or about a name that the reader owns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameEvent {
    Linked,
    Unlinked,
    /// The parent links this other page now.
    Relinked(Id),
    Removed,
    /// The name has another owner now, or none.
    Reassigned,
}

/// The machine that seals for the reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnSealingMachine {
    This,
    /// Another machine, which is not online.
    Offline,
    /// The reader has named no machine.
    Unnamed,
}

impl NewsKind {
    /// The name of the kind for scripts. Each id gets one notice under each name, except for objections.
    pub fn topic(&self) -> &'static str {
        match self {
            NewsKind::Vote => "vote",
            NewsKind::Join { .. } => "join",
            NewsKind::Request => "request",
            NewsKind::Flow(event) => event.topic(),
            NewsKind::Answered { progress: RequestProgress::BeingVotedOn, .. } => "proposed",
            NewsKind::Answered { progress: RequestProgress::Granted, .. } => "granted",
            NewsKind::Answered { .. } => "refused",
            NewsKind::Expiring => "expiring",
            NewsKind::Overridden => "overridden",
            NewsKind::Objection { .. } | NewsKind::Objections { .. } => "objection",
            NewsKind::Setback(own)
                if own.setback.awaits_votes() || own.setback == ProposalSetback::Blocked =>
            {
                "delayed"
            }
            NewsKind::ContestedKey { .. } => "alarm",
            NewsKind::Decided { is_of_others: true, .. } => "decided",
            NewsKind::Decided { state, .. } if state.is_accepted() => "accepted",
            NewsKind::Setback(_) | NewsKind::Decided { .. } => "failed",
            NewsKind::MachineNeeded { .. } => "machine",
            NewsKind::CopiedHome => "copy",
            NewsKind::ReaderNews(news) if news.is_successor_offered() => "moved",
            NewsKind::ReaderNews(_) => "split",
            NewsKind::Membership(
                MembershipEvent::Admitted { .. } | MembershipEvent::KeyAccepted { .. },
            ) => "admitted",
            NewsKind::Membership(_) => "left",
            NewsKind::Renewal(super::successors::SuccessorEvent::Offered) => "renewal",
            NewsKind::Renewal(super::successors::SuccessorEvent::LeftOut) => "left-out",
            NewsKind::Name { event: NameEvent::Linked, .. } => "linked",
            NewsKind::Name { event: NameEvent::Unlinked | NameEvent::Relinked(_), .. } => {
                "unlinked"
            }
            NewsKind::Name { event: NameEvent::Removed | NameEvent::Reassigned, .. } => "removed",
        }
    }

    pub fn is_decision_of_others(&self) -> bool {
        matches!(self, NewsKind::Decided { is_of_others: true, .. })
    }

    /// Whether the reader has something to do.
    pub fn is_waiting(&self) -> bool {
        if let NewsKind::Flow(event) = self {
            return event.is_warning();
        }
        !matches!(
            self,
            NewsKind::Decided { .. }
                | NewsKind::Answered { .. }
                | NewsKind::Name { .. }
                | NewsKind::Membership(_)
                | NewsKind::Overridden
        )
    }
}
