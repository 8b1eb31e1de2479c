//! Describes links between pages, for voters and for the members of a linked page.

use djdns_base::{
    id::Id,
    util::message::{Message, Step, message, step},
};
use djdns_page::name::Name;

use super::{
    display_domain, display_domain_ascii, display_page_name,
    sentence::words,
    shell_word::{quote_page_name, shell_quote},
    steps,
};
use crate::{
    links::{CheckedLink, KnownSealChange, LinkCheck, LinkDefect},
    news::{ClubNews, NameEvent},
    problem::steps::RemedyStep,
    reader_news::OutdatedLink,
    sentence::{DescriptionNote, SentencePart},
};

/// Says whether this machine has checked a link, and who endorses it in place of the present link.
pub(crate) fn build_link_notes(link: &CheckedLink) -> impl Iterator<Item = DescriptionNote> {
    let replaced = link.replaces.as_deref();
    let endorsements =
        replaced.map(|replaced| super::reader_news::describe_link_endorsers(replaced, link.page));

    let check = link
        .seal
        .map_or_else(|| describe_link_check(link), |change| describe_seal_change(link, change));
    [check].into_iter().chain(endorsements)
}

fn describe_seal_change(link: &CheckedLink, change: KnownSealChange) -> DescriptionNote {
    let name = SentencePart::Name(display_domain_ascii(&link.name));
    let text = match change {
        KnownSealChange::Proved => words![
            "This machine has proved the new known seal of ",
            name,
            " from the previous known seal."
        ],
        KnownSealChange::First => words![
            "The link gets its first known seal, which is in this machine's copy of ",
            name,
            "."
        ],
        KnownSealChange::Unproved => words![
            "This machine cannot prove the new known seal of ",
            name,
            " from the present link. A false seal blocks or misleads new readers, so ask that page's members."
        ],
        KnownSealChange::Removed => words![
            "This removes the known seal of ",
            name,
            ". Its former members could then mislead new readers."
        ],
    };

    DescriptionNote { text, is_warning: change.is_risky() }
}

fn describe_link_check(link: &CheckedLink) -> DescriptionNote {
    let name = SentencePart::Name(display_domain_ascii(&link.name));
    let text = match &link.check {
        LinkCheck::Passed => {
            words!["This machine has checked the link: the page exists, and is named ", name, "."]
        }
        LinkCheck::Unchecked => words![
            "The link is not checked: this machine has not found the page. It works only if the page is named ",
            name,
            "."
        ],
        LinkCheck::Failed(LinkDefect::OtherName(actual)) => {
            let actual = SentencePart::Name(display_domain_ascii(actual));
            words!["The link cannot work: the page is named ", actual, ", not ", name, "."]
        }
        LinkCheck::Failed(LinkDefect::Demonstration) => {
            words!["The link cannot work: this ", name, " is part of the demonstration."]
        }
    };

    DescriptionNote { text, is_warning: link.check != LinkCheck::Passed }
}

/// Says what another page has decided about the reader's page or name.
pub(super) fn describe_name_event(club: &ClubNews, name: &Name, event: NameEvent) -> Message {
    let parent = format_parent_name(name);
    let page = display_page_name(&club.page);
    let history =
        step!(["djdns page history {}", quote_page_name(&club.page)] " lists the changes.");
    let only_direct = "Your names now resolve only on machines that trust your page directly.";
    let shown = display_domain(name);

    match event {
        NameEvent::Linked => {
            message!(
                "The link to {shown} was granted. Its names now resolve for all readers of {parent}."
            )
        }
        NameEvent::Unlinked => message!(
            "The link to {shown} was removed from {parent}. {only_direct}"
        )
        .step(step!("To request a new link: " ["{}", link_command("request", name, club.page_id)]))
        .joined(" "),
        NameEvent::Relinked(other) => message!(
            "The link to {shown} was given to another page, {}. {only_direct} If you did not expect that, ask the members of {parent}.",
            other.short()
        ),
        NameEvent::Removed => message!("Your name {shown} was removed by the members of {page}.")
            .step(history)
            .joined(" "),
        NameEvent::Reassigned => {
            message!("You no longer own {shown}, as the members of {page} have decided.")
                .step(history)
                .joined(" ")
        }
    }
}

/// The name of the page above a name, for a sentence.
pub fn format_parent_name(name: &Name) -> String {
    display_page_name(name.parent().unwrap_or_else(Name::root))
}

/// The command that asks the parent page to link a page. `verb` is `propose` or `request`.
pub fn link_command(verb: &str, name: &Name, page: Id) -> String {
    let parent = name.parent().unwrap_or_else(Name::root);
    let label = name.relative_to(&parent).unwrap_or_default();

    format!("djdns {verb} {} link {} {page}", quote_page_name(parent), shell_quote(label))
}

/// Says how the parent of the page `name` was asked for the new link.
pub fn describe_link_requested(name: &Name, id: Id, is_proposed: bool) -> Message {
    let parent = format_parent_name(name);
    if is_proposed {
        message!("the new link is proposed in {parent} as operation {}", id.short())
    } else {
        message!("{parent} is asked for the new link").step(steps::see_request(id))
    }
}

/// Says that a newer known seal was requested without a command for it.
pub fn describe_seal_requested(name: &Name, request: Id) -> Message {
    message!(
        "{} is asked for a newer known seal of {}, which protects new readers",
        format_parent_name(name),
        display_domain(name)
    )
    .step(steps::see_request(request))
}

/// Asks a member of both pages whether she proposes a newer known seal.
pub fn new_seal_question(name: &Name) -> String {
    format!(
        "The link to {} needs a newer known seal, which protects new readers.\n\
         Propose it in {}, with your vote?",
        display_domain(name),
        format_parent_name(name)
    )
}

/// The problem of a member whose parent page has not followed.
pub(crate) fn describe_outdated_link(link: &OutdatedLink) -> Message {
    let parent = format_parent_name(&link.name);
    let message = message!(
        "{parent} still links the old page of {}", display_domain(&link.name);
        "The readers of {parent} get the old records"
    );
    if link.is_asked {
        return message.and(&format!(". The members of {parent} have been asked for the new link"));
    }
    message.step(ask_parent(&link.name)).joined(". ")
}

pub(crate) fn ask_parent(page: &Name) -> Step {
    step!(
        "If no other member has asked for the new link yet, run "
        ["djdns page ask-parent {}", quote_page_name(page)]
    )
    .action(RemedyStep::AskForLink { page: page.to_string() })
}
