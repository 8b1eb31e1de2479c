//! The components that all views are built from. `assets/console.css` styles them.
//!
//! A `&str` argument is cleaned and escaped, so it may be a user's text. Simple components are only classes:
//!
//! | class | for |
//! |---|---|
//! | `button`, `a.button` | the main action. With `.secondary`, `.quiet` (no border) or `.danger`; also `.small`, `.icon-only` |
//! | `.buttons` | buttons in a row |
//! | `.stack`, `.cluster` | children below each other, or in a row that wraps |
//! | `.cards`, `.columns` | a grid of equal cards; a wide and a narrow column |
//! | `.card`, `a.card` | a card without a title; a card that is a link |
//! | `ul.rows` | a list of [`row`] |
//! | `.fields`, `form.find` | fields in a row (`.short` for a narrow field); a search field with its button |
//! | `label.check` | a checkbox or radio button with its text |
//! | `.wide > table` | a table. `table.stacked` becomes a list on a phone. Cells: `.number`, `.data`, `.actions` |
//! | `dl.facts` | labels and values |
//! | `ol.steps > li.done`, `.current`, `.failed` | the steps of a process |
//! | `.figure`, `.lead`, `.dim`, `.small`, `.visually-hidden` | text |
//! | `.needs-script` | hidden without scripts |

use maud::{Html, html};

pub use super::icon::{Icon, icon};
use super::markup::{StatusTone, is_blank, render_untrusted_text, sanitize, shell_quote_line};

/// The heading of a view, a sentence below it, and the view's main buttons. Both may be empty.
pub fn page_header(title: &str, lead: Html, actions: Html) -> Html {
    html! {
        header .page-header {
            div {
                h1 { (render_untrusted_text(title)) }
                @if !is_blank(&lead) { p .lead { (lead) } }
            }
            @if !is_blank(&actions) { div .buttons { (actions) } }
        }
    }
}

/// A link to the view above this view. It comes before the [`page_header`].
pub fn back_link(href: &str, text: &str) -> Html {
    html! { a .back href=(href) { (icon(Icon::Back)) (render_untrusted_text(text)) } }
}

/// Links to the parts of a view: address, text, and whether the part is shown.
pub(crate) fn tabs(label: &str, tabs: &[(String, &str, bool)]) -> Html {
    html! {
        nav .tabs aria-label=(sanitize(label)) {
            @for (href, text, is_current) in tabs {
                a href=(href) aria-current=[is_current.then_some("page")] { (sanitize(text)) }
            }
        }
    }
}

/// A card with an `h2`. `aside`, such as a link or a badge, is at the end of the title's line and may be empty.
pub fn card(title: &str, aside: Html, body: Html) -> Html {
    html! {
        section .card {
            header { h2 { (render_untrusted_text(title)) } (aside) }
            (body)
        }
    }
}

/// An item of `ul.rows`: a [`icon_tile`] or [`avatar`], a title, details below it, and buttons or a badge at the end.
///
/// All but the title may be empty.
pub fn row(picture: Html, title: Html, details: Html, end: Html) -> Html {
    html! {
        li .row {
            (picture)
            div .row-text {
                div .row-title { (title) }
                @if !is_blank(&details) { div .row-details { (details) } }
            }
            @if !is_blank(&end) { div .row-end { (end) } }
        }
    }
}

/// An icon on a tinted square. [`StatusTone::Good`] is the accent colour.
pub fn icon_tile(symbol: Icon, tone: StatusTone) -> Html {
    html! { span class={ "tile " (tone) } { (icon(symbol)) } }
}

/// The number of `.hue-N` classes.
const HUE_COUNT: usize = 8;

/// The class that tints an element. The same name always has the same colour.
pub fn hue_class(name: &str) -> String {
    let first = usize::from(name.bytes().next().unwrap_or_default());
    format!("hue-{}", (first + 3 * name.len()) % HUE_COUNT)
}

/// A circle with the first letter of a name. Screen readers skip it.
pub(crate) fn avatar(name: &str) -> Html {
    let own = name.strip_prefix("demo:").unwrap_or(name);
    let letter = own.chars().find(|letter| letter.is_alphanumeric()).unwrap_or('?');
    html! { span class={ "avatar " (hue_class(own)) } aria-hidden="true" data-letter=(letter) {} }
}

