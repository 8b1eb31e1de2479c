//! The view that makes a pass for the user's phone.

use djdns_client::Result;
use djdns_console::{
    Console, ConsoleRoute, ConsoleView, FeatureView, FormFields, NavigationPlacement,
    form::TextInput,
    invite::render_qr_code,
    ui,
    ui::{card, equivalent_command},
};
use maud::{Html, html};

use crate::client::passes::gateway_scope;

pub(crate) const VIEW: FeatureView = FeatureView {
    path: "phone",
    navigation: NavigationPlacement::Below(ConsoleRoute::Home),
    show: render_view,
};

/// The link to the view, in a console that can sign.
pub(super) fn render_view_link(console: &Console<'_>) -> Html {
    let has_keys = console.keys.is_some_and(|keys| !keys.is_empty());
    html! { @if has_keys { a href=(VIEW.path) { "Use your phone" } } }
}

fn render_view(console: &mut Console<'_>, _: &FormFields) -> Result<ConsoleView> {
    let own_domain = gateway_scope(console.client)?.map(|scope| scope.domain.to_host());
    let form = console.form_state("make-pass");
    let keys = console.keys.unwrap_or_default();
    let domain = TextInput::new("domain", "Domain of the gateway")
        .with_value(own_domain.as_deref().unwrap_or_default())
        .with_hint("Such as club.example. Ask the member who runs the gateway.");
    let body = html! {
        @if let Some(link) = console.report.as_ref().and_then(|report| report.pass_link.as_ref()) {
            // An update would take the code away, because the console does not keep it.
            div .stack data-still {
                @if let Some(code) = render_qr_code(link.as_str(), "QR code of the pass") { (code) }
                (ui::copy_box("the link with the pass", link.as_str()))
            }
        } @else if keys.is_empty() {
            p { "A pass is signed with your key, and this console has no key." }
        } @else {
            form .stack method="post" action="do" {
                (form.render_form_name_field()) (form.render_text_input(domain)) (form.render_signing_fields(keys))
                p .dim { "If you have lost a phone, make a new pass and open it in any browser. That ends your older passes." }
                div .buttons { button name="act" value="make-pass" { "Show the code" } }
                (equivalent_command(&["gateway", "pass", own_domain.as_deref().unwrap_or("DOMAIN")]))
            }
        }
    };
    let lead = html! { "If your club has a gateway, a pass lets your phone open the club's services and music." };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Use your phone", lead, html! {}))
        (card("Pass", html! {}, body))
    };
    Ok(ConsoleView::new("Use your phone", main))
}
