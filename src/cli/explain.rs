//! `djdns explain`: why a name is answered as it is, and what is still missing.

use crate::json::{contract::prints, lookup::ExplanationJson};
use clap::Args;
use djdns_api::{
    lookup::{AnswerOrigin, AnswerReason, LookupResult, NameExplanation},
    problem::ProblemKind,
    sentence::ChangeReview,
    text::{
        answer_source, display_domain, plain_text::format_list_item, record_kinds,
        shell_word::shell_quote,
    },
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    AnswerStatus, ClientError, ProposalState, ResponseCode, Result, review::ReviewsById,
    signing::KeyNames, timeline,
};
use djdns_page::{name::Name, record::RecordType};

use super::{
    context::CommandContext,
    json,
    output::{TextColor, sanitize},
    proposals, resolve,
};
use crate::{
    proposals::{cards, cards::TerminalCardRenderer},
    table::{TextTable, text_cell},
};

/// Explain why a name is answered as it is.
///
/// Shows the answer, who set or removed the name, who agreed and why, and what is wrong.
/// --details adds the proofs. An answer that is not final yet has
/// enough votes, but another change of the same name can still replace it. Contested means that several such changes compete.
///
/// It also shows the local names, blocks, exceptions, rules and lists that cover the name, and which of them decides.
/// For a name outside the pages, it queries the address, and shows whether an upstream resolver, the
/// network's resolver or the cache answers it, and whether DNS64 makes its IPv6 addresses.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns explain brickwindows.ff.ct")]
#[command(add = prints::<ExplanationJson>())]
pub(crate) struct ExplainCommand {
    /// The domain name, a URL, or an IP address
    #[arg(value_parser = djdns_client::parse::parse_name_or_url)]
    name: Name,
}

impl ExplainCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let (name, rtype) = &resolve::build_question(context, self.name, RecordType::A);
        let (lookup, mut explained) = context.look_up_and_explain(name, *rtype, false)?;
        // Only a query shows which upstream resolver answers.
        if explained.status == AnswerStatus::OutsidePages && explained.code.is_none() {
            explained
                .reasons
                .push(AnswerReason::Extended(answer_source::describe_query_result(&lookup)));
        }

        if context.json {
            json::lookup::print_explanation(&explained)?;
        } else {
            if let Some(web) = context.find_web_target(name)? {
                context.show_note(web.lines(&name.to_host()));
            }
            ExplainCommand::show(context, &explained, &lookup)?;
            if !resolve::suggest_full_name(context, name, &lookup)
                && *rtype == RecordType::A
                && explained.owner.is_some()
                && explained.code == Some(ResponseCode::NxDomain)
                && lookup.records.is_empty()
            {
                context.show_note(step!(
                    "to propose or request this name: "
                    ["djdns set {} ADDRESS", shell_quote(name.to_host())]
                ));
            }
        }
        let data_dir = context.data_dir()?;
        if let Some(obstacle) = context.features().find_map(|feature| {
            feature.find_resolver_problem(&data_dir, name, explained.page.is_some())
        }) {
            context.warn_of_problem(&obstacle);
        } else if !context.json
            && !lookup.records.is_empty()
            && is_bypassed_by_system(context, &explained)?
        {
            context.show_note(
                message!("other programs on this machine do not ask djdns for this name")
                    .step(step!("To change that: "["djdns system enable"]))
                    .joined(". "),
            );
        }

        match explained.code {
            Some(ResponseCode::NoError) | None => Ok(()),
            Some(ResponseCode::NxDomain) => {
                Err(ClientError::not_found(format!("{name} does not exist (NXDOMAIN)")))
            }
            Some(code) => Err(ClientError::refused(format!("{name} cannot be resolved ({code})"))),
        }
    }

    fn show(
        context: &mut CommandContext,
        explanation: &NameExplanation,
        lookup: &LookupResult,
    ) -> Result<()> {
        // Such as `localhost`.
        let is_built_in =
            explanation.page.is_none() && explanation.code == Some(ResponseCode::NoError);
        let (paint, status) = match explanation.status {
            AnswerStatus::Final if explanation.is_made_up() => {
                (TextColor::Notice, "final in the demonstration")
            }
            AnswerStatus::Final => (TextColor::Good, "final"),
            AnswerStatus::NotFinal => (TextColor::Notice, "not final yet"),
            AnswerStatus::Contested => (TextColor::Notice, "contested"),
            AnswerStatus::NotFound if is_built_in => (TextColor::Dim, "built in"),
            AnswerStatus::NotFound => (TextColor::Dim, "not found"),
            AnswerStatus::OutsidePages => (TextColor::Dim, "outside the pages"),
            AnswerStatus::Unknown => (TextColor::Dim, "unknown"),
        };
        let style = context.style;
        let status = style.paint(paint, status);
        let mut out = format!("{}: {status}\n", sanitize(&explanation.name.to_string()));
        out += &render_answer(context, explanation, lookup);
        if !context.details {
            out += &render_decision(context, explanation)?;
            out += &render_other_reasons(context, explanation);
            return context.print_paged(&out);
        }

        let known = KeyNames::load(context);
        for sentence in explanation.sentences(known.people()) {
            out += &format_list_item(&sentence);
        }
        if let Some(page) = &explanation.page {
            out += &resolve::render_trace_page(page, style, false);
        }
        let cards = TerminalCardRenderer::new(&known, style);
        for last in timeline::fetch_last_changes(context, explanation) {
            out.extend(last.row.map(|row| cards.render_final_change(&row)));
        }
        if !explanation.operations.is_empty() {
            out += &proposals::render_operations(
                &explanation.operations,
                &known,
                style,
                &ReviewsById::default(),
            );
        }
        context.print_paged(&out)
    }
}

