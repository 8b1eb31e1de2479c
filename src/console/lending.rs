//! Lent votes: the form that lends and splits a vote, who carries the votes of a page, and the user's notices about both.

use djdns_api::{
    report::{Member, PageReport},
    text::{
        absence::{member_command_argument, warn_if_all_must_vote},
        display_domain_ascii,
        seats::SEAT_EXPLANATION,
    },
    vote_flow::{LoanFault, LoanSummary},
};
use djdns_base::{key::PublicKey, util::plural::format_percent};
use djdns_governance::limits::{BASIS_POINTS, LENDING_ROWS_MAX};
use maud::{Html, html};

use super::{
    Console, KEY_LOOKUPS_MAX, OwnKey, absences,
    charts::carriers::render_vote_weight_chart,
    form::FormState,
    markup::{
        StatusTone, build_url, render_sentence, render_timestamp, render_untrusted_text, sanitize,
        sentence_case,
    },
    message::render_message,
    proposals::{SentenceRenderer, hidden_field, render_signing_fields},
    ui::{self, card, equivalent_command, labelled_field},
};

/// The names of the fields of each delegate and her percentage.
pub(crate) const DELEGATE_FIELD_NAMES: [(&str, &str); LENDING_ROWS_MAX] = [
    ("to", "percent"),
    ("to-2", "percent-2"),
    ("to-3", "percent-3"),
    ("to-4", "percent-4"),
    ("to-5", "percent-5"),
    ("to-6", "percent-6"),
    ("to-7", "percent-7"),
    ("to-8", "percent-8"),
    ("to-9", "percent-9"),
    ("to-10", "percent-10"),
    ("to-11", "percent-11"),
    ("to-12", "percent-12"),
    ("to-13", "percent-13"),
    ("to-14", "percent-14"),
    ("to-15", "percent-15"),
    ("to-16", "percent-16"),
];

/// The rows that one fold of the form adds (choice: a vote is rarely split further).
const ROWS_PER_FOLD: usize = 3;
/// The most members from whom a list chooses (choice: a screen). On a larger page the name is typed.
pub(crate) const DROPDOWN_MEMBERS_MAX: usize = 30;

/// The pages on which the user lends or carries votes, or which absences endanger.
fn load_standings(console: &mut Console<'_>) -> Vec<LoanSummary> {
    let keys = console.keys.unwrap_or_default().iter().take(KEY_LOOKUPS_MAX);
    let keys: Vec<PublicKey> = keys.map(|own| own.public).collect();
    console.load_or_default(|client| client.fetch_loan_summaries(&keys))
}

/// The user's notices about loans and absences, for all pages.
pub(crate) fn render_loan_notices(console: &mut Console<'_>) -> Html {
    let mut notices = Vec::new();

    for standing in load_standings(console) {
        let page_id = standing.page_id.to_string();
        let people = build_url("page", &[("id", &page_id), ("show", "people")]);

        if let Some(warning) = &standing.lock {
            let seats = console.own_participant_keys(&page_id);
            let notice = absences::render_absence_warning(console, &standing, warning, &seats);
            notices.push(
                console.render_dismissible(&format!("{page_id} {}", warning.subject()), notice),
            );
        }
        if let Some(voters) = &standing.silent {
            let notice = absences::silence_notice(console, &standing, voters);
            notices.push(
                console.render_dismissible(&format!("{page_id} {}", voters.subject()), notice),
            );
        }

        for loan in &standing.loans {
            for fault in &loan.faults {
                let fact = sentence_case(&fault.message(&standing.page, console.people).fact);
                let body = html! { p { (render_untrusted_text(&fact)) ". " a href=(people) { "Change your loan" } } };
                let subject = format!("{} {}", loan.id, fault.subject());
                notices.push(
                    console.render_dismissible(&subject, ui::notice(StatusTone::Notice, "", body)),
                );
            }
        }

        for summary in standing.summaries() {
            let body = html! { p { (SentenceRenderer::for_console(console).render_text(&summary)) " " a href=(people) { "See who carries the votes" } } };
            let subject = format!("{page_id} {summary:?}");
            notices
                .push(console.render_dismissible(&subject, ui::notice(StatusTone::Dim, "", body)));
        }
    }

    html! { @for notice in notices { (notice) } }
}

/// The parts of a page's view of its people.
pub(crate) struct LendingSections {
    pub absences: Html,
    /// The user's loans, with the buttons that end them.
    pub own_vote: Html,
    /// The fold that lends the user's vote.
    pub lend: Html,
    pub chart: Html,
}

