//! `djdns page create`: founds a page.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    report::PageSummary,
    text::shell_word::{quote_page_name, shell_quote},
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::{Message, message, step},
        plural::{format_count, singular_or_plural},
    },
};
use djdns_client::{
    ClientError, CreatedPage, NewPage, Result, Risk, demo_names,
    input::InputLimit,
    pages::{founders, founders::FoundersDoubt, lookup, survival::Survival},
    participant, signing,
};
use djdns_page::{genesis::Parameters, name::Name};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, args::SignerArgs, context::CommandContext, input, output, zone};

/// Found a page with chosen keys, powers or parameters. Otherwise use `djdns found`.
///
/// From then on the members decide everything by vote, including who is a member. Prints
/// the page id, by which other machines trust the page.
///
/// Its names resolve once the parent page links to it, or on machines that trust it with `djdns page
/// join`. With --parent the link is proposed immediately, if you are a member of the parent page.
/// Several pages may have the same name, but only one of them can be linked.
///
/// The command also says how many lost keys the page survives, and how many dishonest members
/// it would take to change names or to fork the page.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page create friends.ct --participant alice --participant \
                  bob=2\n  djdns page create friends.ct --participant alice --zone friends.zone \
                  --parent ct --as alice\n  djdns page create ourtown --participants members.csv"
)]
#[command(add = prints::<CreatePageJson>())]
pub(crate) struct CreatePageCommand {
    /// The page's name
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// A member's key, and her power, the weight of her vote [default: 1]; may be repeated
    #[arg(long, value_name = "KEY[=POWER]", required_unless_present = "participants", value_parser = args::parse_key_and_power)]
    participant: Vec<(String, u32)>,
    /// A file with a KEY[=POWER] on each line, or a CSV file with keys and a column `power`; `-` is standard input
    #[arg(long, value_name = "FILE")]
    participants: Option<PathBuf>,
    /// The first contents: a zone file (RFC 1035); `-` is standard input
    #[arg(long, value_name = "FILE")]
    zone: Option<PathBuf>,
    /// A parameter, such as seal_interval=5m; `djdns page show --help` explains them; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = args::parse_assignment)]
    param: Vec<(String, String)>,
    /// The parent page, in which the link is proposed. The new page starts with the names that the link hides there
    #[arg(long, value_name = "PAGE", value_parser = args::parse_page_selector)]
    parent: Option<PageSelector>,
    /// Found the page even if the file of --participants may mean other members or powers
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output of `page create`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct CreatePageJson {
    #[serde(flatten)]
    page: PageSummary,
    /// Lost keys, and participants who lie together, that the page survives.
    survives_track1: usize,
    survives_track2: usize,
    liars_track1: usize,
    liars_track2: usize,
    warning: Option<String>,
    /// The operation that proposes the link, if one was made.
    link: Option<String>,
}

impl CreatePageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        context.allow_creating_data_dir();
        if self.parent.is_none() && self.author.key.is_some() {
            context.show_note("note: --as has no effect without --parent");
        }
        let mut new = NewPage::new(self.name.clone());
        new.parameters = parse_parameters(&self.param)?;
        new.participants = resolve_participants(context, &self.participant, &self.name)?;
        if let Some(file) = &self.participants {
            new.participants.extend(read_founders(context, file, self.yes)?);
        }
        if let Some(file) = &self.zone {
            new.zone = Some(zone::read(context, file)?);
        }
        let CreatedPage { page, survival, warning } = match &self.parent {
            Some(parent) => context.create_subpage(&new, parent)?,
            None => context.create_page(&new)?,
        };
        if !context.json {
            output::print(&format!("{}\n", page.id))?;
            context.show_note(format!(
                "{} is founded with {} and {}\n{}",
                page.name,
                format_entry_count(page.entries),
                format_count(page.participants, "participant"),
                survival.describe()
            ));
        }
        let summary = context.json.then(|| context.new_page_summary(&page)).transpose()?;
        let link =
            propose_or_suggest_link(context, &self.name, page.id, self.parent, &self.author)?;
        if let Some(page) = summary {
            let Survival { track1, track2 } = survival;
            let created = CreatePageJson {
                page,
                survives_track1: track1.absent,
                survives_track2: track2.absent,
                liars_track1: track1.dishonest,
                liars_track2: track2.dishonest,
                warning,
                link,
            };
            return output::print_json(&created);
        }
        Ok(())
    }
}

/// A number of entries, in words.
pub(crate) fn format_entry_count(count: usize) -> String {
    format!("{count} {}", singular_or_plural(count, "entry", "entries"))
}

fn parse_parameters(given: &[(String, String)]) -> Result<Parameters> {
    let mut parameters = Parameters::default();
    for (name, value) in given {
        parameters.set(name, value).map_err(ClientError::invalid)?;
    }
    parameters.check().map_err(ClientError::invalid)?;
    Ok(parameters)
}

