//! `djdns request`: petitions, which ask a page for a name, and their state (G13).
//!
//! Participants of a page do not petition it: they propose.

use std::{collections::BTreeSet, path::PathBuf};

use crate::{json::contract::prints, propose::batch::ProposedBatchJson};
use clap::{Args, Subcommand};
use djdns_api::{
    draft::PageSelector,
    petition::PetitionOrigin,
    text::{display_domain, display_page_name},
};
use djdns_base::{
    id::Id,
    util::message::{message, step},
};
use djdns_client::{
    Change, ClientError, NewRecord, Petition, RequestOptions, Result, demo_names,
    petition::{
        RequestedChange, parse_page_id,
        zone::{preview_request, request_zone},
    },
    propose::typed::text::join_text_words,
    signing::KeyNames,
};
use djdns_page::{change::ChangeKind, name::Name, record::RecordType};

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    json::petitions::PetitionJson,
    output::{self, TextColor},
    propose::batch::DryRunArgs,
    requests,
    subpage::SubpageArgs,
    unchanged::{NOTHING_TO_SET, show_unchanged},
    zone,
};

/// Request a name in another group's page.
///
/// The author of a request needs a key but no vote; members of the page propose
/// instead. They see the request in `djdns inbox`, and approve it with `djdns requests PAGE ID --approve`,
/// which proposes it, or refuse it. After 14 days it expires.
///
/// One request can hold several changes, of up to 16 names: add them with --and, or write them into a zone
/// file for `apply`. Your next change of one of these names includes the request, and replaces it.
///
/// The page has to be on this machine, whole or as a light copy. --page-id fetches it, without trusting it for
/// your own lookups. If other nodes host the page, the daemon sends them the request. `djdns request status`
/// and `djdns watch` report the decision.
#[derive(Args)]
#[command(
    subcommand_negates_reqs = true,
    override_usage = "djdns request <PAGE> set [OPTIONS] <OWNER> <TYPE> <RDATA>...\n       \
                      djdns request <PAGE> add [OPTIONS] <OWNER> <TYPE> <RDATA>...\n       \
                      djdns request <PAGE> delete [OPTIONS] <OWNER> [TYPE] [RDATA]...\n       \
                      djdns request <PAGE> apply [OPTIONS] <FILE>\n       \
                      djdns request <PAGE> link [OPTIONS] <LABEL> <PAGE-ID>\n       \
                      djdns request <PAGE> relink [OPTIONS] <LABEL> <PAGE-ID>\n       \
                      djdns request <PAGE> unlink [OPTIONS] <LABEL>\n       \
                      djdns request <PAGE> hand-over [OPTIONS] <NAME> <KEY>\n       \
                      djdns request <PAGE> give-up [OPTIONS] <NAME>\n       \
                      djdns request status [ID]\n       \
                      djdns request withdraw <ID>",
    after_help = "EXAMPLE\n  djdns request ff.ct set friend A 192.0.2.7 --words 'for our club' \
                  --as zoe\n  \
                  djdns request status 4c5d6e"
)]
pub(crate) struct RequestCommand {
    /// The page: its name, or the first digits of its id. If the name is also a subcommand, add a dot
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: Option<PageSelector>,
    #[command(subcommand)]
    what: RequestSubcommand,
    #[command(flatten)]
    author: SignerArgs,
}

