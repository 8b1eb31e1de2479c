//! Describes known seals, other histories and holes in a history.

use std::ops::RangeInclusive;

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, Step, display_message, message, step},
        people::DisplayNames,
        plural::join_displayed,
    },
};
use djdns_governance::known_seal::KnownSeal;

use super::{display_domain, links::format_parent_name, shell_word::quote_page_name, steps};
use crate::{
    problem::{
        Remedy,
        steps::{RemedyPlace, RemedyStep},
    },
    trust::{
        HistoryGap, HistoryGapCause, KnownSealComparison, LinkWeakness, TrustFault, TrustProblem,
    },
};

/// The signers that a message names (choice: a line or two).
const SIGNERS_MAX: usize = 12;

display_message!(TrustProblem, &DisplayNames::unnamed());

impl TrustProblem {
    pub fn message(&self, people: &DisplayNames) -> Message {
        let page = self.page;
        let name = display_domain(&self.name);
        let word = quote_page_name(&self.name);
        let id = page.short();
        let ask_for_seal =
            || step!("Ask a member for the known seal in her "["djdns page show {word}"]);
        let choose = |lead: &str| {
            step!("{lead}"["djdns page choose {id} HEIGHT:SEAL"]).action(RemedyPlace::Fork(page))
        };

        match &self.fault {
            TrustFault::Unproved { known, is_from_link: true } => message!(
                "{name} is not served: no peer proves the known seal {} of its link", abbreviate_known_seal(*known);
                "The peers are behind or have another history, or the link is wrong. The search continues"
            )
            .step(
                step!(
                    "If a member's machine is online, ask her for an invitation, and run "
                    ["djdns join LINE --only-follow"]
                )
                .action(RemedyPlace::Joining),
            )
            .step(Step::button(RemedyStep::ForgetPage { page })),
            TrustFault::Unproved { known, is_from_link: false } => message!(
                "no peer proves the known seal {} of {name}", abbreviate_known_seal(*known);
                "The peers are behind or have another history, or the seal is wrong. The search continues"
            )
            .step(step!(
                "If a member's machine is online, ask her for a new invitation"
            ).action(RemedyPlace::Joining))
            .step(step!(
                ["djdns page forget {id} --untrust"] " ends the search"
            ).action(RemedyStep::ForgetPage { page }))
            .joined(". "),
            TrustFault::NotInBundle(known) => message!(
                "the bundle of {name} is refused: it does not prove the known seal {}", abbreviate_known_seal(*known);
                "The bundle is older than that seal or has another history, or the seal in your invitation or in the link is wrong"
            )
            .step(
                step!("Ask a member for a new bundle: " ["djdns page export {id} --format bundle -o FILE"])
                    .action(RemedyPlace::PageFile),
            ),
            TrustFault::Unconfirmed(known) => message!(
                "neither a peer nor the stored copy of {name} proves the known seal {}", abbreviate_known_seal(*known);
                "The stored copy is unchanged. It may be behind or have another history, or the seal is wrong"
            )
            .step(step!(
                "If you are sure of the seal, " ["djdns page forget {id}"] " deletes the copy, so that the page can start from that seal"
            ))
            .step(choose("Otherwise ask a member for her known seal, and run ")),
            TrustFault::Contradicted { known, is_from_link } => message!(
                "the stored copy of {name} contradicts the known seal {}", if *is_from_link { "of its link" } else { "that you gave" };
                "The copy or that seal is wrong"
            )
            .step(ask_for_seal())
            .joined(". ")
            .step(choose("Then run ").and(format!(" with her seal. The contradicting seal is {known}"))),
            TrustFault::OtherHistory { rival, signers } => message!(
                "{name} has another history from height {} on, which is ignored", rival.height;
                "It was signed for {}, by machines that have too little power in the stored history", format_signers(signers, people)
            )
            .step(ask_for_seal())
            .step(choose("").and(" with her seal keeps or fetches her history, and ends this notice")),
            TrustFault::Holes { holes, cause } => {
                let heights: Vec<_> = holes.iter().map(HistoryGap::heights).collect();
                let message = message!(
                    "this machine has not counted the votes of {name} at {}", format_height_ranges(&heights);
                    "It took the result from a snapshot, and "
                );
                let do_without = RemedyStep::KeepRecentHistory { page: page.to_string() };
                match cause {
                    HistoryGapCause::NoSource => message
                        .and("no connected peer has sent these seals")
                        .step(
                            step!(
                                "Let a machine that has them connect, or run "
                                ["djdns page export {id} --format bundle -o FILE"]
                            )
                            .and(Remedy::CarryPage.to_step(" there and "))
                            .and(" here"),
                        )
                        .step(Step::button(do_without)),
                    HistoryGapCause::TooLarge => message
                        .and("what a peer has sent for these seals exceeds the size limit")
                        .step(Remedy::CarryPage.to_step("Import them with "))
                        .step(step!(
                            "do without them: " ["djdns page follow {id} --history recent"]
                        ).action(do_without))
                        .joined(", or "),
                    HistoryGapCause::NoSpace => message
                        .and("the disk has no space for these seals")
                        .step("Free up some space")
                        .step(Step::button(do_without)),
                }
            }
            TrustFault::FalseSeal(found) => message!(
                "the seal of {name} at height {} does not follow from its votes", found.seal.height;
                "The page's names may be forged. The seal was signed for {}\nThe replay says: {}",
                format_signers(&found.signers, people), found.cause
            )
            .step("Tell the other members, and check the names")
            .step(step!(
                ["djdns page renew {id}"] " continues the club on a new page"
            ).action(RemedyPlace::Renewal(page.to_string())))
            .joined(". "),
            TrustFault::WeakLink(weakness) => {
                let cause = match weakness {
                    LinkWeakness::FormerQuorum => "Keys that have lost their share of the power could show new readers another history",
                    LinkWeakness::Relinked => "The link has had no known seal since it was moved to this page",
                    LinkWeakness::Unprovable => "This machine cannot prove the link's seal, so new readers may not get the page",
                };
                let ask = step!("If no member has a request open, run " ["djdns page ask-parent {word}"]);
                message!(
                    "the link to {name} in {} needs a newer known seal", format_parent_name(&self.name);
                    "{cause}\nThe members of the parent have to approve it"
                )
                .step(ask.action(RemedyStep::AskForLink { page: page.to_string() }))
                .joined(". ")
            }
        }
    }
}

