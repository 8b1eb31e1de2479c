//! `djdns page successors` and `djdns page switch`: compares the successors of a page, and changes to one of them.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    successors::{Succession, Successor, SuccessorDetailLevel},
    text::{
        absence::removal_command,
        display_domain,
        shell_word::quote_page_name,
        successors::{CardLine, CardWriter, SuccessorCard, switch_command},
    },
};
use djdns_base::{
    id::Id,
    time::Timestamp,
    util::{
        message::{message, step},
        plural::format_count,
    },
};
use djdns_client::{
    Result, Risk,
    pages::{reader::check_successor_support, successors::SwitchOptions},
    signing,
};
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    args,
    args::SignerArgs,
    context::CommandContext,
    output,
    output::{TerminalStyle, TextColor, sanitize},
    terminal,
};

mod json;

pub(crate) use json::SuccessionJson;

/// Compare a page with the new pages that its members endorse.
///
/// A member who renews a page endorses the new page, its successor. This machine fetches each endorsed page without trusting it,
/// and compares the records, the members, their power and the parameters. It also names the members who are left out, and when
/// each was last seen.
///
/// After you have switched, the command shows the id of the old page, whose history stays readable, and the changes that the old
/// page has accepted since.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page successors ff.ct")]
#[command(add = prints::<SuccessionJson>())]
pub(crate) struct SuccessorsCommand {
    /// The old or the new page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// List up to 1,000 differences of each kind, with their whole records
    #[arg(long)]
    all: bool,
}

/// Switch to the new page that members endorse in place of a page.
///
/// Fetches the new page, shows how it differs from the old page, and asks you. This machine then trusts the new page. If you are
/// a member of both pages, it also hosts the new page for you, and tells the other members that you endorse it.
///
/// A reader can follow once the endorsers hold 70 % of the power, or once the old page has lacked a quorum for a week and they hold
/// most of the power that is still heard. Otherwise the page is split, and the command needs --replace.
///
/// Without a terminal the command needs --yes. Naming SUCCESSOR is enough if that page differs only in the members that it leaves
/// out.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page switch ourclub\n  djdns page switch ourclub 5f0c7a21 --decline",
    group = clap::ArgGroup::new("instead").args(["decline", "rejoin", "back", "propose_changes", "dismiss_changes"])
)]
#[command(add = prints::<SwitchJson>())]
pub(crate) struct SwitchCommand {
    /// The old page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The first digits of the new page's id [default: the only endorsed page]
    #[arg(value_name = "SUCCESSOR", value_parser = args::parse_id_prefix, conflicts_with_all = ["back", "propose_changes", "dismiss_changes"])]
    successor: Option<String>,
    /// Switch without asking
    #[arg(long)]
    yes: bool,
    /// If the new page's name comes from a third page or from the public DNS, replace that without asking. A reader also needs this
    /// to follow one side of a split
    #[arg(long)]
    replace: bool,
    /// Stay on the old page, and stop being asked about this new page
    #[arg(long)]
    decline: bool,
    /// Follow a new page that has left you out, and ask its members to admit you again
    #[arg(long)]
    rejoin: bool,
    /// Return to the old page, and withdraw your endorsement
    #[arg(long)]
    back: bool,
    /// After a switch: propose the changes that only the old page has accepted
    #[arg(long)]
    propose_changes: bool,
    /// After a switch: stop being offered these changes
    #[arg(long)]
    dismiss_changes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output of `page switch`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SwitchJson {
    old_page_id: String,
    /// The successor that this machine uses now.
    switched_to: Option<String>,
    /// The proposals or batches to vote on, after `--propose-changes`.
    vote_on: Vec<String>,
}

impl SuccessorsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let succession = context.fetch_succession(
            &self.page,
            if self.all { SuccessorDetailLevel::All } else { SuccessorDetailLevel::Card },
        )?;
        if context.json {
            return output::print_json(&SuccessionJson::new(&succession));
        }
        if succession.successors.count == 0 {
            context.show_note(format!(
                "no member of {} endorses a successor",
                display_domain(&succession.name)
            ));
            return Ok(());
        }

        let mut text = render(context, &succession, self.all)?;
        if succession.switched_to.is_some() {
            let history =
                format!("the old page's history: djdns page history {}", succession.page.short());
            text += &(context.style.paint(TextColor::Dim, &history) + "\n");
        }
        context.print_paged(&text)
    }
}

