//! Actions on the names of a page.

use crate::{
    client::{Change, NewRecord, RecordType, RequestOptions},
    console_server::{
        outcome,
        submission::{AtField, Parsed, Refusal, Submission, action},
    },
};

pub fn parse(form: &mut Submission<'_>) -> Parsed {
    let short_page = form.short("page");
    match form.get("act") {
        act @ ("set" | "ask") => {
            let data = form.optional("data").ok_or_else(|| {
                Refusal::at("data", "enter the record's data, such as an address")
            })?;
            let (owner, rtype) = (form.required("owner")?, form.required("type")?);
            let verb = if act == "set" { "propose" } else { "request" };
            form.command.arguments(&[verb, &short_page, "set", &owner, &rtype, &data]);
            let rtype = rtype.parse::<RecordType>().at("type")?;
            let (page, change) = (form.page()?, Change::Set(NewRecord::new(owner, rtype, data)));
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
                Ok(outcome::requested(client, &page, petition.id))
            })
        }
        "delete" => {
            let (page, name) = (form.page()?, form.required("owner")?);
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
                let proposal = client.leave(&page, &form.sign_options())?;
                Ok(outcome::proposed(client, &page, proposal.id))
            })
        }
        _ => Ok(None),
    }
}
