//! `djdns set`, `add` and `delete`: change the records of a name.

use std::net::IpAddr;

use crate::{
    json::{contract::prints, petitions::PetitionJson, proposals::ProposalJson},
    propose::batch::ProposedBatchJson,
};
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    plan::PageToChange,
    text::{
        display_domain,
        shell_word::{quote_full_name, shell_quote},
    },
};
use djdns_base::util::message::{Message, message, step};
use djdns_client::{
    ClientError, ErrorKind, LocalChanges, LocalOptions, ProposeOptions, Result, SetOptions,
    Submitted, participant,
    propose::{everyday::EditAction, plan::EditPlan},
};
use djdns_page::{
    name::{Name, Owner},
    record::RecordType,
};

use super::{
    args::{self, TypedName},
    context::CommandContext,
    local_names::{self, LocalChangesJson},
    propose::{self, ProposerArgs},
    request,
    unchanged::{NOTHING_TO_DELETE, NOTHING_TO_SET, show_unchanged},
};

mod removal;

fn suggest_one_name() -> Message {
    Message::default()
        .step(step!(["djdns delete"] " takes one name, and then its values"))
        .step("Run it once for each name")
        .joined(". ")
}

/// Make a name point to an address, or to another name.
///
/// The value replaces the name's values of the same kind. In a club this is a proposal with your vote, and in another
/// group's page it is a request. At a reverse name, such as 10.2.0.192.in-addr.arpa, a name makes a PTR record.
///
/// The change includes your open changes of that name, and takes their place. A name that this machine has claimed changes at once.
/// If the name has the value already, the command changes nothing, and succeeds.
///
/// With --local, the name is only for this machine and its DNS clients. It needs no page and no key, has any ending, and changes at once.
/// An exact local name wins over the same name of a page. The word `only` after its addresses hides its public records of all other types.
///
/// A wildcard answers only for unused names. If the change takes a wildcard's records from a name, the command says so, and a terminal
/// offers to keep them.
///
/// One argument after TXT is stored as you type it. If it begins with a quote, it is read as in a zone file. An escape such as \; counts
/// in both forms, but a backslash before a letter stays. Outside quotes, two backslashes or one before three digits are refused.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns set nas.ff.ct 192.168.1.20 --as alice\n  djdns set photos.ff.ct nas.ff.ct --as alice\n  djdns set ff.ct MX 10 mail.example.org --as alice\n  djdns set www 192.0.2.80 --page ff.ct --as alice\n  djdns set printer.lan 192.168.1.9 --local"
)]
#[command(add = prints::<ProposalJson>().or::<PetitionJson>("without a vote").or::<()>("if nothing has to change").or::<LocalChangesJson>("with --local"))]
pub(crate) struct SetCommand {
    #[command(flatten)]
    change: NameValueArgs,
}

/// Add another address or record to a name.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns add nas.ff.ct 2001:db8::20 --as alice\n\nTo add a person, see `djdns invite`. To add a site, see `djdns site publish`."
)]
#[command(add = prints::<ProposalJson>().or::<PetitionJson>("without a vote").or::<()>("if nothing has to change").or::<LocalChangesJson>("with --local"))]
pub(crate) struct AddCommand {
    #[command(flatten)]
    change: NameValueArgs,
}

#[derive(Args)]
struct NameArgs {
    /// The whole name, such as nas.ourclub. With --page it may be relative, and `@` is the page itself
    #[arg(value_parser = args::parse_typed_name)]
    name: TypedName,
    /// Change this page, even if it is not linked: its name, or the first digits of its id [default: the page that answers for the name]
    #[arg(long, value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: Option<PageSelector>,
    /// Change a local name of this machine, which needs no page and no vote
    #[arg(long, conflicts_with = "page")]
    local: bool,
    /// With --local: show the change, and save nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args)]
struct NameValueArgs {
    #[command(flatten)]
    target: NameArgs,
    /// Addresses, or a name, or a record type with its data. To change only the TTL, repeat the present value
    #[arg(required = true, value_parser = args::parse_record_data_word)]
    value: Vec<String>,
    /// Time to live: seconds, or 1h30m [default: the TTL of the current records, or one hour; with --local 10 s]
    #[arg(long, value_name = "S", value_parser = args::parse_ttl)]
    ttl: Option<u32>,
    #[command(flatten)]
    casting: ProposerArgs,
}

/// Delete a name, or one of its addresses.
///
/// If there is nothing to delete, the command says so, and succeeds.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns delete shop.brickwindows.ff.ct --as alice\n  djdns delete brickwindows.ff.ct 192.0.2.42 --as alice"
)]
#[command(add = prints::<ProposalJson>().or::<ProposedBatchJson>("with --below").or::<PetitionJson>("without a vote").or::<()>("if nothing has to change").or::<LocalChangesJson>("with --local"))]
pub(crate) struct DeleteCommand {
    #[command(flatten)]
    target: NameArgs,
    /// Only these addresses, or the records of a type, or one record with its type
    #[arg(value_parser = args::parse_record_data_word)]
    value: Vec<String>,
    /// Also delete all names below it
    #[arg(long, conflicts_with = "value")]
    below: bool,
    #[command(flatten)]
    casting: ProposerArgs,
}

impl SetCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        self.change.submit(context, EditAction::Set)
    }
}

impl AddCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        self.change.submit(context, EditAction::Add)
    }
}

