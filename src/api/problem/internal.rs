//! The problems and remedies that are not part of the library's interface.
//!
//! Programs see them as [`OtherProblem`] and [`OtherRemedy`], so a variant here is no promise to them.

use djdns_base::{id::Id, key::PublicKey};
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
pub struct OtherRemedy(#[doc(hidden)] pub InternalRemedy);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InternalProblem {
    /// A replaced key or a stolen machine still has rights, or the replacement is not finished.
    ///
    /// Remedy: Run the command in the message, which is usually `djdns key replace --resume`.
    OldKey(crate::old_key::OldKeyProblem),
    /// An admission waits until earlier newcomers have finished joining (G4).
    ///
    /// Remedy: Have these newcomers run djdns, or remove a newcomer who is gone with `djdns people remove`.
    AdmissionsHeld(crate::admissions::DelayedAdmissions),
    /// Absent members may soon lock a page, or have locked it. [`ParticipantsAway`](super::ProblemKind::ParticipantsAway) has the simple
    /// cases.
    ///
    /// Remedy: Have them come back or lend their votes, or run the command in the message.
    Absences { page: Name, warning: crate::absence::LockWarning },
    /// The user's lent vote may not be cast.
    ///
    /// Remedy: Vote yourself, or lend to another member with `djdns delegate`.
    LoanFault { page: Name, fault: crate::vote_flow::LoanFault },
    /// A linked page is not stored here. `progress` is `None` without peers.
    ///
    /// Remedy: Try again when one of its hosts is on. `djdns peers` shows the connections.
    LinkedPageMissing { page: Id, name: Name, progress: Option<FetchProgress> },
    /// A removed member or an old machine still has access, or a service no longer admits a gateway.
    ///
    /// Remedy: Run the command in the message, such as `djdns people end`.
    Grants(GrantProblem),
    /// Some agents run no tasks, because their owner has not chosen their permissions.
    ///
    /// Remedy: Run `djdns agent restrict NAME`.
    AgentsPaused { names: Vec<String> },
    /// An update has closed agents that worked for anyone. `djdns status` shows this once.
    ///
    /// Remedy: To open an agent again, run `djdns agent restrict NAME --only-from anyone`.
    AgentsClosed { names: Vec<String> },
    /// An update has taken the network and their program's folder from the tasks of agents. `djdns status` shows this once.
    ///
    /// Remedy: Run `djdns agent restrict NAME` with `--network`, `--allow-port` or `--allow-read` for what a program needs.
    AgentsRestricted { names: Vec<String> },
    /// A name leads to this machine, but its service is no longer shared, because the name was withdrawn or removed meanwhile.
    ///
    /// Remedy: Share it again with the command in the message, or run `djdns unshare`.
    ShareEnded { service: Name, cause: ShareEnd },
    /// A lent seat does not work, or gives one machine too much power.
    ///
    /// Remedy: Follow the message, which names the seat and the machine.
    Seats(Box<crate::seats::SeatProblem>),
    /// Services or agents of this machine still belong to a replaced page.
    ///
    /// Remedy: Run `djdns page carry-over`.
    NotCarriedOver(Box<crate::carry_over::CarryOverLeftovers>),
    /// A trusted page has a successor (G17).
    ///
    /// Remedy: Compare the pages with `djdns page successors`, and follow with `djdns page switch`.
    ReaderNews(Box<crate::reader_news::SuccessorNews>),
    /// The parent page still links the page that the user has left.
    ///
    /// Remedy: Run `djdns page ask-parent`.
    OutdatedLink(crate::reader_news::OutdatedLink),
    /// Names of the root page are not served, because the public DNS or this network answers for their domains.
    ///
    /// Remedy: To serve them instead, list the domains in `allow-tld`.
    RootNamesHidden { names: Vec<Name> },
    /// The root page has names for private addresses, and the user has not said whether to use them.
    ///
    /// Remedy: Run `djdns page follow .` with `--reverse-names` or `--no-reverse-names`.
    ReverseNamesOffered { names: Vec<Name> },
    /// Pages that only a followed tree keeps may be out of date. The value is their number.
    ///
    /// Remedy: `djdns page list --tree` shows them. Their names still resolve.
    TreePagesStale(usize),
    /// The data directory is a copy, and the old machine may have the same node key (S5). This machine signs nothing on a page that it
    /// could fork.
    ///
    /// Remedy: Run `djdns machines --old-machine` with `gone` or `stays`.
    CopiedHome(crate::copied_home::CopyQuestion),
    /// The file of an identity key is missing or damaged.
    ///
    /// Remedy: Run `djdns repair --from BACKUP` with a backup that has keys.
    KeyMissing(crate::missing_key::MissingKey),
    /// Pages of a followed tree are missing or do not fit, or the tree has no page (N14).
    ///
    /// Remedy: Wait for their hosts, or allow more space with `djdns page follow NAME --tree --max-size SIZE`.
    TreeIncomplete(TreeSummary),
    /// The configuration file is refused, so the service runs with its copy of the last good file.
    ///
    /// Remedy: Correct the file, and run `djdns config reload`.
    LastGoodSettings { cause: ConfigFault },
    /// Members seem to be away, but this node has not yet listened for them since it started or woke up.
    ///
    /// Remedy: Look again in a few minutes.
    AwaitingNews { page: Name },
    /// Different keys are proposed in place of one member's key.
    ///
    /// Remedy: Ask the member in person which key is right, and reject the other key.
    ContestedKey { page: Name, member: PublicKey },
    /// This machine's nameserver. Programs cannot use djdns, or depend on it too much.
    Nameserver(NameserverProblem),
    /// No phone can open a page of the public gateway, because its host name cannot have a certificate (W6).
    ///
    /// Remedy: Use a name of letters, digits and inner hyphens.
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
    ///
    /// Remedy: `djdns page successors PAGE` compares the pages, and the message names the next step.
    Renewal(super::renewal::RenewalProblem),
    /// A page's history is not fully proved, or has a false seal, which is an error (T4, T9, N18).
    ///
    /// Remedy: Follow the message. Do not rely on the names of a page with a false seal.
    Trust(Box<crate::trust::TrustProblem>),
    /// A page that has stopped. It does not catch up or does not seal, and no other problem says why.
    Stop(Box<super::stop::PageStall>),
    /// A page lacks the votes of members whose machines are on.
    ///
    /// Remedy: Ask them to vote or to lend their votes, before you propose to remove them.
    SilentVoters { page: Name, voters: crate::absence::SilentVoters },
    /// This host has no space to keep some subpages of a page (U1). `first` are some of them.
    ///
    /// Remedy: To keep all of them, run `djdns page follow PAGE --tree`.
    SubpagesLeftOut { page: Name, count: usize, first: Vec<Name> },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InternalRemedy {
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
    /// Open the shares and secrets that came from a backup.
    Reopen,
    /// Restart the daemon with the version of the command.
    RestartDaemon,
}