/// The records of the name, and the end of its aliases.
fn render_answer(
    context: &mut CommandContext,
    explained: &NameExplanation,
    lookup: &LookupResult,
) -> String {
    let sets = context.entry_records(explained);
    let mut table = TextTable::new(["", "", ""]);
    let mut records = Vec::new();
    // A site or a service has a note of its own.
    for set in
        sets.iter().filter(|set| !matches!(set.rtype, RecordType::SITE | RecordType::SERVICE))
    {
        records
            .extend(set.rdata.iter().filter_map(|data| record_kinds::describe(set.rtype, &data.0)));
    }
    for record in record_kinds::sort_for_listing(records.iter()) {
        table.add_row([
            text_cell(""),
            text_cell(record.label.to_lowercase()),
            text_cell(sanitize(&record.value_with_detail())),
        ]);
    }
    let is_local =
        lookup.forwarded.as_ref().is_some_and(|from| from.origin == AnswerOrigin::Override)
            && lookup.records.first().is_some_and(|first| {
                // A page's alias may lead to a local name too.
                first.rtype != RecordType::CNAME || sets.iter().all(|set| set.rtype != first.rtype)
            });
    for record in lookup.records.iter().filter(|record| {
        is_local || sets.iter().all(|set| set.rtype != record.rtype) || record.name != lookup.name
    }) {
        let is_replacement = is_local && !sets.is_empty();
        let kind = match record.rtype {
            RecordType::A if is_replacement => "address here",
            RecordType::A => "address",
            RecordType::PTR => "name",
            _ if is_replacement => "alias here",
            _ => "alias",
        };
        table.add_row([
            text_cell(""),
            text_cell(kind),
            text_cell(sanitize(record.data.trim_end_matches('.'))),
        ]);
    }

    let fault = lookup.missing_alias_target().map(|target| {
        format_list_item(&format!("the alias leads nowhere: {target} does not exist"))
    });
    let fault = fault
        .or_else(|| lookup.has_alias_loop().then(|| format_list_item("the aliases form a loop")));
    table.render(context.style) + &fault.unwrap_or_default()
}

