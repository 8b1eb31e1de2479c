//! `djdns people lending`: who carries the votes of a club, and what became of the user's lent vote.

use djdns_api::{
    review::LentVote,
    sentence::ChangeReview,
    text::{plain_text::format_list_item, sentence::ReaderContext, shell_word::quote_page_name},
    vote_flow::{LoanFault, LoanSummary, OutgoingLoan, VoteDistribution},
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::plural::{format_count, format_padded_percent},
};
use djdns_client::{Result, attendance::MemberListLength, signing::KeyNames, vote_flow::sole_key};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    context::CommandContext,
    output,
    output::{TerminalStyle, TextColor},
    table::{TextTable, number_cell, text_cell},
};

/// The JSON output. Shares are in basis points.
#[derive(Serialize, JsonSchema)]
pub(crate) struct LendingJson {
    page: String,
    page_id: String,
    members: usize,
    lenders: usize,
    /// The strongest members who do not lend.
    carriers: Vec<VoteHolderJson>,
    abstains_bp: u16,
    faults: Vec<LoanFaultJson>,
    own_loans: Vec<LoanJson>,
    own_votes: Vec<LentVoteJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct VoteHolderJson {
    key: String,
    own_bp: u16,
    share_bp: u16,
    lenders: usize,
    is_silent: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LoanFaultJson {
    kind: &'static str,
    keys: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LoanJson {
    lender: String,
    ends: Vec<(String, u16)>,
    abstains_bp: u16,
    faults: Vec<LoanFaultJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LentVoteJson {
    proposal: Id,
    lender: PublicKey,
    agreed_bp: u16,
    against_bp: u16,
}

impl LoanFaultJson {
    fn new(fault: &LoanFault) -> LoanFaultJson {
        let (kind, keys) = match fault {
            LoanFault::Circle { members, .. } => ("circle", members.clone()),
            LoanFault::TooManyHops => ("too_many_hops", Vec::new()),
            LoanFault::Departed(key) => ("departed", vec![*key]),
            LoanFault::Unseen(key, _) => ("unseen", vec![*key]),
            LoanFault::NotVoting(key, _) => ("not_voting", vec![*key]),
        };
        LoanFaultJson { kind, keys: keys.iter().map(ToString::to_string).collect() }
    }
}

impl LoanJson {
    fn new(loan: &OutgoingLoan) -> LoanJson {
        LoanJson {
            lender: loan.lender.to_string(),
            ends: loan.ends.iter().map(|(key, share)| (key.to_string(), *share)).collect(),
            abstains_bp: loan.abstains,
            faults: loan.faults.iter().map(LoanFaultJson::new).collect(),
        }
    }
}

pub(super) fn show(context: &mut CommandContext, club: &str, key: Option<&str>) -> Result<()> {
    let page = context.page_attendance(club, MemberListLength::Short)?;
    let carriers = context.fetch_vote_distribution(club)?;
    let keys = context.selected_or_own_keys(key)?;
    let standing =
        context.fetch_loan_summaries(&keys)?.into_iter().find(|summary| summary.page_id == page.id);
    let loans = standing.as_ref().map_or(&[][..], |standing| &standing.loans);

    let mut reviews = Vec::new();
    if !loans.is_empty() {
        let voted =
            context.list_voted_proposals(loans.iter().map(|loan| loan.lender.raw()).collect())?;
        let of_page = voted.into_iter().filter(|voted| voted.page_id == page.id);
        reviews.extend(of_page.flat_map(|voted| ChangeReview::all(voted.changes)));
    }
    let lent_votes: Vec<(&ChangeReview, &LentVote)> = reviews
        .iter()
        .flat_map(|review| {
            review
                .votes
                .iter()
                .flat_map(|votes| &votes.lent)
                .map(move |lent_vote| (review, lent_vote))
        })
        .collect();

    if context.json {
        let carrier_rows = carriers.strongest.iter().map(|carrier| VoteHolderJson {
            key: carrier.key.to_string(),
            own_bp: carrier.own,
            share_bp: carrier.share,
            lenders: carrier.lenders,
            is_silent: carrier.is_silent,
        });
        let vote_rows = lent_votes.iter().map(|(review, vote)| LentVoteJson {
            proposal: review.id,
            lender: vote.lender,
            agreed_bp: vote.agreed.0,
            against_bp: vote.against.0,
        });
        return output::print_json(&LendingJson {
            page: page.name.to_string(),
            page_id: page.id.to_string(),
            members: carriers.members,
            lenders: carriers.lenders,
            carriers: carrier_rows.collect(),
            abstains_bp: carriers.abstains,
            faults: carriers.faults.iter().map(LoanFaultJson::new).collect(),
            own_loans: loans.iter().map(LoanJson::new).collect(),
            own_votes: vote_rows.collect(),
        });
    }

    let known = context.load_key_names();
    let own = sole_key(&keys);
    let reader = ReaderContext { people: known.people(), own };

    let mut out = format!(
        "{}\n{}",
        carriers.summary(),
        render_vote_holders(&carriers, &known, context.style)
    );
    for fault in &carriers.faults {
        out += &context
            .style
            .paint(TextColor::Notice, &format_list_item(&fault.to_clause(known.people())));
    }
    for summary in standing.iter().flat_map(LoanSummary::summaries) {
        out += &format!("\n{}\n", summary.line(reader));
    }
    for (review, vote) in lent_votes {
        let sentence = review.sentence(reader).line(reader);
        out += &format_list_item(&format!(
            "{sentence} ({})\n{}",
            review.shown_id().short(),
            vote.describe().line(reader)
        ));
    }
    context.print_paged(&out)
}

fn render_vote_holders(
    carriers: &VoteDistribution,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let mut table = TextTable::new(["MEMBER", "CARRIES", "OWN", "LENDERS"]);
    for carrier in &carriers.strongest {
        table.add_row([
            text_cell(known.display_name(&carrier.key)),
            number_cell(format_padded_percent(carrier.share)),
            number_cell(format_padded_percent(carrier.own)),
            number_cell(carrier.lenders),
        ]);
    }

    let mut rest = |label: String, share: u16| {
        table.add_row([
            text_cell(label),
            number_cell(format_padded_percent(share)),
            text_cell(""),
            text_cell(""),
        ]);
    };
    if carriers.others > 0 {
        rest(format!("({})", format_count(carriers.others, "more member")), carriers.others_share);
    }
    if carriers.abstains > 0 {
        rest("(abstains)".to_owned(), carriers.abstains);
    }
    table.render(style)
}

/// The lines of `djdns status` about what the user lends and carries.
pub(crate) fn render_status_lines(
    standings: &[LoanSummary],
    keys: &[PublicKey],
    known: &KeyNames,
) -> String {
    let own = sole_key(keys);
    let reader = ReaderContext { people: known.people(), own };

    let mut out = String::new();
    for standing in standings {
        let summaries = standing.summaries();
        for summary in &summaries {
            out += &format!("{}\n", summary.line(reader));
        }
        if !summaries.is_empty() {
            let club = quote_page_name(&standing.selector);
            out += &format!("  More about lent votes: `djdns people {club} lending`\n");
        }
    }
    out
}
