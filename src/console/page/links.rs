//! The link from the page above to a club: its state, and the forms that ask for it and that remove it.

use djdns_api::{change::OperationSubject, links::ParentPage, text::display_page_name};
use djdns_base::id::Id;
use djdns_client::ProposalState;
use djdns_page::name::{Name, Owner};
use maud::{Html, html};

use super::DisplayedPage;
use crate::{
    Console, OwnKey,
    form::TextInput,
    markup::render_untrusted_text,
    proposals::hidden_field,
    ui::{self, Icon, icon},
};

/// The stored page above a page.
pub(super) struct PageAbove {
    pub id: Id,
    pub name: Name,
    /// The page that it links for the name.
    pub linked: Option<Id>,
}

pub(super) fn find_page_above(console: &mut Console<'_>, name: &Name) -> Option<PageAbove> {
    // The search may fetch a page, which a visitor of the read-only console must not cause.
    console.keys?;
    let ParentPage::Stored { page: id, linked } = console.client.find_parent_page(name).ok()?
    else {
        return None;
    };
    Some(PageAbove { id, name: console.client.page_name(&id.to_string()).ok()?, linked })
}

/// The card in a club's settings. Empty without a page above it.
pub(super) fn render_link_card(console: &mut Console<'_>, page: &DisplayedPage) -> Html {
    let summary = &page.info.summary;
    let Some(above) = find_page_above(console, &summary.name).filter(|_| !page.seats.is_empty())
    else {
        return html! {};
    };
    let parent = render_untrusted_text(&display_page_name(&above.name));
    let requests = console.load_or_default(djdns_client::Client::own_petitions);
    let is_asked = requests
        .iter()
        .any(|request| request.link == Some(summary.page_id) && request.is_undecided());
    let parent_seats = console.own_participant_keys(&above.id.to_string());
    let form = console.form_state("request-link");

    let body = html! {
        @if above.linked == Some(summary.page_id) {
            p { "This club is linked, so its names work for all readers of " (parent) "." }
            @if is_link_proposed(console, &above, &summary.name, false) {
                p { "The removal of the link is proposed, and waits for their votes." }
            } @else if let Ok(label) = summary.name.relative_to(&above.name) {
                (render_unlink_form(console, above.id, &label, &parent_seats, &page.seats))
            }
        } @else {
            p { "This club has no link from " (parent) ", so its names work only on machines that have used its invitation." }
            @if above.linked.is_some() {
                p { "There, the name leads to another page. Its link has to be removed first." }
            } @else if is_link_proposed(console, &above, &summary.name, true) {
                p { "The link is proposed, and waits for the votes of " (parent) "." }
            } @else if is_asked {
                p { "You have asked for the link. " a href="inbox" { "Show your request" } }
            } @else {
                form .stack method="post" action="do" {
                    (hidden_field("parent", &above.id))
                    (page.render_common_fields(&form))
                    div .buttons { button .secondary name="act" value="request-link" { "Ask for the link" } }
                }
            }
        }
    };
    ui::card("Link", html! {}, body)
}

/// Whether the members of `parent` vote on adding the link to `name`, or on removing it.
fn is_link_proposed(
    console: &mut Console<'_>,
    parent: &PageAbove,
    name: &Name,
    is_addition: bool,
) -> bool {
    // A light copy has no proposals.
    let Ok(list) = console.client.proposals(&parent.id.to_string(), false) else { return false };
    list.proposals.iter().any(|proposal| {
        proposal.state == ProposalState::Open
            && matches!(&proposal.subject, OperationSubject::Link { owner, page }
                if page.is_some() == is_addition && owner.at(&parent.name).is_ok_and(|linked| linked == *name))
    })
}

/// The form that removes the link at `label`. With `seats` in the parent it proposes that, and otherwise `others` request it.
pub(super) fn render_unlink_form(
    console: &Console<'_>,
    parent: Id,
    label: &Owner,
    seats: &[OwnKey],
    others: &[OwnKey],
) -> Html {
    let (signers, verb) = if seats.is_empty() { (others, "Request") } else { (seats, "Propose") };
    let form = console.form_state("unlink");
    html! {
        @if !signers.is_empty() {
            details .fold open[form.is_refused()] {
                summary { "Remove the link…" }
                form .stack method="post" action="do" {
                    p { "The linked page stays, but its names then work only on machines that have used its invitation. This needs 70 % of the votes." }
                    (form.render_form_name_field())
                    (hidden_field("page", &parent))
                    (hidden_field("label", label))
                    @if seats.is_empty() { (hidden_field("request", "on")) }
                    (form.render_text_input(TextInput::new("reason", "Reason (optional)")))
                    (form.render_signing_fields(signers))
                    div .buttons { button .danger name="act" value="unlink" { (icon(Icon::Trash)) (verb) " to remove the link" } }
                }
            }
        }
    }
}
