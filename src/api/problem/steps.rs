//! What a user can do about each problem, as data from which the console makes its buttons.
//!
//! No match here has a wildcard, so a new kind of problem does not compile until it has its steps.

use std::net::IpAddr;

use djdns_base::{id::Id, key::PublicKey};
use djdns_diagnostics::settings::SettingProblem;
use djdns_page::name::Name;

use super::{
    DaemonProblem, HeldBack, InternalProblem, InternalRemedy, NameProblem, OtherProblem,
    OtherRemedy, PeerProblem, Problem, ProblemKind, Remedy, RestoreStep, StorageProblem,
    notices::NoticeProblem, stop::PageStall,
};
use crate::{
    copied_home::CopiedHomeStage,
    features::{music::MusicProblem, services::share::Share},
    grants::{GrantProblem, StoredAccess},
    public_names::PublicNamesProblem,
    seats::{SeatLoanProblem, SeatProblem},
    trust::TrustFault,
};

/// What helps against a problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProblemHelp {
    /// The user can take these steps, the best first. Without any, she can only wait or ask other people.
    Steps(Vec<RemedyStep>),
    /// It takes a setting, a file, a program or a right outside djdns. These steps may follow.
    Administrator(Vec<RemedyStep>),
}

/// One thing that a user can do about a problem. A `page` that is a text is a selector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemedyStep {
    StartDaemon,
    StartAtLogin,
    RestartDaemon,
    ReloadSettings,
    ConfirmClock,
    SetPortalMode {
        is_on: bool,
    },
    TrustPage {
        name: Name,
        page: Id,
    },
    /// Ends the trust in a page that is missing or damaged.
    ForgetPage {
        page: Id,
    },
    /// Confirms that no other node has later changes.
    ConfirmPage {
        page: String,
    },
    AcceptForkRisk {
        page: String,
    },
    AnnouncePage {
        page: String,
    },
    FetchWholePage {
        page: String,
    },
    /// Keeps all pages below a page, whatever their size.
    KeepWholeTree {
        page: String,
    },
    /// Does without the older history of a page.
    KeepRecentHistory {
        page: String,
    },
    UseReverseNames {
        agrees: bool,
    },
    Host {
        page: String,
    },
    /// Signs on this machine at once, in place of a machine that is gone.
    TakeOverSeat {
        page: String,
    },
    TakeLoanBack {
        page: String,
    },
    RemoveMembers {
        page: String,
        members: Vec<PublicKey>,
    },
    PublishBeacon {
        page: String,
        owner: String,
    },
    SetAddress {
        page: String,
        owner: String,
        address: IpAddr,
    },
    AskForLink {
        page: String,
    },
    CarryOver {
        old: Id,
        new: Id,
    },
    /// Moves a claimed name to this machine. `is_trusted`: no parent page links it.
    ReclaimName {
        name: Name,
        is_trusted: bool,
    },
    Share(Box<Share>),
    Unshare {
        service: Name,
    },
    /// Goes on without a lost file.
    ResetFile {
        name: String,
    },
    Reopen(StoredAccess),
    DismissRestore,
    /// Says whether the machine is gone from which the data directory was copied.
    AnswerCopiedHome {
        is_old_gone: bool,
    },
    /// The user has to look at something, or to enter something.
    Open(RemedyPlace),
}

/// Where a user finds what she needs for a remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemedyPlace {
    Joining,
    Clubs,
    Inbox,
    Network,
    /// The form that connects to an address.
    Connecting,
    Key,
    NoticeSettings,
    /// The form that takes a page's history from a file.
    PageFile,
    /// The form that takes lost files from a backup.
    BackupFile,
    /// The choice between two histories of a page.
    Fork(Id),
    Music,
    /// The lists and names that the resolver blocks.
    Blocking,
    Upstreams,
    Proposals(String),
    People(String),
    Lending(String),
    Renewal(String),
    /// A page's successors, its link, and the way to remove it.
    Settings(String),
    SiteVersions(Name),
    Explanation(Name),
}

use ProblemHelp::{Administrator, Steps};
use RemedyStep::Open;

const ADMINISTRATOR: ProblemHelp = Administrator(Vec::new());
const WAITING: ProblemHelp = Steps(Vec::new());

