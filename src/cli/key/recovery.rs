//! `djdns key code` and `djdns key replace`: the remedies for a lost or stolen key.

use std::io::{self, IsTerminal};

use djdns_api::{
    grants::GrantedRight,
    old_key::OldKeyProblem,
    text::{old_key::warn_of_other_pages, shell_word::quote_page_name, steps},
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, KeyProposal, QuestionKind, ReplacedKey, Result,
    keys::{copies, retired::review::TheftAnswers},
    secrets::SecretKind,
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, output, secret_output::SecretOutput};

#[derive(Serialize, JsonSchema)]
pub(crate) struct RecoveryCodeJson<'a> {
    name: &'a str,
    key: String,
    code: &'a str,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct KeyReplacementJson {
    name: String,
    /// The new key.
    key: String,
    proposals: Vec<KeyProposalJson>,
    /// What the old key can still do, as sentences.
    remaining: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ResumedReplacementJson {
    proposals: Vec<KeyProposalJson>,
    /// What the old key can still do, as sentences.
    remaining: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct KeyProposalJson {
    page: String,
    id: String,
}

/// Prints the recovery code of a key.
pub(crate) fn print_recovery_code(context: &mut CommandContext, name: Option<&str>) -> Result<()> {
    let code = context.recovery_code(name)?;
    let out = SecretOutput::open(SecretKind::RecoveryCode);
    if context.json {
        let key = code.key.to_string();
        let text = code.code.as_str();
        return out.print_json(&RecoveryCodeJson { name: &code.name, key, code: text });
    }
    context.show_note("write this recovery code on paper, and keep it away from this machine:");
    out.print(&code.code)?;
    out.print("\n")?;
    context.show_note(
        message!("anyone who has the code can vote as you, so show it to no one").step(
            steps::recover_key("On a new machine, run ").and(" with any invitation to your club"),
        ),
    );
    Ok(())
}

/// Proposes a new key in each of the user's clubs. With `confirms`, a user at a terminal confirms that first.
pub(crate) fn replace_key(
    context: &mut CommandContext,
    name: Option<&str>,
    confirms: bool,
    answers: &TheftAnswers,
) -> Result<()> {
    let preview = context.preview_new_key(name);
    let is_reviewed = preview.is_some() || !confirms;
    context.confirm_departure(preview, !confirms)?;

    let question = "Replace your key? The other members have to vote for that";
    if !is_reviewed && context.may_ask(QuestionKind::Dialogue) && !context.confirm(question)? {
        return Err(ClientError::refused("nothing was changed"));
    }

    let ReplacedKey { new, proposals } = context.replace_key_with_answers(name, answers)?;
    if context.json {
        return output::print_json(&KeyReplacementJson {
            name: new.name,
            key: new.key.to_string(),
            proposals: proposals_to_json(&proposals),
            remaining: remaining_problems_json(context),
        });
    }

    print_replacement_report(context, &proposals)?;
    context.show_note(warn_of_other_pages());
    let next = if is_only_member(context, &proposals) {
        message!("the old key can vote until the change is final")
    } else {
        message!(
            "tell the other members in person or by phone that your new key begins with {}",
            new.key.stub()
        )
        .step(step!("They vote in "["djdns inbox"]))
        .cause("The old key can vote until the change is final")
        .joined(". ")
    };
    context.show_note(
        next.cause("The new key has a new recovery code")
            .step(step!("Write it down: "["djdns key code"]))
            .joined(". "),
    );
    Ok(())
}

/// Whether there are proposals, and the user is the only member of all their pages.
fn is_only_member(context: &mut CommandContext, proposals: &[KeyProposal]) -> bool {
    let has_one_member = |proposal: &KeyProposal| {
        context.page_summary(&proposal.page.to_string()).is_ok_and(|page| page.participants == 1)
    };

    !proposals.is_empty() && proposals.iter().all(has_one_member)
}

/// Repeats what is left of earlier replacements.
pub(crate) fn resume_replacement(
    context: &mut CommandContext,
    answers: &TheftAnswers,
) -> Result<()> {
    let proposals = context.resume_key_replacement(answers)?;
    if context.json {
        let remaining = remaining_problems_json(context);
        return output::print_json(&ResumedReplacementJson {
            proposals: proposals_to_json(&proposals),
            remaining,
        });
    }

    print_replacement_report(context, &proposals)
}

fn proposals_to_json(proposals: &[KeyProposal]) -> Vec<KeyProposalJson> {
    let row = |proposal: &KeyProposal| KeyProposalJson {
        page: proposal.page.to_string(),
        id: proposal.id.to_string(),
    };
    proposals.iter().map(row).collect()
}

fn remaining_problems_json(context: &mut CommandContext) -> Vec<String> {
    context.old_key_problems().iter().map(|problem| problem.message().fact).collect()
}

/// Prints the proposals of the new key, the machines that it keeps, and what else is left.
pub(crate) fn print_replacement_report(
    context: &mut CommandContext,
    proposals: &[KeyProposal],
) -> Result<()> {
    for proposal in proposals {
        let club = quote_page_name(&proposal.page);
        output::print(&format!("you proposed to replace your key in {club}\n"))?;
        if proposal.needs_other_machine {
            context.show_note(
                message!("warning: {club} cannot make this final without your other machine")
                    .step(step!("If that machine is gone for good, run " ["djdns host {club} --old-node-lost"])),
            );
        }
    }

    let kept = context.retained_machine_names();
    if !kept.is_empty() {
        context.show_note(
            message!(
                "your new key keeps your other machines: {}",
                output::sanitize(&kept.join(", "))
            )
            .step(steps::recover_key("To vote there, run ").and(" with the new recovery code")),
        );
    }

    let problems = context.old_key_problems();
    for problem in &problems {
        let is_reported = matches!(problem, OldKeyProblem::Remains { grant, is_begun: true }
            if matches!(grant.right, GrantedRight::Vote { .. }));
        if !is_reported {
            context.show_note(problem.message());
        }
    }
    if problems.is_empty() {
        context.show_note("your old key and your stolen machines can do nothing on the pages here");
    }
    Ok(())
}

/// Switches this machine to a new key whose proposal has become final. After a failure, the next command tries again.
pub(crate) fn finish_replacements(context: &mut CommandContext) {
    for club in context.finish_key_replacements().unwrap_or_default() {
        context.show_note(format!(
            "your new key has replaced your old key in {}",
            quote_page_name(&club)
        ));
    }
    context.disconnect();
}

/// Reports requests to join that were not sent, and reminds a user at a terminal once to write down the recovery code.
pub(crate) fn print_reminders(context: &mut CommandContext) {
    let early = copies::read_recovery_state(context).early_requests;
    let is_read = io::stderr().is_terminal() && !context.json;
    if (early.is_empty() && !is_read) || !context.daemon_runs().unwrap_or(false) {
        return;
    }
    for (page, ..) in early {
        if let Some((_, name)) = context.find_unsent_join_request(page) {
            context.show_note(
                message!(
                    "note: your request to join was not sent, because a member is called {name} too"
                )
                .step(step!(
                    "Run "
                    ["djdns join"]
                    " with the invitation again, which asks whether that member is you"
                )),
            );
        }
    }
    if is_read && let Some(key) = context.find_key_without_backup() {
        context.show_note(
            message!(
                "note: your key has no copy yet, so you would lose your vote with this machine"
            )
            .step(step!("Run " ["djdns key code"] ", and write the recovery code on paper"))
            .cause("This is the only reminder")
            .joined(". "),
        );
        copies::stop_reminding(context, key);
    }
}
