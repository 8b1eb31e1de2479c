//! Actions on proposals and requests: voting, taking up, refusing, undoing, and marking changes as seen.

use djdns_base::util::plural::format_count;
use djdns_client::{
    Choice, Client, FoundingState, Id, Result, Reverted,
    propose::revert::RevertPlan,
    signing::KeyNames,
    timeline::seen,
    vote::{VoteMode, VoteOutcome},
};

use super::start::admit_applicant;
use crate::server::{
    command_line::{CommandLine, abbreviate_if_id},
    outcome,
    submission::{FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action},
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page_word = form.abbreviated_field("page");
    let id_word = form.abbreviated_field("id");
    match form.get("act") {
        act @ ("approve" | "reject" | "withdraw") => {
            let page = form.page_field()?;
            let id = form.required_field("id")?;
            form.command
                .add_arguments(&["vote", &page_word, &id_word])
                .add_flag(act, act != "approve");
            let choice = match act {
                "approve" => Choice::Approve,
                "reject" => Choice::Reject,
                _ => Choice::Withdraw,
            };
            accept_with_action(move |client, form| {
                if choice == Choice::Approve && !form.is_checked("anyway") {
                    refuse_if_withdrawn(client, &page, &id)?;
                }

                let options = form.sign_options();
                let VoteOutcome { tally, is_cast, .. } = client.vote_and_describe(
                    &page,
                    &[id],
                    choice,
                    &options,
                    VoteMode::default(),
                )?;
                if !is_cast {
                    return Ok("Your vote was not cast.".to_owned());
                }

                let batch = tally.batches.first().map(|batch| batch.id);
                let voted = batch.or(tally.proposals.first().map(|proposal| proposal.id));
                let voted = voted.unwrap_or(Id::ZERO);

                Ok(match tally.find_loss().filter(|_| choice == Choice::Approve) {
                    Some(state) => outcome::describe_vain_approval(client, &page, voted, state),
                    None => outcome::describe_cast_vote(client, &page, voted, choice),
                })
            })
        }
        "take-up" => {
            let page = form.page_field()?;
            let id = form.required_field("id")?;
            form.command
                .add_arguments(&["propose", &page_word])
                .add_option("from-request", &id_word);
            accept_with_action(move |client, form| Ok(accept_petition(client, &page, &id, form)?))
        }
        "refuse" => {
            let missing = "enter a reason. The person who sent the request can read it";
            let reason = form.reason().ok_or_else(|| FormRefusal::for_field("reason", missing))?;
            let id = form.required_field("id")?;
            form.command
                .add_arguments(&["requests", &page_word, &id_word])
                .add_flag("refuse", true);
            accept_with_action(move |client, form| {
                let petition =
                    client.refuse_petition(&id, &reason, form.signing_key_name().as_deref())?;
                let vote = outcome::describe_rejected_admission(client, &petition);
                Ok(vote.unwrap_or_else(|| {
                    outcome::describe_refused_request(
                        client,
                        &petition.page_id.to_string(),
                        petition.id,
                    )
                }))
            })
        }
        "withdraw-request" => {
            let id = form.required_field("id")?;
            form.command.add_arguments(&["request", "withdraw", &id_word]);
            form.back = "inbox".to_owned();
            accept_with_action(move |client, form| {
                let request = client.withdraw_request(&id, form.signing_key_name().as_deref())?;
                Ok(match request.proposal {
                    Some(_) => {
                        "You withdrew your request. The vote goes on, and the voters see that."
                    }
                    None => "You withdrew your request.",
                }
                .to_owned())
            })
        }
        "revert" => {
            let page = form.page_field()?;
            let id = form.required_field("id")?;
            form.command.add_arguments(&["propose", &page_word, "revert", &id_word]);
            accept_with_action(move |client, form| propose_revert(client, &page, &id, form))
        }
        "mark-seen" => {
            let mark = seen::parse_line(form.get("mark"))
                .ok_or("the form names no club")
                .at_field("mark")?;
            accept_with_action(move |client, _| {
                seen::save_seen_heights(client, &[mark])?;
                Ok(String::new())
            })
        }
        _ => Ok(None),
    }
}

/// Refuses an approval from a card that did not show yet that the author has taken the proposal back.
fn refuse_if_withdrawn(client: &mut Client, page: &str, id: &str) -> Result<(), FormRefusal> {
    let Some(id) = Id::from_hex(id) else { return Ok(()) };
    if client.fetch_reviews(page, [id])?.get(id).is_some_and(|review| review.is_taken_back) {
        return Err(FormRefusal::new(
            "your vote was not cast, because the author has taken this proposal back",
        ));
    }
    Ok(())
}

/// Proposes to undo a final change. The messages name people and names, because the console shows no ids.
fn propose_revert(
    client: &mut Client,
    page: &str,
    id: &str,
    form: &FormSubmission<'_>,
) -> Result<String, FormRefusal> {
    let revert = RevertPlan::prepare(client, page, id, &form.propose_options())?;
    let known = KeyNames::load(client);
    let later =
        revert.describe_later_changes().map(|work| outcome::spell_line(&work, known.reader()));
    if let Some(hindrance) = revert.find_blocker() {
        return Err(FormRefusal::new(hindrance.explain_for_final_change(later.as_deref())));
    }

    let result = match revert.propose(client)? {
        Reverted::Proposal(proposal) => outcome::describe_new_proposal(client, page, proposal.id),
        Reverted::Batch(batch) => match batch.vote_on[..] {
            [id] => outcome::describe_new_proposal(client, page, id),
            _ => format!(
                "You proposed to undo the changes of {}.",
                format_count(batch.changes.len(), "name")
            ),
        },
    };
    Ok(match later {
        Some(later) => format!("{result}\nThe undo keeps {later}."),
        None => result,
    })
}

/// Admits the author of a request to join, or proposes any other request.
fn accept_petition(
    client: &mut Client,
    page: &str,
    id: &str,
    form: &mut FormSubmission<'_>,
) -> Result<String> {
    let options = &form.propose_options();
    let petition = client.petition(id)?;
    // An admission carries no reason. After the founding, a proposal does the same and keeps the reason.
    let admits = petition.joins_as.is_some()
        && !petition.replaces_key()
        && (options.reason.is_none() || client.founding_state(page)? != FoundingState::Ended);
    let applicants = if admits { client.applicants_and_returning(page)? } else { Vec::new() };
    let Some(applicant) = applicants.into_iter().find(|person| person.key == petition.author)
    else {
        let proposal = client.propose_petition(page, id, options)?;
        return Ok(outcome::describe_new_proposal(client, page, proposal.id));
    };
    let person = applicant.key.to_string();
    form.command = CommandLine::default();
    form.reason_option = "";
    form.command.add_arguments(&["admit", &abbreviate_if_id(page), &person]);
    admit_applicant(client, page, applicant, form.signing_key_name())
}
