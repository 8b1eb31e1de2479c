//! Actions on people and machines: taking a vote back, changing a name, connecting to a node.

use djdns_api::text::display_domain;
use djdns_client::{Client, DelegateOptions, presence::parse_person_name};

use crate::{
    build_url,
    server::submission::{
        FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
    },
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let fields = form.fields;
    let short_page = form.abbreviated_field("page");
    if matches!(form.get("act"), "take-back" | "own-name" | "name-key") {
        form.back = build_url("page", &[("id", fields.get("page")), ("show", "people")]);
    }
    match form.get("act") {
        "take-back" => {
            let page = form.page_field()?;
            form.command.add_arguments(&["delegate", &short_page]).add_flag("back", true);
            accept_with_action(move |client, form| take_loan_back(client, form, &page))
        }
        "own-name" => {
            let page = form.page_field()?;
            let name = parse_person_name(form.get("name")).at_field("name")?;
            form.command.add_arguments(&["host", &short_page]).add_option("name", &name);
            accept_with_action(move |client, form| {
                client
                    .rename_member(&page, &name, form.signing_key_name().as_deref())
                    .map_err(|error| FormRefusal::from(error).with_default_field("name"))?;
                Ok(format!("Your clubs now see you as {name}."))
            })
        }
        "name-key" => {
            let name = form.required_field("name")?;
            let key = form.required_field("key")?;
            form.command.add_arguments(&["key", "name", &name, &key]);
            accept_with_action(move |client, _| {
                client.name_key(&name, &key).at_field("name")?;
                Ok(format!("You now see this person as {name}."))
            })
        }
        "connect" => {
            let to = form.required_field("to")?;
            form.command.add_arguments(&["connect", &to]);
            "peers".clone_into(&mut form.back);
            accept_with_action(move |client, _| {
                let peer = client.connect(&to).at_field("to")?;
                let state =
                    if peer.was_connected { "was already connected" } else { "is connected" };
                Ok(format!("The machine {state}."))
            })
        }
        _ => Ok(None),
    }
}

/// Ends the loan of the user's vote, and of her seat.
pub(super) fn take_loan_back(
    client: &mut Client,
    form: &FormSubmission<'_>,
    page: &str,
) -> Result<String, FormRefusal> {
    let update = client.delegate(
        page,
        &[],
        &DelegateOptions { key: form.signing_key_name(), ..DelegateOptions::default() },
    )?;
    Ok(format!("Your vote on {} is no longer lent.", display_domain(&update.page)))
}
