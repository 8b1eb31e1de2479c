//! The actions of a name's form: they change, rename or remove the name, as a proposal or as a request.
//!
//! Removing the name of a service that this machine shares stops the sharing at once, without waiting for the vote.

use djdns_api::{
    error::plan::PlanError,
    text::{
        change::{diff::format_rdata, full_name},
        record_kinds,
        record_kinds::RecordFormKind,
        spelling::to_unicode_name,
    },
};
use djdns_base::{id::Id, util::plural::format_count};
use djdns_client::{
    Client, ClientError, Name, ProposeOptions, RecordType, Risk,
    propose::{
        batch::format_first_names,
        plan::{EditPlan, locate_record},
        revision,
        revision::RevisionOutcome,
        typed,
    },
};
use djdns_page::{
    delta::{EntryDelta, find_record_set, revision::Revision},
    entry::RecordSet,
    name::Owner,
    zonefile::TTL_DEFAULT,
};

use super::{
    record_fields,
    wanted_records::{self, TypedRecord},
};
use crate::{
    hooks, name_form,
    name_form::NameInput,
    server::{
        outcome,
        submission::{
            FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
        },
    },
    strip_root_dot,
};

const DAMAGED_FORM: &str = "the form is incomplete. Reload the page";

pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let run = match form.get("act") {
        // A feature shares the app.
        "revise-name" if adds_service(form) => return Ok(None),
        "revise-name" => revise_name,
        "remove-name" => remove_name,
        _ => return Ok(None),
    };
    action_on_name(form, run)
}

/// Whether the form adds a name for an app on this machine.
pub fn adds_service(form: &FormSubmission<'_>) -> bool {
    form.get("act") == "revise-name"
        && form.get(&name_form::kind_field(0)) == RecordFormKind::Service.as_str()
}

