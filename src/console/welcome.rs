//! The first visit: the three ways to begin, the demonstration, starting the daemon, and making a key.

use djdns_client::{Result, pages::lookup};
use maud::{Html, html};

use super::{
    Console, ConsoleView,
    markup::{StatusTone, build_url},
    proposals::hidden_field,
    ui::{self, Icon, equivalent_command, icon},
};

/// The demonstration's page with the most kinds of records, and one of its names.
const DEMONSTRATION_PAGE: &str = "ff.ct.";
const DEMONSTRATION_NAME: &str = "brickwindows.ff.ct";

/// The ways to a club, on the home view of a user without a page.
pub(crate) fn render_start_choices() -> Html {
    let lead = html! {
        "Give your group its own names, such as www.ourclub, for its sites, services and music. "
        "You decide on them together, and they live on your own machines."
    };
    let choice = |href: &str, symbol, title: &str, text: &str| {
        html! {
            a .card .choice href=(href) {
                (ui::icon_tile(symbol, StatusTone::Good))
                div { h3 { (title) } p .dim { (text) } }
                (icon(Icon::Forward))
            }
        }
    };
    html! {
        div { h2 { "Clubs" } p .lead { (lead) } }
        div .choices {
            (choice("found", Icon::People, "Found a club", "Choose a name, and get an invitation for your friends."))
            (choice("join", Icon::Invite, "Join a club", "Paste the invitation that a friend sent you."))
            (choice("demonstration", Icon::Search, "Look at the demonstration", "Try names and votes in a made-up club."))
        }
    }
}

/// The card that leads to the demonstration, at the end of the home view.
pub(crate) fn demonstration_card() -> Html {
    let body = html! {
        p .dim { "A made-up club in which you can try names and votes. It never leaves this machine." }
        div .buttons { a .button .secondary .small href="demonstration" { "Look at the demonstration" } }
    };
    ui::card("Demonstration", html! {}, body)
}

/// Suggestions to try in the demonstration.
pub(crate) fn demonstration_view(console: &mut Console<'_>) -> Result<ConsoleView> {
    let pages = lookup::list_all_pages(console.client)?;
    let page = pages.iter().find(|page| {
        page.demonstration && page.linked && page.name.to_string() == DEMONSTRATION_PAGE
    });
    let lead = html! {
        "alice, bob, carol, dave and erin are a made-up club. Their keys are public, so you can act as each of them. "
        "Nothing that you do here leaves this machine."
    };
    let row = |symbol, title: &str, text: &str, href: &str, button: &str| {
        let button = html! { a .button .secondary .small href=(href) { (button) } };
        ui::row(
            ui::icon_tile(symbol, StatusTone::Good),
            html! { (title) },
            html! { (text) },
            button,
        )
    };
    let begin = html! { a .button href="found" { "Found a club" } a .button .secondary href="join" { "Join a club" } };
    let start = html! {
        @if console.keys.is_some() {
            form method="post" action="do" { button name="act" value="start-demonstration" { "Start the demonstration" } }
        }
    };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Demonstration", lead, html! {}))
        @if let Some(page) = page {
            @let tab = |show: &str| build_url("page", &[("id", &page.page_id.to_string()), ("show", show)]);
            div .card {
                ul .rows {
                    (row(Icon::Page, "Look at a page", "A page holds a club's names. The names of this page end in ff.ct.",
                        &tab(""), "Show the names"))
                    @if console.keys.is_some() {
                        (row(Icon::Vote, "Propose and vote", "Add a name as alice, and approve it as bob. Two of the five votes are enough.",
                            &tab("add"), "Propose a name"))
                    }
                    (row(Icon::People, "Meet the members", "Each member has a vote. A new member needs four of the five.",
                        &tab("people"), "Show the people"))
                    (row(Icon::Search, "Ask why", "Every answer can be traced to a page, and to the people who decided on it.",
                        &build_url("why", &[("name", DEMONSTRATION_NAME)]), "Explain a name"))
                }
            }
            (ui::card("Ready for your own club?", html! {}, html! { div .buttons { (begin) } }))
        } @else {
            (ui::empty_state(Icon::Search, "The demonstration is stopped", "Its made-up names do not resolve on this machine.", start))
        }
    };
    Ok(ConsoleView::new("Demonstration", main))
}

/// Whether a daemon runs and can be reached.
pub(crate) fn is_daemon_running(console: &mut Console<'_>) -> bool {
    console.client.daemon_runs().unwrap_or(false)
}

/// For a form that needs the daemon: says that the form starts it, if none runs.
pub(crate) fn render_daemon_start_note(console: &mut Console<'_>) -> Html {
    html! {
        @if !is_daemon_running(console) {
            (hidden_field("start", "on"))
            (ui::notice(StatusTone::Dim, "", html! {
                p { "This also starts djdns in the background, now and each time you log in, so that your friends can reach this machine. It shows a notice when a vote waits." }
            }))
        }
    }
}

/// The warning that no daemon runs, with the button that starts it.
pub(crate) fn render_daemon_stopped_warning(console: &Console<'_>) -> Html {
    render_start_offer(console, "Names do not resolve, and your friends cannot reach this machine.")
}

/// [`render_daemon_stopped_warning`] with another sentence about what does not work.
pub(crate) fn render_start_offer(console: &Console<'_>, consequence: &str) -> Html {
    let body = html! {
        p { (consequence) }
        @if console.keys.is_some() {
            form method="post" action="do" {
                button .small name="act" value="start-daemon" { "Start djdns now and at each login" }
            }
        }
    };
    ui::notice(StatusTone::Notice, "djdns is not running", body)
}

/// Stands in place of a form on the daemon's own address.
pub(crate) fn render_read_only_notice() -> Html {
    let body = html! {
        p { "To act with your own key, open the console with this command on this machine:" }
        (ui::copy_box("the command", "djdns open"))
    };
    ui::notice(StatusTone::Dim, "This address is read-only", body)
}

/// The form that makes a key. `back` is the view that shows it.
pub(crate) fn render_new_key_form(back: &str) -> Html {
    let name = html! { input name="name" required maxlength="63" autocomplete="off" pattern="[A-Za-z0-9._\\-]+"; };
    let passphrase = html! { input type="password" name="passphrase" autocomplete="new-password"; };
    html! {
        form .stack method="post" action="do" {
            p { "A key signs your votes and proposals. Its secret stays on this machine." }
            (hidden_field("back", back))
            (ui::labelled_field("Key name", name, "Letters, digits and . _ -", ""))
            (ui::labelled_field("Passphrase (optional)", passphrase, "With a passphrase, you enter it for each vote.", ""))
            div .buttons { button name="act" value="new-key" { "Create a key" } }
            (equivalent_command(&["key", "new", "NAME"]))
        }
    }
}
