//! Says that a page has stopped for an unknown reason, and what to try.

use crate::{
    api::problem::stop::PageStop,
    text::{
        advice::{Advice, advice},
        bare, capitalized,
        people::People,
        quorum,
        shell_word::typed,
    },
    time::lasted,
};

impl PageStop {
    pub(crate) fn advice(&self, people: &People) -> Advice {
        match self {
            PageStop::NotCatchingUp { page, peer, duration } => advice!(
                "{} does not catch up: nothing has arrived for {}", bare(page), lasted(duration.as_secs());
                "The machine of {} has newer changes. A VPN or a router that drops large packets can cause this\n\
                 Try another network. `djdns peers` shows the connections, and `djdns -v serve` logs each failed request",
                people.person(peer)
            ),
            PageStop::ChangesClaimed { page, node, duration } => advice!(
                "{} may be out of date: a peer claims newer changes, but nothing has arrived for {}", bare(page), lasted(duration.as_secs());
                "The peer {} signs no seals, so the claim may be false. If it is true, a VPN or a router may drop large packets\n\
                 Try another network, or be online together with a member's machine. `djdns peers` shows the connections",
                node.stub()
            ),
            PageStop::SealOverdue { page, selector, duration, progress } => advice!(
                "the next seal of {} is overdue: enough machines have been online for {}", bare(page), lasted(duration.as_secs());
                "{}Have each member update djdns and run `djdns status`. `djdns -v serve` logs whom the seal waits for\n\
                 If nothing else helps, the members can move to a new page: {}",
                progress.as_ref().map(|it| capitalized(&quorum::progress(it, people)) + "\n").unwrap_or_default(),
                match selector {
                    Some(selector) => format!("`djdns page renew {}`", typed(selector)),
                    None => "`djdns inbox` shows the successor that members have proposed".to_owned(),
                }
            ),
            PageStop::TooManyBallots { page, operation } => advice!(
                "the proposal {} on {} has passed, but has too many votes to become final", operation.short(), bare(page);
                "One seal cannot hold all the votes that it needs. Other changes still become final\n\
                 Have members vote again without long reasons, or lend their votes to delegates before the change is proposed again"
            ),
        }
    }

    pub(super) fn headline(&self) -> &'static str {
        match self {
            PageStop::NotCatchingUp { .. } => "a page does not catch up with its other machines",
            PageStop::ChangesClaimed { .. } => "a page may be out of date",
            PageStop::SealOverdue { .. } => "changes to a page do not become final",
            PageStop::TooManyBallots { .. } => "a change has too many votes to become final",
        }
    }
}
