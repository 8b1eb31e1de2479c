//! The questions of `djdns join` for a member on a new machine.

use std::io::{self, IsTerminal};

use clap::Args;
use djdns_api::text::{
    display_domain, recovery::describe_restored_machine, shell_word::quote_page_name, steps,
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, JoinOptions, JoinRequest, MemberMachine, PublicKey, QuestionKind, Result,
    SecretText, TrustedPage, gone_machines,
    keys::{code, file::read_text, retired::review::TheftAnswers},
    pending_join,
    presence::parse_person_name,
    signing,
};
use zeroize::Zeroizing;

use crate::{context::CommandContext, key::recovery, output::sanitize, terminal};

/// The options of `djdns join` for a person who is a member already.
#[derive(Args)]
pub(crate) struct RejoinArgs {
    /// Use your recovery code, which is read from a prompt or from standard input
    #[arg(long, conflicts_with_all = ["name", "only_follow", "lost_key", "signing-key"])]
    pub recover: bool,
    /// Your old machine is gone for good, so this machine makes changes final in its place
    #[arg(long, conflicts_with_all = ["only_follow", "lost_key"])]
    old_machine_gone: bool,
    /// You are the member with this name and have no recovery code: ask the members to replace your key
    #[arg(long, conflicts_with = "only_follow")]
    lost_key: bool,
}

/// Refuses a recovery code among the arguments, without repeating it.
pub(crate) fn reject_code_in_arguments(arguments: &[String]) -> Result<()> {
    let words: Vec<&str> =
        arguments.iter().flat_map(|argument| argument.split_whitespace()).collect();
    let loose: Vec<&str> = words.into_iter().filter(|word| !word.contains([':', '/'])).collect();
    if code::parse_recovery_code(&loose.join(" ")).is_err() {
        return Ok(());
    }
    Err(ClientError::invalid(
        message!("a recovery code must not be an argument, where other programs can read it")
            .step("Remove this command from your shell's history")
            .step(steps::recover_key("Run ").and(", which asks for the code")),
    ))
}

/// Reads a valid recovery code. A user at a terminal can try again.
pub(crate) fn read_recovery_code(context: &CommandContext) -> Result<SecretText> {
    if !io::stdin().is_terminal() {
        let unreadable =
            |error| ClientError::refused(format!("cannot read the recovery code: {error}"));
        let text = read_text(&mut io::stdin().lock()).map_err(unreadable)?;
        code::parse_recovery_code(&text).map_err(ClientError::refused)?;
        return Ok(text);
    }

    let mut text = SecretText::default();
    loop {
        let is_first = text.is_empty();
        let question = if is_first { "Your recovery code:" } else { "The rest of the code:" };
        let reply = terminal::prompt(question)?.map(Zeroizing::new);
        let reply = reply.filter(|reply| !reply.is_empty() || !is_first);
        let reply = reply.ok_or_else(|| ClientError::refused("no recovery code was entered"))?;

        // A label would count as a part of the code.
        let line = reply.rsplit_once(':').map_or(reply.as_str(), |(_, rest)| rest);
        text = Zeroizing::new([text.as_str(), line].join("\n"));
        match code::parse_recovery_code(&text) {
            Ok(_) => return Ok(text),
            Err(error) if error.is_incomplete() && !reply.is_empty() => {}
            Err(error) => {
                context.show_note(error);
                text = SecretText::default();
            }
        }
    }
}

