//! The fields of the form that edits a name, as its view writes them and its action reads them.
//!
//! The form has a row for each record that it shows, and rows for new records. The fields of a row share a prefix: `r0.` for the first
//! shown record, and `n0.alias.` for the first new record if it is an alias. The hidden field `basis` has the state that the form showed.

pub(crate) mod rows;
pub(crate) mod ttls;

use data_encoding::BASE64URL_NOPAD;
use djdns_api::text::{record_kinds, record_kinds::RecordFormKind};
use djdns_page::{
    codec,
    delta::revision::RevisionBasis,
    entry::{Rdata, RecordSet},
    record::RecordType,
};

use super::FormFields;

/// The field with the TTL of the types that the name does not have yet.
pub(crate) const NEW_TTL_FIELD: &str = "ttl.new";

/// The fields of one record, without their prefix.
#[derive(Clone, Debug)]
pub(crate) struct RecordRow {
    pub prefix: String,
    pub kind: RecordFormKind,
    pub fields: FormFields,
}

/// A record that the form has shown, with the user's input for it.
#[derive(Clone, Debug)]
pub(crate) struct ExistingRow {
    pub rtype: RecordType,
    pub data: Rdata,
    pub row: RecordRow,
    pub is_edited: bool,
    pub is_removed: bool,
}

/// All input of the form for the records of a name.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameInput {
    pub basis: RevisionBasis,
    pub existing: Vec<ExistingRow>,
    /// With the blank rows.
    pub new: Vec<RecordRow>,
}

impl NameInput {
    /// Reads a submitted form. `None` if its `basis` is damaged.
    pub(crate) fn read(fields: &FormFields) -> Option<NameInput> {
        let basis = decode_basis(fields.get("basis"))?;

        let mut existing = list_existing_rows(&basis.shown);
        for ExistingRow { row, is_edited, is_removed, .. } in &mut existing {
            let typed = fields.with_prefix(&row.prefix);
            *is_removed = typed.get("remove") == "on";

            // A row that the form has not displayed has no fields.
            let differs = |(name, value): &(String, String)| {
                typed.get_all(name).next().is_some_and(|typed| typed != value)
            };
            *is_edited = row.fields.0.iter().any(differs);
            if *is_edited {
                row.fields = typed;
            }
        }

        let read_new = |place| {
            let kind = RecordFormKind::parse(fields.get(&kind_field(place)))?;
            let prefix = new_row_prefix(place, kind);
            Some(RecordRow { kind, fields: fields.with_prefix(&prefix), prefix })
        };
        Some(NameInput { basis, existing, new: (0..).map_while(read_new).collect() })
    }
}

impl RecordRow {
    /// Whether the user has typed nothing. Some fields have a value from the start.
    pub(crate) fn is_blank(&self) -> bool {
        let typed = ["address", "target", "text", "type", "data", "port", "service"];
        typed.iter().all(|name| self.fields.get(name).is_empty())
    }
}

/// A row for each record, as the form has it at first.
pub(crate) fn list_existing_rows(sets: &[RecordSet]) -> Vec<ExistingRow> {
    let records = sets.iter().flat_map(|set| set.rdata.iter().map(|data| (set.rtype, data)));
    let to_row = |(place, (rtype, data)): (usize, (RecordType, &Rdata))| {
        let (kind, values) = record_kinds::to_form_fields(rtype, &data.0);
        let values = values.into_iter().map(|(name, value)| (name.to_owned(), value));
        let row =
            RecordRow { prefix: format!("r{place}."), kind, fields: FormFields(values.collect()) };
        ExistingRow { rtype, data: data.clone(), row, is_edited: false, is_removed: false }
    };
    records.enumerate().map(to_row).collect()
}

/// The field that chooses the kind of a new record.
pub(crate) fn kind_field(place: usize) -> String {
    format!("n{place}.kind")
}

/// Each kind has its own fields, so that choosing another kind loses no input.
pub fn new_row_prefix(place: usize, kind: RecordFormKind) -> String {
    format!("n{place}.{}.", kind.as_str())
}

/// All records of a type share one TTL.
pub(crate) fn ttl_field(rtype: RecordType) -> String {
    format!("ttl.{rtype}")
}

pub(crate) fn encode_basis(basis: &RevisionBasis) -> String {
    BASE64URL_NOPAD.encode(&codec::encode(basis))
}

/// The form of a new name has no basis.
pub(crate) fn decode_basis(text: &str) -> Option<RevisionBasis> {
    if text.is_empty() {
        return Some(RevisionBasis::default());
    }
    let bytes = BASE64URL_NOPAD.decode(text.as_bytes()).ok()?;
    codec::decode(&bytes, bytes.len()).ok()
}
