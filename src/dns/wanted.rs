//! A query that is resolved outside the pages.

use djdns_page::record::RecordType;

use super::query_name::QueryName;

/// A query for a name outside the pages.
#[derive(Clone, Copy)]
pub struct OutsideQuery {
    pub name: QueryName,
    pub qtype: RecordType,
    /// DO: the client wants DNSSEC signatures (RFC 3225).
    pub dnssec_ok: bool,
    /// CD: the client validates itself (RFC 4035 section 3.2.2).
    pub checking_disabled: bool,
}