impl RejoinArgs {
    /// Restores a member, or sends a request to join or to replace a lost key. `code` is the code of `--recover`.
    pub(crate) fn join(
        &self,
        context: &mut CommandContext,
        trusted: &TrustedPage,
        options: &JoinOptions,
        code: Option<&SecretText>,
    ) -> Result<Option<JoinRequest>> {
        if !options.only_follow && trusted.is_here() && context.has_retired_member(trusted.page) {
            context.show_note(format!(
                "your old key is a member of {}",
                display_domain(&trusted.name)
            ));
            context.wait_for_synced_page(trusted.page)?;
            let answers = TheftAnswers {
                asks: context.may_ask(QuestionKind::Dialogue),
                ..TheftAnswers::default()
            };
            let proposals = context.resume_key_replacement(&answers)?;
            if !context.json {
                recovery::print_replacement_report(context, &proposals)?;
            }
            return Ok(None);
        }
        if let Some(code) = code {
            return self.recover_key(context, trusted, code).map(|()| None);
        }
        if !trusted.is_here() && (self.lost_key || self.old_machine_gone) {
            return Err(page_not_arrived_error(trusted, "Run this command again"));
        }
        if options.only_follow || !trusted.is_here() {
            return context.request_to_join(trusted, options);
        }
        let page = trusted.page.to_string();
        let own = context.machines(Some(&page), options.key.as_deref())?;
        let Some(list) = own.first() else {
            return self.send_join_request(context, trusted, options);
        };
        let is_new_machine = !list.machines.is_empty() && list.this_machine().is_none();
        if self.old_machine_gone || (is_new_machine && context.may_ask(QuestionKind::Dialogue)) {
            return self.restore_member(context, trusted, list.member).map(|()| None);
        }
        context.request_to_join(trusted, options)
    }

    /// Sends a request. If a member has the user's name, asks first whether that member is the user.
    fn send_join_request(
        &self,
        context: &mut CommandContext,
        trusted: &TrustedPage,
        options: &JoinOptions,
    ) -> Result<Option<JoinRequest>> {
        let club = display_domain(&trusted.name);
        let page = trusted.page;
        if self.old_machine_gone {
            return Err(ClientError::refused(
                message!("this machine has no key of a member of {club}")
                    .step(step!("Add " {"--recover"} " to use your recovery code")),
            ));
        }
        let named = options
            .key
            .as_deref()
            .map(|name| signing::signer_public_key(context, Some(name)))
            .transpose()?;
        if pending_join::find_pending_join(context, page, named)?
            .is_some_and(|own| own.replaces_key())
        {
            return context
                .request_to_join(trusted, &JoinOptions { name: None, ..options.clone() });
        }
        let mut options = options.clone();
        options.name =
            options.name.or_else(|| context.find_unsent_join_request(page).map(|(_, name)| name));
        loop {
            let key_name = || context.key(options.key.as_deref()).ok().map(|own| own.name);
            let name = options.name.clone().or_else(key_name).unwrap_or_default();
            let namesakes = context.namesakes(page, &name);
            let taken = format!("{club} already has a member called {name}");
            let lost = match namesakes[..] {
                [member] if self.lost_key => member,
                [] if self.lost_key => {
                    return Err(ClientError::not_found(
                        message!("{club} has no member called `{name}`")
                            .step(step!("Give your name in the club with " {"--name"})),
                    ));
                }
                [] => return context.request_to_join(trusted, &options),
                _ if context.may_ask(QuestionKind::Dialogue) => {
                    match ask_which_member(context, &taken, &namesakes)? {
                        Some(member) => member,
                        None => {
                            options.name = Some(prompt_for_other_name(context)?);
                            continue;
                        }
                    }
                }
                _ if self.lost_key => {
                    return Err(ClientError::refused(
                        message!("several members of {club} are called {name}")
                            .step("Run this command on a terminal, to choose among them"),
                    ));
                }
                _ => {
                    context.show_note(
                        message!("warning: {taken}, so you ask to become a second {name}").step(
                            step!(
                                "If you are that member, run this command again with "
                                {"--recover"}
                                " and your recovery code, or with "
                                {"--lost-key"}
                            ),
                        ),
                    );
                    return context.request_to_join(trusted, &options);
                }
            };
            if !self.lost_key && context.confirm("Do you have your recovery code?")? {
                let code = read_recovery_code(context)?;
                return self.recover_key(context, trusted, &code).map(|()| None);
            }
            let request = context.request_new_key(page, lost, options.key.as_deref())?;
            context.show_note(
                "you ask the other members to replace your lost key\n\
                 Tell them in person or by phone how your new key begins, so that they know it is you",
            );
            return Ok(Some(request));
        }
    }

