//! The versions that introduced problems, reasons and news, and their form for an older client.
//!
//! A client cannot decode an answer with a variant that it does not know. So each variant that the daemon sends unasked needs an arm
//! here, newest first.
//!
//! [`versions.md`](./versions.md) has what users need to know about older versions: the steps after an update, and the limits of older
//! machines.

use crate::{
    api::{
        increment::NotSigningReason,
        internal::InternalAnswer,
        lookup::{AnswerReason, DnssecVerdict},
        news::NewsKind,
        problem::{InternalProblem, PeerProblem, Problem, ProblemKind, Remedy, stop::PageStall},
        request::Answer,
        seats::SeatProblem,
        transfer::PageTransferAnswer,
    },
    text::{lookup, people::DisplayNames},
    util::version::is_older,
};

/// The version of a client that sends no version. Earlier clients ask for none of this data.
pub(super) const WITHOUT_HELLO: &str = "0.4.0";

fn problem_since(problem: &Problem) -> &'static str {
    match (&problem.kind, problem.as_internal()) {
        (_, Some(InternalProblem::SilentVoters { .. }))
        | (_, Some(InternalProblem::SubpagesLeftOut { .. })) => "0.9.0",

        // An older client would put these warnings into the wrong words.
        (_, Some(InternalProblem::Absences { warning, .. }))
            if warning.lenders_needed > 0 || warning.has_margin =>
        {
            "0.9.0"
        }

        (_, Some(InternalProblem::Stop(stop))) => stop_since(stop).unwrap_or("0.8.0"),
        (_, Some(InternalProblem::Seats(seat)))
            if matches!(**seat, SeatProblem::OnLaterMachine { .. }) =>
        {
            "0.8.0"
        }

        (_, Some(InternalProblem::Trust(_)))
        | (ProblemKind::Peers(PeerProblem::PageCutOff { .. }), _)
        | (ProblemKind::Peers(PeerProblem::HostAddressOutdated { .. }), _) => "0.7.0",

        (_, Some(InternalProblem::ReverseNamesOffered { .. }))
        | (_, Some(InternalProblem::TreePagesStale(_)))
        | (_, Some(InternalProblem::AwaitingNews { .. }))
        | (_, Some(InternalProblem::ContestedKey { .. }))
        | (ProblemKind::Peers(PeerProblem::CutOff { .. }), _)
        | (ProblemKind::Peers(PeerProblem::WebListenerUnbound { .. }), _) => "0.6.0",

        (ProblemKind::Other(_), _) => "0.5.0",
        _ => WITHOUT_HELLO,
    }
}

/// The version of a stop that is newer than its enum.
fn stop_since(stop: &PageStall) -> Option<&'static str> {
    match stop {
        PageStall::AwaitsWitnesses { .. } | PageStall::ChangesClaimed { .. } => Some("0.9.0"),
        PageStall::NotCatchingUp { .. }
        | PageStall::SealOverdue { .. }
        | PageStall::TooManyBallots { .. } => None,
    }
}

fn remedy_since(remedy: &Remedy) -> &'static str {
    match remedy {
        Remedy::Other(_) => "0.5.0",
        _ => WITHOUT_HELLO,
    }
}

fn reason_since(reason: &AnswerReason) -> &'static str {
    match reason {
        AnswerReason::Delegated { .. }
        | AnswerReason::ForeignRecords { .. }
        | AnswerReason::Dnssec { verdict: DnssecVerdict::Exempt, .. } => "0.5.0",
        _ => WITHOUT_HELLO,
    }
}

fn news_since(kind: &NewsKind) -> &'static str {
    match kind {
        NewsKind::ContestedKey { .. } => "0.6.0",
        _ => WITHOUT_HELLO,
    }
}

