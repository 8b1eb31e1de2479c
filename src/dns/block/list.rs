//! One compiled list, and its stored form.
//!
//! That form is [`MARK`], five counts of 64 bits, three sets of depths of 128 bits, the sorted rules, and the CRC-32 of all this.
//! Numbers are little-endian.

use std::io::{self, Read, Write};

use super::rule::{Depths, Rule};
use crate::limits::BLOCK_LIST_NAMES_MAX;

/// The last byte is the version.
const MARK: [u8; 8] = *b"djblock\x01";
/// The rules that are read or written at a time, so that no second copy of a list is in memory.
const PIECE_RULES: usize = 4096;

/// What the text of a list had.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListCounts {
    /// The length of the text.
    pub bytes: u64,
    /// Blocked names, without repetitions. A domain with all names below it is one.
    pub names: u64,
    pub exceptions: u64,
    /// Lines that DNS cannot apply, wholly or in part. Comments are not among them.
    pub unapplied_lines: u64,
    /// Counted from 1.
    pub first_unapplied_line: Option<u64>,
}

/// The rules of one list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompiledList {
    /// Sorted.
    pub(super) rules: Vec<Rule>,
    pub(super) depths: Depths,
    pub(super) counts: ListCounts,
}

/// Why a stored list cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum StoredListError {
    #[error(transparent)]
    Io(io::Error),
    #[error("another version of djdns has written it")]
    OtherVersion,
    #[error("it is damaged")]
    Damaged,
}

impl CompiledList {
    pub fn counts(&self) -> ListCounts {
        self.counts
    }

    /// Writes the stored form.
    ///
    /// # Errors
    /// Those of the writer.
    pub fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        let ListCounts { bytes, names, exceptions, unapplied_lines, first_unapplied_line } =
            self.counts;
        let counts = [bytes, names, exceptions, unapplied_lines, first_unapplied_line.unwrap_or(0)];
        let depths = [self.depths.name, self.depths.below, self.depths.outranking];
        let mut piece = MARK.to_vec();
        piece.extend_from_slice(counts.map(u64::to_le_bytes).as_flattened());
        piece.extend_from_slice(depths.map(u128::to_le_bytes).as_flattened());

        let mut checksum = crc32fast::Hasher::new();
        checksum.update(&piece);
        to.write_all(&piece)?;
        for rules in self.rules.chunks(PIECE_RULES) {
            piece.clear();
            piece.extend(rules.iter().flat_map(|rule| rule.0.to_le_bytes()));
            checksum.update(&piece);
            to.write_all(&piece)?;
        }
        to.write_all(&checksum.finalize().to_le_bytes())
    }

    /// Reads the stored form, which has to be all that is left in the reader.
    ///
    /// # Errors
    /// [`StoredListError`].
    pub fn read(from: &mut dyn Read) -> Result<CompiledList, StoredListError> {
        let mut reader = SummingReader { from, checksum: crc32fast::Hasher::new() };
        let mark: [u8; 8] = reader.read_array()?;
        if mark[..7] != MARK[..7] {
            return Err(StoredListError::Damaged);
        }
        if mark != MARK {
            return Err(StoredListError::OtherVersion);
        }

        let mut read_count = || reader.read_array().map(u64::from_le_bytes);
        let counts = ListCounts {
            bytes: read_count()?,
            names: read_count()?,
            exceptions: read_count()?,
            unapplied_lines: read_count()?,
            first_unapplied_line: Some(read_count()?).filter(|line| *line > 0),
        };
        let mut read_set = || reader.read_array().map(u128::from_le_bytes);
        let depths = Depths { name: read_set()?, below: read_set()?, outranking: read_set()? };
        let rules = reader.read_rules(counts.names.saturating_add(counts.exceptions))?;

        // One byte more than the checksum would show that the file goes on.
        let mut rest = Vec::new();
        reader.from.take(5).read_to_end(&mut rest).map_err(StoredListError::Io)?;
        if rest != reader.checksum.finalize().to_le_bytes() || !rules.is_sorted() {
            return Err(StoredListError::Damaged);
        }
        Ok(CompiledList { rules, depths, counts })
    }
}

struct SummingReader<'a> {
    from: &'a mut dyn Read,
    checksum: crc32fast::Hasher,
}

impl SummingReader<'_> {
    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), StoredListError> {
        self.from.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => StoredListError::Damaged,
            _ => StoredListError::Io(error),
        })?;
        self.checksum.update(bytes);
        Ok(())
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], StoredListError> {
        let mut bytes = [0; N];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn read_rules(&mut self, count: u64) -> Result<Vec<Rule>, StoredListError> {
        // The checksum comes too late to keep a damaged count from taking all memory.
        if count > BLOCK_LIST_NAMES_MAX {
            return Err(StoredListError::Damaged);
        }
        let count = count as usize;
        let mut rules = Vec::with_capacity(count);
        let mut buffer = vec![[0; 8]; PIECE_RULES];
        while rules.len() < count {
            let piece = &mut buffer[..PIECE_RULES.min(count - rules.len())];
            self.fill(piece.as_flattened_mut())?;
            rules.extend(piece.iter().map(|bytes| Rule(u64::from_le_bytes(*bytes))));
        }
        Ok(rules)
    }
}
