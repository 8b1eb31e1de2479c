//! The problems and remedies that are not part of the library's interface.
//!
//! Programs see them as [`OtherProblem`] and [`OtherRemedy`], so a variant here is no promise to them.

use djdns_base::{id::Id, key::PublicKey, util::message::Step};
use djdns_diagnostics::settings::ConfigFault;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::FetchProgress;
use crate::{
    features::{gateway::UncertifiableHost, services::ShareEnd, system::NameserverProblem},
    grants::GrantProblem,
    tree::TreeSummary,
};

/// A problem whose data is private. The `Display` of its [`Problem`](super::Problem) describes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherProblem(#[doc(hidden)] pub InternalProblem);

/// A remedy whose data is private. The `Display` of its [`Remedy`](super::Remedy) writes its command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherRemedy(#[doc(hidden)] pub Step);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InternalProblem {
    /// A replaced key or a stolen machine still has rights, or the replacement is not finished.
    OldKey(crate::old_key::OldKeyProblem),
    /// An admission waits until earlier newcomers have finished joining (G4).
    AdmissionsHeld(crate::admissions::DelayedAdmissions),
    /// Absent members may soon lock a page, or have locked it. [`ParticipantsAway`](super::ProblemKind::ParticipantsAway) has the simple
    /// cases.
    Absences { page: Name, warning: crate::absence::LockWarning },
    /// The user's lent vote may not be cast.
    LoanFault { page: Name, fault: crate::vote_flow::LoanFault },
    /// A linked page is not stored here. `progress` is `None` without peers.
    LinkedPageMissing { page: Id, name: Name, progress: Option<FetchProgress> },
    /// A removed member or an old machine still has access, or a service no longer admits a gateway.
    Grants(GrantProblem),
    /// Some agents run no tasks, because their owner has not chosen their permissions.
    AgentsPaused { names: Vec<String> },
    /// An update has closed agents that worked for anyone. `djdns status` shows this once.
    AgentsClosed { names: Vec<String> },
    /// An update has taken the network and their program's folder from the tasks of agents. `djdns status` shows this once.
    AgentsRestricted { names: Vec<String> },
    /// A name leads to this machine, but its service is no longer shared, because the name was withdrawn or removed meanwhile.
    ShareEnded { service: Name, cause: ShareEnd },
    /// A lent seat does not work, or gives one machine too much power.
    Seats(Box<crate::seats::SeatProblem>),
    /// Services or agents of this machine still belong to a replaced page.
    NotCarriedOver(Box<crate::carry_over::CarryOverLeftovers>),
    /// A trusted page has a successor (G17).
    ReaderNews(Box<crate::reader_news::SuccessorNews>),
    /// The parent page still links the page that the user has left.
    OutdatedLink(crate::reader_news::OutdatedLink),
    /// Names of the root page are not served, because the public DNS or this network answers for their domains.
    RootNamesHidden { names: Vec<Name> },
    /// The root page has names for private addresses, and the user has not said whether to use them.
    ReverseNamesOffered { names: Vec<Name> },
    /// Pages that only a followed tree keeps may be out of date. The value is their number.
    TreePagesStale(usize),
    /// The data directory is a copy, and the old machine may have the same node key (S5). This machine signs nothing on a page that it
    /// could fork.
    CopiedHome(crate::copied_home::CopyQuestion),
    /// The file of an identity key is missing or damaged.
    KeyMissing(crate::missing_key::MissingKey),
    /// Pages of a followed tree are missing or do not fit, or the tree has no page (N14).
    TreeIncomplete(TreeSummary),
    /// The configuration file is refused, so the service runs with its copy of the last good file.
    LastGoodSettings { cause: ConfigFault },
    /// Members seem to be away, but this node has not yet listened for them since it started or woke up.
    AwaitingNews { page: Name },
    /// Different keys are proposed in place of one member's key.
    ContestedKey { page: Name, member: PublicKey },
    /// This machine's nameserver. Programs cannot use djdns, or depend on it too much.
    Nameserver(NameserverProblem),
    /// No phone can open a page of the public gateway, because its host name cannot have a certificate (W6).
    Uncertifiable(UncertifiableHost),
    /// Public names. They do not resolve, or are not protected.
    PublicNames(crate::public_names::PublicNamesProblem),
    /// The network's own resolver. It is not asked, or does not respond.
    HomeNetwork(super::home_network::HomeNetworkProblem),
    /// Blocking. It is paused, or a list is out of date.
    Block(super::block::BlockProblem),
    /// Notices that the user may miss.
    Notices(super::notices::NoticeProblem),
    /// A page has a successor, and one of its members has to decide or act (G16).
    Renewal(super::renewal::RenewalProblem),
    /// A page's history is not fully proved, or has a false seal, which is an error (T4, T9, N18).
    Trust(Box<crate::trust::TrustProblem>),
    /// A page that has stopped. It does not catch up or does not seal, and no other problem says why.
    Stop(Box<super::stop::PageStall>),
    /// A page lacks the votes of members whose machines are on.
    SilentVoters { page: Name, voters: crate::absence::SilentVoters },
    /// This host has no space to keep some subpages of a page (U1). `first` are some of them.
    SubpagesLeftOut { page: Name, count: usize, first: Vec<Name> },
}
