//! `djdns key code` and `djdns key replace`: the remedies for a lost or stolen key.

use serde_json::json;

use crate::{
    cli::{context::Context, output, terminal},
    client::{ClientError, Result},
    control::shell_word::typed_page,
};

/// Prints the recovery code of a key.
pub fn code(context: &mut Context, name: Option<&str>) -> Result<()> {
    let code = context.recovery_code(name)?;
    if context.json {
        let (key, text) = (code.key.to_string(), code.code.as_str());
        return output::print_json(&json!({ "name": code.name, "key": key, "code": text }));
    }
    context.note("write this recovery code on paper, and keep it away from this machine:");
    output::print_bytes(code.code.as_bytes())?;
    output::print("\n")?;
    context.note(
        "anyone who has the code can vote as you, so show it to no one\n\
         On a new machine, run `djdns join INVITATION --recover` with any invitation to your club",
    );
    Ok(())
}

/// Proposes a new key in each of the user's clubs. With `asks`, a user at a terminal confirms that first.
pub fn replace(context: &mut Context, name: Option<&str>, asks: bool) -> Result<()> {
    let question = "Replace your key? The other members have to vote for that";
    if asks && terminal::is_interactive() && !context.confirm(question)? {
        return Err(ClientError::refused("nothing was changed"));
    }
    let replaced = context.replace_key(name)?;
    if context.json {
        let proposals = replaced.proposals.iter();
        let proposals: Vec<_> = proposals
            .map(|one| json!({ "page": one.page.to_string(), "id": one.id.to_string() }))
            .collect();
        let (name, key) = (&replaced.new.name, replaced.new.key.to_string());
        return output::print_json(&json!({ "name": name, "key": key, "proposals": proposals }));
    }
    for proposal in &replaced.proposals {
        let club = typed_page(&proposal.page);
        output::print(&format!("you proposed to replace your key in {club}\n"))?;
        if proposal.needs_other_machine {
            context.note(format!(
                "warning: {club} cannot make this final without your other machine\n\
                 If that machine is gone for good, run `djdns host {club} --old-node-lost`"
            ));
        }
    }
    context.note(format!(
        "tell the other members in person or by phone that your new key begins with {}\n\
         They vote in `djdns inbox`. The old key can vote until the change is final\n\
         The new key has a new recovery code. Write it down: `djdns key code`",
        replaced.new.key.stub()
    ));
    Ok(())
}
