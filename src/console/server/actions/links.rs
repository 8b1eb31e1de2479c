//! Actions that ask for the link to a club, and that propose to remove a link.

use djdns_api::text::{display_page_name, links::format_parent_name};
use djdns_client::{Change, links::LinkSubmission, participant};

use super::remedies::propose_or_request;
use crate::server::{
    outcome,
    submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
};

pub(super) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "request-link" => {
            let page = form.page_field()?;
            form.stays_in_view = true;
            accept_with_action(move |client, form| {
                let summary = client.page_summary(&page)?;
                let key = participant::unlock_participant_key(
                    client,
                    &page,
                    form.signing_key_name().as_deref(),
                )?;
                let parent = format_parent_name(&summary.name);
                match client.link_to_parent(&summary.name, summary.page_id, key)? {
                    Some(LinkSubmission::Proposed(proposal)) => {
                        Ok(outcome::describe_new_proposal(client, form.get("parent"), proposal.id))
                    }
                    Some(LinkSubmission::Requested(_)) => Ok(format!(
                        "You asked {parent} for the link.\nIts members decide. “Votes” shows what became of your request."
                    )),
                    None => Err(FormRefusal::new(format!(
                        "{} needs no link any more",
                        display_page_name(&summary.name)
                    ))),
                }
            })
        }
        "unlink" => {
            let page = form.page_field()?;
            let label = form.required_field("label")?;
            let page_word = form.abbreviated_field("page");
            let verb = if form.is_checked("request") { "request" } else { "propose" };
            form.reason_option = if verb == "request" { "words" } else { "reason" };
            form.command.add_arguments(&[verb, &page_word, "unlink", &label]);
            "inbox".clone_into(&mut form.back);
            accept_with_action(move |client, form| {
                propose_or_request(client, form, &page, &Change::Unlink { label })
            })
        }
        _ => Ok(None),
    }
}
