//! Actions that undo the latest proposal, and that remove djdns.

use crate::{
    api::uninstall::DeletionScope,
    client::{Id, SystemOptions, undo::UndoRequest},
    console::{
        server::submission::{Parsed, Refusal, Submission, action},
        uninstall::PATH,
    },
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    match form.get("act") {
        "undo" => {
            let page = form.page()?;
            let step = form.required("step")?;
            let id = Id::from_hex(form.get("id")).ok_or_else(|| Refusal::new("reload the page"))?;
            form.command.arguments(&["undo"]);
            action(move |client, form| {
                let key = form.key();
                let request = UndoRequest {
                    page: Some(&page),
                    key: key.as_deref(),
                    ..UndoRequest::default()
                };
                Ok(client.execute_undo((id, &step), request)?.message)
            })
        }
        "uninstall" => {
            let deleting =
                DeletionScope { data: form.is_checked("data"), keys: form.is_checked("keys") };
            if !form.is_checked("sure") {
                return Err(Refusal::at("sure", "check “Yes, remove djdns” first"));
            }
            let command = form.command.arguments(&["uninstall"]);
            command.flag("delete-data", deleting.data).flag("delete-keys", deleting.keys);
            PATH.clone_into(&mut form.back);
            action(move |client, _| {
                Ok(client.uninstall(deleting, &SystemOptions::default())?.to_lines().join("\n"))
            })
        }
        _ => Ok(None),
    }
}
