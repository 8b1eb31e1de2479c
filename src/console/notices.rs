//! Notices that the user can dismiss, and the notices about this machine's problems.
//!
//! A notice is known by its subject: a text that changes when the notice has something new to say, and that has no times.

use djdns_api::{
    problem::{
        InternalProblem, OtherProblem, PeerProblem, Problem, ProblemKind, Severity,
        block::BlockProblem, stop::PageStall,
    },
    seats::SeatProblem,
    text::display_page_name,
};
use djdns_base::{
    id::Id,
    util::message::{Message, message},
};
use maud::{Html, html};

use super::{
    Console,
    joining::explain_failed_loan,
    markup::{StatusTone, is_blank},
    message::render_with_buttons,
    proposals::hidden_field,
    remedies::render_remedy_buttons,
    ui,
    ui::{Icon, icon},
};

fn notice_id(subject: &str) -> Id {
    Id::hash(&[subject.as_bytes()])
}

impl Console<'_> {
    /// A notice or a card with a button that dismisses it. Empty once the user has dismissed this subject.
    ///
    /// The button has its own form, so the result must not be put inside a form.
    pub fn render_dismissible(&self, subject: &str, notice: Html) -> Html {
        if self.keys.is_none() || is_blank(&notice) {
            return notice;
        }
        let id = notice_id(subject);
        html! {
            @if !self.dismissed.contains(&id) {
                div .dismissible {
                    (notice)
                    form .dismiss method="post" action="do" {
                        (hidden_field("notice", &id.to_string()))
                        button .quiet .small .icon-only name="act" value="dismiss" aria-label="Dismiss this notice" title="Dismiss" {
                            (icon(Icon::Cross))
                        }
                    }
                }
            }
        }
    }
}

/// Whether the user has dismissed the notice about a problem.
pub(crate) fn is_dismissed(console: &Console<'_>, problem: &Problem) -> bool {
    console.dismissed.contains(&notice_id(&dismissal_key(&problem.kind)))
}

/// The notice about a problem, with its buttons. An error cannot be dismissed.
pub(crate) fn render_problem_notice(console: &mut Console<'_>, problem: &Problem) -> Html {
    let tone = tone_for_problem(problem);
    let mut message = problem.message(console.people);
    if let ProblemKind::PageMissing { name, is_out_of_space: false, .. } = &problem.kind {
        let name = display_page_name(name);
        message = message!(
            "{name} has not arrived yet, so its names do not work. djdns continues to look for it"
        )
        .then(message);
    }

    if let Some(InternalProblem::Seats(seat)) = problem.as_internal()
        && let SeatProblem::NotLent { page, delegate } = &**seat
        && let Some(own) = console.own_participant_keys(&page.to_string()).first()
    {
        let cause = explain_failed_loan(console, &page.to_string(), own.public, delegate);
        let fact = std::mem::take(&mut message.fact);
        message = Message::new(fact).then(cause).then(message);
    }

    let title = if tone == StatusTone::Bad { "Something is wrong on this machine" } else { "" };
    let body = render_with_buttons(&message, render_remedy_buttons(console, problem));
    let notice = ui::notice(tone, title, body);
    if problem.severity == Severity::Error || is_dismissed(console, problem) {
        notice
    } else {
        console.render_dismissible(&dismissal_key(&problem.kind), notice)
    }
}

/// A problem is a warning only if it asks the user to do something.
pub(crate) fn tone_for_problem(problem: &Problem) -> StatusTone {
    match problem.severity {
        _ if matches!(problem.kind, ProblemKind::PageMissing { is_out_of_space: false, .. }) => {
            StatusTone::Notice
        }
        Severity::Error => StatusTone::Bad,
        Severity::Warning if problem.needs_user() => StatusTone::Notice,
        _ => StatusTone::Dim,
    }
}

