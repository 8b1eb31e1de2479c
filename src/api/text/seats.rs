//! The sentences about lent seats (G6, S2).

use djdns_base::util::{
    message::{Message, Step, message, step},
    people::DisplayNames,
    plural::{format_count, format_percent, join_displayed, singular_or_plural},
};
use djdns_governance::lent_seats::SingleNodeRisk;
use djdns_page::name::Name;

use super::{
    display_domain,
    plain_text::sanitize,
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    problem::steps::{RemedyPlace, RemedyStep},
    seats::{
        DepartureForecast, DepartureKind, NodePower, OwnSeatLoan, SeatLoanObstacle,
        SeatLoanPreview, SeatLoanProblem, SeatOverview, SeatProblem,
    },
    sentence::ChangeDescription,
};

/// The vanished members that a sentence names (choice: a line or two).
const VANISHED_NAMED_MAX: usize = 8;

/// What a seat is, and what its loan trusts the delegate with.
pub const SEAT_EXPLANATION: &str = "Your seat is your signature on final changes. If you lend it, your \
    delegate's machine signs for you, and you can switch your machine off. That is more trust than a vote: you \
    cannot overrule a signature, and the seat returns only with a final change. It opens none of your services.";

/// The question after the description of what would remain without a delegate.
pub const DEPARTURE_QUESTION: &str = "Continue?";

/// Why a loan to a powerful node needs consent, with the default thresholds.
pub const CONCENTRATION_EXPLANATION: &str = "A machine that signs for over 30 % of the power can stall \
    the page. With 40 % it can fork the page, and with 70 % it can make anything final.";

/// A node as the subject of a sentence.
fn describe_node(node: &NodePower, people: &DisplayNames) -> String {
    match &node.owner {
        _ if node.is_this => "this machine".to_owned(),
        Some(owner) => format!("{}'s machine", people.brief_name(owner)),
        None => format!("the machine {}", node.node.stub()),
    }
}

/// The seats and the share of a node: `3 seats (42.85 %)`.
fn format_seat_share(node: &NodePower) -> String {
    format!("{} ({})", format_count(node.seats, "seat"), format_percent(node.share_bp))
}

fn risk_verb(risk: SingleNodeRisk) -> &'static str {
    match risk {
        SingleNodeRisk::Stall => "stall",
        SingleNodeRisk::Fork => "stall or fork",
        SingleNodeRisk::SealAlone => "make anything final in",
    }
}

/// Where a seat would go and what that node could do, or why the seat cannot be lent.
pub fn describe_loan_preview(preview: &SeatLoanPreview, people: &DisplayNames) -> Message {
    let page = display_domain(&preview.page);
    let target = match &preview.target {
        Ok(target) => target,
        Err(why) => {
            return describe_loan_obstacle(*why, &page, &people.brief_name(&preview.delegate));
        }
    };

    let fact =
        format!("{} would sign for {}", describe_node(target, people), format_seat_share(target));
    let risk = target.risk.map(|risk| format!("With that, it could {} {page}", risk_verb(risk)));
    Message::new(fact).cause(risk.unwrap_or_default())
}

fn describe_loan_obstacle(obstacle: SeatLoanObstacle, page: &str, delegate: &str) -> Message {
    let cause = match obstacle {
        SeatLoanObstacle::NotMember => format!("{delegate} is not a member of {page}"),
        SeatLoanObstacle::NoNode => format!("{delegate} has not chosen a machine for {page}"),
        SeatLoanObstacle::OwnMachine => format!("{delegate}'s seat is on a machine of yours"),
        SeatLoanObstacle::NoOwner => {
            format!("{delegate}'s seat is on a machine that no member has")
        }
        SeatLoanObstacle::NodeLost => format!("{delegate}'s machine was not seen for a week"),
        SeatLoanObstacle::Unsealed => {
            "Your last choice of a machine is not final yet. Try again after the next final change"
                .to_owned()
        }
    };
    message!("your seat cannot be lent to {delegate}").cause(cause)
}

