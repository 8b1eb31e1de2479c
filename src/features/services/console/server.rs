//! The console's actions that share an app, and stop sharing it.

use djdns_api::{
    features::services::share::Share,
    problem::steps::RemedyStep,
    text::{display_domain, record_kinds::RecordFormKind},
};
use djdns_base::util::message::{Message, step};
use djdns_client::{Client, ClientError, Risk, propose::plan::EditPlan};
use djdns_console::{
    markup::build_url,
    name_form,
    server::{
        actions::{
            record_fields,
            records::{TargetName, action_on_name, adds_service, check_web_name, confirm_addition},
        },
        outcome,
        submission::{
            FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
        },
    },
};
use djdns_page::{name::Name, record::RecordType};

use super::VIEW;
use crate::api::reject_djdns_port;
use crate::client::{
    ShareChange, ShareOptions, SharedService, find_club_above, share_service, shared_services,
    unshare,
};

pub(crate) fn parse_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        _ if adds_service(form) => action_on_name(form, share_app),
        "share" => share_again(form),
        "unshare" => stop_service(form),
        _ => Ok(None),
    }
}

/// Takes the steps against the problems of a service.
pub(crate) fn take_step(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    step: &RemedyStep,
) -> Option<Result<String, FormRefusal>> {
    match step {
        RemedyStep::Share(share) => Some(apply_share(client, form, share)),
        RemedyStep::Unshare { service } => Some(end_service(client, form, service)),
        _ => None,
    }
}

fn find_own_service(
    client: &mut Client,
    name: &Name,
) -> Result<Option<SharedService>, FormRefusal> {
    Ok(shared_services(client)?.into_iter().find(|service| service.name == *name))
}

/// Shares a service as a remedy suggests. A change of its options needs consent.
fn apply_share(
    client: &mut Client,
    form: &FormSubmission<'_>,
    share: &Share,
) -> Result<String, FormRefusal> {
    let name = display_domain(&share.name);
    if let Some(own) = find_own_service(client, &share.name)?.filter(|own| own.share() != share) {
        let pin = |share: &Share| share.proxy.as_ref().and_then(|proxy| proxy.pin.clone());
        let (facts, question) = if pin(own.share()) == pin(share) {
            (format!("this changes how {name} is shared"), "Change its options?")
        } else {
            (
                format!(
                    "the server of {name} has another certificate\nIf you have not replaced it, another machine may answer there"
                ),
                "Trust the new certificate?",
            )
        };
        client.require_consent(
            &Risk::new(Message::new(facts).step(step!(["{}", share.to_command_line()])), question),
            false,
        )?;
    }

    let change = share_service(client, share.clone(), Some(&form.propose_options()))?;
    Ok(format!("This machine shares {name}.\n{}", describe_proposal(client, &change)))
}

/// Stops a service, or proposes to remove the name of a service that has ended.
fn end_service(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    name: &Name,
) -> Result<String, FormRefusal> {
    if let Some(own) = find_own_service(client, name)? {
        form.stays_in_view = false;
        return stop_own_service(client, form, &own);
    }

    let risk = Risk::new(
        format!("{} leads to this machine, which no longer shares it", display_domain(name)),
        "Propose to remove the name?",
    );
    client.require_consent(&risk, false)?;
    let change = unshare_with_name(client, form, name)?;
    Ok(format!(
        "This machine no longer shares {}.\n{}",
        display_domain(name),
        describe_proposal(client, &change)
    ))
}

fn unshare_with_name(
    client: &mut Client,
    form: &FormSubmission<'_>,
    name: &Name,
) -> Result<ShareChange, FormRefusal> {
    let options = ShareOptions { propose: form.propose_options(), ..ShareOptions::default() };
    // Once the share has ended, its button is gone. So a wrong passphrase has to be refused first.
    if let Err(error @ ClientError::WrongPassphrase { .. }) =
        EditPlan::for_name(client, name, &options.propose)
    {
        return Err(error.into());
    }
    Ok(unshare(client, name, &options)?)
}

fn describe_proposal(client: &mut Client, change: &ShareChange) -> String {
    let page = change.service.page.to_string();
    change
        .proposal
        .as_ref()
        .map_or_default(|proposal| outcome::describe_new_proposal(client, &page, proposal.id))
}

