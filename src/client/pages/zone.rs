//! Parses zone files, with progress and warnings.

use std::path::{Path, PathBuf};

use djdns_api::{
    limits::MEMORY_PER_LOG_BYTE,
    memory::{MemoryBudget, estimate_for_leaves},
    text::name_lists,
};
use djdns_base::{
    limits::{PAGES_MEMORY_MAX, TOO_LARGE_MESSAGE},
    util::{
        message::{Message, message, step},
        text_file,
    },
};
use djdns_page::{
    entry::Rdata,
    name::Name,
    zonefile,
    zonefile::{EntryCallback, ZoneContents, ZoneError},
};

use super::file_format::{FormatGuess, NameListFormat};
use crate::{Client, ClientError, Result, input, input::InputLimit, limits::PAGE_FILE_BYTES_MAX};

/// The text of a zone file (RFC 1035).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ZoneFile {
    /// The name of the file in error messages.
    pub path: PathBuf,
    /// The contents of the file.
    pub text: Vec<u8>,
}

impl ZoneFile {
    /// A zone file that is in memory.
    pub fn new(path: impl Into<PathBuf>, text: impl Into<Vec<u8>>) -> ZoneFile {
        ZoneFile { path: path.into(), text: text.into() }
    }

    /// Reads a zone file.
    ///
    /// # Errors
    /// If the file cannot be read, or is too large.
    pub fn read(path: &Path) -> Result<ZoneFile> {
        Ok(ZoneFile::new(path, input::read_file(path, FILE_SIZE_LIMIT)?))
    }
}

/// Reads a zone file's text as the contents of a page.
///
/// # Errors
/// The first errors, with line and column.
pub(crate) fn parse(
    client: &Client,
    file: &Path,
    text: &[u8],
    name: &Name,
) -> Result<ZoneContents> {
    let mut entries = Vec::new();
    let mut keep = |entry: &[u8]| entries.push(zonefile::decode_entry(entry));
    let rest = parse_encoded(client, file, text, name, &mut keep)?;
    Ok(ZoneContents { entries, ..rest })
}

/// Reads a zone file as the initial entries of a page, and reports its warnings.
///
/// # Errors
/// As for [`parse`].
pub(crate) fn initial_entries(client: &Client, file: &ZoneFile, name: &Name) -> Result<Vec<Rdata>> {
    let mut entries = Vec::new();
    // An estimate that saves moving the list. Memory that stays unused costs nothing.
    let _ = entries.try_reserve_exact(file.text.len() / 20);
    let mut keep = |entry: &[u8]| entries.push(Rdata(entry.into()));
    let rest = parse_encoded(client, &file.path, &file.text, name, &mut keep)?;
    report_warnings_with_count(client, &rest, entries.len());
    Ok(entries)
}

fn parse_encoded(
    client: &Client,
    file: &Path,
    text: &[u8],
    name: &Name,
    each: EntryCallback,
) -> Result<ZoneContents> {
    if let Some(max) = PAGES_MEMORY_MAX {
        check_size(file, text, max)?;
    }
    if !zonefile::fits_in_memory(text) {
        return Err(input::out_of_memory_error(&file.display().to_string()));
    }
    let mut progress = client.start_progress();
    let total = text.len() as u64;
    let mut update = |done| progress.update("reading", done as u64, total);
    zonefile::read_encoded(text, name, &mut update, each)
        .map_err(|first| ClientError::refused(explain_parse_failure(file, text, name, first)))
}

/// Says why a file was refused. Syntax errors would mislead the owner of a file in another format.
fn explain_parse_failure(file: &Path, text: &[u8], name: &Name, first: ZoneError) -> Message {
    let mut message = message!("{}, {first}", file.display());
    let Ok(decoded) = text_file::decode(text) else { return message };
    let content = String::from_utf8_lossy(&decoded);

    if let Some(format) = NameListFormat::detect(&content, name) {
        return name_lists::explain_zone_file_required(file, format.description(), name);
    }
    match FormatGuess::guess(&content) {
        FormatGuess::Foreign => name_lists::describe_unknown_format(file),
        FormatGuess::Unclear => message.cause(name_lists::SUPPORTED_FORMATS_HINT),
        FormatGuess::Zone => {
            for error in find_further_errors(text, name, first) {
                message = message.cause(format!("{}, {error}", file.display()));
            }
            message
        }
    }
}

