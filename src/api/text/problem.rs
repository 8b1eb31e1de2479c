//! The sentences about problems, the commands of their remedies, and the summary of a list of problems.

mod daemon;
mod headlines;
mod home_network;
mod notices;
mod pages;
mod peers;
mod stop;
mod storage;

use std::{
    cmp::Reverse,
    fmt::{self, Display, Formatter},
};

pub(crate) use daemon::TAKE_PORT_53_HINT;
use djdns_base::{
    limits::TOO_LARGE_MESSAGE,
    time::{lasted, since},
    util::{
        advice::{Advice, advice},
        people::{DisplayNames, DisplayWithNames, display_unnamed},
        plural::{format_count, singular_or_plural, size},
    },
};
use djdns_diagnostics::upstream::describe_no_upstream;
use djdns_os::platform::Platform;
use djdns_page::name::Name;
use djdns_store::files::{FileSpec, loss::describe_file_loss};
pub use headlines::headline;

use self::headlines::{DISK_FULL, Headline, NO_DAEMON, NO_ROOT, READ_ONLY};
use super::{
    absence,
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    absence::LockRisk,
    problem::{
        FetchProgress, InternalProblem, InternalRemedy, OtherProblem, OtherRemedy, Outage, Problem,
        ProblemArea, ProblemKind, Remedy, RestoreStep, Severity,
    },
    public_names::PublicNamesProblem,
    text::display_domain,
    user_files::UserFile,
};

/// The notice shown while the query log is on.
pub const QUERY_LOG_IS_ON: &str = "the query log is on: `djdns queries` shows who asked for which \
                                   name. Turn it off with `djdns config set query-log false`";

/// The command that restarts the daemon.
pub const RESTART_COMMAND: &str = "djdns serve --restart";

/// Maximum names listed in a sentence (choice: the remaining names are similar).
const NAMES_LISTED: usize = 3;

/// The problem that the summary names, besides a missing daemon.
pub fn find_worst_problem(problems: &[Problem]) -> Option<&Problem> {
    let of_node = problems.iter().filter(|problem| problem.kind != ProblemKind::NoDaemon);
    let is_harmless = |problem: &Problem| {
        problem.kind == ProblemKind::QueryLogOn
            || problem.as_public_names().is_some_and(PublicNamesProblem::is_harmless)
    };

    of_node
        .filter(|problem| !is_harmless(problem))
        .min_by_key(|problem| (headline(problem).rank, Reverse(problem.severity)))
}

/// The health of a node in one line.
pub fn summarize_health(problems: &[Problem]) -> String {
    let has_daemon = problems.iter().all(|problem| problem.kind != ProblemKind::NoDaemon);
    let Some(worst) = find_worst_problem(problems) else {
        return if has_daemon { "all is well" } else { NO_DAEMON }.to_owned();
    };
    let Headline { text, pointer, .. } = headline(worst);
    if !has_daemon && problems.iter().any(is_service_down) {
        // That problem says how to start the service.
        format!("no daemon is running, so DNS is not served; {text}{pointer}")
    } else if !has_daemon {
        format!("{NO_DAEMON}; {text}{pointer}")
    } else if worst.severity == Severity::Error || pointer.is_empty() {
        format!("{text}{pointer}")
    } else {
        format!("names resolve; {text}{pointer}")
    }
}

/// The health for a reader who may not learn page ids. It has only fixed sentences, because the details of a problem may name a page.
pub fn describe_health_without_ids(problems: &[Problem]) -> Vec<String> {
    let mut lines = vec![summarize_health(problems)];
    if listed_problems(problems).next().is_some() {
        lines.push("`djdns status` on the daemon's machine has the details".to_owned());
    }
    lines
}

fn is_service_down(problem: &Problem) -> bool {
    matches!(problem.as_internal(), Some(InternalProblem::Nameserver(it)) if it.is_service_down())
}

