//! Compiles a list from the chunks of its text, which is never held whole, and keeps it within the limits.

use super::{
    formats::{FormatReader, is_comment},
    lines::{Line, LineReader},
    list::{CompiledList, ListCounts},
    refusal::ListRefusal,
    rule_set::RuleSet,
};
use crate::limits::{BLOCK_LIST_BYTES_MAX, BLOCK_LIST_NAMES_MAX};

/// What the other lists have left of the limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListBudget {
    /// Of the text.
    pub bytes: u64,
    /// Blocks and exceptions together.
    pub names: u64,
}

impl ListBudget {
    /// The budget of the only list.
    pub const FULL: ListBudget =
        ListBudget { bytes: BLOCK_LIST_BYTES_MAX, names: BLOCK_LIST_NAMES_MAX };

    /// What is left beside a list with these counts.
    #[must_use]
    pub fn after(self, counts: &ListCounts) -> ListBudget {
        ListBudget {
            bytes: self.bytes.saturating_sub(counts.bytes),
            names: self.names.saturating_sub(counts.names.saturating_add(counts.exceptions)),
        }
    }
}

/// Reads a list in any of the formats, which may change from line to line.
pub struct ListParser {
    lines: LineReader,
    compiler: Compiler,
}

impl ListParser {
    pub fn new(budget: ListBudget) -> ListParser {
        let compiler = Compiler {
            budget,
            formats: FormatReader::default(),
            rules: RuleSet::default(),
            counts: ListCounts::default(),
            compact_above: budget.names,
        };
        ListParser { lines: LineReader::default(), compiler }
    }

    /// Reads the next bytes of the text.
    ///
    /// # Errors
    /// A [`ListRefusal`], as soon as it is certain. The parser is then of no further use.
    pub fn feed(&mut self, chunk: &[u8]) -> Result<(), ListRefusal> {
        self.compiler.counts.bytes += chunk.len() as u64;
        if self.compiler.counts.bytes > self.compiler.budget.bytes {
            return Err(ListRefusal::TooManyBytes);
        }
        self.lines.feed(chunk, &mut |line| self.compiler.read_line(&line))
    }

    /// Ends the text, and sorts its rules.
    ///
    /// # Errors
    /// A [`ListRefusal`].
    pub fn finish(self) -> Result<CompiledList, ListRefusal> {
        let ListParser { lines, mut compiler } = self;
        lines.finish(&mut |line| compiler.read_line(&line))?;

        let Compiler { budget, rules, mut counts, .. } = compiler;
        let (rules, depths) = rules.finish();
        if rules.is_empty() {
            return Err(ListRefusal::NoNames { unapplied_lines: counts.unapplied_lines });
        }
        if rules.len() as u64 > budget.names {
            return Err(ListRefusal::TooManyNames);
        }
        counts.exceptions = rules.iter().filter(|rule| rule.rank().is_exception()).count() as u64;
        counts.names = rules.len() as u64 - counts.exceptions;
        Ok(CompiledList { rules, depths, counts })
    }
}

impl CompiledList {
    /// Compiles a text that is in memory.
    ///
    /// # Errors
    /// A [`ListRefusal`].
    pub fn parse(text: &[u8], budget: ListBudget) -> Result<CompiledList, ListRefusal> {
        let mut parser = ListParser::new(budget);
        parser.feed(text)?;
        parser.finish()
    }
}

struct Compiler {
    budget: ListBudget,
    formats: FormatReader,
    rules: RuleSet,
    counts: ListCounts,
    /// The number of rules above which they are compared with the budget again.
    compact_above: u64,
}

impl Compiler {
    fn read_line(&mut self, line: &Line<'_>) -> Result<(), ListRefusal> {
        // Files that were joined have their byte order marks in the middle.
        let text = line.text.strip_prefix('\u{feff}').unwrap_or(line.text).trim_ascii();
        if is_comment(text) {
            self.formats.read_comment(text);
            return Ok(());
        }

        // A page of a portal or a code host can have lines that look like names.
        let is_first = self.rules.count() == 0 && self.counts.unapplied_lines == 0;
        if is_first && text.starts_with('<') {
            return Err(ListRefusal::Html);
        }

        if line.is_cut || self.formats.read_line(text, &mut self.rules).is_err() {
            self.counts.unapplied_lines += 1;
            self.counts.first_unapplied_line.get_or_insert(line.number);
        }

        // Repetitions do not count. The margin keeps a list that is just below its budget from being sorted for each of them.
        if self.rules.count() > self.compact_above {
            self.rules.compact();
            let count = self.rules.count();
            if count > self.budget.names {
                return Err(ListRefusal::TooManyNames);
            }
            self.compact_above = self.budget.names.max(count + count / 4);
        }
        Ok(())
    }
}