pub(crate) fn render_sections(
    console: &mut Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
    seat_lenders: &[PublicKey],
) -> LendingSections {
    let page_id = &page.summary.page_id.to_string();
    let standing = load_standings(console)
        .into_iter()
        .find(|standing| standing.page_id == page.summary.page_id);
    let carriers = console.load_or_default(|client| client.fetch_vote_distribution(page_id));
    let console = &*console;

    let warning = standing.as_ref().map(|standing| {
        html! {
            @if let Some(lock) = &standing.lock { (absences::render_absence_warning(console, standing, lock, seats)) }
            @if let Some(voters) = &standing.silent { (absences::silence_notice(console, standing, voters)) }
        }
    });
    let carried = html! {
        p .dim { (carriers.summary()) }
        (render_loan_faults(console, &carriers.faults))
        (render_vote_weight_chart(SentenceRenderer::for_console(console), &carriers))
        (equivalent_command(&["people", &display_domain_ascii(&page.summary.name), "lending"]))
    };
    let can_lend = !seats.is_empty() && page.roster.len() > 1;
    let form = LoanForm { console, page, seats, form: console.form_state("lend") };
    LendingSections {
        absences: warning.unwrap_or_default(),
        own_vote: html! { @if can_lend { (render_own_vote_status(console, page, seats, standing.as_ref(), seat_lenders)) } },
        lend: html! { @if can_lend { (form.render_collapsible()) } },
        chart: html! { @if carriers.lenders > 0 { (card("Who carries the votes", html! {}, carried)) } },
    }
}

fn render_loan_faults(console: &Console<'_>, faults: &[LoanFault]) -> Html {
    let list = html! { ul { @for fault in faults { li { (render_untrusted_text(&fault.to_clause(console.people))) } } } };
    html! { @if !faults.is_empty() { (ui::notice(StatusTone::Notice, "Some lent votes may not be cast", list)) } }
}

/// To whom a participant lends: "60 % of the vote to ben and 40 % of the vote to cleo".
pub(crate) fn describe_loans(console: &Console<'_>, one: &Member) -> Html {
    html! {
        @for (n, (to, share)) in one.delegates.iter().enumerate() {
            @if n > 0 { " and " }
            @if *share < BASIS_POINTS { (format_percent(*share)) " of " }
            "the vote to " (render_untrusted_text(&to.map_or_default(|to| console.people.person(&to))))
        }
        @if let Some(until) = one.away_until { ", ending " (render_timestamp(until, console.now)) }
    }
}

fn render_own_vote_status(
    console: &Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
    standing: Option<&LoanSummary>,
    seat_lenders: &[PublicKey],
) -> Html {
    let voice = SentenceRenderer::for_console(console);
    let is_summarized = |own: &OwnKey| {
        standing.is_some_and(|standing| standing.loans.iter().any(|loan| loan.lender == own.public))
    };
    // A large page lists only some participants, so the standing knows of more loans than the roster.
    let is_lender = |own: &&OwnKey| {
        is_summarized(own)
            || page.find_member(&own.public).is_some_and(|member| !member.delegates.is_empty())
    };

    html! {
        @for summary in standing.iter().flat_map(|standing| standing.summaries()) { p { (voice.render_text(&summary)) } }
        @if standing.is_some_and(|standing| !standing.loans.is_empty()) { p { a href="inbox#voted" { "See how it was cast" } } }
        @for own in seats.iter().filter(is_lender) {
            form .cluster method="post" action="do" {
                (hidden_field("page", &page.summary.page_id)) (render_signing_fields(std::slice::from_ref(own)))
                @if let Some(one) = page.find_member(&own.public).filter(|_| !is_summarized(own)) {
                    p { @if seats.len() == 1 { "You lend " } @else { (render_untrusted_text(&own.name)) " lends " } (describe_loans(console, one)) "." }
                }
                // A lent seat returns with the vote, and has the button for both.
                @if !seat_lenders.contains(&own.public) { button .secondary name="act" value="take-back" { "Take my vote back" } }
            }
        }
    }
}

struct LoanForm<'f, 's> {
    console: &'f Console<'s>,
    page: &'f PageReport,
    seats: &'f [OwnKey],
    form: FormState,
}

impl LoanForm<'_, '_> {
    fn field_error(&self, name: &str) -> &str {
        self.form.show_field_error(name).unwrap_or_default()
    }