impl ProblemHelp {
    pub fn steps(&self) -> &[RemedyStep] {
        let (Steps(steps) | Administrator(steps)) = self;
        steps
    }
}

impl Problem {
    /// The steps of its remedy, followed by the other steps for its kind.
    #[doc(hidden)]
    pub fn help(&self) -> ProblemHelp {
        let is_asked = matches!(self.as_internal(), Some(InternalProblem::OutdatedLink(link)) if link.is_asked);
        let of_remedy = self.remedy.as_ref().filter(|_| !is_asked).map_or(WAITING, Remedy::help);
        let of_kind = help_for_kind(&self.kind);
        let mut steps = of_remedy.steps().to_vec();
        steps.extend(
            of_kind.steps().iter().filter(|step| !of_remedy.steps().contains(step)).cloned(),
        );
        match (of_remedy, of_kind) {
            (Steps(_), Steps(_)) => Steps(steps),
            _ => Administrator(steps),
        }
    }
}

impl Remedy {
    fn help(&self) -> ProblemHelp {
        use Remedy::*;
        Steps(vec![match self {
            EnableNameserver | EnableHttps => return ADMINISTRATOR,
            StartDaemon => RemedyStep::StartDaemon,
            StartAtLogin => RemedyStep::StartAtLogin,
            JoinPage { name, page: Some(page) } => {
                RemedyStep::TrustPage { name: name.clone(), page: *page }
            }
            JoinPage { page: None, .. } => Open(RemedyPlace::Joining),
            CarryPage => Open(RemedyPlace::PageFile),
            ConfirmPage { page } => RemedyStep::ConfirmPage { page: page.to_string() },
            ChooseSeal { page } => Open(RemedyPlace::Fork(*page)),
            RenewPage { selector, .. } => Open(RemedyPlace::Renewal(selector.clone())),
            AnnouncePage { selector } => RemedyStep::AnnouncePage { page: selector.clone() },
            FetchWholePage { page } => RemedyStep::FetchWholePage { page: page.to_string() },
            Host { selector } => RemedyStep::Host { page: selector.clone() },
            RemoveParticipant { page, key } => {
                RemedyStep::RemoveMembers { page: page.to_string(), members: vec![*key] }
            }
            ConfirmClock => RemedyStep::ConfirmClock,
            PublishBeacon { page, owner } => {
                RemedyStep::PublishBeacon { page: page.to_string(), owner: owner.clone() }
            }
            SetAddress { page, owner, address, .. } => RemedyStep::SetAddress {
                page: page.to_string(),
                owner: owner.clone(),
                address: *address,
            },
            Share(share) => RemedyStep::Share(share.clone()),
            Unshare { service } => RemedyStep::Unshare { service: service.clone() },
            RepairFromBackup => Open(RemedyPlace::BackupFile),
            ShowAttestations { page } => Open(RemedyPlace::People(page.to_string())),
            ShowPeers => Open(RemedyPlace::Network),
            ShowProposals { selector } | ShowRequests { selector } => {
                Open(RemedyPlace::Proposals(selector.clone()))
            }
            ShowInbox => Open(RemedyPlace::Inbox),
            Other(OtherRemedy(remedy)) => match remedy {
                // The problem names what is closed, and each has its own step.
                InternalRemedy::Reopen => return WAITING,
                InternalRemedy::EndGrants { page, .. } => {
                    Open(RemedyPlace::People(page.to_string()))
                }
                InternalRemedy::RemoveMembers { page, members } => {
                    RemedyStep::RemoveMembers { page: page.to_string(), members: members.clone() }
                }
                InternalRemedy::CarryOver { old, new } => {
                    RemedyStep::CarryOver { old: *old, new: *new }
                }
                InternalRemedy::ShowSuccessors { selector } => {
                    Open(RemedyPlace::Settings(selector.clone()))
                }
                InternalRemedy::AskForLink { page } => {
                    RemedyStep::AskForLink { page: page.to_string() }
                }
                InternalRemedy::RestartDaemon => RemedyStep::RestartDaemon,
            },
        }])
    }
}

fn open(place: RemedyPlace) -> ProblemHelp {
    Steps(vec![Open(place)])
}