fn abbreviate_known_seal(known: KnownSeal) -> String {
    format!("{}:{}", known.height, known.id.short())
}

fn format_signers(signers: &[PublicKey], people: &DisplayNames) -> String {
    let shown =
        join_displayed(signers.iter().take(SIGNERS_MAX).map(|key| people.person(key)), ", ");
    match signers.len().saturating_sub(SIGNERS_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// For example "height 3", or "heights 1 to 9, 12".
pub fn format_height_ranges(ranges: &[RangeInclusive<u64>]) -> String {
    let text = |range: &RangeInclusive<u64>| match (range.start(), range.end()) {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first} to {last}"),
    };

    let is_single = matches!(ranges, [only] if only.start() == only.end());
    let noun = if is_single { "height" } else { "heights" };
    format!("{noun} {}", join_displayed(ranges.iter().map(text), ", "))
}

/// What the user has to know before a known seal replaces the stored history.
pub fn warn_before_history_switch(copy: &KnownSealComparison) -> Message {
    message!(
        "the known seal belongs to another history of {} than this machine has",
        display_domain(&copy.name)
    )
    .cause("A former member can sign such a history, so check the seal with members you know.")
    .cause("Replacing deletes the stored history")
    .step(steps::export_copy("To keep a copy: ", &copy.page.short()))
    .joined(". ")
}

/// What a user loses who chooses a seal that contradicts her history.
pub fn warn_before_seal_choice(page: &str, height: u64) -> Message {
    message!("choosing this seal deletes this machine's seals from height {height} on")
        .cause("Changes that only those seals made final are lost.")
        .step(steps::export_copy("To keep a copy: ", page))
}