pub fn explain_machine_list_full() -> Message {
    message!("your seat cannot be lent, because you list too many machines in this page")
        .step("Remove a machine that you no longer use")
        .step(step!(["djdns machines"] " lists them"))
        .joined(". ")
}

/// Says when the lender's machine may go off. `has_end`: the loan of the vote has an end.
pub fn describe_seat_lent(target: &NodePower, has_end: bool, people: &DisplayNames) -> Message {
    let end =
        "The end date is for the vote. The seat returns when you use djdns again after that date";
    message!("your seat moves to {} with the next final change", describe_node(target, people))
        .step("Keep your machine on until then")
        .step(step!(["djdns status"] " says when it may go off"))
        .joined(". ")
        .cause(if has_end { end } else { "" })
}

/// For a participant who has lent only her vote.
pub fn explain_seat_not_lent() -> Message {
    message!("your machine still has to sign final changes for you")
        .step(step!("Before you switch it off for long, lend your seat too, with " {"--seat"}))
}

/// For a participant who has changed the loan of her vote, but not of her seat.
pub fn explain_seat_loan_unchanged(delegate: &str) -> Message {
    message!("your seat stays lent to {delegate}")
        .step(step!({"--seat"} " moves it with the vote, and " {"--back"} " returns it"))
}

/// What is at stake if a member replaces a node that runs, but holds back its vote.
pub fn describe_withholding_node(page: &Name) -> Message {
    message!(
        "your old machine still runs, but has not signed an overdue change of {}", display_domain(page);
        "If it signs again, both machines vote for you, and the page can fork"
    )
    .step("If you have that machine, switch it off first. If it was stolen, also replace your key")
}

pub fn describe_seat_return(page: &Name) -> Message {
    message!(
        "your seat returns to this machine with the next final change of {}", display_domain(page);
        "From then on, changes need this machine's signature"
    )
}

pub fn explain_delayed_return() -> Message {
    message!("your seat cannot return before its loan is final")
        .step("Take it back again after the next final change")
}

/// Offers to lend the seat with the vote. `loan` has a target.
pub fn seat_loan_prompt(loan: &SeatLoanPreview, people: &DisplayNames) -> String {
    let delegate = people.brief_name(&loan.delegate);
    let question = format!("Lend your seat to {delegate} too?");

    // `consent_question` follows, and has the preview.
    if loan.needs_consent {
        return format!("{SEAT_EXPLANATION}\n{question}");
    }
    format!("{SEAT_EXPLANATION}\n{}\n{question}", describe_loan_preview(loan, people).to_text())
}

/// What a powerful node can do.
pub fn describe_powerful_node(node: &NodePower, page: &Name, people: &DisplayNames) -> String {
    let ability =
        node.risk.map(|risk| format!(", enough to {} {}", risk_verb(risk), display_domain(page)));
    let ability = ability.unwrap_or_default();
    format!("{} signs for {}{ability}", describe_node(node, people), format_seat_share(node))
}

/// Where a lent seat of the user is, and whether this machine may go off.
pub fn describe_own_loan(
    loan: &OwnSeatLoan,
    overview: &SeatOverview,
    people: &DisplayNames,
) -> String {
    let delegate = people.brief_name(&loan.delegate);
    if !loan.is_final {
        return format!(
            "your seat moves to {delegate} with the next final change: keep this machine on until then"
        );
    }

    match (&overview.here, loan.trouble) {
        (Some(_), _) => {
            format!("your seat is lent to {delegate}, but this machine signs for other seats")
        }
        (None, Some(_)) => format!("your seat is lent to {delegate}, and has to move"),
        (None, None) => format!("your seat is lent to {delegate}: this machine may go off"),
    }
}

/// For a delegate. `None` if this machine has borrowed no seat.
pub fn describe_borrowed_seats(overview: &SeatOverview) -> Option<String> {
    let here = overview.here.as_ref().filter(|here| here.borrowed > 0)?;
    Some(format!("this machine signs for {}: keep it on", format_count(here.borrowed, "lent seat")))
}

