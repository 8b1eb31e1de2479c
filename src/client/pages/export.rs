//! Writes a page as a zone file, as JSON, or as a signed bundle.

use std::io::{self, Write};

use djdns_api::{
    control::calls, draft::PageSelector, error::note::ActionNote, page::PageEntriesChunk,
    text::change::diff::format_rdata,
};
use djdns_base::util::message::{message, step};
use djdns_page::{
    apex::Nameservers,
    bundle,
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
    zonefile,
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Client, ClientError, Page, Result};

/// The file format of an export.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ExportFormat {
    /// A zone file (RFC 1035).
    #[default]
    Zone,
    /// All signed statements, which another node can check and import.
    Bundle,
    /// A bundle without the history: the sealed state with its proof, and open proposals.
    Snapshot,
    /// One JSON object with all records.
    Json,
}

/// Options for [`Client::export_page`].
#[derive(Clone, Debug, Default)]
pub struct ExportOptions {
    /// The file format.
    pub format: ExportFormat,
    /// Export the records as the seal at this height made them final. Not for bundles and snapshots.
    pub height: Option<u64>,
}

impl ExportOptions {
    /// Refuses a height for the formats that have none.
    #[doc(hidden)]
    pub fn check(&self) -> Result<()> {
        if self.format == ExportFormat::Bundle && self.height.is_some() {
            return Err(ClientError::invalid(
                message!("a bundle always has the whole history")
                    .step(step!("Omit " {"--height"} ", or export a zone file"))
                    .joined(". "),
            ));
        }
        if self.format == ExportFormat::Snapshot && self.height.is_some() {
            return Err(ClientError::invalid(
                message!("a snapshot always has the newest seal")
                    .step(step!("Omit " {"--height"} ", or export a zone file"))
                    .joined(". "),
            ));
        }
        Ok(())
    }
}

impl Client {
    /// Writes a page to `out`, in parts.
    pub fn export_page(
        &mut self,
        page: &str,
        options: &ExportOptions,
        out: &mut dyn Write,
    ) -> Result<()> {
        options.check()?;
        let source = ExportSource { page: page.to_owned(), height: options.height };
        let out = &mut ExportWriter(out);
        match options.format {
            ExportFormat::Zone => export_zone_file(self, &source, out),
            ExportFormat::Json => export_json(self, &source, out),
            ExportFormat::Bundle | ExportFormat::Snapshot => {
                export_bundle(self, page, options.format, out)
            }
        }
    }
}

/// Whether a file with this beginning is an export in this format. A zone file and JSON also have to be of this page.
pub fn is_export(head: &[u8], format: ExportFormat, page: &Name) -> bool {
    let name = page.to_string();
    match format {
        ExportFormat::Zone => {
            let mut words = head.split(u8::is_ascii_whitespace);
            zonefile::is_export(head) && words.nth(3) == Some(name.as_bytes())
        }
        ExportFormat::Json => {
            let texts = Vec::from_iter(head.split(|byte| *byte == b'"').skip(1).step_by(2).take(4));
            head.starts_with(b"{") && texts == [b"page", name.as_bytes(), b"serial", b"records"]
        }
        ExportFormat::Bundle | ExportFormat::Snapshot => bundle::is_bundle(head),
    }
}

/// The caller's writer. A [`ClientError`] inside its errors is passed on unchanged.
pub(crate) struct ExportWriter<'a>(pub &'a mut dyn Write);

impl ExportWriter<'_> {
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.0.write_all(bytes).map_err(|error| match error.downcast::<ClientError>() {
            Ok(error) => error,
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => ClientError::Cancelled,
            Err(error) => ClientError::refused(format!("cannot write the export: {error}")),
        })
    }
}

/// The records to write: a page's current records, or its records at a height.
struct ExportSource {
    page: PageSelector,
    height: Option<u64>,
}

impl ExportSource {
    /// The records after this owner, and whether more follow.
    fn fetch_chunk(
        &self,
        client: &mut Client,
        after: Option<Owner>,
    ) -> Result<(PageEntriesChunk, bool)> {
        client.call(calls::ReadContents { page: self.page.clone(), height: self.height, after })
    }
}

