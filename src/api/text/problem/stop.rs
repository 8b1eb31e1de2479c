//! Says that a page has stopped for an unknown reason, and what to try.

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::{
        advice::{Advice, advice},
        people::DisplayNames,
        plural::{join_displayed, singular_or_plural},
    },
};
use djdns_page::name::Name;

use crate::{
    problem::stop::PageStall,
    text::{
        capitalize, display_domain, quorum,
        shell_word::{quote_page_name, shell_quote},
    },
};

/// The awaited members that a message names (choice: one line).
const LISTED_MEMBERS_MAX: usize = 6;

impl PageStall {
    pub fn advice(&self, people: &DisplayNames) -> Advice {
        match self {
            PageStall::NotCatchingUp { page, peer, duration } => advice!(
                "{} does not catch up: nothing has arrived for {}", display_domain(page), lasted(duration.as_secs());
                "The machine of {} has newer changes. A VPN or a router that drops large packets can cause this\n\
                 Try another network. `djdns peers` shows the connections, and `djdns -v serve` logs each failed request",
                people.person(peer)
            ),
            PageStall::ChangesClaimed { page, node, duration } => advice!(
                "{} may be out of date: a peer claims newer changes, but nothing has arrived for {}", display_domain(page), lasted(duration.as_secs());
                "The peer {} signs no seals, so the claim may be false. If it is true, a VPN or a router may drop large packets\n\
                 Try another network, or be online together with a member's machine. `djdns peers` shows the connections",
                node.stub()
            ),
            PageStall::SealOverdue { page, selector, duration, progress } => advice!(
                "the next seal of {} is overdue: enough machines have been online for {}", display_domain(page), lasted(duration.as_secs());
                "{}A machine that replaces a lost one with many seats may wait for members who are away, and its status names them\n\
                 Have each member update djdns and run `djdns status`. `djdns -v serve` logs whom the seal waits for\n\
                 If nothing else helps, the members can move to a new page: {}",
                progress.as_ref().map_or_default(|seal_progress| capitalize(&quorum::describe_seal_progress(seal_progress, people)) + "\n"),
                match selector {
                    Some(selector) => format!("`djdns page renew {}`", shell_quote(selector)),
                    None => "`djdns inbox` shows the successor that members have proposed".to_owned(),
                }
            ),
            PageStall::AwaitsWitnesses { page, members } => {
                describe_awaited_witnesses(page, members, people)
            }
            PageStall::TooManyBallots { page, operation } => advice!(
                "the proposal {} on {} has passed, but has too many votes to become final", operation.short(), display_domain(page);
                "One seal cannot hold all the votes that it needs. Other changes still become final\n\
                 Have members vote again without long reasons, or lend their votes to delegates before the change is proposed again"
            ),
        }
    }

    pub(super) fn headline(&self) -> &'static str {
        match self {
            PageStall::NotCatchingUp { .. } => "a page does not catch up with its other machines",
            PageStall::ChangesClaimed { .. } => "a page may be out of date",
            PageStall::SealOverdue { .. } => "changes to a page do not become final",
            PageStall::AwaitsWitnesses { .. } => {
                "this machine waits for other machines before it signs"
            }
            PageStall::TooManyBallots { .. } => "a change has too many votes to become final",
        }
    }
}

fn describe_awaited_witnesses(page: &Name, members: &[PublicKey], people: &DisplayNames) -> Advice {
    let cause = "This machine replaces a lost one with so many seats that signing again could fork the page";
    let risk = format!(
        "run `djdns page confirm {} --accept-fork-risk`. The page forks if the lost machine has signed a seal that is missing here",
        quote_page_name(page)
    );
    if members.is_empty() {
        return advice!(
            "this machine does not sign the next seal of {}: the lost machine may have signed another", display_domain(page);
            "{cause}\nIf that lasts although all other machines are connected, {risk}"
        );
    }

    let mut names = join_displayed(
        members.iter().take(LISTED_MEMBERS_MAX).map(|member| people.person(member)),
        ", ",
    );
    if members.len() > LISTED_MEMBERS_MAX {
        names += &format!(" and {} more", members.len() - LISTED_MEMBERS_MAX);
    }
    advice!(
        "{} makes no changes final until this machine has met {} of {names}", display_domain(page), singular_or_plural(members.len(), "the machine", "more machines");
        "{cause}\n\
         Connect to them, together or one by one, to learn what it has signed. A mailbox or a file is not enough\n\
         If that is impossible, {risk}"
    )
}
