//! Describes the problems whose data is private. Most have their message beside the other sentences of their topic.

use djdns_base::util::{
    message::{message, step},
    people::DisplayNames,
};

use super::{
    description::{Description, notice},
    remedy::share_again,
};
use crate::{
    grants::GrantProblem,
    problem::{
        InternalProblem, Remedy, Severity,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{
        carry_over, confinement, contested_key, copied_home, display_domain, grants, links,
        missing_key, newcomers, reader_news, root_names, shell_word::quote_page_name, tree,
    },
};

pub(super) fn describe(
    problem: &InternalProblem,
    named: Option<&Remedy>,
    people: &DisplayNames,
) -> Description {
    use InternalProblem::*;
    match problem {
        Nameserver(problem) => problem.describe(),
        PublicNames(problem) => problem.describe(),
        HomeNetwork(problem) => problem.describe(),
        Block(problem) => problem.describe(),
        Notices(problem) => problem.describe(),
        Stop(stall) => stall.describe(people),

        // Keys and machines.
        OldKey(problem) => notice("old-key", problem.message()).button(RemedyPlace::Key).needs_user(),
        KeyMissing(missing) => notice("key-missing", missing_key::message(missing))
            .remedy(Remedy::RepairFromBackup)
            .headline(14, "one of your keys is missing, see below"),
        ContestedKey { page, member } => {
            notice("contested-key", contested_key::describe_contested_key(page, member, people))
                .button(RemedyPlace::Proposals(page.to_string()))
        }
        CopiedHome(question) => {
            let problem = notice("copied-home", copied_home::describe_pending_step(question));
            if question.stopped_pages.is_empty() {
                return problem;
            }
            problem
                .severity(Severity::Error)
                .headline(13, "this machine's data is a copy, and it waits for your answer. See the notices")
        }
        Grants(problem) => {
            let message = problem.message(share_again("", named), people);
            notice("grants", message).remedy(match problem {
                GrantProblem::Left(left) => Some(Remedy::other(grants::end_grants(left))),
                GrantProblem::Unconfirmed(_) => Some(Remedy::other(grants::reopen_all())),
                _ => None,
            })
        }

        // Members.
        AdmissionsHeld(held) => {
            notice("admissions-held", newcomers::describe_delayed_admissions(held, people))
        }
        Absences { page, warning } => notice("absences", warning.message(page, people))
            .remedy(warning.remedy(page))
            .button(RemedyPlace::People(page.to_string())),
        SilentVoters { page, voters } => notice("silent-voters", voters.message(page, people))
            .button(RemedyPlace::People(page.to_string()))
            .needs_user(),
        AwaitingNews { page } => notice(
            "awaiting-news",
            message!(
                "this machine has no recent news of some members of {}", display_domain(page);
                "It has just started or woken up, and is asking the other machines"
            ),
        )
        .step("Look again in a few minutes")
        .joined(". "),
        LoanFault { page, fault } => notice("loan-fault", fault.message(page, people)),
        Seats(problem) => notice("seats", problem.message(people)),

        // Histories and successors.
        Trust(problem) => {
            let description = notice("trust", problem.message(people));
            if !problem.is_alarm() {
                return description;
            }
            description
                .severity(Severity::Error)
                .headline(4, "a page has a false seal, and its names may be forged. See the notices")
        }
        Renewal(problem) => notice("renewal", problem.message())
            .button(RemedyPlace::Settings(problem.selector.clone())),
        ReaderNews(news) => notice("reader-news", reader_news::message(news))
            .remedy(Remedy::other(reader_news::compare_successors(news)))
            .button(RemedyPlace::Settings(news.selector.clone())),
        OutdatedLink(link) => notice("outdated-link", links::describe_outdated_link(link))
            .remedy(Remedy::other(links::ask_parent(&link.name))),
        NotCarriedOver(problem) => {
            let pages = &problem.pages;
let left = &problem.left;
            notice("not-carried-over", carry_over::describe_leftover_items(pages, left, true))
                .remedy(carry_over::move_items(pages, left).map(Remedy::other))
        }

        // Linked pages and the root page.
        LinkedPageMissing { page, name, progress } => notice(
            "linked-page-missing",
            tree::explain_missing_linked_page(name, page, progress.as_ref()),
        )
        .button(RemedyPlace::Network),
        TreePagesStale(count) => {
            notice("tree-pages-stale", tree::describe_stale_pages(*count)).button(RemedyPlace::Network)
        }
        TreeIncomplete(summary) => notice("tree-incomplete", tree::describe_incomplete_tree(summary)),
        SubpagesLeftOut { page, count, first } => {
            notice("subpages-left-out", tree::subpages_without_space(page, *count, first))
        }
        RootNamesHidden { names } => {
            notice("root-names-hidden", root_names::describe_unserved_names(names))
                .button(RemedyStep::ReloadSettings)
        }
        ReverseNamesOffered { names } => {
            notice("reverse-names-offered", root_names::describe_offered_reverse_names(names))
        }

        // Settings and features.
        LastGoodSettings { cause } => notice(
            "last-good-settings",
            message!("the last good settings are in use: ").because(cause.message()),
        )
        .step(step!("Correct the file, then run " ["djdns config reload"]).action(RemedyStep::ReloadSettings)),
        AgentsPaused { names } => notice("agents-paused", confinement::describe_paused_agents(names)),
        AgentsClosed { names } => notice("agents-closed", confinement::describe_closed_agents(names)),
        AgentsRestricted { names } => {
            notice("agents-restricted", confinement::describe_restricted_agents(names))
        }
        Uncertifiable(host) => notice("uncertifiable", host.message()),
        ShareEnded { service, cause } => notice(
            "share-ended",
            message!("{}", cause.describe(service); "The name leads to this machine, but no vote can open the service"),
        )
        .step(share_again("To share it again: ", named))
        .joined(". ")
        .step(
            step!("To leave it closed, and propose to remove the name: " ["djdns unshare {}", quote_page_name(service)])
                .action(RemedyStep::Unshare { service: service.clone() }),
        ),
    }
}
