//! Whether a page has the sources that this node's role needs, and which of them it keeps (N19).

use djdns_base::{
    key::PublicKey, time::Tick, util::sort::CompactSort, wire::connection_path::ConnectionPath,
};

use crate::limits::{HOST_DISTANCE_MAX, OUTBOUND_WANTED, PAGE_SOURCES_WANTED};

/// What this node is on a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LocalPageRole {
    /// The page names this node, which needs the other members.
    Member,
    /// The user follows the page.
    #[default]
    Reader,
    /// A link or a query has brought the page, or it is paused. Its hosts are found through its parent (D11).
    Guest,
}

/// A responding peer that has the page, and whose connection is more than a visit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SourcePeer {
    pub key: PublicKey,
    pub way: ConnectionPath,
    /// Whether it shows that packets leave this network.
    pub is_remote: bool,
    pub is_host: bool,
    /// Whether it lacks a seal that this node has, or the page has gone stale beside it.
    pub is_behind: bool,
    /// Whether this node chose it. An attacker can open any number of inbound connections.
    pub is_called: bool,
    pub is_recommended: bool,
    /// Whether another page keeps it already.
    pub is_kept: bool,
    /// These three are only the peer's claims.
    pub distance: Option<u8>,
    pub is_reachable: bool,
    pub is_crowded: bool,
    pub gave_news: bool,
    pub since: Tick,
    /// A random number, so that readers prefer different hosts.
    pub lot: u64,
}

/// What the sources of a page amount to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SourceSummary {
    pub role: LocalPageRole,
    pub sources: usize,
    pub remote_sources: usize,
    /// The sources that a reader has no reason to replace.
    pub good_sources: usize,
    pub has_host: bool,
    /// The number of connections between this node and the nearest other host.
    pub distance: Option<u8>,
    /// Whether no more sources are sought by introductions and relays.
    pub has_enough: bool,
}

impl SourcePeer {
    fn is_good(&self) -> bool {
        // A recommended reader outranks its replacement, which would be called only to be disconnected.
        if self.is_recommended && !self.is_host {
            return true;
        }

        let is_suitable = if self.is_host {
            !self.is_crowded && !self.is_behind
        } else {
            self.is_called && self.is_reachable
        };
        is_suitable && self.way == ConnectionPath::Udp
    }
}

impl SourceSummary {
    pub(crate) fn from_sources(role: LocalPageRole, sources: &[SourcePeer]) -> SourceSummary {
        let host = preferred_host(sources);
        let nearest = sources.iter().filter_map(|source| source.distance).min();
        let wanted = match role {
            LocalPageRole::Member => OUTBOUND_WANTED + 1,
            LocalPageRole::Reader | LocalPageRole::Guest => PAGE_SOURCES_WANTED,
        };

        SourceSummary {
            role,
            sources: sources.len(),
            remote_sources: sources.iter().filter(|source| source.is_remote).count(),
            good_sources: sources
                .iter()
                .filter(|source| source.is_good() || Some(source.key) == host)
                .count(),
            has_host: host.is_some(),
            // Readers that have only each other count each other up to this limit.
            distance: nearest
                .filter(|nearest| *nearest < HOST_DISTANCE_MAX)
                .map(|nearest| nearest + 1),
            has_enough: sources.len() >= wanted,
        }
    }

    /// Whether news of the hosts reaches this node without any further call.
    pub(crate) fn receives_updates(&self) -> bool {
        self.role != LocalPageRole::Member && self.has_enough && self.distance.is_some()
    }

    /// Whether a reader calls the nodes that its peers refer it to.
    pub(crate) fn wants_referrals(&self) -> bool {
        self.role == LocalPageRole::Reader
            && (self.good_sources < PAGE_SOURCES_WANTED || self.distance.is_none())
    }

    /// Whether an unknown node that has announced the page is worth a meeting through two routers (D8).
    pub(crate) fn wants_hole_punching(&self) -> bool {
        self.role == LocalPageRole::Member || !self.has_enough && self.distance.is_none()
    }

    /// Whether a node of the page is dialled at its web address if UDP does not reach it (N17).
    pub(crate) fn wants_web_stream(&self, is_of_club: bool) -> bool {
        let lacks_sources = self.remote_sources < PAGE_SOURCES_WANTED;
        match self.role {
            LocalPageRole::Member => is_of_club || lacks_sources || !self.has_enough,
            LocalPageRole::Reader => lacks_sources || is_of_club && self.distance.is_none(),
            LocalPageRole::Guest => false,
        }
    }
}

/// Whether this machine looks for further peers. What a connection costs depends only on its own pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PeerDemand {
    /// A page lacks sources, or there is no page yet. Any node is called, over every way.
    #[default]
    Seeking,
    /// This node is a member of a page with many peers, and no page lacks sources.
    Hosting,
    /// The pages that this node reads have enough sources, but one of them has no way to a host.
    Adrift,
    /// The pages that this node reads need nothing, and it is a member of small pages.
    InClub,
    /// This node only reads, and needs nothing.
    Settled,
}