/// For a problem whose remedy is a change of the configuration.
fn change_settings() -> ProblemHelp {
    Administrator(vec![RemedyStep::ReloadSettings])
}

fn replace_lost_file(name: String) -> ProblemHelp {
    Steps(vec![Open(RemedyPlace::BackupFile), RemedyStep::ResetFile { name }])
}

/// The steps besides those of the problem's own remedy.
fn help_for_kind(kind: &ProblemKind) -> ProblemHelp {
    use ProblemKind::*;
    match kind {
        NoDaemon => Steps(vec![RemedyStep::StartDaemon]),
        OlderDaemon { .. } | FileLost { is_repair_waiting: true, .. } => {
            Steps(vec![RemedyStep::RestartDaemon])
        }
        FileLost { file: name, .. } | UserFileDamaged { name, .. } => {
            replace_lost_file(name.clone())
        }
        NoRoot => open(RemedyPlace::Joining),
        PageMissing { page, .. } | PageDamaged { page, .. } => {
            Steps(vec![Open(RemedyPlace::PageFile), RemedyStep::ForgetPage { page: *page }])
        }
        PageRefetching { .. }
        | PageInRepair { .. }
        | ChosenSealMissing { .. }
        | PageBehind { signed_height: Some(_), .. } => open(RemedyPlace::PageFile),
        PageTooLarge { .. } | PageAlmostTooLarge { .. } => open(RemedyPlace::Clubs),
        PageForked { page, .. } => open(RemedyPlace::Fork(*page)),
        SealPending(progress) => open(RemedyPlace::People(progress.page.to_string())),
        SealBlocked(obstacle) => open(RemedyPlace::People(obstacle.page.to_string())),
        SealHeldBack { reason, .. } => help_for_withheld_seal(reason),
        NameNotUpdated { reason, .. } | Claim(reason) => help_for_claim(reason),
        SpecialNamesReplaced { names } => {
            Steps(names.iter().take(1).cloned().map(RemedyPlace::Explanation).map(Open).collect())
        }
        SiteInvalid { site, .. } => open(RemedyPlace::SiteVersions(site.clone())),
        AfterRestore { step, is_last } => help_after_restore(step, *is_last),
        Storage(problem) => help_for_storage(problem),
        Setting(problem) => help_for_setting(problem),
        Peers(problem) => help_for_peers(problem),
        Daemon(problem) => help_for_daemon(problem),
        Music(problem) => help_for_music(problem),
        Other(OtherProblem(problem)) => help_for_internal(problem),

        // These have their step in their own remedy, or end by themselves.
        PageBehind { signed_height: None, .. }
        | PageStale { .. }
        | PageHidden { .. }
        | PagesOnlySealed { .. }
        | LightCopyStale { .. }
        | LightCopyWithoutPeer { .. }
        | ParticipantsAway { .. }
        | NodeVotedTwice { .. }
        | ClockUnconfirmed { .. }
        | SealFarAhead { .. }
        | BeaconExpiring { .. }
        | AddressLost { .. }
        | SiteIncomplete { .. }
        | ServiceNotListening { .. }
        | QueryUnanswered { .. }
        | PageNotInSync { .. }
        | VotesAwaited { .. }
        | RequestsWaiting { .. }
        | ProposalSuperseded { .. }
        | ProposalSetBack { .. }
        | KeyRemoved { .. }
        | KeyNotHosted { .. } => WAITING,

        NoUpstream { .. }
        | UpstreamsDropped
        | UpstreamsDown { .. }
        | UpstreamDown { .. }
        | UpstreamLoop { .. }
        | SignaturesStripped { .. } => {
            Administrator(vec![Open(RemedyPlace::Upstreams), RemedyStep::ReloadSettings])
        }

        AddressesOverridden { .. } | RootKeysRejected { .. } | RuleDown { .. } | QueryLogOn => {
            change_settings()
        }

        ReadOnly | NoGateway(_) => Administrator(vec![RemedyStep::RestartDaemon]),
        DiskFull
        | FileNotSaved { .. }
        | SealAfterClock { .. }
        | SealPostponed { .. }
        | ClockDiffers { .. }
        | KeyUnusable { .. }
        | ServiceFails { .. }
        | DefaultPortUnavailable { .. }
        | Https(_)
        | PublicGateway(_)
        | UpdateSecretsUnreadable { .. }
        | UpdateTimeNotStored { .. }
        | RoutesNotWritten { .. }
        | RoutesIgnored { .. }
        | AgentsUnconfined(_)
        | LogLinesDropped { .. }
        | Foreign { .. } => ADMINISTRATOR,
    }
}

