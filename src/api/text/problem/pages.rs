//! Says why a page is not sealed, is stale or is missing, and why a claimed name is not kept current.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    time::lasted,
    util::{
        message::{Message, Step, display_message, message, step},
        people::{DisplayNames, DisplayWithNames, display_unnamed},
        plural::format_progress_percent,
    },
};
use djdns_page::name::Name;

use crate::{
    problem::{
        FetchProgress, HeldBack, NameProblem, PeerProblem, Remedy, StaleReason,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{display_domain, shell_word::quote_page_name},
};

/// `confirm` is named if this node seals the page alone.
pub(super) fn describe_page_behind(
    page: &Name,
    height: u64,
    signed_height: Option<u64>,
    confirm: Option<&Remedy>,
) -> Message {
    let page = display_domain(page);
    let Some(signed) = signed_height else {
        return message!(
            "this node may be behind on {page}: its data was restored or copied, has changed its owner, or had lost its end";
            "It seals nothing and takes no changes of the page until it has been connected to a peer of the page"
        )
        .step(confirm.map(|confirm| confirm.to_step("If no other node has later changes, run ")));
    };

    message!(
        "this node has signed a seal of {page} at height {signed} already, but the page is at height {height} here";
        "It seals nothing and takes no changes of the page until a peer has supplied the missing seals"
    )
    .step(Remedy::CarryPage.to_step("Without a peer, import the page's newer history with "))
    .step(step!("If no node has it, stop djdns and remove `node.key`. " ["djdns status"] " then shows how to name the new node"))
}

pub(super) fn explain_withheld_seal(name: &Name, reason: &HeldBack) -> Message {
    let page = display_domain(name);
    match reason {
        HeldBack::KeyUsedTwice => message!(
            "this node does not vote on {page}: its key has voted twice, and has the power to fork the page";
            "Either the node has forgotten a vote after a restore, or a copy of its data directory runs elsewhere"
        )
        .step("Stop any such copy")
        .step(step!("Then stop djdns here, remove `node.key` from the data directory, and run " ["djdns repair --reset node.key"]))
        .joined(". ")
        .step(step!("Start djdns again, and run " ["djdns host {} --old-node-lost", quote_page_name(name)])),
        HeldBack::Restored => message!(
            "this node does not vote on {page} yet: it was restored from a backup, and may have voted since";
            "The node votes again after a seal that is dated after the restore, or once it has been connected to \
             enough participants' nodes to make a seal. A node with many seats needs more of them"
        ),
        HeldBack::LongPause { days } => message!(
            "{page} is not sealed yet: its newest seal is {days} days old by this machine's clock";
            "The next seal would end open operations or lent power"
        )
        .step("If the clock is wrong, set it")
        .joined(". ")
        .cause("The page is sealed once the clock has run for ten minutes without a jump"),
        HeldBack::ClockAhead => message!(
            "{page} is not sealed: this machine's clock is ahead of most peers' clocks";
            "The peers would hold back a seal dated in their future"
        )
        .step("Set the clock")
        .joined(". "),
        HeldBack::SignedAlready { signed, height } => message!(
            "this node has signed a seal of {page} at height {signed} already, but the page is at height {height} here"
        )
        .step(Remedy::CarryPage.to_step("Import the page's newer history with "))
        .step(step!("let its participants name another node with " ["djdns host"]))
        .joined(", or "),
        HeldBack::VotedAlready { voted, height } => message!(
            "this node does not vote on {page}: it has voted at height {voted} already, but the page is at height \
             {height} here";
            "The node votes again when a peer has supplied the missing seals"
        )
        .step(Step::button(RemedyPlace::PageFile))
        .step(step!("If no node has those seals, participants must name another node with " ["djdns host"])),
        HeldBack::JournalDamaged { cause } => {
            message!("the journal of this node's votes is damaged: {cause}")
        }
        HeldBack::JournalUnreadable { cause } => cause.as_str().into(),
    }
}

display_unnamed!(StaleReason);

/// A clause that follows "may be out of date:".
impl DisplayWithNames for StaleReason {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use StaleReason::*;
        match self {
            Forked { height } => write!(f, "two seals of height {height} contradict each other"),
            InRepair { fault, height } => {
                write!(f, "its log was damaged {fault}; being repaired up to height {height}")
            }
            AwaitsChosenSeal { seal, height } => {
                write!(
                    f,
                    "it waits for the seal {} at height {height}, which you chose",
                    seal.short()
                )
            }
            Ahead { height, sealed } => write!(
                f,
                "its newest seal, at height {height}, is dated {sealed}, and peers will not accept it before then"
            ),
            Unconfirmed { reason, last_seen: None } => reason.fmt(f),
            Unconfirmed { reason, last_seen: Some((node, ago)) } => write!(
                f,
                "{reason}. The peer that has it, {}, is not connected and was last seen {} ago",
                people.person(node),
                lasted(ago.as_secs())
            ),
            Light(reason) => reason.fmt(f),
        }
    }
}

