//! The actions of the form of a local name. They read its rows as those of a name in the root page.

use djdns_api::text::display_domain;
use djdns_client::{
    Client, Name, Risk,
    local_names::{self, LocalOptions},
    propose::everyday::EditAction,
};
use djdns_page::delta::revision::RevisionBasis;

use super::{record_fields, records, wanted_records};
use crate::{
    dns::parts::DnsTab,
    name_form::NameInput,
    server::submission::{FieldErrorExt, FormRefusal, FormSubmission},
};

pub(super) fn save_name(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
) -> Result<String, FormRefusal> {
    let root = Name::root();
    let mut input = NameInput::read(form.fields)
        .ok_or_else(|| FormRefusal::new("the form is incomplete. Reload the page"))?;
    let former = form.optional_field("entry").map(|name| Name::parse(&name));
    let former = former.transpose().map_err(FormRefusal::new)?;

    let mut owner = match &former {
        // The view wrote the name, and it may have any characters.
        Some(former) if display_domain(former) == form.get("owner") => {
            former.relative_to(&root).at_field("owner")?
        }
        _ => record_fields::parse_owner_name(form, &root)?,
    };
    if owner.is_apex() {
        return Err(FormRefusal::for_field("owner", "enter a name, such as nas.lan"));
    }
    owner = wanted_records::apply_service_row(form, &mut input, owner, &root)?;
    let name = owner.at(&root).at_field("owner")?;

    let is_only = form.is_checked("only");
    let mut typed = wanted_records::read_typed_records(client, form, &input, &root)?;
    for record in &mut typed {
        record.ttl.get_or_insert(local_names::TTL_DEFAULT);
    }

    // The form must not undo a change that it has not shown.
    if let Some(former) = &former
        && local_names::read(client, former)?.0 != input.basis.shown
    {
        return Err(FormRefusal::new(
            "the name has changed in the meantime\nCheck its records, and save it again.",
        ));
    }
    let (present, was_only) = local_names::read(client, &name)?;
    if former.as_ref().is_some_and(|former| *former != name) && !present.is_empty() {
        return Err(FormRefusal::for_field(
            "owner",
            "this name exists already. Choose another name",
        ));
    }
    if former.is_none() {
        input.basis = RevisionBasis { served: present.clone(), shown: present };
    }

    let wanted = wanted_records::build_wanted_records(form, &input, &typed, &owner, &root)?;
    if former.is_none() && wanted != input.basis.shown {
        records::confirm_change(
            client,
            &display_domain(&name),
            "exists already",
            &input.basis.shown,
        )?;
    }
    let is_only = is_only || former.is_none() && was_only;
    let changes = local_names::replace(client, former.as_ref(), &name, &wanted, is_only)?;

    show_table_next(form);
    let verb = if wanted.is_empty() && !is_only { "deleted" } else { "saved" };
    let is_pending = !changes.is_in_force && !changes.changes.is_empty();
    let delay = if is_pending { "\nThis takes effect when djdns starts." } else { "" };
    Ok(format!("You {verb} {}.{delay}", display_domain(&name)))
}

pub(super) fn delete_name(
    client: &mut Client,
    form: &mut FormSubmission<'_>,
) -> Result<String, FormRefusal> {
    let name = Name::parse(&form.required_field("entry")?).map_err(FormRefusal::new)?;
    let spelt = display_domain(&name);
    let risk = Risk::new(
        "a local name has no history, so this cannot be undone",
        format!("Delete {spelt}?"),
    );
    client.require_consent(&risk, false)?;
    local_names::edit(client, &name, EditAction::Delete, &[], &LocalOptions::default())?;

    show_table_next(form);
    Ok(format!("You deleted {spelt}."))
}

fn show_table_next(form: &mut FormSubmission<'_>) {
    form.back = DnsTab::LocalNames.url(&[]);
    form.stays_in_view = false;
}
