//! `djdns join`: accepts an invitation to a page.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::text::{display_domain, shell_word::quote_page_name, steps};
use djdns_base::util::{
    message::{message, step},
    plural::to_strings,
};
use djdns_beacon::{Invitation, InvitationRefusal};
use djdns_client::{
    ClientError, JoinOptions, JoinRequest, JoinedPage, QuestionKind, Result, TrustedPage,
    pages::join, presence::parse_person_name, seats::planned::LoanChoice,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    anchor,
    beginning::{self, OnboardingArgs},
};
use crate::{args::SignerArgs, context::CommandContext, output, terminal};

mod returning;

/// Join a page with the line that a friend sent you.
///
/// LINE is the invitation from `djdns found` or `djdns invite`. This machine then trusts that page for its name, fetches
/// it, and sends your request to become a member. If you have no key yet, the command creates one.
///
/// Once you are admitted, this machine seals changes for you. On a terminal the command waits for that during a founding.
/// Otherwise your daemon finishes it, unless you join with --json or --quiet. With the system service, `djdns watch`, the console or
/// your next command does. A key with a passphrase gets a notice instead.
/// `djdns request status` shows the state of your request.
///
/// A member on a new or second machine adds --recover, and enters the code from `djdns key code`. That needs no vote. The command then
/// asks whether the old machine is gone for good. Without the code, join under your old name, and answer yes to "Is this you?".
/// The other members then vote on a new key for you.
///
/// If the name already comes from another page, the command first shows which members of that page have signed anything
/// on the new page. It replaces the page only after a yes on a terminal, or with --replace.
///
/// The same consent is needed if the page would replace names of the public DNS, such as example.org, or special names, such
/// as lan, home.arpa and reverse zones.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns join DJDNS:OURCLUB/AAAA… --name ben\n  djdns join DJDNS:OURCLUB/AAAA… --recover\n  djdns join DJDNS:OURCLUB/AAAA… --only-follow"
)]
#[command(add = prints::<JoinJson>().or::<FinishedJson>("without an invitation"))]
pub(crate) struct JoinCommand {
    /// The invitation. Without it, the command asks for it, and takes a line that a mail program has wrapped
    #[arg(value_name = "LINE")]
    line: Vec<String>,
    /// Your name, as the members see it [default: the name of your key]
    #[arg(long, value_name = "NAME", value_parser = parse_person_name)]
    name: Option<String>,
    /// Only trust and fetch the page, without becoming a member
    #[arg(long, conflicts_with_all = ["name", "wait"])]
    only_follow: bool,
    /// Lend your vote and your seat to this member once you are admitted, so that this machine may go off. See `djdns delegate --help`
    #[arg(long, value_name = "NAME", conflicts_with_all = ["only_follow", "recover"])]
    lend_to: Option<String>,
    /// Lend the seat even if one machine then signs for over 30 % of the power
    #[arg(long, requires = "lend_to")]
    allow_concentration: bool,
    /// Replace the page that the name comes from now, or public names, without asking
    #[arg(long)]
    replace: bool,
    /// Only finish the admissions that wait for this machine, as the daemon does
    #[arg(long, conflicts_with_all = ["line", "name", "only_follow", "lend_to", "replace", "recover", "lost_key", "wait"])]
    finish: bool,
    #[command(flatten)]
    returning: returning::RejoinArgs,
    #[command(flatten)]
    beginning: OnboardingArgs,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct JoinJson {
    page: String,
    page_id: String,
    /// `held`, or as `page join` reports it.
    state: &'static str,
    /// The key that requested to join, and the petition.
    key: Option<String>,
    petition: Option<String>,
    /// The page that the name came from before.
    replaced: Option<String>,
}

impl JoinCommand {
    pub(crate) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        if self.finish {
            return finish_admissions(context);
        }