/// The change that is served, and the proposals that may replace it.
fn render_decision(context: &mut CommandContext, explained: &NameExplanation) -> Result<String> {
    let Some(step) = &explained.page else { return Ok(String::new()) };
    let page = step.page.to_string();
    let served = explained.set_by().or(step.operation);

    let mut waiting = explained.operations.clone();
    waiting.retain(|proposal| {
        let is_replaced = proposal.state == ProposalState::Ratified
            && served.is_some()
            && explained.status != AnswerStatus::Contested;
        proposal.changes_records()
            && Some(proposal.id) != served
            && !is_replaced
            && proposal.state != ProposalState::Withdrawn
    });

    // A change that is not final yet is no row of the timeline. A light copy has no reviews.
    let unsealed = served.filter(|_| explained.set_by().is_none());
    let ids = waiting.iter().map(|proposal| proposal.deciding_batch().unwrap_or(proposal.id));
    let reviews = &context.fetch_reviews(&page, ids.chain(unsealed)).unwrap_or_default();
    let cards =
        TerminalCardRenderer { known: &context.load_key_names(), reviews, style: context.style };
    let mut out = match unsealed.map(|id| (id, reviews.get(id))) {
        Some((_, Some(review))) => {
            cards.render_change(review) + &render_lent_votes(review, cards.known)
        }
        Some((id, None)) => format!("set by the proposal {}\n", id.short()),
        None => render_last_changes(context, explained, &cards),
    };
    out.extend(waiting.iter().filter_map(|proposal| cards.render_operation(proposal)));

    let seal = cards::fetch_next_seal_status(context, &page, &[], &explained.operations)?;
    out.extend(
        seal.and_then(|seal| cards::describe_finality_delay(&seal, cards.known))
            .map(|why| format_list_item(&why)),
    );
    Ok(out)
}

/// The rows of the timeline that have set or removed the name.
fn render_last_changes(
    context: &mut CommandContext,
    explained: &NameExplanation,
    cards: &TerminalCardRenderer<'_>,
) -> String {
    let mut out = String::new();
    for last in timeline::fetch_last_changes(context, explained) {
        out += &match &last.row {
            Some(row) => cards.render_final_change(row),
            None => format!(
                "last changed by the proposal {}, which this machine's history lacks\n",
                last.operation.short()
            ),
        };
    }

    match (explained.set_by(), &explained.page) {
        _ if !out.is_empty() => out,
        (Some(id), _) => format!("set by the proposal {}\n", id.short()),
        (None, Some(page)) if explained.status == AnswerStatus::Final => {
            format!("unchanged since {} was founded\n", display_domain(&page.name))
        }
        _ => out,
    }
}

/// Whose votes count with lent power.
fn render_lent_votes(review: &ChangeReview, known: &KeyNames) -> String {
    let voters =
        review.votes.iter().flat_map(|votes| votes.agreed.named.iter().chain(&votes.against.named));
    let names: Vec<String> = voters
        .filter(|voter| voter.has_lent_power)
        .map(|voter| known.display_name(&voter.key))
        .collect();
    if names.is_empty() {
        String::new()
    } else {
        sanitize(&format!("  Lent votes count with {}.\n", names.join(" and ")))
    }
}

/// The reasons that the first line and the decision do not give.
fn render_other_reasons(context: &mut CommandContext, explained: &NameExplanation) -> String {
    let mut rest = explained.clone();
    rest.reasons.retain(|reason| match reason {
        AnswerReason::Final { .. }
        | AnswerReason::NotFinal { .. }
        | AnswerReason::NoEntry { .. }
        | AnswerReason::Operation { .. } => false,
        AnswerReason::Problem(problem) => {
            !matches!(problem.kind, ProblemKind::SealBlocked(_) | ProblemKind::SealPending(_))
        }
        _ => true,
    });
    rest.sentences(context.load_key_names().people())
        .iter()
        .map(|sentence| format_list_item(sentence))
        .collect()
}

/// Whether the name is in a real page, and the system's resolver cannot be using this node.
fn is_bypassed_by_system(
    context: &mut CommandContext,
    explained: &NameExplanation,
) -> Result<bool> {
    if explained.page.is_none() || explained.is_made_up() {
        return Ok(false);
    }
    let data_dir = context.data_dir()?;
    let is_nameserver = context.features().any(|feature| feature.is_nameserver(&data_dir))
        || context.node_status()?.dns.iter().any(|address| address.port() == 53);
    Ok(!is_nameserver)
}
