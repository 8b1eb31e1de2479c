//! Reads the zone files and bundles that a command names.

use std::path::Path;

use djdns_base::{limits::MIB, util::message::step};
use djdns_client::{
    Client, Result,
    input::InputLimit,
    pages::zone::{FILE_SIZE_LIMIT, ZoneFile},
};

use super::input;
use crate::input::open_input;

/// Bytes of the zone file of a request (choice: four million names).
const REQUEST_FILE_BYTES_MAX: u64 = 128 * MIB as u64;

/// Reads a zone file with the files that it includes; `-` is standard input.
///
/// # Errors
/// When it cannot be read, or is too large.
pub(crate) fn read(client: &Client, file: &Path) -> Result<ZoneFile> {
    read_up_to(client, file, FILE_SIZE_LIMIT)
}

/// [`read`] for a request, which changes only a few names of the file.
pub(crate) fn read_for_request(client: &Client, file: &Path) -> Result<ZoneFile> {
    let limit = InputLimit {
        bytes: REQUEST_FILE_BYTES_MAX.min(FILE_SIZE_LIMIT.bytes),
        of: "the zone file of a request",
        remedy: || step!("Leave out the names that do not change, and do without " {"--whole"}),
    };
    read_up_to(client, file, limit)
}

fn read_up_to(client: &Client, file: &Path, limit: InputLimit<'_>) -> Result<ZoneFile> {
    let zone = ZoneFile::new(file, input::read(file, limit)?);
    if file.as_os_str() == "-" { Ok(zone) } else { client.join_included_files(zone) }
}

/// Reads a file if its first bytes are right; otherwise stops there and returns `None`.
///
/// # Errors
/// When it cannot be read, or is too large.
pub(crate) fn read_if_header_matches(
    file: &Path,
    is_right: impl Fn(&[u8]) -> bool,
) -> Result<Option<Vec<u8>>> {
    let mut input = open_input(file)?;
    let mut head = Vec::new();
    input.read_next(&mut head, HEADER_BYTES)?;
    is_right(&head).then(|| input.read_to_end(head, FILE_SIZE_LIMIT)).transpose()
}

/// The first bytes of a file, which show its format.
const HEADER_BYTES: u64 = 64;
