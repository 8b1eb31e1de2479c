//! `djdns people show`, `remove` and `end`: what a person holds, and how it ends.

use djdns_api::{
    grants::{AccessGrant, GrantHolder, MemberGrants},
    text::{
        display_domain,
        grants::{describe, describe_member_grant, right_label},
        plain_text::format_list_item,
        shell_word::{quote_page_name, shell_quote},
    },
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, ProposeOptions, QuestionKind, Result, grants::RevocationResult,
    seats::LeavingMember, signing::KeyNames,
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, members, output, propose, seats};

/// The JSON output of `show`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MemberGrantsJson {
    page: String,
    key: String,
    is_member: bool,
    grants: Vec<MemberGrantJson>,
    /// The number of further grants.
    unlisted: usize,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct MemberGrantJson {
    kind: &'static str,
    name: String,
    page: Option<String>,
    /// The key or node that can use it.
    holder: Option<String>,
    is_sure: bool,
}

/// A row of the JSON output of `end`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RevokedGrantJson {
    #[serde(flatten)]
    grant: MemberGrantJson,
    proposal: Option<String>,
    error: Option<String>,
}

impl MemberGrantJson {
    fn new(grant: &AccessGrant) -> MemberGrantJson {
        let holder = match grant.holder {
            GrantHolder::Key(key) | GrantHolder::Node(key) => Some(key.to_string()),
            GrantHolder::Anyone | GrantHolder::Unknown => None,
        };

        MemberGrantJson {
            kind: right_label(&grant.right),
            name: grant.selector(),
            page: grant.page.as_ref().map(|page| page.name.to_string()),
            holder,
            is_sure: grant.is_sure,
        }
    }
}

pub(super) fn show(context: &mut CommandContext, club: &str, name: &str) -> Result<()> {
    let MemberGrants { page, member, takes_part, grants } =
        context.list_member_grants(club, name)?;
    if context.json {
        return output::print_json(&MemberGrantsJson {
            page: page.name.to_string(),
            key: member.to_string(),
            is_member: takes_part,
            grants: grants.listed.iter().map(MemberGrantJson::new).collect(),
            unlisted: grants.unlisted,
        });
    }

    let known = context.load_key_names();
    let person = known.people().brief_name(&member);
    let club = quote_page_name(&page.name);
    let mut out = match (grants.listed.is_empty(), takes_part) {
        (true, _) => format!("{person} holds nothing in {club}\n"),
        (false, true) => format!("{person} holds:\n"),
        (false, false) => format!("{person} is not a member of {club}, and holds:\n"),
    };
    for grant in &grants.listed {
        out += &format_list_item(&describe_member_grant(grant, member).line(known.reader()));
    }
    if grants.unlisted > 0 {
        out += &format_list_item(&format!("{} more", grants.unlisted));
    }

    context.print_paged(&out)
}

pub(super) fn remove_members(
    context: &mut CommandContext,
    club: &str,
    names: &[String],
    yes: bool,
    options: &ProposeOptions,
) -> Result<()> {
    let keys = context.find_members_by_name(club, names)?;
    if !seats::confirm_removal(
        context,
        club,
        LeavingMember::Several(&keys),
        options.key.as_deref(),
        yes,
    )? {
        return Ok(());
    }

    let proposed = context.remove_members(club, &keys, options)?;
    members::print_proposed_members(context, club, &proposed)?;

    finish_removals(context);
    Ok(())
}

pub(super) fn remove_member(
    context: &mut CommandContext,
    club: &str,
    name: &str,
    yes: bool,
    options: &ProposeOptions,
) -> Result<()> {
    if !seats::confirm_removal(
        context,
        club,
        LeavingMember::Member(name),
        options.key.as_deref(),
        yes,
    )? {
        return Ok(());
    }

    let proposal = context.remove_member(club, name, options)?;
    propose::print_proposal(context, club, &proposal)?;

    finish_removals(context);
    Ok(())
}