#[derive(Subcommand)]
enum RequestSubcommand {
    /// Request records of one type at a name.
    ///
    /// They replace the current records of that type. Prints the request's id.
    #[command(
        override_usage = "djdns request <PAGE> set [OPTIONS] <OWNER> <TYPE> <RDATA>...",
        after_help = "EXAMPLE\n  djdns request ff.ct set friend A 192.0.2.7 --as zoe"
    )]
    #[command(add = prints::<PetitionJson>().or::<()>("if nothing has to change"))]
    Set {
        #[command(flatten)]
        record: RecordArgs,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Request one more record at a name.
    #[command(
        override_usage = "djdns request <PAGE> add [OPTIONS] <OWNER> <TYPE> <RDATA>...",
        after_help = "EXAMPLE\n  djdns request ff.ct add shop A 192.0.2.8 --and 'set www.shop CNAME shop' --as zoe"
    )]
    #[command(add = prints::<PetitionJson>().or::<()>("if nothing has to change"))]
    Add {
        #[command(flatten)]
        record: RecordArgs,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Request the records of a zone file.
    ///
    /// Each name in the file gets exactly the records of the file. Other names stay as they are. Up to 16 names may change, and
    /// with --whole 255. $INCLUDE reads files in or below the zone file's folder.
    ///
    /// With --whole, a job keeps a page in line with a zone file in git, and needs no member's key. The job fails
    /// while the file has a change that the members have rejected. With --whole or in a dry run, the command first waits until this
    /// machine's copy of the page is in sync with a peer, and otherwise exits with 4.
    #[command(
        override_usage = "djdns request <PAGE> apply [OPTIONS] <FILE>",
        after_help = "EXAMPLE\n  djdns request ff.ct apply shop.zone --as zoe"
    )]
    #[command(add = prints::<PetitionJson>().or::<ProposedBatchJson>("in a dry run").or::<()>("if nothing has to change"))]
    Apply {
        /// The zone file (RFC 1035), with names relative to the page; `-` is standard input
        file: PathBuf,
        /// The file is the whole zone: also delete the names that it lacks, replace your earlier request, and own no name
        #[arg(long, conflicts_with_all = ["and", "page-id"])]
        whole: bool,
        #[command(flatten)]
        dry_run: DryRunArgs,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Request to delete all records at a name, the records of one type, or one record.
    #[command(
        override_usage = "djdns request <PAGE> delete [OPTIONS] <OWNER> [TYPE] [RDATA]...",
        after_help = "EXAMPLE\n  djdns request ff.ct delete shop.brickwindows CNAME --as zoe"
    )]
    #[command(add = prints::<PetitionJson>().or::<()>("if nothing has to change"))]
    Delete {
        /// The name, relative to the page; `@` is the page itself
        owner: String,
        /// Only records of this type
        #[arg(value_name = "TYPE")]
        rtype: Option<RecordType>,
        /// Only the record with this data
        #[arg(value_parser = args::parse_record_data_word)]
        rdata: Vec<String>,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Request a link to your own page, which then answers for LABEL and all names below it.
    ///
    /// Your page first gets the records that the page above has for these names.
    #[command(
        override_usage = "djdns request <PAGE> link [OPTIONS] <LABEL> <PAGE-ID>",
        after_help = "EXAMPLE\n  djdns request ct link friends DJDNS:FRIENDS.CT/AAAA… --as zoe"
    )]
    #[command(add = prints::<PetitionJson>())]
    Link {
        #[command(flatten)]
        subpage: SubpageArgs,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Request that your linked name leads to another page. That needs more votes than a new link.
    #[command(
        override_usage = "djdns request <PAGE> relink [OPTIONS] <LABEL> <PAGE-ID>",
        after_help = "EXAMPLE\n  djdns request ct relink friends 5f0c1d --as zoe"
    )]
    #[command(add = prints::<PetitionJson>())]
    Relink {
        #[command(flatten)]
        subpage: SubpageArgs,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Give up the link to your page. The name is then free again.
    #[command(
        override_usage = "djdns request <PAGE> unlink [OPTIONS] <LABEL>",
        after_help = "EXAMPLE\n  djdns request ct unlink music --as zoe"
    )]
    #[command(add = prints::<PetitionJson>())]
    Unlink {
        /// One label, directly below the page
        label: String,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Hand a name that you own over to another key, with the names below it.
    ///
    /// The records stay. A person has to approve this.
    #[command(
        override_usage = "djdns request <PAGE> hand-over [OPTIONS] <NAME> <KEY>",
        after_help = "EXAMPLE\n  djdns request ff.ct hand-over friend z6Mk… --as zoe"
    )]
    #[command(add = prints::<PetitionJson>())]
    HandOver {
        /// The name, relative to the page
        name: String,
        /// The key of the new owner
        #[arg(value_name = "KEY")]
        heir: String,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Give up a name that you own. Its records and the names below it are deleted, and the name is free again.
    #[command(
        override_usage = "djdns request <PAGE> give-up [OPTIONS] <NAME>",
        after_help = "EXAMPLE\n  djdns request ff.ct give-up friend --as zoe"
    )]
    #[command(add = prints::<PetitionJson>())]
    GiveUp {
        /// The name, relative to the page
        name: String,
        #[command(flatten)]
        message: RequestMessageArgs,
    },
    /// Show the state of your requests.
    ///
    /// A request is waiting, proposed or being voted on, granted, not accepted, refused (with a reason), withdrawn, replaced by
    /// your later change, or expired. In JSON, a request that a member has proposed is `taken up`.
    #[command(
        override_usage = "djdns request status [OPTIONS] [ID]",
        after_help = "EXAMPLE\n  djdns request status 4c5d6e --json"
    )]
    #[command(add = prints::<Vec<PetitionJson>>().or::<PetitionJson>("with an id"))]
    Status {
        /// The request: its id, or its first six or more digits [default: all requests made on this machine]
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        id: Option<String>,
    },
    /// Withdraw a request of your own.
    ///
    /// The key that made the request signs. If the request is proposed already, the vote continues, but the voters see
    /// the withdrawal, and no machine approves it by rule.
    #[command(
        override_usage = "djdns request withdraw [OPTIONS] <ID>",
        after_help = "EXAMPLE\n  djdns request withdraw 4c5d6e"
    )]
    #[command(add = prints::<PetitionJson>())]
    Withdraw {
        /// The request: its id, or its first six or more digits
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        id: String,
    },
}