/// Refuses a zone file whose parsed records would need more than `memory_max`. Each line may be a name.
fn check_size(file: &Path, text: &[u8], memory_max: u64) -> Result<()> {
    let lines = text.iter().filter(|byte| **byte == b'\n').count();
    MemoryBudget::for_single_page(memory_max).check(estimate_for_leaves(lines, text.len())).map_err(
        |refusal| {
            ClientError::refused(
                message!("{} is {TOO_LARGE_MESSAGE}", file.display())
                    .then(refusal.memory_limit().message()),
            )
        },
    )
}

/// The errors after the first that do not follow from it, so that a file can be corrected in one pass.
fn find_further_errors(text: &[u8], name: &Name, first: ZoneError) -> Vec<ZoneError> {
    let mut errors = Vec::new();
    if text.len() > SEARCHED_BYTES_MAX || zonefile::mentions_include(text) {
        return errors;
    }
    let mut lines: Vec<&[u8]> = text.split(|octet| *octet == b'\n').collect();
    let mut at = first.place.line;
    while errors.len() < ERRORS_MAX {
        let next_is_own =
            lines.get(at).is_none_or(|next| !next.starts_with(b" ") && !next.starts_with(b"\t"));
        let Some(line) =
            lines.get_mut(at - 1).filter(|line| next_is_own && is_complete_record(line))
        else {
            break;
        };
        *line = b"";
        match zonefile::read(&lines.join(&b'\n'), name, &mut |_| {}) {
            Err(error) if error.place.line > at => {
                at = error.place.line;
                errors.push(error);
            }
            _ => break,
        }
    }
    errors
}

/// Whether a line is one whole record, without which the lines after it mean the same.
fn is_complete_record(line: &[u8]) -> bool {
    !line.starts_with(b"$") && !line.iter().any(|octet| b"()\"".contains(octet))
}

/// Errors that are shown besides the first (choice: a screenful).
const ERRORS_MAX: usize = 9;
/// The largest file that is searched for further errors, which reads it again for each (choice: a second for all).
const SEARCHED_BYTES_MAX: usize = 4 << 20;

/// Reports the warnings of a zone file, and the record types that were ignored.
pub(crate) fn report_warnings(client: &Client, contents: &ZoneContents) {
    report_warnings_with_count(client, contents, contents.entries.len());
}

fn report_warnings_with_count(client: &Client, contents: &ZoneContents, entries: usize) {
    for warning in &contents.warnings {
        client.warn(warning);
    }
    if contents.more_warnings > 0 {
        client.warn(format!("and {} similar warnings", contents.more_warnings));
    }
    if contents.left_out > 0 {
        client.report_omission(
            message!(
                "left out {} of the zone file that the page cannot hold",
                djdns_base::util::plural::format_count(contents.left_out, "line")
            )
            .step(step!("The warnings of a run without " {"--quiet"} " have their numbers"))
            .step("Correct or remove these lines")
            .joined(". "),
        );
    }
    if entries == 0 {
        client.warn("the file has no records for the page");
    }
    let counts = contents.left_aside.iter().map(|(rtype, count)| format!("{count} {rtype}"));
    let counts = counts.collect::<Vec<_>>().join(", ");
    if !counts.is_empty() {
        client
            .show_note(message!("ignored records: {counts}").cause(
                "A page generates these records itself, or uses its own signatures instead",
            ));
    }
}

/// The size limit for zone files and bundles.
pub const FILE_SIZE_LIMIT: InputLimit<'static> = match PAGES_MEMORY_MAX {
    None => InputLimit {
        bytes: PAGE_FILE_BYTES_MAX,
        of: "a zone file or a bundle",
        remedy: || {
            step!(
                "Split a zone into subpages. For a bundle, export without the history: "["--format snapshot"]
            )
        },
    },
    Some(max) => InputLimit {
        bytes: max / MEMORY_PER_LOG_BYTE,
        of: "a zone file or a bundle on a 32-bit machine",
        remedy: || {
            step!(
                "Use a 64-bit system. For a bundle, export without the history: "["--format snapshot"]
            )
        },
    },
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_beyond_the_memory_limit_is_refused() {
        let check = |lines: usize| {
            check_size(Path::new("a.zone"), &b"www A 192.0.2.1\n".repeat(lines), 100_000)
        };
        assert!(check(500).is_ok());
        let refusal = check(700).unwrap_err().to_string();
        assert!(refusal.starts_with("a.zone is too large for a 32-bit machine\n"), "{refusal}");
    }
}
