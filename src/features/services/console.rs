//! The console's actions that share an app, and stop sharing it.

use djdns_api::text::record_kinds::RecordFormKind;
use djdns_client::Client;
use djdns_console::{
    name_form,
    server::{
        actions::{
            record_fields,
            records::{TargetName, action_on_name, adds_service, confirm_addition},
        },
        outcome,
        submission::{FieldErrorExt, FormParseResult, FormRefusal, FormSubmission},
    },
};
use djdns_page::{name::Name, record::RecordType};
use djdns_sites::console::server::check_web_name;

use super::client::ShareOptions;
use crate::client::{share, unshare};

/// Parses the form that adds a name for an app.
pub(crate) fn parse_share_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    if !adds_service(form) {
        return Ok(None);
    }
    action_on_name(form, share_app)
}

fn share_app(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: TargetName,
) -> Result<String, FormRefusal> {
    let row = name_form::new_row_prefix(0, RecordFormKind::Service);
    let fields = form.fields.with_prefix(&row);
    let port = record_fields::parse_u16_field(&FormSubmission::new(&fields, form.now), "port", 1)
        .map_err(|refusal| refusal.in_row(&row))?;

    let name = target.owner.at(&target.origin).at_field("owner")?;
    form.command.add_arguments(&["share", &port.to_string()]).add_option("at", &target.full_name());
    let present = check_web_name(client, &target.page, &name, RecordType::SERVICE)?;
    confirm_addition(client, &target.full_name(), &present)?;

    let options = ShareOptions { propose: form.propose_options(), ..ShareOptions::default() };
    let shared =
        share(client, port, &name, &options).map_err(|error| match FormRefusal::from(error) {
            refusal if refusal.field.is_some() => refusal,
            refusal => refusal.with_default_field("port").in_row(&row),
        })?;

    let result = match &shared.proposal {
        Some(proposal) => outcome::describe_new_proposal(client, &target.page, proposal.id),
        None => format!("{} now leads to port {port} of this machine.", target.full_name()),
    };
    if !shared.service.is_listening {
        client.warn(format!("no app listens on port {port}. Start the app, or add the name again with the right port."));
    }
    Ok(result)
}

/// Stops sharing the app of a name, without a proposal. Returns whether this machine shared it.
pub(crate) fn stop_sharing(client: &mut Client, name: &Name) -> bool {
    let options = ShareOptions { no_propose: true, ..ShareOptions::default() };
    unshare(client, name, &options).is_ok()
}
