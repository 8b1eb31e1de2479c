//! Opens a share, a secret or an agent that came from a backup.

use crate::server::submission::{FormParseResult, FormSubmission, accept_with_action};

pub(super) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "reopen" {
        return Ok(None);
    }

    let selector = form.required_field("access")?;
    form.command.add_arguments(&["repair"]).add_option("reopen", &selector);
    accept_with_action(move |client, _| {
        client.reopen(std::slice::from_ref(&selector), false)?;
        Ok("It is open again.".to_owned())
    })
}
