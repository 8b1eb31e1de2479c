//! `djdns admit`: confirms people who requested to join a page.

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    text::{change::warn_of_duplicate_name, shell_word::quote_page_name},
};
use djdns_base::util::{
    message::{message, step},
    plural::format_count,
};
use djdns_client::{
    AdmitOptions, Applicant, ClientError, ErrorKind, FoundingState, Id, ProposalState, PublicKey,
    QuestionKind, Result, Risk, key_prefix,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    members,
    output::{self, sanitize},
};

/// Confirm people who requested to join a page.
///
/// Without a name, the command lists the requests, and on a terminal it asks about each request. Anyone who has the
/// invitation can send a request under any name, so compare the key with the key that `djdns join` showed your friend.
///
/// While you found a page, your confirmation is enough. Later, this command proposes the person and casts your vote, and the
/// person joins when members with 70 % of the vote power have approved. Several people become one batch, which
/// takes one vote of each member. Each person takes one of your slots.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns admit ourclub\n  djdns admit ourclub ben cleo\n  djdns admit ourclub --done"
)]
#[command(add = prints::<AdmitJson>())]
pub(crate) struct AdmitCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The people to admit: their names, or the first letters of their keys
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// A file with a name or key on each line; `-` is standard input
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Admit everyone who requested to join, and fail if your free slots leave people waiting. This replaces no lost key
    #[arg(long, conflicts_with_all = ["names", "file"])]
    all: bool,
    /// Approve a request to replace a member's lost key without a question. Check the new key in person first
    #[arg(long, requires = "names", conflicts_with = "all")]
    lost_key: bool,
    /// End the founding with the friends who are admitted so far
    #[arg(long)]
    done: bool,
    /// End the founding even if people are waiting
    #[arg(long, requires = "done")]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct AdmitJson {
    admitted: Vec<ApplicantJson>,
    /// The batch of the new proposals, if there are several.
    #[serde(skip_serializing_if = "Option::is_none")]
    batch: Option<String>,
    waiting: Vec<ApplicantJson>,
    /// `open`, `closing` or `ended`.
    founding: &'static str,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ApplicantJson {
    name: String,
    key: String,
    operation: Option<String>,
}

impl AdmitCommand {
    /// In `admit ben`, the first word is a person who waits for the user's only club.
    fn default_to_club(&mut self, context: &mut CommandContext) {
        if context.page_name(&self.page).is_err()
            && let Ok(club) = context.resolve_club(None)
            && let Ok(applicants) = context.applicants_and_returning(&club)
            && select_applicants(&applicants, std::slice::from_ref(&self.page)).is_ok()
            && !self.all
        {
            self.names.insert(0, std::mem::replace(&mut self.page, club));
        }
    }

