//! Actions that add, change and remove the records of a name, as a proposal or as a request.
//!
//! A form proposes nothing if another member has changed its record meanwhile, so that no change is overwritten unseen. Removing the name
//! of a service that this machine shares stops the sharing at once, without waiting for the vote.

use super::record_fields;
use crate::{
    client::{
        Client, ClientError, Name, ProposalState, RecordType,
        propose::{
            entry::{self, EntryRecordSets},
            plan::{EditPlan, Submitted},
            typed::{self, RecordInputSource},
        },
    },
    console::server::{
        hooks::ServerHooks,
        outcome,
        submission::{
            FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
        },
    },
    hooks::Features,
    page::{
        entry::{EntryRefusal, Rdata, RecordSets},
        name::Owner,
        rdata,
    },
    text::{
        change::{diff::format_rdata, full_name},
        record_kinds::RecordFormKind,
    },
    util::plural::format_count,
};

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let run = match form.get("act") {
        // A feature shares the app.
        "add-record" if form.get("kind") == RecordFormKind::Service.as_str() => return Ok(None),
        "add-record" => add_record,
        "change-record" => change_record,
        "remove-record" => remove_record,
        "remove-name" => remove_name,
        _ => return Ok(None),
    };
    action_on_name(form, run)
}

/// Accepts a form that is about one name of a page.
pub(crate) fn action_on_name(
    form: &mut FormSubmission<'_>,
    run: fn(&mut Client, &mut FormSubmission<'_>, &TargetName) -> Result<String, FormRefusal>,
) -> FormParseResult {
    let page = form.page_field()?;
    accept_with_action(move |client, form| {
        let origin = client.page_name(&page)?;
        let owner = record_fields::parse_owner_name(form, &origin)?;
        let name = full_name(&origin, &owner);
        run(client, form, &TargetName { page, origin, owner, name })
    })
}

/// The name that a form is about.
pub(crate) struct TargetName {
    /// The page as the form names it.
    pub page: String,
    pub origin: Name,
    pub owner: Owner,
    /// The full name, for messages.
    pub name: String,
}

/// A record from the fields of a form.
struct RecordInput {
    rtype: RecordType,
    data: Rdata,
    ttl: Option<u32>,
    /// The field at which errors about the record are shown.
    field: &'static str,
}

impl RecordInput {
    fn from_form(
        client: &Client,
        form: &FormSubmission<'_>,
        target: &TargetName,
    ) -> Result<RecordInput, FormRefusal> {
        let kind = RecordFormKind::parse(form.get("kind"))
            .ok_or_else(|| FormRefusal::new("the form has no kind of record. Reload the page"))?;
        let (rtype, data, field) = record_fields::parse_record(client, form, kind, &target.origin)?;
        let ttl =
            form.optional_field("ttl").map(|ttl| ttl.parse::<u32>()).transpose().at_field("ttl")?;
        Ok(RecordInput { rtype, data, ttl, field })
    }

    /// Adds the record, and checks the result.
    fn add_to(
        &self,
        sets: &mut EntryRecordSets,
        target: &TargetName,
        name_field: &'static str,
    ) -> Result<(), FormRefusal> {
        record_fields::check_type_conflicts(self.rtype, sets, &target.name).at_field(name_field)?;
        entry::add_record(sets, self.rtype, self.ttl, self.data.clone())?;
        match RecordSets::admit(sets.clone(), &target.owner, &target.origin) {
            Ok(_) => Ok(()),
            Err(EntryRefusal::TooLarge(_)) => {
                Err(FormRefusal::for_field(self.field, "this is too long for one name"))
            }
            Err(EntryRefusal::AtApex(RecordType::CNAME)) => Err(FormRefusal::for_field(
                name_field,
                "enter a name. The page itself cannot be an alias",
            )),
            Err(refusal) => Err(FormRefusal::for_field(self.field, refusal)),
        }
    }

    /// The words of the command that sets or adds it.
    fn command_arguments(&self, verb: &str, target: &TargetName) -> Vec<String> {
        vec![
            verb.to_owned(),
            target.owner.to_string(),
            self.rtype.to_string(),
            format_rdata(self.rtype, &self.data.0),
        ]
    }
}

fn add_record(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
) -> Result<String, FormRefusal> {
    let record = RecordInput::from_form(client, form, target)?;
    let exists = form.is_checked("exists");
    submit_edit(client, form, target, Some(&record), &|sets| {
        // A second address is rarely what a person means who adds a name.
        if !exists && sets.iter().any(|set| set.rtype == record.rtype) {
            let taken = format!(
                "the name {} exists already, or waits for votes. Choose another name, or edit it in the list of names",
                target.name
            );
            return Err(FormRefusal::for_field("owner", taken));
        }
        record.add_to(sets, target, if exists { record.field } else { "owner" })?;
        Ok(record.command_arguments("add", target))
    })
}

fn change_record(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
) -> Result<String, FormRefusal> {
    let record = RecordInput::from_form(client, form, target)?;
    let old = parse_old_record(form)?;
    submit_edit(client, form, target, Some(&record), &|sets| {
        let was_last = remove_from_sets(sets, &old)?;
        record.add_to(sets, target, record.field)?;
        // No single command replaces one record of several.
        Ok(if was_last && old.0 == record.rtype {
            record.command_arguments("set", target)
        } else {
            Vec::new()
        })
    })
}

fn remove_record(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
) -> Result<String, FormRefusal> {
    let old = parse_old_record(form)?;
    let result = submit_edit(client, form, target, None, &|sets| {
        let words = ["delete".to_owned(), target.owner.to_string(), old.0.to_string()];
        Ok(if remove_from_sets(sets, &old)? { words.to_vec() } else { Vec::new() })
    })?;
    Ok(if old.0 == RecordType::SERVICE { result + stop_sharing(client, target) } else { result })
}

fn remove_name(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
) -> Result<String, FormRefusal> {
    if form.is_checked("below") {
        let page = form.abbreviated_field("page");
        let name = target.owner.to_string();
        form.command.add_arguments(&["propose", &page, "delete", &name]).add_flag("below", true);
        let batch =
            client.remove_name_recursively(&target.page, &target.owner, &form.propose_options())?;
        let mut result = match batch.vote_on[..] {
            [id] => outcome::describe_new_proposal(client, &target.page, id),
            _ => format!("You proposed to remove {} and the names below it.", target.name),
        };
        if batch.left_out > 0 {
            let left = format_count(batch.left_out, "name");
            result += &format!(
                "\nYou have no free slots for {left}. Remove the rest when this is final."
            );
        }
        return Ok(result + stop_sharing(client, target));
    }
    let result = submit_edit(client, form, target, None, &|sets| {
        entry::delete_records(sets, None)?;
        Ok(vec!["delete".to_owned(), target.owner.to_string()])
    })?;
    Ok(result + stop_sharing(client, target))
}

/// Stops sharing the app of a name that is to be removed. Returns a line that says so, if this machine shared it.
fn stop_sharing(client: &mut Client, target: &TargetName) -> &'static str {
    let name = target.owner.at(&target.origin);
    match name.is_ok_and(|name| Features::stop_sharing(client, &name)) {
        true => "\nThis machine no longer shares the app.",
        false => "",
    }
}

