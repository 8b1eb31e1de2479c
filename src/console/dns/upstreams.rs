//! The tab Upstreams: the resolvers that djdns asks for internet names, their state, and the form that chooses others.

use djdns_api::{report::running::UpstreamReport, status::UpstreamStatus, text::display_domain};
use djdns_client::{Result, resolver_settings};
use maud::{Html, html};

use super::parts::DnsViewer;
use crate::{
    Console,
    charts::format_seconds,
    form::FormState,
    markup::{StatusTone, format_count, render_untrusted_text},
    ui::{self, Icon},
};

/// A public resolver that the form offers.
pub(crate) struct UpstreamProvider {
    pub name: &'static str,
    remark: &'static str,
    /// Over HTTPS, which passes most firewalls. The addresses spare a lookup without encryption.
    pub upstreams: [&'static str; 2],
}

pub(crate) const PROVIDERS: [UpstreamProvider; 3] = [
    UpstreamProvider {
        name: "Quad9",
        remark: "Encrypted. It also blocks names that spread malware.",
        upstreams: [
            "https://dns.quad9.net/dns-query#9.9.9.9",
            "https://dns.quad9.net/dns-query#149.112.112.112",
        ],
    },
    UpstreamProvider {
        name: "Cloudflare",
        remark: "Encrypted.",
        upstreams: [
            "https://cloudflare-dns.com/dns-query#1.1.1.1",
            "https://cloudflare-dns.com/dns-query#1.0.0.1",
        ],
    },
    UpstreamProvider {
        name: "Google",
        remark: "Encrypted.",
        upstreams: ["https://dns.google/dns-query#8.8.8.8", "https://dns.google/dns-query#8.8.4.4"],
    },
];

/// The values of the field `choice` that name no provider.
pub(crate) const SYSTEM_CHOICE: &str = "system";
pub(crate) const OTHER_CHOICE: &str = "other";

pub(crate) const FIXED_WARNING: &str = "djdns was started with upstreams of its own, so a choice in the settings does not count until it starts without them";

fn find_provider(upstreams: &[String]) -> Option<&'static UpstreamProvider> {
    PROVIDERS.iter().find(|provider| provider.upstreams == upstreams)
}

fn is_failing(upstream: &UpstreamReport) -> bool {
    upstream.failures > 0 || upstream.looped
}

/// One or two sentences about the upstreams in force.
pub(crate) fn summarize_upstreams(status: Option<&UpstreamStatus>) -> (StatusTone, String) {
    let Some(status) = status.filter(|status| !status.defaults.is_empty()) else {
        return (
            StatusTone::Bad,
            "djdns knows no upstream, so internet names do not resolve.".to_owned(),
        );
    };

    let provider = find_provider(&status.defaults);
    let asked = provider.map_or_else(|| status.defaults.join(", "), |known| known.name.to_owned());
    let summary = format!("djdns asks {asked} for internet names.");
    match status.all.iter().filter(|upstream| is_failing(upstream)).count() {
        0 => (StatusTone::Good, summary),
        1 => (StatusTone::Notice, format!("{summary} One upstream fails.")),
        failing => (StatusTone::Notice, format!("{summary} {failing} upstreams fail.")),
    }
}

pub(super) fn render_upstreams(console: &mut Console<'_>, viewer: &DnsViewer) -> Result<Html> {
    let status = if viewer.is_running { console.client.node_status()?.upstreams } else { None };
    let form = if viewer.is_owner {
        let chosen = resolver_settings::read_chosen_upstreams(console.client)?;
        render_choice_form(&console.form_state("upstreams"), &chosen, status.as_ref())
    } else {
        html! {}
    };
    Ok(html! { @if let Some(status) = &status { (render_upstreams_in_use(status)) } (form) })
}

fn render_upstreams_in_use(status: &UpstreamStatus) -> Html {
    let body = html! {
        @if status.defaults.is_empty() {
            (ui::notice(StatusTone::Bad, "No upstream is known", html! { p { "Internet names do not resolve." } }))
        } @else {
            p .dim { "djdns asks these resolvers for internet names. They come from " (render_untrusted_text(&status.from)) "." }
        }
        @if !status.all.is_empty() { ul .rows { @for upstream in &status.all { (render_upstream_row(upstream, status)) } } }
    };
    ui::card("In use", html! {}, body)
}