    fn aria_invalid(&self, name: &str) -> Option<&'static str> {
        self.form.has_error_at(name).then_some("true")
    }

    fn uses_text_input(&self) -> bool {
        self.page.summary.participants > DROPDOWN_MEMBERS_MAX.min(self.page.roster.len())
    }

    /// The members, without the user if she has only one key here.
    fn delegate_candidates(&self) -> impl Iterator<Item = &Member> {
        self.page
            .roster
            .iter()
            .filter(|participant| !matches!(self.seats, [only] if only.public == participant.key))
    }

    fn render_collapsible(&self) -> Html {
        let form = &self.form;
        let rows = (self.page.summary.participants - 1).clamp(1, LENDING_ROWS_MAX);
        let until = html! { input type="date" name="until" value=(form.value_or("until", "")) aria-invalid=[self.aria_invalid("until")]; };

        html! {
            details .fold #lend open[form.is_refused()] {
                summary { "Lend your vote" }
                div {
                    p .dim { "While you are away, a friend's vote can count for you. If you vote yourself, your own vote counts." }
                    (self.render_all_must_vote_warning())
                    form method="post" action="do" {
                        (hidden_field("page", &self.page.summary.page_id)) (form.render_form_name_field())
                        (self.render_delegate_row(0))
                        (self.render_extra_rows(1, rows))
                        div .fields { (labelled_field("Until", until, "Until the end of that day. Without a date, until you take it back.", self.field_error("until"))) }
                        (self.render_seat_checkbox())
                        (super::seats::render_pruning_offer(form))
                        (form.render_signing_fields(self.seats))
                        button name="act" value="lend" { "Lend" }
                        @if self.uses_text_input() { (self.render_delegate_datalist()) }
                    }
                    (equivalent_command(&["delegate", &display_domain_ascii(&self.page.summary.name), "--to", "NAME=60", "--to", "NAME=40"]))
                }
            }
        }
    }

    fn render_all_must_vote_warning(&self) -> Html {
        let PageReport { summary, parameters, .. } = self.page;
        let Some(warning) =
            warn_if_all_must_vote(&summary.name, summary.participants, parameters.min_voters)
        else {
            return html! {};
        };
        ui::notice(StatusTone::Notice, "", render_message(&warning))
    }

    fn render_delegate_datalist(&self) -> Html {
        let keys = self.delegate_candidates().map(|participant| participant.key);
        html! {
            datalist #delegates { @for key in keys { option value=(sanitize(&member_command_argument(&key, self.console.people))) {} } }
        }
    }

    /// The rows from `first` to before `end`, a few in each fold.
    fn render_extra_rows(&self, first: usize, end: usize) -> Html {
        if first >= end {
            return html! {};
        }
        let next = end.min(first + ROWS_PER_FOLD);
        let is_used = DELEGATE_FIELD_NAMES[first..].iter().any(|(to, share)| {
            !self.form.value_or(to, "").is_empty() || !self.form.value_or(share, "").is_empty()
        });

        html! {
            details .fold id={ "delegates-" (first) } open[is_used] {
                summary { @if first == 1 { "Split it between several members" } @else { "More members" } }
                div { @for n in first..next { (self.render_delegate_row(n)) } (self.render_extra_rows(next, end)) }
            }
        }
    }

    fn render_delegate_row(&self, n: usize) -> Html {
        let (to, share) = DELEGATE_FIELD_NAMES[n];
        let chosen = self.form.value_or(to, "");
        let member = html! {
            @if self.uses_text_input() {
                input name=(to) list="delegates" required[n == 0] autocomplete="off" value=(chosen) aria-invalid=[self.aria_invalid(to)];
            } @else {
                select name=(to) required[n == 0] aria-invalid=[self.aria_invalid(to)] {
                    option value="" { "Choose a member" }
                    @for one in self.delegate_candidates() {
                        option value=(one.key) selected[one.key.to_string() == chosen] { (sanitize(&self.console.people.person(&one.key))) }
                    }
                }
            }
        };
        let percentage = html! { input name=(share) inputmode="decimal" value=(self.form.value_or(share, "")) aria-invalid=[self.aria_invalid(share)]; };

        html! {
            div .fields {
                @if n == 0 {
                    (labelled_field("Lend to", member, "", self.field_error(to)))
                    (labelled_field("Percent", percentage, "Members without a percentage share what is left. Any rest abstains.", self.field_error(share)))
                } @else {
                    (labelled_field(&format!("Member {}", n + 1), member, "", self.field_error(to)))
                    (labelled_field(&format!("Percent for member {}", n + 1), percentage, "", self.field_error(share)))
                }
            }
        }
    }

    /// The seat's checkbox.
    fn render_seat_checkbox(&self) -> Html {
        let form = &self.form;
        let refusal = |name| {
            let lines = html! { @for line in self.field_error(name).lines() { p { (render_sentence(line.trim_end_matches('.'))) "." } } };
            html! { @if form.has_error_at(name) { div role="alert" { (ui::notice(StatusTone::Notice, "", lines)) } } }
        };

        html! {
            label .check {
                input type="checkbox" name="seat" checked[form.has_value("seat", "on")] aria-describedby="seat-explanation";
                " Lend my seat too, so that I can switch this machine off"
            }
            p .dim .small #seat-explanation { (SEAT_EXPLANATION) " The member with the largest share gets the seat." }
            (refusal("seat"))
        }
    }
}
