//! Notices that the user can dismiss, and the notices about this machine's problems.
//!
//! A notice is known by its subject: a text that changes when the notice has something new to say, and that has no times.

use djdns_api::{
    grants::GrantProblem,
    problem::{
        DaemonProblem, InternalProblem, InternalRemedy, OtherProblem, OtherRemedy, PeerProblem,
        Problem, ProblemKind, Remedy, Severity, stop::PageStall,
    },
    text::grants::describe_stored_access,
};
use djdns_base::id::Id;
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, is_blank},
    proposals::{hidden_field, render_advice},
    ui::{Icon, icon},
};

fn notice_id(subject: &str) -> Id {
    Id::hash(&[subject.as_bytes()])
}

impl Console<'_> {
    /// A notice or a card with a button that dismisses it. Empty once the user has dismissed this subject.
    ///
    /// The button has its own form, so the result must not be put inside a form.
    pub(crate) fn render_dismissible(&self, subject: &str, notice: Html) -> Html {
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

/// The notice about a problem. An error cannot be dismissed.
pub(crate) fn render_problem_notice(console: &Console<'_>, problem: &Problem) -> Html {
    let notice = render_advice(tone_for_problem(problem), &problem.advice(console.people));
    if let Some(Remedy::Other(OtherRemedy(InternalRemedy::CarryOver { old, new }))) =
        &problem.remedy
        && console.keys.is_some()
    {
        return html! {
            (notice)
            form method="post" action="do" {
                (hidden_field("page", &old.to_string())) (hidden_field("successor", &new.to_string()))
                button name="act" value="carry-over" { "Move them to the page in use" }
            }
        };
    }
    if let Some(InternalProblem::Grants(GrantProblem::Unconfirmed(closed))) = problem.as_internal()
        && console.keys.is_some()
    {
        return html! {
            (notice)
            @for access in closed {
                form method="post" action="do" {
                    (hidden_field("access", &access.selector()))
                    button .secondary name="act" value="reopen" { "Open " (describe_stored_access(access)) }
                }
            }
        };
    }
    if problem.severity == Severity::Error || is_dismissed(console, problem) {
        notice
    } else {
        console.render_dismissible(&dismissal_key(&problem.kind), notice)
    }
}

/// A problem is a warning only if it asks the user to do something.
pub(crate) fn tone_for_problem(problem: &Problem) -> StatusTone {
    use ProblemKind::*;
    let asks = match &problem.remedy {
        _ if matches!(problem.as_internal(), Some(InternalProblem::Stop(_))) => true,
        Some(Remedy::ShowPeers | Remedy::ShowAttestations { .. }) => false,
        Some(_) => true,
        None if problem.as_public_names().is_some() => true,
        None if matches!(
            problem.as_internal(),
            Some(InternalProblem::SilentVoters { .. } | InternalProblem::SubpagesLeftOut { .. })
        ) =>
        {
            true
        }
        None => matches!(
            problem.kind,
            PageAlmostTooLarge { .. }
                | SealAfterClock { .. }
                | ClockDiffers { .. }
                | SiteInvalid { .. }
                | UpstreamLoop { .. }
                | SignaturesStripped { .. }
                | Daemon(DaemonProblem::FirewallBlocks { .. })
                | Peers(PeerProblem::SendsRefused { .. } | PeerProblem::BroadcastsRefused { .. })
        ),
    };
    match problem.severity {
        Severity::Error => StatusTone::Bad,
        Severity::Warning if asks => StatusTone::Notice,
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
        assert_eq!(
            tone_for_problem(&silent.with_remedy(Remedy::Unshare { service: club() })),
            StatusTone::Notice
        );
        let alone = Problem::new(ProblemKind::LightCopyWithoutPeer { page: club() });
        assert_eq!(tone_for_problem(&alone.with_remedy(Remedy::ShowPeers)), StatusTone::Dim);
        let refused = PeerProblem::BroadcastsRefused { cause: String::new() };
        assert_eq!(tone_for_problem(&refused.into()), StatusTone::Notice);
        assert_eq!(tone_for_problem(&Problem::new(ProblemKind::DiskFull)), StatusTone::Bad);
    }
}
