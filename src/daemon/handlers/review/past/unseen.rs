//! Finds the rows of the timeline that a member has not seen since her admission.

use djdns_api::{
    change::ChangeDetails,
    failure::Failure,
    timeline::{SeenHeight, UnseenChanges},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, ballot::Choice};

use super::{AppliedSeal, ChangeDescriber, LogTail, build_final_change};
use crate::{
    handlers::{Api, absences, news::decisions::find_name_owner, review::pages_with_participants},
    limits::{REVIEW_ENDED_OPERATIONS_MAX, REVIEW_HISTORY_READS_MAX, UNSEEN_PAGES_MAX},
};

/// The unseen changes of each club of these keys that has had a seal since its mark.
pub(in crate::handlers::review) fn list_unseen_changes(
    api: Api<'_>,
    keys: &[PublicKey],
    seen: &[SeenHeight],
    count: usize,
) -> Result<Vec<UnseenChanges<ChangeDetails>>, Failure> {
    let mut pages = Vec::new();
    for (page, own) in pages_with_participants(api.node, keys) {
        let id = page.page().id();
        if page.page().is_demonstration() || api.node.name_key(&id).is_some() {
            continue;
        }
        // A lender reads the changes when she takes her vote back.
        let Some(key) = own.iter().find(|key| absences::should_ask_to_vote(api, &page, key)) else {
            continue;
        };

        let mark = seen.iter().find(|mark| mark.page == id && mark.key == *key);
        let height = mark.map_or(0, |mark| mark.height);
        if height == page.page().height() {
            continue;
        }

        let admission = api.node.first_admission(&page, &[*key]).map(|sealed| sealed.id);
        let member = ReadingMember { key: *key, own: &own, height, admission };
        pages.extend(member.find_unseen_changes(
            api,
            &page,
            count.clamp(1, REVIEW_ENDED_OPERATIONS_MAX),
        )?);
        if pages.len() == UNSEEN_PAGES_MAX {
            break;
        }
    }
    Ok(pages)
}

/// A member who reads the changes of one page.
struct ReadingMember<'a> {
    key: PublicKey,
    /// All her keys in the page.
    own: &'a [PublicKey],
    /// The height up to which she has seen the changes.
    height: u64,
    admission: Option<Id>,
}

impl ReadingMember<'_> {
    /// `None` while the only unseen changes are missing from the log, so that her mark stays until they arrive.
    fn find_unseen_changes(
        &self,
        api: Api<'_>,
        page: &Governance,
        count: usize,
    ) -> Result<Option<UnseenChanges<ChangeDetails>>, Failure> {
        let node = api.node;
        let id = page.page().id();
        let mut tail = LogTail::read(node, &id)?;
        for _ in 0..REVIEW_HISTORY_READS_MAX {
            if self.last_seen_height(&tail).is_none() {
                tail.read_further_back(node, &id)?;
            }
        }
        let known = self.last_seen_height(&tail).unwrap_or(self.height);
        tail.seals.retain(|seal| seal.height > known);
        tail.load_supporting_ballots(node, &id, 0..count);

        let mut reviewer = ChangeDescriber::new(api, page);
        let mut groups: Vec<(&AppliedSeal, Id, Vec<Id>)> = Vec::new();
        for seal in &tail.seals {
            let mut news = tail.group_operations_by_batch(seal);
            news.retain(|(id, ids)| self.is_news(&reviewer, &tail, id, ids));
            groups.extend(news.into_iter().map(|(id, ids)| (seal, id, ids)));
            if groups.len() > count {
                break;
            }
        }

        // A snapshot leaves a hole in the log, until the machine has fetched the history.
        let newest = page.page().height();
        let read = tail.heights.iter().filter(|height| **height > known).count() as u64;
        let lacks_seals = read < newest.saturating_sub(known);
        if groups.is_empty() && lacks_seals && tail.covers_entire_log() {
            return Ok(None);
        }
        let has_more = groups.len() > count || lacks_seals;
        groups.truncate(count);

        let small = groups.iter().filter(|(.., ids)| tail.is_small_enough_to_describe(ids));
        reviewer
            .load_ended_operations(small.flat_map(|(.., ids)| ids.iter().copied()).collect())?;
        let mut changes = Vec::new();
        for (seal, id, ids) in &groups {
            changes.extend(build_final_change(&reviewer, &tail, seal, *id, ids));
        }

        Ok(Some(UnseenChanges {
            name: page.page().name().clone(),
            selector: node.name_selector(page.page()),
            mark: SeenHeight { page: id, key: self.key, height: newest },
            changes,
            has_more,
        }))
    }

    /// The height of her admission or her mark, whichever is later. `None` if the tail reaches neither.
    fn last_seen_height(&self, tail: &LogTail) -> Option<u64> {
        let admits =
            |seal: &&AppliedSeal| self.admission.is_some_and(|id| seal.operations.contains(&id));
        if let Some(seal) = tail.seals.iter().find(admits) {
            return Some(seal.height.max(self.height));
        }
        tail.heights.last().filter(|lowest| **lowest <= self.height).map(|_| self.height)
    }

    /// Her own proposals are news only if a member has objected. The updates that owners have requested for their own names are
    /// no news.
    fn is_news(
        &self,
        reviewer: &ChangeDescriber<'_>,
        tail: &LogTail,
        id: &Id,
        operations: &[Id],
    ) -> bool {
        let Some(author) = reviewer.find_statement(id).map(|statement| statement.author()) else {
            return false;
        };
        if self.own.contains(&author) {
            let mut cast = tail.latest_votes_on(id).into_iter();
            return cast
                .any(|(voter, (_, choice, _))| *choice == Choice::Reject && *voter != author);
        }

        let is_update = |operation: &Id| {
            let approvals = tail.find_approvals(std::slice::from_ref(operation), &author);
            let Some(citation) = approvals.iter().find_map(|ballot| ballot.reason().marks.citation)
            else {
                return false;
            };

            // A citation is only its voter's claim.
            let owner = || find_name_owner(reviewer.page, &reviewer.find_statement(operation)?);
            citation.from_owner == Some(true) && owner() == Some(citation.requester)
        };
        !operations.iter().all(is_update)
    }
}