/// The problems to list below the summary. News for participants has its own place in each face.
pub fn listed_problems(problems: &[Problem]) -> impl Iterator<Item = &Problem> {
    let in_summary =
        find_worst_problem(problems).filter(|worst| headline(worst).pointer.is_empty());
    problems.iter().filter(move |problem| {
        problem.severity > Severity::Info
            && problem.kind != ProblemKind::NoDaemon
            && Some(*problem) != in_summary
    })
}

/// The [`listed_problems`] of some areas.
pub fn problems_in_areas<'p>(
    problems: &'p [Problem],
    areas: &'p [ProblemArea],
) -> impl Iterator<Item = &'p Problem> {
    listed_problems(problems).filter(|problem| areas.contains(&problem.area()))
}

/// A problem in the output of a daemon that starts. Most first starts lack port 53, so that takes only one line.
pub fn format_for_startup(problem: &Problem) -> String {
    match &problem.kind {
        ProblemKind::DefaultPortUnavailable { failure, instead }
            if instead.port() != failure.address.port() =>
        {
            daemon::summarize_port_fallback(Platform::CURRENT, failure, instead.port())
        }
        _ => problem.to_string(),
    }
}

/// A problem for a person: without keys and vote power.
pub fn describe_in_plain_words(problem: &Problem, people: &DisplayNames) -> String {
    match (&problem.kind, &problem.remedy) {
        (ProblemKind::PageStale { page, is_ahead: false, .. }, _) => format!(
            "{} may be out of date, because this machine has not heard from enough members lately\n\
             Keep djdns running until more of their machines are on. `djdns status --details` has the reason",
            display_domain(page)
        ),
        (ProblemKind::ParticipantsAway { page, .. }, Some(remedy)) => {
            let command = match remedy {
                Remedy::RemoveParticipant { key, .. } => {
                    absence::removal_command(page, &[*key], people)
                }
                Remedy::Other(OtherRemedy(InternalRemedy::RemoveMembers { members, .. })) => {
                    absence::absent_removal_command(page, members, people)
                }
                Remedy::RenewPage { without, .. } => {
                    absence::renewal_command(page, without, people)
                }
                other => other.to_string(),
            };
            describe_problem_kind(&problem.kind, &format!("`{command}`"), people).to_string()
        }
        _ => problem.to_string_with_names(people),
    }
}

display_unnamed!(Problem);

impl DisplayWithNames for Problem {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        self.advice(people).fmt(f)
    }
}

impl Problem {
    #[doc(hidden)]
    pub fn advice(&self, people: &DisplayNames) -> Advice {
        let command = self.remedy.as_ref().map_or_default(|remedy| format!("`{remedy}`"));
        describe_problem_kind(&self.kind, &command, people)
    }
}