/// The data of a problem, without the values that change while the problem stays the same.
fn dismissal_key(kind: &ProblemKind) -> String {
    use ProblemKind::*;
    match kind {
        ParticipantsAway { page, away, is_stuck } => {
            let keys: Vec<String> = away.iter().map(|(key, _)| key.to_string()).collect();
            format!("away {page} {keys:?} {is_stuck}")
        }
        Other(OtherProblem(InternalProblem::Absences { page, warning })) => {
            format!("away {page} {}", warning.subject())
        }
        Other(OtherProblem(InternalProblem::SilentVoters { page, voters })) => {
            format!("{page} {}", voters.subject())
        }
        Other(OtherProblem(InternalProblem::Stop(stop))) => match &**stop {
            PageStall::NotCatchingUp { page, .. } => format!("not catching up {page}"),
            PageStall::ChangesClaimed { page, .. } => format!("changes claimed {page}"),
            PageStall::AwaitsWitnesses { page, .. } => format!("awaits witnesses {page}"),
            PageStall::SealOverdue { page, .. } => format!("overdue {page}"),
            PageStall::TooManyBallots { operation, .. } => format!("too many ballots {operation}"),
        },
        PageStale { page, .. } | LightCopyStale { page, .. } => format!("stale {page}"),
        PageNotInSync { page, .. } => format!("not in sync {page}"),
        PageAlmostTooLarge { page, .. } => format!("large {page}"),
        SealPending(progress) => format!("not final {}", progress.page),
        SealBlocked(obstacle) => format!("blocked {} {:?}", obstacle.page, obstacle.shortfall),
        SealAfterClock { page, sealed, .. } => format!("after the clock {page} {}", sealed.0),
        SealFarAhead { page, .. } => format!("far ahead {page}"),
        // The jump in days, because it is measured again for each report.
        ClockUnconfirmed { jump, .. } => format!("clock jump {}", jump.as_secs() / 86_400),
        ClockDiffers { is_behind, .. } => format!("clock differs {is_behind}"),
        AddressLost { name, address, .. } => format!("address lost {name} {address}"),
        SiteIncomplete { site, .. } => format!("incomplete {site}"),
        QueryUnanswered { outage } | UpstreamDown { outage, .. } | RuleDown { outage, .. } => {
            format!("outage {:?} {}", outage.upstreams, outage.since.0)
        }
        Peers(PeerProblem::SendsRefused { is_on_link, .. }) => {
            format!("sends refused {is_on_link}")
        }
        Other(OtherProblem(InternalProblem::Block(BlockProblem::ListFailed {
            list,
            fault,
            ..
        }))) => format!("list failed {list} {:?}", fault.kind),
        LogLinesDropped { .. } => "log lines dropped".to_owned(),
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_base::key::SecretKey;
    use djdns_page::name::Name;

    use super::*;

    fn club() -> Name {
        Name::parse("club").unwrap()
    }

    #[test]
    fn time_alone_brings_no_notice_back() {
        let away = |seed: u8, seconds: u64| {
            let key = SecretKey::from_seed(&[seed; 32]).public();
            let away = vec![(key, Duration::from_secs(seconds))];
            dismissal_key(&ProblemKind::ParticipantsAway { page: club(), away, is_stuck: false })
        };
        assert_eq!(away(1, 100), away(1, 900_000));
        assert_ne!(away(1, 100), away(2, 100));
    }

    #[test]
    fn only_a_problem_that_asks_is_a_warning() {
        let silent = Problem::new(ProblemKind::ServiceNotListening { service: club(), port: 80 });
        assert_eq!(tone_for_problem(&silent), StatusTone::Notice);
        let alone = Problem::new(ProblemKind::LightCopyWithoutPeer { page: club() });
        assert_eq!(tone_for_problem(&alone), StatusTone::Dim);
        let refused = PeerProblem::BroadcastsRefused { cause: String::new() };
        assert_eq!(tone_for_problem(&refused.into()), StatusTone::Notice);
        assert_eq!(tone_for_problem(&Problem::new(ProblemKind::DiskFull)), StatusTone::Bad);
    }
}