fn render_upstream_row(upstream: &UpstreamReport, status: &UpstreamStatus) -> Html {
    let state = match (upstream.failures, upstream.round_trip_seconds) {
        _ if upstream.looped => ui::status_dot(StatusTone::Bad, "Sends queries back to djdns"),
        (0, Some(seconds)) => {
            ui::status_dot(StatusTone::Good, &format!("Answers in {}", format_seconds(seconds)))
        }
        (0, None) => ui::status_dot(StatusTone::Dim, "Not queried yet"),
        (failures, _) => {
            let failures = format_count(failures as usize, "failure");
            ui::status_dot(StatusTone::Bad, &format!("{failures} in a row"))
        }
    };

    let rules = status.rules.iter().filter(|rule| rule.upstreams.contains(&upstream.upstream));
    let domains: Vec<String> = rules.map(|rule| display_domain(&rule.domain)).collect();
    let details = html! {
        @if !domains.is_empty() && !status.defaults.contains(&upstream.upstream) {
            p { "Only for " (render_untrusted_text(&domains[0])) @if domains.len() > 1 { " and " (format_count(domains.len() - 1, "more domain")) } }
        }
        @if let Some(error) = upstream.last_error.as_ref().filter(|_| upstream.failures > 0) { p { (render_untrusted_text(error)) } }
    };
    let tile = ui::icon_tile(Icon::Globe, StatusTone::Dim);
    ui::row(tile, render_untrusted_text(&upstream.upstream), details, state)
}

/// `chosen` are the upstreams of the settings.
fn render_choice_form(
    form: &FormState,
    chosen: &[String],
    status: Option<&UpstreamStatus>,
) -> Html {
    let provider = find_provider(chosen);
    let present = match provider {
        Some(provider) => provider.name,
        None if chosen.is_empty() => SYSTEM_CHOICE,
        None => OTHER_CHOICE,
    };
    let choice = |value: &str, title: &str, remark: &str| {
        html! {
            label .check {
                input type="radio" name="choice" value=(value) checked[form.value_or("choice", present) == value];
                span { (title) " " span .hint { (remark) } }
            }
        }
    };

    let error = form.show_field_error("upstreams");
    let lines = chosen.join("\n");
    let others = html! {
        textarea name="upstreams" rows="3" autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")] {
            (form.value_or("upstreams", &lines))
        }
    };
    let hint = "One on each line, such as 192.168.1.1, tls://dns.example or https://dns.example/dns-query.";
    let body = html! {
        @if status.is_some_and(resolver_settings::are_upstreams_fixed) {
            (ui::notice(StatusTone::Notice, "", html! { p { (FIXED_WARNING) "." } }))
        }
        form .upstream-choice method="post" action="do" {
            (form.render_form_name_field())
            fieldset {
                legend { "The upstream sees every internet name that your devices look up." }
                (choice(SYSTEM_CHOICE, "The system's", "The resolver that this machine gets from its network, often the router."))
                @for provider in &PROVIDERS { (choice(provider.name, provider.name, provider.remark)) }
                (choice(OTHER_CHOICE, "Others", "Any resolvers, by their addresses."))
            }
            (ui::labelled_field("Addresses of the resolvers", others, hint, error.unwrap_or_default()))
            div .buttons { button name="act" value="choose-upstreams" { "Use these upstreams" } }
        }
    };
    ui::card("Choose upstreams", html! {}, body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_form_opens_with_the_saved_choice() {
        let check = |chosen: &[&str], expect: &str| {
            let chosen: Vec<String> = chosen.iter().map(ToString::to_string).collect();
            let html = render_choice_form(&FormState::default(), &chosen, None).into_string();
            assert!(html.contains(&format!(r#"value="{expect}" checked"#)), "{html}");
            assert_eq!(html.matches(" checked").count(), 1, "{html}");
        };
        check(&[], SYSTEM_CHOICE);
        check(&PROVIDERS[1].upstreams, PROVIDERS[1].name);
        check(&PROVIDERS[1].upstreams[..1], OTHER_CHOICE);
    }
}
