//! The status page of servers without a console: health and tables.

use http_body_util::Full;
use hyper::{Response, StatusCode, body::Bytes};

use super::{Health, List, build_response};

/// Renders the status page.
pub(super) fn render_status_page(health: &Health, lists: &[List]) -> Response<Full<Bytes>> {
    let mut words = health.words.iter();
    let first = words.next().map_or(String::new(), |word| render_inline_text(word));
    let rest: String = words.map(|word| render_list_item(word)).collect();
    let lists: String = lists.iter().map(render_table).collect();
    // Splits the template first, so that inserted text is never searched for placeholders.
    let (head, below) = PAGE_TEMPLATE.split_once("{health}").unwrap_or((PAGE_TEMPLATE, ""));
    let (middle, foot) = below.split_once("{words}").unwrap_or((below, ""));
    let (between, end) = foot.split_once("{lists}").unwrap_or((foot, ""));
    let rest = if rest.is_empty() { rest } else { format!("<ul>\n{rest}</ul>\n") };
    let text = [head, &first, middle, &rest, between, &lists, end].concat();
    build_response(StatusCode::OK, "text/html; charset=utf-8", text)
}

/// Renders a sentence as a list item. Lines that start with a dash become a nested list.
fn render_list_item(words: &str) -> String {
    let mut lines = words.lines();
    let first = lines.next().unwrap_or_default();
    let ways: String = lines
        .map(|line| line.trim_start().strip_prefix("- ").unwrap_or(line))
        .map(|line| format!("<li>{}</li>\n", render_inline_text(line)))
        .collect();
    let ways = if ways.is_empty() { ways } else { format!("\n<ul>\n{ways}</ul>\n") };
    format!("<li>{}{ways}</li>\n", render_inline_text(first))
}

fn render_table(list: &List) -> String {
    let cells = |tag: &str, cells: &mut dyn Iterator<Item = String>| -> String {
        cells.map(|cell| format!("<{tag}>{cell}</{tag}>")).collect()
    };
    let head = cells("th", &mut list.head.iter().map(|cell| escape_html(cell)));
    let row = |row: &Vec<String>| {
        format!("<tr>{}</tr>\n", cells("td", &mut row.iter().map(|cell| escape_html(cell))))
    };
    let rows: String = list.rows.iter().map(row).collect();
    let table = match list.rows.is_empty() {
        true => String::new(),
        false => format!("<table>\n<tr>{head}</tr>\n{rows}</table>\n"),
    };
    format!("<h2>{}</h2>\n{table}", render_inline_text(&list.title))
}

/// Escapes text, and renders parts in backquotes as code.
fn render_inline_text(text: &str) -> String {
    let parts = escape_html(text);
    let count = parts.split('`').count();
    let part = |(n, part): (usize, &str)| match n % 2 {
        1 if n + 1 < count => format!("<code>{part}</code>"),
        // A single backquote stays as it is.
        1 => format!("`{part}"),
        _ => part.to_owned(),
    };
    parts.split('`').enumerate().map(part).collect()
}

const PAGE_TEMPLATE: &str = "<!DOCTYPE html>
<html lang=\"en\">
<head>
<meta charset=\"utf-8\">
<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">
<title>djdns</title>
<style>
body { font: 1rem/1.5 sans-serif; max-width: 40rem; margin: 2rem auto; padding: 0 1rem;
  overflow-wrap: anywhere; color-scheme: light dark; }
h2 { font-size: 1rem; }
table { display: block; overflow-x: auto; border-collapse: collapse; font-size: .9rem; }
th, td { text-align: left; vertical-align: top; padding: .1rem .8rem .1rem 0;
  overflow-wrap: break-word; }
</style>
</head>
<body>
<h1>djdns</h1>
<p>The name server of this machine: <strong>{health}</strong></p>
{words}{lists}<p><a href=\"/health\">/health</a> is for health checks, <a href=\"/metrics\">/metrics</a> for
Prometheus. On the command line: <code>djdns status</code>, <code>djdns stats</code>.</p>
</body>
</html>
";

/// Escapes text for HTML.
pub(super) fn escape_html(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_tables_become_html() {
        let check = |found: String, expect: &str| assert_eq!(found, expect);
        check(
            render_inline_text("run `a <b>` or `c`"),
            "run <code>a &lt;b&gt;</code> or <code>c</code>",
        );
        check(render_inline_text("a ` alone"), "a ` alone");
        check(render_inline_text(""), "");
        check(render_list_item("one"), "<li>one</li>\n");
        let ways = "Ways out:\n  - stop `x`\n- wait";
        let expect =
            "<li>Ways out:\n<ul>\n<li>stop <code>x</code></li>\n<li>wait</li>\n</ul>\n</li>\n";
        check(render_list_item(ways), expect);
        let of = |rows: Vec<Vec<String>>| {
            render_table(&List { title: "1 page".into(), head: vec!["A"], rows })
        };
        check(of(Vec::new()), "<h2>1 page</h2>\n");
        let table =
            "<h2>1 page</h2>\n<table>\n<tr><th>A</th></tr>\n<tr><td>&amp;</td></tr>\n</table>\n";
        check(of(vec![vec!["&".into()]]), table);
    }

    #[test]
    fn text_is_escaped() {
        assert_eq!(escape_html("<a b=\"c\">&"), "&lt;a b=&quot;c&quot;&gt;&amp;");
    }
}
