//! Actions that undo the latest proposal, and that remove djdns.

use djdns_api::uninstall::DeletionScope;
use djdns_client::{Id, options::SystemOptions, undo::UndoRequest};

use crate::{
    server::submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
    uninstall::PATH,
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "undo" => {
            let page = form.page_field()?;
            let step = form.required_field("step")?;
            let id =
                Id::from_hex(form.get("id")).ok_or_else(|| FormRefusal::new("reload the page"))?;
            form.command.add_arguments(&["undo"]);
            accept_with_action(move |client, form| {
                let key = form.signing_key_name();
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
                return Err(FormRefusal::for_field("sure", "check “Yes, remove djdns” first"));
            }
            let command = form.command.add_arguments(&["uninstall"]);
            command.add_flag("delete-data", deleting.data).add_flag("delete-keys", deleting.keys);
            PATH.clone_into(&mut form.back);
            accept_with_action(move |client, _| {
                Ok(client.uninstall(deleting, &SystemOptions::default())?.to_lines().join("\n"))
            })
        }
        _ => Ok(None),
    }
}
