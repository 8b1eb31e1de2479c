//! Shows one proposal or request, open or ended, for `inbox ID`, `proposals ID` and `page history ID`.

use djdns_api::{
    review::FinalChange,
    sentence::ChangeReview,
    text::review::standing,
    timeline::{ProposalCard, ProposalPlace},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_client::{ErrorKind, ProposalList, ProposalState, Result, proposal::NamedItem};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    ProposalDisplayData, ProposalsJson,
    cards::{self, TerminalCardRenderer},
    render_proposal_list,
};
use crate::{context::CommandContext, output, request};

/// The JSON output. The lists are empty if the page no longer remembers the proposal.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SingleListing<'a> {
    id: Id,
    page_id: Id,
    /// `None` for a batch whose changes are in several states.
    state: Option<&'static str>,
    /// The keys of the first members without a vote, and the number of the rest.
    not_voted: Vec<PublicKey>,
    not_voted_more: usize,
    /// The correction for which its author has withdrawn it, or else the conflicting proposal that has become final.
    replaced_by: Option<Id>,
    #[serde(flatten)]
    listing: ProposalsJson<'a>,
}

pub(crate) fn show(context: &mut CommandContext, item: &NamedItem) -> Result<()> {
    let place = match item {
        NamedItem::Proposal(place) => place,
        NamedItem::Request(request) => return request::show(context, request),
    };
    let card = context.proposal_card(place)?;
    let page = place.page.to_string();
    let report = match context.find_proposal(&page, &place.id.to_string()) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        found => Some(found?),
    };

    if context.json {
        return print_json(place, card, report);
    }
    let text = render(context, place, card, report)?;
    context.print_paged(&text)
}

fn print_json(
    place: &ProposalPlace,
    card: ProposalCard,
    report: Option<ProposalList>,
) -> Result<()> {
    let ProposalList { page, batches, proposals, more } = report.unwrap_or_else(|| ProposalList {
        page: card.change.page.name.to_string(),
        batches: Vec::new(),
        proposals: Vec::new(),
        more: 0,
    });
    let batches = output::to_json_reports(&batches);
    let operations = output::to_json_reports(&proposals);

    output::print_json(&SingleListing {
        id: place.id,
        page_id: place.page,
        state: card.state.map(ProposalState::as_str),
        not_voted: card.not_voted.named.into_iter().map(|voter| voter.key).collect(),
        not_voted_more: card.not_voted.more,
        replaced_by: card.replaced_by,
        listing: ProposalsJson { page, batches, operations, more },
    })
}

fn render(
    context: &mut CommandContext,
    place: &ProposalPlace,
    card: ProposalCard,
    report: Option<ProposalList>,
) -> Result<String> {
    let ProposalCard { change, state, is_open, final_since, not_voted, replaced_keys, .. } = card;
    let review = ChangeReview::of(change);
    let known = context.load_key_names().with_replaced_keys(&replaced_keys);
    let cards = TerminalCardRenderer::new(&known, context.style);

    let operation =
        report.iter().flat_map(|report| &report.proposals).find(|found| found.id == place.id);
    let batch = operation.and_then(|operation| operation.batch);

    let mut footer = Vec::new();
    footer.extend(standing::not_voted(&not_voted, is_open, known.reader()));
    footer.extend(batch.map(standing::part_of_batch));
    footer.extend(standing::next_step(&review, state));
    let footer = cards.footer(&footer.join("\n"));

    let card = match (final_since, report) {
        (Some(time), report) if !context.details || report.is_none() => {
            cards.render_final_change(&FinalChange { review, time, can_undo: false, replaced_keys })
        }
        (_, Some(ProposalList { batches, mut proposals, .. })) => {
            // The card of a batch has its changes.
            proposals.retain(|proposal| proposal.id == place.id);
            let next_seal =
                cards::fetch_next_seal_status(context, &place.selector, &batches, &proposals)?;
            let descriptions =
                ProposalDisplayData { known, reviews: vec![review].into(), next_seal };
            render_proposal_list(context, &place.selector, &batches, &proposals, &descriptions)
        }
        (_, None) => cards.render_change(&review) + &cards.footer(&standing::forgotten(place.id)),
    };
    Ok(card + &footer)
}
