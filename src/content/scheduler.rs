//! Decides which bytes of songs and sites are requested from which peer, and when (C3).
//!
//! Readers say which bytes they want, and how urgently. Each peer has a window ([`line`]), which is filled with the most urgent blocks
//! that it has ([`choice`]). [`survey`] asks peers what they have. The driver reports events with the time, and calls
//! [`Scheduler::poll`] after each event and a few times a second.
//!
//! A *group* is the contents that the same peers tend to have: one song, or the parts of one version of a site. A peer that had one
//! part gets requests for the others without a question, which saves a round trip for each.

mod choice;
mod line;
mod survey;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Range,
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Tick};

use self::line::Line;
use crate::{
    blocks::BlockRange,
    limits::{CONTENT_BLOCK_BYTES, CONTENT_REST},
    pieces::Pieces,
    tree::length,
};

/// Pause after a request has failed, or has been sent elsewhere (choice).
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// How long a peer that was late or silent gets only requests that no other peer can take (choice).
const BENCH_TIME: Duration = Duration::from_secs(10);
/// False pieces after which a peer gets no request for a group (choice: a damaged disk may still have the other pieces).
const FALSE_PIECES_MAX: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentId(u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(u64);

/// Why bytes are wanted, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// A person waits for them now.
    Waiting,
    /// A reader will want them next.
    Ahead,
    /// A command waits for the whole content.
    Requested,
    /// All hosts fetch them now, and should get them from each other.
    Shared,
    /// The node keeps a copy.
    Background,
}

/// Wants are served in the order of their ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WantId {
    urgency: Urgency,
    /// Of the files that people wait for, the smallest goes first: a style sheet before photos.
    blocks: u32,
    serial: u64,
}

/// What the driver has to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Asks a peer which pieces it has. [`Scheduler::end_survey`] follows.
    Survey { id: RequestId, peer: PublicKey, content: ContentId },
    /// [`Scheduler::end_fetch`] follows.
    Fetch(RequestId, Fetch),
    /// Stops a request, whose end is not reported.
    Cancel(RequestId),
}

/// A request for bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetch {
    pub peer: PublicKey,
    pub content: ContentId,
    pub range: BlockRange,
    /// More than 1 if the range is a whole piece, and the following pieces are requested too.
    pub pieces: u32,
    /// Whether the peer may answer [`Outcome::Elsewhere`].
    pub can_wait: bool,
}

/// How a [`Fetch`] has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The bytes of so many of its pieces are verified and kept.
    Stored(u32),
    /// The same, and the bytes of the next piece are false.
    False(u32),
    Absent,
    /// The peer may be asked again after this time.
    Later(Duration),
    /// The peer is sending the piece to another host.
    Elsewhere,
    /// No response, or none that can be read.
    Failed,
    /// The bytes could not be stored.
    Dropped,
}

/// What tells a reader whether to go on waiting for a content.
#[derive(Clone, Copy, Debug, Default)]
pub struct Prospects {
    /// Whether a connected peer has some of it, or probably has.
    pub has_source: bool,
    /// When bytes last came from a peer that has something of its group. They may belong to more urgent requests.
    pub advanced_at: Tick,
    /// When such a peer last left.
    pub source_left_at: Tick,
    /// The connected peers that may be asked.
    pub peers: usize,
}

/// All downloads of a node.
#[derive(Debug, Default)]
pub struct Scheduler {
    groups: BTreeMap<Id, Group>,
    contents: BTreeMap<ContentId, Content>,
    wants: BTreeMap<WantId, Want>,
    peers: BTreeMap<PublicKey, Peer>,
    fetches: BTreeMap<RequestId, SentFetch>,
    surveys: BTreeMap<RequestId, (PublicKey, ContentId)>,
    cancelled: Vec<RequestId>,
    serial: u64,
}

#[derive(Debug, Default)]
struct Group {
    /// The peers that may be asked.
    members: BTreeMap<PublicKey, Member>,
    contents: usize,
    surveyed_at: Option<Tick>,
    advanced_at: Tick,
    source_left_at: Tick,
}

/// What is known of a peer in one group.
#[derive(Debug, Default)]
struct Member {
    /// Whether it has had anything.
    is_source: bool,
    /// Whether it had the last content that it was asked about.
    is_likely: bool,
    /// Whether it alone had a piece that all hosts want. That is usually the author.
    is_seed: bool,
    false_pieces: u32,
}

