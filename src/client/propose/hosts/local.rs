//! Turns the answers of a list into local names. They keep their endings, unlike the names of a page.

use std::{collections::BTreeSet, path::Path};

use djdns_api::text::local_names as text;
use djdns_page::{entry::Rdata, name::Name, rdata, record::RecordType};

use super::{
    list::{ListAnswers, ListRecord, RdataField, wildcard_below, with_ancestors},
    omissions::{OmissionReason, format_lines},
};
use crate::{Client, ClientError, Result, pages::file_format::NameListFormat};

/// Blocked names that a suggested command has one by one (choice: two lines).
const SUGGESTED_BLOCKS_MAX: usize = 10;

/// A name of a list, with its records.
pub(crate) struct ImportedName {
    pub name: Name,
    /// The line of its first record.
    pub line: usize,
    /// The smallest TTL that the list gives it.
    pub ttl: Option<u32>,
    pub records: Vec<(RecordType, Rdata)>,
}

/// The names of a hosts file, or of the settings of Pi-hole, dnsmasq or Unbound. Reports the lines that are left out.
pub(crate) fn read_local_names(
    client: &Client,
    file: &Path,
    bytes: &[u8],
) -> Result<Vec<ImportedName>> {
    let mut answers = super::parse_name_list(file, bytes, &Name::root())?
        .ok_or_else(|| ClientError::refused(text::describe_unknown_format(file)))?;

    let mut names = Vec::new();
    for name in answers.names().into_iter().filter(|name| !repeats_wildcard(&answers, name)) {
        let listed = &answers.records[name];
        let mut records = Vec::new();
        for record in listed {
            let data = parse_data(record).map_err(|refusal| {
                ClientError::refused(format!("{}, line {}: {refusal}", file.display(), record.line))
            })?;
            records.push((record.rtype, Rdata(data.into())));
        }
        let ttl = listed.iter().filter_map(|record| record.ttl).min();
        names.push(ImportedName { name: name.clone(), line: listed[0].line, ttl, records });
    }

    for (_, line) in &answers.unshareable {
        answers.omissions.add(OmissionReason::Unshareable, *line);
    }
    for line in find_exceptions(&answers) {
        answers.omissions.add(OmissionReason::Exception, line);
    }
    if let Some(lines) = answers.omissions.take(&OmissionReason::Asterisk) {
        client.report_omission(text::describe_skipped_asterisk(&format_lines(&lines)));
    }
    for omission in answers.omissions.describe() {
        client.report_omission(omission);
    }
    warn_of_blocked_names(client, &answers, file, bytes);
    Ok(names)
}

/// Blocks are no local names, so the user gets the command that takes them over.
fn warn_of_blocked_names(client: &Client, answers: &ListAnswers, file: &Path, bytes: &[u8]) {
    let names: BTreeSet<Name> = answers.blocked.iter().map(|(name, _)| name.clone()).collect();
    if names.is_empty() {
        return;
    }

    // The settings of Pi-hole cannot be a blocklist, and standard input has to be saved first.
    let format = NameListFormat::detect(&String::from_utf8_lossy(bytes), &Name::root());
    let is_list = names.len() > SUGGESTED_BLOCKS_MAX && format != Some(NameListFormat::Pihole);
    let list = is_list.then(|| if file.is_file() { file } else { Path::new("FILE") });
    client.warn(text::describe_skipped_blocks(&Vec::from_iter(names), list));
}

/// The records of the closest wildcard above a name. A local wildcard reaches past other names, unlike that of a page.
fn find_wildcard<'a>(answers: &'a ListAnswers, name: &Name) -> Option<&'a Vec<ListRecord>> {
    let wildcards = with_ancestors(name).skip(1).filter_map(|domain| wildcard_below(&domain));
    wildcards
        .filter(|wildcard| wildcard != name)
        .find_map(|wildcard| answers.records.get(&wildcard))
}

/// Whether a name has its records only because a line for a higher domain gives them.
fn repeats_wildcard(answers: &ListAnswers, name: &Name) -> bool {
    // One line of `pihole.toml` may have several rules.
    let origins = |records: &Vec<ListRecord>| -> BTreeSet<(usize, Vec<RdataField>)> {
        records.iter().map(|record| (record.line, record.data.clone())).collect()
    };
    find_wildcard(answers, name).map(origins) == Some(origins(&answers.records[name]))
}

/// The lines that keep a name from the wildcard above it.
fn find_exceptions(answers: &ListAnswers) -> Vec<usize> {
    let blocking: BTreeSet<usize> = answers.blocked.iter().map(|(_, line)| *line).collect();
    let exceptions = answers.exceptions.iter().map(|(_, line)| *line);
    exceptions.filter(|line| !blocking.contains(line)).collect()
}

fn parse_data(record: &ListRecord) -> Result<Vec<u8>, rdata::RdataRefusal> {
    let fields = record.data.iter().map(|field| match field {
        RdataField::Address(address) => address.to_string(),
        RdataField::Text(word) => word.clone(),
        RdataField::Name(name) => name.to_string(),
    });
    rdata::parse_text(record.rtype, &Vec::from_iter(fields).join(" "), &Name::root())
}
