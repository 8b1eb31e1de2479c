//! Describes in one line the progress of a page's next seal, and whose machine must come online next (S8).

use std::collections::BTreeSet;

use crate::{
    governance::{
        Governance,
        rounds::{
            progress::{Awaited, Progress},
            waiting::Online,
        },
    },
    key::RawKey,
    time::date,
};

/// Participants that are listed by name (choice: one line).
const NAMED_MAX: usize = 3;

/// A node's view of the next seal.
pub struct SealStatus<'a> {
    pub progress: Progress,
    pub own: RawKey,
    /// None if no peer of the page was connected since the start.
    pub online: Option<&'a Online>,
    /// Whether the nodes that are online hold a quorum.
    pub has_quorum_online: bool,
}

impl SealStatus<'_> {
    /// The line. Participants appear as their keys.
    pub fn line(&self, page: &Governance) -> String {
        let state = match self.progress.awaited {
            Awaited::Proposal { .. } => "has not begun".to_owned(),
            Awaited::Votes(_) => format!("has {} % of its signatures", self.progress.percent),
        };
        let next = match (self.online, &self.progress.awaited) {
            (None, _) => "no other machine of the page has been seen yet".to_owned(),
            (Some(online), Awaited::Proposal { node, until }) => {
                self.proposer(page, online, *node, *until)
            }
            (Some(online), Awaited::Votes(nodes)) => self.voters(page, online, nodes),
        };
        format!("the next seal of {} {state}: {next}", page.page().name())
    }

    fn proposer(
        &self,
        page: &Governance,
        online: &Online,
        node: Option<RawKey>,
        until: Option<u64>,
    ) -> String {
        let passes =
            until.map(|until| format!(", or another machine takes over after {}", date(until)));
        let passes = passes.unwrap_or_default();
        match node.map(|node| (node, owners(page, &[node]))) {
            Some((node, _)) if node == self.own && online.nodes.is_empty() => {
                "any other machine of the page must come online next".to_owned()
            }
            Some((node, _)) if node == self.own => "it is this machine's turn".to_owned(),
            Some((node, Some(who))) if online.nodes.contains(&node) => {
                format!("it is the turn of {who}")
            }
            Some((_, Some(who))) => format!("the machine of {who} must come online next{passes}"),
            _ => format!("a participant who has named no machine has to run `djdns host`{passes}"),
        }
    }

    fn voters(&self, page: &Governance, online: &Online, nodes: &[RawKey]) -> String {
        let awaited = nodes.iter().filter(|node| **node != self.own);
        let (on, off): (Vec<RawKey>, Vec<RawKey>) =
            awaited.partition(|node| online.nodes.contains(node));
        match (owners(page, &on), owners(page, &off)) {
            (Some(who), off) if self.has_quorum_online || off.is_none() => {
                format!("the machine of {who} is online, but has not signed yet")
            }
            (_, Some(who)) => format!("the machine of {who} must come online next"),
            _ if nodes.is_empty() => {
                "the machines disagree about the seal, and will vote on it again".to_owned()
            }
            _ => "this machine has not signed yet".to_owned(),
        }
    }
}

/// One participant for each of these nodes, as alternatives. None if no seat votes through any of them.
fn owners(page: &Governance, nodes: &[RawKey]) -> Option<String> {
    let mut nodes: BTreeSet<RawKey> = nodes.iter().copied().collect();
    let first = page.speakers().filter(|speaker| nodes.remove(&speaker.node.raw()));
    let mut owners: Vec<String> = first.map(|speaker| speaker.participant.to_string()).collect();
    if owners.len() > NAMED_MAX + 1 {
        let more = owners.split_off(NAMED_MAX).len();
        owners.push(format!("one of {more} more"));
    }
    let last = owners.pop()?;
    Some(if owners.is_empty() { last } else { format!("{} or {last}", owners.join(", ")) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::daemon::api::quorum::tests::{NOW, key, page};

    fn node(n: u8) -> RawKey {
        key(100 + n).public().raw()
    }

    /// The line of node 0, with numbers in place of keys.
    fn line(percent: u64, awaited: Awaited, online: Option<&[u8]>) -> String {
        let online = online
            .map(|on| Online { nodes: on.iter().copied().map(node).collect(), is_settled: true });
        let has_quorum_online = online.as_ref().is_some_and(|online| online.nodes.len() >= 6);
        let progress = Progress { percent, awaited };
        let said =
            SealStatus { progress, own: node(0), online: online.as_ref(), has_quorum_online }
                .line(&page(9, &[]));
        (0..9).fold(said, |said, n| said.replace(&key(n).public().to_string(), &n.to_string()))
    }

    /// S8 accepts: the name of a machine that a seal waits for.
    /// S8 refuses: any name before a peer was seen.
    #[test]
    fn a_line_names_the_next_machine() {
        let votes = |nodes: &[u8]| Awaited::Votes(nodes.iter().copied().map(node).collect());
        let turn = |n| Awaited::Proposal { node: Some(node(n)), until: Some(NOW) };
        let check = |said: String, expect: &str| {
            assert_eq!(said, format!("the next seal of club. {expect}"));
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
