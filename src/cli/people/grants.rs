//! `djdns people show`, `remove` and `end`: what a person holds, and how it ends.

use serde::Serialize;

use crate::{
    api::grants::{Grant, Holder, Holdings},
    cli::{context::Context, members, output, propose, seats},
    client::{
        ClientError, ProposeOptions, Question, Result, grants::EndedGrant, seats::Leaver,
        signing::Acquaintances,
    },
    text::{
        bare,
        grants::{describe, held, kind},
        plain_text::list_item,
        shell_word::{typed, typed_page},
    },
};

/// The JSON output of `show`.
#[derive(Serialize)]
struct Report {
    page: String,
    key: String,
    is_member: bool,
    grants: Vec<Row>,
    /// The number of further grants.
    unlisted: usize,
}

#[derive(Serialize)]
struct Row {
    kind: &'static str,
    name: String,
    page: Option<String>,
    /// The key or node that can use it.
    holder: Option<String>,
    is_sure: bool,
}

/// A row of the JSON output of `end`.
#[derive(Serialize)]
struct EndedRow {
    #[serde(flatten)]
    grant: Row,
    proposal: Option<String>,
    error: Option<String>,
}

impl Row {
    fn new(grant: &Grant) -> Row {
        let holder = match grant.holder {
            Holder::Key(key) | Holder::Node(key) => Some(key.to_string()),
            Holder::Anyone | Holder::Unknown => None,
        };

        Row {
            kind: kind(&grant.right),
            name: grant.subject(),
            page: grant.page.as_ref().map(|page| page.name.to_string()),
            holder,
            is_sure: grant.is_sure,
        }
    }
}

pub(super) fn show(context: &mut Context, club: &str, name: &str) -> Result<()> {
    let Holdings { page, member, takes_part, grants } = context.holdings(club, name)?;
    if context.json {
        return output::print_json(&Report {
            page: page.name.to_string(),
            key: member.to_string(),
            is_member: takes_part,
            grants: grants.listed.iter().map(Row::new).collect(),
            unlisted: grants.unlisted,
        });
    }

    let known = context.people();
    let person = known.people().brief(&member);
    let club = typed_page(&page.name);
    let mut out = match (grants.listed.is_empty(), takes_part) {
        (true, _) => format!("{person} holds nothing in {club}\n"),
        (false, true) => format!("{person} holds:\n"),
        (false, false) => format!("{person} is not a member of {club}, and holds:\n"),
    };
    for grant in &grants.listed {
        out += &list_item(&held(grant, &member.to_string()).line(known.reader()));
    }
    if grants.unlisted > 0 {
        out += &list_item(&format!("{} more", grants.unlisted));
    }

    context.print_paged(&out)
}

pub(super) fn remove_many(
    context: &mut Context,
    club: &str,
    names: &[String],
    ends_grants: bool,
    options: &ProposeOptions,
) -> Result<()> {
    let keys = context.members_called(club, names)?;
    if !seats::before_removal(context, club, Leaver::Several(&keys), options.key.as_deref())? {
        return Ok(());
    }

    let proposed = context.remove_members(club, &keys, options)?;
    members::show(context, club, &proposed)?;

    if ends_grants {
        context.end_grants_of_all(club, &keys, &proposed.proposals, options)?;
        context.note(
            "once a removal is final, your next djdns command proposes to end what that member holds",
        );
    }
    Ok(())
}

pub(super) fn remove(
    context: &mut Context,
    club: &str,
    name: &str,
    mut ends_grants: bool,
    options: &ProposeOptions,
) -> Result<()> {
    if !seats::before_removal(context, club, Leaver::Member(name), options.key.as_deref())? {
        return Ok(());
    }

    let proposal = context.remove_member(club, name, options)?;
    propose::show(context, club, &proposal)?;

    let holdings = context.holdings(club, name)?;
    let grants = holdings.endable();
    if grants.is_empty() && !ends_grants {
        return Ok(());
    }

    let known = context.people();
    let certain = grants.iter().filter(|grant| grant.is_sure);
    let certain: Vec<String> = certain.map(|grant| describe(grant, known.people())).collect();
    if !ends_grants && !certain.is_empty() && context.may_ask(Question::Dialogue) {
        let list: String = certain.iter().map(|line| list_item(line)).collect();
        ends_grants = context.confirm(&format!("{list}End these once the removal is final?"))?;
    }

    let person = known.people().brief(&holdings.member);
    if ends_grants {
        context.end_grants_after(&holdings, proposal.id, options)?;
        context.note(format!(
            "once the removal is final, your next djdns command proposes to end what {person} holds\n\
             `djdns status` names what is left then"
        ));
    } else {
        context.note(format!(
            "to end what {person} holds, run this once the removal is final: `djdns people {} end {}`",
            typed_page(&holdings.page.name),
            typed(name)
        ));
    }
    Ok(())
}

