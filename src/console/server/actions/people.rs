//! Actions on people and machines: taking a vote back, naming a key, connecting to a node.

use crate::{
    client::DelegateOptions,
    console::{
        link,
        server::submission::{AtField, Parsed, Submission, action},
    },
    text::display_domain,
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    let fields = form.fields;
    let short_page = form.short("page");
    if matches!(form.get("act"), "take-back" | "name-key") {
        form.back = link("page", &[("id", fields.get("page")), ("show", "people")]);
    }
    match form.get("act") {
        "take-back" => {
            let page = form.page()?;
            form.command.arguments(&["delegate", &short_page]).flag("back", true);
            action(move |client, form| {
                let update = client.delegate(
                    &page,
                    &[],
                    &DelegateOptions { key: form.key(), ..DelegateOptions::default() },
                )?;
                Ok(format!("Your vote on {} is no longer lent.", display_domain(&update.page)))
            })
        }
        "name-key" => {
            let name = form.required("name")?;
            let key = form.required("key")?;
            form.command.arguments(&["key", "name", &name, &key]);
            action(move |client, _| {
                client.name_key(&name, &key).at("name")?;
                Ok(format!("You now see this person as {name}."))
            })
        }
        "connect" => {
            let to = form.required("to")?;
            form.command.arguments(&["connect", &to]);
            "peers".clone_into(&mut form.back);
            action(move |client, _| {
                let peer = client.connect(&to).at("to")?;
                let state =
                    if peer.was_connected { "was already connected" } else { "is connected" };
                Ok(format!("The machine {state}."))
            })
        }
        _ => Ok(None),
    }
}
