//! Small parts of pages: text of other people, times, commands, tables.

pub use djdns_api::text::plain_text::sanitize;
use djdns_api::text::shell_word::shell_quote;
use djdns_base::{
    time::{Timestamp, lasted},
    util::plural::singular_or_plural,
};
use maud::{Html, Output, ToHtml, html};

/// Text of other people: in its own direction, without characters that steer others.
pub fn render_untrusted_text(text: &str) -> Html {
    html! { bdi { (sanitize(text)) } }
}

/// A domain name as it is spelt.
pub fn render_domain_name(name: impl ToString) -> Html {
    render_untrusted_text(&djdns_api::text::display_domain(name))
}

/// A sentence, with its parts in backquotes as code.
pub fn render_sentence(text: &str) -> Html {
    let text = sanitize(text);
    let parts: Vec<&str> = text.split('`').collect();
    let last = parts.len() - 1;
    html! {
        @for (n, part) in parts.iter().enumerate() {
            @if n % 2 == 0 { (part) } @else if n == last { "`" (part) } @else { code { (part) } }
        }
    }
}

/// Errors and warnings are written to follow "error: ". A line that begins with a domain name keeps its case.
pub(crate) fn sentence_case(line: &str) -> String {
    let first = line.split(' ').next().unwrap_or_default();
    let mut line = line.to_owned();
    if !first.is_empty() && first != "djdns" && first.bytes().all(|byte| byte.is_ascii_lowercase())
    {
        line[..1].make_ascii_uppercase();
    }
    line
}

/// Words as they are typed in a shell.
pub fn shell_quote_line<S: AsRef<str>>(words: &[S]) -> String {
    words.iter().map(|word| shell_quote(sanitize(word.as_ref()))).collect::<Vec<_>>().join(" ")
}

/// A point in time, with the time since then or until then.
pub(crate) fn render_timestamp(at: Timestamp, now: Timestamp) -> Html {
    let words = if at <= now {
        at.format_ago(now)
    } else {
        format!("in {}", lasted(at.since(now).as_secs()))
    };
    html! { time datetime=(at) title=(at) { (words) } }
}

/// Formats a number with thousands separators.
pub(crate) fn format_number(number: impl TryInto<u64>) -> String {
    let digits = number.try_into().unwrap_or_default().to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push('\u{202f}');
        }
        out.push(digit);
    }
    out
}

/// A number with a noun that has a regular plural.
pub fn format_count(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", format_number(count), singular_or_plural(count, "", "s"))
}

/// A short word about a state, in its colour.
pub fn badge(tone: StatusTone, words: &str) -> Html {
    html! { span class={ "badge " (tone) } { (sanitize(words)) } }
}

/// How well something is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusTone {
    Good,
    Notice,
    Bad,
    Dim,
}

impl ToHtml for StatusTone {
    fn append_html_to(&self, output: &mut Output) {
        output.push(match self {
            StatusTone::Good => "good",
            StatusTone::Notice => "notice",
            StatusTone::Bad => "bad",
            StatusTone::Dim => "dim",
        });
    }
}

/// Whether a part of a view has nothing to show.
pub(crate) fn is_blank(part: &Html) -> bool {
    part.clone().into_string().is_empty()
}

/// An address of the console with a query, such as `page?id=3b1a7e`.
pub fn build_url(place: &str, query: &[(&str, &str)]) -> String {
    let mut fields = form_urlencoded::Serializer::new(String::new());
    query.iter().filter(|(_, value)| !value.is_empty()).for_each(|(name, value)| {
        fields.append_pair(name, value);
    });
    match fields.finish() {
        query if query.is_empty() => place.to_owned(),
        query => format!("{place}?{query}"),
    }
}

/// A domain name without the dot of the root, for a command.
pub fn strip_root_dot(name: &str) -> &str {
    match name.strip_suffix('.') {
        Some(bare) if !bare.is_empty() => bare,
        _ => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_others_stays_text() {
        let check =
            |text: &str, expect: &str| assert_eq!(render_sentence(text).into_string(), expect);
        check("run `djdns <x>` & \"go\"", "run <code>djdns &lt;x&gt;</code> &amp; &quot;go&quot;");
        check("a ` alone", "a ` alone");
        check("\u{202e}left\u{7}", "\u{fffd}left\u{fffd}");
        assert_eq!(render_untrusted_text("<b>").into_string(), "<bdi>&lt;b&gt;</bdi>");
    }

    #[test]
    fn thousands_are_separated() {
        let check =
            |n: u64, expect: &str| assert_eq!(format_number(n).replace('\u{202f}', " "), expect);
        check(0, "0");
        check(999, "999");
        check(1000, "1 000");
        check(1_234_567, "1 234 567");
    }

    #[test]
    fn queries_of_links_are_encoded() {
        assert_eq!(build_url("page", &[("id", "a&b=c d"), ("find", "")]), "page?id=a%26b%3Dc+d");
        assert_eq!(build_url("pages", &[]), "pages");
    }
}