fn describe_internal_problem(
    problem: &InternalProblem,
    command: &str,
    people: &DisplayNames,
) -> Advice {
    use InternalProblem::*;
    match problem {
        OldKey(problem) => problem.advice(),
        AdmissionsHeld(held) => super::newcomers::describe_delayed_admissions(held, people),
        Absences { page, warning } => warning.advice(page, people),
        SilentVoters { page, voters } => voters.advice(page, people),
        AwaitingNews { page } => advice!(
            "this machine has no recent news of some members of {}", display_domain(page);
            "It has just started or woken up, and is asking the other machines. Look again in a few minutes"
        ),
        ContestedKey { page, member } => {
            super::contested_key::describe_contested_key(page, member, people)
        }
        LoanFault { page, fault } => fault.advice(page, people),
        LinkedPageMissing { page, name, progress } => {
            super::tree::explain_missing_linked_page(name, page, progress.as_ref())
        }
        Grants(problem) => problem.advice(command, people),
        AgentsPaused { names } => super::confinement::describe_paused_agents(names),
        AgentsClosed { names } => super::confinement::describe_closed_agents(names),
        AgentsRestricted { names } => super::confinement::describe_restricted_agents(names),
        ShareEnded { service, cause } => cause.advice(service, command),
        Seats(problem) => problem.advice(people),
        Trust(problem) => problem.advice(people),
        NotCarriedOver(problem) => {
            super::carry_over::describe_leftover_items(&problem.pages, &problem.left, Some(command))
        }
        ReaderNews(news) => super::reader_news::advice(news),
        OutdatedLink(link) => super::links::describe_outdated_link(link, command),
        RootNamesHidden { names } => super::root_names::describe_unserved_names(names),
        ReverseNamesOffered { names } => super::root_names::describe_offered_reverse_names(names),
        TreePagesStale(count) => super::tree::describe_stale_pages(*count),
        CopiedHome(question) => super::copied_home::describe_pending_step(question),
        KeyMissing(missing) => super::missing_key::advice(missing),
        TreeIncomplete(tree) => super::tree::describe_incomplete_tree(tree),
        LastGoodSettings { cause } => advice!(
            "the last good settings are in use: ";
            "Correct the file, then run `djdns config reload`"
        )
        .because(cause.advice()),
        Nameserver(problem) => problem.advice(),
        Uncertifiable(host) => host.advice(),
        PublicNames(problem) => problem.advice(),
        HomeNetwork(problem) => problem.advice(),
        Block(problem) => problem.advice(),
        Notices(problem) => problem.advice(),
        Renewal(problem) => problem.advice(),
        Stop(stop) => stop.advice(people),
        SubpagesLeftOut { page, count, first } => {
            super::tree::subpages_without_space(page, *count, first)
        }
    }
}