fn resolve_participants(
    context: &mut CommandContext,
    given: &[(String, u32)],
    page: &Name,
) -> Result<Vec<(PublicKey, u32)>> {
    let mut participants: Vec<(PublicKey, u32)> = Vec::new();
    let mut seen = HashSet::new();
    for (key, power) in given {
        let public = demo_names::resolve_founder(context, key, page)?;
        if !seen.insert(public) {
            return Err(ClientError::invalid(
                message!("`{key}` is named twice").step("Name it once, as KEY=POWER").joined(". "),
            ));
        }
        if signing::is_demo_key(&public) {
            context.show_note(format!(
                "warning: the key of `{key}` is public, so anyone can vote with it"
            ));
        }
        participants.push((public, *power));
    }
    Ok(participants)
}

/// The bytes of a file of founders (choice: a million rows with a key, a power and some other columns).
const FOUNDERS_BYTES_MAX: u64 = 256 << 20;

fn read_founders(
    context: &mut CommandContext,
    file: &Path,
    yes: bool,
) -> Result<Vec<(PublicKey, u32)>> {
    let limit = InputLimit {
        bytes: FOUNDERS_BYTES_MAX,
        of: "a list of participants",
        remedy: || step!("Keep only the columns of keys and powers"),
    };
    let founders = founders::parse_founders(&input::read(file, limit)?).map_err(|refusal| {
        ClientError::invalid(message!("nothing was founded: ").because(refusal.message()))
    })?;

    // A page's first members can be corrected only by their own vote.
    if let Some(doubts) = founders.doubts.iter().map(FoundersDoubt::message).reduce(Message::then) {
        context.require_consent(&Risk::new(doubts, "Found the page as the file was read?"), yes)?;
    }

    for (name, key) in djdns_demo::participants() {
        if founders.members.iter().any(|(founder, _)| *founder == key) {
            context.show_note(format!(
                "warning: the key of `{name}` is public, so anyone can vote with it"
            ));
        }
    }
    Ok(founders.members)
}

/// Proposes the link in the parent page, or prints the command for it.
///
/// The page exists already, so a failure here does not fail the command.
///
/// # Errors
/// When the daemon cannot be asked.
pub(crate) fn propose_or_suggest_link(
    context: &mut CommandContext,
    name: &Name,
    page: Id,
    parent: Option<PageSelector>,
    author: &SignerArgs,
) -> Result<Option<String>> {
    let Some(above) = name.parent() else {
        context.show_note(format!("to use it as your root page: djdns page join . {page}"));
        return Ok(None);
    };
    let label = shell_quote(name.relative_to(&above).map_or_default(|owner| owner.to_string()));
    let by_command = |command: &str, parent: &str| {
        format!("djdns {command} {} link {label} {page}", quote_page_name(parent))
    };
    let by_hand = |parent: &str| by_command("propose", parent);
    let Some(parent) = parent else {
        let name = quote_page_name(name);
        context.show_note(format!("to use it on this machine: djdns page join {name} {page}"));
        let pages = lookup::list_all_pages(context)?;
        if pages.iter().any(|page| page.name == above && (page.linked || !page.demonstration)) {
            let above = above.to_string();
            let all = "for all users of the parent page";
            let is_stranger =
                participant::own_participant_keys(context, &above).unwrap_or_default().is_empty();
            context.show_note(match is_stranger {
                false => format!("to propose a link {all}: {}", by_hand(&above)),
                true => format!("to request a link {all}: {}", by_command("request", &above)),
            });
        }
        return Ok(None);
    };
    match propose_link(context, &parent, name, page, author) {
        Ok(operation) => {
            context.show_note(format!("the link is proposed in {parent} as operation {operation}"));
            Ok(Some(operation))
        }
        Err(ClientError::Failed(failure)) => {
            context.show_note(
                message!("the link is not proposed: ").because(failure.message()).step(
                    step!("A participant of the parent page can run: " ["{}", by_hand(&parent)]),
                ),
            );
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

fn propose_link(
    context: &mut CommandContext,
    parent: &str,
    name: &Name,
    page: Id,
    author: &SignerArgs,
) -> Result<String> {
    let key = signing::unlock_signer(context, author.key.as_deref())?;
    let draft = signing::fetch_draft_unchecked(context, parent, &key.public(), Vec::new(), 0)?;
    let owner = name.relative_to(&draft.name).map_err(ClientError::refused)?;
    if owner.label_count() != 1 {
        return Err(ClientError::refused(format!(
            "{name} is not directly below {}, and pages link only names one level below",
            draft.name
        )));
    }
    Ok(context.propose_link_with_key(parent, owner, page, &key)?.id.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contradictory_parameters_are_a_usage_error() {
        let check = |given: &[(&str, &str)], expect: bool| {
            let given: Vec<(String, String)> =
                given.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect();
            match parse_parameters(&given) {
                Ok(_) => assert!(expect, "{given:?}"),
                Err(error) => {
                    assert_eq!((output::exit_code(&error), expect), (2, false), "{given:?}");
                }
            }
        };
        check(&[], true);
        check(&[("track1_bp", "3335"), ("track2_bp", "6666")], true);
        check(&[("track1_bp", "3000")], false);
        check(&[("track3_bp", "1")], false);
        check(&[("min_voters", "two")], false);
        check(&[("soft_ttl_max", "1h30m"), ("seal_interval", "5m")], true);
        check(&[("soft_ttl_max", "an hour")], false);
    }
}
