//! The actions of the view DNS: blocks and lists, the pause, the query log, and the upstreams.

use std::time::Duration;

use djdns_api::{block::BlockChange, queries::QueryLogState};
use djdns_base::time::lasted;
use djdns_client::{Client, Name, block::parse_block_name, resolver_settings};

use super::local_names;
use crate::{
    dns::upstreams::{FIXED_WARNING, OTHER_CHOICE, PROVIDERS, SYSTEM_CHOICE, summarize_upstreams},
    markup::{format_count, sentence_case},
    server::submission::{
        FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
    },
};

type DnsAction = fn(&mut Client, &mut FormSubmission<'_>) -> Result<String, FormRefusal>;

pub(super) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let run: DnsAction = match form.get("act") {
        "block-name" => |client, form| change_name(client, form, Client::block_name),
        "allow-name" => |client, form| change_name(client, form, Client::allow_name),
        "add-list" => add_list,
        "remove-block" => remove_block,
        "update-lists" => update_lists,
        "pause-blocking" => pause_blocking,
        "resume-blocking" => resume_blocking,
        "query-log-on" => |client, _| switch_query_log(client, true),
        "query-log-off" => |client, _| switch_query_log(client, false),
        "choose-upstreams" => choose_upstreams,
        "save-local-name" => local_names::save_name,
        "delete-local-name" => local_names::delete_name,
        _ => return Ok(None),
    };
    "dns".clone_into(&mut form.back);
    form.stays_in_view = true;
    form.folds_notes = true;
    accept_with_action(move |client, form| {
        if !resolver_settings::is_resolver_owner(client)? {
            return Err(FormRefusal::new(
                "only the account that runs djdns and the administrator can change this",
            ));
        }
        run(client, form)
    })
}

/// The client's words for a change, as a sentence.
fn describe_change(change: &BlockChange) -> String {
    if change.changed { format!("You {change}.") } else { sentence_case(&format!("{change}.")) }
}

fn change_name(
    client: &mut Client,
    form: &FormSubmission<'_>,
    change: fn(&mut Client, &Name) -> djdns_client::Result<BlockChange>,
) -> Result<String, FormRefusal> {
    // The button of a row sends `entry`, and a form that was typed in sends `name`.
    let typed = form.optional_field("entry").or_else(|| form.optional_field("name"));
    let typed = typed.ok_or("enter a name, such as ads.example.com");
    let name = parse_block_name(&typed.at_field("name")?).at_field("name")?;
    Ok(describe_change(&change(client, &name).at_field("name")?))
}

fn add_list(client: &mut Client, form: &mut FormSubmission<'_>) -> Result<String, FormRefusal> {
    let source = form.optional_field("source").ok_or("enter the URL or the path of a list");
    let change = client.add_block_list(&source.at_field("source")?).at_field("source")?;
    Ok(describe_change(&change))
}

fn remove_block(client: &mut Client, form: &mut FormSubmission<'_>) -> Result<String, FormRefusal> {
    Ok(describe_change(&client.remove_block(&form.required_field("entry")?)?))
}

fn update_lists(client: &mut Client, _: &mut FormSubmission<'_>) -> Result<String, FormRefusal> {
    let lists = client.update_block_lists()?;
    match lists.iter().filter(|list| list.fault.is_some()).count() {
        0 => Ok("The lists are up to date.".to_owned()),
        failed => Err(FormRefusal::new(format!(
            "{} could not be updated\nThe reason is shown below, with the list.",
            format_count(failed, "list")
        ))),
    }
}

fn pause_blocking(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
) -> Result<String, FormRefusal> {
    let seconds = form.get("seconds").parse::<u64>();
    let seconds = seconds.map_err(|_| FormRefusal::new("choose the length of the pause"))?;
    client.pause_blocking(Duration::from_secs(seconds))?;
    Ok(format!("You paused blocking for {}.", lasted(seconds)))
}

fn resume_blocking(client: &mut Client, _: &mut FormSubmission<'_>) -> Result<String, FormRefusal> {
    client.resume_blocking()?;
    Ok("Blocking is on again.".to_owned())
}

fn switch_query_log(client: &mut Client, is_on: bool) -> Result<String, FormRefusal> {
    let is_read = resolver_settings::set_query_log(client, is_on)?;
    if is_read && (client.query_log_state()? != QueryLogState::Off) != is_on {
        return Err(FormRefusal::new(
            "the setting is saved, but the query log has not changed\ndjdns was started with a variable that decides this, or with another file of settings.",
        ));
    }
    let result =
        if is_on { "You turned on the query log." } else { "The query log is off and erased." };
    Ok(result.to_owned())
}

fn choose_upstreams(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
) -> Result<String, FormRefusal> {
    let choice = form.get("choice");
    let upstreams: Vec<&str> = match PROVIDERS.iter().find(|provider| provider.name == choice) {
        Some(provider) => provider.upstreams.to_vec(),
        None if choice == SYSTEM_CHOICE => Vec::new(),
        None if choice == OTHER_CHOICE => split_upstreams(form.get("upstreams"))?,
        None => return Err(FormRefusal::new("choose one of the upstreams")),
    };

    let is_read = resolver_settings::choose_upstreams(client, &upstreams).map_err(|error| {
        // The field is hidden beside the other choices.
        if choice == OTHER_CHOICE {
            FormRefusal::for_field("upstreams", error.message())
        } else {
            error.into()
        }
    })?;
    if !is_read {
        return Ok("Your choice is saved. It takes effect when djdns starts.".to_owned());
    }

    let status = client.node_status()?.upstreams;
    if status.as_ref().is_some_and(resolver_settings::are_upstreams_fixed) {
        client.warn(FIXED_WARNING);
    }
    Ok(format!("Your choice is saved.\n{}", summarize_upstreams(status.as_ref()).1))
}

/// The upstreams of a field, which people separate by lines, spaces or commas.
fn split_upstreams(text: &str) -> Result<Vec<&str>, FormRefusal> {
    let words = text.split(|letter: char| letter.is_whitespace() || letter == ',');
    let upstreams: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    if upstreams.is_empty() {
        return Err(FormRefusal::for_field("upstreams", "enter the address of a resolver"));
    }
    Ok(upstreams)
}
