//! Finds the progress of a page's next seal, and whose machine must come online next (S8).

use std::collections::BTreeSet;

use djdns_api::quorum::{AlternativeSigners, NextSigner, SealProgress};
use djdns_base::{key::RawKey, time::Timestamp};
use djdns_governance::{
    Governance,
    rounds::{
        progress::{AwaitedEvent, RoundProgress},
        waiting::OnlineNodes,
    },
};

/// Participants that are listed by name (choice: one line).
const NAMED_PARTICIPANTS_MAX: usize = 3;

/// A node's view of the next seal.
pub(crate) struct SealStatus<'a> {
    pub progress: RoundProgress,
    pub own: RawKey,
    /// None if no peer of the page was connected since the start.
    pub online: Option<&'a OnlineNodes>,
    /// Whether the nodes that are online hold a quorum.
    pub has_quorum_online: bool,
}

impl SealStatus<'_> {
    pub(crate) fn report(&self, page: &Governance) -> SealProgress {
        let RoundProgress { percent, awaited } = &self.progress;
        let next = match (self.online, awaited) {
            (None, _) => NextSigner::Unknown,
            (Some(online), AwaitedEvent::Proposal { node, until }) => {
                self.next_proposer(page, online, *node, *until)
            }
            (Some(online), AwaitedEvent::Votes(nodes)) => self.next_voters(page, online, nodes),
        };
        let percent = matches!(awaited, AwaitedEvent::Votes(_)).then_some(*percent);
        SealProgress { page: page.page().name().clone(), percent, next }
    }

    fn next_proposer(
        &self,
        page: &Governance,
        online: &OnlineNodes,
        node: Option<RawKey>,
        until: Option<Timestamp>,
    ) -> NextSigner {
        match node.map(|node| (node, find_node_owners(page, &[node]))) {
            Some((node, _)) if node == self.own && online.nodes.is_empty() => NextSigner::AnyOther,
            Some((node, _)) if node == self.own => NextSigner::OwnTurn,
            Some((node, Some(owners))) if online.nodes.contains(&node) => NextSigner::Turn(owners),
            Some((_, Some(owners))) => NextSigner::Offline { owners, until },
            _ => NextSigner::Unnamed { until },
        }
    }

    fn next_voters(&self, page: &Governance, online: &OnlineNodes, nodes: &[RawKey]) -> NextSigner {
        let awaited = nodes.iter().filter(|node| **node != self.own);
        let (on, off): (Vec<RawKey>, Vec<RawKey>) =
            awaited.partition(|node| online.nodes.contains(node));
        match (find_node_owners(page, &on), find_node_owners(page, &off)) {
            (Some(owners), off) if self.has_quorum_online || off.is_none() => {
                NextSigner::Online(owners)
            }
            (_, Some(owners)) => NextSigner::Offline { owners, until: None },
            _ if nodes.is_empty() => NextSigner::NextRound,
            _ => NextSigner::OwnSignature,
        }
    }
}

/// One participant for each of these nodes. None if no seat votes through any of them.
fn find_node_owners(page: &Governance, nodes: &[RawKey]) -> Option<AlternativeSigners> {
    let mut nodes: BTreeSet<RawKey> = nodes.iter().copied().collect();
    let speakers = page.speakers_owners_first().filter(|speaker| nodes.remove(&speaker.node.raw()));
    let mut first: Vec<_> = speakers.map(|speaker| speaker.participant).collect();
    let more = if first.len() > NAMED_PARTICIPANTS_MAX + 1 {
        first.split_off(NAMED_PARTICIPANTS_MAX).len()
    } else {
        0
    };
    (!first.is_empty()).then_some(AlternativeSigners { first, more })
}

#[cfg(test)]
mod tests {
    use djdns_base::time::date;

    use super::*;
    use crate::quorum::tests::{NOW, key, page};

    fn node(n: u8) -> RawKey {
        key(100 + n).public().raw()
    }

    /// The line of node 0, with numbers in place of keys.
    fn line(percent: u64, awaited: AwaitedEvent, online: Option<&[u8]>) -> String {
        let online = online.map(|on| OnlineNodes {
            nodes: on.iter().copied().map(node).collect(),
            is_settled: true,
            is_by_file: false,
        });
        let has_quorum_online = online.as_ref().is_some_and(|online| online.nodes.len() >= 6);
        let progress = RoundProgress { percent, awaited };
        let report =
            SealStatus { progress, own: node(0), online: online.as_ref(), has_quorum_online }
                .report(&page(9, &[]));
        let said = djdns_api::text::quorum::describe_pending_seal(
            &report,
            &djdns_base::util::people::DisplayNames::unnamed(),
        )
        .to_text();
        (0..9).fold(said, |said, n| said.replace(&key(n).public().to_string(), &n.to_string()))
    }

    /// S8 accepts: the name of a machine that a seal waits for.
    /// S8 refuses: any name before a peer was seen.
    #[test]
    fn a_line_names_the_next_machine() {
        let votes = |nodes: &[u8]| AwaitedEvent::Votes(nodes.iter().copied().map(node).collect());
        let turn = |n| AwaitedEvent::Proposal { node: Some(node(n)), until: Some(Timestamp(NOW)) };
        let check = |said: String, expect: &str| {
            assert_eq!(said, format!("the next seal of club {expect}"));
        };
        check(
            line(25, votes(&[3]), None),
            "has 25 % of its signatures: no other machine of the page has been seen yet",
        );
        check(
            line(25, votes(&[0, 1, 3]), Some(&[1])),
            "has 25 % of its signatures: the machine of 3 must come online next",
        );
        check(
            line(75, votes(&[1, 8]), Some(&[1, 2, 3, 4, 5, 6])),
            "has 75 % of its signatures: the machine of 1 is online, but has not signed yet",
        );
        let passes = format!("or another machine takes over after {}", date(NOW));
        check(
            line(0, turn(4), Some(&[1])),
            &format!("has not begun: the machine of 4 must come online next, {passes}"),
        );
        check(
            line(0, turn(0), Some(&[])),
            "has not begun: any other machine of the page must come online next",
        );
        let many = line(10, votes(&[2, 3, 4, 5, 6, 7, 8]), Some(&[]));
        assert!(many.ends_with(" or one of 4 more must come online next"), "{many}");
    }
}