/// The lines about the seats of a page in `status`, without the problems.
pub fn status_lines(overview: &SeatOverview, people: &DisplayNames) -> Vec<String> {
    let own = overview.own.iter().map(|loan| describe_own_loan(loan, overview, people));
    let powerful =
        overview.powerful.iter().map(|node| describe_powerful_node(node, &overview.page, people));
    own.chain(describe_borrowed_seats(overview)).chain(powerful).collect()
}

impl SeatProblem {
    pub fn message(&self, people: &DisplayNames) -> Message {
        let lend_again = |lead: &str, page: &Name| step!("{lead} it again with " ["djdns delegate {} --to NAME --seat", quote_page_name(page)]);
        let take_back = |page: &Name| step!("take it back with " ["djdns delegate {} --back", quote_page_name(page)]);
        let take_over = |lead: &str, page: &Name| {
            step!("{lead}" ["djdns host {} --old-node-lost", quote_page_name(page)])
                .action(RemedyStep::TakeOverSeat { page: page.to_string() })
        };

        match self {
            SeatProblem::Concentrated { page, node } => Message::new(describe_powerful_node(node, page, people))
                .cause(format!("{} of them {} lent", node.borrowed, singular_or_plural(node.borrowed, "is", "are")))
                .step(lend_again("A lender can move her seat: lend", page))
                .joined(". ")
                .step(take_back(page))
                .joined(", or ")
                .step(Step::button(RemedyPlace::People(page.to_string()))),
            SeatProblem::Orphaned { page, node } => message!(
                "a machine that no member has any more signs for {} in {}", format_count(node.borrowed, "lent seat"), display_domain(page);
                "It is {}, with {} of the power", describe_node(node, people), format_percent(node.share_bp)
            )
            .step(lend_again("Only a lender can move her seat: lend", page))
            .joined(". ")
            .step(take_back(page))
            .joined(", or ")
            .step(
                step!("To remove the lenders who do not return within a month: " ["djdns people {} prune", quote_page_name(page)])
                    .action(RemedyPlace::People(page.to_string())),
            ),
            SeatProblem::Own { page, delegate, trouble } => {
                let delegate = people.brief_name(delegate);
                let cause = match trouble {
                    SeatLoanProblem::Ended => "although the loan of your vote has ended",
                    SeatLoanProblem::DelegateLeft => "who is no longer a member",
                    SeatLoanProblem::LeftBehind => "who has moved to another machine without it",
                    SeatLoanProblem::NodeLost | SeatLoanProblem::NoQuorum => {
                        "on a machine that is lost or was not seen for a week"
                    }
                };
                let fact = message!("your seat in {} is still lent to {delegate}, {cause}", display_domain(page));
                match trouble {
                    SeatLoanProblem::NoQuorum => fact
                        .cause("Too few machines can sign, so no final change can move the seat")
                        .step(take_over("If that machine is gone for good, run ", page))
                        .and(" here. If it still runs, the page can fork"),
                    _ => fact
                        .step(lend_again("Lend", page).action(RemedyPlace::Lending(page.to_string())))
                        .step(take_back(page).action(RemedyStep::TakeLoanBack { page: page.to_string() }))
                        .joined(", or "),
                }
            }
            SeatProblem::OnGoneMachine { page, machine } => message!(
                "your lost machine {} still makes changes of {} final for you", sanitize(machine), display_domain(page);
                "This machine takes over by itself when a peer confirms that its copy is current, unless your key has a passphrase"
            )
            .step(take_over("To take over now: ", page)),
            SeatProblem::AwaitsOldMachine { page } => message!(
                "your old machine still signs for you in {}, and it is off", display_domain(page);
                "This machine takes over with the next final change, which may need the old machine"
            )
            .step("If you can, start it once more")
            .joined(". ")
            .step(take_over("If it is gone for good: ", page)),
            SeatProblem::OldMachineWithholds { page } => message!(
                "your old machine runs, but has not signed the change that moves your seat in {}", display_domain(page);
                "It may be waiting for other machines"
            )
            .step("If you can, check it there")
            .joined(". ")
            .step(take_over("If it was stolen: ", page)),
            SeatProblem::AwaitsOtherMachine { page } => message!(
                "another machine signs for you in {}, and it is off", display_domain(page);
                "If you have taken back a lent seat, that is the machine of your former delegate"
            )
            .step("Have it started, if you can")
            .joined(". ")
            .step(take_over("If it is gone for good: ", page)),
            SeatProblem::OnLaterMachine { page, machine } => message!(
                "the machine {} has replaced the machine of the restored backup, and still signs in {}",
                sanitize(machine), display_domain(page)
            )
            .step(take_over("If it was yours and is gone for good, run ", page).and(" here"))
            .step(step!("If it still runs: " ["djdns repair --dismiss"]).action(RemedyStep::DismissRestore)),
            SeatProblem::NotLent { page, delegate } => {
                let word = quote_page_name(page);
                let delegate = sanitize(delegate);
                let again = step!("To see why, or to try again: " ["djdns delegate {word} --to {} --seat", shell_quote(&delegate)]);
                message!("your seat in {} was not lent to {delegate} when you joined, so this machine has to sign", display_domain(page))
                    .step(again.action(RemedyPlace::Lending(page.to_string())))
                    .step(step!("To keep the seat: " ["djdns host {word}"]).action(RemedyStep::Host { page: page.to_string() }))
            }
        }
    }
}

