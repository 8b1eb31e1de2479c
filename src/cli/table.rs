//! Text tables with aligned columns.
//!
//! On a narrow terminal keys are shortened, empty columns are left out, and cells are wrapped. If that is not
//! enough, the cells of a row stand below each other. In a pipe each row is one line.

use super::{
    output::{TerminalStyle, TextColor, sanitize},
    wrap,
};

/// A table under construction.
pub struct TextTable {
    heads: Vec<&'static str>,
    rows: Vec<Vec<Cell>>,
}

/// A cell: text, colour and alignment.
pub struct Cell {
    text: String,
    /// A shorter text for narrow terminals.
    short: Option<String>,
    paint: TextColor,
    right: bool,
}

/// A column with its width on this terminal.
struct Column {
    at: usize,
    width: usize,
    is_short: bool,
}

/// Characters between two columns.
const COLUMN_GAP: &str = "  ";

impl TextTable {
    /// A table with these column heads. If all are empty, no heads are shown.
    pub fn new<const N: usize>(heads: [&'static str; N]) -> TextTable {
        TextTable { heads: heads.to_vec(), rows: Vec::new() }
    }

    /// Adds a row.
    pub fn add_row<const N: usize>(&mut self, cells: [Cell; N]) {
        self.rows.push(cells.into());
    }

    /// Removes the column with this head.
    pub fn remove_column(&mut self, head: &str) {
        let Some(at) = self.heads.iter().position(|other| *other == head) else { return };
        self.heads.remove(at);
        for row in &mut self.rows {
            row.remove(at);
        }
    }

    /// The line of heads, if there is one, and the rows. A row has several lines on a narrow terminal.
    pub fn lines(&self, style: TerminalStyle) -> (Option<String>, Vec<String>) {
        let columns = self.fit_columns(style.width);
        let shown = self.heads.iter().any(|head| !head.is_empty());
        if let Some(width) = style.width.filter(|width| shown && total_width(&columns) > *width) {
            return (None, self.rows.iter().map(|row| self.stacked(row, width, style)).collect());
        }

        let rights = self.rows.first().map_or(Vec::new(), |r| r.iter().map(|c| c.right).collect());
        let heads = self.heads.iter().enumerate().map(|(column, head)| Cell {
            text: (*head).to_owned(),
            short: None,
            paint: TextColor::Bold,
            right: rights.get(column).copied().unwrap_or(false),
        });
        let heads: Vec<Cell> = heads.collect();
        let head = shown.then(|| render_row(&heads, &columns, style));
        (head, self.rows.iter().map(|row| render_row(row, &columns, style)).collect())
    }

    /// The whole table as text; empty when there are no rows.
    pub fn render(&self, style: TerminalStyle) -> String {
        if self.rows.is_empty() {
            return String::new();
        }
        let (head, rows) = self.lines(style);
        head.into_iter().chain(rows).map(|line| line + "\n").collect()
    }

    /// The table with a text below each row; empty when there are no rows.
    pub(crate) fn render_with_row_details(
        &self,
        texts: impl Iterator<Item = String>,
        style: TerminalStyle,
    ) -> String {
        let (head, rows) = self.lines(style);
        let head = head.filter(|_| !rows.is_empty()).map(|head| head + "\n");
        head.into_iter()
            .chain(rows.into_iter().zip(texts).map(|(row, text)| row + "\n" + &text))
            .collect()
    }

    /// A row whose cells stand below the first, each after its head.
    fn stacked(&self, row: &[Cell], width: usize, style: TerminalStyle) -> String {
        let mut lines: Vec<String> = Vec::new();
        for (head, cell) in self.heads.iter().zip(row).filter(|(_, cell)| !cell.text.is_empty()) {
            let text = style.paint(cell.paint, cell.display_text(true));
            lines.push(match *head {
                _ if lines.is_empty() => text,
                "" => format!("  {text}"),
                head => format!("  {}: {text}", head.to_lowercase()),
            });
        }
        wrap::wrap(&lines.join("\n"), width)
    }

    /// The columns that are shown, fitted into `available` characters.
    fn fit_columns(&self, available: Option<usize>) -> Vec<Column> {
        let column = |at: usize, is_short: bool| Column {
            at,
            width: self.max_cell_width(at, is_short),
            is_short,
        };
        let whole: Vec<Column> = (0..self.heads.len()).map(|at| column(at, false)).collect();
        let Some(available) = available.filter(|available| total_width(&whole) > *available) else {
            return whole;
        };
        let is_filled = |at: &usize| self.column_cells(*at).any(|cell| !cell.text.is_empty());
        let filled = (0..self.heads.len()).filter(is_filled);
        let mut columns: Vec<Column> = filled.map(|at| column(at, true)).collect();
        // The widest column shrinks first, down to its longest word.
        while let over @ 1.. = total_width(&columns).saturating_sub(available) {
            let spare =
                |column: &Column| column.width - self.max_word_width(column.at, column.is_short);
            let widest = columns.iter_mut().filter(|c| spare(c) > 0).max_by_key(|c| c.width);
            let Some(widest) = widest else { break };
            widest.width -= over.min(spare(widest));
        }
        columns
    }

    fn column_cells(&self, at: usize) -> impl Iterator<Item = &Cell> {
        self.rows.iter().filter_map(move |row| row.get(at))
    }

    fn max_cell_width(&self, at: usize, is_short: bool) -> usize {
        let texts =
            self.column_cells(at).map(|cell| wrap::display_width(cell.display_text(is_short)));
        texts.max().unwrap_or(0).max(wrap::display_width(self.heads[at]))
    }

    fn max_word_width(&self, at: usize, is_short: bool) -> usize {
        let words = self.column_cells(at).flat_map(|cell| cell.display_text(is_short).split(' '));
        words.map(wrap::display_width).max().unwrap_or(0).max(wrap::display_width(self.heads[at]))
    }
}

fn total_width(columns: &[Column]) -> usize {
    let widths: usize = columns.iter().map(|column| column.width).sum();
    widths + COLUMN_GAP.len() * columns.len().saturating_sub(1)
}

/// A row, with as many lines as its longest cell needs.
fn render_row(cells: &[Cell], columns: &[Column], style: TerminalStyle) -> String {
    let parts = |column: &Column| match cells.get(column.at) {
        Some(cell) if wrap::display_width(cell.display_text(column.is_short)) > column.width => {
            wrap::split_into_lines(cell.display_text(column.is_short), column.width)
        }
        Some(cell) => vec![cell.display_text(column.is_short).to_owned()],
        None => Vec::new(),
    };
    let parts: Vec<Vec<String>> = columns.iter().map(parts).collect();
    let height = parts.iter().map(Vec::len).max().unwrap_or(0);
    let lines: Vec<String> = (0..height)
        .map(|n| {
            let mut out = String::new();
            for (i, (column, parts)) in columns.iter().zip(&parts).enumerate() {
                let part = parts.get(n).map_or("", String::as_str);
                let cell = &cells[column.at];
                let pad = " ".repeat(column.width.saturating_sub(wrap::display_width(part)));
                let text = style.paint(cell.paint, part);
                out.push_str(if i == 0 { "" } else { COLUMN_GAP });
                match cell.right {
                    true => out.extend([pad, text]),
                    false => out.extend([text, pad]),
                }
            }
            out.truncate(out.trim_end().len());
            out
        })
        .collect();
    lines.join("\n")
}

/// A cell of text.
pub fn text_cell(text: impl ToString) -> Cell {
    let text = djdns_api::text::plain_text::join_lines(&sanitize(&text.to_string()));
    Cell { text, short: None, paint: TextColor::Plain, right: false }
}

/// A cell that says what the value beside it is.
pub(crate) fn label_cell(what: &str) -> Cell {
    text_cell(what).with_color(TextColor::Dim)
}

/// A cell with a key, which a narrow terminal shows in its short form.
pub(crate) fn key_cell(key: &str, short: &str) -> Cell {
    Cell { short: Some(sanitize(short)), ..text_cell(key) }
}

/// A cell with a number, aligned to the right.
pub fn number_cell(number: impl ToString) -> Cell {
    Cell { right: true, ..text_cell(number) }
}

impl Cell {
    /// The cell with spaces before its text.
    pub(crate) fn indented(self, spaces: usize) -> Cell {
        Cell { text: " ".repeat(spaces) + &self.text, ..self }
    }