pub(super) fn end(
    context: &mut Context,
    club: &str,
    name: &str,
    only: &[String],
    options: &ProposeOptions,
) -> Result<()> {
    let holdings = context.holdings(club, name)?;
    let known = context.people();
    let person = known.people().brief(&holdings.member);
    let command = format!("djdns people {}", typed_page(&holdings.page.name));
    if holdings.takes_part {
        return Err(ClientError::refused(format!(
            "{person} is still a member, so nothing was ended\n\
             To propose the removal first: `{command} remove {} --end-grants`",
            typed(name)
        )));
    }

    let grants = holdings.endable();
    let is_meant = |grant: &Grant, word: &String| {
        let word = word.trim_end_matches('.');
        word.eq_ignore_ascii_case(&grant.subject()) || word.to_lowercase() == bare(grant.subject())
    };
    if let Some(word) = only.iter().find(|word| !grants.iter().any(|grant| is_meant(grant, word))) {
        return Err(ClientError::not_found(format!(
            "{person} holds nothing called {word}\nTo see the list: `{command} show {}`",
            typed(name)
        )));
    }
    if grants.is_empty() {
        context.note(format!("{person} holds nothing that this machine knows of"));
    }

    let mut chosen = Vec::new();
    for grant in grants {
        let what = describe(&grant, known.people());
        let is_chosen = if !only.is_empty() {
            only.iter().any(|word| is_meant(&grant, word))
        } else if grant.is_sure {
            true
        } else if context.may_ask(Question::Dialogue) {
            context.confirm(&format!("It is unsure whether {what} is {person}'s. End it?"))?
        } else {
            context.note(format!(
                "it is unsure whether {what} is {person}'s, so it stays\n\
                 To end it: `{command} end {} {}`",
                typed(name),
                typed(grant.subject())
            ));
            false
        };

        if is_chosen {
            chosen.push(grant);
        }
    }

    let ended = context.end_grants(&chosen, options);
    print_ended(context, &ended, &known)?;
    if ended.iter().any(|ended| ended.outcome.is_err()) {
        return Err(ClientError::refused(format!("not all that {person} holds could be ended")));
    }
    Ok(())
}

/// Ends what the user wanted to end after a removal that has become final. After a failure, the next command tries again.
pub(in crate::cli) fn finish_removals(context: &mut Context) {
    let ended = context.finish_removals().unwrap_or_default();
    if !ended.is_empty() {
        let known = context.people();
        let lines: String = ended.iter().map(|ended| list_item(&line(ended, &known))).collect();
        context.note(format!("a removal that you proposed is final:\n{}", lines.trim_end()));
    }
}

fn print_ended(context: &Context, ended: &[EndedGrant], known: &Acquaintances) -> Result<()> {
    if !context.json {
        let lines: String = ended.iter().map(|ended| list_item(&line(ended, known))).collect();
        return output::print(&lines);
    }

    let row = |ended: &EndedGrant| EndedRow {
        grant: Row::new(&ended.grant),
        proposal: ended.outcome.as_ref().ok().and_then(|id| id.map(|id| id.to_string())),
        error: ended.outcome.as_ref().err().map(ToString::to_string),
    };
    output::print_json(&ended.iter().map(row).collect::<Vec<_>>())
}

fn line(ended: &EndedGrant, known: &Acquaintances) -> String {
    let what = describe(&ended.grant, known.people());

    match &ended.outcome {
        Ok(None) => format!("ended {what}"),
        Ok(Some(proposal)) => format!("proposed to end {what}: {}", proposal.short()),
        Err(error) => format!("could not end {what}: {error}"),
    }
}