/// The records of a page that are served now.
pub struct ServedContents {
    pub name: Name,
    pub entries: Vec<(Owner, Vec<RecordSet>)>,
}

/// The head of a page as JSON.
/// A page as JSON has it.
#[derive(Serialize, JsonSchema)]
pub struct ExportedPage {
    page: String,
    serial: u64,
    records: Vec<ExportedRecord>,
}

/// All records of a page that are served now.
///
/// # Errors
/// The node's refusal.
pub fn fetch_all_records(client: &mut Client, page: &str) -> Result<ServedContents> {
    let mut all = Vec::new();
    let source = ExportSource { page: page.to_owned(), height: None };
    let name = for_each_chunk(client, &source, &mut |_, part| {
        all.extend(part.entries);
        Ok(part.name)
    })?;
    Ok(ServedContents { name, entries: all })
}

/// The records of at most `most` names that follow the name `after`, and the last of these names if more follow.
///
/// # Errors
/// If `after` is not a name in the page; or the node's refusal.
pub fn fetch_records_after(
    client: &mut Client,
    page: &Page,
    after: Option<&str>,
    most: usize,
) -> Result<(Vec<ExportedRecord>, Option<String>)> {
    let after = after.map(|name| Owner::parse(name, &page.name)).transpose();
    let source = ExportSource { page: page.id.to_string(), height: None };
    let (mut part, more) = source.fetch_chunk(client, after.map_err(ClientError::invalid)?)?;
    let more = more || part.entries.len() > most;
    part.entries.truncate(most);
    let rows = to_record_rows(&part)?;
    let next = rows.last().filter(|_| more).map(|row| row.name.clone());
    Ok((rows, next))
}

/// Calls `take` with every part of a page, and returns its last result.
fn for_each_chunk<T>(
    client: &mut Client,
    source: &ExportSource,
    take: &mut dyn FnMut(&Client, PageEntriesChunk) -> Result<T>,
) -> Result<T> {
    let mut after = None;
    loop {
        let (part, more) = source.fetch_chunk(client, after)?;
        // The next part begins after the last entry of this one, so an empty part is the end.
        after = part.entries.last().map(|(owner, _)| owner.clone()).filter(|_| more);
        let taken = take(client, part)?;
        if after.is_none() {
            return Ok(taken);
        }
    }
}

fn export_zone_file(
    client: &mut Client,
    source: &ExportSource,
    out: &mut ExportWriter<'_>,
) -> Result<()> {
    let mut text = String::new();
    let mut writer = None;
    let mut without_address: Option<Vec<Owner>> = None;
    let are_public = for_each_chunk(client, source, &mut |client, part| {
        let servers = client.config()?.nameservers(&part.name);
        // A serial has 32 bits and wraps around (RFC 1982).
        let serial = part.serial as u32;
        let writer = writer.get_or_insert_with(|| {
            zonefile::Writer::begin(&part.name, &servers, serial, &mut text)
        });
        let without_address =
            without_address.get_or_insert_with(|| in_zone_nameservers(&servers, &part.name));
        for (index, (owner, sets)) in part.entries.iter().enumerate() {
            if sets.iter().any(|set| [RecordType::A, RecordType::AAAA].contains(&set.rtype)) {
                without_address.retain(|server| server != owner);
            }
            let refuse = |rtype, nth| part.refused.binary_search(&(index, rtype, nth)).is_ok();
            writer.entry(owner, sets, &refuse, &mut text);
            if text.len() >= WRITE_CHUNK_BYTES {
                out.write(text.as_bytes())?;
                text.clear();
            }
        }
        Ok(servers.are_public())
    })?;
    if let Some(writer) = writer {
        writer.end(&mut text);
    }
    out.write(text.as_bytes())?;

    for server in
        without_address.filter(|_| are_public && source.height.is_none()).unwrap_or_default()
    {
        let page = source.page.to_string();
        let server = server.to_string();
        client.show_action_note(&ActionNote::NameserverWithoutAddress { page, server });
    }
    if !are_public {
        client.show_hint(
            message!(
                "the SOA and NS records name this machine, so the file is not for the public DNS"
            )
            .step("To name other nameservers, set them under [public] in the configuration"),
        );
    }
    Ok(())
}