display_message!(FetchProgress);

impl FetchProgress {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        match self {
            FetchProgress::Failed { cause, is_retried: false } => cause.as_str().into(),
            FetchProgress::Failed { cause, .. } => message!("{cause}. It is fetched again later"),
            FetchProgress::Running { bytes, thousandths } => {
                message!("{bytes} bytes fetched, about {}", format_progress_percent(*thousandths))
            }
            FetchProgress::SendsRefused => {
                message!("this machine is not allowed to send to other machines")
            }
            FetchProgress::PacketsTooLarge => message!("the network passes only small packets"),
            FetchProgress::NoIpv4 => PeerProblem::NoIpv4.message(&DisplayNames::unnamed()),
            FetchProgress::NoSource { connected, is_in_dht } => {
                let fact = match connected {
                    0 => message!("no peer is connected"),
                    1 => message!("the connected peer does not have the page"),
                    many => message!("none of the {many} connected peers has the page"),
                };
                let (cause, next) = if *is_in_dht {
                    (
                        "The search continues in the DHT",
                        step!("Ask a participant who has the page to keep djdns running"),
                    )
                } else {
                    (
                        "It is fetched as soon as a connected peer has it",
                        step!(["djdns peers"] " shows how peers are found"),
                    )
                };
                fact.cause(cause).joined(". ").step(next).joined(". ")
            }
        }
    }
}

display_message!(NameProblem);

impl NameProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use NameProblem::*;
        match self {
            KeysUnreadable { cause } | Refused { cause } => cause.as_str().into(),
            PageMissing { name, page } => {
                let word = quote_page_name(name);
                let fetch = step!("Fetch it with "["djdns page join {word} {page}"]);
                message!(
                    "the page of the claimed name {} is missing or damaged",
                    display_domain(name)
                )
                .step(fetch.action(RemedyStep::TrustPage { name: name.clone(), page: *page }))
                .step(step!("give it up with "["djdns name release {word}"]))
                .joined(", or ")
            }
            SealedElsewhere { name, is_trusted } => {
                let option = if *is_trusted { "--page " } else { "" };
                let claim = step!(
                    "If that node never runs again, move the name here: " ["djdns name claim {option}{}", quote_page_name(name)]
                );
                message!("this machine has the key of {}, but another node seals its page", display_domain(name))
                    .step("First let djdns connect to a peer of the page, if there is one: it may have later changes")
                    .step(claim.action(RemedyStep::ReclaimName { name: name.clone(), is_trusted: *is_trusted }))
            }
            AddressUnknown => message!(
                "this machine's public IPv4 address is not known yet";
                "It comes from the DHT, the router, two peers, or the setting `public-address`"
            )
            .step(step!("For the address in the local network, follow the name with " {"--lan"})),
            NoInternet => message!("this machine has no connection to the internet"),
            NoNetwork => message!("this machine is in no network"),
            NoInterfaceAddress { interface } => message!(
                "the interface {interface} is absent or has no address";
                "The records stay until it has an address"
            ),
            Alias => message!("it has a CNAME record, so it cannot have addresses"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_base::key::SecretKey;
    use djdns_governance::attestations::Stale;

    use super::*;

    #[test]
    fn a_lost_peer_is_named_with_its_last_contact() {
        let gone = SecretKey::from_seed(&[7; 32]).public();
        let last_seen = Some((gone, Duration::from_hours(3 * 24)));
        let said = StaleReason::Unconfirmed { reason: Stale::Behind(2), last_seen }.to_string();
        assert!(
            said.ends_with(&format!("{gone}, is not connected and was last seen 3 days ago")),
            "{said}"
        );
    }
}