impl SwitchCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let succession = context.fetch_succession(&self.page, SuccessorDetailLevel::Summary)?;
        let old = succession.page;
        let name = display_domain(&succession.name);
        let key = self.author.key.as_deref();
        let mut vote_on = Vec::new();

        if self.back {
            context.switch_back_to_old_page(&succession, key)?;
            context.show_note(format!("this machine uses the old page of {name} again"));
        } else if self.propose_changes {
            let batch = context.propose_missed_changes(&succession, key)?;
            let count = format_count(batch.changes.len() - batch.left_out, "change");
            context.show_note(
                message!("you proposed {count} on the new page")
                    .step(step!("The other members vote in "["djdns inbox"]))
                    .joined(". "),
            );
            vote_on = batch.vote_on;
        } else if self.dismiss_changes {
            context.dismiss_missed_changes(old)?;
            context.show_note(format!(
                "the present changes of the old page of {name} are no longer offered"
            ));
        } else if self.decline {
            decline(context, old, succession.select_successor(self.successor.as_deref())?.page)?;
        } else {
            self.switch(context, &succession)?;
        }

        if !context.json {
            return vote_on.iter().try_for_each(|id| output::print(&format!("{id}\n")));
        }
        // A switch deletes the light copy of the old page.
        let switched_to = if succession.is_light && !self.decline {
            Some(succession.select_successor(self.successor.as_deref())?.page)
        } else {
            context.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?.switched_to
        };
        output::print_json(&SwitchJson {
            old_page_id: old.to_string(),
            switched_to: switched_to.map(|id| id.to_string()),
            vote_on: vote_on.iter().map(Id::to_string).collect(),
        })
    }

    fn switch(&self, context: &mut CommandContext, summary: &Succession) -> Result<()> {
        let old = summary.page;
        let new = summary.select_successor(self.successor.as_deref())?.page;
        if !summary.is_light {
            context.fetch_successor(old, new)?;
        }

        let succession = context.fetch_succession(&old.to_string(), SuccessorDetailLevel::Card)?;
        let successor = succession.select_successor(Some(&new.to_string()))?;
        if succession.switched_to != Some(new) {
            self.get_consent(context, &succession, successor)?;
        }

        // The card has named all that --replace agrees to.
        let options = SwitchOptions {
            key: self.author.key.clone(),
            replace: self.replace,
            accept_split: self.replace,
        };
        if self.rejoin && successor.leaves_user_out() {
            let name = display_domain(&context.rejoin_successor(old, new, &options)?);
            context.show_note(format!("you have asked the members of {name} to admit you again. Its names now come from the new page"));
            return Ok(());
        }
        switch(context, old, new, &options)
    }

    fn get_consent(
        &self,
        context: &mut CommandContext,
        succession: &Succession,
        successor: &Successor,
    ) -> Result<()> {
        let people = context.load_key_names();
        let writer = CardWriter {
            people: people.people(),
            now: Timestamp(clock::now()),
            is_complete: false,
        };
        let card = render_card(&writer.build_card(succession, successor), TerminalStyle::plain());

        if let Err(refusal) = check_successor_support(
            succession,
            successor.page,
            self.replace || self.rejoin && succession.can_rejoin(successor),
        ) {
            context.show_note(card.trim_end());
            return Err(refusal);
        }

        // Naming the successor is consent to a page that only lacks members.
        let is_given =
            self.yes || self.successor.is_some() && succession.only_drops_members(successor);
        if is_given {
            context.show_note(card.trim_end());
        }
        context.require_consent(&Risk::new(card.trim_end(), "Switch to the new page?"), is_given)
    }
}

fn switch(context: &mut CommandContext, old: Id, new: Id, options: &SwitchOptions) -> Result<()> {
    let switched = context.switch_to_successor(old, new, options)?;
    let name = display_domain(&switched.name);

    context.show_note(match switched.member {
        Some(_) => format!("you have switched to the new page of {name}, and the other members see that you endorse it"),
        None => format!("this machine now has the names of {name} from the new page"),
    });
    context.show_note(match &switched.light_copy {
        Some(name) => step!("To go back: " ["djdns page join {} {old} --light --replace", quote_page_name(name)]),
        None => step!("To go back: " ["djdns page switch {} --back", old.short()]),
    });
    Ok(())
}

fn decline(context: &mut CommandContext, old: Id, successor: Id) -> Result<()> {
    context.decline_successor(old, successor)?;
    context.show_note(
        message!("you have declined the new page {}", successor.short())
            .step(step!(["djdns page successors {}", old.short()] " still shows it")),
    );
    Ok(())
}

