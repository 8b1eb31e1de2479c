//! Actions on the user's key: its recovery code, its replacement, and the return of a member on a new machine.

use djdns_api::text::{
    display_domain, old_key::warn_of_other_pages, recovery::describe_restored_machine,
};
use djdns_base::util::message::Message;
use djdns_beacon::Invitation;
use djdns_client::{
    Id, PublicKey, Risk, SecretText,
    keys::{code, copies, retired::review::TheftAnswers},
    returning::unfinished::ReturnQuestion,
};
use djdns_http::plain_text_response;
use http_body_util::Full;
use hyper::{
    Response, StatusCode,
    body::Bytes,
    header::{CONTENT_DISPOSITION, HeaderValue},
};

use super::start::{parse_invitation, start_daemon};
use crate::{
    FormFields, build_url,
    server::submission::{FieldErrorExt, FormParseResult, FormSubmission, accept_with_action},
};

/// What the user has to know before she replaces her key.
const REPLACEMENT_FACTS: &str = "all your clubs then vote on a new key for you, and your recovery code stops working\n\
    This is needed only if your key was stolen or seen";

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "show-code" => {
            "key".clone_into(&mut form.back);
            accept_with_action(|client, form| {
                form.recovery_code =
                    Some(client.recovery_code(form.signing_key_name().as_deref())?.code);
                Ok("Your recovery code is shown below.".to_owned())
            })
        }
        "skip-code" => {
            let key = PublicKey::parse(form.get("key")).at_field("key")?;
            form.back = String::new();
            accept_with_action(move |client, _| {
                copies::stop_reminding(client, key);
                Ok("You can get your recovery code at any time, under “Your key”.".to_owned())
            })
        }
        "replace-key" => replace_key(form),
        "resume-replacement" => resume_replacement(form),
        "recover" => recover_key_from_code(form),
        "restore" => restore(form),
        "lost-key" => request_new_key(form),
        _ => Ok(None),
    }
}

fn replace_key(form: &mut FormSubmission<'_>) -> FormParseResult {
    "key".clone_into(&mut form.back);
    let answers = parse_theft_answers(form);
    accept_with_action(move |client, form| {
        let preview = client.preview_new_key(form.signing_key_name().as_deref());
        let facts = Message::new(REPLACEMENT_FACTS).then(preview.unwrap_or_default());
        client.require_consent(&Risk::new(facts, "Replace your key?"), false)?;

        let replaced =
            client.replace_key_with_answers(form.signing_key_name().as_deref(), &answers)?;
        for proposal in replaced.proposals.iter().filter(|proposal| proposal.needs_other_machine) {
            client.warn(format!(
                "{} cannot make this final without your other machine. If that machine is gone for good, remove it as lost",
                display_domain(&proposal.page)
            ));
        }
        let clubs: Vec<String> =
            replaced.proposals.iter().map(|proposal| display_domain(&proposal.page)).collect();
        let begun = match &clubs[..] {
            [] => "You asked to give your names to a new key".to_owned(),
            _ => format!("You proposed to replace your key in {}", clubs.join(", ")),
        };
        client.show_note(warn_of_other_pages());
        Ok(format!(
            "{begun}.\n\
             Tell the other members in person or by phone that your new key begins with {}.\n\
             The old key can vote until the change is final. Then save the recovery code of the new key.",
            replaced.new.key.stub().trim_end_matches('…')
        ))
    })
}

fn resume_replacement(form: &mut FormSubmission<'_>) -> FormParseResult {
    "key".clone_into(&mut form.back);
    let answers = parse_theft_answers(form);

    accept_with_action(move |client, _| {
        client.resume_key_replacement(&answers)?;
        Ok("djdns has repeated what was left of the replacement.".to_owned())
    })
}

/// The form has the fields `holder-N` and `stolen-N` for each machine or name that it asks about.
fn parse_theft_answers(form: &FormSubmission<'_>) -> TheftAnswers {
    let mut answers = TheftAnswers::default();

    for n in 0.. {
        let Some(holder) = form.optional_field(&format!("holder-{n}")) else { break };
        match form.get(&format!("stolen-{n}")) {
            "yes" => answers.stolen.push(holder),
            "no" => answers.kept.push(holder),
            _ => {}
        }
    }
    answers
}

