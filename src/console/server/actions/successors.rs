//! Actions that renew a club, and that decide about its successors.

use djdns_api::{successors::SuccessorDetailLevel, text::display_domain};
use djdns_client::{Id, RenewOptions, pages::successors::SwitchOptions};

use crate::{
    build_url,
    server::{
        outcome,
        submission::{
            FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
        },
    },
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "renew" => renew_club(form),

        "switch-page" | "rejoin-page" => switch_to_successor(form),

        "fetch-successor" => {
            let old = parse_page_id(form, "page")?;
            let new = parse_page_id(form, "successor")?;
            form.back = choose_return_view(form, settings_url(old));

            accept_with_action(move |client, _| {
                client.fetch_successor(old, new)?;
                Ok("The new page has arrived. Nothing else has changed.".to_owned())
            })
        }
        "decline-successor" => {
            let old = parse_page_id(form, "page")?;
            let new = parse_page_id(form, "successor")?;
            form.command
                .add_arguments(&["page", "switch", &old.short(), &new.short()])
                .add_flag("decline", true);
            "inbox".clone_into(&mut form.back);

            accept_with_action(move |client, _| {
                client.decline_successor(old, new)?;
                Ok("You declined the new page.\nThe club's Settings still show it.".to_owned())
            })
        }
        "switch-back" => {
            let old = parse_page_id(form, "page")?;
            form.command.add_arguments(&["page", "switch", &old.short()]).add_flag("back", true);

            accept_with_action(move |client, form| {
                let succession =
                    client.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
                client.switch_back_to_old_page(&succession, form.signing_key_name().as_deref())?;
                Ok(format!(
                    "This machine uses the old page of {} again.",
                    display_domain(&succession.name)
                ))
            })
        }
        "propose-missed" => {
            let old = parse_page_id(form, "page")?;
            form.command
                .add_arguments(&["page", "switch", &old.short()])
                .add_flag("propose-changes", true);
            "inbox".clone_into(&mut form.back);

            accept_with_action(move |client, form| {
                let succession =
                    client.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
                let batch = client
                    .propose_missed_changes(&succession, form.signing_key_name().as_deref())?;

                Ok(match succession.switched_to.zip(batch.vote_on.first()) {
                    Some((new, proposal)) => {
                        outcome::describe_new_proposal(client, &new.to_string(), *proposal)
                    }
                    None => "Nothing was proposed.".to_owned(),
                })
            })
        }
        "dismiss-missed" => {
            let old = parse_page_id(form, "page")?;
            form.command
                .add_arguments(&["page", "switch", &old.short()])
                .add_flag("dismiss-changes", true);
            "inbox".clone_into(&mut form.back);

            accept_with_action(move |client, _| {
                client.dismiss_missed_changes(old)?;
                Ok("These changes are no longer offered.".to_owned())
            })
        }
        _ => Ok(None),
    }
}

fn renew_club(form: &mut FormSubmission<'_>) -> FormParseResult {
    let old = parse_page_id(form, "page")?;
    let fields = form.fields.get_all("without").flat_map(|field| field.split(','));
    let names: Vec<String> =
        fields.map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
    let only_active = form.is_checked("only-active");
    let new_name = form.optional_field("rename");
    let rename =
        new_name.as_deref().map(djdns_client::parse::parse_name).transpose().at_field("rename")?;
    let refuse_few_signers = !form.is_checked("few-signers");

    form.back = settings_url(old);
    form.folds_notes = true;
    form.command.add_arguments(&["page", "renew", &old.short()]);
    form.command.add_option("rename", &new_name.unwrap_or_default());
    form.command.add_flag("only-active", only_active);
    for name in &names {
        form.command.add_option("without", name);
    }

    accept_with_action(move |client, form| {
        let page = old.to_string();
        let without = client.resolve_members(&page, &names)?;
        let key = form.signing_key_name();
        let mut options =
            RenewOptions { without, key, rename, refuse_few_signers, ..RenewOptions::default() };
        if only_active {
            client.leave_out_inactive(&page, &mut options)?;
        }
        let renewed = client.renew_page(&page, &options)?.page;

        form.back = build_url("page", &[("id", &renewed.id.to_string())]);
        Ok(format!(
            "You renewed {}.\nEach remaining member now finds the new page under Votes, and approves it there.",
            display_domain(&renewed.name)
        ))
    })
}

fn switch_to_successor(form: &mut FormSubmission<'_>) -> FormParseResult {
    let old = parse_page_id(form, "page")?;
    let new = parse_page_id(form, "successor")?;
    let rejoins = form.get("act") == "rejoin-page";
    let accept_split = form.is_checked("split");

    form.back = choose_return_view(form, settings_url(old));
    form.folds_notes = true;
    form.command
        .add_arguments(&["page", "switch", &old.short(), &new.short()])
        .add_flag("replace", accept_split)
        .add_flag("rejoin", rejoins);

    accept_with_action(move |client, form| {
        let options = SwitchOptions { key: form.signing_key_name(), replace: false, accept_split };
        if rejoins {
            let name = client.rejoin_successor(old, new, &options)?;
            return Ok(format!(
                "You asked the members of {} to admit you again.",
                display_domain(&name)
            ));
        }

        let switched = client.switch_to_successor(old, new, &options)?;

        form.back = choose_return_view(form, build_url("page", &[("id", &new.to_string())]));
        Ok(format!("You switched to the new page of {}.", display_domain(&switched.name)))
    })
}

fn parse_page_id(form: &FormSubmission<'_>, field: &'static str) -> Result<Id, FormRefusal> {
    Id::from_hex(&form.required_field(field)?)
        .ok_or_else(|| FormRefusal::for_field(field, "this is not a full page id"))
}

/// A light copy has no view of its own, and its cards are on the home view.
fn choose_return_view(form: &FormSubmission<'_>, view: String) -> String {
    if form.is_checked("light") { "./".to_owned() } else { view }
}

fn settings_url(page: Id) -> String {
    build_url("page", &[("id", &page.to_string()), ("show", "settings")])
}
