//! Says that a page has stopped for an unknown reason, and what to try.

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::{join_displayed, singular_or_plural},
    },
};
use djdns_page::name::Name;

use super::description::{Description, warning};
use crate::{
    problem::{
        ProblemArea, Remedy,
        steps::{RemedyPlace, RemedyStep},
        stop::PageStall,
    },
    text::{
        capitalize, display_domain, quorum,
        shell_word::{quote_page_name, shell_quote},
    },
};

/// The awaited members that a message names (choice: one line).
const LISTED_MEMBERS_MAX: usize = 6;

impl PageStall {
    pub(super) fn describe(&self, people: &DisplayNames) -> Description {
        let description = match self {
            PageStall::NotCatchingUp { page, peer, duration } => warning(
                "stop-not-catching-up",
                message!(
                    "{} does not catch up: nothing has arrived for {}", display_domain(page), lasted(duration.as_secs());
                    "The machine of {} has newer changes. A VPN or a router that drops large packets can cause this", people.person(peer)
                ),
            )
            .step("Try another network")
            .advise("", Remedy::ShowPeers)
            .joined(". ")
            .and(" shows the connections")
            .step(step!(["djdns -v serve"] " logs each failed request"))
            .joined(", and ")
            .area(ProblemArea::Freshness)
            .headline(14, "a page does not catch up with its other machines, see below"),
            PageStall::ChangesClaimed { page, node, duration } => warning(
                "stop-changes-claimed",
                message!(
                    "{} may be out of date: a peer claims newer changes, but nothing has arrived for {}",
                    display_domain(page), lasted(duration.as_secs());
                    "The peer {} signs no seals, so the claim may be false. If it is true, a VPN or a router may drop large packets",
                    node.stub()
                ),
            )
            .step("Try another network, or be online together with a member's machine")
            .advise("", Remedy::ShowPeers)
            .joined(". ")
            .and(" shows the connections")
            .area(ProblemArea::Freshness)
            .headline(14, "a page may be out of date, see below"),
            PageStall::SealOverdue { page, selector, duration, progress } => {
                let mut state = progress.as_ref().map_or_default(|progress| quorum::describe_pending_seal(progress, people));
                state.fact = capitalize(&state.fact);
                let fact = message!(
                    "the next seal of {} is overdue: enough machines have been online for {}",
                    display_domain(page), lasted(duration.as_secs())
                );
                warning("stop-seal-overdue", fact.then(state))
                    .cause("A machine that replaces a lost one with many seats may wait for members who are away, and its status names them")
                    .step(step!("Have each member update djdns and run " ["djdns status"]))
                    .step(step!(["djdns -v serve"] " logs whom the seal waits for"))
                    .joined(". ")
                    .step(move_to_new_page(selector.as_deref()))
                    .area(ProblemArea::Sealing)
                    .headline(14, "changes to a page do not become final, see below")
            }
            PageStall::AwaitsWitnesses { page, members } => {
                warning("stop-awaits-witnesses", describe_awaited_witnesses(page, members, people))
                    .area(ProblemArea::Sealing)
                    .headline(14, "this machine waits for other machines before it signs, see below")
            }
            PageStall::TooManyBallots { page, operation } => warning(
                "stop-too-many-ballots",
                message!(
                    "the proposal {} on {} has passed, but has too many votes to become final", operation.short(), display_domain(page);
                    "One seal cannot hold all the votes that it needs. Other changes still become final"
                ),
            )
            .step("Have members vote again without long reasons, or lend their votes to delegates before the change is proposed again")
            .button(RemedyPlace::Proposals(page.to_string()))
            .area(ProblemArea::Sealing)
            .headline(14, "a change has too many votes to become final, see below"),
        };
        description.needs_user()
    }
}

/// Without a selector, members have proposed a successor already.
fn move_to_new_page(selector: Option<&str>) -> Step {
    step!("If nothing else helps, the members can move to a new page: ").and(match selector {
        Some(selector) => step!(["djdns page renew {}", shell_quote(selector)])
            .action(RemedyPlace::Renewal(selector.to_owned())),
        None => {
            Remedy::ShowInbox.to_step("").and(" shows the successor that members have proposed")
        }
    })
}

fn describe_awaited_witnesses(
    page: &Name,
    members: &[PublicKey],
    people: &DisplayNames,
) -> Message {
    let cause = "This machine replaces a lost one with so many seats that signing again could fork the page";
    let show_members = Step::button(RemedyPlace::People(page.to_string()));
    let accept_risk = |condition: &str| {
        step!(
            "{condition}, run " ["djdns page confirm {} --accept-fork-risk", quote_page_name(page)]
            ". The page forks if the lost machine has signed a seal that is missing here"
        )
        .action(RemedyStep::AcceptForkRisk { page: page.to_string() })
    };
    if members.is_empty() {
        return message!("this machine does not sign the next seal of {}: the lost machine may have signed another", display_domain(page))
            .cause(cause)
            .step(show_members)
            .step(accept_risk("If that lasts although all other machines are connected"));
    }

    let mut names = join_displayed(
        members.iter().take(LISTED_MEMBERS_MAX).map(|member| people.person(member)),
        ", ",
    );
    if members.len() > LISTED_MEMBERS_MAX {
        names += &format!(" and {} more", members.len() - LISTED_MEMBERS_MAX);
    }
    let machines = singular_or_plural(members.len(), "the machine", "more machines");
    message!("{} makes no changes final until this machine has met {machines} of {names}", display_domain(page))
        .cause(cause)
        .step("Connect to them, together or one by one, to learn what it has signed. A mailbox or a file is not enough")
        .step(show_members)
        .step(accept_risk("If that is impossible"))
}
