//! Turns answers into the answers that released clients can read.

use crate::{
    api::{
        excerpt::PageExcerpt,
        light::LightCopyAnswer,
        page::{PageAnswer, PageRow},
        report::machines::{NextSealStatus, SealRequirements},
        request::{Answer, Failure, UnexpectedAnswer},
    },
    text::{people::DisplayNames, quorum},
};

/// The answer of version 0.3 in place of an answer with data.
pub(crate) fn with_sentences(answer: Answer) -> Result<Answer, Failure> {
    Ok(match answer {
        Answer::PageRows(rows) => {
            Answer::Pages(rows.into_iter().map(PageRow::into_summary).collect())
        }
        Answer::HistoryRows(rows) => Answer::Excerpt(Box::new(PageExcerpt {
            history: Some(rows.into()),
            ..PageExcerpt::default()
        })),
        Answer::EffectData(effect) => Answer::Effect((*effect).into()),
        Answer::NotSubmitted(error) => return Err(error.to_failure(&DisplayNames::unnamed())),
        Answer::Machines(mut machines) => {
            machines.pages.iter_mut().for_each(|page| fill_in(&mut page.seal));
            Answer::Machines(machines)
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
        PageAnswer::Carried(..) => Answer::Carried(data.into_import_report()?),
        PageAnswer::Chosen(_) => Answer::Chosen(data.into_fork_choice()?),
        PageAnswer::Attestations(..) => Answer::Field(data.into_attestations()?),
        PageAnswer::Verified { .. } => Answer::Verified(data.into_verified()?),
        PageAnswer::Joining(_) => Answer::Joining(data.into_joining()?),
        PageAnswer::Compared(..) => Answer::Compared(data.into_comparison()),
        PageAnswer::LightCopies(_) => {
            Answer::Light(LightCopyAnswer::Copies(data.into_light_copies()?))
        }
        PageAnswer::CopyChosen { .. } => {
            let (before, words) = data.into_copy_choice()?;
            Answer::Light(LightCopyAnswer::Chosen { before, words })
        }
    })
}

fn fill_in(seal: &mut NextSealStatus) {
    let Some(SealRequirements { shares, quorum, delay, obstacle }) = seal.needs.take() else {
        return;
    };
    seal.quorum = shares.describe_as_members(quorum);
    seal.delay = delay.map(|problem| problem.to_string());
    seal.obstacle = obstacle
        .map(|obstacle| quorum::describe_obstacle(&obstacle, &DisplayNames::unnamed()).to_string());
}
