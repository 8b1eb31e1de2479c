//! Actions that add, change and remove the records of a name, as a proposal or as a request.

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
        submission::{AtField, Parsed, Refusal, Submission, action},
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
    util::plural::counted,
};

pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    let run = match form.get("act") {
        // A feature shares the app.
        "add-record" if form.get("kind") == RecordFormKind::Service.as_str() => return Ok(None),
        "add-record" => add,
        "change-record" => change,
        "remove-record" => remove,
        "remove-name" => remove_name,
        _ => return Ok(None),
    };
    action_on_name(form, run)
}

/// Accepts a form that is about one name of a page.
pub(crate) fn action_on_name(
    form: &mut Submission<'_>,
    run: fn(&mut Client, &mut Submission<'_>, &Target) -> Result<String, Refusal>,
) -> Parsed {
    let page = form.page()?;
    action(move |client, form| {
        let origin = client.page_name(&page)?;
        let owner = record_fields::owner(form, &origin)?;
        let name = full_name(&origin, &owner);
        run(client, form, &Target { page, origin, owner, name })
    })
}

/// The name that a form is about.
pub(crate) struct Target {
    /// The page as the form names it.
    pub page: String,
    pub origin: Name,
    pub owner: Owner,
    /// The full name, for messages.
    pub name: String,
}

/// A record from the fields of a form.
struct Typed {
    rtype: RecordType,
    data: Rdata,
    ttl: Option<u32>,
    /// The field at which errors about the record are shown.
    field: &'static str,
}

impl Typed {
    fn read(client: &Client, form: &Submission<'_>, target: &Target) -> Result<Typed, Refusal> {
        let kind = RecordFormKind::parse(form.get("kind"))
            .ok_or_else(|| Refusal::new("the form has no kind of record. Reload the page"))?;
        let (rtype, data, field) = record_fields::record(client, form, kind, &target.origin)?;
        let ttl = form.optional("ttl").map(|ttl| ttl.parse::<u32>()).transpose().at("ttl")?;
        Ok(Typed { rtype, data, ttl, field })
    }

    /// Adds the record, and checks the result.
    fn add_to(
        &self,
        sets: &mut EntryRecordSets,
        target: &Target,
        name_field: &'static str,
    ) -> Result<(), Refusal> {
        record_fields::check_free_for(self.rtype, sets, &target.name).at(name_field)?;
        entry::add_record(sets, self.rtype, self.ttl, self.data.clone())?;
        match RecordSets::admit(sets.clone(), &target.owner, &target.origin) {
            Ok(_) => Ok(()),
            Err(EntryRefusal::TooLarge(_)) => {
                Err(Refusal::at(self.field, "this is too long for one name"))
            }
            Err(EntryRefusal::AtApex(RecordType::CNAME)) => {
                Err(Refusal::at(name_field, "enter a name. The page itself cannot be an alias"))
            }
            Err(refusal) => Err(Refusal::at(self.field, refusal)),
        }
    }

    /// The words of the command that sets or adds it.
    fn words(&self, verb: &str, target: &Target) -> Vec<String> {
        vec![
            verb.to_owned(),
            target.owner.to_string(),
            self.rtype.to_string(),
            format_rdata(self.rtype, &self.data.0),
        ]
    }
}

fn add(client: &mut Client, form: &mut Submission<'_>, target: &Target) -> Result<String, Refusal> {
    let record = Typed::read(client, form, target)?;
    let exists = form.is_checked("exists");
    submit(client, form, target, Some(&record), &|sets| {
        // A second address is rarely what a person means who adds a name.
        if !exists && sets.iter().any(|set| set.rtype == record.rtype) {
            let taken = format!(
                "the name {} exists already, or waits for votes. Choose another name, or edit it in the list of names",
                target.name
            );
            return Err(Refusal::at("owner", taken));
        }
        record.add_to(sets, target, if exists { record.field } else { "owner" })?;
        Ok(record.words("add", target))
    })
}

fn change(
    client: &mut Client,
    form: &mut Submission<'_>,
    target: &Target,
) -> Result<String, Refusal> {
    let record = Typed::read(client, form, target)?;
    let old = old_record(form)?;
    submit(client, form, target, Some(&record), &|sets| {
        let was_last = take_out(sets, &old)?;
        record.add_to(sets, target, record.field)?;
        // No single command replaces one record of several.
        Ok(if was_last && old.0 == record.rtype { record.words("set", target) } else { Vec::new() })
    })
}

fn remove(
    client: &mut Client,
    form: &mut Submission<'_>,
    target: &Target,
) -> Result<String, Refusal> {
    let old = old_record(form)?;
    let result = submit(client, form, target, None, &|sets| {
        let words = ["delete".to_owned(), target.owner.to_string(), old.0.to_string()];
        Ok(if take_out(sets, &old)? { words.to_vec() } else { Vec::new() })
    })?;
    Ok(if old.0 == RecordType::SERVICE { result + stop_sharing(client, target) } else { result })
}

fn remove_name(
    client: &mut Client,
    form: &mut Submission<'_>,
    target: &Target,
) -> Result<String, Refusal> {
    if form.is_checked("below") {
        let page = form.short("page");
        let name = target.owner.to_string();
        form.command.arguments(&["propose", &page, "delete", &name]).flag("below", true);
        let batch =
            client.remove_name_recursively(&target.page, &target.owner, &form.propose_options())?;
        let mut result = match batch.vote_on[..] {
            [id] => outcome::proposed(client, &target.page, id),
            _ => format!("You proposed to remove {} and the names below it.", target.name),
        };
        if batch.left_out > 0 {
            let left = counted(batch.left_out, "name");
            result += &format!(
                "\nYou have no free slots for {left}. Remove the rest when this is final."
            );
        }
        return Ok(result + stop_sharing(client, target));
    }
    let result = submit(client, form, target, None, &|sets| {
        entry::delete_records(sets, None)?;
        Ok(vec!["delete".to_owned(), target.owner.to_string()])
    })?;
    Ok(result + stop_sharing(client, target))
}

/// Stops sharing the app of a name that is to be removed. Returns a line that says so, if this machine shared it.
fn stop_sharing(client: &mut Client, target: &Target) -> &'static str {
    let name = target.owner.at(&target.origin);
    match name.is_ok_and(|name| Features::stop_sharing(client, &name)) {
        true => "\nThis machine no longer shares the app.",
        false => "",
    }
}