/// What is lent to a delegate: `17 votes and 16 seats are lent`.
fn format_loan_counts(departure: &DepartureForecast) -> String {
    let parts = [(departure.lenders, "vote"), (departure.borrowed, "seat")];
    let parts = parts.into_iter().filter(|(count, _)| *count > 0);
    let parts = join_displayed(parts.map(|(count, noun)| format_count(count, noun)), " and ");
    format!(
        "{parts} {} lent",
        singular_or_plural(departure.lenders + departure.borrowed, "is", "are")
    )
}

/// The votes and seats that would remain, in sentences without names.
fn describe_remaining_power(departure: &DepartureForecast) -> Vec<String> {
    let cause = match (departure.is_leaving, departure.borrowed) {
        _ if departure.closes_circle => {
            "This loan closes a circle, in which no one casts these votes"
        }
        _ if departure.loss == DepartureKind::Keys => {
            "Loans end with the old key, and only the lenders can lend again"
        }
        (true, _) => "Only the lenders can move their loans",
        (false, 0) => "The lent votes pass on to the next delegate",
        (false, _) => {
            "The lent votes pass on, but the lent seats stay on the machine. If it goes off, they are lost"
        }
    };
    let mut sentences = vec![
        cause.to_owned(),
        format!(
            "{} of the votes and {} of the seats would remain, and a change of members needs {} of both",
            format_percent(departure.votes_bp),
            format_percent(departure.seats_bp),
            format_percent(departure.needed_bp)
        ),
    ];

    if departure.locks_page() {
        sentences.push(format!(
            "{} would be locked until members return",
            display_domain(&departure.page)
        ));
    } else if departure.seats_bp < departure.needed_bp {
        sentences
            .push("The lenders have to move their seats before that machine goes off".to_owned());
    }
    sentences
}

/// The proposals that a new loan completes.
fn describe_passing_proposals(departure: &DepartureForecast, people: &DisplayNames) -> Message {
    let lines = departure
        .passing
        .iter()
        .map(|(id, subject)| format!("{} {}", id.short(), subject.in_plain_words(people)));
    message!("with your lent vote, {} would pass at once", format_count(departure.passing.len(), "open proposal"))
        .cause(join_displayed(lines, "\n"))
        .step(step!("To prevent that, reject first: " ["djdns vote {} ID --reject", quote_page_name(&departure.page)]))
}

