//! Says why a page is not sealed, is stale or is missing, and why a claimed name is not kept current.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    time::lasted,
    util::{
        advice::{Advice, advice, display_advice},
        people::{DisplayNames, DisplayWithNames, display_unnamed},
        plural::format_progress_percent,
    },
};
use djdns_page::name::Name;

use crate::{
    problem::{FetchProgress, HeldBack, NameProblem, PeerProblem, StaleReason},
    text::shell_word::quote_page_name,
};

pub(super) fn explain_withheld_seal(page: &Name, reason: &HeldBack) -> Advice {
    match reason {
        HeldBack::KeyUsedTwice => advice!(
            "this node does not vote on {page}: its key has voted twice, and has the power to fork the page";
            "Either the node has forgotten a vote after a restore, or a copy of its data directory runs elsewhere\n\
             Stop any such copy. Then stop djdns here, remove `node.key` from the data directory, and run `djdns repair --reset node.key`\n\
             Start djdns again, and run `djdns host {} --old-node-lost`",
            quote_page_name(page)
        ),
        HeldBack::Restored => advice!(
            "this node does not vote on {page} yet: it was restored from a backup, and may have voted since";
            "The node votes again after a seal that is dated after the restore, or once it has been connected to \
             enough participants' nodes to make a seal. A node with many seats needs more of them"
        ),
        HeldBack::LongPause { days } => advice!(
            "{page} is not sealed yet: its newest seal is {days} days old by this machine's clock";
            "The next seal would end open operations or lent power. If the clock is wrong, set it\n\
             The page is sealed once the clock has run for ten minutes without a jump"
        ),
        HeldBack::ClockAhead => advice!(
            "{page} is not sealed: this machine's clock is ahead of most peers' clocks";
            "The peers would hold back a seal dated in their future. Set the clock"
        ),
        HeldBack::SignedAlready { signed, height } => advice!(
            "this node has signed a seal of {page} at height {signed} already, but the page is at height {height} here";
            "Import the page's newer history with `djdns page carry FILE`, or let its participants name \
             another node with `djdns host`"
        ),
        HeldBack::VotedAlready { voted, height } => advice!(
            "this node does not vote on {page}: it has voted at height {voted} already, but the page is at height \
             {height} here";
            "The node votes again when a peer has supplied the missing seals\n\
             If no node has those seals, participants must name another node with `djdns host`"
        ),
        HeldBack::JournalDamaged { cause } => {
            advice!("the journal of this node's votes is damaged: ").quote(cause)
        }
        HeldBack::JournalUnreadable { cause } => Advice::quoting(cause),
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

display_advice!(FetchProgress);

impl FetchProgress {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        match self {
            FetchProgress::Failed { cause, is_retried: false } => Advice::quoting(cause),
            FetchProgress::Failed { cause, .. } => {
                Advice::quoting(cause).and(". It is fetched again later")
            }
            FetchProgress::Running { bytes, thousandths } => {
                advice!("{bytes} bytes fetched, about {}", format_progress_percent(*thousandths))
            }
            FetchProgress::SendsRefused => {
                advice!("this machine is not allowed to send to other machines")
            }
            FetchProgress::PacketsTooLarge => advice!("the network passes only small packets"),
            FetchProgress::NoIpv4 => PeerProblem::NoIpv4.advice(&DisplayNames::unnamed()),
            FetchProgress::NoSource { connected, is_in_dht } => {
                let fact = match connected {
                    0 => advice!("no peer is connected. "),
                    1 => advice!("the connected peer does not have the page. "),
                    many => advice!("none of the {many} connected peers has the page. "),
                };
                fact.and(if *is_in_dht {
                    "The search continues in the DHT. Ask a participant who has the page to keep djdns running"
                } else {
                    "It is fetched as soon as a connected peer has it. `djdns peers` shows how peers are found"
                })
            }
        }
    }
}

display_advice!(NameProblem);

impl NameProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use NameProblem::*;
        match self {
            KeysUnreadable { cause } | Refused { cause } => Advice::quoting(cause),
            PageMissing { name, page } => advice!(
                "the page of the claimed name {} is missing or damaged", quote_page_name(name);
                "Fetch it with `djdns page join {0} {page}`, or give it up with `djdns name release {0}`", quote_page_name(name)
            ),
            SealedElsewhere { name, is_trusted } => advice!(
                "this machine has the key of {}, but another node seals its page", quote_page_name(name);
                "First let djdns connect to a peer of the page, if there is one: it may have later changes\n\
                 If that node never runs again, move the name here: `djdns name claim {}{}`",
                if *is_trusted { "--page " } else { "" }, quote_page_name(name)
            ),
            AddressUnknown => advice!(
                "this machine's public IPv4 address is not known yet";
                "It comes from the DHT, the router, two peers, or the setting `public-address`\n\
                 For the address in the local network, follow the name with --lan"
            ),
            NoInternet => advice!("this machine has no connection to the internet"),
            NoNetwork => advice!("this machine is in no network"),
            NoInterfaceAddress { interface } => advice!(
                "the interface {interface} is absent or has no address";
                "The records stay until it has an address"
            ),
            Alias => advice!("it has a CNAME record, so it cannot have addresses"),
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
