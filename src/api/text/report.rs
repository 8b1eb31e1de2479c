//! Sentences about the state of this machine's copy of a page.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    limits::TOO_LARGE_MESSAGE,
    util::{
        message::{Message, display_message, message, step},
        people::{DisplayNames, DisplayWithNames, display_unnamed},
    },
};

use super::{display_domain, shell_word::shell_quote, steps};
use crate::{
    freshness::{FreshnessReason, PageFreshness},
    page::{AwaitedSeal, FetchState, JoinProgress, PageCopyState, PageDamage},
    problem::FetchProgress,
};

impl Display for AwaitedSeal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "waits for the seal {} at height {}", self.seal.short(), self.height)
    }
}

impl FetchState {
    /// The word that `page join` prints.
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        match self {
            FetchState::Stored => "held",
            FetchState::Fetched => "fetched",
            FetchState::Fetching => "fetching",
            FetchState::Wanted => "wanted",
        }
    }
}

/// A few words that may follow "damaged", except for a page that is too large.
impl Display for PageDamage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            PageDamage::Unreadable { fault } => f.write_str(fault),
            PageDamage::InRepair { fault, height } => {
                write!(f, "{fault}; being repaired up to height {height}")
            }
            PageDamage::TooLarge => f.write_str(TOO_LARGE_MESSAGE),
        }
    }
}

display_unnamed!(PageFreshness);

impl DisplayWithNames for PageFreshness {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use FreshnessReason::*;
        match &self.reason {
            Stale(reason) => reason.fmt_with_names(f, people),
            Demonstration => write!(f, "demonstration pages are always up to date"),
            Unsealable => write!(f, "no node can seal the page yet, so there is no newer seal"),
            Confirmed => write!(
                f,
                "nodes with enough voting power confirm that this machine has the newest seal"
            ),
        }?;
        self.postponed.map_or(Ok(()), |seal| write!(f, "; {}", seal.words()))
    }
}

display_message!(JoinProgress);

impl JoinProgress {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use JoinProgress::*;
        match self {
            LightCopy => message!("a light copy is here. Peers send its names when queries need them"),
            Fetched { is_in_sync: true } => message!("the page is here, and is kept in sync"),
            Fetched { is_in_sync: false } => {
                message!("the page is here. Its open proposals are still being fetched")
            }
            Running(progress) => {
                message!("{progress}").step(steps::status_shows("the progress")).joined(". ")
            }
            Delayed { trusted_as: None, cause } => message!("{cause}"),
            Delayed { trusted_as: Some(name), cause } => {
                message!("{cause}"; "Names below {} do not resolve until then", display_domain(name))
                    .joined(". ")
                    .step(step!(["djdns page forget {name} --untrust"] " withdraws the trust"))
                    .joined(". ")
            }
            Wanted {
                progress: FetchProgress::SendsRefused | FetchProgress::PacketsTooLarge,
                unreached: Some(problem),
            } => problem.message(&DisplayNames::unnamed()),
            Wanted { progress, unreached: None } => progress.message(),
            Wanted { progress, unreached: Some(problem) } => {
                progress.message().and("; ").because(problem.message(&DisplayNames::unnamed()))
            }
        }
    }
}

display_message!(PageCopyState);

impl PageCopyState {
    pub fn message(&self) -> Message {
        use PageCopyState::*;
        match self {
            Light => message!("a light copy"),
            LightOnceFetched => message!("a light copy, once it is fetched"),
            Shrunk => message!("a light copy").cause("The whole page is deleted here").joined(". "),
            Whole => message!("the whole page"),
            WholeOnceFetched(None) => message!("the whole page, once it is fetched"),
            WholeOnceFetched(Some(progress)) => message!("the whole page, once it is fetched: ")
                .because(progress.message())
                .cause("The light copy answers until then"),
            AlreadyWhole(name) => {
                message!("{} is here already, and stays whole", display_domain(name)).step(
                    step!("To shrink it: " ["djdns page follow {} --light", shell_quote(name)]),
                )
            }
        }
    }
}