fn help_for_internal(problem: &InternalProblem) -> ProblemHelp {
    use InternalProblem::*;
    match problem {
        OldKey(_) => open(RemedyPlace::Key),
        AdmissionsHeld(held) => open(RemedyPlace::People(held.selector.clone())),
        Absences { page, .. } | SilentVoters { page, .. } => {
            open(RemedyPlace::People(page.to_string()))
        }
        LoanFault { page, .. } => Steps(vec![
            Open(RemedyPlace::Lending(page.to_string())),
            RemedyStep::TakeLoanBack { page: page.to_string() },
        ]),
        LinkedPageMissing { .. } | TreePagesStale(_) => open(RemedyPlace::Network),
        Grants(problem) => help_for_grants(problem),
        ShareEnded { service, .. } => Steps(vec![RemedyStep::Unshare { service: service.clone() }]),
        Seats(problem) => help_for_seat(problem),
        ReaderNews(news) => open(RemedyPlace::Settings(news.selector.clone())),
        Renewal(problem) => open(RemedyPlace::Settings(problem.selector.clone())),
        ReverseNamesOffered { .. } => {
            Steps([true, false].map(|agrees| RemedyStep::UseReverseNames { agrees }).to_vec())
        }
        CopiedHome(question) if question.stage == CopiedHomeStage::Unanswered => Steps(
            [true, false].map(|is_old_gone| RemedyStep::AnswerCopiedHome { is_old_gone }).to_vec(),
        ),
        CopiedHome(_) => Steps(vec![RemedyStep::AnswerCopiedHome { is_old_gone: false }]),
        KeyMissing(missing) => replace_lost_file(missing.file_name()),
        TreeIncomplete(tree) if tree.excess > 0 => {
            Steps(vec![RemedyStep::KeepWholeTree { page: tree.name.to_string() }])
        }
        TreeIncomplete(_) => open(RemedyPlace::Clubs),
        SubpagesLeftOut { page, .. } => {
            Steps(vec![RemedyStep::KeepWholeTree { page: page.to_string() }])
        }
        ContestedKey { page, .. } => open(RemedyPlace::Proposals(page.to_string())),
        PublicNames(problem) => help_for_public_names(problem),
        Notices(NoticeProblem::WatcherStopped | NoticeProblem::WatcherOutdated { .. }) => {
            Steps(vec![RemedyStep::StartAtLogin])
        }
        Notices(NoticeProblem::WatcherFails { .. } | NoticeProblem::NotSent { .. }) => {
            open(RemedyPlace::NoticeSettings)
        }
        Trust(problem) => help_for_trust(problem.page, &problem.fault),
        Stop(stall) => help_for_stall(stall),
        // Update secrets have to be entered into routers again.
        NotCarriedOver(leftovers) if leftovers.left.iter().any(|item| !item.is_movable()) => {
            ADMINISTRATOR
        }
        NotCarriedOver(_) | OutdatedLink(_) | AwaitingNews { .. } => WAITING,
        RootNamesHidden { .. } | LastGoodSettings { .. } | HomeNetwork(_) => change_settings(),
        Block(_) => open(RemedyPlace::Blocking),
        // An agent is a program that its owner has set up with commands.
        AgentsPaused { .. }
        | AgentsClosed { .. }
        | AgentsRestricted { .. }
        | Nameserver(_)
        | Uncertifiable(_) => ADMINISTRATOR,
    }
}

