//! Decides when a peer is asked which pieces of a content it has.

use std::time::Duration;

use djdns_base::time::Tick;

use super::{Action, Content, Group, RequestId, Scheduler};
use crate::pieces::Pieces;

/// The interval of questions while a content arrives, and while it waits for a source (choice).
const SLOW_INTERVAL: Duration = Duration::from_secs(5);
const QUICK_INTERVAL: Duration = Duration::from_secs(1);
/// Peers that are asked about a content at a time, and peers that are enough if one of them has it (choice: a few may be silent).
const PEERS_MAX: usize = 16;
/// Unanswered questions to one peer (choice: a connection has 64 streams).
const OPEN_SURVEYS_MAX: usize = 8;
/// Repeated questions to one peer in a second (choice: a twelfth of the requests that it takes).
const REPEATS_MAX: u32 = 16;

/// The questions to one peer.
#[derive(Debug, Default)]
pub(super) struct SurveyBudget {
    open: usize,
    repeats: u32,
    counted_since: Tick,
}

impl SurveyBudget {
    fn take(&mut self, is_repeat: bool, now: Tick) -> bool {
        if now.since(self.counted_since) >= Duration::from_secs(1) {
            (self.repeats, self.counted_since) = (0, now);
        }
        if self.open >= OPEN_SURVEYS_MAX || is_repeat && self.repeats >= REPEATS_MAX {
            return false;
        }

        self.open += 1;
        self.repeats += u32::from(is_repeat);
        true
    }
}

impl Content {
    /// After which time a peer is asked again. `None` if no peer has to be asked.
    fn survey_interval(&self, group: &Group) -> Option<Duration> {
        if self.have.is_whole() {
            None
        } else if !self.has_source(group) || self.is_shared && group.members.len() > 1 {
            Some(QUICK_INTERVAL)
        } else {
            (self.have.count() > 1 || self.surveys_group).then_some(SLOW_INTERVAL)
        }
    }
}

impl Scheduler {
    pub(super) fn plan_surveys(&mut self, now: Tick, actions: &mut Vec<Action>) {
        for (content_id, content) in &mut self.contents {
            let Some(group) = self.groups.get_mut(&content.group) else { continue };
            if group.members.len() > 1
                && content.have.count() == 1
                && !content.have.is_whole()
                && group.surveyed_at.is_none_or(|at| now.since(at) >= SLOW_INTERVAL)
            {
                (group.surveyed_at, content.surveys_group) = (Some(now), true);
            }
            let Some(interval) = content.survey_interval(group) else { continue };

            let has_source = content.has_source(group);
            for key in group.members.keys() {
                let known = content.holdings.get(key);
                let is_due = match known {
                    Some((pieces, at)) => !pieces.is_whole() && now.since(*at) >= interval,
                    None => {
                        !has_source
                            || content.surveys_group
                            || content.have.count() > 1
                            || content.holdings.len() < PEERS_MAX
                    }
                };
                if is_due
                    && content.asked.len() < PEERS_MAX
                    && !content.asked.contains(key)
                    && self
                        .peers
                        .get_mut(key)
                        .is_some_and(|peer| peer.surveys.take(known.is_some(), now))
                {
                    self.serial += 1;
                    let id = RequestId(self.serial);
                    content.asked.insert(*key);
                    self.surveys.insert(id, (*key, *content_id));
                    actions.push(Action::Survey { id, peer: *key, content: *content_id });
                }
            }
        }
    }

    /// Notes the response to a question. `None`: the peer has nothing, or has not answered.
    pub fn end_survey(&mut self, id: RequestId, pieces: Option<Pieces>, now: Tick) {
        let Some((key, content)) = self.surveys.remove(&id) else { return };
        self.peers
            .entry(key)
            .and_modify(|peer| peer.surveys.open = peer.surveys.open.saturating_sub(1));
        self.contents.entry(content).and_modify(|content| _ = content.asked.remove(&key));
        self.record_holding(content, key, pieces, now);
    }
}
