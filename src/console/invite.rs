//! Invitations to a page, as a line and as a QR code.

use std::time::Duration;

use djdns_api::{report::PageSummary, text::display_domain_ascii};
use djdns_beacon::{Invitation, limits::DOORBELL_EAGER_TIME};
use djdns_client::{Result, dht_entry};
use maud::{Html, html};
use qrcode::{Color, EcLevel, QrCode};

use super::{
    Console, applicants, markup::StatusTone, message::render_text, ui, ui::equivalent_command,
    welcome,
};

/// How often an open view replaces the invitation (choice: rarely while it is scanned, and soon after an address has changed).
const INVITATION_RENEW_SECONDS: u64 = 600;

/// How often an open view asks the daemon to expect friends (choice: before the daemon stops expecting them).
const DHT_RENEW_INTERVAL: Duration = Duration::from_secs(DOORBELL_EAGER_TIME.as_secs() / 3);

/// The line that invites to a page, without an address.
pub(crate) fn build_invitation_line(page: &PageSummary) -> String {
    Invitation { name: page.name.clone(), page: page.page_id, beacon: None }.to_string()
}

/// The invitation, to be copied or scanned, and the people who have answered it.
pub(crate) fn render_invite_section(console: &mut Console<'_>, page: &PageSummary) -> Result<Html> {
    let notice = enter_dht(console, page)?;
    let (line, has_address) = console.client.invitation_line(&page.page_id.to_string())?;
    let daemon_runs = welcome::is_daemon_running(console);
    let invitation = html! {
        // Each line is signed with the time, but a code must hold still for a camera. A line of another length has other addresses.
        div .stack id={ "invitation-" (line.len()) "-" (console.now.0 / INVITATION_RENEW_SECONDS) } data-keep {
            (ui::copy_box("the invitation", &line))
            p { "Send it to your friends. They open their console, choose “Join a club” and paste it." }
            @if let Some(code) = render_qr_code(&line, "QR code of the invitation") { (code) }
        }
        // The daemon sends the notice only once, so updates must not remove it.
        div #dht-notice data-keep {
            @if let Some(notice) = notice {
                (ui::notice(StatusTone::Dim, "", render_text(&notice)))
            }
        }
        @if daemon_runs && !has_address {
            p .dim .small { "This machine's address is not known yet, so your friends may need a minute to find it." }
        }
        (equivalent_command(&["page", "invite", &display_domain_ascii(&page.name)]))
    };
    Ok(html! {
        @if !daemon_runs { (welcome::render_daemon_stopped_warning(console)) }
        div .inviting #invite data-live="2000" {
            (ui::card("Invitation", html! {}, invitation))
            (applicants::render_applicants_card(console, page)?)
        }
    })
}

/// Lets friends find this machine. Returns the daemon's notice about the public DHT, if it sends one.
fn enter_dht(console: &mut Console<'_>, page: &PageSummary) -> Result<Option<String>> {
    let now = console.now;
    let is_recent = console.dht_entered_at.is_some_and(|at| now.abs_diff(at) < DHT_RENEW_INTERVAL);
    // Only a console with the user's keys acts for the user. Any program can request the daemon's read-only console.
    if console.keys.is_none() || is_recent {
        return Ok(None);
    }
    let notice = dht_entry::announce_page(console.client, Some(page.page_id))?;
    console.dht_entered_at = Some(now);
    Ok(notice)
}

/// A QR code with its quiet zone of four squares (ISO/IEC 18004). `None` if the text is too long.
pub fn render_qr_code(text: &str, label: &str) -> Option<Html> {
    let text = text.to_ascii_uppercase();
    let code = QrCode::with_error_correction_level(text, EcLevel::M).ok()?;
    let width = code.width();
    let colors = code.to_colors();
    let dark = colors.iter().enumerate().filter(|(_, color)| **color == Color::Dark);
    let path: String =
        dark.map(|(at, _)| format!("M{} {}h1v1h-1z", at % width + 4, at / width + 4)).collect();
    let side = width + 8;
    Some(html! {
        svg .qr viewBox=(format!("0 0 {side} {side}")) role="img" aria-label=(label)
            shape-rendering="crispEdges" {
            rect width=(side) height=(side) fill="#fff" {}
            path d=(path) fill="#000" {}
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_has_its_squares_in_a_quiet_zone() {
        let drawn = render_qr_code("DMCT:0.5428:31415:a3f2c8b9", "").unwrap().into_string();
        assert!(drawn.contains("viewBox=\"0 0 33 33\""), "25 squares and the zone: {drawn}");
        assert!(drawn.contains("M4 4h1v1h-1z"), "the corner of the first pattern");
        assert!(render_qr_code(&"A".repeat(5000), "").is_none());
    }
}
