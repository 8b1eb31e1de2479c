//! `djdns inbox`: open proposals and petitions for one participant, on all pages.

use std::{
    collections::HashSet,
    io::{self, IsTerminal},
};

use crate::{
    json::{contract::prints, petitions::PetitionJson},
    proposals::single::SingleListing,
};
use clap::Args;
use djdns_api::{
    item::VotableItem,
    report::{RemovalReport, peers::OfferedPage},
    text::{
        display_domain,
        news::Notice,
        plain_text::format_list_item,
        quorum,
        review::standing,
        shell_word::{quote_page_name, shell_quote},
        steps,
    },
};
use djdns_base::{
    id::Id,
    util::{message::message, plural::join_displayed},
};
use djdns_client::{
    Batch, ClientError, PageInbox, Petition, Proposal, QuestionKind, Result,
    attendance::MemberListLength,
    inbox::unhosted_problem,
    petition::{equal_grants, objections},
    review::ReviewsById,
    signing::KeyNames,
    timeline,
    timeline::seen,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    json::inbox::InboxJson,
    output::{self, TerminalStyle, TextColor},
    page::successors::{self, SuccessionJson},
    proposals::{self, cards::TerminalCardRenderer, single},
    requests, retry,
};

mod review;
mod unseen;

/// Show what waits for your vote, on all pages.
///
/// Lists the open proposals that you have not voted on, each as a sentence with its changes and expiry. A batch is one item.
/// Also lists requests by people who are not members. It lists your open proposals that a member has rejected,
/// and for some days your proposals that have failed or need more votes, with the reason. It also says when the link to your page was granted, removed
/// or given to another page, and when a name was taken from you. On a terminal it lists, once, the changes that other
/// members have made since you last looked, and your changes that have passed despite an objection.
///
/// With the id of a proposal, it shows only that proposal, open or ended, and who has not voted. It casts no vote.
///
/// While your vote is lent, nothing waits for you. The inbox says where your vote ends up, which votes you carry, and when
/// absent members endanger a page.
///
/// If members have renewed one of your pages, a card compares the new page with the old page. Approving it switches this machine.
///
/// Of more than 20 proposals on a page, a terminal shows 20: the most approved proposals first, and each author in turn.
///
/// On a terminal the command shows one item at a time, and asks you to approve, reject or skip it; `q` quits. Approving
/// a request proposes it with your vote. Your passphrase is needed only when you decide. With --json, or if the output
/// is a pipe, the command only lists. You can also decide with `djdns vote ID` and `djdns admit PAGE NAME`.
///
/// Lines that begin with `-` name pages in which no machine seals for you, pages that you were removed from, and
/// pages that list you as a member but that only peers have. Before you fetch such a page, compare its id
/// with the other members: anyone can found a page with any name and any keys.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns inbox --as alice\n  djdns inbox 1f2e3d4c")]
#[command(add = prints::<retry::ReportWithSetbacks<InboxWithNoticesJson>>().or::<SingleListing>("for a proposal").or::<PetitionJson>("for a request"))]
pub(crate) struct InboxCommand {
    /// Show only this proposal or request: its id, or its first six or more digits
    #[arg(value_name = "ID", value_parser = parse_proposal_id)]
    id: Option<String>,
    #[command(flatten)]
    author: SignerArgs,
}

/// Reads an id. A name in its place is probably a club.
fn parse_proposal_id(text: &str) -> Result<String, String> {
    args::parse_id_prefix(text).map_err(|error| {
        format!("{error}\nThe inbox covers all your clubs. For one club: `djdns proposals CLUB`")
    })
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct InboxWithNoticesJson<'a> {
    #[serde(flatten)]
    inbox: InboxJson<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    notices: Vec<Notice>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    renewals: Vec<SuccessionJson>,
}

