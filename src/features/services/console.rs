//! The console's actions that share an app, and stop sharing it.

use super::client::ShareOptions;
use crate::{
    client::Client,
    console::server::{
        actions::{
            record_fields,
            records::{Target, action_on_name},
        },
        outcome,
        submission::{AtField, Parsed, Refusal, Submission},
    },
    features::sites::console::server::check_web_name,
    page::{name::Name, record::RecordType},
    text::record_kinds::RecordFormKind,
};

/// Parses the form that adds a name for an app.
pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    if form.get("act") != "add-record" || form.get("kind") != RecordFormKind::Service.as_str() {
        return Ok(None);
    }
    action_on_name(form, share)
}

fn share(
    client: &mut Client,
    form: &mut Submission<'_>,
    target: &Target,
) -> Result<String, Refusal> {
    let port = record_fields::number(form, "port", 1)?;
    let name = target.owner.at(&target.origin).at("owner")?;
    form.command.arguments(&["share", &port.to_string()]).option("at", &target.name);
    check_web_name(client, &target.page, &name, RecordType::SERVICE)?;

    let options = ShareOptions { propose: form.propose_options(), ..ShareOptions::default() };
    let shared =
        client.share(port, &name, &options).map_err(|error| Refusal::from(error).or_at("port"))?;

    let result = match &shared.proposal {
        Some(proposal) => outcome::proposed(client, &target.page, proposal.id),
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
