//! What a member holds, and the buttons that end what a removed member has kept.

use djdns_api::{
    grants::{AccessGrant, RemovedMemberGrants},
    report::PageReport,
    text::{display_domain_ascii, grants::describe_member_grant, sentence::ReaderContext},
};
use djdns_base::key::PublicKey;
use djdns_client::Result;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    markup::{format_number, render_untrusted_text},
    proposals::{hidden_field, render_signing_fields},
    ui::{card, equivalent_command},
};

/// The list of `holder` if one is chosen, and what removed members have kept. Only the user sees this machine's settings.
pub(super) fn render_grants(
    console: &mut Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
    holder: &str,
) -> Result<Html> {
    if console.keys.is_none() {
        return Ok(html! {});
    }

    let id = &page.summary.page_id.to_string();
    let left = console.client.list_removed_member_grants(id)?;
    let chosen = match holder {
        "" => None,
        holder => Some(console.client.list_member_grants(id, holder)?),
    };

    Ok(html! {
        @if let Some(holdings) = chosen {
            @let name = console.people.brief_name(&holdings.member);
            (card(&format!("What {name} holds"), html! {}, html! {
                ul {
                    @for grant in &holdings.grants.listed { li { (render_grant_line(console, grant, &holdings.member)) } }
                    @if holdings.grants.unlisted > 0 { li { (format_number(holdings.grants.unlisted)) " more" } }
                }
                p .dim .small { "Gateways, passes and secrets are listed only on the machine that has granted them." }
                (equivalent_command(&["people", &display_domain_ascii(&page.summary.name), "show", &holdings.member.to_string()]))
            }))
        }
        @if !seats.is_empty() {
            @for one in &left { (render_leftover_grants(console, page, seats, one)) }
        }
    })
}

fn render_leftover_grants(
    console: &Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
    left: &RemovedMemberGrants,
) -> Html {
    let member = left.member.to_string();
    let body = html! {
        p .dim { "What this machine has granted ends at once. The members vote on the rest." }
        @for grant in &left.grants {
            form .cluster method="post" action="do" {
                (hidden_field("page", &page.summary.page_id)) (hidden_field("member", &member)) (hidden_field("grant", &grant.selector()))
                p { (render_grant_line(console, grant, &left.member)) }
                (render_signing_fields(seats))
                button .danger .small name="act" value="end-grant" { "End" }
            }
        }
        (equivalent_command(&["people", &display_domain_ascii(&page.summary.name), "end", &member]))
    };

    let name = console.people.brief_name(&left.member);
    card(&format!("What {name} holds after the removal"), html! {}, body)
}

fn render_grant_line(console: &Console<'_>, grant: &AccessGrant, member: &PublicKey) -> Html {
    render_untrusted_text(
        &describe_member_grant(grant, *member).line(ReaderContext::new(console.people)),
    )
}
