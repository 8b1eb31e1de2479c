//! `djdns set`, `add` and `delete`: change a whole name.

use clap::Args;

use super::{
    args,
    context::CommandContext,
    propose::{self, ProposerArgs},
    request,
};
use crate::{
    client::{
        Client, ProposeOptions, Result, SetOptions, Submitted, participant, propose::plan::EditPlan,
    },
    page::name::Name,
    text::display_domain,
};

/// Make a name point to an address, or to another name.
///
/// The value replaces the name's values of the same kind. In a club this is a proposal with your vote, and in another
/// group's page it is a request. At a reverse name, such as 10.2.0.192.in-addr.arpa, a name makes a PTR record.
///
/// One argument after TXT is stored as you type it. If it begins with a quote, it is read as in a zone file. An escape such as \; counts
/// in both forms, but a backslash before a letter stays. Outside quotes, two backslashes or one before three digits are refused.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns set nas.ff.ct 192.168.1.20 --as alice\n  djdns set photos.ff.ct nas.ff.ct --as alice\n  djdns set ff.ct MX 10 mail.example.org --as alice"
)]
pub(crate) struct SetCommand {
    #[command(flatten)]
    change: NameValueArgs,
}

/// Add another address or record to a name.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns add nas.ff.ct 2001:db8::20 --as alice\n\nTo add a person, see `djdns invite`. To add a site, see `djdns site publish`."
)]
pub(crate) struct AddCommand {
    #[command(flatten)]
    change: NameValueArgs,
}

#[derive(Args)]
struct NameValueArgs {
    /// The whole name, such as nas.ourclub
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// Addresses, or a name, or a record type with its data. To change only the TTL, repeat the present value
    #[arg(required = true, value_parser = args::parse_record_data_word)]
    value: Vec<String>,
    /// Time to live: seconds, or 1h30m [default: the TTL of the current records, or one hour]
    #[arg(long, value_name = "S", value_parser = propose::parse_ttl)]
    ttl: Option<u32>,
    #[command(flatten)]
    casting: ProposerArgs,
}

/// Delete a name, or one of its addresses.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns delete shop.brickwindows.ff.ct --as alice\n  djdns delete brickwindows.ff.ct 192.0.2.42 --as alice"
)]
pub(crate) struct DeleteCommand {
    /// The whole name, such as nas.ourclub
    #[arg(value_parser = args::parse_name)]
    name: Name,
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
        self.change.submit(context, Client::set)
    }
}

impl AddCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        self.change.submit(context, Client::add)
    }
}

impl DeleteCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let DeleteCommand { name, value, below, casting } = self;
        let options = ProposeOptions { list_changes: !context.json, ..casting.options() };
        let (page, owner) = context.find_page_for_name(&name, &options)?;
        if below || value.is_empty() && has_vote(context, &page.selector, &options)? {
            let whole = owner.at(&page.name).unwrap_or(name).to_string();
            return propose::removal::run(context, &page.selector, whole, below, &options);
        }

        let submitted = context.delete(&name, &as_str_slices(&value), &casting.options());

        // A second name is read as the target of an alias.
        let ending = format!(".{}", display_domain(&page.name));
        if submitted.is_err()
            && value.first().is_some_and(|word| display_domain(word).ends_with(&ending))
        {
            context.show_hint(
                "`djdns delete` takes one name, and then its values. Run it once for each name",
            );
        }
        print_submitted(context, &page.selector, submitted?)
    }
}

/// Whether the user signs as a member. A machine with a member's key may also have a key that can only request.
fn has_vote(context: &mut CommandContext, page: &str, options: &ProposeOptions) -> Result<bool> {
    if participant::own_participant_keys(context, page)?.is_empty() {
        return Ok(false);
    }
    Ok(options.key.is_none() || EditPlan::dry_run(context, page, options)?.page.takes_part)
}

/// [`Client::set`] or [`Client::add`].
type ClientEditFn = fn(&mut Client, &Name, &[&str], &SetOptions) -> Result<Submitted>;

impl NameValueArgs {
    fn submit(self, context: &mut CommandContext, edit: ClientEditFn) -> Result<()> {
        let options = SetOptions { propose: self.casting.options(), ttl: self.ttl };
        let (page, _) = context.find_page_for_name(&self.name, &options.propose)?;
        let submitted = edit(context, &self.name, &as_str_slices(&self.value), &options)?;
        print_submitted(context, &page.selector, submitted)
    }
}

fn as_str_slices(value: &[String]) -> Vec<&str> {
    value.iter().map(String::as_str).collect()
}

fn print_submitted(context: &mut CommandContext, page: &str, submitted: Submitted) -> Result<()> {
    match submitted {
        Submitted::Proposal(proposal) => propose::print_proposal(context, page, &proposal),
        Submitted::Petition(petition) => request::show_sent(context, &petition),
    }
}