    pub(crate) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        self.default_to_club(context);
        let names = members::append_names_from_file(self.names, self.file.as_deref())?;
        let options = AdmitOptions { key: self.author.key, done: self.done };
        let applicants = context.applicants_and_returning(&self.page);
        if applicants.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            context.show_hint(step!(
                ["djdns admit PAGE"]
                " lists who waits, and "
                ["djdns admit PAGE NAME"]
                " admits a person"
            ));
        }
        let applicants = applicants?;
        let asks =
            !self.all && !self.done && names.is_empty() && context.may_ask(QuestionKind::Dialogue);
        let mut chosen =
            if self.all { applicants.clone() } else { select_applicants(&applicants, &names)? };
        for applicant in chosen.clone() {
            let Some(warning) = describe_name_clash(&applicant) else { continue };
            let is_wanted = match applicant.lost_key() {
                Some(_) if self.all => {
                    context.show_note(format!(
                        "--all leaves out the request of {} to replace a lost key",
                        describe_applicant(&applicant)
                    ));
                    false
                }
                Some(lost) if !self.lost_key => {
                    let member = describe_replaced_member(&applicant, lost);
                    let facts =
                        message!("{} asks to replace a lost key", describe_applicant(&applicant))
                            .cause(warning);
                    let risk = Risk::new(facts, format!("Replace the key of {member}?"));
                    context.require_consent(&risk.with_option("--lost-key"), false)?;
                    true
                }
                _ => {
                    context.warn(warning);
                    true
                }
            };
            chosen.retain(|other| is_wanted || *other != applicant);
        }
        for applicant in applicants.iter().filter(|_| asks) {
            if confirm_applicant(context, applicant)? {
                chosen.push(applicant.clone());
            }
        }
        let left_out =
            applicants.iter().filter(|applicant| self.done && !chosen.contains(applicant));
        let left_out = left_out.map(describe_applicant).collect::<Vec<_>>().join(", ");
        if !left_out.is_empty() {
            let facts = format!("--done does not admit these waiting people: {left_out}");
            context
                .require_consent(&Risk::new(facts, "End the founding without them?"), self.yes)?;
        }
        if self.all
            && let Some(waiting) = context.fit_applicants(&self.page, &mut chosen, &options)?
        {
            context.report_omission(waiting);
        }
        if !chosen.is_empty() || self.done {
            return admit_applicants(context, &self.page, &chosen, &options);
        }
        if context.json {
            let founding = context.founding_state(&self.page)?;
            return print_json(context, &self.page, Vec::new(), None, founding);
        }
        let page = quote_page_name(&self.page);
        if applicants.is_empty() {
            return output::print(&format!(
                "no request to join {page} is waiting\n\
                 A request arrives once your friend's machine and this machine are online at the same time\n"
            ));
        }
        if !asks {
            let lines = applicants.iter().map(|applicant| {
                let aim =
                    if applicant.lost_key().is_some() { "replace a lost key" } else { "join" };
                let warning =
                    describe_name_clash(applicant).map(|warning| format!("  {warning}\n"));
                format!(
                    "{} requested to {aim}\n{}",
                    describe_applicant(applicant),
                    warning.unwrap_or_default()
                )
            });
            output::print(&lines.collect::<String>())?;
            context.show_note(step!(
                "to admit them: " ["djdns admit {page} NAME…"] " or " ["djdns admit {page} --all"]
            ));
        }
        Ok(())
    }
}

/// Asks whether to admit a person.
///
/// # Errors
/// If the reply cannot be read.
pub(crate) fn confirm_applicant(
    context: &mut CommandContext,
    applicant: &Applicant,
) -> Result<bool> {
    let warning =
        describe_name_clash(applicant).map_or_default(|warning| format!("warning: {warning}\n"));
    let question = match applicant.lost_key() {
        Some(lost) => format!("Replace the key of {}?", describe_replaced_member(applicant, lost)),
        None => format!("Admit {}?", describe_applicant(applicant)),
    };
    context.confirm(&(warning + &question))
}

/// The member whose key an applicant asks to replace.
fn describe_replaced_member(applicant: &Applicant, lost: PublicKey) -> String {
    if applicant.name.is_empty() { lost.stub() } else { sanitize(&applicant.name) }
}

/// The warning for voters about an applicant who has the name of a member.
fn describe_name_clash(applicant: &Applicant) -> Option<String> {
    let Some(lost) = applicant.lost_key() else {
        return applicant
            .has_taken_name
            .then(|| warn_of_duplicate_name(&sanitize(&applicant.name)));
    };
    Some(format!(
        "The sender takes over the vote of {}, and anyone can send this request. \
         Check in person or by phone that the new key begins with {}",
        describe_replaced_member(applicant, lost),
        applicant.key.stub()
    ))
}