/// `command` is empty if the problem has no remedy.
fn describe_problem_kind(kind: &ProblemKind, command: &str, people: &DisplayNames) -> Advice {
    use ProblemKind::*;
    match kind {
        NoDaemon => NO_DAEMON.to_owned().into(),
        ReadOnly => READ_ONLY.to_owned().into(),
        DiskFull => DISK_FULL.to_owned().into(),
        NoRoot => NO_ROOT.to_owned().into(),
        Other(OtherProblem(problem)) => describe_internal_problem(problem, command, people),
        QueryLogOn => QUERY_LOG_IS_ON.to_owned().into(),
        OlderDaemon { summary } => advice!(
            "the daemon runs an older version of djdns, and reports: {summary}";
            "Most commands need the same version. To restart the daemon with it: {command}"
        ),
        Foreign { message, .. } => Advice::quoting(message),
        KeyUnusable { cause } | UpdateSecretsUnreadable { cause } => Advice::quoting(cause),
        AgentsUnconfined(gap) => gap.advice(),
        UserFileDamaged { name, path } => {
            super::user_files::describe_damaged_file(UserFile::from_name(name), path)
        }
        Storage(problem) => problem.advice(),
        Setting(problem) => problem.advice(),
        Claim(problem) => problem.advice(),
        Peers(problem) => problem.advice(people),
        Daemon(problem) => problem.advice(),
        Https(problem) => problem.advice(),
        PublicGateway(problem) => problem.advice(),
        Music(problem) => problem.advice(),
        SealPending(progress) => super::quorum::describe_seal_progress(progress, people).into(),
        SealBlocked(obstacle) => {
            super::quorum::describe_obstacle(obstacle, people).to_string().into()
        }
        SealHeldBack { page, reason } => pages::explain_withheld_seal(page, reason),
        FileLost { file, loss, is_repair_waiting } => {
            storage::describe_lost_file(file, loss, *is_repair_waiting)
        }
        FileNotSaved { file } => storage::describe_unsaved_file(file),
        PageDamaged { page, name, damage, .. } => {
            storage::describe_damaged_page(page, name.as_ref(), damage)
        }
        PageTooLarge { page, name, limit } => advice!(
            "{} is {TOO_LARGE_MESSAGE}, and is not served",
            name.as_ref().map_or_else(|| format!("page {}", page.short()), Name::to_string);
            "{limit}. Its files are unchanged"
        ),
        PageMissing { page, name, progress, .. } => {
            let missing = advice!("the page {page}, trusted for {name}, is missing");
            match progress {
                Some(running @ FetchProgress::Running { .. }) => {
                    missing.and(": it is being fetched, ").because(running.advice())
                }
                Some(progress) => missing.and(": ").because(progress.advice()),
                None => missing,
            }
        }
        DefaultPortUnavailable { failure, instead } if instead.port() == failure.address.port() => {
            advice!("{}. DNS is answered on {instead} only", failure.cause)
        }
        DefaultPortUnavailable { failure, instead } => {
            daemon::explain_port_fallback(Platform::CURRENT, failure, *instead)
        }
        NoGateway(failure) => advice!(
            "sites do not open under .localhost: {failure}";
            "Choose another address with --web or `web = \"127.0.0.1:8065\"`, or `off`"
        ),
        UpdateTimeNotStored { cause } => advice!(
            "a signed update was refused, because its time could not be stored: ";
            "Check the file `update-times` in the data directory, then send the update again"
        )
        .quote(cause),
        RoutesIgnored { name } => advice!(
            "programs on this machine do not find {name}, although djdns answers it";
            "`djdns system status` shows what to try"
        ),
        RoutesNotWritten { file, cause } => advice!(
            "programs on this machine do not resolve the names of new pages, because {file} cannot be written: {cause}";
            "Let the service's user write that directory. djdns keeps trying"
        ),
        PageAlmostTooLarge { page, bytes, bytes_max, others_are_large } => advice!(
            "{page} is almost {TOO_LARGE_MESSAGE}";
            "It needs {} of memory. At {} this node stops accepting its changes.\n{}",
            size(*bytes), size(*bytes_max), storage::memory_advice(*others_are_large)
        ),
        PageRefetching { page, fault } => {
            advice!("the log of page {page} was damaged {fault}. The page is being fetched again")
        }
        PageInRepair { page, fault, height, lost_height } => {
            let rest = if lost_height > height {
                format!("the rest up to height {lost_height}")
            } else {
                "what was lost".to_owned()
            };
            advice!(
                "{page} is being repaired, and accepts no changes here until that is done";
                "Its log was damaged {fault}. It is answered as of height {height} until a peer supplies {rest}\n\
                 If no peer has the page, import a bundle with {command}, or restore a backup. If you \
                 have neither, found a new page from the output of `djdns page export`"
            )
        }
        PageForked { page, name, height, other_seal } => {
            let id = page.short();
            let other = other_seal.short();
            advice!(
                "{name} is forked: at height {height} its sealers signed two seals, the seal stored here and {other}";
                "The page is still answered, but neither sealed nor followed until you decide\n\
                 Compare the two seals with `djdns page history {id}`, and ask the participants which seal is theirs\n\
                 Then run {command} on each node that shows this message\n\
                 To keep a copy of the history stored here, first run `djdns page export {id} --format bundle -o FILE`"
            )
        }
        ChosenSealMissing { page, height, seal, seal_height } => advice!(
            "{page} is at height {height} and waits for the seal {} at height {seal_height}, which you chose", seal.short();
            "The seal comes from a peer that has it, or with {command}"
        ),
        PageBehind { page, height, signed_height: Some(signed) } => advice!(
            "this node has signed a seal of {page} at height {signed} already, but the page is at height {height} here";
            "It seals nothing and takes no changes of the page until a peer has supplied the missing seals\n\
             Without a peer, import the page's newer history with {command}\n\
             If no node has it, stop djdns and remove `node.key`. `djdns status` then shows how to name the new node"
        ),
        PageBehind { page, .. } => advice!(
            "this node may be behind on {page}: its data was restored or copied, has changed its owner, or had lost its end";
            "It seals nothing and takes no changes of the page until it has been connected to a peer of the page{}",
            text_if(!command.is_empty(), format!("\nIf no other node has later changes, run {command}"))
        ),
        PageStale { page, is_ahead, reason } => {
            let state = if *is_ahead { "is served as stale" } else { "may be out of date" };
            advice!(
                "{} {state}: {}. See {command}",
                display_domain(page),
                reason.to_string_with_names(people)
            )
        }
        PageHidden { page, name, suffix } => advice!(
            "the public DNS has the name {name} too, and answers for it";
            "The page {} is served below {name}{suffix} instead. To serve it under its own name: {command}", page.short()
        ),
        PagesOnlySealed { page, more: 0 } => {
            advice!("{page} names this node, which only seals it. To host it: {command}")
        }
        PagesOnlySealed { page, more } => advice!(
            "{page} and {} name this node, which only seals them. To host a page: {command}",
            format_count(*more, "more page")
        ),
        LightCopyStale { page, reason } => {
            let choose = format!(
                "Fetch the whole page with {command}, then select a seal with `djdns page choose`"
            );
            advice!("the light copy of {page} may be out of date: {reason}")
                .then(&text_if(!command.is_empty(), choose))
        }
        LightCopyWithoutPeer { page } => advice!(
            "no connected peer has {}, so its light copy answers only for the names that it has stored", display_domain(page);
            "Other names fail until a node with the whole page is connected. See {command}"
        ),
        ParticipantsAway { page, away, is_stuck } => {
            let risk = if *is_stuck { LockRisk::Locked } else { LockRisk::NextAbsence };
            Advice::new(
                absence::describe_absences(page, risk, away, people),
                absence::describe_remedy(*is_stuck, command),
            )
        }
        NodeVotedTwice { node, page, height } => advice!(
            "the node {} voted for two seals of {page} at height {height}", people.person(node);
            "The node has forgotten a vote after a restore, shares its key with a copy, or is dishonest\n\
             Ask its owner to run `djdns status`, and whether a copy of its data directory is in use"
        ),
        ClockUnconfirmed { now, jump } => advice!(
            "this machine's clock says {now}, an unconfirmed jump of {}", lasted(jump.as_secs());
            "Changes still become final, with dates counted from {}\n\
             If the clock is wrong, set it. If it is right, connect to a peer or run {command}", *now - *jump
        ),
        SealAfterClock { page, sealed, now } => advice!(
            "the newest final state of {page} is dated {sealed}, but this machine's clock says {now}";
            "One of the two times is wrong: check the clock\n\
             Changes still become final here, but peers accept them only after that date"
        ),
        SealFarAhead { page, ahead } => advice!(
            "{page} has a seal dated {} ahead, and peers accept no later seal until then", lasted(ahead.as_secs());
            "If this machine's clock is right, a participant can renew the page with the same names and \
             participants: {command}"
        ),
        BeaconExpiring { page, owner, expires, is_expired, is_misdated } => {
            let verb = if *is_expired { "expired" } else { "expires" };
            let advice = if *is_misdated {
                "That is too far ahead. If this machine's clock is right, propose"
            } else {
                "Propose"
            };
            advice!(
                "the beacon of this node at `{owner}` of {page} {verb} on {expires}";
                "{advice} a new beacon with {command}"
            )
        }
        NameNotUpdated { name, reason } => {
            advice!("{name} may be out of date: ").because(reason.advice())
        }
        AddressLost { name, address, ago, can_be_claimed } => {
            let claim = format!(
                "\nTo keep it current without further votes: `djdns name claim {0}`, then `djdns name follow {0}`",
                quote_page_name(name)
            );
            advice!(
                "{name} still has the address {address}, which this machine lost {} ago", lasted(ago.as_secs());
                "If the name means this machine: {command}{}", text_if(*can_be_claimed, claim)
            )
        }
        AddressesOverridden { names } => {
            let more = names.len().saturating_sub(NAMES_LISTED);
            advice!(
                "the addresses in [overrides] or the hosts file are not used for {}{}: names in a page take precedence",
                join_names(&names[..names.len() - more]),
                text_if(more > 0, format!(", {more} more"))
            )
        }
        SpecialNamesReplaced { names } => advice!(
            "the root page replaces special names of local networks, at and below {}", join_names(names);
            "`djdns explain NAME` shows which page answers for a name"
        ),
        SiteIncomplete { site, reason } => advice!(
            "this machine hosts the site {}, but lacks some of its files: {reason}", display_domain(site);
            "djdns keeps trying to fetch them from the publisher or another host. See {command}"
        ),
        SiteInvalid { site, reason } => advice!(
            "the site {} is invalid, and is not served: {reason}", display_domain(site);
            "Publish the site again, or revert the change"
        ),
        ServiceNotListening { service, port } => advice!(
            "{} is shared from port {port} of this machine, but no program listens there", display_domain(service);
            "Start the program, or stop sharing it with {command}"
        ),
        ServiceFails { share, fault } => fault.advice_with_command(share),
        AfterRestore { step, is_last } => {
            let dismiss = "`djdns repair --dismiss` hides the steps after the restore";
            describe_restore_step(step, command).then(if *is_last { dismiss } else { "" })
        }
        NoUpstream { left_out } => describe_no_upstream(left_out),
        UpstreamsDropped => {
            advice!("names outside the pages do not resolve: no upstream resolver is left")
        }
        UpstreamsDown { outage, is_refused } => {
            let hint = if *is_refused {
                "The resolvers may not serve this machine. Name other resolvers, as in `upstreams = [\"192.0.2.53\"]`."
            } else if outage.upstreams.iter().all(|upstream| is_encrypted_upstream(upstream)) {
                "Check the network, and that each resolver's name in `upstreams` matches its certificate."
            } else {
                "Is the network up?"
            };
            advice!(
                "names outside the pages do not resolve: {outage}";
                "{hint} Names in the cache are still answered for three days"
            )
        }
        QueryUnanswered { outage } => advice!(
            "a query was not answered: {outage}";
            "The next query shows whether the problem persists"
        ),
        UpstreamDown { outage, source } => advice!(
            "{outage}";
            "Other resolvers are queried first. If this resolver is gone, remove it from {source}"
        ),
        UpstreamLoop { upstream, source } => advice!(
            "{upstream} sends queries back to djdns, so it is no longer used";
            "Name another resolver in {source}"
        ),
        SignaturesStripped { upstream, source } => {
            super::dnssec::describe_stripped_signatures(upstream, source)
        }
        RootKeysRejected { cause, is_of_dates } => {
            super::dnssec::describe_root_failure(cause, *is_of_dates)
        }
        RuleDown { domain, outage } => advice!("names below {domain} do not resolve: {outage}"),
        PageNotInSync { page, cause } => {
            advice!("{} is not in sync: ", display_domain(page)).quote(cause)
        }
        SealPostponed { page, sealed, is_here, votes_expire } => {
            let state = if *is_here {
                format!(
                    "is ahead of its peers: they accept its newest final state, dated {sealed}, only at that time"
                )
            } else {
                format!(
                    "is behind: its newest final state, dated {sealed}, is accepted here only at that time"
                )
            };
            let meanwhile = if *votes_expire {
                "That is 30 days or more ahead, so proposals and votes of one side have expired on the other side\n\
                 Check the clocks of this machine and of the page's hosts"
            } else {
                "Proposals and votes are exchanged meanwhile"
            };
            advice!("{page} {state}"; "{meanwhile}")
        }
        ClockDiffers { by, is_behind } => advice!(
            "this machine's clock is {} {} most peers' clocks",
            lasted(by.as_secs()), if *is_behind { "behind" } else { "ahead of" };
            "Set the clock, or statements signed here get a wrong date"
        ),
        LogLinesDropped { count } => advice!(
            "{count} log lines were dropped, because the daemon's standard error is not read";
            "In a terminal, press Ctrl-Q. `djdns logs` has the newest lines"
        ),
        VotesAwaited { selector, count } => {
            let wait = singular_or_plural(*count, "proposal waits", "proposals wait");
            advice!("{selector}: {count} {wait} for votes: see {command}")
        }
        RequestsWaiting { selector, count } => {
            let wait = singular_or_plural(*count, "petition waits", "petitions wait");
            advice!("{selector}: {count} {wait}: see {command}")
        }
        ProposalSuperseded { selector } => {
            advice!("{selector}: another change replaces your proposal: see {command}")
        }
        ProposalSetBack { selector } => {
            advice!("{selector}: your proposal has failed, or is held up: see {command}")
        }
        KeyRemoved { selector } => {
            advice!("{selector}: your key no longer takes part: see {command}")
        }
        KeyNotHosted { selector } => advice!(
            "you are a member of {}, but no machine makes its changes final for you yet", display_domain(selector);
            "Run {command} on your machine"
        ),
    }
}

