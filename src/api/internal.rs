//! The requests and answers that are not part of the library's interface.
//!
//! [`Request`](super::request::Request) and [`Answer`](super::request::Answer) are released types, so each of their variants has
//! to be kept for good. A new call is a variant here, or of an enum that is listed here.

use serde::{Deserialize, Serialize};

use super::{
    copied_home::{CopiedHomeAnswer, CopiedHomeRequest},
    draft::{Draft, PageSelector},
    failure::Failure,
    grants::{GrantFilter, GrantList, MemberGrantsAnswer, MemberGrantsRequest},
    links::request::{LinksAnswer, LinksRequest},
    report::connections::ConnectionsReport,
    review::ReviewRequest,
    successors::{SuccessorAnswer, SuccessorRequest},
    tree::{PageHierarchy, TreeRequest, UnservedRootNames},
    trust::TrustRequest,
    vote::{VoteAnswer, VoteRequest},
};
use crate::{
    api::transfer::{PageTransferAnswer, PageTransferRequest},
    features::agents::api::internal::{InternalAgentAnswer, InternalAgentRequest},
    features::music::api::copies::{CopiesAnswer, CopiesRequest},
    id::Id,
    key::RawKey,
    page::entry::Rdata,
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum InternalRequest {
    /// The first request of a connection, with the client's version. Without it, the connection has a released client.
    Hello {
        version: String,
    },
    Agents(InternalAgentRequest),
    /// The batch of additions that a newcomer approves (G4).
    BatchToApprove(PageSelector, crate::key::PublicKey),
    /// Moves this machine's settings to a page's successor.
    CarryOver(super::carry_over::CarryOverRequest),
    /// Whose node each peer is, whether it is relayed, and whether this node can be reached.
    Connections,
    /// Removes or limits the music on this machine.
    Copies(CopiesRequest),
    /// Answers whether the machine that the data directory was copied from is gone.
    Copy(CopiedHomeRequest),
    /// A draft without names and slots for each page and author.
    Drafts(Vec<(PageSelector, RawKey)>),
    /// What people and machines hold.
    Grants(GrantFilter),
    /// What the members of a page hold.
    MemberGrants(MemberGrantsRequest),
    /// A request about the links between pages.
    Links(LinksRequest),
    /// The recent admissions and removals of these keys.
    MembershipNews(Vec<crate::key::PublicKey>),
    /// The rejections of the proposals that these keys have open.
    Objections(Vec<crate::key::PublicKey>),
    /// The rejections of these keys' recent proposals that have passed nevertheless.
    OutvotedObjections(Vec<crate::key::PublicKey>),
    /// The recent changes that became final by an approval that one of these keys had taken back.
    OverriddenVotes(Vec<crate::key::PublicKey>),
    /// A step of a change of names.
    Plan(super::plan::PlanRequest),
    /// Turns portal mode on or off.
    Portal(super::public_names::PortalRequest),
    /// Proposals as voters read them.
    Review(ReviewRequest),
    /// A request about lent seats.
    Seats(super::seats::SeatRequest),
    /// A request about the successors of a page (G16).
    Successors(SuccessorRequest),
    /// What uses the disk. Without the flag, only a small disk is measured.
    Space(bool),
    /// Parts of a page's timeline.
    Timeline(super::timeline::TimelineRequest),
    /// How pages leave this machine.
    Transfer(PageTransferRequest),
    /// Known seals, and holes in a history.
    Trust(TrustRequest),
    /// Lists the hierarchy of pages, or follows a tree (N14).
    Tree(TreeRequest),
    /// The unserved entries of a root page, after the user's answer about its reverse names is stored.
    RootNames(Id, Option<bool>),
    /// The step that undoes one proposal.
    UndoProposal {
        page: Id,
        id: Id,
    },
    /// A step of a vote.
    Vote(VoteRequest),
    /// Where lent votes go, and which absences endanger a page.
    VoteFlow(super::vote_flow::VoteFlowRequest),
    /// A signed withdrawal for each part of a request (G13).
    Withdraw(Vec<Rdata>),
    /// The handovers in a page that their owners' keys have withdrawn (G15).
    WithdrawnHandovers(Id),
    /// Whether a daemon runs and validates answers by DNSSEC.
    Validates,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum InternalAnswer {
    /// The daemon's version.
    Hello {
        version: String,
    },
    Agents(InternalAgentAnswer),
    BatchToApprove(Option<Id>),
    CarryOver(super::carry_over::CarryOverAnswer),
    /// `None` without a daemon, or if peers are off.
    Connections(Option<ConnectionsReport>),
    Copies(CopiesAnswer),
    Copy(CopiedHomeAnswer),
    Drafts(Vec<Result<Draft, Failure>>),
    Grants(GrantList),
    MemberGrants(MemberGrantsAnswer),
    Links(LinksAnswer),
    Plan(super::plan::PlanAnswer),
    /// `None` if portal mode is off.
    Portal(Option<super::public_names::PortalMode>),
    Seats(super::seats::SeatAnswer),
    Successors(SuccessorAnswer),
    Space(super::space::SpaceReport),
    Timeline(super::timeline::TimelineAnswer),
    Transfer(PageTransferAnswer),
    Tree(PageHierarchy),
    Trust(super::trust::TrustAnswer),
    RootNames(UnservedRootNames),
    Vote(VoteAnswer),
    VoteFlow(super::vote_flow::VoteFlowAnswer),
    Validates(bool),
}