    fn display_text(&self, is_short: bool) -> &str {
        self.short.as_ref().filter(|_| is_short).unwrap_or(&self.text)
    }

    /// The same cell in a colour.
    pub(crate) fn with_color(self, paint: TextColor) -> Cell {
        Cell { paint, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_without_trailing_blanks() {
        let mut table = TextTable::new(["NAME", "N", ""]);
        table.add_row([text_cell("ct."), number_cell(7), text_cell("a\nb")]);
        table.add_row([text_cell("brick\x1b.ff.ct."), number_cell(12_345), text_cell("")]);
        let expect = "\
NAME               N
ct.                7  a. b
brick\u{fffd}.ff.ct.  12345
";
        assert_eq!(table.render(TerminalStyle::plain()), expect);
    }

    #[test]
    fn a_narrow_terminal_gets_short_wrapped_cells() {
        let mut table = TextTable::new(["KEY", "N", "NONE", "LENDS TO"]);
        let long = "did:key:z6MkvvpLG3zaa4ZtCX8SLnqz9A3iPPqqo9BxSZjgFNrXPgwU";
        let lends = "demo:bob 60 %, demo:carol 40 %";
        table.add_row([
            key_cell(long, "z6MkvvpL…"),
            number_cell(7),
            text_cell(""),
            text_cell(lends),
        ]);
        let whole = table.render(TerminalStyle::plain());
        assert!(whole.contains(long) && whole.contains("NONE") && whole.lines().count() == 2);
        assert_eq!(table.render(TerminalStyle::narrow(200)), whole, "the table fits");
        let expect = "\
KEY        N  LENDS TO
z6MkvvpL…  7  demo:bob 60 %,
              demo:carol 40 %
";
        assert_eq!(table.render(TerminalStyle::narrow(30)), expect);

        let stacked = "z6MkvvpL…\n  n: 7\n  lends to: demo:bob\n    60 %, demo:carol\n    40 %\n";
        assert_eq!(table.render(TerminalStyle::narrow(22)), stacked);
    }

    #[test]
    fn wide_characters_and_accents_stay_aligned() {
        let mut table = TextTable::new(["NAME", "N"]);
        table.add_row([text_cell("山田花子"), text_cell("1")]);
        table.add_row([text_cell("Zoe\u{308}"), text_cell("2")]);
        let expect = "NAME      N\n山田花子  1\nZoe\u{308}       2\n";
        assert_eq!(table.render(TerminalStyle::plain()), expect);
    }

    #[test]
    fn a_table_without_rows_is_empty() {
        assert_eq!(TextTable::new(["NAME"]).render(TerminalStyle::plain()), "");
        let mut table = TextTable::new(["", ""]);
        table.add_row([text_cell("seal"), text_cell("…")]);
        assert_eq!(table.render(TerminalStyle::plain()), "seal  …\n");
    }
}
