//! Sends a whole page to the node, in parts that fit a message.

use djdns_api::{
    control::calls,
    report::{ImportReport, PageSummary},
};
use djdns_handlers::limits::CONTROL_PART_BYTES;
use djdns_page::entry::Rdata;

use crate::{Client, Result};

/// Sends a page with its history and has the node import it.
///
/// # Errors
/// The node's refusal; then nothing is imported.
pub(crate) fn upload_and_import(
    client: &mut Client,
    genesis: Rdata,
    entries: impl IntoIterator<Item = Rdata>,
    said: impl IntoIterator<Item = (u8, Rdata)>,
) -> Result<ImportReport> {
    upload_contents(client, genesis, entries)?;
    send_in_chunks(said, |(_, bytes)| bytes.0.len() + 7, &mut |said| {
        upload_chunk(client, None, Vec::new(), said)
    })?;
    client.call(calls::ImportStagedPage)
}

/// Sends a new page, whose genesis has no state root yet, and has the node found it.
///
/// # Errors
/// The node's refusal; then nothing is founded.
pub(crate) fn upload_and_found(
    client: &mut Client,
    genesis: Rdata,
    entries: impl IntoIterator<Item = Rdata>,
) -> Result<PageSummary> {
    upload_contents(client, genesis, entries)?;
    client.call(calls::FoundStagedPage)
}

fn upload_contents(
    client: &mut Client,
    genesis: Rdata,
    entries: impl IntoIterator<Item = Rdata>,
) -> Result<()> {
    upload_chunk(client, Some(genesis), Vec::new(), Vec::new())?;
    // Each entry has a length prefix of at most five bytes.
    let len = |entry: &Rdata| entry.0.len() + 5;
    send_in_chunks(entries, len, &mut |entries| upload_chunk(client, None, entries, Vec::new()))
}

fn upload_chunk(
    client: &mut Client,
    genesis: Option<Rdata>,
    entries: Vec<Rdata>,
    said: Vec<(u8, Rdata)>,
) -> Result<()> {
    client.call(calls::StagePage { genesis, entries, said })
}

/// Sends items in parts of at most [`CONTROL_PART_BYTES`]; a larger item is a part of its own.
fn send_in_chunks<T>(
    items: impl IntoIterator<Item = T>,
    len: impl Fn(&T) -> usize,
    send: &mut dyn FnMut(Vec<T>) -> Result<()>,
) -> Result<()> {
    let mut part = Vec::new();
    let mut bytes = 0;
    for item in items {
        let len = len(&item);
        if bytes + len > CONTROL_PART_BYTES && !part.is_empty() {
            send(std::mem::take(&mut part))?;
            bytes = 0;
        }
        bytes += len;
        part.push(item);
    }
    if part.is_empty() { Ok(()) } else { send(part) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_filled_up_to_the_limit() {
        let check = |lens: &[usize], expect: &[usize]| {
            let items = lens.iter().map(|len| Rdata(vec![0; *len].into()));
            let mut parts = Vec::new();
            send_in_chunks(items, |item| item.0.len() + 5, &mut |part| {
                parts.push(part.len());
                Ok(())
            })
            .unwrap();
            assert_eq!(parts, expect, "{lens:?}");
        };
        let half = CONTROL_PART_BYTES / 2 - 5;
        check(&[], &[]);
        check(&[half, half], &[2]);
        check(&[half, half + 1], &[1, 1]);
        check(&[CONTROL_PART_BYTES * 2, 1, 1], &[1, 2]);
    }
}
