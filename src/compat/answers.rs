//! Turns answers into the answers that released clients can read.

use crate::{
    api::{
        excerpt::Excerpt,
        light::LightAnswer,
        lookup::Reason,
        page::{PageAnswer, PageRow},
        problem::{InternalProblem, Problem, ProblemKind, Remedy},
        report::machines::{NextSeal, SealNeeds},
        request::{Answer, Failure, UnexpectedAnswer},
    },
    features::agents::api::{AgentAnswer, PolicyReport},
    text::{lookup, people::People, quorum},
    util::plural::texts,
};

/// The answer of version 0.3 in place of an answer with data.
pub fn with_sentences(answer: Answer) -> Result<Answer, Failure> {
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
        Answer::PageData(data) => page_report(*data).ok_or(UnexpectedAnswer)?,
        answer => answer,
    })
}

fn page_report(data: PageAnswer) -> Option<Answer> {
    Some(match data {
        PageAnswer::Details(_) => Answer::Page(data.into_page()?),
        PageAnswer::Excerpt(..) => Answer::Excerpt(data.into_excerpt()?),
        PageAnswer::Committed(_) => Answer::Committed { page: data.into_committed()? },
        PageAnswer::Carried(..) => Answer::Carried(data.into_carried()?),
        PageAnswer::Chosen(_) => Answer::Chosen(data.into_chosen()?),
        PageAnswer::Attestations(..) => Answer::Field(data.into_attestations()?),
        PageAnswer::Verified { .. } => Answer::Verified(data.into_verified()?),
        PageAnswer::Joining(_) => Answer::Joining(data.into_joining()?),
        PageAnswer::Compared(..) => Answer::Compared(data.into_comparison()),
        PageAnswer::LightCopies(_) => Answer::Light(LightAnswer::Copies(data.into_light_copies()?)),
        PageAnswer::CopyChosen { .. } => {
            let (before, words) = data.into_copy_choice()?;
            Answer::Light(LightAnswer::Chosen { before, words })
        }
    })
}

/// Replaces the data that version 0.4 cannot decode by its sentences.
pub fn downgrade(mut answer: Answer) -> Answer {
    match &mut answer {
        Answer::Problems(status) => status.problems.iter_mut().for_each(downgrade_problem),
        Answer::PeerList(list) => list.problems.iter_mut().for_each(downgrade_problem),
        Answer::Reasons(explained) => explained.reasons.iter_mut().for_each(downgrade_reason),
        _ => {}
    }
    answer
}

/// Replaces the problems that came with version 0.7 by their sentences.
pub(super) fn without_trust_problems(mut answer: Answer) -> Answer {
    if let Answer::Problems(status) = &mut answer {
        for problem in &mut status.problems {
            if matches!(problem.internal(), Some(InternalProblem::Trust(_))) {
                downgrade_problem(problem);
            }
        }
    }
    answer
}

fn downgrade_problem(problem: &mut Problem) {
    let has_new_remedy = matches!(problem.remedy, Some(Remedy::Other(_)));
    if problem.internal().is_some() || has_new_remedy {
        problem.kind = ProblemKind::Foreign { area: problem.area(), message: problem.to_string() };
    }

    if has_new_remedy {
        problem.remedy = None;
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
        let missing = InternalProblem::LinkedPageMissing {
            page: Id::ZERO,
            name: name.clone(),
            progress: None,
        };
        let delegated =
            Reason::Delegated { zone: name.clone(), servers: vec![name.clone()], response: None };
        let explained = Explained {
            name,
            page: None,
            owner: None,
            status: AnswerStatus::NotFound,
            code: None,
            reasons: vec![Reason::Problem(missing.into()), delegated],
            operations: Vec::new(),
        };
        let sentences = explained.sentences(&People::unnamed());

        let Answer::Reasons(old) = downgrade(Answer::Reasons(Box::new(explained))) else {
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
