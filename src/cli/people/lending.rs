//! `djdns people lending`: who carries the votes of a club, and what became of the user's lent vote.

use serde::Serialize;

use crate::{
    api::{
        review::LentVote,
        sentence::ChangeReview,
        vote_flow::{VoteDistribution, OutgoingLoan, LoanFault, LoanSummary},
    },
    cli::{
        context::Context,
        output::{self, Paint, Style},
        table::{Table, number, text},
    },
    client::{Result, attendance::MemberListLength, signing::KeyNames, vote_flow::sole_key},
    key::PublicKey,
    text::{plain_text::list_item, sentence::Reader, shell_word::typed_page},
    util::plural::{counted, padded_percent},
};

/// The JSON output. Shares are in basis points.
#[derive(Serialize)]
struct Report {
    page: String,
    page_id: String,
    members: usize,
    lenders: usize,
    /// The strongest members who do not lend.
    carriers: Vec<CarrierRow>,
    abstains_bp: u16,
    faults: Vec<FaultRow>,
    own_loans: Vec<LoanRow>,
    own_votes: Vec<VoteRow>,
}

#[derive(Serialize)]
struct CarrierRow {
    key: String,
    own_bp: u16,
    share_bp: u16,
    lenders: usize,
    is_silent: bool,
}

#[derive(Serialize)]
struct FaultRow {
    kind: &'static str,
    keys: Vec<String>,
}

#[derive(Serialize)]
struct LoanRow {
    lender: String,
    ends: Vec<(String, u16)>,
    abstains_bp: u16,
    faults: Vec<FaultRow>,
}

#[derive(Serialize)]
struct VoteRow {
    proposal: String,
    lender: String,
    agreed_bp: u16,
    against_bp: u16,
}

impl FaultRow {
    fn new(fault: &LoanFault) -> FaultRow {
        let (kind, keys) = match fault {
            LoanFault::Circle { members, .. } => ("circle", members.clone()),
            LoanFault::TooManyHops => ("too_many_hops", Vec::new()),
            LoanFault::Departed(key) => ("departed", vec![*key]),
            LoanFault::Unseen(key, _) => ("unseen", vec![*key]),
            LoanFault::NotVoting(key, _) => ("not_voting", vec![*key]),
        };
        FaultRow { kind, keys: keys.iter().map(ToString::to_string).collect() }
    }
}

impl LoanRow {
    fn new(loan: &OutgoingLoan) -> LoanRow {
        LoanRow {
            lender: loan.lender.to_string(),
            ends: loan.ends.iter().map(|(key, share)| (key.to_string(), *share)).collect(),
            abstains_bp: loan.abstains,
            faults: loan.faults.iter().map(FaultRow::new).collect(),
        }
    }
}

pub(super) fn show(context: &mut Context, club: &str, key: Option<&str>) -> Result<()> {
    let page = context.page_attendance(club, MemberListLength::Short)?;
    let carriers = context.fetch_vote_distribution(club)?;
    let keys = context.selected_or_own_keys(key)?;
    let standing = context.fetch_loan_summaries(&keys)?.into_iter().find(|summary| summary.page_id == page.id);
    let loans = standing.as_ref().map_or(&[][..], |standing| &standing.loans);

    let mut reviews = Vec::new();
    if !loans.is_empty() {
        let voted = context.list_voted_proposals(loans.iter().map(|loan| loan.lender.raw()).collect())?;
        let of_page = voted.into_iter().filter(|voted| voted.page_id == page.id);
        reviews.extend(of_page.flat_map(|voted| ChangeReview::all(voted.changes)));
    }
    let lent_votes: Vec<(&ChangeReview, &LentVote)> = reviews
        .iter()
        .flat_map(|review| review.votes.iter().flat_map(|votes| &votes.lent).map(move |lent_vote| (review, lent_vote)))
        .collect();

    if context.json {
        let carrier_rows = carriers.strongest.iter().map(|carrier| CarrierRow {
            key: carrier.key.to_string(),
            own_bp: carrier.own,
            share_bp: carrier.share,
            lenders: carrier.lenders,
            is_silent: carrier.is_silent,
        });
        let vote_rows = lent_votes.iter().map(|(review, vote)| VoteRow {
            proposal: review.id.to_string(),
            lender: vote.lender.clone(),
            agreed_bp: vote.agreed.0,
            against_bp: vote.against.0,
        });
        return output::print_json(&Report {
            page: page.name.to_string(),
            page_id: page.id.to_string(),
            members: carriers.members,
            lenders: carriers.lenders,
            carriers: carrier_rows.collect(),
            abstains_bp: carriers.abstains,
            faults: carriers.faults.iter().map(FaultRow::new).collect(),
            own_loans: loans.iter().map(LoanRow::new).collect(),
            own_votes: vote_rows.collect(),
        });
    }

    let known = context.people();
    let own = sole_key(&keys);
    let reader = Reader { people: known.people(), own: own.as_deref() };

    let mut out = format!("{}\n{}", carriers.summary(), table(&carriers, &known, context.style));
    for fault in &carriers.faults {
        out += &context.style.paint(Paint::Notice, &list_item(&fault.clause(known.people())));
    }
    for summary in standing.iter().flat_map(LoanSummary::summaries) {
        out += &format!("\n{}\n", summary.line(reader));
    }
    for (review, vote) in lent_votes {
        let sentence = review.sentence(reader).line(reader);
        out += &list_item(&format!(
            "{sentence} ({})\n{}",
            review.id.short(),
            vote.text().line(reader)
        ));
    }
    context.print_paged(&out)
}

fn table(carriers: &VoteDistribution, known: &KeyNames, style: Style) -> String {
    let mut table = Table::new(["MEMBER", "CARRIES", "OWN", "LENDERS"]);
    for carrier in &carriers.strongest {
        table.row([
            text(known.display_name(&carrier.key)),
            number(padded_percent(carrier.share)),
            number(padded_percent(carrier.own)),
            number(carrier.lenders),
        ]);
    }

    let mut rest = |label: String, share: u16| {
        table.row([text(label), number(padded_percent(share)), text(""), text("")]);
    };
    if carriers.others > 0 {
        rest(format!("({})", counted(carriers.others, "more member")), carriers.others_share);
    }
    if carriers.abstains > 0 {
        rest("(abstains)".to_owned(), carriers.abstains);
    }
    table.render(style)
}

/// The lines of `djdns status` about what the user lends and carries.
pub(in crate::cli) fn status_lines(
    standings: &[LoanSummary],
    keys: &[PublicKey],
    known: &KeyNames,
) -> String {
    let own = sole_key(keys);
    let reader = Reader { people: known.people(), own: own.as_deref() };

    let mut out = String::new();
    for standing in standings {
        let summaries = standing.summaries();
        for summary in &summaries {
            out += &format!("{}\n", summary.line(reader));
        }
        if !summaries.is_empty() {
            let club = typed_page(&standing.selector);
            out += &format!("  More about lent votes: `djdns people {club} lending`\n");
        }
    }
    out
}