    fn recover_key(
        &self,
        context: &mut CommandContext,
        trusted: &TrustedPage,
        code: &str,
    ) -> Result<()> {
        let member = context.recover_key(trusted.page, code)?.key;
        if !trusted.is_here() {
            return Err(page_not_arrived_error(
                trusted,
                "Your key is stored. Run this command again",
            ));
        }
        self.restore_member(context, trusted, member)
    }

    /// Asks which of the member's machines are gone, and adds this machine.
    fn restore_member(
        &self,
        context: &mut CommandContext,
        trusted: &TrustedPage,
        member: PublicKey,
    ) -> Result<()> {
        let club = quote_page_name(&trusted.name);
        let list = context.member_machines(&trusted.page.to_string(), member)?;
        let mut others: Vec<&MemberMachine> =
            list.machines.iter().filter(|machine| !machine.is_this).collect();

        // If the user has named the old machine in another club, the option must not mean a machine that she still has.
        let count = others.len();
        others.retain(|machine| !gone_machines::is_gone(context, &machine.node));
        let is_known = others.len() < count
            || gone_machines::pages_with_replacement(context).contains(&trusted.page);
        let is_one_gone = self.old_machine_gone && !is_known;

        let mut lost = Vec::new();
        if is_one_gone && others.len() <= 1 {
            lost.extend(others.iter().map(|machine| machine.node));
        } else if context.may_ask(QuestionKind::Dialogue) {
            for machine in &others {
                let question = format!(
                    "Is your other machine ({}) gone for good? Answer yes only if it will never run djdns again",
                    sanitize(&machine.name)
                );
                if context.confirm(&question)? {
                    lost.push(machine.node);
                }
            }
        } else if is_one_gone {
            return Err(ClientError::refused(
                message!("you have several other machines in {club}")
                    .step("Run this command on a terminal, to say which machine is gone"),
            ));
        }
        let list = context.restore_member(trusted.page, member, &lost)?;
        context.show_note(describe_restored_machine(&list));
        if !lost.is_empty() {
            context.show_note(
                message!("if the old machine was stolen, its key can still vote as you")
                    .step(step!("Run "["djdns key replace"]))
                    .joined(". "),
            );
        } else if !others.is_empty() && !is_known && !context.may_ask(QuestionKind::Dialogue) {
            context.show_note(step!(
                "if your old machine is gone for good, run this command again with "
                {"--old-machine-gone"}
            ));
        }
        Ok(())
    }
}

fn page_not_arrived_error(trusted: &TrustedPage, remedy: &str) -> ClientError {
    ClientError::refused(
        message!("{} has not arrived on this machine yet", display_domain(&trusted.name))
            .cause(format!("{remedy} while the machine of another member is on")),
    )
}

/// Asks "is this you?" about each member who has the user's name.
fn ask_which_member(
    context: &mut CommandContext,
    taken: &str,
    members: &[PublicKey],
) -> Result<Option<PublicKey>> {
    for member in members {
        let key = if members.len() > 1 { format!(" ({})", member.stub()) } else { String::new() };
        if context.confirm(&format!("{taken}{key}. Is this you?"))? {
            return Ok(Some(*member));
        }
    }
    Ok(None)
}

fn prompt_for_other_name(context: &CommandContext) -> Result<String> {
    loop {
        let reply =
            terminal::prompt("Choose a name that tells you apart, such as your full name:")?;
        match parse_person_name(&reply.ok_or_else(|| ClientError::refused("no request was sent"))?)
        {
            Ok(name) => return Ok(name),
            Err(why) => context.show_note(why),
        }
    }
}
