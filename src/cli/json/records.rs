//! The JSON of a record in a list of names.

use djdns_client::ListedRecord;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub(crate) struct ListedRecordJson {
    #[serde(rename = "type")]
    rtype: String,
    ttl: u32,
    /// As in a zone file.
    data: String,
    /// The data as people read it.
    leads_to: String,
}

impl From<&ListedRecord> for ListedRecordJson {
    fn from(record: &ListedRecord) -> ListedRecordJson {
        ListedRecordJson {
            rtype: record.rtype.to_string(),
            ttl: record.ttl,
            data: record.data.clone(),
            leads_to: record.description.value.clone(),
        }
    }
}
