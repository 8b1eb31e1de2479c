//! Actions on a page as a whole, and the forms of earlier versions that set or delete records.

use std::net::Ipv4Addr;

use crate::{
    client::{
        Change, Client, ClientError, ForgetOptions, NewRecord, RecordType, RequestOptions,
        seats::LeavingMember,
    },
    console::{
        bare,
        server::{
            outcome,
            submission::{AtField, Parsed, Refusal, Submission, action},
        },
    },
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    let short_page = form.short("page");
    match form.get("act") {
        act @ ("set" | "ask") => {
            let data = form.optional("data").ok_or_else(|| {
                Refusal::at("data", "enter the record's data, such as an address")
            })?;
            let owner = form.required("owner")?;
            let rtype = form.required("type")?;
            let verb = if act == "set" { "propose" } else { "request" };
            form.command.arguments(&[verb, &short_page, "set", &owner, &rtype, &data]);
            let rtype = rtype.parse::<RecordType>().at("type")?;
            if rtype == RecordType::A && data.parse::<Ipv4Addr>().is_err() {
                return Err(Refusal::at("data", "enter an IPv4 address, such as 192.0.2.1"));
            }
            let page = form.page()?;
            let change = Change::Set(NewRecord::new(owner, rtype, data));
            if act == "set" {
                return action(move |client, form| {
                    let proposal = client.propose(&page, &change, &form.propose_options())?;
                    Ok(outcome::proposed(client, &page, proposal.id))
                });
            }
            form.reason_option = "words";
            action(move |client, form| {
                let options =
                    RequestOptions { key: form.key(), message: form.reason().unwrap_or_default() };
                let petition = client.request(&page, &change, &options)?;
                Ok(outcome::requested(client, &page, &petition))
            })
        }
        "delete" => {
            let page = form.page()?;
            let name = form.required("owner")?;
            form.command.arguments(&["propose", &short_page, "delete", &name]);
            let change = Change::Delete { name, rtype: None };
            action(move |client, form| {
                let proposal = client.propose(&page, &change, &form.propose_options())?;
                Ok(outcome::proposed(client, &page, proposal.id))
            })
        }
        "leave" => {
            let page = form.page()?;
            form.command.arguments(&["page", "leave", &short_page]);
            action(move |client, form| {
                super::seats::check_departure(
                    client,
                    form,
                    &page,
                    LeavingMember::User(form.key().as_deref()),
                )?;
                let proposal = client.leave(&page, &form.sign_options())?;
                Ok(outcome::proposed(client, &page, proposal.id))
            })
        }
        "forget" => {
            let page = form.page()?;
            let force = form.is_checked("force");
            form.command
                .arguments(&["page", "forget", &short_page])
                .flag("untrust", true)
                .flag("yes", force);
            "pages".clone_into(&mut form.back);
            action(move |client, _| forget(client, &page, force))
        }
        _ => Ok(None),
    }
}

/// Stops trusting a page, and deletes this machine's copy.
fn forget(client: &mut Client, page: &str, force: bool) -> Result<String, Refusal> {
    if !force && let Some(preview) = client.preview_key_or_machine_loss(page, None) {
        return Err(Refusal::at("force", preview));
    }

    let options = ForgetOptions { untrust: true, force };
    let forgotten = client.forget_page(page, &options).map_err(|error| match error {
        ClientError::OnlyCopy { .. } => Refusal::at(
            "force",
            "no connected machine is known to have all changes that were made here. If none has them, they are lost.",
        ),
        error => error.into(),
    })?;
    let name =
        forgotten.name.map_or("the page".to_owned(), |name| bare(&name.to_string()).to_owned());
    Ok(format!("You removed {name} from this machine."))
}
