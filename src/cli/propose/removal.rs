//! `djdns propose PAGE delete NAME`, which offers to delete the names below the name too.

use super::{batch, print_proposal};
use crate::{
    cli::context::CommandContext,
    client::{
        Change, ProposeOptions, QuestionKind, Result,
        propose::{batch::format_first_names, entry},
    },
    page::name::Owner,
    text::shell_word::shell_quote,
    util::plural::{format_count, singular_or_plural, to_strings},
};

pub(in crate::cli) fn run(
    context: &mut CommandContext,
    page: &str,
    name: String,
    with_below: bool,
    options: &ProposeOptions,
) -> Result<()> {
    let owner = context.page_name(page).and_then(|origin| entry::parse_owner(&origin, &name));
    let owner = match owner {
        Ok((owner, _)) => owner,
        Err(error) if with_below => return Err(error),
        // The proposal reports the error.
        Err(_) => Owner::apex(),
    };
    let below = if with_below { None } else { describe_names_below(context, page, &owner) };
    let can_ask = context.may_ask(QuestionKind::Dialogue);
    let is_accepted = match below.as_ref().filter(|_| can_ask) {
        Some(below) => {
            context.confirm(&format!("{below}\nDelete everything below {owner} too?"))?
        }
        None => with_below,
    };
    if is_accepted {
        let proposed = context.remove_name_recursively(page, &owner, options)?;
        return batch::show(context, &proposed, false);
    }
    let proposal = context.propose(page, &Change::Delete { name, rtype: None }, options)?;
    print_proposal(context, page, &proposal)?;
    if let Some(below) = below.filter(|_| !can_ask && !context.json) {
        let page = shell_quote(page);
        let name = owner.to_string();
        context.show_note(format!(
            "{below}\nTo delete everything below it too: `djdns propose {page} delete {} --below`",
            shell_quote(&name)
        ));
    }
    Ok(())
}

/// `None` if no name is below `name`.
fn describe_names_below(context: &mut CommandContext, page: &str, name: &Owner) -> Option<String> {
    let below =
        to_strings(&context.names_below(page, name).ok().filter(|below| !below.is_empty())?);
    let count = below.len();
    let first = format_first_names(below.iter().map(String::as_str));
    Some(format!(
        "{} {} below {name}: {first}",
        format_count(count, "name"),
        singular_or_plural(count, "is", "are")
    ))
}
