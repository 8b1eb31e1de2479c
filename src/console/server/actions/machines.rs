//! Actions on the user's machines: adding this machine, removing a machine, naming an always-on machine, and merging their settings.

use crate::{
    client::{AddMachineOptions, HostOptions, KeyRef, PublicKey, RemoveMachineOptions},
    console::{
        link,
        server::submission::{AtField, Parsed, Submission, action},
    },
    text::{capitalize, machines as text, display_page_name},
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    let fields = form.fields;
    let short_page = form.short("page");
    if matches!(form.get("act"), "add-machine" | "remove-machine" | "host-on" | "merge-machines") {
        form.back = link("page", &[("id", fields.get("page")), ("show", "people")]);
    }
    match form.get("act") {
        "add-machine" => {
            let page = form.page()?;
            let name = form.optional("name");
            form.command
                .arguments(&["machines", "add", &short_page])
                .option("name", fields.get("name"));
            action(move |client, form| {
                let list =
                    client.add_this_machine(&page, &AddMachineOptions { key: form.key(), name })?;
                Ok(sentences(&text::describe_added_machine(&list)))
            })
        }
        "remove-machine" => {
            let page = form.page()?;
            let is_lost = form.is_checked("lost");
            let node = PublicKey::parse(&form.required("node")?).at("node")?;
            form.command
                .arguments(&["machines", "remove", fields.get("name"), &short_page])
                .flag("lost", is_lost);
            action(move |client, form| {
                let removal = client.remove_machine(
                    &page,
                    node,
                    &RemoveMachineOptions { key: form.key(), is_lost },
                )?;
                let mut result =
                    format!("{}\n{}", text::describe_removed_machine(&removal, is_lost), text::KEY_STAYS_WARNING);
                if is_lost {
                    "key".clone_into(&mut form.back);
                    result += "\nTo prevent that, press “Replace my key” below";
                }
                Ok(sentences(&result))
            })
        }
        "host-on" => {
            let page = form.page()?;
            let node = form.required("node")?;
            form.command.arguments(&["host", &short_page]).option("node", &node);
            action(move |client, form| {
                let node = Some(KeyRef::from(node));
                let options = HostOptions { key: form.key(), node, ..HostOptions::default() };
                let club = display_page_name(client.host(&page, &options)?.page);
                Ok(format!("The always-on machine will make changes of {club} final for you."))
            })
        }
        "merge-machines" => {
            form.command.arguments(&["machines", &short_page]);
            action(|client, _| {
                client.merge_machines(true)?;
                Ok("The changes of all your machines are kept.".to_owned())
            })
        }
        _ => Ok(None),
    }
}

fn sentences(lines: &str) -> String {
    lines.lines().map(|line| capitalize(line) + ".").collect::<Vec<_>>().join("\n")
}
