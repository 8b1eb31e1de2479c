//! Takes the notices of peers, and tells peers which pages this node follows (N4).

use std::{collections::BTreeMap, mem::replace};

use djdns_base::key::PublicKey;

use super::SyncEngine;
use crate::{
    Pace, Replica,
    context::PageContext,
    limits::{FOLLOW_ROWS_MAX, PAGES_TOLD_MAX},
    masking::Direction,
    message::{Follow, News, Notice, Standing},
};

impl SyncEngine {
    /// Sends a peer the standings of this node on its pages.
    pub(super) fn send_standings(&mut self, key: &PublicKey) {
        for live in [true, false] {
            let pages = self.pages.values().map(|page| &page.context);
            let pages = pages.filter(|page| (page.policy.pace == Pace::Live) == live);
            let pages = pages.filter(|page| !self.handed.withheld_pages().contains(&page.id));
            let rows: Vec<Standing> =
                pages.filter_map(PageContext::local_standing).take(PAGES_TOLD_MAX).collect();
            for standings in rows.chunks(FOLLOW_ROWS_MAX) {
                let follow = Follow { live, standings: standings.to_vec() };
                self.manager.send_notice(key, &Notice::Follow(follow));
            }
        }
    }

    pub(super) fn receive_notice(&mut self, peer: &PublicKey, bytes: &[u8], replica: &dyn Replica) {
        if !self.manager.accept_notice_within_rate(peer, bytes.len()) {
            return;
        }

        match Notice::decode(bytes) {
            Ok(Notice::Hello(hello)) => self.on_greeting(peer, &hello, replica),
            Ok(Notice::Follow(follow)) => self.on_follow(peer, &follow),
            Ok(Notice::MaskedFollow(masked)) => {
                let direction = Direction { sender: *peer, receiver: self.manager.me };
                let standings =
                    self.manager.audience.unmask_standings(direction, &masked.standings);
                self.on_follow(peer, &Follow { live: masked.live, standings });
            }
            Ok(Notice::Leave(pages)) => {
                self.schedule_peer_review();
                for id in pages {
                    if let Some(page) = self.pages.get_mut(&id) {
                        page.on_peer_left(peer);
                        self.dirty.insert(id);
                    }
                }
            }
            Ok(Notice::News(news)) => self.on_news(peer, &news, replica),
            Err(why) => self.manager.ban_for_false_data(peer, format!("invalid notice: {why}")),
        }
    }

    fn on_follow(&mut self, peer: &PublicKey, follow: &Follow) {
        self.host_searches.has_news = true;
        // A peer that begins to follow a page may have ignored this node's earlier standing, so it gets it again.
        let mut answers: BTreeMap<bool, Vec<Standing>> = BTreeMap::new();
        for standing in &follow.standings {
            self.manager.audience.record_shown_page(peer, standing.page);
            self.handed.link_hosts().on_claim(
                peer,
                standing.page,
                standing.height,
                self.manager.now,
            );

            let Some(page) = self.pages.get_mut(&standing.page) else { continue };
            page.on_standing(peer, *standing, follow.live, &mut self.manager);
            self.dirty.insert(standing.page);

            let page = &mut page.context;
            let state = page.peers.get_mut(peer);
            let is_new = state.is_some_and(|state| !replace(&mut state.follows, true));
            if let Some(ours) = page.local_standing().filter(|_| is_new) {
                answers.entry(page.policy.pace == Pace::Live).or_default().push(ours);
            }
            if is_new {
                self.schedule_peer_review();
            }
        }

        for (live, standings) in answers {
            self.manager.send_notice(peer, &Notice::Follow(Follow { live, standings }));
        }
    }

    fn on_news(&mut self, peer: &PublicKey, news: &News, replica: &dyn Replica) {
        let Some(page) = self.pages.get_mut(&news.standing.page) else { return };
        page.on_news(peer, news, &mut self.manager, replica);
        self.dirty.insert(news.standing.page);
    }
}