/// The record that the form showed.
fn old_record(form: &Submission<'_>) -> Result<(RecordType, Rdata), Refusal> {
    let rtype: RecordType = form.required("old-type")?.parse().map_err(Refusal::new)?;
    let data = rdata::parse_text(rtype, form.get("old"), &Name::root()).map_err(Refusal::new)?;
    Ok((rtype, Rdata(data.into())))
}

/// Removes a record. Returns whether it was the last record of its type.
fn take_out(sets: &mut EntryRecordSets, (rtype, data): &(RecordType, Rdata)) -> Result<bool, Refusal> {
    let set = sets.iter_mut().find(|set| set.rtype == *rtype && set.rdata.contains(data));
    let set = set.ok_or_else(|| {
        Refusal::new("this record was changed in the meantime\nCheck its new value, and try again")
    })?;
    set.rdata.retain(|other| other != data);
    let was_last = set.rdata.is_empty();
    sets.retain(|set| !set.rdata.is_empty());
    Ok(was_last)
}

/// Changes the records of a name. Returns the words of the equivalent command after the page, if there is a command.
type Edit<'e> = &'e dyn Fn(&mut EntryRecordSets) -> Result<Vec<String>, Refusal>;

/// Proposes or requests an edit. `record` is the record that it adds.
fn submit(
    client: &mut Client,
    form: &mut Submission<'_>,
    target: &Target,
    record: Option<&Typed>,
    edit: Edit<'_>,
) -> Result<String, Refusal> {
    let mut plan = EditPlan::for_page(client, &target.page, &form.propose_options())?;
    if form.get("act") == "add-record" {
        plan.added_types.extend(record.map(|record| record.rtype));
    }

    let field = record.map_or("owner", |record| record.field);
    if let Some(Typed { rtype, data, .. }) = record {
        typed::check_record_can_answer(client, &plan, &target.owner, *rtype, data, RecordInputSource::Person).at(field)?;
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
        Err(Refusal { field: None, message }) => Err(ClientError::not_found(message)),
        // The list of names lacks what she has only requested, so she corrects a request by adding its name again.
        Err(Refusal { message, .. }) if plan.needs_request() => {
            Err(ClientError::not_found(message))
        }
        Err(Refusal { message, .. }) => Err(ClientError::refused(message)),
    });
    let submitted = submitted.map_err(|error| match error {
        ClientError::Unchanged { .. } => {
            Refusal::at(field, "the name has exactly this record already")
        }
        error => error.into(),
    })?;
    let (verb, result) = match submitted {
        Submitted::Proposal(proposal) if proposal.state == ProposalState::Withdrawn => {
            ("propose", "You withdrew your earlier proposal.".to_owned())
        }
        Submitted::Proposal(proposal) => {
            ("propose", outcome::proposed(client, &target.page, proposal.id))
        }
        Submitted::Petition(petition) => {
            form.reason_option = "words";
            ("request", outcome::requested(client, &target.page, &petition))
        }
    };
    if !words.is_empty() {
        let page = form.short("page");
        let ttl = form.get("ttl");
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        form.command.arguments(&[verb, &page]).arguments(&words);
        form.command.option("ttl", if words[0] == "delete" { "" } else { ttl });
    }
    Ok(result)
}