#[derive(Args)]
struct RecordArgs {
    /// The name, such as www or www.ff.ct; `@` is the page itself
    owner: String,
    /// The record type, such as A, MX or TYPE65280
    #[arg(value_name = "TYPE")]
    rtype: RecordType,
    /// The record's data, as for `djdns set`
    #[arg(required = true, value_parser = args::parse_record_data_word)]
    rdata: Vec<String>,
    /// Time to live: seconds, or 1h30m [default: the TTL of the current records, or one hour]
    #[arg(long, value_name = "S", value_parser = args::parse_ttl)]
    ttl: Option<u32>,
}

impl RecordArgs {
    /// The record. On a command line, data that looks like an option is probably a misplaced option, and is refused.
    fn into_record(self) -> Result<NewRecord> {
        if let Some(option) = self.rdata.iter().find(|word| is_long_option(word)) {
            return Err(ClientError::invalid(
                message!("`{option}` looks like an option, but here it would be record data")
                    .step(step!("Put options before "["--"]))
                    .step(format!("To use it as text, write '\"{option}\"'"))
                    .joined(". "),
            ));
        }
        Ok(NewRecord { ttl: self.ttl, ..read_record(self.owner, self.rtype, self.rdata) })
    }
}

/// The record that the words of a command line mean.
fn read_record(name: String, rtype: RecordType, words: Vec<String>) -> NewRecord {
    NewRecord { name, rtype, data: join_text_words(rtype, words), ttl: None }
}

/// Whether a word is written as a long option.
fn is_long_option(word: &str) -> bool {
    let name = word.strip_prefix("--").unwrap_or_default();
    name.starts_with(|first: char| first.is_ascii_lowercase())
}

#[derive(Args)]
struct RequestMessageArgs {
    /// A message for the members of the page
    #[arg(long, value_name = "TEXT", default_value = "")]
    words: String,
    /// One more change in the same request, such as 'add shop AAAA 2001:db8::7': set, add, delete or link
    #[arg(long, value_name = "CHANGE", value_parser = parse_additional_change)]
    and: Vec<RequestedChange>,
    /// Fetch the page with this id as a light copy, without trusting it for your own lookups. PAGE is its name
    #[arg(long, value_name = "PAGE-ID", value_parser = parse_page_id, id = "page-id")]
    page_id: Option<Id>,
}