impl InboxCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(id) = &self.id {
            let place = context.locate_proposal(None, id)?;
            return single::show(context, &place);
        }

        equal_grants::approve_duplicate_proposals(context);
        objections::reject_refused_applicants(context);

        let mut inboxes = context.inbox(self.author.key.as_deref())?;
        let setbacks = context.list_setbacks(self.author.key.as_deref())?;
        let mut notices = context.name_decision_notices(self.author.key.as_deref())?;
        notices.extend(context.vote_loan_notices(self.author.key.as_deref())?);
        let renewals = successors::find_waiting_successions(context, self.author.key.as_deref())?;
        if context.json {
            notices.extend(context.objection_notices(self.author.key.as_deref())?);

            // Requests that peers offer to one key do not keep a script from the inbox of another.
            let mut waiting: Vec<_> =
                inboxes.iter().filter(|inbox| !inbox.is_empty_here()).collect();
            if waiting.is_empty() {
                waiting.extend(inboxes.first());
            }
            return match waiting[..] {
                [inbox] => output::print_json(&retry::ReportWithSetbacks::new(
                    InboxWithNoticesJson {
                        inbox: InboxJson::from(inbox),
                        notices,
                        renewals: renewals.iter().map(SuccessionJson::new).collect(),
                    },
                    &setbacks,
                )),
                _ => {
                    let keys: Vec<String> =
                        waiting.iter().map(|inbox| inbox.key.to_string()).collect();
                    Err(ClientError::refused(
                        message!(
                            "several of your keys have items in their inbox: {}",
                            keys.join(", ")
                        )
                        .step(steps::choose_key()),
                    ))
                }
            };
        }
        let known = context.load_key_names();
        let mut reviews = ReviewsById::default();
        // The inboxes share their reviews, so "your vote" is clear only with one inbox.
        let viewers = match &inboxes[..] {
            [only] => vec![only.key.raw()],
            _ => Vec::new(),
        };
        for inbox in &mut inboxes {
            // The setbacks include the superseded proposals.
            inbox.pages.retain(|page| page.ids().next().is_some());
            if context.list_length() == MemberListLength::Short {
                inbox.pages.iter_mut().for_each(truncate_proposals);
            }
            for page in &inbox.pages {
                let ids = Vec::from_iter(page.ids());
                reviews.extend(context.fetch_reviews_for_viewers(
                    &page.page_id.to_string(),
                    &ids,
                    &viewers,
                )?);
            }
        }

        let is_at_terminal = context.may_ask(QuestionKind::Dialogue) && io::stdout().is_terminal();
        let asked = if is_at_terminal {
            review::filter_signable_inboxes(context, &inboxes)?
        } else {
            Vec::new()
        };

        let mut text = successors::render_waiting(context, &renewals)?;
        let keys = context.selected_or_own_keys(self.author.key.as_deref())?;
        let cards = TerminalCardRenderer::new(&known, context.style);
        text.extend(setbacks.iter().map(|own| cards.render_setback(own)));
        text.extend(
            context
                .objected_proposals(&keys)?
                .iter()
                .map(|own| cards.render_objected_proposal(own)),
        );

        let mut shown = HashSet::new();
        let view = InboxRenderer {
            style: context.style,
            details: context.details,
            known: &known,
            reviews: &reviews,
        };
        for inbox in &inboxes {
            let name = known.display_name(&inbox.key);
            if inbox.is_empty() {
                if text.is_empty() {
                    context.show_note(format!("nothing waits for {name}"));
                }
                continue;
            }

            let is_asked = asked.iter().any(|other| other.key == inbox.key);
            let listing = view.render_inbox(inbox, is_asked, &mut shown);
            if inboxes.len() > 1 && !listing.is_empty() {
                text += &format!("for {name}:\n");
            }
            text += &listing;
        }
        text += &render_notice_list(context, &notices);

        // Only a person at a terminal sees changes. A script must not use them up.
        let mut changes = Vec::new();
        if is_at_terminal {
            changes = timeline::fetch_unseen_changes(
                context,
                self.author.key.as_deref(),
                unseen::CHANGES_PER_PAGE_MAX,
            )?;
        }
        text += &unseen::render(&changes, &view, !text.is_empty());
        if !text.is_empty() {
            context.print_paged(&text)?;
        }
        seen::save_ignoring_errors(context, &Vec::from_iter(changes.iter().map(|page| page.mark)));

        if is_at_terminal {
            review::run(context, &asked, self.author.key.as_deref(), &view)?;
            successors::prompt_for_successors(context, &renewals, self.author.key.as_deref())?;
        }
        Ok(())
    }
}

/// Keeps a short list of the proposals that wait on a page.
fn truncate_proposals(page: &mut PageInbox) {
    let mut batches = Vec::new();
    let mut proposals = Vec::new();
    for item in VotableItem::list_for_one_screen(&page.batches, &page.proposals) {
        match item {
            VotableItem::Batch(batch) => batches.push(batch.clone()),
            VotableItem::Operation(proposal) => proposals.push(proposal.clone()),
            VotableItem::Petition(_) => {}
        }
    }

    page.more += page.batches.len() + page.proposals.len() - batches.len() - proposals.len();
    page.batches = batches;
    page.proposals = proposals;
}

/// Notices as items of a list.
pub(crate) fn render_notice_list(context: &CommandContext, notices: &[Notice]) -> String {
    notices
        .iter()
        .map(|notice| context.style.paint(TextColor::Notice, &format_list_item(&notice.text)))
        .collect()
}

