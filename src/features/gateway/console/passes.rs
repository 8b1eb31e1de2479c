//! The view that makes a pass for the user's phone.

use maud::{Markup, html};

use crate::{
    client::Result,
    console::{
        Console, FeatureView, Fields, Navigation, Route, View,
        form::Input,
        invite::drawn,
        ui::{self, card, command},
    },
};

pub(crate) const VIEW: FeatureView =
    FeatureView { path: "phone", navigation: Navigation::Below(Route::Home), show: view };

/// The link to the view, in a console that can sign.
pub(super) fn link(console: &Console<'_>) -> Markup {
    let has_keys = console.keys.is_some_and(|keys| !keys.is_empty());
    html! { @if has_keys { p .small { a href=(VIEW.path) { "Use your phone" } } } }
}

fn view(console: &mut Console<'_>, _: &Fields) -> Result<View> {
    let own_domain = console.client.gateway_scope()?.map(|scope| scope.domain.to_host());
    let form = console.form("make-pass");
    let keys = console.keys.unwrap_or_default();
    let domain = Input::new("domain", "Domain of the gateway")
        .value(own_domain.as_deref().unwrap_or_default())
        .hint("Such as club.example. Ask the member who runs the gateway.");
    let body = html! {
        @if let Some(link) = console.report.as_ref().and_then(|report| report.pass_link.as_ref()) {
            // An update would take the code away, because the console does not keep it.
            div .stack data-still {
                @if let Some(code) = drawn(link.as_str(), "QR code of the pass") { (code) }
                (ui::copy_box("the link with the pass", link.as_str()))
            }
        } @else if keys.is_empty() {
            p { "A pass is signed with your key, and this console has no key." }
        } @else {
            form .stack method="post" action="do" {
                (form.marker()) (form.input(domain)) (form.signature(keys))
                p .dim { "If you have lost a phone, make a new pass and open it in any browser. That ends your older passes." }
                div .buttons { button name="act" value="make-pass" { "Show the code" } }
                (command(&["gateway", "pass", own_domain.as_deref().unwrap_or("DOMAIN")]))
            }
        }
    };
    let lead = html! { "If your club has a gateway, a pass lets your phone open the club's services and music." };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Use your phone", lead, html! {}))
        (card("Pass", html! {}, body))
    };
    Ok(View::new("Use your phone", main))
}