#[derive(Debug)]
struct Content {
    group: Id,
    size: u64,
    opened_at: Tick,
    have: Pieces,
    /// The blocks that are here, of the pieces that are not whole.
    begun: BTreeMap<u32, u64>,
    /// What each peer has said that it has, and when.
    holdings: BTreeMap<PublicKey, (Pieces, Tick)>,
    /// The peers that are being asked what they have.
    asked: BTreeSet<PublicKey>,
    /// Whether it finds out which peers have its group.
    surveys_group: bool,
    is_shared: bool,
    /// The pieces that a peer has sent falsely.
    spoiled: BTreeSet<(PublicKey, u32)>,
    /// The pieces that a peer is sending elsewhere, and when it is asked again.
    deferred: BTreeMap<(PublicKey, u32), Tick>,
    fetches: Vec<RequestId>,
    paused_until: Tick,
}

#[derive(Debug)]
struct Want {
    content: ContentId,
    /// Counted from the beginning of the content.
    blocks: Range<u32>,
}

#[derive(Debug, Default)]
struct Peer {
    line: Line,
    rests_until: Tick,
    benched_until: Tick,
    /// Until then its line stays free for what a person will ask for next.
    reserved_until: Tick,
    surveys: survey::SurveyBudget,
}

#[derive(Debug)]
struct SentFetch {
    fetch: Fetch,
    bytes: usize,
    urgency: Urgency,
    sent_at: Tick,
    was_alone: bool,
    has_bytes: bool,
}

impl Scheduler {
    /// Begins to fetch a content of which these pieces are here. Also returns whether the group is new, and needs its peers.
    pub fn open(&mut self, group: Id, size: u64, have: Pieces, now: Tick) -> (ContentId, bool) {
        let is_new = !self.groups.contains_key(&group);
        self.groups.entry(group).or_default().contents += 1;

        let id = ContentId(self.next_serial());
        let content = Content {
            group,
            size,
            opened_at: now,
            have,
            begun: BTreeMap::new(),
            holdings: BTreeMap::new(),
            asked: BTreeSet::new(),
            surveys_group: false,
            is_shared: false,
            spoiled: BTreeSet::new(),
            deferred: BTreeMap::new(),
            fetches: Vec::new(),
            paused_until: now,
        };
        self.contents.insert(id, content);
        (id, is_new)
    }

    /// Ends the fetch of a content, with its wants and requests.
    pub fn close(&mut self, id: ContentId, now: Tick) {
        let Some(content) = self.contents.remove(&id) else { return };
        self.groups.entry(content.group).and_modify(|group| group.contents -= 1);
        self.wants.retain(|_, want| want.content != id);
        for request in content.fetches {
            self.cancel_fetch(request, now);
        }
    }

    pub fn has_contents(&self, group: &Id) -> bool {
        self.groups.get(group).is_some_and(|group| group.contents > 0)
    }

    /// Forgets a group that has no contents, and the peers that only it has used.
    pub fn remove_group(&mut self, group: &Id) {
        self.groups.remove(group);
        self.forget_unused_peers();
    }

    /// Sets the connected peers that may be asked for the contents of a group.
    pub fn set_peers(&mut self, id: &Id, peers: &BTreeSet<PublicKey>, now: Tick) {
        let Some(group) = self.groups.get_mut(id) else { return };
        if group.members.keys().eq(peers) {
            return;
        }

        for (key, member) in group.members.extract_if(.., |key, _| !peers.contains(key)) {
            if member.is_source {
                group.source_left_at = now;
            }
            for content in self.contents.values_mut().filter(|content| content.group == *id) {
                content.holdings.remove(&key);
            }
        }
        // Asking the only peer what it has would take as long as asking for the bytes.
        let is_alone = peers.len() == 1;
        for key in peers {
            group.members.entry(*key).or_insert_with(|| {
                // The peer that sent a song's tree has answered before the group had members.
                let is_source = self.contents.values().any(|content| {
                    content.group == *id
                        && content.holdings.get(key).is_some_and(|(pieces, _)| pieces.held() > 0)
                });
                Member { is_source, is_likely: is_alone || is_source, ..Member::default() }
            });
            self.peers.entry(*key).or_default();
        }
        self.forget_unused_peers();
    }

    pub fn add_want(&mut self, content: ContentId, bytes: Range<u64>, urgency: Urgency) -> WantId {
        let block_bytes = CONTENT_BLOCK_BYTES as u64;
        let blocks = (bytes.start / block_bytes) as u32..bytes.end.div_ceil(block_bytes) as u32;
        let rank = if urgency == Urgency::Waiting { blocks.len() as u32 } else { 0 };
        let id = WantId { urgency, blocks: rank, serial: self.next_serial() };

        if let Some(wanted) = self.contents.get_mut(&content) {
            wanted.is_shared |= urgency == Urgency::Shared;
            self.wants.insert(id, Want { content, blocks });
        }
        id
    }