/// Renders inboxes and their items.
struct InboxRenderer<'a> {
    style: TerminalStyle,
    details: bool,
    known: &'a KeyNames,
    reviews: &'a ReviewsById,
}

impl InboxRenderer<'_> {
    /// The pages and notices of an inbox. If the user `is_asked` about its items, they come later, each with its question.
    fn render_inbox(
        &self,
        inbox: &djdns_client::Inbox,
        is_asked: bool,
        shown: &mut HashSet<Id>,
    ) -> String {
        let mut parts = Vec::new();
        for page in &inbox.pages {
            parts.push(if is_asked {
                self.render_overview(page)
            } else {
                self.render_page(page, shown)
            });
        }
        parts.push(self.render_notices(inbox));

        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    }

    fn render_notices(&self, inbox: &djdns_client::Inbox) -> String {
        let obstacles = inbox.obstacles.iter().map(|obstacle| {
            if self.details {
                quorum::describe_obstacle(obstacle, self.known.people()).to_text()
            } else {
                standing::describe_obstacle(obstacle, self.known.reader()).to_text()
            }
        });
        let notices = (inbox
            .removed
            .iter()
            .map(|removal| describe_key_removal(removal, removal.by == inbox.key, self.known)))
        .chain(obstacles)
        .chain(inbox.unhosted.iter().map(|page| unhosted_problem(page).to_string()))
        .chain(inbox.offered.iter().map(describe_offered_page));

        let mut out: String = notices
            .map(|text| self.style.paint(TextColor::Notice, &format_list_item(&text)))
            .collect();
        if !inbox.offered.is_empty() {
            out += &(self.style.paint(TextColor::Dim, COMPARE_ID_ADVICE) + "\n");
        }
        out
    }

    /// The items of a page, and their commands. An item that was `shown` for another key appears only by its id.
    fn render_page(&self, page: &PageInbox, shown: &mut HashSet<Id>) -> String {
        let repeated: Vec<String> =
            page.ids().filter(|id| shown.contains(id)).map(|id| id.short()).collect();
        let mut new = page.clone();
        new.batches.retain(|batch| shown.insert(batch.id));
        new.proposals.retain(|proposal| shown.insert(proposal.id));
        new.petitions.retain(|petition| shown.insert(petition.id));

        let mut out = self.render_title(page) + "\n";
        out += &self.render_items(&page.page, &new.batches, &new.proposals, &new.petitions);
        if !repeated.is_empty() {
            out += &format!("shown above: {}\n", join_displayed(&repeated, ", "));
        }
        out + &describe_unlisted(page)
            + &self.render_next_steps(suggest_commands(page))
            + &self.render_next_steps(suggest_bulk_commands(page))
    }

    /// What the questions about the items of a page do not tell. Usually empty.
    fn render_overview(&self, page: &PageInbox) -> String {
        let rest = describe_unlisted(page) + &self.render_next_steps(suggest_bulk_commands(page));
        if rest.is_empty() { rest } else { format!("{}\n{rest}", self.render_title(page)) }
    }

    fn render_title(&self, page: &PageInbox) -> String {
        let full_name = page.name.to_string();
        let name = if self.details { full_name.clone() } else { display_domain(&full_name) };
        let title = if page.page == full_name { name } else { format!("{name} ({})", page.page) };
        self.style.paint(TextColor::Bold, &output::sanitize(&title))
    }

    /// Cards, or tables with `--details`.
    fn render_items(
        &self,
        page: &str,
        batches: &[Batch],
        operations: &[Proposal],
        petitions: &[Petition],
    ) -> String {
        let InboxRenderer { style, details, known, reviews } = *self;
        let cards = TerminalCardRenderer { known, reviews, style };
        if !details && let Some(text) = cards.render_all(page, batches, operations, petitions) {
            return text;
        }

        let mut out = proposals::render_batches(page, batches, known, style, reviews);
        out += &proposals::render_operations(operations, known, style, reviews);
        if !petitions.is_empty() {
            out += &requests::render_with_reviews(petitions, known, style, true, reviews);
        }
        out
    }

    fn render_next_steps(&self, steps: Vec<String>) -> String {
        steps.into_iter().map(|step| self.style.paint(TextColor::Dim, &step) + "\n").collect()
    }
}

/// The line about the proposals of a page that are not listed, if there are any.
fn describe_unlisted(page: &PageInbox) -> String {
    match page.more {
        0 => String::new(),
        more => {
            format!(
                "and {more} more proposals: see `djdns proposals {}`\n",
                quote_page_name(&page.page)
            )
        }
    }
}