/// The pages on which something about a successor waits in the inbox. `key` is the value of `--as`.
pub(crate) fn find_waiting_successions(
    context: &mut CommandContext,
    key: Option<&str>,
) -> Result<Vec<Succession>> {
    let mut waiting = context.waiting_successions()?;
    if key.is_some() {
        let key = signing::signer_public_key(context, key)?;
        waiting.retain(|succession| succession.own_keys.contains(&key));
    }
    Ok(waiting)
}

/// The cards of these pages, for the inbox.
pub(crate) fn render_waiting(
    context: &mut CommandContext,
    waiting: &[Succession],
) -> Result<String> {
    waiting.iter().map(|succession| render(context, succession, false)).collect()
}

/// Asks a user at a terminal about each successor that waits. She has just read the cards.
pub(crate) fn prompt_for_successors(
    context: &mut CommandContext,
    waiting: &[Succession],
    key: Option<&str>,
) -> Result<()> {
    let options = SwitchOptions { key: key.map(str::to_owned), ..SwitchOptions::default() };

    for succession in waiting {
        for successor in succession
            .undecided_successors()
            .filter(|successor| successor.stored.is_some() && !successor.leaves_user_out())
        {
            let question = format!(
                "Switch {} to the new page {}?\nApprove, reject, skip or quit? [a/r/S/q]",
                display_domain(&succession.name),
                successor.page.short()
            );
            context.disconnect();

            match terminal::prompt(&question)?.map(|reply| reply.to_lowercase()).as_deref() {
                Some("a" | "approve") => {
                    switch(context, succession.page, successor.page, &options)?;
                    break;
                }
                Some("r" | "reject") => decline(context, succession.page, successor.page)?,
                None | Some("q" | "quit") => return Ok(()),
                Some(_) => {}
            }
        }
    }
    Ok(())
}

/// The card of each successor that was compared, and the missed changes, with their commands.
fn render(
    context: &mut CommandContext,
    succession: &Succession,
    is_complete: bool,
) -> Result<String> {
    let people = context.load_key_names();
    let writer = CardWriter { people: people.people(), now: Timestamp(clock::now()), is_complete };
    let style = context.style;
    let step = |text: String| style.paint(TextColor::Dim, &sanitize(&text)) + "\n";
    let mut text = String::new();

    let is_compared = |successor: &&Successor| {
        successor.stored.as_ref().is_none_or(|stored| stored.comparison.is_some())
    };
    for successor in succession.successors.first.iter().filter(is_compared) {
        text += &render_card(&writer.build_card(succession, successor), style);

        if succession.switched_to != Some(successor.page) {
            let verb = if succession.is_member() && !successor.leaves_user_out() {
                "approve"
            } else {
                "follow it"
            };
            text += &step(format!(
                "{verb}: {}; decline: add --decline",
                switch_command(succession, successor)
            ));
        }
    }
    if succession.successors.omitted_count() > 0 {
        text += &format!(
            "and {} with less support\n",
            format_count(succession.successors.omitted_count(), "further page")
        );
    }

    if succession.missed_changes > 0 {
        let changes = context.missed_changes(succession.page)?;
        let command = format!("djdns page switch {}", quote_page_name(&succession.selector));
        text += &render_card(&writer.build_missed_changes_card(&succession.name, &changes), style);
        text += &step(format!(
            "propose them: {command} --propose-changes; dismiss them: {command} --dismiss-changes"
        ));
    }

    let removed = &succession.missed_removals.first;
    let chosen = succession.chosen_successor().and_then(|successor| successor.stored.as_ref());
    if let Some(new) = chosen.filter(|_| !removed.is_empty()) {
        text += &render_card(&writer.build_missed_removals_card(succession), style);
        text += &step(format!(
            "propose the removal: {}; dismiss it: djdns page switch {} --dismiss-changes",
            removal_command(&new.name, removed, people.people()),
            quote_page_name(&succession.selector)
        ));
    }
    Ok(text)
}

fn render_card(card: &SuccessorCard, style: TerminalStyle) -> String {
    let mut text = style.paint(TextColor::Bold, &sanitize(&card.title)) + "\n";
    for line in &card.lines {
        text += &match line {
            CardLine::Fact(fact) => format!("  {}\n", sanitize(fact)),
            CardLine::Warning(warning) => format!(
                "  {}\n",
                style.paint(
                    TextColor::Notice,
                    &format!("warning: {}", sanitize(&warning.to_text()))
                )
            ),
            CardLine::Record(record) => format!("    {}\n", sanitize(record)),
        };
    }
    text
}