    /// Ends a want. Its requests go on, because their bytes are on the way.
    pub fn remove_want(&mut self, id: WantId) {
        self.wants.remove(&id);
    }

    /// What to do now, in this order.
    pub fn poll(&mut self, now: Tick) -> Vec<Action> {
        let mut actions: Vec<Action> =
            mem::take(&mut self.cancelled).into_iter().map(Action::Cancel).collect();
        self.plan_surveys(now, &mut actions);
        self.plan_fetches(now, &mut actions);
        actions
    }

    pub fn prospects(&self, id: ContentId) -> Prospects {
        let Some((content, group)) = self.find_content(id) else { return Prospects::default() };
        Prospects {
            has_source: content.has_source(group),
            advanced_at: group.advanced_at,
            source_left_at: group.source_left_at,
            peers: group.members.len(),
        }
    }

    /// Notes which pieces a peer has.
    pub fn record_holding(
        &mut self,
        id: ContentId,
        peer: PublicKey,
        pieces: Option<Pieces>,
        now: Tick,
    ) {
        let Some(content) = self.contents.get_mut(&id) else { return };
        let count = content.have.count();
        let pieces =
            pieces.filter(|pieces| pieces.count() == count).unwrap_or_else(|| Pieces::none(count));

        if let Some(member) =
            self.groups.get_mut(&content.group).and_then(|group| group.members.get_mut(&peer))
        {
            member.is_likely = pieces.held() > 0;
            member.is_source |= member.is_likely;
        }
        content.holdings.insert(peer, (pieces, now));
    }

    /// Notes that some bytes of a response have arrived.
    pub fn record_bytes(&mut self, id: RequestId, now: Tick) {
        let Some(sent) = self.fetches.get_mut(&id) else { return };
        let key = sent.fetch.peer;
        if !mem::replace(&mut sent.has_bytes, true)
            && let Some(peer) = self.peers.get_mut(&key)
        {
            peer.line.record_first_byte(now.since(sent.sent_at), sent.was_alone);
        }

        let own = self.contents.get(&sent.fetch.content).map(|content| content.group);
        for (id, group) in &mut self.groups {
            if own == Some(*id) || group.members.get(&key).is_some_and(|member| member.is_source) {
                group.advanced_at = now;
            }
        }
    }

    pub fn end_fetch(&mut self, id: RequestId, outcome: Outcome, now: Tick) {
        if matches!(outcome, Outcome::Stored(_) | Outcome::Elsewhere) {
            self.record_bytes(id, now);
        }
        let Some(sent) = self.remove_fetch(id, now) else { return };
        let Fetch { peer: key, content: content_id, range, .. } = sent.fetch;
        let (Some(peer), Some(content)) =
            (self.peers.get_mut(&key), self.contents.get_mut(&content_id))
        else {
            return;
        };

        match outcome {
            Outcome::Stored(pieces) => {
                peer.line.record_response(sent.bytes, now.since(sent.sent_at), now);
                if sent.urgency == Urgency::Waiting {
                    peer.reserved_until = now + choice::reservation_time(peer.line.latency);
                }
                self.record_stored(&sent.fetch, pieces, now);
            }
            Outcome::False(pieces) => {
                content.spoiled.insert((key, range.piece + pieces));
                self.update_member(content_id, &key, |member| member.false_pieces += 1);
                self.record_stored(&sent.fetch, pieces, now);
            }
            Outcome::Absent => self.record_holding(content_id, key, None, now),
            Outcome::Later(wait) => {
                peer.rests_until = now + wait.min(CONTENT_REST);
                peer.line.halve_window();
            }
            Outcome::Elsewhere => {
                content.deferred.insert((key, range.piece), now + RETRY_DELAY);
            }
            Outcome::Failed => {
                (peer.rests_until, peer.benched_until) = (now + RETRY_DELAY, now + BENCH_TIME);
            }
            Outcome::Dropped => content.paused_until = now + CONTENT_REST,
        }
    }

