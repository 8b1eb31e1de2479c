//! Actions on a page as a whole, and the forms of earlier versions that set or delete records.

use std::net::Ipv4Addr;

use crate::{
    client::{
        Change, Client, ClientError, ForgetOptions, NewRecord, RecordType, RequestOptions,
        seats::LeavingMember,
    },
    console::{
        server::{
            outcome,
            submission::{
                FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
            },
        },
        strip_root_dot,
    },
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let short_page = form.abbreviated_field("page");
    match form.get("act") {
        act @ ("set" | "ask") => {
            let data = form.optional_field("data").ok_or_else(|| {
                FormRefusal::for_field("data", "enter the record's data, such as an address")
            })?;
            let owner = form.required_field("owner")?;
            let rtype = form.required_field("type")?;
            let verb = if act == "set" { "propose" } else { "request" };
            form.command.add_arguments(&[verb, &short_page, "set", &owner, &rtype, &data]);
            let rtype = rtype.parse::<RecordType>().at_field("type")?;
            if rtype == RecordType::A && data.parse::<Ipv4Addr>().is_err() {
                return Err(FormRefusal::for_field(
                    "data",
                    "enter an IPv4 address, such as 192.0.2.1",
                ));
            }
            let page = form.page_field()?;
            let change = Change::Set(NewRecord::new(owner, rtype, data));
            if act == "set" {
                return accept_with_action(move |client, form| {
                    let proposal = client.propose(&page, &change, &form.propose_options())?;
                    Ok(outcome::describe_new_proposal(client, &page, proposal.id))
                });
            }
            form.reason_option = "words";
            accept_with_action(move |client, form| {
                let options = RequestOptions {
                    key: form.signing_key_name(),
                    message: form.reason().unwrap_or_default(),
                };
                let petition = client.request(&page, &change, &options)?;
                Ok(outcome::describe_new_request(client, &page, &petition))
            })
        }
        "delete" => {
            let page = form.page_field()?;
            let name = form.required_field("owner")?;
            form.command.add_arguments(&["propose", &short_page, "delete", &name]);
            let change = Change::Delete { name, rtype: None };
            accept_with_action(move |client, form| {
                let proposal = client.propose(&page, &change, &form.propose_options())?;
                Ok(outcome::describe_new_proposal(client, &page, proposal.id))
            })
        }
        "leave" => {
            let page = form.page_field()?;
            form.command.add_arguments(&["page", "leave", &short_page]);
            accept_with_action(move |client, form| {
                super::seats::check_departure(
                    client,
                    &page,
                    LeavingMember::User(form.signing_key_name().as_deref()),
                )?;
                let proposal = client.leave(&page, &form.sign_options())?;
                Ok(outcome::describe_new_proposal(client, &page, proposal.id))
            })
        }
        "forget" => {
            let page = form.page_field()?;
            let force = form.is_checked("force");
            form.command
                .add_arguments(&["page", "forget", &short_page])
                .add_flag("untrust", true)
                .add_flag("yes", force);
            "pages".clone_into(&mut form.back);
            accept_with_action(move |client, _| forget_page(client, &page, force))
        }
        _ => Ok(None),
    }
}

/// Stops trusting a page, and deletes this machine's copy.
fn forget_page(client: &mut Client, page: &str, force: bool) -> Result<String, FormRefusal> {
    if !force && let Some(preview) = client.preview_key_or_machine_loss(page, None) {
        return Err(FormRefusal::for_field("force", preview));
    }

    let options = ForgetOptions { untrust: true, force };
    let forgotten = client.forget_page(page, &options).map_err(|error| match error {
        ClientError::OnlyCopy { .. } => FormRefusal::for_field(
            "force",
            "no connected machine is known to have all changes that were made here. If none has them, they are lost.",
        ),
        error => error.into(),
    })?;
    let name = forgotten
        .name
        .map_or("the page".to_owned(), |name| strip_root_dot(&name.to_string()).to_owned());
    Ok(format!("You removed {name} from this machine."))
}
