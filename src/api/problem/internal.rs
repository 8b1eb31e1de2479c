//! The problems and remedies that are not part of the library's interface.
//!
//! Programs see them as [`OtherProblem`] and [`OtherRemedy`], so a variant here is no promise to them. It travels to clients,
//! though, and each new variant needs its version in `compat::versions`.

use serde::{Deserialize, Serialize};

use super::{ConfigFault, FetchProgress};
use crate::{
    api::{grants::GrantProblem, tree::TreeSummary},
    features::system::api::NameserverProblem,
    id::Id,
    key::PublicKey,
    page::name::Name,
};

/// A problem whose data is private. The `Display` of its [`Problem`](super::Problem) describes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherProblem(pub(crate) InternalProblem);

/// A remedy whose data is private. The `Display` of its [`Remedy`](super::Remedy) writes its command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherRemedy(pub(crate) InternalRemedy);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum InternalProblem {
    /// A replaced key or a stolen machine needs attention.
    OldKey(crate::api::old_key::OldKeyProblem),
    /// An addition waits for the nodes of earlier newcomers (G4).
    AdmissionsHeld(crate::api::admissions::DelayedAdmissions),
    /// Absences endanger a page, in a way that [`ParticipantsAway`](super::ProblemKind::ParticipantsAway) cannot express.
    Absences { page: Name, warning: crate::api::absence::LockWarning },
    /// The user's lent vote may not be cast.
    LoanFault { page: Name, fault: crate::api::vote_flow::LoanFault },
    /// A linked page is not stored here. `progress` is `None` without peers.
    LinkedPageMissing { page: Id, name: Name, progress: Option<FetchProgress> },
    /// A grant has not followed a change of person or machine.
    Grants(GrantProblem),
    /// A lent seat needs attention.
    Seats(Box<crate::api::seats::SeatProblem>),
    /// Services or agents of this machine still belong to a replaced page.
    NotCarriedOver(Box<crate::api::carry_over::CarryOverLeftovers>),
    /// A trusted page has a successor (G17).
    ReaderNews(Box<crate::api::reader_news::SuccessorNews>),
    /// The parent still links the page that the user has left.
    OutdatedLink(crate::api::reader_news::OutdatedLink),
    /// The root page has records at or below these domains, for which the public DNS or this network answers.
    RootNamesHidden { names: Vec<Name> },
    /// The root page has these private reverse names, and the user has not said whether to use them.
    ReverseNamesOffered { names: Vec<Name> },
    /// So many pages that only a followed tree keeps are stale.
    TreePagesStale(usize),
    /// The data directory is a copy, and the old machine may have the same node key (S5).
    CopiedHome(crate::api::copied_home::CopiedHomeStage),
    /// The file of an identity key is missing or damaged.
    KeyMissing(crate::api::missing_key::MissingKey),
    /// Pages of a followed tree are missing or do not fit, or the tree has no page (N14).
    TreeIncomplete(TreeSummary),
    /// The configuration file is refused, so the service runs with its copy of the last good file.
    LastGoodSettings { cause: ConfigFault },
    /// Members seem to be away, but this node has not yet listened for them since it started or woke up.
    AwaitingNews { page: Name },
    /// Different keys are proposed in place of this member's key.
    ContestedKey { page: Name, member: PublicKey },
    /// Programs of this machine cannot use djdns, or depend on it too much.
    Nameserver(NameserverProblem),
    /// No phone can open a page of the public gateway (W6).
    Uncertifiable(crate::features::gateway::api::public::UncertifiableHost),
    /// Public names do not resolve, or are not protected.
    PublicNames(crate::api::public_names::PublicNamesProblem),
    /// The network's own resolver is not asked, or does not respond.
    HomeNetwork(super::home_network::HomeNetworkProblem),
    /// The user may miss notices.
    Notices(super::notices::NoticeProblem),
    /// A successor of a member's page needs her attention (G16).
    Renewal(super::renewal::RenewalProblem),
    /// Something weakens the proof of a page (T4, T9, N18).
    Trust(Box<crate::api::trust::TrustProblem>),
    /// A page does not catch up or does not seal, and no other problem says why.
    Stop(Box<super::stop::PageStall>),
    /// A page lacks the votes of members whose machines are on.
    SilentVoters { page: Name, voters: crate::api::absence::SilentVoters },
    /// This host has no space to keep so many subpages of a page (U1). `first` are some of them.
    SubpagesLeftOut { page: Name, count: usize, first: Vec<Name> },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum InternalRemedy {
    /// End what a removed member still holds.
    EndGrants { page: Name, member: PublicKey },
    /// Propose to remove several members.
    RemoveMembers { page: Name, members: Vec<PublicKey> },
    /// Move this machine's settings to the page in use.
    CarryOver { old: Id, new: Id },
    /// Compare the successors of a page.
    ShowSuccessors { selector: String },
    /// Ask the parent page to link a successor.
    AskForLink { page: Name },
    /// Confirm what is open after a restore.
    DismissRestore,
    /// Restart the daemon with the version of the command.
    RestartDaemon,
}