fn help_for_seat(problem: &SeatProblem) -> ProblemHelp {
    let lend = |page: &Name| Open(RemedyPlace::Lending(page.to_string()));
    let take_over = |page: &Name| RemedyStep::TakeOverSeat { page: page.to_string() };
    Steps(match problem {
        SeatProblem::Concentrated { page, .. } | SeatProblem::Orphaned { page, .. } => {
            vec![Open(RemedyPlace::People(page.to_string()))]
        }
        SeatProblem::Own { page, trouble: SeatLoanProblem::NoQuorum, .. }
        | SeatProblem::OnGoneMachine { page, .. }
        | SeatProblem::AwaitsOldMachine { page }
        | SeatProblem::OldMachineWithholds { page }
        | SeatProblem::AwaitsOtherMachine { page } => vec![take_over(page)],
        SeatProblem::Own { page, .. } => {
            vec![RemedyStep::TakeLoanBack { page: page.to_string() }, lend(page)]
        }
        SeatProblem::NotLent { page, .. } => {
            vec![lend(page), RemedyStep::Host { page: page.to_string() }]
        }
        SeatProblem::OnLaterMachine { page, .. } => {
            vec![take_over(page), RemedyStep::DismissRestore]
        }
    })
}

fn help_for_grants(problem: &GrantProblem) -> ProblemHelp {
    match problem {
        GrantProblem::Left(left) => open(RemedyPlace::People(left.page.to_string())),
        GrantProblem::OldMachineListed { page, .. } => open(RemedyPlace::People(page.to_string())),
        GrantProblem::Unconfirmed(closed) => {
            Steps(closed.iter().cloned().map(RemedyStep::Reopen).collect())
        }
        GrantProblem::GatewayClosed { .. } => WAITING,
        GrantProblem::GatewayMoved { .. } | GrantProblem::AgentsCopied(_) => {
            Administrator(vec![RemedyStep::DismissRestore])
        }
    }
}

fn help_for_stall(stall: &PageStall) -> ProblemHelp {
    match stall {
        PageStall::NotCatchingUp { .. } | PageStall::ChangesClaimed { .. } => {
            open(RemedyPlace::Network)
        }
        PageStall::SealOverdue { selector: Some(selector), .. } => {
            open(RemedyPlace::Renewal(selector.clone()))
        }
        PageStall::SealOverdue { selector: None, .. } => open(RemedyPlace::Inbox),
        PageStall::TooManyBallots { page, .. } => open(RemedyPlace::Proposals(page.to_string())),
        PageStall::AwaitsWitnesses { page, .. } => Steps(vec![
            Open(RemedyPlace::People(page.to_string())),
            RemedyStep::AcceptForkRisk { page: page.to_string() },
        ]),
    }
}

fn help_for_trust(page: Id, fault: &TrustFault) -> ProblemHelp {
    match fault {
        TrustFault::Unproved { .. } => {
            Steps(vec![Open(RemedyPlace::Joining), RemedyStep::ForgetPage { page }])
        }
        TrustFault::NotInBundle(_) => open(RemedyPlace::PageFile),
        TrustFault::Unconfirmed(_)
        | TrustFault::Contradicted { .. }
        | TrustFault::OtherHistory { .. } => open(RemedyPlace::Fork(page)),
        TrustFault::Holes { .. } => Steps(vec![
            Open(RemedyPlace::PageFile),
            RemedyStep::KeepRecentHistory { page: page.to_string() },
        ]),
        TrustFault::FalseSeal(_) => open(RemedyPlace::Renewal(page.to_string())),
        TrustFault::WeakLink(_) => Steps(vec![RemedyStep::AskForLink { page: page.to_string() }]),
    }
}

fn help_for_withheld_seal(reason: &HeldBack) -> ProblemHelp {
    match reason {
        HeldBack::SignedAlready { .. } | HeldBack::VotedAlready { .. } => {
            open(RemedyPlace::PageFile)
        }
        HeldBack::Restored | HeldBack::LongPause { .. } => WAITING,
        HeldBack::KeyUsedTwice
        | HeldBack::ClockAhead
        | HeldBack::JournalDamaged { .. }
        | HeldBack::JournalUnreadable { .. } => ADMINISTRATOR,
    }
}

fn help_for_claim(problem: &NameProblem) -> ProblemHelp {
    match problem {
        NameProblem::PageMissing { name, page } => {
            Steps(vec![RemedyStep::TrustPage { name: name.clone(), page: *page }])
        }
        NameProblem::SealedElsewhere { name, is_trusted } => {
            Steps(vec![RemedyStep::ReclaimName { name: name.clone(), is_trusted: *is_trusted }])
        }
        NameProblem::NoInternet
        | NameProblem::NoNetwork
        | NameProblem::NoInterfaceAddress { .. }
        | NameProblem::Alias => WAITING,
        NameProblem::KeysUnreadable { .. }
        | NameProblem::AddressUnknown
        | NameProblem::Refused { .. } => ADMINISTRATOR,
    }
}

