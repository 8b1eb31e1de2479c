//! Writes comma-separated values (RFC 4180) that a spreadsheet does not run as formulas.
//!
//! In many locales a spreadsheet splits at `;`, or at tabs. It then ignores the quotes around a field, because they are
//! not at the start of a cell. So a cell may begin after any `;`, tab or line break inside a field.

/// Characters after which a cell may begin.
const CELL_SEPARATORS: [char; 4] = [';', '\t', '\n', '\r'];

/// Characters that begin a formula, and their full-width forms.
const FORMULA_PREFIXES: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// Formats one line. An apostrophe goes in front of every possible cell that would begin a formula.
pub(crate) fn format_line(fields: &[String]) -> String {
    let field = |text: &String| {
        let text: String = text.split_inclusive(CELL_SEPARATORS).flat_map(escape_formula).collect();
        match text.contains(['"', ',']) || text.contains(CELL_SEPARATORS) {
            true => quote(&text),
            false => text,
        }
    };
    join(fields.iter().map(field))
}

/// Formats a line as versions 0.1 and 0.2 did, which guarded only the start of a field. Their exports can still be
/// checked.
pub(crate) fn format_legacy_line(fields: &[String]) -> String {
    let field = |text: &String| {
        let guard = if text.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
        let text = format!("{guard}{text}");
        if text.contains(['"', ',', '\n', '\r']) { quote(&text) } else { text }
    };
    join(fields.iter().map(field))
}

/// Spreadsheets may drop spaces and quotes at the start of a cell.
fn escape_formula(cell: &str) -> [&str; 2] {
    let content = cell.trim_start_matches(|c: char| c == '"' || c.is_whitespace());
    [if content.starts_with(FORMULA_PREFIXES) { "'" } else { "" }, cell]
}

fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}

fn join(fields: impl Iterator<Item = String>) -> String {
    fields.collect::<Vec<_>>().join(",") + "\r\n"
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn values_are_quoted_and_no_formula_is_written() {
        let check = |text: &str, expect: &str| {
            assert_eq!(format_line(&["a".into(), text.into()]), format!("a,{expect}\r\n"));
        };
        check("b,\"c\"", "\"b,\"\"c\"\"\"");
        check("=x", "'=x");
        check(" +x", "' +x");
        check("a=b -c", "a=b -c");
        check("a; b", "\"a; b\"");
        check("a;=1+1;@b", "\"a;'=1+1;'@b\"");
        check("a; \"=1", "\"a;' \"\"=1\"");
        check("\t=1\n-2", "\"\t'=1\n'-2\"");
    }

    proptest! {
        #[test]
        fn no_cell_is_a_formula_where_semicolons_split(
            fields in prop::collection::vec("[a=+@;,\" \t\r\n-]{0,8}", 1..4),
        ) {
            let line = format_line(&[&["1".to_owned()], &fields[..]].concat());
            for cell in line.split(CELL_SEPARATORS) {
                prop_assert!(!cell.trim_start_matches(['"', ' ']).starts_with(FORMULA_PREFIXES), "{line:?}");
            }
        }
    }
}