/// Reads the value of `--and`. The data is written as for `set`.
fn parse_additional_change(text: &str) -> Result<RequestedChange, String> {
    fn split_first_word(text: &str) -> (&str, &str) {
        let (word, rest) = text.trim().split_once(char::is_whitespace).unwrap_or((text.trim(), ""));
        (word, rest.trim())
    }
    let (verb, rest) = split_first_word(text);
    let (name, rest) = split_first_word(rest);
    let (word, rest) = split_first_word(rest);
    let rtype = || word.parse::<RecordType>().map_err(|refusal| refusal.to_string());
    let record = || {
        let words = rest.split_whitespace().map(str::to_owned);
        let data = if rest.contains('"') { vec![rest.to_owned()] } else { words.collect() };
        rtype().map(|rtype| read_record(name.to_owned(), rtype, data))
    };
    let name = name.to_owned();
    Ok(match verb {
        "set" if !rest.is_empty() => RequestedChange::Change(Change::Set(record()?)),
        "add" if !rest.is_empty() => RequestedChange::Change(Change::Add(record()?)),
        "delete" if !rest.is_empty() => RequestedChange::Remove(record()?),
        "delete" if !name.is_empty() => {
            let rtype = (!word.is_empty()).then(rtype).transpose()?;
            RequestedChange::Change(Change::Delete { name, rtype })
        }
        "link" if !word.is_empty() => {
            let subpage = format!("{word} {rest}").trim_end().to_owned();
            RequestedChange::Change(Change::Link { label: name, subpage })
        }
        _ => {
            return Err("expected `set NAME TYPE DATA`, `add NAME TYPE DATA`, \
                        `delete NAME [TYPE [DATA]]` or `link LABEL PAGE-ID`"
                .to_owned());
        }
    })
}

impl RequestCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let RequestCommand { page, what, author } = self;
        match (page, what) {
            (None, RequestSubcommand::Status { id: None }) => show_own_requests(context),
            (None, RequestSubcommand::Status { id: Some(id) }) => {
                let petition = context.petition(&id)?;
                show(context, &petition)
            }
            (None, RequestSubcommand::Withdraw { id }) => {
                let petition = context.withdraw_request(&id, author.key.as_deref())?;
                show(context, &petition)
            }
            (Some(page), RequestSubcommand::Set { record, message }) => {
                let change = RequestedChange::Change(Change::Set(record.into_record()?));
                send(context, &page, change, author, message)
            }
            (Some(page), RequestSubcommand::Add { record, message }) => {
                let change = RequestedChange::Change(Change::Add(record.into_record()?));
                send(context, &page, change, author, message)
            }
            (Some(page), RequestSubcommand::Apply { file, whole, dry_run, message })
                if dry_run.is_set() =>
            {
                if !message.and.is_empty() || message.page_id.is_some() {
                    return Err(ClientError::invalid(
                        "a dry run takes neither --and nor --page-id",
                    ));
                }
                let zone = zone::read_for_request(context, &file)?;
                let preview = preview_request(context, &page, &zone, whole, author.key)?;
                dry_run.show(context, &preview)
            }
            (Some(page), RequestSubcommand::Apply { file, whole: true, message, .. }) => {
                let text = zone::read_for_request(context, &file)?.text;
                let options = RequestOptions { key: author.key, message: message.words };
                match request_zone(context, &page, &file, &text, &options)? {
                    Some(report) => show_sent(context, &report),
                    None if context.json => output::print_json(&()),
                    None => {
                        context.show_note(format!(
                            "{page} already equals the file. Nothing to request"
                        ));
                        Ok(())
                    }
                }
            }
            (Some(page), RequestSubcommand::Apply { file, whole: false, message, .. }) => {
                let change = RequestedChange::Zone {
                    text: zone::read_for_request(context, &file)?.text,
                    file,
                };
                send(context, &page, change, author, message)
            }
            (
                Some(page),
                RequestSubcommand::Delete { owner: name, rtype, rdata: data, message },
            ) => {
                let change = match rtype.filter(|_| !data.is_empty()) {
                    Some(rtype) => RequestedChange::Remove(read_record(name, rtype, data)),
                    None => RequestedChange::Change(Change::Delete { name, rtype }),
                };
                send(context, &page, change, author, message)
            }
            (Some(page), RequestSubcommand::Link { subpage, message }) => {
                let change = subpage.into_link_change();
                send(context, &page, RequestedChange::Change(change), author, message)
            }
            (Some(page), RequestSubcommand::Relink { subpage, message }) => send(
                context,
                &page,
                RequestedChange::Change(subpage.into_relink_change()),
                author,
                message,
            ),
            (Some(page), RequestSubcommand::Unlink { label, message }) => send(
                context,
                &page,
                RequestedChange::Change(Change::Unlink { label }),
                author,
                message,
            ),
            (Some(page), RequestSubcommand::HandOver { name, heir, message }) => {
                let heir = Some(demo_names::resolve_grantee(context, &heir, Some(&page))?);
                send(context, &page, RequestedChange::Owner { name, heir }, author, message)
            }
            (Some(page), RequestSubcommand::GiveUp { name, message }) => {
                send(context, &page, RequestedChange::Owner { name, heir: None }, author, message)
            }
            (None, _) => Err(ClientError::invalid(
                message!("the page is missing")
                    .step(step!("Write "["djdns request PAGE set …"]))
                    .joined(". "),
            )),
            (Some(page), _) => Err(ClientError::invalid(
                message!("this command needs only the request's id")
                    .step(format!("Remove the page `{page}`"))
                    .joined(". "),
            )),
        }
    }
}