    /// Marks blocks as here, and cancels the requests that they have overtaken.
    fn record_stored(&mut self, fetch: &Fetch, pieces: u32, now: Tick) {
        if pieces > 0 {
            self.update_member(fetch.content, &fetch.peer, |member| {
                (member.is_source, member.is_likely) = (true, true);
            });
        }
        let Some(content) = self.contents.get_mut(&fetch.content) else { return };
        for piece in fetch.range.piece..fetch.range.piece + pieces {
            let blocks = content.stored_blocks(piece) | fetch.blocks_in(piece);
            if content.all_blocks(piece) & !blocks == 0 {
                content.begun.remove(&piece);
                content.have.insert(piece);
            } else {
                content.begun.insert(piece, blocks);
            }
        }

        let is_overtaken = |other: &Fetch| {
            let mut pieces = other.range.piece..other.range.piece + other.pieces;
            pieces.all(|piece| {
                other.blocks_in(piece) & content.all_blocks(piece) & !content.stored_blocks(piece)
                    == 0
            })
        };
        let sent = content.fetches.iter().filter_map(|id| Some((*id, self.fetches.get(id)?)));
        let overtaken: Vec<(RequestId, PublicKey, Tick)> = sent
            .filter(|(_, sent)| is_overtaken(&sent.fetch))
            .map(|(id, sent)| (id, sent.fetch.peer, sent.sent_at))
            .collect();
        for (id, key, sent_at) in overtaken {
            if let Some(peer) =
                self.peers.get_mut(&key).filter(|peer| now.since(sent_at) > peer.line.target())
            {
                peer.benched_until = now + BENCH_TIME;
                peer.line.halve_window();
            }
            self.cancel_fetch(id, now);
        }
    }

    fn cancel_fetch(&mut self, id: RequestId, now: Tick) {
        self.remove_fetch(id, now);
        self.cancelled.push(id);
    }

    fn remove_fetch(&mut self, id: RequestId, now: Tick) -> Option<SentFetch> {
        let sent = self.fetches.remove(&id)?;
        self.peers.entry(sent.fetch.peer).and_modify(|peer| peer.line.record_end(sent.bytes, now));
        self.contents
            .entry(sent.fetch.content)
            .and_modify(|content| content.fetches.retain(|other| *other != id));
        Some(sent)
    }

    fn update_member(
        &mut self,
        content: ContentId,
        peer: &PublicKey,
        update: impl FnOnce(&mut Member),
    ) {
        let group =
            self.contents.get(&content).and_then(|content| self.groups.get_mut(&content.group));
        if let Some(member) = group.and_then(|group| group.members.get_mut(peer)) {
            update(member);
        }
    }

    /// A peer that connects again may be another program, on another line.
    fn forget_unused_peers(&mut self) {
        self.peers.retain(|key, peer| {
            !peer.line.is_idle()
                || self.groups.values().any(|group| group.members.contains_key(key))
        });
    }

    fn find_content(&self, id: ContentId) -> Option<(&Content, &Group)> {
        let content = self.contents.get(&id)?;
        Some((content, self.groups.get(&content.group)?))
    }

    fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }
}

impl Fetch {
    /// The blocks that it asks for in a piece.
    fn blocks_in(&self, piece: u32) -> u64 {
        let is_inside = (self.range.piece..self.range.piece + self.pieces).contains(&piece);
        if is_inside { self.range.mask() } else { 0 }
    }

    /// Its bytes, in a content of this size.
    pub fn bytes(&self, size: u64) -> usize {
        let following =
            (self.range.piece + 1..self.range.piece + self.pieces).map(|piece| length(size, piece));
        self.range.bytes(size).len() + following.sum::<usize>()
    }
}

impl Content {
    fn all_blocks(&self, piece: u32) -> u64 {
        BlockRange::whole(self.size, piece).mask()
    }

    fn stored_blocks(&self, piece: u32) -> u64 {
        if self.have.has(piece) { u64::MAX } else { self.begun.get(&piece).copied().unwrap_or(0) }
    }

    /// Whether a peer has a piece, or probably has.
    fn is_held_by(&self, key: &PublicKey, member: &Member, piece: u32) -> bool {
        let has_piece = match self.holdings.get(key) {
            Some((pieces, _)) => pieces.has(piece),
            None => member.is_likely && self.have.count() == 1,
        };
        has_piece
            && member.false_pieces < FALSE_PIECES_MAX
            && !self.spoiled.contains(&(*key, piece))
    }

    fn has_source(&self, group: &Group) -> bool {
        group.members.iter().any(|(key, member)| match self.holdings.get(key) {
            Some((pieces, _)) if pieces.count() > 1 => pieces.held() > 0,
            _ => self.is_held_by(key, member, 0),
        })
    }
}
