//! Where lent votes go, and which absences endanger the user's pages (G7, G12).

use djdns_api::{
    control::calls,
    news::{ClubNews, NewsItem, NewsKind},
    problem::{InternalProblem, Problem, ProblemKind},
    status::NodeStatus,
    text::{display_domain_ascii, news::Notice, sentence::ReaderContext},
    vote_flow::{LoanSummary, VoteDistribution, VoteFlowEvent},
};
use djdns_base::{id::Id, key::PublicKey};

use super::{Client, Result, signing::KeyNames};

impl Client {
    /// The pages on which these keys lend or carry votes, or which absences endanger. Empty without keys.
    pub fn fetch_loan_summaries(&mut self, keys: &[PublicKey]) -> Result<Vec<LoanSummary>> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        self.call(calls::vote_flow::ListLoanSummaries { keys: keys.to_vec() })
    }

    /// Who carries the votes of a page.
    pub fn fetch_vote_distribution(&mut self, page: &str) -> Result<VoteDistribution> {
        self.call(calls::vote_flow::ListDelegates { page: page.to_owned() })
    }

    /// The news about loans and absences. Without keys, the warnings for all members.
    pub(super) fn vote_loan_news(&mut self, keys: &[PublicKey]) -> Result<Vec<ClubNews>> {
        let standings = self.call(calls::vote_flow::ListLoanSummaries { keys: keys.to_vec() })?;
        Ok(standings.iter().map(build_news).collect())
    }

    /// The lines of an inbox about loans and absences: for one key, or by default for the user's keys.
    pub fn vote_loan_notices(&mut self, key: Option<&str>) -> Result<Vec<Notice>> {
        let keys = self.selected_or_own_keys(key)?;
        let standings = self.fetch_loan_summaries(&keys)?;
        if standings.is_empty() {
            return Ok(Vec::new());
        }

        let known = KeyNames::load(self);
        let own = sole_key(&keys);
        let reader = ReaderContext { people: known.people(), own };

        let mut notices = Vec::new();
        for standing in &standings {
            notices.extend(standing.summaries().iter().map(|summary| Notice {
                kind: "lending",
                club: Some(display_domain_ascii(&standing.page)),
                id: None,
                text: summary.line(reader),
                link: None,
                message: None,
            }));

            let club = build_news(standing);
            let warnings = club.items.iter().filter(|item| item.kind.is_waiting());
            notices.extend(warnings.map(|item| Notice::from_news_item(&club, item, None, reader)));
        }
        Ok(notices)
    }
}

/// The key that sentences address as "you".
pub fn sole_key(keys: &[PublicKey]) -> Option<PublicKey> {
    match keys {
        [only] => Some(*only),
        _ => None,
    }
}

/// An item's id stays the same until the item has something new to say.
fn build_news(standing: &LoanSummary) -> ClubNews {
    let item = |source: &Id, subject: &str, event: VoteFlowEvent| NewsItem {
        id: Id::hash(&[source.as_bytes(), subject.as_bytes()]),
        kind: NewsKind::Flow(Box::new(event)),
    };
    let mut items = Vec::new();

    if let Some(warning) = &standing.lock {
        items.push(item(
            &standing.page_id,
            &warning.subject(),
            VoteFlowEvent::Lock(warning.clone()),
        ));
    }
    if let Some(voters) = &standing.silent {
        items.push(item(
            &standing.page_id,
            &voters.subject(),
            VoteFlowEvent::Silence(voters.clone()),
        ));
    }
    for loan in &standing.loans {
        for fault in &loan.faults {
            items.push(item(&loan.id, &fault.subject(), VoteFlowEvent::Fault(fault.clone())));
        }
    }
    for carried in &standing.carried {
        for loan in &carried.loans {
            let event = VoteFlowEvent::Lent { loan: *loan, carried: carried.share };
            items.push(item(&loan.id, &carried.delegate.to_string(), event));
        }
    }

    ClubNews { page: standing.page.clone(), page_id: standing.page_id, items }
}

/// Adds the faults of the user's loans to a status, and leaves out the votes for which the user is not asked.
pub(super) fn apply_to_status(standings: &[LoanSummary], status: &mut NodeStatus) {
    for standing in standings {
        let faults = standing.loans.iter().flat_map(|loan| &loan.faults);
        status.problems.extend(faults.map(|fault| {
            let page = standing.page.clone();
            Problem::from(InternalProblem::LoanFault { page, fault: fault.clone() })
        }));
        if standing.is_asked {
            continue;
        }

        status.waiting.retain(|waiting| waiting.selector != standing.selector);
        status.waiting_more.retain(|more| more.page != standing.selector);
        status.petitions.retain(|petitions| petitions.page != standing.selector);
        status.problems.retain(|problem| match &problem.kind {
            ProblemKind::VotesAwaited { selector, .. }
            | ProblemKind::RequestsWaiting { selector, .. } => *selector != standing.selector,
            _ => true,
        });
    }
}