/// A coloured dot with words, such as "On".
pub(crate) fn status_dot(tone: StatusTone, words: &str) -> Html {
    html! { span class={ "status " (tone) } { (sanitize(words)) } }
}

/// A message in a box: a success, a warning ([`StatusTone::Notice`]), an error, or information ([`StatusTone::Dim`]).
///
/// The title or the body may be empty.
pub fn notice(tone: StatusTone, title: &str, body: Html) -> Html {
    let symbol = match tone {
        StatusTone::Good => Icon::Success,
        StatusTone::Notice => Icon::Warning,
        StatusTone::Bad => Icon::Error,
        StatusTone::Dim => Icon::Info,
    };
    html! {
        div class={ "message " (tone) } {
            (icon(symbol))
            div {
                @if !title.is_empty() { p .message-title { (super::markup::render_sentence(title)) } }
                (body)
            }
        }
    }
}

/// The placeholder of an empty list, with the buttons for the next step.
pub fn empty_state(symbol: Icon, title: &str, text: &str, next: Html) -> Html {
    html! {
        div .empty {
            (icon_tile(symbol, StatusTone::Dim))
            p .empty-title { (sanitize(title)) }
            @if !text.is_empty() { p { (sanitize(text)) } }
            @if !is_blank(&next) { div .buttons { (next) } }
        }
    }
}

/// A control (`input`, `select` or `textarea`) with its label. The hint and the error may be empty.
///
/// Both are inside the label, so screen readers read them with the control and no ids are needed.
pub(crate) fn labelled_field(label: &str, control: Html, hint: &str, error: &str) -> Html {
    html! {
        label .field .invalid[!error.is_empty()] {
            span .label { (sanitize(label)) }
            (control)
            @if !error.is_empty() { span .error role="alert" { (super::markup::render_sentence(&join_lines(error))) } }
            @if !hint.is_empty() { span .hint { (sanitize(hint)) } }
        }
    }
}

/// The lines of a message, as sentences in one line.
fn join_lines(message: &str) -> String {
    let sentences: Vec<&str> = message.lines().collect();
    let Some((last, earlier)) = sentences.split_last() else { return String::new() };
    let stop =
        |line: &&str| format!("{line}{} ", if line.ends_with(['.', ':', '?']) { "" } else { "." });
    earlier.iter().map(stop).collect::<String>() + last
}

/// Content that is hidden until its summary is clicked. Live updates keep it open.
pub fn collapsible(summary: &str, body: Html) -> Html {
    html! { details .fold { summary { (sanitize(summary)) } div { (body) } } }
}

/// Text with a Copy button. `what` names it for screen readers, such as "the invitation".
pub fn copy_box(what: &str, text: &str) -> Html {
    html! {
        div .copy-box {
            code { (sanitize(text)) }
            button .secondary .small .needs-script type="button" data-copy {
                (icon(Icon::Copy)) span { "Copy" } span .visually-hidden { " " (sanitize(what)) }
            }
        }
    }
}

/// A command line behind a small toggle. [`equivalent_command`] builds the line from words.
pub(crate) fn command_toggle(line: &str) -> Html {
    html! {
        details .cli {
            summary { (icon(Icon::Terminal)) "Command" }
            (copy_box("the command", line))
        }
    }
}

/// A bar that shows how much is done.
pub(crate) fn progress_bar(label: &str, done: u64, total: u64) -> Html {
    html! { progress aria-label=(sanitize(label)) value=(done.min(total)) max=(total.max(1)) {} }
}

/// A turning ring, for something that is in progress. The text next to it must say what.
pub(crate) fn spinner() -> Html {
    html! { span .spinner aria-hidden="true" {} }
}

/// A large number with its label, for a `.stats` row.
pub(crate) fn stat_figure(label: &str, value: &str) -> Html {
    html! { div .stat { span .figure { (sanitize(value)) } span .dim { (sanitize(label)) } } }
}

/// The command that does the same as the adjacent part of the page, behind a toggle.
pub fn equivalent_command(words: &[&str]) -> Html {
    command_toggle(&format!("djdns {}", shell_quote_line(words)))
}
