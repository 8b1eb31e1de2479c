//! Reads the records that the form of a name wants, and says at which field an error is.

use djdns_api::text::change::full_name;
use djdns_client::{Client, Name, RecordType, propose::entry};
use djdns_page::{
    delta::find_record_set,
    entry::{EntryRefusal, Rdata, RecordSet, RecordSets},
    name::Owner,
};

use super::record_fields;
use crate::{
    name_form::{NEW_TTL_FIELD, NameInput, RecordRow, ttl_field},
    server::submission::{FormRefusal, FormSubmission},
};

/// A record that the user has typed.
pub(super) struct TypedRecord {
    pub rtype: RecordType,
    pub data: Rdata,
    /// Whether it is a new record, and no correction of an existing record.
    pub is_new: bool,
    /// The TTL that it has if it is the first record of its type.
    pub ttl: Option<u32>,
    /// The row and the field at which errors about the record are shown.
    prefix: String,
    field: &'static str,
}

impl TypedRecord {
    fn from_row(
        client: &Client,
        form: &FormSubmission<'_>,
        row: &RecordRow,
        page: &Name,
    ) -> Result<TypedRecord, FormRefusal> {
        let fields = FormSubmission::new(&row.fields, form.now);
        let (rtype, data, field) = record_fields::parse_record(client, &fields, row.kind, page)
            .map_err(|refusal| refusal.in_row(&row.prefix))?;
        Ok(TypedRecord { rtype, data, is_new: true, ttl: None, prefix: row.prefix.clone(), field })
    }

    /// An error at this record.
    pub(super) fn refusal(&self, message: impl std::fmt::Display) -> FormRefusal {
        FormRefusal::for_field(self.field, message).in_row(&self.prefix)
    }
}

/// The name that the records get. If a new name begins with a server, that is the name of its service.
pub(super) fn apply_service_row(
    form: &FormSubmission<'_>,
    input: &mut NameInput,
    owner: Owner,
    page: &Name,
) -> Result<Owner, FormRefusal> {
    let Some(row) = input.new.first().filter(|row| !row.fields.get("protocol").is_empty()) else {
        return Ok(owner);
    };

    let fields = FormSubmission::new(&row.fields, form.now);
    let owner = record_fields::prefix_service(&fields, &owner, page)
        .map_err(|refusal| refusal.in_row(&row.prefix))?;
    // The further rows are hidden then.
    input.new.truncate(1);
    Ok(owner)
}

/// The records of the edited rows and of the new rows. The first row of a new name must not be blank.
pub(super) fn read_typed_records(
    client: &Client,
    form: &FormSubmission<'_>,
    input: &NameInput,
    page: &Name,
) -> Result<Vec<TypedRecord>, FormRefusal> {
    let mut records = Vec::new();
    for existing in input.existing.iter().filter(|row| row.is_edited && !row.is_removed) {
        let record = TypedRecord::from_row(client, form, &existing.row, page)?;
        // An IPv4 address that becomes an IPv6 address keeps its TTL.
        let ttl = parse_ttl(form, &ttl_field(existing.rtype))?;
        records.push(TypedRecord { is_new: false, ttl, ..record });
    }

    let needs_record = input.existing.is_empty() && input.new.iter().all(RecordRow::is_blank);
    for row in input.new.iter().filter(|row| needs_record || !row.is_blank()) {
        let record = TypedRecord::from_row(client, form, row, page)?;
        records.push(TypedRecord { ttl: parse_ttl(form, NEW_TTL_FIELD)?, ..record });
    }
    Ok(records)
}

/// All records that the name is to have.
pub(super) fn build_wanted_records(
    form: &FormSubmission<'_>,
    input: &NameInput,
    typed: &[TypedRecord],
    owner: &Owner,
    page: &Name,
) -> Result<Vec<RecordSet>, FormRefusal> {
    let mut sets = input.basis.shown.clone();
    for set in &mut sets {
        set.ttl = parse_ttl(form, &ttl_field(set.rtype))?.unwrap_or(set.ttl);
    }
    let retimed = sets.clone();

    for gone in input.existing.iter().filter(|row| row.is_edited || row.is_removed) {
        for set in sets.iter_mut().filter(|set| set.rtype == gone.rtype) {
            set.rdata.retain(|data| *data != gone.data);
        }
    }
    sets.retain(|set| !set.rdata.is_empty());

    for record in typed {
        record_fields::check_type_conflicts(record.rtype, &sets, &full_name(page, owner))
            .map_err(|message| record.refusal(message))?;

        let earlier =
            find_record_set(&sets, record.rtype).or(find_record_set(&retimed, record.rtype));
        let ttl = earlier.map(|set| set.ttl).or(record.ttl);
        entry::add_record(&mut sets, record.rtype, ttl, record.data.clone())?;

        RecordSets::admit(sets.clone(), owner, page).map_err(|refusal| match refusal {
            EntryRefusal::TooLarge(_) => record.refusal("this is too long for one name"),
            EntryRefusal::AtApex(RecordType::CNAME) => {
                FormRefusal::for_field("owner", "enter a name. The page itself cannot be an alias")
            }
            refusal => record.refusal(refusal),
        })?;
    }
    Ok(sets)
}

fn parse_ttl(form: &FormSubmission<'_>, field: &str) -> Result<Option<u32>, FormRefusal> {
    let ttl = form.optional_field(field).map(|ttl| ttl.parse()).transpose();
    ttl.map_err(|_| FormRefusal::new("the cache time is not a number of seconds. Reload the page"))
}
