//! Actions on people and machines: taking a vote back, naming a key, connecting to a node.

use djdns_api::text::display_domain;
use djdns_client::DelegateOptions;

use crate::{
    build_url,
    server::submission::{FieldErrorExt, FormParseResult, FormSubmission, accept_with_action},
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let fields = form.fields;
    let short_page = form.abbreviated_field("page");
    if matches!(form.get("act"), "take-back" | "name-key") {
        form.back = build_url("page", &[("id", fields.get("page")), ("show", "people")]);
    }
    match form.get("act") {
        "take-back" => {
            let page = form.page_field()?;
            form.command.add_arguments(&["delegate", &short_page]).add_flag("back", true);
            accept_with_action(move |client, form| {
                let update = client.delegate(
                    &page,
                    &[],
                    &DelegateOptions { key: form.signing_key_name(), ..DelegateOptions::default() },
                )?;
                Ok(format!("Your vote on {} is no longer lent.", display_domain(&update.page)))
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