fn describe_restore_step(step: &RestoreStep, command: &str) -> Advice {
    match step {
        RestoreStep::OldNodeSigns { page, participants, new_node } => advice!(
            "the old machine's node still signs for {} of {page}", format_count(*participants, "participant");
            "With a key on this machine: {command}. Elsewhere: `djdns host {} --node {new_node}`\n\
             If the old machine is permanently lost, add --old-node-lost", shell_quote(page)
        ),
        RestoreStep::SecretMissing { file } => {
            let declared = FileSpec::for_path(file);
            advice!(
                "the backup was made without keys, so it lacked {}",
                declared.map_or(file.as_str(), |file| file.holds)
            )
            .then(declared.map_or("", describe_file_loss))
            .then(&format!(
                "If you have a backup with keys, run {command} before you make new keys or secrets"
            ))
        }
        RestoreStep::ServiceElsewhere { service } => advice!(
            "the service {} does not lead to this machine yet", quote_page_name(service);
            "Start the service here, then run {command}"
        ),
        RestoreStep::NoDaemon => {
            advice!("djdns ran on the old machine, and does not run here"; "Start it with {command}")
        }
        RestoreStep::NoNameserver => advice!(
            "programs on the old machine resolved page names, and programs here do not";
            "Run {command}"
        ),
        RestoreStep::NoHttps => advice!(
            "the old machine opened sites and services with https, and this machine does not";
            "Run {command}, with the last label of their names"
        ),
    }
}