/// The commands that decide what waits on a page, for the first of each kind.
fn suggest_commands(page: &PageInbox) -> Vec<String> {
    let name = quote_page_name(&page.page);
    let mut steps = Vec::new();
    let of_batch = page.batches.first().map(Batch::shown_id);
    if let Some(id) = of_batch.or(page.proposals.first().map(Proposal::shown_id)) {
        steps.push(format!("approve: djdns vote {name} {0}; reject: add --reject", id.short()));
    }

    let is_join = |petition: &&Petition| petition.joins_as.is_some() && !petition.replaces_key();
    if let Some(petition) = page.petitions.iter().find(is_join) {
        // By key, because several applicants can choose one name.
        let key = petition.author.stub();
        steps.push(format!("admit: djdns admit {name} {}", key.trim_end_matches('…')));
    }
    if let Some(petition) =
        page.petitions.iter().find(|petition| !is_join(petition) && petition.is_whole)
    {
        let id = petition.id.short();
        steps.push(format!(
            "propose the requested change: djdns propose {name} --from-request {id}"
        ));
    }
    steps
}

/// The commands that decide many requests of a page at once.
fn suggest_bulk_commands(page: &PageInbox) -> Vec<String> {
    let name = quote_page_name(&page.page);
    let mut steps = Vec::new();
    if page.petitions.iter().filter(|petition| petition.standing.is_some()).count() > 1 {
        steps.push(format!("decide many requests at once: djdns requests {name} --approve"));
    }
    if page.petitions.iter().filter(|petition| petition.joins_as.is_some()).count() > 3 {
        steps.push(format!("admit many people with one vote: djdns admit {name} --all"));
    }
    steps
}

/// A sentence about a page that a key was removed from. `has_left`: that key proposed its own removal.
pub(crate) fn describe_key_removal(
    one: &RemovalReport,
    has_left: bool,
    known: &KeyNames,
) -> String {
    let reason = if one.reason.is_empty() { "" } else { ": " };
    let page = display_domain(&one.page);
    let time = one.time;
    let by = known.display_name(&one.by);
    let how = match &one.replaced_by {
        None if has_left => format!("you left {page} at {time}"),
        None => format!("you were removed from {page} at {time}, as {by} proposed"),
        Some(key) => format!(
            "your key in {page} was replaced by {} at {time}, as {by} proposed",
            known.display_name(key)
        ),
    };
    let after = match &one.replaced_by {
        None => "",
        Some(_) => "If that key is not yours, ask the other members. ",
    };
    output::sanitize(&format!(
        "{how}{reason}{}. {after}Your copy of the page stays, and its names still work",
        one.reason
    ))
    .replace('\n', " ")
}

/// The advice to follow before a page of peers is trusted.
const COMPARE_ID_ADVICE: &str = "compare the id with the other participants before you join: anyone can found a page with \
                       any name and any keys";

/// A sentence about a page that only peers have, with the command that fetches it.
fn describe_offered_page(page: &OfferedPage) -> String {
    let OfferedPage { page: name, page_id, peers, replaces, .. } = page;
    let who = match peers {
        0 | 1 => "a peer has".to_owned(),
        many => format!("{many} peers have"),
    };
    let instead = replaces.as_ref().map_or_else(String::new, |other| {
        format!(". It would replace your page {} with the same name", other.short())
    });
    // The final dot stays for the root, and after an escaped one.
    let name = name.to_string();
    let plain = name.strip_suffix('.').filter(|plain| !plain.is_empty() && !plain.ends_with('.'));
    let name = plain.unwrap_or(&name);
    let command = format!("djdns page join {} {page_id}", shell_quote(name));
    output::sanitize(&format!("you are a participant of {name}, which {who}: {command}{instead}"))
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn offered_pages_come_with_their_command() {
        let said = |name: &str, peers, replaces| {
            let page = Name::parse(name).unwrap();
            let page_id = Id::from_bytes([0xab; 32]);
            let key = SecretKey::from_seed(&[1; 32]).public();
            describe_offered_page(&OfferedPage { page, page_id, key, peers, replaces })
        };
        let id = "ab".repeat(32);
        assert_eq!(
            said("club.", 1, None),
            format!("you are a participant of club, which a peer has: djdns page join club {id}")
        );
        let other = said(r"a\032b.", 3, Some(Id::from_bytes([0xcc; 32])));
        assert!(other.contains("which 3 peers have"), "{other}");
        assert!(other.contains(&format!(r"djdns page join 'a\032b' {id}. It would")), "{other}");
        assert!(other.ends_with("your page cccccccc with the same name"), "{other}");
        assert!(said(".", 1, None).contains("page join . "));
        assert!(said(r"a\..", 1, None).contains(r"page join 'a\..' "));
    }
}
