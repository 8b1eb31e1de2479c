//! The sentences of [`PageError`].

use std::fmt::{self, Display, Formatter};

use djdns_base::id::Id;

use crate::{
    error::page::{FullCopyReason, PageError},
    limits::{FOLLOW_POLICIES_MAX, TREES_MAX},
    report::peers::PEERS_OFF_MESSAGE,
    text::shell_word::{quote_page_name, shell_quote},
};

const ROOT_NAME_HINT: &str = "there is no page `root` here\n\
                             The root page is written `.`, as in `djdns page show .`";

/// Whether a word has the form of the id on a card.
fn is_like_short_id(word: &str) -> bool {
    word.len() == Id::ZERO.short().len() && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl Display for PageError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PageError::*;
        match self {
            Unknown { selector } if selector == "root" => f.write_str(ROOT_NAME_HINT),
            NotLinked { name } if crate::text::display_domain(name) == "root" => {
                f.write_str(ROOT_NAME_HINT)
            }
            Unknown { selector } if is_like_short_id(selector) => write!(
                f,
                "there is no page `{selector}` here\n\
                 `djdns page list` shows all pages. If this is the id of a proposal: `djdns proposals {selector}`"
            ),
            Unknown { selector } => write!(
                f,
                "there is no page `{selector}` here\n\
                 `djdns page list` shows all pages. To fetch a page from peers: `djdns page join NAME PAGE-ID`"
            ),
            NotLinked { name } => write!(
                f,
                "there is no page `{}` here\n\
                 No link leads to such a page. `djdns page list --tree` shows the linked pages\n\
                 For a name and its last change: `djdns explain {}`",
                crate::text::display_domain(name),
                quote_page_name(name)
            ),
            OnlyNamesake { selector, page } => write!(
                f,
                "`{selector}` means the page {}, which is not here\n\
                 Another page has the same name. To use that page, give its id from `djdns page list`",
                page.short()
            ),
            NotArrived { name, page } => write!(
                f,
                "the page {name} has not arrived yet\n\
                 This machine trusts it ({}), and the daemon fetches it as soon as a peer has it. `djdns status` shows \
                 why it is missing",
                page.short()
            ),
            LinkedMissing { name, page, progress } => {
                write!(
                    f,
                    "{}",
                    crate::text::tree::explain_missing_linked_page(name, page, progress.as_ref())
                )
            }
            TooManyTrees => write!(
                f,
                "{TREES_MAX} trees are followed, which is the limit\n\
                 Follow a name above several of them, and end these with `djdns page follow NAME --no-tree`"
            ),
            NoTree { name } => write!(
                f,
                "the name {name} does not lead to this page, so no tree begins there\n\
                 `djdns page list --tree` shows the pages that are trusted or linked"
            ),
            TreeNotFollowed { name } => write!(
                f,
                "no tree is followed at {name}\n\
                 `djdns page list --tree` shows the followed trees"
            ),
            OnlyTrusted { selector, page } => write!(
                f,
                "the page {page}, trusted for {selector}, is not here\n\
                 To stop trusting it: `djdns page forget {} --untrust`",
                shell_quote(selector)
            ),
            MissingWithoutDaemon { page } => write!(
                f,
                "the page {page} is not here\n\
                 `djdns serve` fetches it from peers. To import a bundle of it: `djdns page carry FILE.bundle`"
            ),
            MissingWithoutPeers { page } => write!(
                f,
                "the page {page} is not here, and {PEERS_OFF_MESSAGE}\n\
                 To import it from a bundle: `djdns page carry FILE.bundle`"
            ),
            OtherName { page, name, bound } => write!(
                f,
                "the page {page} is bound to the name {bound}, not {name}: `djdns page join {} {}`",
                shell_quote(bound),
                page.short()
            ),
            OnlyLightCopy { name, selector } => write!(
                f,
                "{name} is a light copy here, and this command needs the whole page\n\
                 To fetch the whole page: `djdns page follow {} --whole`",
                shell_quote(selector)
            ),
            StaysWhole { name, reason } => write!(f, "{name} stays whole: {reason}"),
            TooManyPolicies => write!(
                f,
                "{FOLLOW_POLICIES_MAX} pages already have custom follow settings, which is the limit\n\
                 Reset a page first: `djdns page follow PAGE --live --max-size none --max-rate none`"
            ),
            TooManyHistorySettings => write!(
                f,
                "{FOLLOW_POLICIES_MAX} pages already have a setting for history, which is the limit\n\
                 Reset a page first: `djdns page follow PAGE --history auto`"
            ),
            TooManyCopyChoices => write!(
                f,
                "{FOLLOW_POLICIES_MAX} pages already have --light or --whole, which is the limit\n\
                 Delete a page first with `djdns page forget`"
            ),
            LogDamaged { name, cause } => write!(
                f,
                "the log of {name} is damaged: {cause}\n`djdns page verify {}` shows details",
                shell_quote(name)
            ),
            BundleRejected { name, height, seal, chosen } => write!(
                f,
                "nothing of the bundle is imported: at height {height} of {name} it has the seal {seal}, but you chose \
                 {}. To change that: `djdns page choose {} {seal}`",
                chosen.short(),
                shell_quote(name),
                seal = seal.short()
            ),
            NoHistoryToRollBack { name, height } => write!(
                f,
                "{name} cannot be rolled back: its history below height {height} is not stored here\n\
                 The page was fetched starting at a later seal\n\
                 Keep a copy with `djdns page export {0} --format bundle -o FILE`, then remove the page with `djdns \
                 page forget {0}`. Fetch the other history from a peer that has it, or import a bundle of it: `djdns \
                 page carry FILE`",
                shell_quote(name)
            ),
        }
    }
}

impl Display for FullCopyReason {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use FullCopyReason::*;
        f.write_str(match self {
            Demonstration => "it is a demonstration page, which peers do not serve",
            SealedHere => "participants chose this node to seal it",
            UsedHere => "a user of this machine has signed changes or requests for it",
            NotFetched => {
                "it was created or imported here\n\
                 If other nodes have it, delete it with `djdns page forget`, and join it again with --light"
            }
            ForkedOrInRepair => "it has two histories, or is being repaired\nSee `djdns status`",
            NoPeerHasIt => {
                "no connected peer has its newest seal, so this may be the only copy\n\
                 Try again while the daemon is connected to a node that has the page"
            }
            NoProof => {
                "this node has no proof of its newest seal\n\
                 Delete the page with `djdns page forget`, and join it again with --light"
            }
        })
    }
}