/// Accepts a form that is about one name of a page.
pub fn action_on_name(
    form: &mut FormSubmission<'_>,
    run: fn(&mut Client, &mut FormSubmission<'_>, TargetName) -> Result<String, FormRefusal>,
) -> FormParseResult {
    let page = form.page_field()?;
    accept_with_action(move |client, form| {
        let origin = client.page_name(&page)?;
        let shown = form.optional_field("name").map(|name| Owner::parse(&name, &origin));
        let shown = shown.transpose().map_err(FormRefusal::new)?;

        // The view wrote the name, and it may have any characters.
        let is_untouched = form.fields.get_all("owner").all(|typed| typed == form.get("name"));
        let owner = match &shown {
            Some(shown) if is_untouched => shown.clone(),
            _ => record_fields::parse_owner_name(form, &origin)?,
        };
        run(client, form, TargetName { page, origin, owner, shown })
    })
}

/// The name that a form is about.
pub struct TargetName {
    /// The page as the form names it.
    pub page: String,
    pub origin: Name,
    /// The name as the user wants it.
    pub owner: Owner,
    /// The name that the form has shown. `None` for a new name.
    shown: Option<Owner>,
}

impl TargetName {
    /// The whole name, for messages.
    pub fn full_name(&self) -> String {
        to_unicode_name(&full_name(&self.origin, &self.owner))
    }

    fn old_owner(&self) -> &Owner {
        self.shown.as_ref().unwrap_or(&self.owner)
    }
}

fn revise_name(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    mut target: TargetName,
) -> Result<String, FormRefusal> {
    let mut input = NameInput::read(form.fields).ok_or_else(|| FormRefusal::new(DAMAGED_FORM))?;
    target.owner =
        wanted_records::apply_service_row(form, &mut input, target.owner, &target.origin)?;
    let typed = wanted_records::read_typed_records(client, form, &input, &target.origin)?;

    let mut plan = make_plan(client, form, &target)?;
    plan.added_types = typed.iter().filter(|record| record.is_new).map(|new| new.rtype).collect();
    check_records_can_answer(client, &plan, &target.owner, &typed)?;

    if target.shown.is_none() {
        input.basis = plan.fetch_name_state(client, &target.owner)?.basis;
    }
    let wanted =
        wanted_records::build_wanted_records(form, &input, &typed, &target.owner, &target.origin)?;
    if target.shown.is_none() && wanted != input.basis.shown {
        confirm_addition(client, &target.full_name(), &input.basis.shown)?;
    }

    let revision = Revision { basis: input.basis, wanted };
    submit_revision(client, form, plan, &target, &revision)
}

/// The plan for a form. It first makes the key of a user who has none.
fn make_plan(
    client: &mut Client,
    form: &FormSubmission<'_>,
    target: &TargetName,
) -> Result<EditPlan, FormRefusal> {
    let mut options = form.propose_options();
    // The form of an existing name shows the reason of her open change, so an empty field drops that reason.
    if target.shown.is_some() {
        options.reason = Some(form.get("reason").to_owned());
    }

    if form.fields.get_all("new-key").next().is_some() {
        let name =
            form.optional_field("new-key").ok_or("enter a name for your key, such as your own");
        let name = name.at_field("new-key")?;
        // The answer to a question sends the form again.
        if client.keys()?.iter().all(|key| key.name != name) {
            client.new_key(&name, form.passphrase()).at_field("new-key")?;
            client.show_note(format!(
                "you now have the key {name}. Save its recovery code, under “Your key” on Home"
            ));
        }
        options = ProposeOptions { key: Some(name), ..options };
    }
    Ok(EditPlan::for_page(client, &target.page, &options)?)
}

fn check_records_can_answer(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    typed: &[TypedRecord],
) -> Result<(), FormRefusal> {
    for record in typed {
        typed::check_record_can_answer(client, plan, owner, record.rtype, &record.data)
            .map_err(|error| record.refusal(error))?;
    }
    Ok(())
}

/// Checks that a name can become a site or an app, and that this machine finds the name in this page. Returns its records.
pub fn check_web_name(
    client: &mut Client,
    page: &str,
    name: &Name,
    rtype: RecordType,
) -> Result<Vec<RecordSet>, FormRefusal> {
    let place = locate_record(client, name, rtype).at_field("owner")?;
    let name = name.to_string();

    if Id::from_hex(page).is_some_and(|page| page != place.page) {
        let elsewhere = format!(
            "on this machine, {} belongs to another page. Choose another name, or trust this page first",
            to_unicode_name(strip_root_dot(&name))
        );
        return Err(FormRefusal::for_field("owner", elsewhere));
    }
    record_fields::check_type_conflicts(
        rtype,
        &place.sets,
        &to_unicode_name(strip_root_dot(&name)),
    )
    .at_field("owner")?;
    Ok(place.sets)
}

/// Asks before a form for a new name changes a name that has these records.
pub fn confirm_addition(
    client: &Client,
    name: &str,
    present: &[RecordSet],
) -> Result<(), FormRefusal> {
    confirm_change(client, name, "exists already, or waits for votes", present)
}

/// [`confirm_addition`] with the words for the state of the name.
pub(super) fn confirm_change(
    client: &Client,
    name: &str,
    state: &str,
    present: &[RecordSet],
) -> Result<(), FormRefusal> {
    if present.is_empty() {
        return Ok(());
    }

    let rows = name_form::list_existing_rows(present);
    let records = rows.iter().filter_map(|row| record_kinds::describe(row.rtype, &row.data.0));
    let records: Vec<String> =
        records.map(|record| format!("{} {}", record.label, record.value)).collect();

    let name = to_unicode_name(name);
    let facts = format!(
        "the name {name} {state}\nIt has: {}",
        format_first_names(records.iter().map(String::as_str))
    );
    Ok(client.require_consent(&Risk::new(facts, format!("Change {name}?")), false)?)
}

fn remove_name(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    target: TargetName,
) -> Result<String, FormRefusal> {
    let basis = name_form::decode_basis(form.get("basis"));
    let basis = basis.ok_or_else(|| FormRefusal::new(DAMAGED_FORM))?;
    let plan = make_plan(client, form, &target)?;

    // She must not remove a record that she has not seen.
    let present = plan.fetch_name_state(client, &target.owner)?.basis.shown;
    let is_seen = |set: &RecordSet| {
        let seen = find_record_set(&basis.shown, set.rtype).map_or(&[][..], |seen| &seen.rdata);
        set.rdata.iter().all(|data| seen.contains(data))
    };
    if !present.iter().all(is_seen) {
        let name = target.owner.at(&target.origin).map_err(FormRefusal::new)?;
        return Err(FormRefusal::new(PlanError::ChangedMeanwhile { name }));
    }

    if !form.is_checked("below") {
        return submit_revision(
            client,
            form,
            plan,
            &target,
            &Revision { basis, wanted: Vec::new() },
        );
    }

    add_edit_command(form, false, &["delete", &target.owner.to_string()]);
    form.command.add_flag("below", true);
    let batch = client.remove_name_recursively(&target.page, &target.owner, &plan.options)?;
    let mut result = match batch.vote_on[..] {
        [id] => outcome::describe_new_proposal(client, &target.page, id),
        _ => format!("You proposed to remove {} and the names below it.", target.full_name()),
    };
    if batch.left_out > 0 {
        let left = format_count(batch.left_out, "name");
        result +=
            &format!("\nYou have no free slots for {left}. Remove the rest when this is final.");
    }
    Ok(result + stop_sharing(client, &target))
}

/// Proposes or requests a revision, and says what it has become.
fn submit_revision(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
    plan: EditPlan,
    target: &TargetName,
    revision: &Revision,
) -> Result<String, FormRefusal> {
    let change = EntryDelta::new(&revision.basis.shown, &revision.wanted);
    let is_rename = *target.old_owner() != target.owner;
    if plan.page.is_claimed && (is_rename || change.changes_addresses()) {
        stop_following(client, target)?;
    }

    let is_request = plan.needs_request();
    let outcome = revision::revise_name(client, plan, target.old_owner(), &target.owner, revision);
    let mut result = match outcome {
        Ok(RevisionOutcome::Proposal(id)) => {
            outcome::describe_new_proposal(client, &target.page, id)
        }
        Ok(RevisionOutcome::Withdrawal) => "You withdrew your earlier proposal.".to_owned(),
        Ok(RevisionOutcome::Request(request)) => {
            form.reason_option = "words";
            outcome::describe_new_request(client, &target.page, &request)
        }
        Err(ClientError::Unchanged { .. }) => {
            let name = target.full_name();
            return Err(FormRefusal::new(format!("{name} has exactly these records already")));
        }
        Err(error) => return Err(error.into()),
    };

    if !is_rename {
        add_equivalent_command(form, is_request, &target.owner, &change);
    } else if change.types().is_empty() {
        let old = full_name(&target.origin, target.old_owner());
        form.command.add_arguments(&["names", "rename", &old, &target.full_name()]);
    }

    let has_service = |sets| find_record_set(sets, RecordType::SERVICE).is_some();
    if has_service(&change.before) && !has_service(&change.after) {
        result += stop_sharing(client, target);
    }
    Ok(result)
}

/// Writes the command that makes the same change, if one command does.
fn add_equivalent_command(
    form: &mut FormSubmission<'_>,
    is_request: bool,
    owner: &Owner,
    change: &EntryDelta,
) {
    let owner = owner.to_string();
    if change.after.is_empty() {
        add_edit_command(form, is_request, &["delete", &owner]);
        return;
    }

    let [rtype] = change.types()[..] else { return };
    let Some(after) = find_record_set(&change.after, rtype) else {
        add_edit_command(form, is_request, &["delete", &owner, &rtype.to_string()]);
        return;
    };

    let before = find_record_set(&change.before, rtype);
    let known = before.map_or(&[][..], |before| &before.rdata);
    let new: Vec<_> = after.rdata.iter().filter(|data| !known.contains(data)).collect();
    let (action, data) = match (&after.rdata[..], &new[..]) {
        (all, [new]) if all.len() == known.len() + 1 => ("add", *new),
        ([only], _) => ("set", only),
        _ => return,
    };

    let data = format_rdata(rtype, &data.0);
    add_edit_command(form, is_request, &[action, &owner, &rtype.to_string(), &data]);
    if after.ttl != before.map_or(TTL_DEFAULT, |before| before.ttl) {
        form.command.add_option("ttl", &after.ttl.to_string());
    }
}

/// Writes `set`, `add` or `delete` with its arguments, for the form's page.
fn add_edit_command(form: &mut FormSubmission<'_>, is_request: bool, words: &[&str]) {
    let page = form.abbreviated_field("page");
    match is_request {
        true => form.command.add_arguments(&["request", &page]).add_arguments(words),
        false => form.command.add_arguments(words).add_option("page", &page),
    };
}

/// Asks before a name stops following this machine's addresses, which would overwrite the user's change.
fn stop_following(client: &mut Client, target: &TargetName) -> Result<(), FormRefusal> {
    let name = target.old_owner().at(&target.origin).map_err(FormRefusal::new)?;
    let claims = client.claimed_names()?;
    if claims.iter().flat_map(|claim| &claim.followed).all(|followed| followed.name != name) {
        return Ok(());
    }

    let shown = full_name(&target.origin, target.old_owner());
    let risk = Risk::new(
        format!("{shown} follows this machine's addresses, which would overwrite your change"),
        "Stop following them?",
    );
    client.require_consent(&risk, false)?;
    client.follow_name(&name, None)?;
    Ok(())
}

/// Stops sharing the app of a name that is to be removed. Returns a line that says so, if this machine shared it.
fn stop_sharing(client: &mut Client, target: &TargetName) -> &'static str {
    let name = target.old_owner().at(&target.origin);
    match name.is_ok_and(|name| {
        hooks::features(client.feature_list()).any(|feature| feature.stop_sharing(client, &name))
    }) {
        true => "\nThis machine no longer shares the app.",
        false => "",
    }
}