pub(super) fn revoke_grants(
    context: &mut CommandContext,
    club: &str,
    name: &str,
    only: &[String],
    options: &ProposeOptions,
) -> Result<()> {
    let holdings = context.list_member_grants(club, name)?;
    let known = context.load_key_names();
    let person = known.people().brief_name(&holdings.member);
    let command = format!("djdns people {}", quote_page_name(&holdings.page.name));
    if holdings.takes_part {
        return Err(ClientError::refused(
            message!("{person} is still a member, so nothing was ended").step(
                step!("To propose the removal first: " ["{command} remove {}", shell_quote(name)]),
            ),
        ));
    }

    let grants = holdings.revocable_grants();
    let is_meant = |grant: &AccessGrant, word: &String| {
        let word = word.trim_end_matches('.');
        word.eq_ignore_ascii_case(&grant.selector())
            || word.to_lowercase() == display_domain(grant.selector())
    };
    if let Some(word) = only.iter().find(|word| !grants.iter().any(|grant| is_meant(grant, word))) {
        return Err(ClientError::not_found(
            message!("{person} holds nothing called {word}")
                .step(step!("To see the list: " ["{command} show {}", shell_quote(name)])),
        ));
    }
    if grants.is_empty() {
        context.show_note(format!("{person} holds nothing that this machine knows of"));
    }

    let mut chosen = Vec::new();
    for grant in grants {
        let what = describe(&grant, known.people());
        let is_chosen = if !only.is_empty() {
            only.iter().any(|word| is_meant(&grant, word))
        } else if grant.is_sure {
            true
        } else if context.may_ask(QuestionKind::Dialogue) {
            context.confirm(&format!("It is unsure whether {what} is {person}'s. End it?"))?
        } else {
            context.show_note(
                message!("it is unsure whether {what} is {person}'s, so it stays").step(step!(
                    "To end it: "
                    ["{command} end {} {}", shell_quote(name), shell_quote(grant.selector())]
                )),
            );
            false
        };

        if is_chosen {
            chosen.push(grant);
        }
    }

    let ended = context.revoke_grants(&chosen, options);
    print_revoked_grants(context, &ended, &known)?;
    if ended.iter().any(|ended| ended.outcome.is_err()) {
        return Err(ClientError::refused(format!("not all that {person} holds could be ended")));
    }
    Ok(())
}

/// Ends the grants that final removals have left. After a failure, the next command tries again.
pub(crate) fn finish_removals(context: &mut CommandContext) {
    let ended = context.run_due_revocations().unwrap_or_default();
    if !ended.is_empty() {
        let known = context.load_key_names();
        let lines: String = ended
            .iter()
            .map(|ended| format_list_item(&describe_revoked_grant(ended, &known)))
            .collect();
        context.show_note(format!("a removal that you proposed is final:\n{}", lines.trim_end()));
    }
}

fn print_revoked_grants(
    context: &CommandContext,
    ended: &[RevocationResult],
    known: &KeyNames,
) -> Result<()> {
    if !context.json {
        let lines: String = ended
            .iter()
            .map(|ended| format_list_item(&describe_revoked_grant(ended, known)))
            .collect();
        return output::print(&lines);
    }

    let row = |ended: &RevocationResult| RevokedGrantJson {
        grant: MemberGrantJson::new(&ended.grant),
        proposal: ended.outcome.as_ref().ok().and_then(|id| id.map(|id| id.to_string())),
        error: ended.outcome.as_ref().err().map(ToString::to_string),
    };
    output::print_json(&ended.iter().map(row).collect::<Vec<_>>())
}

fn describe_revoked_grant(ended: &RevocationResult, known: &KeyNames) -> String {
    let what = describe(&ended.grant, known.people());

    match &ended.outcome {
        Ok(None) => format!("ended {what}"),
        Ok(Some(proposal)) => format!("proposed to end {what}: {}", proposal.short()),
        Err(error) => format!("could not end {what}: {error}"),
    }
}
