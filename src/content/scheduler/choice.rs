//! Chooses the blocks for a peer whose window has room.

use std::time::Duration;

use djdns_base::{key::PublicKey, time::Tick};

use super::{
    Action, Content, ContentId, Fetch, Group, Peer, RequestId, Scheduler, SentFetch, Urgency, Want,
};
use crate::{
    blocks::{BLOCKS_PER_PIECE, BlockRange},
    limits::CONTENT_RUN_MAX,
};

/// Missing pieces that are searched for one that a peer has (choice: a peer that lacks so many in a row is asked again later).
const PIECES_SCANNED_MAX: usize = 4096;
/// Unfinished pieces of a content from which on only a waiting person begins another (choice: they are kept in memory).
const BEGUN_PIECES_MAX: usize = 32;
/// How long a host waits for other hosts to say whether they have a piece (choice: a silent host must not hold it up).
const SURVEY_WAIT: Duration = Duration::from_millis(500);
/// The time of a response from which on a person would notice another response before hers (choice).
const NOTICEABLE_LATENCY: Duration = Duration::from_millis(50);
/// How long a browser takes to ask for what a page names (choice).
const NEXT_READ_TIME: Duration = Duration::from_millis(200);

/// How long the line stays free of background requests, after a response for which a person has waited.
pub(super) fn reservation_time(latency: Duration) -> Duration {
    if latency < NOTICEABLE_LATENCY { Duration::ZERO } else { NEXT_READ_TIME }
}

/// A peer, and the content for which it may get a request.
struct Candidate<'s> {
    scheduler: &'s Scheduler,
    key: PublicKey,
    peer: &'s Peer,
    content: &'s Content,
    group: &'s Group,
    urgency: Urgency,
    now: Tick,
}

impl Scheduler {
    /// Gives each peer a request in turn, the fastest first, until no peer takes another.
    pub(super) fn plan_fetches(&mut self, now: Tick, actions: &mut Vec<Action>) {
        self.skip_stored_pieces();
        let members = self
            .groups
            .values()
            .filter(|group| group.contents > 0)
            .flat_map(|group| &group.members);
        let mut keys: Vec<PublicKey> = members
            .filter(|(_, member)| member.is_source || member.is_likely)
            .map(|(key, _)| *key)
            .collect();
        keys.sort_by_key(|key| (self.peers.get(key).map(|peer| peer.line.latency), *key));
        keys.dedup();

        for key in &keys {
            self.clear_line(key, now);
        }
        actions.extend(self.cancelled.drain(..).map(Action::Cancel));

        while !keys.is_empty() {
            keys.retain(|key| {
                let chosen = self.choose_fetch(key, now);
                actions.extend(
                    chosen.and_then(|(fetch, urgency)| self.record_fetch(fetch, urgency, now)),
                );
                chosen.is_some()
            });
        }
    }

    /// Cancels the background requests that a peer has not begun to answer, if a person waits for other bytes from it.
    fn clear_line(&mut self, key: &PublicKey, now: Tick) {
        let Some(peer) = self.peers.get(key).filter(|peer| peer.line.latency >= NOTICEABLE_LATENCY)
        else {
            return;
        };
        let is_in_the_way = |sent: &SentFetch| {
            sent.fetch.peer == *key && sent.urgency >= Urgency::Shared && !sent.has_bytes
        };
        let queued: Vec<RequestId> = self
            .fetches
            .iter()
            .filter(|(_, sent)| is_in_the_way(sent))
            .map(|(id, _)| *id)
            .collect();

        if !queued.is_empty() && self.find_fetch(key, peer, Urgency::Waiting, 1, now).is_some() {
            queued.into_iter().for_each(|id| self.cancel_fetch(id, now));
        }
    }

    /// Shortens each want by the pieces at its beginning that are here, so that they are not searched again.
    fn skip_stored_pieces(&mut self) {
        self.wants.retain(|_, Want { content, blocks }| {
            let Some(content) = self.contents.get(content) else { return false };
            while content.have.has(blocks.start / BLOCKS_PER_PIECE) {
                blocks.start = (blocks.start + 1).next_multiple_of(BLOCKS_PER_PIECE);
            }
            blocks.start < blocks.end
        });
    }

    fn choose_fetch(&self, key: &PublicKey, now: Tick) -> Option<(Fetch, Urgency)> {
        let peer = self.peers.get(key).filter(|peer| now >= peer.rests_until)?;
        let blocks_max = peer.line.free_blocks(now)?;
        let is_reserved = now < peer.reserved_until
            || self
                .fetches
                .values()
                .any(|sent| sent.fetch.peer == *key && sent.urgency == Urgency::Waiting);
        let least_urgent = if is_reserved { Urgency::Requested } else { Urgency::Background };
        self.find_fetch(key, peer, least_urgent, blocks_max, now)
    }

    /// The most urgent blocks that a peer should send.
    fn find_fetch(
        &self,
        key: &PublicKey,
        peer: &Peer,
        least_urgent: Urgency,
        blocks_max: u32,
        now: Tick,
    ) -> Option<(Fetch, Urgency)> {
        let mut wants = self.wants.iter().take_while(|(id, _)| id.urgency <= least_urgent);
        wants.find_map(|(id, want)| {
            let (content, group) = self.find_content(want.content)?;
            let candidate = Candidate {
                scheduler: self,
                key: *key,
                peer,
                content,
                group,
                urgency: id.urgency,
                now,
            };
            Some((candidate.choose_blocks(want, blocks_max)?, id.urgency))
        })
    }