/// The nameservers whose names are inside the page.
fn in_zone_nameservers(servers: &Nameservers, page: &Name) -> Vec<Owner> {
    let names = servers.ns_rdata().into_iter().filter_map(|data| Name::from_wire(&data).ok());
    names.filter_map(|name| name.relative_to(page).ok()).collect()
}

/// Bytes that are written in one call.
const WRITE_CHUNK_BYTES: usize = 1 << 16;

/// Writes `{"page":…,"serial":…,"records":[…]}`.
fn export_json(
    client: &mut Client,
    source: &ExportSource,
    out: &mut ExportWriter<'_>,
) -> Result<()> {
    let mut separator = "";
    for_each_chunk(client, source, &mut |_, part| {
        let mut text = Vec::new();
        if separator.is_empty() {
            let head = ExportedPage {
                page: part.name.to_string(),
                serial: part.serial,
                records: Vec::new(),
            };
            text = encode_json(&head)?;
            // The records are written in parts, into the empty list.
            text.truncate(text.len() - b"]}".len());
        }
        for row in to_record_rows(&part)? {
            text.extend(separator.as_bytes());
            text.extend(encode_json(&row)?);
            separator = ",";
        }
        out.write(&text)
    })?;
    out.write(b"]}\n")
}

fn encode_json(value: &impl Serialize) -> Result<Vec<u8>> {
    crate::json::to_string(value)
        .map(String::into_bytes)
        .map_err(|error| ClientError::refused(format!("cannot write the page as JSON: {error}")))
}

/// A record as JSON has it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ExportedRecord {
    pub name: String,
    #[serde(rename = "type")]
    pub rtype: String,
    pub ttl: u32,
    pub data: String,
}

fn to_record_rows(part: &PageEntriesChunk) -> Result<Vec<ExportedRecord>> {
    let mut rows = Vec::new();
    for (owner, sets) in &part.entries {
        let name = owner.at(&part.name).map_err(ClientError::refused)?.to_string();
        for set in sets {
            for data in &set.rdata {
                let text = format_rdata(set.rtype, &data.0);
                rows.push(ExportedRecord {
                    name: name.clone(),
                    rtype: set.rtype.to_string(),
                    ttl: set.ttl,
                    data: text.trim_start().to_owned(),
                });
            }
        }
    }
    Ok(rows)
}

fn export_bundle(
    client: &mut Client,
    page: &str,
    format: ExportFormat,
    out: &mut ExportWriter<'_>,
) -> Result<()> {
    let mut bytes = Vec::new();
    let mut writer = bundle::Writer::begin(&mut bytes);
    let mut from = Some(0);
    while let Some(start) = from {
        let (records, next) = match format {
            ExportFormat::Snapshot => {
                client.call(calls::ExportSnapshot { page: page.to_owned(), from: start })?
            }
            _ => client.call(calls::ExportBundle { page: page.to_owned(), from: start })?,
        };
        for (kind, record) in &records {
            writer.record(*kind, &record.0, &mut bytes).map_err(ClientError::refused)?;
            out.write(&bytes)?;
            bytes.clear();
        }
        from = next.filter(|next| *next > start);
    }
    writer.end(&mut bytes);
    out.write(&bytes)
}

#[cfg(test)]
mod tests {
    use djdns_page::entry::Rdata;

    use super::*;

    #[test]
    fn json_has_a_row_for_each_record() {
        let name = Name::parse("ct").unwrap();
        let owner = Owner::parse("www", &name).unwrap();
        let sets = vec![RecordSet {
            rtype: RecordType::A,
            ttl: 60,
            rdata: vec![Rdata(Box::new([192, 0, 2, 1])), Rdata(Box::new([192, 0, 2, 2]))],
        }];
        let part =
            PageEntriesChunk { name, serial: 7, entries: vec![(owner, sets)], refused: Vec::new() };
        let text = encode_json(&to_record_rows(&part).unwrap()).unwrap();
        let expect = concat!(
            r#"[{"name":"www.ct.","type":"A","ttl":60,"data":"192.0.2.1"},"#,
            r#"{"name":"www.ct.","type":"A","ttl":60,"data":"192.0.2.2"}]"#,
        );
        assert_eq!(String::from_utf8(text).unwrap(), expect);
    }
}
