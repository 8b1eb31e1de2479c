//! The summary that each problem gives, and its rank among the problems.

use crate::{
    problem::{InternalProblem, OtherProblem, PeerProblem, Problem, ProblemArea, ProblemKind},
    text::public_names::ONLY_PAGES_RESOLVE,
};

pub(super) const READ_ONLY: &str =
    "the data directory is read-only, so changes are refused. Make it writable, then restart djdns";
pub(super) const DISK_FULL: &str =
    "the disk is full, so changes are refused. Free up space on the data directory's disk";
pub(super) const NO_ROOT: &str = "no root page is configured: page names are sent to your upstream resolvers. \
                       Choose one with `djdns page join . PAGE-ID`";
pub(super) const NO_DAEMON: &str = "no daemon is running, so DNS is not served: `djdns serve`";

/// The summary if this problem is the worst.
pub struct Headline<'a> {
    /// The lowest rank is the worst problem.
    pub(super) rank: u8,
    pub text: &'a str,
    /// Continues the text, and points to the details. Empty if the text says everything.
    pub(super) pointer: &'static str,
}

pub fn headline(problem: &Problem) -> Headline<'_> {
    use ProblemKind::*;
    const NOTICES_HEADLINE: &str = ". See the notices";
    const SEE_BELOW: &str = ", see below";
    let (rank, text, pointer) = match &problem.kind {
        NoDaemon => (0, NO_DAEMON, ""),
        OlderDaemon { .. } => (1, "the daemon runs an older version of djdns", SEE_BELOW),
        ReadOnly => (2, READ_ONLY, ""),
        DiskFull => (3, DISK_FULL, ""),
        FileLost { .. } | FileNotSaved { .. } => {
            (4, "a stored file is damaged, missing or not saved", NOTICES_HEADLINE)
        }
        Other(OtherProblem(InternalProblem::KeyMissing(_))) => {
            (14, "one of your keys is missing", SEE_BELOW)
        }
        Other(OtherProblem(InternalProblem::Trust(problem))) if problem.is_alarm() => {
            (4, "a page has a false seal, and its names may be forged", NOTICES_HEADLINE)
        }
        NoRoot => (5, NO_ROOT, ""),
        PageTooLarge { .. } => (
            6,
            "a page is too large for a 32-bit machine: names below it do not resolve",
            NOTICES_HEADLINE,
        ),
        PageDamaged { is_trusted: true, .. } => {
            (7, "a trusted page is damaged: names below it do not resolve", NOTICES_HEADLINE)
        }
        PageMissing { is_out_of_space: true, .. } => (
            8,
            "the disk is full and a trusted page does not fit: names below it do not resolve",
            NOTICES_HEADLINE,
        ),
        PageMissing { .. } => (
            9,
            "a trusted page is missing: names below it do not resolve",
            ". See the notices, or import it with `djdns page carry`",
        ),
        PageDamaged { .. } => {
            (10, "a page is damaged: names below it do not resolve", NOTICES_HEADLINE)
        }
        PageRefetching { .. } | PageInRepair { .. } => (
            11,
            "a damaged page is being repaired, and its answers may be out of date",
            NOTICES_HEADLINE,
        ),
        PageForked { .. } => (
            12,
            "a page has two histories, and is not updated until you choose one",
            NOTICES_HEADLINE,
        ),
        Other(OtherProblem(InternalProblem::CopiedHome(question)))
            if !question.stopped_pages.is_empty() =>
        {
            (13, "this machine's data is a copy, and it waits for your answer", NOTICES_HEADLINE)
        }
        PageBehind { .. } => (
            13,
            "this node may be behind on a page, and takes no changes of it yet",
            NOTICES_HEADLINE,
        ),
        NoUpstream { .. } | UpstreamsDropped | UpstreamsDown { .. } | RootKeysRejected { .. } => {
            (14, ONLY_PAGES_RESOLVE, ". See below")
        }
        Other(OtherProblem(InternalProblem::PublicNames(problem))) => {
            (14, problem.headline(), ". See below")
        }
        Peers(PeerProblem::CutOff { .. }) => {
            (14, "this machine is cut off from the other machines", SEE_BELOW)
        }
        Peers(PeerProblem::PageCutOff { .. }) => {
            (14, "a page is cut off from its other machines", SEE_BELOW)
        }
        Peers(PeerProblem::SendsRefused { .. }) => {
            (14, "this machine is not allowed to send to other machines", SEE_BELOW)
        }
        Other(OtherProblem(InternalProblem::Nameserver(problem))) if problem.is_outage() => {
            (1, "this machine's programs cannot use djdns", SEE_BELOW)
        }
        Other(OtherProblem(InternalProblem::Nameserver(problem))) if problem.is_pause() => {
            (14, "djdns is paused as this machine's nameserver", SEE_BELOW)
        }
        Other(OtherProblem(InternalProblem::Stop(stop))) => (14, stop.headline(), SEE_BELOW),
        Other(OtherProblem(InternalProblem::Block(problem))) => (15, problem.headline(), SEE_BELOW),
        PageAlmostTooLarge { .. }
        | PageHidden { .. }
        | BeaconExpiring { .. }
        | Peers(PeerProblem::HostAddressOutdated { .. })
        | NameNotUpdated { .. }
        | AddressLost { .. }
        | Other(_)
        | AddressesOverridden { .. }
        | SpecialNamesReplaced { .. }
        | AfterRestore { .. }
        | Storage(_)
        | Setting(_)
        | Claim(_)
        | KeyUnusable { .. }
        | UserFileDamaged { .. }
        | UpdateSecretsUnreadable { .. }
        | AgentsUnconfined(_)
        | Foreign { area: ProblemArea::Storage | ProblemArea::General, .. } => {
            (15, "there are notices", SEE_BELOW)
        }
        ChosenSealMissing { .. }
        | SealBlocked(_)
        | SealHeldBack { .. }
        | Foreign { area: ProblemArea::Sealing, .. } => {
            (16, "changes to a page cannot become final", SEE_BELOW)
        }
        PageStale { .. } | LightCopyStale { .. } => (17, "a page may be out of date", SEE_BELOW),
        SealPending(_) => (18, "changes are waiting for signatures", SEE_BELOW),
        VotesAwaited { .. } | RequestsWaiting { .. } => {
            (19, "changes are waiting for members", SEE_BELOW)
        }
        _ => (20, "something needs attention", SEE_BELOW),
    };
    Headline { rank, text, pointer }
}