/// Replaces the problems and reasons that a client of this version cannot decode by their sentences, and leaves out such news.
pub(super) fn downgrade(mut answer: Answer, client: &str) -> Answer {
    match &mut answer {
        Answer::Problems(status) => {
            status.problems.iter_mut().for_each(|problem| downgrade_problem(problem, client));
        }
        Answer::PeerList(list) => {
            list.problems.iter_mut().for_each(|problem| downgrade_problem(problem, client));
        }
        Answer::Reasons(explained) => {
            explained.reasons.iter_mut().for_each(|reason| downgrade_reason(reason, client));
        }
        Answer::Internal(InternalAnswer::Transfer(
            PageTransferAnswer::Exported(_, report) | PageTransferAnswer::Imported(report),
        )) => {
            if let Some(NotSigningReason::HeldBack(problem)) = &mut report.silence {
                downgrade_problem(problem, client);
            }
        }
        Answer::News(clubs) => {
            for club in clubs {
                club.items.retain(|item| !is_older(client, news_since(&item.kind)));
            }
        }
        _ => {}
    }
    answer
}

fn downgrade_problem(problem: &mut Problem, client: &str) {
    let has_new_kind = is_older(client, problem_since(problem));
    let has_new_remedy =
        problem.remedy.as_ref().is_some_and(|remedy| is_older(client, remedy_since(remedy)));

    if has_new_kind || has_new_remedy {
        problem.kind = ProblemKind::Foreign { area: problem.area(), message: problem.to_string() };
    }
    if has_new_remedy {
        problem.remedy = None;
    }
}

fn downgrade_reason(reason: &mut AnswerReason, client: &str) {
    if let AnswerReason::Problem(problem) = reason {
        downgrade_problem(problem, client);
    } else if is_older(client, reason_since(reason)) {
        let text = lookup::describe_reason(reason, &[], false, &DisplayNames::unnamed());
        *reason = AnswerReason::Extended(text.unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{
        api::lookup::{AnswerStatus, NameExplanation},
        id::Id,
        key::SecretKey,
        page::name::Name,
    };

    #[test]
    fn only_an_older_client_gets_a_problems_sentence() {
        let check = |problem: Problem, older: &str, first: &str| {
            let mut sent = problem.clone();
            downgrade_problem(&mut sent, first);
            assert_eq!(sent, problem);

            downgrade_problem(&mut sent, older);
            let sentence =
                ProblemKind::Foreign { area: problem.area(), message: problem.to_string() };
            assert_eq!(sent, Problem { kind: sentence, ..problem });
        };
        let page = || Name::parse("ff.ct").unwrap();

        let node = SecretKey::from_seed(&[1; 32]).public();
        let claim = PageStall::ChangesClaimed { page: page(), node, duration: Duration::ZERO };
        check(InternalProblem::Stop(Box::new(claim)).into(), "0.8.0", "0.9.0");
        let stop = PageStall::TooManyBallots { page: page(), operation: Id::ZERO };
        check(InternalProblem::Stop(Box::new(stop)).into(), "0.7.0", "0.8.0");
        let seat = SeatProblem::OnLaterMachine { page: page(), machine: "laptop".to_owned() };
        check(InternalProblem::Seats(Box::new(seat)).into(), "0.7.1", "0.8.0");
        check(PeerProblem::HostAddressOutdated { page: page() }.into(), "0.6.0", "0.7.0");
        check(InternalProblem::TreePagesStale(2).into(), "0.5.0", "0.6.0");
    }

    #[test]
    fn a_released_client_gets_new_reasons_as_sentences() {
        let name = Name::parse("ff.ct").unwrap();
        let missing = InternalProblem::LinkedPageMissing {
            page: Id::ZERO,
            name: name.clone(),
            progress: None,
        };
        let delegated = AnswerReason::Delegated {
            zone: name.clone(),
            servers: vec![name.clone()],
            response: None,
        };
        let explained = NameExplanation {
            name,
            page: None,
            owner: None,
            status: AnswerStatus::NotFound,
            code: None,
            reasons: vec![AnswerReason::Problem(missing.into()), delegated],
            operations: Vec::new(),
        };
        let sentences = explained.sentences(&DisplayNames::unnamed());

        let Answer::Reasons(old) = downgrade(Answer::Reasons(Box::new(explained)), WITHOUT_HELLO)
        else {
            panic!("another answer")
        };
        assert_eq!(old.sentences(&DisplayNames::unnamed()), sentences);
        assert!(matches!(
            old.reasons[..],
            [
                AnswerReason::Problem(Problem { kind: ProblemKind::Foreign { .. }, .. }),
                AnswerReason::Extended(_)
            ]
        ));
    }
}
