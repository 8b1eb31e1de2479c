//! `djdns set`, `add` and `delete`: change a whole name.

use clap::Args;

use super::{
    args,
    context::Context,
    propose::{self, Casting},
    request,
};
use crate::{
    client::{
        ProposeOptions, Result, participant,
        propose::{
            everyday::Verb,
            plan::{Plan, Submitted},
        },
    },
    page::name::Name,
};

/// Make a name point to an address, or to another name.
///
/// The value replaces the name's values of the same kind. In a club this is a proposal with your vote, and in another
/// group's page it is a request.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns set nas.ff.ct 192.168.1.20 --as alice\n  djdns set photos.ff.ct nas.ff.ct --as alice\n  djdns set ff.ct MX 10 mail.example.org --as alice"
)]
pub struct Set {
    #[command(flatten)]
    change: NewValue,
}

/// Add another address or record to a name.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns add nas.ff.ct 2001:db8::20 --as alice\n\nTo add a person, see `djdns invite`. To add a site, see `djdns site publish`."
)]
pub struct Add {
    #[command(flatten)]
    change: NewValue,
}

#[derive(Args)]
struct NewValue {
    /// The whole name, such as nas.ourclub
    #[arg(value_parser = args::name)]
    name: Name,
    /// Addresses, or a name, or a record type with its data
    #[arg(required = true, value_parser = args::data_word)]
    value: Vec<String>,
    /// Time to live: seconds, or 1h30m [default: the TTL of the current records, or one hour]
    #[arg(long, value_name = "S", value_parser = propose::ttl)]
    ttl: Option<u32>,
    #[command(flatten)]
    casting: Casting,
}

/// Delete a name, or one of its addresses.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns delete shop.brickwindows.ff.ct --as alice\n  djdns delete brickwindows.ff.ct 192.0.2.42 --as alice"
)]
pub struct Delete {
    /// The whole name, such as nas.ourclub
    #[arg(value_parser = args::name)]
    name: Name,
    /// Only these addresses, or the records of a type, or one record with its type
    #[arg(value_parser = args::data_word)]
    value: Vec<String>,
    /// Also delete all names below it
    #[arg(long, conflicts_with = "value")]
    below: bool,
    #[command(flatten)]
    casting: Casting,
}

impl Set {
    pub fn run(self, context: &mut Context) -> Result<()> {
        self.change.submit(context, Verb::Set)
    }
}

impl Add {
    pub fn run(self, context: &mut Context) -> Result<()> {
        self.change.submit(context, Verb::Add)
    }
}

impl Delete {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let Delete { name, value, below, casting } = self;
        let options = ProposeOptions { list_changes: !context.json, ..casting.options() };
        let (page, owner) = context.place_of(&name, &options)?;
        if below || value.is_empty() && has_vote(context, &page.selector, &options)? {
            let whole = owner.at(&page.name).unwrap_or(name).to_string();
            return propose::removal::run(context, &page.selector, whole, below, &options);
        }
        NewValue { name, value, ttl: None, casting }.submit(context, Verb::Delete)
    }
}

/// Whether the user signs as a member. A machine with a member's key may also have a key that can only request.
fn has_vote(context: &mut Context, page: &str, options: &ProposeOptions) -> Result<bool> {
    if participant::members(context, page)?.is_empty() {
        return Ok(false);
    }
    Ok(options.key.is_none() || Plan::dry_run(context, page, options)?.page.takes_part)
}

impl NewValue {
    fn submit(self, context: &mut Context, verb: Verb) -> Result<()> {
        let options = self.casting.options();
        let (page, owner) = context.place_of(&self.name, &options)?;
        match context.change_name((&page, &owner), verb, &self.value, self.ttl, &options)? {
            Submitted::Proposal(proposal) => propose::show(context, &page.selector, &proposal),
            Submitted::Petition(petition) => request::show_sent(context, &petition),
        }
    }
}
