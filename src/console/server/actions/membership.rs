//! Actions that remove a member, end what she holds, and make a failed proposal again.

use djdns_client::{Id, ProposeOptions, propose::retry::RetryOutcome, seats::LeavingMember};

use crate::{
    build_url,
    server::{
        outcome,
        submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
    },
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page_word = form.abbreviated_field("page");
    let id_word = form.abbreviated_field("id");
    match form.get("act") {
        "remove-member" => {
            form.back = build_url("page", &[("id", form.get("page")), ("show", "people")]);
            let page = form.page_field()?;
            let member = form.required_field("member")?;
            form.command.add_arguments(&["people", &page_word, "remove", &member]);
            let keep_grants = super::seats::parse_keep_grants(form);
            accept_with_action(move |client, form| {
                super::seats::check_departure(client, &page, LeavingMember::Member(&member))?;
                let options = ProposeOptions { keep_grants, ..form.propose_options() };
                let proposal = client.remove_member(&page, &member, &options)?;
                Ok(outcome::describe_new_proposal(client, &page, proposal.id))
            })
        }
        "remove-members" => remove_members(form),
        "end-grant" => {
            form.back = build_url("page", &[("id", form.get("page")), ("show", "people")]);
            let page = form.page_field()?;
            let member = form.required_field("member")?;
            let subject = form.required_field("grant")?;
            form.command.add_arguments(&["people", &page_word, "end", &member, &subject]);
            accept_with_action(move |client, form| {
                let holdings = client.list_member_grants(&page, &member)?;
                let mut grants = holdings.revocable_grants();
                grants.retain(|grant| grant.selector() == subject && !holdings.takes_part);
                if grants.is_empty() {
                    return Err(FormRefusal::new("no former member holds this any more"));
                }

                let mut lines = Vec::new();
                for ended in client.revoke_grants(&grants, &form.propose_options()) {
                    lines.push(match ended.outcome?.zip(ended.grant.page) {
                        Some((id, page)) => {
                            outcome::describe_new_proposal(client, &page.id.to_string(), id)
                        }
                        None => format!("The access to {subject} has ended."),
                    });
                }
                Ok(lines.join("\n"))
            })
        }
        "retry" => {
            let id = Id::from_hex(&form.required_field("id")?);
            form.command.add_arguments(&["retry", &id_word]);
            accept_with_action(move |client, _| {
                let failed = client
                    .list_setbacks(None)?
                    .into_iter()
                    .find(|own| Some(own.change.id) == id && own.can_retry());
                let failed = failed.ok_or_else(|| {
                    FormRefusal::new("this proposal does not have to be made again any more")
                })?;
                let new = match client.retry_proposal(&failed, None, false)? {
                    RetryOutcome::Operation(operation) => operation.id,
                    RetryOutcome::Members(members) => {
                        members.vote_on.last().copied().unwrap_or_default()
                    }
                    RetryOutcome::Batch(batch) => {
                        batch.vote_on.first().copied().unwrap_or_default()
                    }
                };
                Ok(outcome::describe_new_proposal(client, &failed.page.to_string(), new))
            })
        }
        _ => Ok(None),
    }
}

/// Proposes to remove the checked members, and the members whose names are typed.
fn remove_members(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    form.back = build_url("page", &[("id", &page), ("show", "people")]);

    let fields = form.fields;
    let names = fields.get_all("member").chain(fields.get("names").lines()).map(str::trim);
    let names: Vec<String> = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
    if names.is_empty() {
        return Err(FormRefusal::new("no member is chosen"));
    }

    let page_word = form.abbreviated_field("page");
    form.command.add_arguments(&["people", &page_word, "remove"]);
    for name in &names {
        form.command.add_arguments(&[name]);
    }
    let keep_grants = super::seats::parse_keep_grants(form);

    accept_with_action(move |client, form| {
        let options = ProposeOptions { keep_grants, ..form.propose_options() };
        let members = client.find_members_by_name(&page, &names)?;
        super::seats::check_departure(client, &page, LeavingMember::Several(&members))?;
        let proposed = client.remove_members(&page, &members, &options)?;

        Ok(outcome::describe_new_proposals(client, &page, &proposed.vote_on))
    })
}
