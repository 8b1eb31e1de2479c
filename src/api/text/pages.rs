//! Short remarks about pages: why each is stored, how fresh it is, and how it compares with peers.

use djdns_base::util::plural::{format_count, format_progress_percent, singular_or_plural};

use crate::report::{
    PageSummary, StorageReason,
    peers::{Alongside, PostponedSeal},
};

impl PostponedSeal {
    /// Describes the seal as a clause.
    pub fn words(&self) -> String {
        let who = if self.here { "other nodes accept" } else { "this node accepts" };
        format!(
            "the seal at height {} is dated {}, in the future: {who} it only then",
            self.height, self.time
        )
    }
}

/// Compares a page with the copies of connected peers.
pub fn beside(page: &PageSummary, beside: &Alongside) -> String {
    if let Some(seal) = &beside.postponed {
        let behind = if seal.here { "" } else { "behind: " };
        return format!("{behind}{}", seal.words());
    }
    let nodes = describe_peer_responses(beside);
    match (beside.fetched_thousandths, beside.best_height) {
        (Some(thousandths), _) => {
            format!("being fetched, {}", format_progress_percent(thousandths))
        }
        _ if beside.peers == 0 => "no connected peer follows this page".to_owned(),
        _ if beside.peers == 1 && beside.silent == 1 => {
            "the only peer that follows this page does not respond".to_owned()
        }
        _ if beside.peers == beside.silent => {
            format!(
                "none of the {} that follow this page responds",
                format_count(beside.peers, "peer")
            )
        }
        _ if beside.peers == beside.silent + beside.elsewhere => nodes,
        _ if beside.in_step => format!("in sync with {nodes}"),
        (None, Some(best)) if best > page.height => {
            format!("behind: a peer has a newer seal, at height {best}")
        }
        _ if beside.lacking > 0 => format!("{} missing", format_count(beside.lacking, "statement")),
        _ => format!("not in sync yet with {nodes}"),
    }
}

/// The number of peers that respond, that are silent, and that have another history.
fn describe_peer_responses(beside: &Alongside) -> String {
    let left_out = beside.silent.saturating_add(beside.elsewhere);
    let nodes = match (beside.peers.saturating_sub(left_out), describe_diverged_peers(beside)) {
        (0, Some(others)) => others,
        (nodes, Some(others)) => format!("{}; {others}", format_count(nodes, "peer")),
        (nodes, None) => format_count(nodes, "peer"),
    };
    match beside.silent {
        0 => nodes,
        silent => format!(
            "{nodes}; {silent} more {} not respond",
            singular_or_plural(silent, "does", "do")
        ),
    }
}

/// The number of peers with another history of the page, if there are any.
fn describe_diverged_peers(beside: &Alongside) -> Option<String> {
    let peers = beside.elsewhere;
    (peers > 0).then(|| {
        format!(
            "{} {} another history",
            format_count(peers, "peer"),
            singular_or_plural(peers, "has", "have")
        )
    })
}

/// Why a page is stored, and how long it stays.
pub fn kept(kept: StorageReason) -> String {
    let words = match kept {
        StorageReason::Demonstration => "it is built into djdns",
        StorageReason::Trusted => "it is trusted here",
        StorageReason::Hosted => {
            "participants named this node, which only seals it. `djdns page follow PAGE --announce` hosts it"
        }
        StorageReason::Used => "a user of this machine is a participant",
        StorageReason::Wished => "a user of this machine ran `djdns page follow` for it",
        StorageReason::Brought => "it was created or imported here",
        StorageReason::Way => {
            "it links to another stored page, is a small subpage of a hosted page, or is in a followed tree"
        }
        StorageReason::Asked => {
            "it was fetched for a DNS query, and is removed only to free space. `djdns page follow PAGE --whole` keeps it"
        }
    };
    words.to_owned()
}

/// All remarks about a page in a list, or an empty string. A page that is too large has its own remark.
pub fn format_page_remarks(page: &PageSummary) -> String {
    if let Some(damage) = &page.damaged {
        return format!("damaged {damage}");
    }
    let unused = if page.name.is_root() { "not trusted" } else { "not linked" };
    let linked = (!page.linked).then_some(unused);
    let demonstration = page.demonstration.then_some("demonstration");
    let stale = (page.stale && page.forked.is_none()).then_some("stale");
    let awaited = page.awaited.map(|seal| seal.to_string());
    let forked = page.forked.map(|height| format!("forked at height {height}"));
    let words = linked.into_iter().chain(demonstration).chain(stale).map(str::to_owned);
    let asked = match page.kept {
        Some(StorageReason::Asked) => Some("fetched on demand"),
        Some(StorageReason::Hosted) => Some("fetched on demand, only sealed here"),
        _ => None,
    };
    let words = words.chain(awaited).chain(asked.map(str::to_owned));
    let is_notable = |beside: &&Alongside| !beside.in_step || beside.elsewhere > 0;
    let behind = page.alongside.as_ref().filter(|beside| beside.peers > 0).filter(is_notable);
    let behind = behind.map(|others| beside(page, others));
    forked.into_iter().chain(words).chain(behind).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_answering_peers_count() {
        let check = |peers, silent, in_step, best_height, expect: &str| {
            let others = Alongside { peers, silent, in_step, best_height, ..Alongside::default() };
            let page = PageSummary { height: 7, alongside: Some(others.clone()), ..page() };
            assert_eq!(beside(&page, &others), expect);
            let remark = if peers == 0 || in_step { "" } else { expect };
            assert_eq!(format_page_remarks(&page), remark);
        };
        check(0, 0, false, None, "no connected peer follows this page");
        check(2, 0, true, Some(7), "in sync with 2 peers");
        check(2, 1, true, Some(7), "in sync with 1 peer; 1 more does not respond");
        check(5, 2, true, Some(7), "in sync with 3 peers; 2 more do not respond");
        check(2, 0, false, Some(8), "behind: a peer has a newer seal, at height 8");
        check(2, 1, false, Some(7), "not in sync yet with 1 peer; 1 more does not respond");
        check(1, 1, false, None, "the only peer that follows this page does not respond");
        check(2, 2, false, None, "none of the 2 peers that follow this page responds");
        let check = |peers, silent, elsewhere, in_step, says: &str| {
            let best_height = Some(7);
            let others = Alongside {
                peers,
                silent,
                elsewhere,
                in_step,
                best_height,
                ..Alongside::default()
            };
            let page = PageSummary { height: 7, alongside: Some(others.clone()), ..page() };
            assert_eq!(
                (beside(&page, &others).as_str(), format_page_remarks(&page).as_str()),
                (says, says)
            );
        };
        let one = "1 peer has another history";
        check(1, 0, 1, false, one);
        check(3, 0, 1, true, &format!("in sync with 2 peers; {one}"));
        let two = "2 peers have another history; 1 more does not respond";
        check(3, 1, 2, false, two);
    }

    fn page() -> PageSummary {
        PageSummary::example("ct.")
    }
}
