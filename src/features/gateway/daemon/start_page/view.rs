//! The HTML of the start page, and of the pages about a pass. They are made for a phone, and load nothing.

use std::sync::LazyLock;

use data_encoding::BASE64;
use djdns_api::text::sentence::ReaderContext;
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Timestamp, date},
    util::plural::format_count,
};
use djdns_config::gateway::public::PublicSettings;
use djdns_music::http::subsonic::USER;
use djdns_page::name::Name;
use djdns_web::{WebName, http::body::from_bytes};
use hyper::{
    Response, StatusCode,
    header::{self, HeaderValue},
};
use maud::{DOCTYPE, Html, html};

use super::services::Availability;
use crate::{
    handlers::votes::PendingVotes,
    http::{Body, render_paragraph},
    notice::PassNotice,
    pass::{Pass, PassRefusal},
};

/// The path that takes a pass.
pub(super) const PASS_PATH: &str = "/pass";

/// The path that removes the pass from a browser.
pub(super) const SIGN_OUT_PATH: &str = "/sign-out";

const SCRIPT: &str = include_str!("pass.js");

/// What one visitor sees.
pub(super) struct StartPageData {
    pub sites: Vec<WebName>,
    pub member: Result<MemberSection, PassRefusal>,
}

/// What a pass adds.
pub(super) struct MemberSection {
    pub key: PublicKey,
    pub expires: Timestamp,
    pub services: Vec<WebName>,
    /// For each of the services.
    pub availability: Vec<Availability>,
    /// `None` if the pages have no music.
    pub password: Option<String>,
    /// `None` if the votes cannot be read.
    pub waiting: Option<PendingVotes>,
}

pub(super) fn render_start_page(
    settings: &PublicSettings,
    overview: &StartPageData,
) -> Response<Body> {
    let domain = &settings.domain;
    let member = overview.member.as_ref().ok();
    let content = html! {
        h1 { (domain.to_host()) }
        @if let Some(member) = member { (render_greeting(member)) }
        h2 { "Sites" }
        @if overview.sites.is_empty() {
            p .card .dim { "The club has no site yet." }
        } @else {
            ul .card .links { @for site in &overview.sites { li { (render_link(settings, site)) } } }
        }
        @match &overview.member {
            Ok(member) => {
                @if !member.services.is_empty() { (render_services(settings, member)) }
                (render_pending_votes(member))
                @if let Some(password) = &member.password { (render_player_login(domain, password)) }
                (render_sign_out_button())
            }
            Err(refusal) => {
                h2 { "For members" }
                div .card {
                    @if *refusal == PassRefusal::Absent {
                        p { "With a pass, this page also shows the club's services, music and votes." }
                    } @else { div .warning { (render_paragraph(&refusal.to_string())) } }
                    (render_paragraph(&PassNotice::HowToGet(domain).to_string()))
                    noscript { p { "Taking a pass from a code needs JavaScript." } }
                }
            }
        }
        form #take method="post" action=(PASS_PATH) hidden { input type="hidden" name="pass"; }
        script { (Html::from_already_escaped_const(SCRIPT)) }
    };
    render_page(StatusCode::OK, &domain.to_host(), &content)
}

fn render_link(settings: &PublicSettings, found: &WebName) -> Html {
    html! { a href=(settings.url_for_name(&found.name)) { (found.name.to_host()) } }
}

fn render_services(settings: &PublicSettings, member: &MemberSection) -> Html {
    html! {
        h2 { "Services" }
        ul .card .links {
            @for (service, availability) in member.services.iter().zip(&member.availability) {
                li {
                    @match availability {
                        Availability::Open => (render_link(settings, service)),
                        Availability::Offline => {
                            (render_link(settings, service))
                            p .dim { "Its computer does not respond now." }
                        }
                        Availability::Closed => {
                            span .dim { (service.name.to_host()) }
                            p .dim { "Not shared with this gateway." }
                        }
                    }
                }
            }
        }
    }
}

fn render_sign_out_button() -> Html {
    html! {
        h2 { "This browser" }
        form .card method="post" action=(SIGN_OUT_PATH) {
            p .dim { "Signing out removes the pass from this browser. Your other devices keep it." }
            div { button { "Sign out" } }
        }
    }
}

