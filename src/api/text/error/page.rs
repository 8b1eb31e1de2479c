//! The messages of [`PageError`].

use djdns_base::{
    id::Id,
    util::message::{Message, Step, message, step, to_message},
};

use super::peer::describe_peers_off;
use crate::{
    error::page::{FullCopyReason, NO_SUCH_PAGE, PageError},
    limits::{FOLLOW_POLICIES_MAX, TREES_MAX},
    problem::steps::{RemedyPlace, RemedyStep},
    text::{
        display_domain,
        shell_word::{quote_page_name, shell_quote},
        steps,
        tree::explain_missing_linked_page,
    },
};

/// Whether a word has the form of the id on a card.
fn is_like_short_id(word: &str) -> bool {
    word.len() == Id::ZERO.short().len() && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn describe_unknown_page(selector: &str) -> Message {
    let unknown = message!("there is no page `{selector}` here").with_code(NO_SUCH_PAGE);
    if selector == "root" {
        return unknown.step(step!("The root page is written `.`, as in "["djdns page show ."]));
    }

    let other_way = if is_like_short_id(selector) {
        step!("If this is the id of a proposal: "["djdns proposals {selector}"])
    } else {
        step!("To fetch a page from peers: "["djdns page join NAME PAGE-ID"])
    };
    unknown.step(step!(["djdns page list"] " shows all pages")).step(other_way).joined(". ")
}

fn import_bundle(words: &str) -> Step {
    step!("{words}"["djdns page carry FILE.bundle"]).action(RemedyPlace::PageFile)
}

to_message!(PageError);

impl PageError {
    pub fn message(&self) -> Message {
        use PageError::*;
        match self {
            Unknown { selector } => describe_unknown_page(selector),
            NotLinked { name } if display_domain(name) == "root" => describe_unknown_page("root"),
            NotLinked { name } => {
                message!("there is no page `{}` here", display_domain(name); "No link leads to such a page")
                    .step(step!(["djdns page list --tree"] " shows the linked pages"))
                    .joined(". ")
                    .step(step!("For a name and its last change: " ["djdns explain {}", quote_page_name(name)]))
                    .with_code(NO_SUCH_PAGE)
            }
            OnlyNamesake { selector, page } => message!(
                "`{selector}` means the page {}, which is not here", page.short();
                "Another page has the same name"
            )
            .step(step!("To use that page, give its id from " ["djdns page list"]))
            .joined(". "),
            NotArrived { name, page } => message!(
                "the page {} has not arrived yet", display_domain(name);
                "This machine trusts it ({}), and the daemon fetches it as soon as a peer has it", page.short()
            )
            .step(steps::status_shows("why it is missing"))
            .joined(". ")
            .with_code("page-missing"),
            LinkedMissing { name, page, progress } => {
                explain_missing_linked_page(name, page, progress.as_ref()).with_code("page-missing")
            }
            TooManyTrees => message!("{TREES_MAX} trees are followed, which is the limit").step(step!(
                "Follow a name above several of them, and end these with " ["djdns page follow NAME --no-tree"]
            )),
            NoTree { name } => {
                message!("the name {} does not lead to this page, so no tree begins there", display_domain(name))
                    .step(step!(["djdns page list --tree"] " shows the pages that are trusted or linked"))
            }
            TreeNotFollowed { name } => message!("no tree is followed at {}", display_domain(name))
                .step(step!(["djdns page list --tree"] " shows the followed trees")),
            OnlyTrusted { selector, page } => {
                message!("the page {}, trusted for {selector}, is not here", page.short())
                    .step(
                        step!("To stop trusting it: " ["djdns page forget {} --untrust", shell_quote(selector)])
                            .action(RemedyStep::ForgetPage { page: *page }),
                    )
                    .with_code("page-missing")
            }
            MissingWithoutDaemon { page } => message!("the page {} is not here", page.short())
                .step(steps::start_daemon_with("").and(" fetches it from peers"))
                .step(import_bundle("To import a bundle of it: "))
                .joined(". ")
                .with_code("page-missing"),
            MissingWithoutPeers { page } => message!("the page {} is not here, and ", page.short())
                .step(import_bundle("To import it from a bundle: "))
                .with_code("page-missing")
                .because(describe_peers_off()),
            OtherName { page, name, bound } => message!(
                "the page {} is bound to the name {}, not {}",
                page.short(),
                display_domain(bound),
                display_domain(name)
            )
            .step(step!(["djdns page join {} {}", shell_quote(bound), page.short()]))
            .joined(": "),
            OnlyLightCopy { name, selector } => {
                message!("{} is a light copy here, and this command needs the whole page", display_domain(name))
                    .step(
                        step!("To fetch the whole page: " ["djdns page follow {} --whole", shell_quote(selector)])
                            .action(RemedyStep::FetchWholePage { page: selector.clone() }),
                    )
                    .with_code("only-light-copy")
            }
            StaysWhole { name, reason } => {
                message!("{} stays whole: ", display_domain(name)).because(reason.message())
            }
            TooManyPolicies => {
                message!("{FOLLOW_POLICIES_MAX} pages already have custom follow settings, which is the limit")
                    .step(step!("Reset a page first: " ["djdns page follow PAGE --live --max-size none --max-rate none"]))
            }
            TooManyHistorySettings => {
                message!("{FOLLOW_POLICIES_MAX} pages already have a setting for history, which is the limit")
                    .step(step!("Reset a page first: " ["djdns page follow PAGE --history auto"]))
            }
            TooManyCopyChoices => {
                message!("{FOLLOW_POLICIES_MAX} pages are already set to be light or whole, which is the limit")
                    .step(step!("Delete a page first with " ["djdns page forget"]))
            }
            LogDamaged { name, cause } => message!("the log of {} is damaged: {cause}", display_domain(name))
                .step(step!(["djdns page verify {}", shell_quote(name)] " shows details"))
                .with_code("page-damaged"),
            BundleRejected { name, height, seal, chosen } => message!(
                "nothing of the bundle is imported: at height {height} of {} it has the seal {}, but you chose {}",
                display_domain(name),
                seal.short(),
                chosen.short()
            )
            .step(step!("To change that: " ["djdns page choose {} {}", shell_quote(name), seal.short()]))
            .joined(". "),
            NoHistoryToRollBack { name, height } => {
                let page = shell_quote(name);
                message!(
                    "{} cannot be rolled back: its history below height {height} is not stored here",
                    display_domain(name);
                    "The page was fetched starting at a later seal"
                )
                .step(step!(
                    "Keep a copy with " ["djdns page export {page} --format bundle -o FILE"]
                    ", then remove the page with " ["djdns page forget {page}"]
                ))
                .step(step!(
                    "Fetch the other history from a peer that has it, or import a bundle of it: "
                    ["djdns page carry FILE"]
                ))
                .joined(". ")
            }
        }
    }
}

impl FullCopyReason {
    fn message(self) -> Message {
        use FullCopyReason::*;
        let join_again = step!(["djdns page forget"] ", and join it again with " {"--light"});
        match self {
            Demonstration => message!("it is a demonstration page, which peers do not serve"),
            SealedHere => message!("participants chose this node to seal it"),
            UsedHere => message!("a user of this machine has signed changes or requests for it"),
            NotFetched => message!("it was created or imported here")
                .step(Step::from("If other nodes have it, delete it with ").and(join_again)),
            ForkedOrInRepair => {
                message!("it has two histories, or is being repaired").step(steps::see_status())
            }
            NoPeerHasIt => {
                message!("no connected peer has its newest seal, so this may be the only copy")
                    .step("Try again while the daemon is connected to a node that has the page")
            }
            NoProof => message!("this node has no proof of its newest seal")
                .step(Step::from("Delete the page with ").and(join_again)),
        }
    }
}
