//! Actions that approve or refuse many requests at once.

use djdns_base::util::plural::format_count;
use djdns_client::Id;

use crate::{
    build_url,
    message::MessageLayout,
    server::{
        outcome,
        submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
    },
};

/// The requests that are left out and listed with their cause (choice: a few lines).
const FAILURES_SHOWN: usize = 5;

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let is_approval = match form.get("act") {
        "approve-requests" => true,
        "refuse-requests" => false,
        _ => return Ok(None),
    };
    let page = form.page_field()?;
    let ids: Option<Vec<Id>> = form.fields.get_all("request").map(Id::from_hex).collect();
    let ids = ids.ok_or_else(|| FormRefusal::new("the form has an invalid id. Reload the page"))?;
    if ids.is_empty() {
        return Err(FormRefusal::new("no request is selected"));
    }
    if !is_approval && form.reason().is_none() {
        return Err(FormRefusal::for_field(
            "reason",
            "enter a reason. The senders of the requests can read it",
        ));
    }
    let words: Vec<String> =
        [form.abbreviated_field("page")].into_iter().chain(ids.iter().map(Id::short)).collect();
    form.command
        .add_arguments(&["requests"])
        .add_arguments(&Vec::from_iter(words.iter().map(String::as_str)));
    form.command.add_flag("approve", is_approval).add_flag("refuse", !is_approval);
    form.back = build_url("inbox", &[("requests", &page)]);
    accept_with_action(move |client, form| {
        let (result, verb) = if is_approval {
            (client.approve_requests(&page, &ids, &form.sign_options())?, "approved")
        } else {
            (client.refuse_requests(&page, &ids, &form.sign_options())?, "refused")
        };
        let failed = result.failed.iter().take(FAILURES_SHOWN);
        let mut failed: Vec<String> = failed
            .map(|(id, error)| {
                let cause = MessageLayout::new(&error.message()).to_text();
                format!("Request {} is left out: {cause}", id.short())
            })
            .collect();
        if result.failed.len() > FAILURES_SHOWN {
            failed.push(format!(
                "In all, {} are left out.",
                format_count(result.failed.len(), "request")
            ));
        }
        if result.decided.is_empty() {
            return Err(FormRefusal::new(failed.join("\n")));
        }
        let headline = format!("You {verb} {}.", format_count(result.decided.len(), "request"));
        failed.insert(
            0,
            match result.batch.or(result.proposals.first().copied()) {
                Some(id) => outcome::describe_with_vote_status(client, &page, id, &headline),
                None => headline,
            },
        );
        Ok(failed.join("\n"))
    })
}