/// Stores the key of a recovery code. If the club arrives in time, this machine becomes a further machine of the member.
fn recover_key_from_code(form: &mut FormSubmission<'_>) -> FormParseResult {
    let (line, Invitation { name, page, .. }) = parse_invitation(form)?;
    let text = SecretText::new(form.get("code").to_owned());
    code::parse_recovery_code(&text).at_field("code")?;
    form.command.add_arguments(&["join", &line]).add_flag("recover", true);
    form.back = build_url("returning", &[("id", &page.to_string())]);
    accept_with_action(move |client, form| {
        form.folds_notes = true;
        if form.is_checked("start") {
            start_daemon(client)?;
        }
        client.confirm_name_takeover(&name, false)?;
        let joined = client.trust_and_start_fetch(&line, false)?;
        let member = client.recover_key(page, &text)?.key;
        client.remember_return(page, &name, ReturnQuestion::OldMachine)?;
        // The next view reports a failure, such as the limit of machines, and offers the remedy.
        if joined.trusted.is_here()
            && let Err(error) = client.restore_member(page, member, &[])
        {
            client.warn(error.message());
        }
        Ok("Your key is on this machine again.".to_owned())
    })
}

fn restore(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = Id::from_hex(form.get("page"))
        .ok_or("the field `page` is not a full page id")
        .at_field("page")?;
    let member = PublicKey::parse(form.get("member")).at_field("member")?;
    let lost = form
        .optional_field("lost")
        .map(|node| PublicKey::parse(&node))
        .transpose()
        .at_field("lost")?;
    form.back = String::new();
    accept_with_action(move |client, form| {
        form.folds_notes = true;
        let mut result =
            describe_restored_machine(&client.restore_member(page, member, lost.as_slice())?)
                .replace('\n', ".\n")
                + ".";
        client.forget_return(page);
        if lost.is_some() {
            result += "\nIf the old machine was stolen, its key can still vote as you. Replace the key under “Your key”.";
        }
        Ok(result)
    })
}

fn request_new_key(form: &mut FormSubmission<'_>) -> FormParseResult {
    let (line, Invitation { name, page, .. }) = parse_invitation(form)?;
    let lost = PublicKey::parse(form.get("member")).at_field("member")?;
    let person = form.get("name");
    form.command
        .add_arguments(&["join", &line])
        .add_option("name", person)
        .add_flag("lost-key", true);
    form.back = build_url("joining", &[("id", &page.to_string())]);
    accept_with_action(move |client, form| {
        form.folds_notes = true;
        let request = client.request_new_key(page, lost, form.signing_key_name().as_deref())?;
        client.forget_return(page);
        client.save_join_reminder(&name, page, request.key, Some(request.petition));
        form.accepted_invitation = Some((page, line));
        Ok(format!(
            "You asked the other members to replace your lost key.\n\
             Tell them in person or by phone that your new key begins with {}.",
            request.key.stub().trim_end_matches('…')
        ))
    })
}

/// The download of a recovery code. The code comes in the body of the request, so that it is in no address.
pub(crate) fn download_recovery_code(fields: &FormFields) -> Response<Full<Bytes>> {
    let Ok(key) = code::parse_recovery_code(fields.get("code")) else {
        return plain_text_response(
            StatusCode::BAD_REQUEST,
            "The form has no recovery code.\n".to_owned(),
        );
    };
    let text = format!(
        "djdns recovery code\n\n{}\n\n\
         Anyone who has this code can vote as you. Keep it secret, and away from your machine.\n\
         On a new machine, choose \"Join a club\", and then \"I have a recovery code\".\n",
        code::format_recovery_code(&key).as_str()
    );
    let mut response = plain_text_response(StatusCode::OK, text);
    response.headers_mut().insert(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    response
}
