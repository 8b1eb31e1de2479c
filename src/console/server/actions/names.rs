//! Actions on a page as a whole.

use djdns_api::text::display_domain;
use djdns_client::{Client, ClientError, ForgetOptions, seats::LeavingMember};

use crate::server::{
    outcome,
    submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let short_page = form.abbreviated_field("page");
    match form.get("act") {
        "leave" => {
            let page = form.page_field()?;
            form.command.add_arguments(&["people", &short_page, "leave"]);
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
    let forgotten = client.forget_page(page, &options).map_err(|error| match error.variant() {
        ClientError::OnlyCopy { .. } => FormRefusal::for_field(
            "force",
            "no connected machine is known to have all changes that were made here. If none has them, they are lost.",
        ),
        _ => error.into(),
    })?;
    if let Some(page) = djdns_client::Id::from_hex(page) {
        client.forget_return(page);
    }
    let name = forgotten.name.map_or("the page".to_owned(), display_domain);
    Ok(format!("You removed {name} from this machine."))
}
