//! Finds the rows of the timeline that a member has not seen since her admission.

use djdns_api::{
    change::ChangeDetails,
    failure::Failure,
    timeline::{SeenHeight, UnseenChanges},
};
use djdns_base::key::PublicKey;
use djdns_governance::{Governance, ballot::Choice};
use djdns_history::Records;

use super::{ChangeDescriber, FinalGroup, FinalSeal, build_final_change, load_operations};
use crate::{
    Api, absences,
    limits::{REVIEW_ENDED_OPERATIONS_MAX, UNSEEN_CHANGES_READ_MAX, UNSEEN_PAGES_MAX},
    news::decisions::is_notable,
    survey,
};

/// The unseen changes of each club of these keys that has had a seal since its mark.
pub(in crate::review) fn list_unseen_changes(
    api: Api<'_>,
    keys: &[PublicKey],
    seen: &[SeenHeight],
    count: usize,
) -> Result<Vec<UnseenChanges<ChangeDetails>>, Failure> {
    let mut pages = Vec::new();
    for (page, own) in survey::select_clubs(api.node, api.node.pages(), keys) {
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

        let admission = api.node.first_admission(&page, &[*key]).and_then(|sealed| sealed.height);
        let height = height.max(admission.unwrap_or(0));
        let member = ReadingMember { key: *key, own: &own, height };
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
    /// The height up to which she has seen the changes, or at which she was admitted.
    height: u64,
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
        let records = node.records(&id)?;
        let newest = page.page().height();

        let mut groups = Vec::new();
        let mut seals_read = 0;
        let mut changes_read = 0;
        let mut is_cut_short = false;
        for entry in records.seals(newest + 1) {
            let entry = entry?;
            if entry.height <= self.height {
                break;
            }
            is_cut_short = groups.len() > count || changes_read >= UNSEEN_CHANGES_READ_MAX;
            if is_cut_short {
                break;
            }

            seals_read += 1;
            for group in FinalSeal::read(&records, &entry)?.groups {
                changes_read += 1;
                if groups.len() <= count && self.is_news(&records, page, &group)? {
                    groups.push(group);
                }
            }
        }

        // A snapshot leaves a hole in the log, until the machine has fetched the history.
        let lacks_seals = seals_read < newest.saturating_sub(self.height);
        if groups.is_empty() && lacks_seals && !is_cut_short {
            return Ok(None);
        }
        let has_more = groups.len() > count || lacks_seals;
        groups.truncate(count);

        let mut reviewer = ChangeDescriber::new(api, page);
        load_operations(&mut reviewer, &mut groups.iter())?;
        let mut changes = Vec::new();
        for group in &groups {
            changes.extend(build_final_change(&reviewer, &records, group)?);
        }

        Ok(Some(UnseenChanges {
            name: page.page().name().clone(),
            selector: node.name_selector(page.page()),
            mark: SeenHeight { page: id, key: self.key, height: newest },
            changes,
            has_more,
        }))
    }

    /// Her own proposals are news only if a member has objected. The updates that owners have requested for their own names are
    /// no news.
    fn is_news(
        &self,
        records: &Records<'_>,
        page: &Governance,
        group: &FinalGroup,
    ) -> Result<bool, Failure> {
        let Some(author) = records.proposal(&group.id)?.map(|record| record.author()) else {
            return Ok(false);
        };
        if self.own.contains(&author) {
            let votes = records.votes(&group.id)?;
            return Ok(votes
                .iter()
                .any(|vote| vote.choice == Choice::Reject && vote.voter != author));
        }

        for operation in &group.operations {
            if records.proposal(operation)?.is_none_or(|record| is_notable(page, &record)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
