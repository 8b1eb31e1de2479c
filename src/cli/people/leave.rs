//! `djdns people leave`: a participant proposes to be removed.

use djdns_api::text::display_domain;
use djdns_client::{Result, SignOptions, seats::LeavingMember};

use crate::{context::CommandContext, propose, seats};

pub(super) fn propose_leaving(
    context: &mut CommandContext,
    page: &str,
    options: &SignOptions,
    yes: bool,
) -> Result<()> {
    let key = options.key.as_deref();
    if !seats::confirm_removal(context, page, LeavingMember::User(key), key, yes)? {
        return Ok(());
    }

    let proposal = context.leave(page, options)?;
    propose::print_proposal(context, page, &proposal)?;
    context.show_note(format!(
        "you remain a member until this change is final\n\
         If this machine hosts {}, keep it on until then. The page stays on this machine",
        display_domain(page)
    ));
    Ok(())
}