/// Whether a resolver, as the configuration writes it, uses TLS.
fn is_encrypted_upstream(upstream: &str) -> bool {
    upstream.starts_with("tls://") || upstream.starts_with("https://")
}

impl Display for Outage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.upstreams[..] {
            [one] => write!(f, "{one} has not responded")?,
            several => write!(f, "none of {} has responded", several.join(", "))?,
        }
        write!(f, " since {} ({})", since(self.since.0, self.now.0), self.errors.join("; "))
    }
}

impl Display for Remedy {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use Remedy::*;
        match self {
            StartAtLogin => write!(f, "djdns autostart"),
            StartDaemon => write!(f, "djdns serve"),
            JoinPage { name, page: Some(id) } => {
                write!(f, "djdns page join {} {id}", shell_quote(name))
            }
            JoinPage { name, page: None } => {
                write!(f, "djdns page join {} PAGE-ID", shell_quote(name))
            }
            CarryPage => write!(f, "djdns page carry FILE"),
            ConfirmPage { page } => write!(f, "djdns page confirm {}", shell_quote(page)),
            ChooseSeal { page } => write!(f, "djdns page choose {} SEAL", page.short()),
            RenewPage { selector, without } if without.len() > absence::RENEWAL_NAMES_MAX => {
                f.write_str(&absence::active_renewal_command(selector))
            }
            RenewPage { selector, without } => {
                write!(f, "djdns page renew {}", quote_page_name(selector))?;
                without.iter().try_for_each(|key| write!(f, " --without {key}"))
            }
            AnnouncePage { selector } => {
                write!(f, "djdns page follow {} --announce", shell_quote(selector))
            }
            FetchWholePage { page } => write!(f, "djdns page follow {} --whole", shell_quote(page)),
            Host { selector } => write!(f, "djdns host {}", shell_quote(selector)),
            RemoveParticipant { page, key } => {
                write!(f, "djdns propose {} participant remove {key}", quote_page_name(page))
            }
            ConfirmClock => write!(f, "djdns clock confirm"),
            PublishBeacon { page, owner } => {
                write!(
                    f,
                    "djdns beacon publish {} --owner {}",
                    shell_quote(page),
                    shell_quote(owner)
                )
            }
            SetAddress { page, owner, address, is_request } => {
                let page = quote_page_name(page);
                let owner = shell_quote(owner);
                let rtype = if address.is_ipv4() { "A" } else { "AAAA" };
                match is_request {
                    true => write!(f, "djdns request {page} set {owner} {rtype} {address}"),
                    false => write!(f, "djdns set {owner} {rtype} {address} --page {page}"),
                }
            }
            Share(share) => f.write_str(&share.to_command_line()),
            Unshare { service } => write!(f, "djdns unshare {}", quote_page_name(service)),
            RepairFromBackup => write!(f, "djdns repair --from BACKUP"),
            EnableNameserver => write!(f, "djdns system enable"),
            EnableHttps => write!(f, "djdns system https CLUB"),
            ShowAttestations { page } => write!(f, "djdns attestations {}", quote_page_name(page)),
            ShowPeers => write!(f, "djdns peers"),
            ShowProposals { selector } => write!(f, "djdns proposals {}", shell_quote(selector)),
            ShowRequests { selector } => write!(f, "djdns requests {}", shell_quote(selector)),
            ShowInbox => write!(f, "djdns inbox"),
            Other(OtherRemedy(InternalRemedy::EndGrants { page, member })) => {
                write!(f, "djdns people {} end {member}", quote_page_name(page))
            }
            Other(OtherRemedy(InternalRemedy::RemoveMembers { page, members })) => f.write_str(
                &absence::absent_removal_command(page, members, &DisplayNames::unnamed()),
            ),
            Other(OtherRemedy(InternalRemedy::CarryOver { old, new })) => {
                write!(f, "djdns page carry-over {} {}", old.short(), new.short())
            }
            Other(OtherRemedy(InternalRemedy::ShowSuccessors { selector })) => {
                write!(f, "djdns page successors {}", quote_page_name(selector))
            }
            Other(OtherRemedy(InternalRemedy::AskForLink { page })) => {
                write!(f, "djdns page ask-parent {}", quote_page_name(page))
            }
            Other(OtherRemedy(InternalRemedy::Reopen)) => write!(f, "djdns repair --reopen"),
            Other(OtherRemedy(InternalRemedy::RestartDaemon)) => f.write_str(RESTART_COMMAND),
        }
    }
}

