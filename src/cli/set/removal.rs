//! Deletes a whole name, and offers to delete the names below it too.

use djdns_api::plan::PageToChange;
use djdns_base::util::plural::{format_count, singular_or_plural, to_strings};
use djdns_client::{
    Change, ClientError, ProposeOptions, QuestionKind, Result, propose::batch::format_first_names,
};
use djdns_page::name::Owner;

use crate::{
    context::CommandContext,
    propose::{batch, print_proposal},
};

/// `arguments` choose the same name in a command that is suggested.
pub(super) fn run(
    context: &mut CommandContext,
    page: &PageToChange,
    owner: &Owner,
    arguments: &str,
    with_below: bool,
    options: &ProposeOptions,
) -> Result<()> {
    let name = owner.at(&page.name).map_err(ClientError::invalid)?.to_string();
    let page = &page.selector;
    let below = if with_below { None } else { describe_names_below(context, page, owner) };
    let can_ask = context.may_ask(QuestionKind::Dialogue);
    let is_accepted = match below.as_ref().filter(|_| can_ask) {
        Some(below) => {
            context.confirm(&format!("{below}\nDelete everything below {owner} too?"))?
        }
        None => with_below,
    };
    if is_accepted {
        let proposed = context.remove_name_recursively(page, owner, options)?;
        return batch::show(context, &proposed, false);
    }
    let proposal = context.propose(page, &Change::Delete { name, rtype: None }, options)?;
    print_proposal(context, page, &proposal)?;
    if let Some(below) = below.filter(|_| !can_ask && !context.json) {
        context.show_note(format!(
            "{below}\nTo delete everything below it too: `djdns delete {arguments} --below`"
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