/// Admits people, and prints what happens next.
///
/// # Errors
/// As `Client::admit`.
pub(crate) fn admit_applicants(
    context: &mut CommandContext,
    page: &str,
    chosen: &[Applicant],
    options: &AdmitOptions,
) -> Result<()> {
    let admitted = context.admit(page, chosen, options)?;
    let name = quote_page_name(&admitted.page);
    let people = chosen.iter().zip(&admitted.proposals);
    if context.json {
        let people = people
            .map(|(applicant, id)| applicant_to_json(applicant, Some(id.to_string())))
            .collect();
        return print_json(context, page, people, admitted.batch, admitted.founding);
    }
    for (applicant, proposal) in people {
        let who = if context.details || applicant.name.is_empty() {
            describe_applicant(applicant)
        } else {
            sanitize(&applicant.name)
        };
        output::print(&match admitted.founding {
            _ if applicant.lost_key().is_some() => {
                format!("you approved a new key for {who} in proposal {}\n", proposal.short())
            }
            FoundingState::Ended => {
                format!("you approved {who} in proposal {}\n", proposal.short())
            }
            _ => format!("{who} is admitted\n"),
        })?;
    }
    if let Some(batch) = admitted.batch {
        return members::print_proposal_details(context, page, &[batch]);
    }

    let is_accepted = |id: &Id| {
        let state = context.fetch_proposal(page, *id).map(|proposal| proposal.state);
        matches!(state, Ok(ProposalState::Passed | ProposalState::Sealed))
    };
    if admitted.founding == FoundingState::Ended && admitted.proposals.iter().all(is_accepted) {
        context.show_note("this has enough votes, and takes effect when it is final");
        return Ok(());
    }

    let subject = if chosen.iter().all(|applicant| applicant.lost_key().is_some()) {
        "key"
    } else {
        "member"
    };
    context.show_note(match admitted.founding {
        FoundingState::Open { places } => {
            message!("{name} expects {}", format_count(places, "more friend"))
                .step(step!("To end the founding sooner: " ["djdns admit {name} --done"]))
                .joined(". ")
        }
        FoundingState::Closing => message!(
            "all votes become equal once every friend has finished joining {name} and a friend has approved this"
        )
        .cause("djdns does both when the friends next use it")
        .step(step!("If all have finished, one friend approves in " ["djdns inbox"]))
        .joined(". ")
        .cause("This machine makes that change final, so it has to be online afterwards"),
        FoundingState::Ended => message!("a new {subject} needs 70 % of the votes")
            .step(step!("The other members vote in " ["djdns inbox"]))
            .joined(". ")
            .step(step!(["djdns proposals {name}"] " shows the votes")),
    });
    Ok(())
}

fn print_json(
    context: &mut CommandContext,
    page: &str,
    admitted: Vec<ApplicantJson>,
    batch: Option<Id>,
    founding: FoundingState,
) -> Result<()> {
    let waiting = context
        .applicants(page)?
        .iter()
        .map(|applicant| applicant_to_json(applicant, None))
        .collect();
    let founding = match founding {
        FoundingState::Open { .. } => "open",
        FoundingState::Closing => "closing",
        FoundingState::Ended => "ended",
    };
    let batch = batch.map(|batch| batch.to_string());
    output::print_json(&AdmitJson { admitted, batch, waiting, founding })
}

fn applicant_to_json(applicant: &Applicant, operation: Option<String>) -> ApplicantJson {
    ApplicantJson { name: applicant.name.clone(), key: applicant.key.to_string(), operation }
}

fn describe_applicant(applicant: &Applicant) -> String {
    match applicant.name.is_empty() {
        true => applicant.key.stub(),
        false => format!("{} ({})", sanitize(&applicant.name), applicant.key.stub()),
    }
}

/// The applicants with these names or keys. Each name must match exactly one applicant.
fn select_applicants(applicants: &[Applicant], names: &[String]) -> Result<Vec<Applicant>> {
    let mut chosen = Vec::new();
    for name in names {
        // A name that looks like a key must not match: an applicant could choose another applicant's key as a name.
        let matches = |applicant: &&Applicant| match key_prefix::parse_key_prefix(name) {
            Some(prefix) => applicant.key.short_form().starts_with(prefix),
            None => applicant.name.to_lowercase() == name.to_lowercase(),
        };
        let list = |people: Vec<&Applicant>| {
            people.into_iter().map(describe_applicant).collect::<Vec<_>>().join(", ")
        };
        match applicants.iter().filter(matches).collect::<Vec<_>>() {
            found if found.len() > 1 => {
                return Err(ClientError::refused(
                    message!("several people call themselves `{name}`: {}", list(found))
                        .step("Ask your friend for the key, and give it instead of the name"),
                ));
            }
            found if found.is_empty() => {
                let waiting = if applicants.is_empty() {
                    "none".to_owned()
                } else {
                    list(applicants.iter().collect())
                };
                return Err(ClientError::not_found(
                    message!("no request from `{name}` has arrived"; "Waiting requests: {waiting}"),
                ));
            }
            found if chosen.contains(found[0]) => {}
            found => chosen.push(found[0].clone()),
        }
    }
    Ok(chosen)
}