    fn record_fetch(&mut self, fetch: Fetch, urgency: Urgency, now: Tick) -> Option<Action> {
        if fetch.can_wait && self.count_holders(fetch.content, fetch.range.piece) == 1 {
            self.update_member(fetch.content, &fetch.peer, |member| member.is_seed = true);
        }

        let id = RequestId(self.next_serial());
        let (peer, content) =
            (self.peers.get_mut(&fetch.peer)?, self.contents.get_mut(&fetch.content)?);
        let (bytes, was_alone) = (fetch.bytes(content.size), peer.line.is_idle());
        peer.line.record_request(bytes, now);
        content.fetches.push(id);
        self.fetches.insert(
            id,
            SentFetch { fetch, bytes, urgency, sent_at: now, was_alone, has_bytes: false },
        );
        Some(Action::Fetch(id, fetch))
    }

    fn count_holders(&self, id: ContentId, piece: u32) -> usize {
        self.find_content(id).map_or(0, |(content, group)| {
            group
                .members
                .iter()
                .filter(|(key, member)| content.is_held_by(key, member, piece))
                .count()
        })
    }
}

impl Candidate<'_> {
    /// The first blocks of a want that this peer should send.
    fn choose_blocks(&self, want: &Want, blocks_max: u32) -> Option<Fetch> {
        let Candidate { content, now, .. } = *self;
        let awaits_survey =
            self.is_shared() && !content.asked.is_empty() && now < content.opened_at + SURVEY_WAIT;
        if now < content.paused_until
            || awaits_survey
            || !self.group.members.contains_key(&self.key)
        {
            return None;
        }

        let open_blocks = |piece: u32| {
            let at =
                |block: u32| block.saturating_sub(piece * BLOCKS_PER_PIECE).min(BLOCKS_PER_PIECE);
            let (first, end) = (at(want.blocks.start), at(want.blocks.end));
            self.find_open_blocks(piece) & BlockRange { piece, first, count: end - first }.mask()
        };
        let pieces =
            want.blocks.start / BLOCKS_PER_PIECE..want.blocks.end.div_ceil(BLOCKS_PER_PIECE);
        let missing = pieces.filter(|piece| !content.have.has(*piece)).take(PIECES_SCANNED_MAX);
        let (piece, open) =
            missing.map(|piece| (piece, open_blocks(piece))).find(|(_, open)| *open != 0)?;

        let first = open.trailing_zeros();
        let count = (open >> first).trailing_ones().min(blocks_max);
        let range = BlockRange { piece, first, count };
        let can_wait = self.is_shared();
        let run_max = if range.is_whole(content.size) && !can_wait {
            (blocks_max / BLOCKS_PER_PIECE).min(CONTENT_RUN_MAX)
        } else {
            1
        };
        let is_untouched = |next: &u32| {
            *next < content.have.count() && open_blocks(*next) == content.all_blocks(*next)
        };
        let pieces = 1 + (piece + 1..piece + run_max).take_while(is_untouched).count() as u32;
        Some(Fetch { peer: self.key, content: want.content, range, pieces, can_wait })
    }

    /// Whether other hosts may be fetching the same bytes.
    fn is_shared(&self) -> bool {
        self.urgency == Urgency::Shared && self.group.members.len() > 1
    }

    /// The missing blocks of a piece that this peer could send, and that no other request will bring in time.
    fn find_open_blocks(&self, piece: u32) -> u64 {
        let content = self.content;
        let may_begin = self.urgency == Urgency::Waiting
            || content.begun.len() < BEGUN_PIECES_MAX
            || content.begun.contains_key(&piece);
        if !may_begin || !self.is_best_source(piece) {
            return 0;
        }

        let sent = || content.fetches.iter().filter_map(|id| self.scheduler.fetches.get(id));
        let is_awaited = |request: &SentFetch| {
            let blocks = request.fetch.blocks_in(piece);
            // If this node's own line is slow, all responses are late. So each further peer is asked much later.
            let copies = || {
                sent().filter(|other| other.fetch.blocks_in(piece) & blocks != 0).count().min(8)
                    as u32
            };
            let target = self
                .scheduler
                .peers
                .get(&request.fetch.peer)
                .map_or(Duration::ZERO, |other| other.line.target());
            request.fetch.peer == self.key
                || self.now.since(request.sent_at)
                    < target.max(self.peer.line.latency) * 2_u32.pow(copies())
        };
        let awaited =
            sent().filter(|request| request.fetch.blocks_in(piece) != 0 && is_awaited(request));
        content.all_blocks(piece)
            & !awaited.fold(content.stored_blocks(piece), |all, request| {
                all | request.fetch.blocks_in(piece)
            })
    }

    /// Whether this peer has a piece, and no peer that is to be preferred.
    fn is_best_source(&self, piece: u32) -> bool {
        let Candidate { content, group, now, .. } = *self;
        let rank = |key: &PublicKey| {
            let member =
                group.members.get(key).filter(|member| content.is_held_by(key, member, piece))?;
            let is_benched =
                self.scheduler.peers.get(key).is_some_and(|peer| now < peer.benched_until);
            Some((is_benched, member.is_seed && self.is_shared()))
        };

        let is_deferred = self.is_shared()
            && content.deferred.get(&(self.key, piece)).is_some_and(|until| now < *until);
        rank(&self.key).is_some_and(|own| {
            !is_deferred
                && (own == (false, false)
                    || group.members.keys().filter_map(rank).all(|other| other >= own))
        })
    }
}