fn help_after_restore(step: &RestoreStep, is_last: bool) -> ProblemHelp {
    let mut steps = Vec::new();
    if let RestoreStep::OldNodeSigns { page, .. } = step {
        steps.push(RemedyStep::TakeOverSeat { page: page.to_string() });
    }
    steps.extend(is_last.then_some(RemedyStep::DismissRestore));
    Steps(steps)
}

fn help_for_storage(problem: &StorageProblem) -> ProblemHelp {
    use StorageProblem::*;
    match problem {
        JoinRequestNotSent { .. } => open(RemedyPlace::Joining),
        PageRepaired { .. } => open(RemedyPlace::Inbox),
        QueryTimesDamaged { .. }
        | ClockDamaged { .. }
        | PetitionUnreadable { .. }
        | MailUnreadable { .. } => WAITING,
        Logs(_)
        | File(_)
        | FollowSettingsDamaged { .. }
        | CopiesDamaged { .. }
        | NoNodeKey { .. }
        | PetitionFileDamaged { .. }
        | OutboxFailed { .. } => ADMINISTRATOR,
    }
}

fn help_for_setting(problem: &SettingProblem) -> ProblemHelp {
    use SettingProblem::*;
    match problem {
        RestartNeeded { .. } => Steps(vec![RemedyStep::RestartDaemon]),
        PeerArgument { .. } | LiteralDirectory { .. } => ADMINISTRATOR,
        _ => change_settings(),
    }
}

fn help_for_peers(problem: &PeerProblem) -> ProblemHelp {
    use PeerProblem::*;
    match problem {
        NoIpv4 | PacketsTooLarge { .. } | CutOff { .. } | PageCutOff { .. } => {
            open(RemedyPlace::Connecting)
        }
        HostAddressOutdated { page } => Steps(vec![RemedyStep::Host { page: page.to_string() }]),
        NodeOff { .. } => WAITING,
        OwnKeyUsedTwice { .. }
        | KeyUsedTwice { .. }
        | SymmetricRouter { .. }
        | NodeUnreached { .. }
        | DiscoveryFailed { .. }
        | PublicAddressUnresolved { .. }
        | SendsRefused { .. }
        | BroadcastsRefused { .. }
        | WebListenerUnbound { .. } => ADMINISTRATOR,
    }
}

fn help_for_daemon(problem: &DaemonProblem) -> ProblemHelp {
    use DaemonProblem::*;
    match problem {
        DomainAmbiguous { .. } => open(RemedyPlace::Clubs),
        DomainHeldBack { .. } | SubpageNotTransferred { .. } => WAITING,
        NotReloaded { .. } | CertificateNotRenewed { .. } | CertificateExpiring { .. } => {
            change_settings()
        }
        NoHttp(_) | NoPeerSocket(_) | NoPeers { .. } => {
            Administrator(vec![RemedyStep::RestartDaemon])
        }
        FirewallBlocks { .. } | CertificateEarly { .. } | Secondary(_) => ADMINISTRATOR,
    }
}

fn help_for_music(problem: &MusicProblem) -> ProblemHelp {
    match problem {
        MusicProblem::NoPlayers(_) => Administrator(vec![RemedyStep::RestartDaemon]),
        MusicProblem::PlayersExposed { .. } | MusicProblem::StoreUnreadable { .. } => ADMINISTRATOR,
        MusicProblem::FilesLost { .. } | MusicProblem::NoCopy { .. } => open(RemedyPlace::Music),
    }
}

fn help_for_public_names(problem: &PublicNamesProblem) -> ProblemHelp {
    use PublicNamesProblem::*;
    match problem {
        MayBePortal => Steps(vec![RemedyStep::SetPortalMode { is_on: true }]),
        PortalMode(_) => Steps(vec![RemedyStep::SetPortalMode { is_on: false }]),
        AnswersRefused { .. } => WAITING,
        NoValidAnswers | OnlyServfail { .. } | Forging { .. } | KeysWithheld { .. } => {
            change_settings()
        }
    }
}
