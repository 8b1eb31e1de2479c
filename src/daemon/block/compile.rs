//! Reads the text of a blocklist from a file or a response, piece by piece, and unpacks gzip.

use std::{
    io::{self, ErrorKind, Read},
    path::Path,
};

use djdns_api::block::{BlockListCounts, BlockListFault, BlockListFaultKind as Kind};
use djdns_base::util::plural::{format_count, format_exact_byte_size};
use djdns_dns::{
    block::{CompiledList, ListBudget, ListCounts, ListParser, ListRefusal},
    limits::{BLOCK_LIST_BYTES_MAX, BLOCK_LIST_NAMES_MAX},
};
use flate2::read::MultiGzDecoder;

use crate::limits::{
    BLOCK_LIST_PIECE_BYTES, BLOCK_LIST_SHRINK_FACTOR, BLOCK_LIST_SHRINK_NAMES_MIN,
};

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Checks a file with this process's permissions, and as the only list.
///
/// # Errors
/// Why a daemon would refuse it.
pub fn check_file(path: &Path) -> Result<BlockListCounts, BlockListFault> {
    Ok(report_counts(&compile_file(path, ListBudget::FULL)?.counts()))
}

pub(super) fn compile_file(
    path: &Path,
    budget: ListBudget,
) -> Result<CompiledList, BlockListFault> {
    let mut file = djdns_config::file::open(path).map_err(to_read_fault)?;
    let length = file.metadata().map_err(to_read_fault)?.len();
    compile(&mut file, Some(length), budget)
}

/// `length` is known in advance for files and most responses, which are then refused unread.
pub(super) fn compile(
    input: &mut dyn Read,
    length: Option<u64>,
    budget: ListBudget,
) -> Result<CompiledList, BlockListFault> {
    if length.is_some_and(|length| length > budget.bytes) {
        return Err(to_refusal_fault(ListRefusal::TooManyBytes));
    }

    // The first bytes decide, because a server sends a .gz file without `Content-Encoding`.
    let mut start = Vec::new();
    Read::take(&mut *input, 2).read_to_end(&mut start).map_err(to_read_fault)?;
    let mut whole = start.as_slice().chain(input);
    if start == GZIP_MAGIC {
        parse_text(&mut MultiGzDecoder::new(whole), budget)
    } else {
        parse_text(&mut whole, budget)
    }
}

fn parse_text(text: &mut dyn Read, budget: ListBudget) -> Result<CompiledList, BlockListFault> {
    let mut parser = ListParser::new(budget);
    let mut piece = vec![0; BLOCK_LIST_PIECE_BYTES];
    loop {
        match text.read(&mut piece) {
            Ok(0) => return parser.finish().map_err(to_refusal_fault),
            Ok(count) => parser.feed(&piece[..count]).map_err(to_refusal_fault)?,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(to_read_fault(error)),
        }
    }
}

/// Checks a stored list against what the other lists have left.
pub(super) fn check_budget(counts: &ListCounts, budget: ListBudget) -> Result<(), BlockListFault> {
    if counts.bytes > budget.bytes {
        return Err(to_refusal_fault(ListRefusal::TooManyBytes));
    }
    if counts.names + counts.exceptions > budget.names {
        return Err(to_refusal_fault(ListRefusal::TooManyNames));
    }
    Ok(())
}

/// Refuses a new version that has lost nearly all names of the old version.
pub(super) fn check_shrinking(old: &ListCounts, new: &ListCounts) -> Result<(), BlockListFault> {
    let [old, new] = [old, new].map(|counts| counts.names + counts.exceptions);
    if old >= BLOCK_LIST_SHRINK_NAMES_MIN && new * BLOCK_LIST_SHRINK_FACTOR < old {
        return Err(BlockListFault::new(Kind::Shrunk, format!("{new} are left of {old}")));
    }
    Ok(())
}

pub(super) fn report_counts(counts: &ListCounts) -> BlockListCounts {
    let mut report = BlockListCounts::default();
    report.names = counts.names;
    report.exceptions = counts.exceptions;
    report.unapplied_lines = counts.unapplied_lines;
    report.first_unapplied_line = counts.first_unapplied_line;
    report
}

fn to_read_fault(error: io::Error) -> BlockListFault {
    match error.kind() {
        ErrorKind::TimedOut => Kind::TooSlow.into(),
        // The second is a wrong checksum of gzip.
        ErrorKind::UnexpectedEof | ErrorKind::InvalidInput => Kind::Cut.into(),
        _ => BlockListFault::new(Kind::Unreadable, error),
    }
}

fn to_refusal_fault(refusal: ListRefusal) -> BlockListFault {
    let limit = |kind, limit: String| BlockListFault::new(kind, format!("the limit is {limit}"));
    match refusal {
        ListRefusal::Html => Kind::WebPage.into(),
        ListRefusal::NoNames { unapplied_lines: 0 } => Kind::NoNames.into(),
        ListRefusal::NoNames { unapplied_lines } => {
            let lines = format_count(unapplied_lines, "line");
            BlockListFault::new(Kind::NoNames, format!("its {lines} cannot be applied"))
        }
        ListRefusal::TooManyBytes => {
            limit(Kind::TooManyBytes, format_exact_byte_size(BLOCK_LIST_BYTES_MAX))
        }
        ListRefusal::TooManyNames => {
            limit(Kind::TooManyNames, format!("{} million", BLOCK_LIST_NAMES_MAX / 1_000_000))
        }
        ListRefusal::Binary => Kind::NotText.into(),
        other => BlockListFault::new(Kind::NotText, other),
    }
}
