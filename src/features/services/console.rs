//! The console's actions that share an app, and stop sharing it.

use super::client::ShareOptions;
use crate::{
    client::Client,
    console::server::{
        actions::{
            record_fields,
            records::{TargetName, action_on_name},
        },
        outcome,
        submission::{FieldErrorExt, FormParseResult, FormRefusal, FormSubmission},
    },
    features::sites::console::server::check_web_name,
    page::{name::Name, record::RecordType},
    text::record_kinds::RecordFormKind,
};

/// Parses the form that adds a name for an app.
pub(crate) fn parse_share_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "add-record" || form.get("kind") != RecordFormKind::Service.as_str() {
        return Ok(None);
    }
    action_on_name(form, share_app)
}

fn share_app(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
) -> Result<String, FormRefusal> {
    let port = record_fields::parse_u16_field(form, "port", 1)?;
    let name = target.owner.at(&target.origin).at_field("owner")?;
    form.command.add_arguments(&["share", &port.to_string()]).add_option("at", &target.name);
    check_web_name(client, &target.page, &name, RecordType::SERVICE)?;

    let options = ShareOptions { propose: form.propose_options(), ..ShareOptions::default() };
    let shared = client
        .share(port, &name, &options)
        .map_err(|error| FormRefusal::from(error).with_default_field("port"))?;

    let result = match &shared.proposal {
        Some(proposal) => outcome::describe_new_proposal(client, &target.page, proposal.id),
        None => format!("{} now leads to port {port} of this machine.", target.name),
    };
    if !shared.service.is_listening {
        client.warn(format!("no app listens on port {port}. Start the app, or add the name again with the right port."));
    }
    Ok(result)
}

/// Stops sharing the app of a name, without a proposal. Returns whether this machine shared it.
pub(crate) fn stop_sharing(client: &mut Client, name: &Name) -> bool {
    let options = ShareOptions { no_propose: true, ..ShareOptions::default() };
    client.unshare(name, &options).is_ok()
}
