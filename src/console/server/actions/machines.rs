//! Actions on the user's machines: adding this machine, removing a machine, naming an always-on machine, and merging their settings.

use djdns_api::text::{capitalize, display_page_name, machines as text};
use djdns_client::{
    AddMachineOptions, HostOptions, KeyRef, PublicKey, RemoveMachineOptions, signing,
};

use crate::{
    build_url,
    server::submission::{FieldErrorExt, FormParseResult, FormSubmission, accept_with_action},
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let fields = form.fields;
    let short_page = form.abbreviated_field("page");
    if matches!(form.get("act"), "add-machine" | "remove-machine" | "host-on" | "merge-machines") {
        form.back = build_url("page", &[("id", fields.get("page")), ("show", "people")]);
    }
    match form.get("act") {
        "add-machine" => {
            let page = form.page_field()?;
            let name = form.optional_field("name");
            form.command
                .add_arguments(&["machines", "add", &short_page])
                .add_option("name", fields.get("name"));
            accept_with_action(move |client, form| {
                let list = client.add_this_machine(
                    &page,
                    &AddMachineOptions { key: form.signing_key_name(), name },
                )?;
                Ok(format_as_sentences(&text::describe_added_machine(&list)))
            })
        }
        "remove-machine" => {
            let page = form.page_field()?;
            let is_lost = form.is_checked("lost");
            let node = PublicKey::parse(&form.required_field("node")?).at_field("node")?;
            form.command
                .add_arguments(&["machines", "remove", fields.get("name"), &short_page])
                .add_flag("lost", is_lost);
            accept_with_action(move |client, form| {
                let removal = client.remove_machine(
                    &page,
                    node,
                    &RemoveMachineOptions { key: form.signing_key_name(), is_lost },
                )?;
                let mut result = format!(
                    "{}\n{}",
                    text::describe_removed_machine(&removal, is_lost),
                    text::KEY_STAYS_WARNING
                );
                let draft = signing::fetch_draft_unchecked(
                    client,
                    &page,
                    &removal.remaining.member,
                    Vec::new(),
                    0,
                )?;
                client.forget_return(draft.page);
                if draft.machine_handing_over().is_some() {
                    result += "\nThe old machine signs for you until the next final change";
                }
                if is_lost {
                    "key".clone_into(&mut form.back);
                    result += "\nTo prevent that, press “Replace my key” below";
                }
                Ok(format_as_sentences(&result))
            })
        }
        "host-on" => {
            let page = form.page_field()?;
            let node = form.required_field("node")?;
            form.command.add_arguments(&["host", &short_page]).add_option("node", &node);
            accept_with_action(move |client, form| {
                let node = Some(KeyRef::from(node));
                let options =
                    HostOptions { key: form.signing_key_name(), node, ..HostOptions::default() };
                let club = display_page_name(client.host(&page, &options)?.page);
                Ok(format!("The always-on machine will make changes of {club} final for you."))
            })
        }
        "merge-machines" => {
            form.command.add_arguments(&["machines", &short_page]);
            accept_with_action(|client, _| {
                client.merge_machines(true)?;
                Ok("The changes of all your machines are kept.".to_owned())
            })
        }
        _ => Ok(None),
    }
}

fn format_as_sentences(lines: &str) -> String {
    lines.lines().map(|line| capitalize(line) + ".").collect::<Vec<_>>().join("\n")
}
