//! The frame of every view: navigation, the outcome of the last action, the content, and the parts of features.

use djdns_base::features::FeatureList;
use djdns_os::browser::has_old_safari;
use maud::{DOCTYPE, Html, html};

use super::{
    ActionNotes, ActionReport, ConsoleRoute, ConsoleView, FeatureView, NavigationPlacement, hooks,
    markup::{StatusTone, render_sentence, sanitize, sentence_case},
    message::{MessageLayout, render_terminal_fold, render_text, render_with_buttons},
    remedies::render_safe_buttons,
    ui::{Icon, collapsible, command_toggle, icon, notice},
};

/// The navigation. Seven entries fit in one row on a phone.
fn navigation_entries(
    features: FeatureList,
) -> Vec<(ConsoleRoute, &'static str, &'static str, Icon)> {
    let mut sections = vec![
        (ConsoleRoute::Home, "./", "Home", Icon::Home),
        (ConsoleRoute::Inbox, "inbox", "Votes", Icon::Vote),
        (ConsoleRoute::Pages, "pages", "Clubs", Icon::People),
    ];
    for view in hooks::features(features).filter_map(hooks::ConsoleFeature::view) {
        if let NavigationPlacement::Entry(title, symbol) = view.navigation {
            sections.push((ConsoleRoute::Feature(view.path), view.path, title, symbol));
        }
    }
    sections.push((ConsoleRoute::Dns, "dns", "DNS", Icon::Globe));
    sections.push((ConsoleRoute::Peers, "peers", "Network", Icon::Network));
    sections.push((ConsoleRoute::Why, "why", "Why?", Icon::Search));
    sections
}

/// The largest count that is shown exactly (choice: more digits do not fit on the icon).
const BADGE_COUNT_MAX: usize = 99;

/// The entry of the navigation that a route belongs to.
fn navigation_entry_for(features: FeatureList, route: ConsoleRoute) -> ConsoleRoute {
    match route {
        ConsoleRoute::Page => ConsoleRoute::Pages,
        ConsoleRoute::Feature(path) => {
            match FeatureView::find_by_path(features, path).map(|view| view.navigation) {
                Some(NavigationPlacement::Below(entry)) => entry,
                _ => route,
            }
        }
        ConsoleRoute::Undo => ConsoleRoute::Inbox,
        ConsoleRoute::Found
        | ConsoleRoute::Join
        | ConsoleRoute::Joining
        | ConsoleRoute::Demonstration => ConsoleRoute::Home,
        ConsoleRoute::Namesake
        | ConsoleRoute::Recover
        | ConsoleRoute::Returning
        | ConsoleRoute::Import
        | ConsoleRoute::Fork
        | ConsoleRoute::Key => ConsoleRoute::Home,
        ConsoleRoute::Charts => ConsoleRoute::Peers,
        other => other,
    }
}

/// The frame around a view.
#[derive(Default)]
pub(crate) struct ViewFrame<'a> {
    pub features: FeatureList,
    pub route: Option<ConsoleRoute>,
    /// The outcome of the last action, unless the view shows it.
    pub report: Option<&'a ActionReport>,
    /// Whether the last action failed.
    pub is_refused: bool,
    /// The number of proposals and requests that wait for the user's vote.
    pub waiting: usize,
    pub is_read_only: bool,
    /// The content server that the content policy allows.
    pub media: Option<&'a str>,
}

impl ViewFrame<'_> {
    /// A whole HTML document.
    pub(crate) fn render_document(&self, view: &ConsoleView) -> Html {
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { @if let Some(count) = self.format_waiting_count() { "(" (count) ") " } (sanitize(&view.title)) " – djdns" }
                    link rel="stylesheet" href="console.css";
                    link rel="icon" href="icon.svg" type="image/svg+xml";
                    script src="console.js" defer {}
                }
                body data-media=[self.media] {
                    a .skip href="#main" { "Skip to the content" }
                    header .top {
                        a .brand href="./" { img src="icon.svg" alt="" width="28" height="28"; "djdns" }
                        (self.render_navigation())
                        @if self.is_read_only {
                            p .read-only { "This address is read-only. To vote or make changes, run " code { "djdns open" } "." }
                        }
                    }
                    main #main tabindex="-1" data-refused[self.is_refused] {
                        div #outcome role="status" { @if let Some(report) = self.report { (render_action_outcome(report)) } }
                        @if has_old_safari() { (render_safari_warning()) }
                        div #live { (view.main) }
                    }
                    div #news role="status" {}
                    @for feature in hooks::features(self.features) { (feature.render_persistent_footer()) }
                }
            }
        }
    }

    fn format_waiting_count(&self) -> Option<String> {
        match self.waiting {
            0 => None,
            1..=BADGE_COUNT_MAX => Some(self.waiting.to_string()),
            _ => Some(format!("{BADGE_COUNT_MAX}+")),
        }
    }

    fn render_navigation(&self) -> Html {
        let here = self.route.map(|route| navigation_entry_for(self.features, route));
        html! {
            nav #sections aria-label="Console" {
                @for (route, href, title, symbol) in navigation_entries(self.features) {
                    a href=(href) aria-current=[(Some(route) == here).then_some("page")] {
                        (icon(symbol)) (title)
                        @if let (ConsoleRoute::Inbox, Some(count)) = (route, self.format_waiting_count()) {
                            " " span .count { (count) span .visually-hidden { " waiting" } }
                        }
                    }
                }
            }
        }
    }
}