fn text_if(condition: bool, text: String) -> String {
    if condition { text } else { String::new() }
}

fn join_names(names: &[Name]) -> String {
    names.iter().map(Name::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(kinds: &[ProblemKind], expect: &str, listed: &[ProblemKind]) {
        let problems: Vec<Problem> = kinds.iter().cloned().map(Problem::new).collect();
        assert_eq!(summarize_health(&problems), expect);
        let details: Vec<_> =
            listed_problems(&problems).map(|problem| problem.kind.clone()).collect();
        assert_eq!(details, listed);
    }

    #[test]
    fn the_summary_names_the_worst_problem() {
        use ProblemKind::*;
        let attention = "something needs attention, see below";
        check(&[], "all is well", &[]);
        check(&[NoDaemon], NO_DAEMON, &[]);
        check(&[QueryLogOn], "all is well", &[]);
        let lost = || LogLinesDropped { count: 1 };
        check(&[lost()], &format!("names resolve; {attention}"), &[lost()]);
        check(&[lost(), NoDaemon], &format!("{NO_DAEMON}; {attention}"), &[lost()]);
        check(&[NoRoot, DiskFull, lost()], DISK_FULL, &[NoRoot, lost()]);
        let removed = KeyRemoved { selector: "club.".to_owned() };
        check(&[removed], &format!("names resolve; {attention}"), &[]);
    }
}
