//! The actions that turn portal mode on and off.

use djdns_api::{limits::PORTAL_DURATION_DEFAULT, public_names::PortalChange};

use crate::server::submission::{FormParseResult, FormSubmission, accept_with_action};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let request = match form.get("act") {
        "portal-on" => PortalChange::Start(PORTAL_DURATION_DEFAULT),
        "portal-off" => PortalChange::End,
        _ => return Ok(None),
    };

    form.command.add_arguments(&["portal"]).add_flag("off", request == PortalChange::End);
    form.back = String::new();
    accept_with_action(move |client, _| {
        let result = match client.set_portal_mode(request)? {
            Some(_) => "The login page can open now.",
            None => "Public names are resolved as your settings say again.",
        };
        Ok(result.to_owned())
    })
}