/// Shares a port under a name that leads to this machine, or is proposed. The other options of the share stay.
fn share_again(form: &mut FormSubmission<'_>) -> FormParseResult {
    let name = form.domain_name_field()?;
    let port = record_fields::parse_u16_field(form, "port", 1)?;
    let admits_club = form.is_checked("club");
    form.command
        .add_arguments(&["share", &port.to_string()])
        .add_option("at", &name.to_host())
        .add_flag("club", admits_club);
    VIEW.path.clone_into(&mut form.back);

    accept_with_action(move |client, _| {
        let earlier = find_own_service(client, &name)?;
        let earlier = earlier
            .map_or_else(|| Share::of_port(name.clone(), port), |service| service.share().clone());
        let club = admits_club.then(|| find_club_above(client, &name)).transpose()?;
        let share = Share { port, club, ..earlier };
        reject_djdns_port(&share).map_err(ClientError::refused).at_field("port")?;
        let shared = share_service(client, share, None).at_field("port")?;
        warn_if_not_listening(client, &shared.service);
        Ok(format!("This machine shares port {port} as {}.", display_domain(&name)))
    })
}

fn stop_service(form: &mut FormSubmission<'_>) -> FormParseResult {
    let name = form.domain_name_field()?;
    accept_with_action(move |client, form| {
        let own = find_own_service(client, &name)?
            .ok_or_else(|| FormRefusal::new("this machine does not share it any more"))?;
        stop_own_service(client, form, &own)
    })
}

/// Stops a service. A name that is in use stays, so that the service can be shared again without a vote.
fn stop_own_service(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    own: &SharedService,
) -> Result<String, FormRefusal> {
    let (name, share) = (&own.name, own.share());
    if *share
        != (Share {
            page: share.page,
            club: share.club,
            ..Share::of_port(name.clone(), share.port)
        })
    {
        let facts = format!(
            "this service has options that only a command can set again\n`{}`",
            share.to_command_line()
        );
        client.require_consent(&Risk::new(facts, "Stop sharing it?"), false)?;
    }

    form.command.add_arguments(&["unshare", &name.to_host()]).add_flag("no-propose", own.is_named);
    if own.is_named {
        unshare(client, name, &ShareOptions { no_propose: true, ..ShareOptions::default() })?;
    } else {
        unshare_with_name(client, form, name)?;
    }

    let port = if share.port > 0 { share.port.to_string() } else { String::new() };
    let club = if share.club.is_some() { "on" } else { "" };
    form.back =
        build_url(VIEW.path, &[("stopped", &name.to_string()), ("port", &port), ("club", club)]);
    let rest =
        if own.is_named { "\nIts name stays. To remove the name, click it below." } else { "" };
    Ok(format!("This machine no longer shares {}.{rest}", display_domain(name)))
}

fn warn_if_not_listening(client: &Client, service: &SharedService) {
    if !service.is_listening {
        client.warn(format!("no app listens on port {}. Start the app, or change the port under “All services” on Home.", service.port));
    }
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

    let admits_club = fields.get("club") == "on";
    form.command.add_flag("club", admits_club);
    let club = admits_club.then(|| find_club_above(client, &name)).transpose()?;
    let share = Share { club, ..Share::of_port(name, port) };
    let shared = share_service(client, share, Some(&form.propose_options())).map_err(|error| {
        match FormRefusal::from(error) {
            refusal if refusal.field.is_some() => refusal,
            refusal => refusal.with_default_field("port").in_row(&row),
        }
    })?;

    let result = match &shared.proposal {
        Some(proposal) => outcome::describe_new_proposal(client, &target.page, proposal.id),
        None => format!("{} now leads to port {port} of this machine.", target.full_name()),
    };
    warn_if_not_listening(client, &shared.service);
    Ok(result)
}

/// Stops sharing the app of a name, without a proposal. Returns whether this machine shared it.
pub(crate) fn stop_sharing(client: &mut Client, name: &Name) -> bool {
    let options = ShareOptions { no_propose: true, ..ShareOptions::default() };
    unshare(client, name, &options).is_ok()
}