impl PeerDemand {
    pub(crate) fn from_pages(pages: impl Iterator<Item = SourceSummary>) -> PeerDemand {
        let pages: Vec<SourceSummary> =
            pages.filter(|page| page.role != LocalPageRole::Guest).collect();
        let is_club = |page: &SourceSummary| page.role == LocalPageRole::Member && !page.has_enough;
        let has_club = pages.iter().any(is_club);

        // A small page may have no more than its host. No stranger can add to a club, whose members are called by name.
        let is_supplied = |page: &SourceSummary| page.has_enough || page.has_host || is_club(page);
        // But a club needs introducers and relays, which the sources of another page can be.
        let has_helpers =
            |page: &SourceSummary| page.has_enough && (!has_club || page.remote_sources > 0);

        if !pages.iter().all(is_supplied) || !pages.iter().any(has_helpers) {
            PeerDemand::Seeking
        } else if pages.iter().any(|page| page.role == LocalPageRole::Member && page.has_enough) {
            PeerDemand::Hosting
        } else if pages
            .iter()
            .any(|page| page.role == LocalPageRole::Reader && page.distance.is_none())
        {
            PeerDemand::Adrift
        } else if has_club {
            PeerDemand::InClub
        } else {
            PeerDemand::Settled
        }
    }

    /// Whether this node keeps only the peers that a page needs.
    pub(crate) fn keeps_only_needed_peers(self) -> bool {
        matches!(self, PeerDemand::Adrift | PeerDemand::InClub | PeerDemand::Settled)
    }
}

/// The sources that a page keeps.
pub(crate) fn choose_sources_to_keep(
    role: LocalPageRole,
    sources: &[SourcePeer],
) -> Vec<PublicKey> {
    let wanted = match role {
        LocalPageRole::Member => {
            let is_small = sources.len() <= OUTBOUND_WANTED;
            let kept =
                sources.iter().filter(|source| is_small || source.is_host || source.is_called);
            return kept.map(|source| source.key).collect();
        }
        LocalPageRole::Reader => PAGE_SOURCES_WANTED,
        LocalPageRole::Guest if sources.iter().any(|source| source.is_host) => 1,
        LocalPageRole::Guest => {
            sources.iter().filter(|source| source.is_recommended).count().max(1)
        }
    };

    let host = preferred_host(sources);
    let mut ranked = sources.to_vec();
    ranked.sort_compact_by_cached_key(|source| {
        // What this node knows comes before what a peer claims.
        let is_vouched = source.is_recommended && !source.is_host;
        let trust = (
            Some(source.key) != host,
            !is_vouched,
            !source.is_good(),
            !source.is_kept,
            !(source.is_called || source.is_host),
        );
        let cost = (source.way != ConnectionPath::Udp, source.is_crowded, source.is_host);
        (trust, cost, !source.gave_news, source.since)
    });

    // One source has to be nearer to a host, or a few readers could be each other's only sources.
    let nearest = ranked
        .iter()
        .filter(|source| source.distance.is_some())
        .min_by_key(|source| source.distance);
    let mut kept: Vec<PublicKey> = ranked.iter().take(wanted).map(|source| source.key).collect();
    kept.extend(nearest.map(|source| source.key).filter(|key| !kept.contains(key)));
    kept
}

fn preferred_host(sources: &[SourcePeer]) -> Option<PublicKey> {
    let hosts = sources.iter().filter(|source| source.is_host);
    let best = hosts.min_by_key(|host| {
        (host.is_behind, !host.is_kept, host.way != ConnectionPath::Udp, host.is_crowded, host.lot)
    });
    best.map(|host| host.key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_club_seeks_no_peers_beside_a_served_page() {
        let club =
            SourceSummary { role: LocalPageRole::Member, sources: 2, ..SourceSummary::default() };
        let popular = SourceSummary {
            has_enough: true,
            remote_sources: 4,
            distance: Some(1),
            ..SourceSummary::default()
        };
        let local = SourceSummary { remote_sources: 0, ..popular };
        let large_club = SourceSummary { role: LocalPageRole::Member, ..popular };

        for (pages, demand) in [
            (vec![popular], PeerDemand::Settled),
            (vec![club], PeerDemand::Seeking),
            (vec![popular, club], PeerDemand::InClub),
            (vec![local, club], PeerDemand::Seeking),
            (vec![popular, club, SourceSummary::default()], PeerDemand::Seeking),
            (vec![popular, club, large_club], PeerDemand::Hosting),
        ] {
            assert_eq!(PeerDemand::from_pages(pages.iter().copied()), demand, "{pages:?}");
        }
    }
}