/// The record that the form showed.
fn parse_old_record(form: &FormSubmission<'_>) -> Result<(RecordType, Rdata), FormRefusal> {
    let rtype: RecordType = form.required_field("old-type")?.parse().map_err(FormRefusal::new)?;
    let data =
        rdata::parse_text(rtype, form.get("old"), &Name::root()).map_err(FormRefusal::new)?;
    Ok((rtype, Rdata(data.into())))
}

/// Removes a record. Returns whether it was the last record of its type.
fn remove_from_sets(
    sets: &mut EntryRecordSets,
    (rtype, data): &(RecordType, Rdata),
) -> Result<bool, FormRefusal> {
    let set = sets.iter_mut().find(|set| set.rtype == *rtype && set.rdata.contains(data));
    let set = set.ok_or_else(|| {
        FormRefusal::new(
            "this record was changed in the meantime\nCheck its new value, and try again",
        )
    })?;
    set.rdata.retain(|other| other != data);
    let was_last = set.rdata.is_empty();
    sets.retain(|set| !set.rdata.is_empty());
    Ok(was_last)
}

/// Changes the records of a name. Returns the words of the equivalent command after the page, if there is a command.
type RecordEditFn<'e> = &'e dyn Fn(&mut EntryRecordSets) -> Result<Vec<String>, FormRefusal>;

/// Proposes or requests an edit. `record` is the record that it adds.
fn submit_edit(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: &TargetName,
    record: Option<&RecordInput>,
    edit: RecordEditFn<'_>,
) -> Result<String, FormRefusal> {
    let mut plan = EditPlan::for_page(client, &target.page, &form.propose_options())?;
    if form.get("act") == "add-record" {
        plan.added_types.extend(record.map(|record| record.rtype));
    }

    let field = record.map_or("owner", |record| record.field);
    if let Some(RecordInput { rtype, data, .. }) = record {
        typed::check_record_can_answer(
            client,
            &plan,
            &target.owner,
            *rtype,
            data,
            RecordInputSource::Person,
        )
        .at_field(field)?;
    }

    // The plan knows nothing of fields, so the form is checked first.
    let mut intended = plan.fetch_records(client, std::slice::from_ref(&target.owner))?.concat();
    let words = match edit(&mut intended) {
        Err(refusal) if refusal.field.is_some() => return Err(refusal),
        result => result.unwrap_or_default(),
    };

    // The view shows the served records. If her open change has removed the form's record, the plan looks among them.
    let submitted = plan.propose_or_request(client, &target.owner, &|sets| match edit(sets) {
        Ok(_) => Ok(()),
        Err(FormRefusal { field: None, message }) => Err(ClientError::not_found(message)),
        // The list of names lacks what she has only requested, so she corrects a request by adding its name again.
        Err(FormRefusal { message, .. }) if plan.needs_request() => {
            Err(ClientError::not_found(message))
        }
        Err(FormRefusal { message, .. }) => Err(ClientError::refused(message)),
    });
    let submitted = submitted.map_err(|error| match error {
        ClientError::Unchanged { .. } => {
            FormRefusal::for_field(field, "the name has exactly this record already")
        }
        error => error.into(),
    })?;
    let (verb, result) = match submitted {
        Submitted::Proposal(proposal) if proposal.state == ProposalState::Withdrawn => {
            ("propose", "You withdrew your earlier proposal.".to_owned())
        }
        Submitted::Proposal(proposal) => {
            ("propose", outcome::describe_new_proposal(client, &target.page, proposal.id))
        }
        Submitted::Petition(petition) => {
            form.reason_option = "words";
            ("request", outcome::describe_new_request(client, &target.page, &petition))
        }
    };
    if !words.is_empty() {
        let page = form.abbreviated_field("page");
        let ttl = form.get("ttl");
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        form.command.add_arguments(&[verb, &page]).add_arguments(&words);
        form.command.add_option("ttl", if words[0] == "delete" { "" } else { ttl });
    }
    Ok(result)
}