        returning::reject_code_in_arguments(&self.line)?;
        prompt_for_invitation(context, &mut self.line, self.returning.recover)?;
        join::parse_invitation(&self.line)?;
        let loan = self.lend_to.as_deref().map(|to| LoanChoice::new(to, self.allow_concentration));
        let loan = loan.transpose()?;
        let code =
            self.returning.recover.then(|| returning::read_recovery_code(context)).transpose()?;
        let needs_name = !self.only_follow && code.is_none();
        let name = if needs_name { beginning::ask_user_name(context, self.name)? } else { None };
        self.beginning.offer_to_start_daemon(context)?;
        let options = JoinOptions {
            name,
            key: self.author.key,
            only_follow: self.only_follow,
            replace: self.replace,
            hosts_member: context.may_ask(QuestionKind::Optional),
        };
        // In two steps, so that the new trust is reported even if the request fails.
        let JoinedPage { trusted, is_inviter_reachable, .. } =
            context.trust_invitation(&self.line.join(" "), self.replace)?;
        let name = &trusted.name;
        let page = trusted.page;
        if !context.json {
            anchor::print_trusted_page(context, &trusted)?;
        }
        if let Some(loan) = loan.as_ref().filter(|_| trusted.is_here())
            && let Err(error) = context.find_member_by_name(&page.to_string(), &loan.delegate)
        {
            context.warn(
                error
                    .message()
                    .cause(
                        "Your vote is lent only if that person is a member when you are admitted",
                    )
                    .step("To choose another person, run this command again")
                    .joined(". "),
            );
        }
        let mut request = self.returning.join(context, &trusted, &options, code.as_ref())?;
        super::seats::save_loan_choice(context, &trusted, request.as_ref(), loan.as_ref())?;
        if !context.json {
            explain_missing_page(context, &trusted, is_inviter_reachable);
        }
        if let Some(first) = request {
            let waits = self.beginning.wait
                || (self.beginning.waits_for_user(context)
                    && (!trusted.is_here()
                        || context.founding_notice(&page.to_string())?.is_some()));
            if !context.json && !context.quiet {
                context.leave_admission_to_daemon(page, first.key);
            }
            if !context.json {
                explain_request(context, &trusted, &first, waits)?;
            }
            if waits && !trusted.is_here() && context.wait_and_check_name_clash(page)? {
                let trusted = context.trust_page(name, page, false)?;
                request = self.returning.join(context, &trusted, &options, None)?;
                if let Some(request) = request.as_ref().filter(|_| !context.json) {
                    explain_request(context, &trusted, request, waits)?;
                }
            }
            if let Some(request) = request.as_ref().filter(|_| waits) {
                if context.wait_for_admission(page, request)?.seat_lent_to.is_some() {
                    context.show_note("you are admitted");
                } else {
                    context.show_note(format!(
                        "you are admitted\nthis machine now makes changes of {} final for you",
                        display_domain(name)
                    ));
                }
            }
        }
        if !context.json {
            return Ok(());
        }
        output::print_json(&JoinJson {
            page: name.to_string(),
            page_id: page.to_string(),
            state: trusted.state().word(),
            key: request.map(|request| request.key.to_string()),
            petition: request.map(|request| request.petition.to_string()),
            replaced: trusted.replaced.map(|before| before.to_string()),
        })
    }
}

/// The JSON output of `--finish`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct FinishedJson {
    /// The pages that this machine now seals for the user, or in which her seat is now lent.
    finished: Vec<String>,
    /// The pages for which she has to run `djdns host`.
    left: Vec<String>,
}

fn finish_admissions(context: &mut CommandContext) -> Result<()> {
    let admissions = context.finish_admissions();
    let finished = admissions.finished.iter().chain(&admissions.lent);
    if context.json {
        return output::print_json(&FinishedJson {
            finished: to_strings(finished),
            left: to_strings(&admissions.left),
        });
    }
    finished
        .map(|page| format!("you were admitted to {}\n", display_domain(page)))
        .try_for_each(|line| output::print(&line))
}

/// Asks a user at a terminal for an invitation that is missing, or for the rest of one that the shell has cut off.
fn prompt_for_invitation(
    context: &CommandContext,
    lines: &mut Vec<String>,
    recovers: bool,
) -> Result<()> {
    let is_cut_off = lines.join(" ").parse::<Invitation>() == Err(InvitationRefusal::Damaged);

    if (lines.is_empty() || is_cut_off) && context.may_ask(QuestionKind::Dialogue) {
        let what = if is_cut_off {
            "The invitation is incomplete. Paste its rest"
        } else {
            "Paste the invitation"
        };
        lines.extend(terminal::prompt_lines(&format!("{what}, and end with an empty line:"))?);
    }

    if lines.is_empty() && recovers {
        return Err(ClientError::invalid(
            message!(
                "the invitation is missing, and a recovery code does not say where your club is"
            )
            .step(step!(
                "Ask any member for the line from "
                ["djdns invite"]
                ", and run "
                ["djdns join LINE --recover"]
            )),
        ));
    }
    if lines.is_empty() {
        return Err(ClientError::invalid(
            message!("the invitation is missing")
                .step(step!("Run " ["djdns join LINE"] " with the line that a friend sent you"))
                .step(step!("Any member prints one with "["djdns invite"]))
                .joined(". "),
        ));
    }
    Ok(())
}

fn explain_missing_page(
    context: &mut CommandContext,
    trusted: &TrustedPage,
    is_inviter_reachable: bool,
) {
    let Some(joining) = trusted.joining.as_ref().filter(|_| !trusted.is_here()) else { return };
    context.show_note(joining.message().step(steps::status_shows("when the page is here")));
    if !is_inviter_reachable && context.find_send_denied_problem().is_none() {
        context.show_note(
            message!("this invitation does not lead to a machine that is online").step(step!(
                "If the page does not arrive, ask your friend for a new line from "
                ["djdns invite {}", quote_page_name(&trusted.name)]
            )),
        );
    }
}

fn explain_request(
    context: &mut CommandContext,
    trusted: &TrustedPage,
    request: &JoinRequest,
    waits: bool,
) -> Result<()> {
    let name = display_domain(&trusted.name);
    if trusted.is_here() {
        context.show_founding_notice(&trusted.page.to_string())?;
    }
    context.show_note(format!(
        "your request to join {name} is on its way. Your key begins with {}",
        request.key.stub()
    ));
    let later = match context.uses_system_service()?
        || context.keys()?.iter().any(|key| key.is_encrypted)
    {
        true => "djdns finishes the admission when you next use it",
        false => "djdns finishes the admission by itself",
    };
    context.show_note(match (waits, trusted.is_here()) {
        (true, _) => format!("waiting until you are admitted. You can press Ctrl-C: {later}"),
        (false, true) => format!(
            "`djdns request status {}` shows the decision, and {later}",
            request.petition.short()
        ),
        (false, false) => format!("the daemon sends it when the page arrives, and {later}"),
    });
    Ok(())
}
