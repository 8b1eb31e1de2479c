//! Describes the documented kinds of problems.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    limits::TOO_LARGE_MESSAGE,
    time::{lasted, since},
    util::{
        message::{Message, message, step},
        people::{DisplayNames, DisplayWithNames},
        plural::{format_count, join_displayed, singular_or_plural, size},
    },
};
use djdns_diagnostics::{settings::SettingProblem, upstream::describe_no_upstream};
use djdns_os::platform::Platform;
use djdns_page::name::Name;

use super::{
    RESTART_COMMAND, daemon,
    description::{Description, error, info, notice, warning},
    internal, pages, restore, storage,
};
use crate::{
    problem::{
        FetchProgress, OtherProblem, Outage, ProblemArea, ProblemKind, Remedy,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{
        absence, display_domain, display_domain_ascii, dnssec, quorum, shell_word::quote_page_name,
        user_files,
    },
    user_files::UserFile,
};

/// Maximum names listed in a sentence (choice: the remaining names are similar).
const NAMES_LISTED: usize = 3;

const MAY_BE_STALE: &str = "a page may be out of date, see below";
const FILE_FAULT: &str = "a stored file is damaged, missing or not saved. See the notices";
const IN_REPAIR: &str =
    "a damaged page is being repaired, and its answers may be out of date. See the notices";
const AWAITS_MEMBERS: &str = "changes are waiting for members, see below";

/// `named` is the problem's remedy. Only a kind that lacks the data for its remedy reads it.
pub(super) fn describe(
    kind: &ProblemKind,
    named: Option<&Remedy>,
    people: &DisplayNames,
) -> Description {
    use ProblemArea::{Freshness, General, Sealing, Upstreams};
    use ProblemKind::*;

    match kind {
        Storage(problem) => problem.describe(),
        Setting(problem) => describe_setting(problem),
        Peers(problem) => problem.describe(people),
        Daemon(problem) => problem.describe(),
        Https(problem) => problem.describe(),
        PublicGateway(problem) => problem.describe(),
        Music(problem) => problem.describe(),
        Other(OtherProblem(problem)) => internal::describe(problem, named, people),
        AfterRestore { step, is_last } => restore::describe(step, *is_last, named),

        NoDaemon => error("no-daemon", message!("no daemon is running, so DNS is not served"))
            .advise("", Remedy::StartDaemon)
            .joined(": ")
            .own_headline(0),
        OlderDaemon { summary } => warning(
            "older-daemon",
            message!(
                "the daemon runs an older version of djdns, and reports: {summary}";
                "Most commands need the same version"
            ),
        )
        .step(
            step!("To restart the daemon with it: " ["{RESTART_COMMAND}"])
                .action(RemedyStep::RestartDaemon),
        )
        .joined(". ")
        .headline(1, "the daemon runs an older version of djdns, see below"),
        Foreign { area, message } => {
            let problem = warning("foreign", message.as_str().into()).area(*area);
            match area {
                ProblemArea::Storage | General => problem.among_notices(),
                Sealing => problem.blocks_seals(),
                _ => problem,
            }
        }

        // The data directory.
        ReadOnly => {
            error("read-only", message!("the data directory is read-only, so changes are refused"))
                .step(step!("Make it writable, then restart djdns").action(RemedyStep::RestartDaemon))
                .joined(". ")
                .area(ProblemArea::Storage)
                .own_headline(2)
        }
        DiskFull => error("disk-full", message!("the disk is full, so changes are refused"))
            .step("Free up space on the data directory's disk")
            .joined(". ")
            .area(ProblemArea::Storage)
            .own_headline(3),
        FileLost { file, loss, is_repair_waiting } => {
            error("file-lost", storage::describe_lost_file(file, loss, *is_repair_waiting))
                .remedy((!is_repair_waiting).then_some(Remedy::RepairFromBackup))
                .area(ProblemArea::Storage)
                .headline(4, FILE_FAULT)
        }
        FileNotSaved { file } => error("file-not-saved", storage::describe_unsaved_file(file))
            .area(ProblemArea::Storage)
            .headline(4, FILE_FAULT),
        UserFileDamaged { name, path } => notice(
            "user-file-damaged",
            user_files::describe_damaged_file(UserFile::from_name(name), path),
        ),
        KeyUnusable { cause } => notice("key-unusable", cause.as_str().into()),

        // Pages that are not served, or not updated.
        NoRoot => error(
            "no-root",
            message!("no root page is configured: page names are sent to your upstream resolvers"),
        )
        .advise("Choose one with ", Remedy::JoinPage { name: Name::root(), page: None })
        .joined(". ")
        .own_headline(5),
        PageTooLarge { page, name, limit } => {
            let name = name.as_ref().map_or_else(|| format!("page {}", page.short()), display_domain);
            let fact = message!("{name} is {TOO_LARGE_MESSAGE}, and is not served");
            error("page-too-large", fact.then(limit.message()))
                .cause("Its files are unchanged")
                .joined(". ")
                .area(ProblemArea::Storage)
                .headline(
                    6,
                    "a page is too large for a 32-bit machine: names below it do not resolve. See the notices",
                )
        }
        PageAlmostTooLarge { page, bytes, bytes_max, others_are_large } => notice(
            "page-almost-too-large",
            message!(
                "{} is almost {TOO_LARGE_MESSAGE}", display_domain(page);
                "It needs {} of memory. At {} this node stops accepting its changes.", size(*bytes), size(*bytes_max)
            ),
        )
        .step(storage::find_more_memory(*others_are_large))
        .needs_user(),
        PageDamaged { page, name, is_trusted, damage } => {
            let (rank, which) = if *is_trusted { (7, "a trusted page") } else { (10, "a page") };
            error("page-damaged", storage::describe_damaged_page(page, name.as_ref(), damage))
                .button(RemedyPlace::PageFile)
                .button(RemedyStep::ForgetPage { page: *page })
                .area(ProblemArea::Storage)
                .headline(
                    rank,
                    format!("{which} is damaged: names below it do not resolve. See the notices"),
                )
        }
        PageMissing { page, name, is_out_of_space, progress } => {
            let fact =
                message!("the page {}, trusted for {}, is missing", page.short(), display_domain(name));
            let message = match progress {
                Some(running @ FetchProgress::Running { .. }) => {
                    fact.and(": it is being fetched, ").because(running.message())
                }
                Some(progress) => fact.and(": ").because(progress.message()),
                None => fact,
            };
            let problem = error("page-missing", message)
                .button(RemedyPlace::PageFile)
                .button(RemedyStep::ForgetPage { page: *page });
            if *is_out_of_space {
                return problem.headline(
                    8,
                    "the disk is full and a trusted page does not fit: names below it do not resolve. See the notices",
                );
            }
            let headline = message!("a trusted page is missing: names below it do not resolve")
                .step(step!("See the notices, or import it with " ["djdns page carry"]))
                .joined(". ");
            problem.headline(9, headline)
        }
        PageRefetching { page, fault } => error(
            "page-refetching",
            message!("the log of page {} was damaged {fault}. The page is being fetched again", page.short()),
        )
        .button(RemedyPlace::PageFile)
        .headline(11, IN_REPAIR),
        PageInRepair { page, fault, height, lost_height } => {
            let rest = if lost_height > height {
                format!("the rest up to height {lost_height}")
            } else {
                "what was lost".to_owned()
            };
            let message = message!(
                "{} is being repaired, and accepts no changes here until that is done", display_domain(page);
                "Its log was damaged {fault}. It is answered as of height {height} until a peer supplies {rest}"
            );
            error("page-in-repair", message)
                .advise("If no peer has the page, import a bundle with ", Remedy::CarryPage)
                .and(", or restore a backup")
                .step(step!("If you have neither, found a new page from the output of " ["djdns page export"]))
                .joined(". ")
                .headline(11, IN_REPAIR)
        }
        PageForked { page, name, height, other_seal } => {
            let id = page.short();
            let message = message!(
                "{} is forked: at height {height} its sealers signed two seals, the seal stored here and {}",
                display_domain(name), other_seal.short();
                "The page is still answered, but neither sealed nor followed until you decide"
            );
            error("page-forked", message)
                .step(step!(
                    "Compare the two seals with " ["djdns page history {id}"] ", and ask the participants which seal is theirs"
                ))
                .advise("Then run ", Remedy::ChooseSeal { page: *page })
                .and(" on each node that shows this message")
                .step(step!(
                    "To keep a copy of the history stored here, first run " ["djdns page export {id} --format bundle -o FILE"]
                ))
                .headline(12, "a page has two histories, and is not updated until you choose one. See the notices")
        }
        ChosenSealMissing { page, height, seal, seal_height } => warning(
            "chosen-seal-missing",
            message!(
                "{} is at height {height} and waits for the seal {} at height {seal_height}, which you chose",
                display_domain(page), seal.short()
            ),
        )
        .advise("The seal comes from a peer that has it, or with ", Remedy::CarryPage)
        .blocks_seals(),
        PageBehind { page, height, signed_height } => {
            error("page-behind", pages::describe_page_behind(page, *height, *signed_height, named))
                .remedy(signed_height.map(|_| Remedy::CarryPage))
                .headline(13, "this node may be behind on a page, and takes no changes of it yet. See the notices")
        }
        PageHidden { page, name, suffix } => notice(
            "page-hidden",
            message!(
                "the public DNS has the name {} too, and answers for it", display_domain(name);
                "The page {} is served below {} instead", page.short(), display_domain(format!("{name}{suffix}"))
            ),
        )
        .advise("To serve it under its own name: ", Remedy::JoinPage { name: name.clone(), page: Some(*page) })
        .joined(". "),
        PagesOnlySealed { page, more } => {
            let name = display_domain(page);
            let (fact, lead) = if *more == 0 {
                (message!("{name} names this node, which only seals it"), "To host it: ")
            } else {
                let more = format_count(*more, "more page");
                (message!("{name} and {more} name this node, which only seals them"), "To host a page: ")
            };
            let by_name = || Remedy::AnnouncePage { selector: page.to_string() };
            warning("pages-only-sealed", fact).advise(lead, named.cloned().unwrap_or_else(by_name)).joined(". ")
        }

        // Pages that may be out of date.
        PageStale { page, is_ahead, reason } => {
            let state = if *is_ahead { "is served as stale" } else { "may be out of date" };
            let reason = reason.to_string_with_names(people);
            warning("page-stale", message!("{} {state}: {reason}", display_domain(page)))
                .advise("See ", Remedy::ShowAttestations { page: page.clone() })
                .joined(". ")
                .area(Freshness)
                .headline(17, MAY_BE_STALE)
        }
        LightCopyStale { page, reason } => warning(
            "light-copy-stale",
            message!("the light copy of {} may be out of date: {}", display_domain(page), reason.to_string_with_names(people)),
        )
        .step(named.map(|fetch| {
            fetch.to_step("Fetch the whole page with ").and(step!(", then select a seal with " ["djdns page choose"]))
        }))
        .area(Freshness)
        .headline(17, MAY_BE_STALE),
        LightCopyWithoutPeer { page } => warning(
            "light-copy-without-peer",
            message!(
                "no connected peer has {}, so its light copy answers only for the names that it has stored", display_domain(page);
                "Other names fail until a node with the whole page is connected"
            ),
        )
        .advise("See ", Remedy::ShowPeers)
        .joined(". ")
        .area(Freshness),
        PageNotInSync { page, cause } => {
            warning("page-not-in-sync", message!("{} is not in sync: {cause}", display_domain(page)))
                .area(ProblemArea::Peers)
        }

        // Seals.
        SealPending(progress) => warning("seal-pending", quorum::describe_pending_seal(progress, people))
            .button(RemedyPlace::People(progress.page.to_string()))
            .area(Sealing)
            .headline(18, "changes are waiting for signatures, see below"),
        SealBlocked(obstacle) => warning("seal-blocked", quorum::describe_obstacle(obstacle, people))
            .button(RemedyPlace::People(obstacle.page.to_string()))
            .blocks_seals(),
        SealHeldBack { page, reason } => {
            warning("seal-held-back", pages::explain_withheld_seal(page, reason)).blocks_seals()
        }
        ParticipantsAway { page, away, is_stuck } => warning(
            "participants-away",
            absence::describe_members_away(page, away, *is_stuck, named, people, None),
        ),
        NodeVotedTwice { node, page, height } => warning(
            "node-voted-twice",
            message!(
                "the node {} voted for two seals of {} at height {height}", people.person(node), display_domain(page);
                "The node has forgotten a vote after a restore, shares its key with a copy, or is dishonest"
            ),
        )
        .step(step!("Ask its owner to run " ["djdns status"] ", and whether a copy of its data directory is in use")),

        // Clocks.
        ClockUnconfirmed { now, jump } => warning(
            "clock-unconfirmed",
            message!(
                "this machine's clock says {now}, an unconfirmed jump of {}", lasted(jump.as_secs());
                "Changes still become final, with dates counted from {}", *now - *jump
            ),
        )
        .step("If the clock is wrong, set it")
        .advise("If it is right, connect to a peer or run ", Remedy::ConfirmClock)
        .joined(". "),
        SealAfterClock { page, sealed, now } => warning(
            "seal-after-clock",
            message!(
                "the newest final state of {} is dated {sealed}, but this machine's clock says {now}",
                display_domain(page)
            ),
        )
        .step("One of the two times is wrong: check the clock")
        .cause("Changes still become final here, but peers accept them only after that date")
        .needs_user(),
        SealFarAhead { page, ahead } => {
            let by_name = || Remedy::RenewPage { selector: page.to_string(), without: Vec::new() };
            let fact = message!(
                "{} has a seal dated {} ahead, and peers accept no later seal until then",
                display_domain(page), lasted(ahead.as_secs())
            );
            warning("seal-far-ahead", fact).advise(
                "If this machine's clock is right, a participant can renew the page with the same names and participants: ",
                named.cloned().unwrap_or_else(by_name),
            )
        }
        SealPostponed { page, sealed, is_here, votes_expire } => {
            let page = display_domain(page);
            let fact = if *is_here {
                message!("{page} is ahead of its peers: they accept its newest final state, dated {sealed}, only at that time")
            } else {
                message!("{page} is behind: its newest final state, dated {sealed}, is accepted here only at that time")
            };
            let message = if *votes_expire {
                fact.cause("That is 30 days or more ahead, so proposals and votes of one side have expired on the other side")
                    .step("Check the clocks of this machine and of the page's hosts")
            } else {
                fact.cause("Proposals and votes are exchanged meanwhile")
            };
            warning("seal-postponed", message).area(ProblemArea::Peers)
        }
        ClockDiffers { by, is_behind } => {
            let side = if *is_behind { "behind" } else { "ahead of" };
            let fact = message!("this machine's clock is {} {side} most peers' clocks", lasted(by.as_secs()));
            warning("clock-differs", fact)
                .step("Set the clock, or statements signed here get a wrong date")
                .area(ProblemArea::Peers)
                .needs_user()
        }

        // Names and their addresses.
        BeaconExpiring { page, owner, expires, is_expired, is_misdated } => {
            let verb = if *is_expired { "expired" } else { "expires" };
            let lead = if *is_misdated {
                "That is too far ahead. If this machine's clock is right, propose a new beacon with "
            } else {
                "Propose a new beacon with "
            };
            let fact = message!("the beacon of this node at `{owner}` of {} {verb} on {expires}", display_domain(page));
            notice("beacon-expiring", fact)
                .advise(lead, Remedy::PublishBeacon { page: page.clone(), owner: owner.clone() })
        }
        NameNotUpdated { name, reason } => notice(
            "name-not-updated",
            message!("{} may be out of date: ", display_domain(name)).because(reason.message()),
        ),
        Claim(problem) => notice("claim", problem.message()),
        AddressLost { name, address, ago, can_be_claimed } => {
            let word = quote_page_name(name);
            let fact = message!(
                "{} still has the address {address}, which this machine lost {} ago",
                display_domain(name), lasted(ago.as_secs())
            );
            let lead = "If the name means this machine: ";
            notice("address-lost", fact)
                .step(named.map_or_else(|| step!("{lead}" ["djdns set {word} TYPE ADDRESS"]), |set| set.to_step(lead)))
                .step(can_be_claimed.then(|| {
                    step!("To keep it current without further votes: " ["djdns name claim {word}"] ", then " ["djdns name follow {word}"])
                }))
        }
        AddressesOverridden { names } => {
            let (listed, rest) = names.split_at(names.len().min(NAMES_LISTED));
            let more = if rest.is_empty() { String::new() } else { format!(", {} more", rest.len()) };
            let fact = message!(
                "the addresses in [overrides] or the hosts file are not used for {}{more}: names in a page take precedence",
                join_names(listed)
            );
            notice("addresses-overridden", fact).button(RemedyStep::ReloadSettings)
        }
        SpecialNamesReplaced { names } => {
            let explain = step!(["djdns explain NAME"] " shows which page answers for a name");
            notice(
                "special-names-replaced",
                message!("the root page replaces special names of local networks, at and below {}", join_names(names)),
            )
            .step(match names.first() {
                Some(first) => explain.action(RemedyPlace::Explanation(first.clone())),
                None => explain,
            })
        }

        // Sites, services, updates and agents.
        SiteIncomplete { site, reason } => warning(
            "site-incomplete",
            message!(
                "this machine hosts the site {}, but lacks some of its files: {reason}", display_domain(site);
                "djdns keeps trying to fetch them from the publisher or another host"
            ),
        )
        .advise("See ", Remedy::ShowPeers)
        .joined(". "),
        SiteInvalid { site, reason } => warning(
            "site-invalid",
            message!("the site {} is invalid, and is not served: {reason}", display_domain(site)),
        )
        .step(step!("Publish the site again, or revert the change").action(RemedyPlace::SiteVersions(site.clone())))
        .needs_user(),
        ServiceNotListening { service, port } => warning(
            "service-not-listening",
            message!("{} is shared from port {port} of this machine, but no program listens there", display_domain(service)),
        )
        .advise("Start the program, or stop sharing it with ", Remedy::Unshare { service: service.clone() }),
        ServiceFails { share, fault } => warning("service-fails", fault.message_with_command(share))
            .remedy(fault.suggest_fixed_share(share).map(|mended| Remedy::Share(Box::new(mended)))),
        NoGateway(failure) => {
            warning("no-gateway", message!("sites do not open under .localhost: ").because(failure.message()))
                .step(step!("Choose another address with " {"--web"} " or `web = \"127.0.0.1:8065\"`, or `off`"))
                .button(RemedyStep::RestartDaemon)
                .area(ProblemArea::Daemon)
        }
        UpdateSecretsUnreadable { cause } => {
            notice("update-secrets-unreadable", cause.as_str().into()).area(ProblemArea::Storage)
        }
        UpdateTimeNotStored { cause } => warning(
            "update-time-not-stored",
            message!("a signed update was refused, because its time could not be stored: {cause}"),
        )
        .step("Check the file `update-times` in the data directory, then send the update again"),
        AgentsUnconfined(gap) => notice("agents-unconfined", gap.message()),

        // Names outside the pages.
        NoUpstream { left_out } => {
            offer_upstreams(error("no-upstream", describe_no_upstream(left_out))).blocks_public_names()
        }
        UpstreamsDropped => offer_upstreams(error(
            "upstreams-dropped",
            message!("names outside the pages do not resolve: no upstream resolver is left"),
        ))
        .blocks_public_names(),
        UpstreamsDown { outage, is_refused } => {
            offer_upstreams(error("upstreams-down", describe_outage(outage, *is_refused))).blocks_public_names()
        }
        RootKeysRejected { cause, is_of_dates } => {
            error("root-keys-rejected", dnssec::describe_root_failure(cause, *is_of_dates))
                .button(RemedyStep::ReloadSettings)
                .blocks_public_names()
        }
        QueryUnanswered { outage } => warning(
            "query-unanswered",
            message!("a query was not answered: {outage}"; "The next query shows whether the problem persists"),
        )
        .area(Upstreams),
        UpstreamDown { outage, source } => offer_upstreams(
            warning("upstream-down", message!("{outage}"; "Other resolvers are queried first"))
                .step(format!("If this resolver is gone, remove it from {source}"))
                .joined(". "),
        ),
        UpstreamLoop { upstream, source } => offer_upstreams(
            warning("upstream-loop", message!("{upstream} sends queries back to djdns, so it is no longer used"))
                .step(format!("Name another resolver in {source}")),
        )
        .needs_user(),
        SignaturesStripped { upstream, source } => {
            offer_upstreams(warning("signatures-stripped", dnssec::describe_stripped_signatures(upstream, source)))
                .needs_user()
        }
        RuleDown { domain, outage } => {
            warning("rule-down", message!("names below {} do not resolve: {outage}", display_domain(domain)))
                .button(RemedyStep::ReloadSettings)
                .area(Upstreams)
        }

        // The daemon and the system.
        DefaultPortUnavailable { failure, instead } => {
            let message = if instead.port() == failure.address.port() {
                message!("{}. DNS is answered on {instead} only", failure.cause)
            } else {
                daemon::explain_port_fallback(Platform::CURRENT, failure, *instead)
            };
            warning("default-port-unavailable", message).area(ProblemArea::Daemon)
        }
        RoutesIgnored { name } => warning(
            "routes-ignored",
            message!("programs on this machine do not find {name}, although djdns answers it"),
        )
        .step(step!(["djdns system status"] " shows what to try")),
        RoutesNotWritten { file, cause } => warning(
            "routes-not-written",
            message!("programs on this machine do not resolve the names of new pages, because {file} cannot be written: {cause}"),
        )
        .step("Let the service's user write that directory. djdns keeps trying"),
        LogLinesDropped { count } => warning(
            "log-lines-dropped",
            message!("{count} log lines were dropped, because the daemon's standard error is not read"),
        )
        .step("In a terminal, press Ctrl-Q")
        .step(step!(["djdns logs"] " has the newest lines"))
        .joined(". ")
        .area(ProblemArea::Daemon),
        QueryLogOn => info("query-log-on", message!("the query log is on"))
            .step(step!(["djdns queries"] " shows who asked for which name"))
            .joined(": ")
            .step(step!("Turn it off with " ["djdns config set query-log false"]))
            .joined(". ")
            .area(ProblemArea::Daemon),

        // News for members.
        VotesAwaited { selector, count } => {
            let wait = singular_or_plural(*count, "proposal waits", "proposals wait");
            let show = Remedy::ShowProposals { selector: selector.clone() };
            describe_news("votes-awaited", selector, &format!("{count} {wait} for votes"), show)
                .headline(19, AWAITS_MEMBERS)
        }
        RequestsWaiting { selector, count } => {
            let wait = singular_or_plural(*count, "petition waits", "petitions wait");
            let show = Remedy::ShowRequests { selector: selector.clone() };
            describe_news("requests-waiting", selector, &format!("{count} {wait}"), show)
                .headline(19, AWAITS_MEMBERS)
        }
        ProposalSuperseded { selector } => {
            describe_news("proposal-superseded", selector, "another change replaces your proposal", Remedy::ShowInbox)
        }
        ProposalSetBack { selector } => {
            describe_news("proposal-set-back", selector, "your proposal has failed, or is held up", Remedy::ShowInbox)
        }
        KeyRemoved { selector } => {
            describe_news("key-removed", selector, "your key no longer takes part", Remedy::ShowInbox)
        }
        KeyNotHosted { selector } => warning(
            "key-not-hosted",
            message!("you are a member of {}, but no machine makes its changes final for you yet", display_domain(selector)),
        )
        .advise("Run ", Remedy::Host { selector: display_domain_ascii(selector) })
        .and(" on your machine"),
    }
}

/// The crate of the settings has their messages and codes, but knows no buttons.
fn describe_setting(problem: &SettingProblem) -> Description {
    let description = Description::from(problem.message()).among_notices();
    match problem {
        SettingProblem::RestartNeeded { .. } => {
            description.button(RemedyStep::RestartDaemon).needs_user()
        }
        SettingProblem::PeerArgument { .. } | SettingProblem::LiteralDirectory { .. } => {
            description
        }
        _ => description.button(RemedyStep::ReloadSettings),
    }
}

fn describe_news(code: &str, selector: &str, news: &str, show: Remedy) -> Description {
    info(code, message!("{}: {news}", display_domain(selector))).advise("see ", show).joined(": ")
}

/// For a problem that other upstream resolvers would solve.
fn offer_upstreams(problem: Description) -> Description {
    problem
        .button(RemedyPlace::Upstreams)
        .button(RemedyStep::ReloadSettings)
        .area(ProblemArea::Upstreams)
}

fn describe_outage(outage: &Outage, is_refused: bool) -> Message {
    let uses_tls =
        |upstream: &String| upstream.starts_with("tls://") || upstream.starts_with("https://");
    let hint = if is_refused {
        "The resolvers may not serve this machine. Name other resolvers, as in `upstreams = [\"192.0.2.53\"]`."
    } else if outage.upstreams.iter().all(uses_tls) {
        "Check the network, and that each resolver's name in `upstreams` matches its certificate."
    } else {
        "Is the network up?"
    };
    message!("names outside the pages do not resolve: {outage}")
        .step(hint)
        .cause("Names in the cache are still answered for three days")
        .joined(" ")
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

fn join_names(names: &[Name]) -> String {
    join_displayed(names.iter().map(display_domain), ", ")
}