/// What would remain without a delegate, and who has vanished.
pub fn describe_departure(departure: &DepartureForecast, people: &DisplayNames) -> Message {
    let delegates = match &departure.members[..] {
        [] => "this machine".to_owned(),
        [member] => people.brief_name(member),
        _ => "these members".to_owned(),
    };
    let fact = format!("{} to {delegates}", format_loan_counts(departure));
    let of_loans = Message::new(fact).cause(describe_remaining_power(departure).join("\n"));
    let message = if departure.passing.is_empty() {
        of_loans
    } else if departure.lenders + departure.borrowed > 0 {
        describe_passing_proposals(departure, people).then(of_loans)
    } else {
        describe_passing_proposals(departure, people)
    };
    if departure.vanished.is_empty() {
        return message;
    }

    let count = departure.vanished_count;
    let named =
        departure.vanished.iter().take(VANISHED_NAMED_MAX).map(|key| people.brief_name(key));
    let more = match count.saturating_sub(VANISHED_NAMED_MAX) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    message.cause(format!(
        "{} {} long been absent: {}{more}\n\
         If they are removed first, the remaining votes and seats weigh more",
        format_count(count, "member"),
        singular_or_plural(count, "has", "have"),
        join_displayed(named, ", ")
    ))
}

/// Tells the voters on a removal what would remain.
pub(crate) fn add_departure_notes(
    departure: &DepartureForecast,
    description: &mut ChangeDescription,
) {
    let delegates = singular_or_plural(departure.members.len(), "this member", "these members");
    let mut text = format!(
        "{} to {delegates}. {}.",
        format_loan_counts(departure),
        describe_remaining_power(departure).join(". ")
    );
    if departure.vanished_count > 0 {
        text += &format!(
            " Consider removing {} first.",
            format_count(departure.vanished_count, "vanished member")
        );
    }
    description.warn(text);
}

/// For a delegate who has given up a machine that has borrowed seats.
pub fn warn_of_orphaned_seats(seats: usize, page: &Name, is_lost: bool) -> Message {
    let seats = format_count(seats, "lent seat");
    if is_lost {
        return ask_lenders(message!("your lost machine signed for {seats} in {}", display_domain(page))).step(step!(
            "If its disk is destroyed or wiped, a machine that restores its backup with " ["restore --same-node"] " keeps the seats"
        ));
    }

    message!("your previous machine still has to sign for {seats} in {}", display_domain(page); "Only a lender can move her seat")
        .step(step!(
            "If you can, keep that machine on until the lenders have run " ["djdns delegate {} --to NAME --seat", quote_page_name(page)]
            " again"
        ))
        .joined(". ")
        .step(step!(
            "To move with the seats, back it up with its keys, wipe it, and restore it on a new machine with " ["restore --same-node"]
        ))
}

fn ask_lenders(fact: Message) -> Message {
    fact.cause("Only a lender can move her seat")
        .step(step!("Ask the lenders to run " ["djdns status"] ", which shows how"))
        .joined(". ")
}

/// The question of a restore.
pub const OLD_MACHINE_QUESTION: &str = "\
    This machine can take the old machine's place, with its seat and the seats that are lent to it.\n\
    Answer no if the old machine still works, or is lost or stolen: two machines with one key can fork a page.\n\
    Is the old machine's disk destroyed or wiped?";

/// After a restore with a new node key. `data_dir` is given if the backup has the old key.
pub fn warn_of_seats_on_old_node(
    seats: usize,
    page: &Name,
    data_dir: Option<&std::path::Path>,
) -> Message {
    let seats = format_count(seats, "lent seat");
    let fact = message!(
        "the old machine signed for {seats} in {}, and this machine does not",
        display_domain(page)
    );
    ask_lenders(fact).step(data_dir.map(|dir| {
        step!(
            ("If the old disk is destroyed or wiped, delete {} and restore with ", dir.display()) {"--same-node"} ", which keeps the seats"
        )
    }))
}

/// Confirms a newcomer's choice.
pub fn describe_planned_loan(delegate: &str) -> String {
    format!("once you are admitted, your vote and your seat are lent to {}", sanitize(delegate))
}