/// The first line of the result is the headline. Warnings have their own box, so that they do not look like a success.
fn render_action_outcome(report: &ActionReport) -> Html {
    let result = MessageLayout::new(&report.result);
    let text = result.to_text();
    let mut lines = text.lines().map(str::trim);
    let headline = lines.next().unwrap_or_default();
    let headline = if report.succeeded { headline.to_owned() } else { sentence_case(headline) };

    let ActionNotes { remarks, warnings, details } = &report.notes;
    let remarks: Vec<MessageLayout> = remarks.iter().map(MessageLayout::new).collect();
    let for_terminal =
        [&result].into_iter().chain(&remarks).flat_map(|layout| &layout.for_terminal);
    let for_terminal: Vec<String> = for_terminal.cloned().collect();
    let question = report.refused.as_ref().and_then(|form| form.render_question());
    let tone = match question {
        Some(_) => StatusTone::Notice,
        None if report.succeeded => StatusTone::Good,
        None => StatusTone::Bad,
    };
    let body = html! {
        @for line in lines { p { (render_sentence(line)) } }
        @for remark in &remarks { (render_text(&remark.to_text())) }
        @match question {
            Some(question) => { (question) }
            None => { (render_safe_buttons(&report.result, true)) }
        }
        (render_terminal_fold(&for_terminal))
        @if !details.is_empty() {
            (collapsible("Details", html! { @for note in details { (render_text(&note.to_text())) } }))
        }
        @if !report.command.is_empty() { (command_toggle(&report.command)) }
    };
    html! {
        div .stack {
            div .dismissible {
                (notice(tone, &headline, body))
                button .dismiss .quiet .small .icon-only .needs-script type="button" data-dismiss-outcome aria-label="Dismiss this message" title="Dismiss" {
                    (icon(Icon::Cross))
                }
            }
            @for warning in warnings {
                (notice(StatusTone::Notice, "", render_with_buttons(warning, render_safe_buttons(warning, true))))
            }
        }
    }
}

/// The style sheet shows it only in Safari, and only in a view with a link that Safari cannot open.
fn render_safari_warning() -> Html {
    let advice = html! {
        p { "Before macOS 26, it does not find addresses that end in .localhost. Copy the link into Firefox or Chrome." }
        p { "To open sites in Safari, turn on https under " a href="./#machine" { "This machine" } ", and use the links on Home." }
    };
    html! { div .safari-note { (notice(StatusTone::Notice, "Safari cannot open the sites here", advice)) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_title_counts_waiting_votes() {
        let check = |waiting: usize, expect: &str| {
            let frame = ViewFrame { waiting, ..ViewFrame::default() };
            let html = frame.render_document(&ConsoleView::new("Home", html! {})).into_string();
            assert!(html.contains(&format!("<title>{expect} – djdns</title>")), "{html}");
        };
        check(0, "Home");
        check(99, "(99) Home");
        check(100, "(99+) Home");
    }

    #[test]
    fn a_warning_does_not_look_like_a_success() {
        let report = ActionReport {
            succeeded: true,
            result: "You founded club.\nIt has 2 participants.".into(),
            notes: ActionNotes {
                warnings: vec!["the key of <b> is public".into()],
                ..ActionNotes::default()
            },
            ..ActionReport::default()
        };
        let html = render_action_outcome(&report).into_string();
        let (success, warning) = html.split_once("message notice").unwrap();
        assert!(success.contains(r#"title">You founded club.</p><p>It has 2"#), "{html}");
        assert!(warning.contains("<p>The key of &lt;b&gt; is public.</p>"), "{html}");
    }
}
