//! The responses to released requests that did not ask for data.

use crate::{
    api::{
        excerpt::Excerpt,
        lookup::Reason,
        page::PageRow,
        problem::{Problem, ProblemKind},
        report::machines::{NextSeal, SealNeeds},
        request::{Answer, Failure},
    },
    features::agents::api::{AgentAnswer, PolicyReport},
    text::{lookup, people::People, quorum},
    util::plural::texts,
};

/// The released answer in place of an answer with data.
pub fn released(answer: Answer) -> Result<Answer, Failure> {
    Ok(match answer {
        Answer::PageRows(rows) => {
            Answer::Pages(rows.into_iter().map(PageRow::into_summary).collect())
        }
        Answer::HistoryRows(rows) => {
            Answer::Excerpt(Box::new(Excerpt { history: Some(rows.into()), ..Excerpt::default() }))
        }
        Answer::EffectData(effect) => Answer::Effect((*effect).into()),
        Answer::NotSubmitted(error) => return Err(error.failure(&People::unnamed())),
        Answer::Machines(mut machines) => {
            machines.pages.iter_mut().for_each(|page| fill_in(&mut page.seal));
            Answer::Machines(machines)
        }
        Answer::Agent(AgentAnswer::PolicyWithGaps(policy, gaps)) => {
            Answer::Agent(AgentAnswer::Policy(PolicyReport { policy, warnings: texts(gaps) }))
        }
        Answer::Problems(mut status) => {
            status.problems.iter_mut().for_each(downgrade_problem);
            Answer::Problems(status)
        }
        Answer::Reasons(mut explained) => {
            explained.reasons.iter_mut().for_each(downgrade_reason);
            Answer::Reasons(explained)
        }
        answer => answer.described(),
    })
}

/// Replaces a kind that version 0.4 cannot decode by its sentence.
fn downgrade_problem(problem: &mut Problem) {
    use ProblemKind::*;
    if let LinkedPageMissing { .. } | TreeIncomplete(_) | RootNamesHidden { .. } = problem.kind {
        problem.kind = Foreign { area: problem.area(), message: problem.to_string() };
    }
}

fn downgrade_reason(reason: &mut Reason) {
    match reason {
        Reason::Problem(problem) => downgrade_problem(problem),
        Reason::Delegated { .. } | Reason::ForeignRecords { .. } => {
            let text = lookup::sentence(reason, &[], false, &People::unnamed());
            *reason = Reason::Extended(text.unwrap_or_default());
        }
        _ => {}
    }
}

fn fill_in(seal: &mut NextSeal) {
    let Some(SealNeeds { shares, quorum, delay, obstacle }) = seal.needs.take() else { return };
    seal.quorum = shares.members(quorum);
    seal.delay = delay.map(|problem| problem.to_string());
    seal.obstacle = obstacle.map(|one| quorum::obstacle(&one, &People::unnamed()).to_string());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        api::lookup::{AnswerStatus, Explained},
        id::Id,
        page::name::Name,
    };

    #[test]
    fn a_released_client_gets_new_reasons_as_sentences() {
        let name = Name::parse("ff.ct").unwrap();
        let missing =
            ProblemKind::LinkedPageMissing { page: Id::ZERO, name: name.clone(), progress: None };
        let delegated =
            Reason::Delegated { zone: name.clone(), servers: vec![name.clone()], response: None };
        let explained = Explained {
            name,
            page: None,
            owner: None,
            status: AnswerStatus::NotFound,
            code: None,
            reasons: vec![Reason::Problem(Problem::new(missing)), delegated],
            operations: Vec::new(),
        };
        let sentences = explained.sentences(&People::unnamed());

        let Ok(Answer::Reasons(old)) = released(Answer::Reasons(Box::new(explained))) else {
            panic!("another answer")
        };
        assert_eq!(old.sentences(&People::unnamed()), sentences);
        assert!(matches!(
            old.reasons[..],
            [
                Reason::Problem(Problem { kind: ProblemKind::Foreign { .. }, .. }),
                Reason::Extended(_)
            ]
        ));
    }
}
