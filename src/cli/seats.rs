//! The questions about lent seats: the offer to lend, and what would remain without a delegate (G6).

use djdns_api::{
    limits::REVIEW_PARTS_MAX,
    seats::DepartureForecast,
    text::{member_batch, seats as text, shell_word::quote_page_name},
};
use djdns_base::{
    key::PublicKey,
    util::{
        message::{message, step},
        plural::to_strings,
    },
};
use djdns_client::{
    ClientError, DelegateOptions, JoinRequest, ProposeOptions, QuestionKind, Result, TrustedPage,
    propose::batch_size::PruningPlan,
    seats::{LeavingMember, pick_seat_delegate, planned::LoanChoice},
    signing,
    signing::KeyNames,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, members, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct PruningJson {
    proposed: usize,
    members: Vec<String>,
}

/// Offers a user at a terminal to lend the seat with the vote, and puts the reply into `options`.
pub(super) fn offer_seat_loan(
    context: &mut CommandContext,
    page: &str,
    lender: PublicKey,
    to: &[(PublicKey, u16)],
    options: &mut DelegateOptions,
) -> Result<()> {
    let Some(delegate) = pick_seat_delegate(to).filter(|delegate| *delegate != lender) else {
        return Ok(());
    };
    if !context.may_ask(QuestionKind::Dialogue) || signing::is_demo_key(&lender) {
        return Ok(());
    }

    let preview = context.preview_seat_loan(page, lender, delegate)?;
    let known = KeyNames::load(context);
    if preview.target.is_err() {
        context.show_note(text::describe_loan_preview(&preview, known.people()));
        return Ok(());
    }

    options.seat = context.confirm(&text::seat_loan_prompt(&preview, known.people()))?;
    Ok(())
}

/// Remembers a newcomer's choice with her request to join.
pub(super) fn save_loan_choice(
    context: &CommandContext,
    trusted: &TrustedPage,
    request: Option<&JoinRequest>,
    choice: Option<&LoanChoice>,
) -> Result<()> {
    if let Some(request) = request {
        context.save_planned_loan(trusted.page, request.key, choice.cloned())?;
    }

    match (choice, request) {
        (None, _) => {}
        (Some(choice), Some(_)) => {
            context.show_note(format!(
                "{}\n{}",
                text::describe_planned_loan(&choice.delegate),
                text::SEAT_EXPLANATION
            ));
        }
        (Some(_), None) => {
            context.warn(message!("--lend-to counts only with a request to join").step(step!(
                           "A member lends with "
                           ["djdns delegate {} --to NAME --seat", quote_page_name(&trusted.name)]
            )));
        }
    }
    Ok(())
}

/// Shows what would remain before a member leaves. Returns `false` if the user has chosen to remove vanished members first.
pub(super) fn confirm_removal(
    context: &mut CommandContext,
    page: &str,
    leaver: LeavingMember<'_>,
    key: Option<&str>,
    yes: bool,
) -> Result<bool> {
    let departure = context.forecast_removal(page, leaver);
    confirm_departure(context, page, departure.as_deref(), key, yes)
}

/// [`confirm_removal`] for any departure.
pub(super) fn confirm_departure(
    context: &mut CommandContext,
    page: &str,
    departure: Option<&DepartureForecast>,
    key: Option<&str>,
    yes: bool,
) -> Result<bool> {
    let Some(departure) = departure else { return Ok(true) };
    let preview = text::describe_departure(departure, KeyNames::load(context).people());
    let has_vanished = !departure.vanished.is_empty();

    if has_vanished
        && !yes
        && context.may_ask(QuestionKind::Dialogue)
        && context.confirm(&format!("{}\nPropose to remove them first?", preview.to_text()))?
    {
        let pruning = context.plan_pruning(page, key, &departure.members)?;
        if let Some(PruningPlan { members, size }) = &pruning
            && let Some(duration) = member_batch::duration(members.len(), size.seal_interval)
            && !context.confirm(&format!("{duration}\nContinue?"))?
        {
            return Err(ClientError::refused("nothing was changed"));
        }

        let options = ProposeOptions { key: key.map(str::to_owned), ..ProposeOptions::default() };
        let summary = propose_removing_vanished(context, page, pruning.as_ref(), &options)?;
        context.show_note(format!("{summary}\nRun this command again once that is final"));
        return Ok(false);
    }

    let prune = has_vanished.then(|| {
        step!(
            "To propose that: " ["djdns people {} prune", quote_page_name(&departure.page)]
        )
    });
    context.confirm_departure(Some(preview.step(prune)), yes || departure.is_harmless())?;
    Ok(true)
}

/// `djdns people prune`.
pub(super) fn prune_vanished_members(
    context: &mut CommandContext,
    page: &str,
    options: &ProposeOptions,
) -> Result<()> {
    let pruning = context.plan_pruning(page, options.key.as_deref(), &[])?;
    if let Some(PruningPlan { members, size }) = &pruning
        && !members.is_empty()
        && context.may_ask(QuestionKind::Dialogue)
    {
        let known = KeyNames::load(context);
        let question = member_batch::removal_question(members, size.seal_interval, known.people());
        if !context.confirm(&question)? {
            return Err(ClientError::refused("nothing was changed"));
        }
    }

    let summary = propose_removing_vanished(context, page, pruning.as_ref(), options)?;
    if context.json {
        let members = pruning.map_or_default(|pruning| pruning.members);
        let report = PruningJson { proposed: members.len(), members: to_strings(&members) };
        return output::print_json(&report);
    }

    for line in summary.lines() {
        output::print(&format!("{}\n", output::sanitize(line)))?;
    }
    Ok(())
}

/// Proposes the removals as one batch, and returns a sentence about the members.
fn propose_removing_vanished(
    context: &mut CommandContext,
    page: &str,
    pruning: Option<&PruningPlan>,
    options: &ProposeOptions,
) -> Result<String> {
    let Some(PruningPlan { members, size }) = pruning else {
        return Ok(member_batch::NONE_VANISHED.to_owned());
    };
    let summary =
        member_batch::removals_proposed(members, size.open, KeyNames::load(context).people());
    if members.is_empty() {
        size.waiting.iter().for_each(|waiting| context.report_omission(waiting));
        return Ok(summary);
    }

    let mut described = context.remove_members(page, members, options)?.vote_on;

    // The removals that were open are approved one by one, and the new removals come last.
    if described.len() > REVIEW_PARTS_MAX {
        described = Vec::from_iter(described.pop().filter(|_| size.new > 0));
    }
    if !context.json && !described.is_empty() {
        members::print_proposal_details(context, page, &described)?;
    }
    if let Some(waiting) = &size.waiting {
        context.report_omission(waiting);
    }
    Ok(summary)
}