/// Sends a request, and prints its id.
fn send(
    context: &mut CommandContext,
    page: &str,
    change: RequestedChange,
    author: SignerArgs,
    message: RequestMessageArgs,
) -> Result<()> {
    let options = RequestOptions { key: author.key, message: message.words };
    if let Some(id) = message.page_id {
        let name = Name::parse(page).map_err(ClientError::invalid)?;
        context.fetch_page_for_request(&name, id)?;
    }
    let page = message.page_id.map_or_else(|| page.to_owned(), |id| id.to_string());
    let changes: Vec<RequestedChange> = [change].into_iter().chain(message.and).collect();
    match context.request_changes(&page, &changes, &options) {
        Err(ClientError::Unchanged { name }) => show_unchanged(context, &name, NOTHING_TO_SET),
        report => show_sent(context, &report?),
    }
}

pub(super) fn show_sent(context: &mut CommandContext, report: &Petition) -> Result<()> {
    if context.json {
        return output::print_json(&PetitionJson::from(report));
    }
    // The command has only taken earlier requests back.
    if report.is_withdrawn() {
        return Ok(());
    }
    output::print(&format!("{}\n", report.id))?;

    let mut change = report.describe_goal();
    // The goal says what one name loses.
    let has_several_names = report.parts.len() > 1;
    for line in
        report.lines.iter().filter(|line| has_several_names || line.kind == Some(ChangeKind::Added))
    {
        change += &format!("\n{line}");
    }

    let page = display_page_name(&report.page);
    let id = report.id.short();
    let awaits = match report.origin {
        _ if report.proposal.is_some() => format!("The participants of {page} are voting on it"),
        PetitionOrigin::Sent => {
            format!("The daemon sends it to the nodes that host {page}, for 14 days at most")
        }
        _ => format!("It waits for the participants of {page}, for 14 days at most"),
    };
    context.show_note(
        message!("you asked to {change}")
            .cause(awaits)
            .step(step!("See "["djdns request status {id}"])),
    );
    Ok(())
}

/// Shows all petitions that were made on this machine.
fn show_own_requests(context: &mut CommandContext) -> Result<()> {
    let own = context.own_petitions()?;
    if context.json {
        return output::print_json(&output::to_json_reports::<_, PetitionJson>(&own));
    }
    if own.is_empty() {
        context.show_note(
            message!("no request was made on this machine")
                .step(step!("Request a name with "["djdns request PAGE set …"]))
                .joined(". "),
        );
        return Ok(());
    }
    let known = KeyNames::load(context);
    let pages: BTreeSet<String> = own.iter().map(|petition| petition.page.to_string()).collect();
    let of = |page: String| -> String {
        let asked: Vec<Petition> =
            own.iter().filter(|petition| petition.page.to_string() == page).cloned().collect();
        let head = context.style.paint(TextColor::Bold, &output::sanitize(&display_domain(page)));
        head + "\n" + &requests::render(&asked, &known, context.style, true)
    };
    let text = pages.into_iter().map(of).collect::<Vec<String>>().join("\n");
    context.print_paged(&text)
}

pub(crate) fn show(context: &mut CommandContext, report: &Petition) -> Result<()> {
    if context.json {
        return output::print_json(&PetitionJson::from(report));
    }
    let known = KeyNames::load(context);
    output::print_wrapped(&requests::render(
        std::slice::from_ref(report),
        &known,
        context.style,
        true,
    ))
}