impl DeleteCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let DeleteCommand { target, value, below, casting } = self;
        if target.local {
            let options = target.local_options(&casting)?;
            let name = &target.name.whole;
            let result = if below {
                djdns_client::local_names::delete_below(context, name, &options)?
            } else {
                delete_local_values(context, name, &value, &options)?
            };
            return target.show_local_changes(context, &result, "has no such local records");
        }

        let options = ProposeOptions { list_changes: !context.json, ..casting.options() };
        let (page, owner) = target.find(context, &options)?;
        if below || value.is_empty() && has_vote(context, &page.selector, &options)? {
            let arguments = target.format_arguments(&page, &owner);
            return removal::run(context, &page, &owner, &arguments, below, &options);
        }

        let options = SetOptions { propose: casting.options(), ttl: None };

        // A second name is read as the target of an alias. If that is a mistake, the command must not succeed.
        let ending = format!(".{}", display_domain(&page.name));
        let may_be_mistake =
            value.first().is_some_and(|word| display_domain(word).ends_with(&ending));
        let action = if may_be_mistake { EditAction::Delete } else { EditAction::DeleteIfPresent };
        let submitted = context.edit_records(&page, &owner, action, &value, &options);
        if submitted.is_err() && may_be_mistake {
            context.show_hint(suggest_one_name());
        }
        print_submitted(context, &page.selector, submitted, NOTHING_TO_DELETE)
    }
}

fn delete_local_values(
    context: &mut CommandContext,
    name: &Name,
    values: &[String],
    options: &LocalOptions,
) -> Result<LocalChanges> {
    // As in a page, a second name is read as the target of an alias, and must not succeed if it is none.
    let may_be_mistake = values.first().is_some_and(|word| {
        word != "only"
            && !word.contains([',', ' '])
            && word.parse::<IpAddr>().is_err()
            && word.parse::<RecordType>().is_err()
    });
    let action = if may_be_mistake { EditAction::Delete } else { EditAction::DeleteIfPresent };
    let result = djdns_client::local_names::edit(context, name, action, values, options);
    if result.is_err() && may_be_mistake {
        context.show_hint(suggest_one_name());
    }
    result
}

/// Whether the user signs as a member. A machine with a member's key may also have a key that can only request.
fn has_vote(context: &mut CommandContext, page: &str, options: &ProposeOptions) -> Result<bool> {
    if options.key.is_some() {
        return Ok(EditPlan::dry_run(context, page, options)?.page.takes_part);
    }
    Ok(!participant::own_participant_keys(context, page)?.is_empty())
}

impl NameArgs {
    /// The page to change, and the name within that page.
    fn find(
        &self,
        context: &mut CommandContext,
        options: &ProposeOptions,
    ) -> Result<(PageToChange, Owner)> {
        if self.dry_run {
            return Err(ClientError::invalid(
                message!("--dry-run is only for local names here")
                    .step(step!("To preview the changes of a zone file: " ["djdns names import FILE --dry-run"]))
                    .step(step!("To take a proposal back: " ["djdns undo"])),
            ));
        }
        match &self.page {
            Some(page) => context.find_name_in_page(page, &self.name.text),
            None => context.find_page_for_name(&self.name.whole, options).inspect_err(|error| {
                if error.kind() == ErrorKind::NotFound {
                    self.suggest_local(context);
                }
            }),
        }
    }

    fn suggest_local(&self, context: &CommandContext) {
        context.show_hint(step!(
            ("if {} is only for this machine and its DNS clients, add ", display_domain(&self.name.whole))
            {"--local"}
        ));
    }

    fn local_options(&self, proposer: &ProposerArgs) -> Result<LocalOptions> {
        local_names::refuse_proposer_options(proposer)?;
        Ok(LocalOptions::default().dry_run(self.dry_run))
    }

    /// `if_unchanged` says of the name that the goal holds already.
    fn show_local_changes(
        &self,
        context: &mut CommandContext,
        result: &LocalChanges,
        if_unchanged: &str,
    ) -> Result<()> {
        let note = format!("`{}` {if_unchanged}", display_domain(&self.name.whole));
        local_names::show_changes(context, result, self.dry_run, &note)
    }

    /// The arguments by which another command reaches the same name.
    fn format_arguments(&self, page: &PageToChange, owner: &Owner) -> String {
        match &self.page {
            Some(page) => format!("{} --page {}", shell_quote(owner), shell_quote(page)),
            None => quote_full_name(owner, &page.name),
        }
    }
}

impl NameValueArgs {
    fn submit(self, context: &mut CommandContext, action: EditAction) -> Result<()> {
        if self.target.local {
            let mut options = self.target.local_options(&self.casting)?;
            options.ttl = self.ttl;
            let name = &self.target.name.whole;
            let result =
                djdns_client::local_names::edit(context, name, action, &self.value, &options)?;
            return self.target.show_local_changes(context, &result, NOTHING_TO_SET);
        }

        let options = SetOptions { propose: self.casting.options(), ttl: self.ttl };
        let (page, owner) = self.target.find(context, &options.propose)?;
        let submitted = context.edit_records(&page, &owner, action, &self.value, &options);

        // The root page is above every name, also above the names of a home network.
        let is_refused = submitted.as_ref().is_err_and(ClientError::is_refusal);
        if is_refused && page.name.is_root() && self.target.page.is_none() {
            self.target.suggest_local(context);
        }
        print_submitted(context, &page.selector, submitted, NOTHING_TO_SET)
    }
}

/// `if_unchanged` says of the name that the goal holds already.
fn print_submitted(
    context: &mut CommandContext,
    page: &str,
    submitted: Result<Submitted>,
    if_unchanged: &str,
) -> Result<()> {
    match submitted {
        Ok(Submitted::Proposal(proposal)) => propose::print_proposal(context, page, &proposal),
        Ok(Submitted::Petition(petition)) => request::show_sent(context, &petition),
        Err(ClientError::Unchanged { name }) => show_unchanged(context, &name, if_unchanged),
        Err(error) => Err(error),
    }
}