fn render_greeting(member: &MemberSection) -> Html {
    let name = member.waiting.as_ref().map(|waiting| waiting.people.person(&member.key));
    let count = member.waiting.as_ref().map_or(0, |waiting| waiting.votes.len() + waiting.more);
    html! {
        p .dim {
            "Pass of " bdi { (name.unwrap_or_else(|| member.key.stub())) } ", valid until " (&date(member.expires.0)[..10])
        }
        @if count > 0 { p { a .badge href="#votes" { (format_count(count, "vote")) " waiting" } } }
    }
}

fn render_pending_votes(member: &MemberSection) -> Html {
    let list = |waiting: &PendingVotes| {
        let mut reader = ReaderContext::new(&waiting.people);
        reader.own = Some(member.key);
        html! {
            ul .card .votes {
                @for (club, review) in &waiting.votes {
                    li {
                        p { (review.sentence(reader).line(reader)) "." }
                        p .dim {
                            (club.to_host())
                            @if let Some(votes) = &review.votes { " · " (votes.line(reader)) }
                        }
                    }
                }
                @if waiting.more > 0 { li .dim { "and " (waiting.more) " more" } }
            }
            div .dim .note { (render_paragraph(&PassNotice::WhereToVote.to_string())) }
        }
    };
    html! {
        h2 #votes { "Votes" }
        @match &member.waiting {
            None => p .card .warning { "The gateway cannot read the votes now. Its log has the cause." },
            Some(waiting) if waiting.votes.is_empty() => p .card .dim { "No vote waits for you." },
            Some(waiting) => (list(waiting)),
        }
    }
}

fn render_player_login(domain: &Name, password: &str) -> Html {
    html! {
        h2 { "Music" }
        div .card {
            p { "Enter this in a Subsonic music player. The password is only for listening, and ends with your pass." }
            dl {
                dt { "Server" } dd { code #server { "https://" (domain.to_host()) } }
                dt { "User" } dd { code #user { (USER) } }
                dt { "Password" } dd { code #password { (password) } }
            }
        }
    }
}

/// The page for a link whose pass is refused.
pub(super) fn render_pass_refusal(domain: &Name, refusal: PassRefusal) -> Response<Body> {
    let text = format!("{refusal}\n{}", PassNotice::HowToGet(domain));
    render_error_page(StatusCode::FORBIDDEN, "This pass does not work", &text)
}

/// Asks before a pass replaces another member's pass.
pub(super) fn render_replace_pass_prompt(pass: &Pass) -> Response<Body> {
    let title = "Use another member's pass?";
    let content = html! {
        h1 { (title) }
        form .card method="post" action=(PASS_PATH) {
            p { "This browser has a pass already. The new pass belongs to another member." }
            p { "Continue only if you have just scanned a code yourself." }
            input type="hidden" name="pass" value=(pass.to_string());
            button name="replace" value="yes" { "Use the new pass" }
        }
        p { a href="/" { "Keep my pass" } }
    };
    render_page(StatusCode::CONFLICT, title, &content)
}

/// Each line of `text` is a paragraph, with commands in backticks.
pub(super) fn render_error_page(status: StatusCode, title: &str, text: &str) -> Response<Body> {
    let content = html! {
        h1 { (title) }
        div .card { @for line in text.lines() { (render_paragraph(line)) } }
        p { a href="/" { "Go to the start page" } }
    };
    render_page(status, title, &content)
}

fn render_page(status: StatusCode, title: &str, content: &Html) -> Response<Body> {
    static CSP: LazyLock<String> = LazyLock::new(|| {
        let hash = BASE64.encode(Id::hash(&[SCRIPT.as_bytes()]).as_bytes());
        format!(
            "default-src 'none'; script-src 'sha256-{hash}'; style-src 'unsafe-inline'; form-action 'self'; \
             base-uri 'none'; frame-ancestors 'none'"
        )
    });
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (Html::from_already_escaped_const(include_str!("style.css"))) }
            }
            body { main { (content) } }
        }
    };
    let mut response = Response::new(from_bytes(page.into_string()));
    *response.status_mut() = status;
    for (name, value) in [
        ("content-type", "text/html; charset=utf-8"),
        ("x-content-type-options", "nosniff"),
        ("content-security-policy", CSP.as_str()),
        ("cross-origin-opener-policy", "same-origin"),
        ("cross-origin-resource-policy", "same-origin"),
        ("origin-agent-cluster", "?1"),
        ("referrer-policy", "same-origin"),
        ("cache-control", "no-store"),
    ] {
        response
            .headers_mut()
            .insert(header::HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    response
}
