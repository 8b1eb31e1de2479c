//! Deletes a whole name, and offers to delete the names below it too.

use djdns_api::plan::PageToChange;
use djdns_base::util::{
    message::{message, step},
    plural::{format_count, singular_or_plural, to_strings},
};
use djdns_client::{
    ProposeOptions, QuestionKind, Result, SetOptions,
    propose::{batch::format_first_names, everyday::EditAction},
};
use djdns_page::name::Owner;

use super::{NOTHING_TO_DELETE, print_submitted, show_unchanged};
use crate::{context::CommandContext, propose::batch};

/// `arguments` choose the same name in a command that is suggested.
pub(super) fn run(
    context: &mut CommandContext,
    page: &PageToChange,
    owner: &Owner,
    arguments: &str,
    with_below: bool,
    options: &ProposeOptions,
) -> Result<()> {
    let (target, page) = (page, &page.selector);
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
        return match proposed.changes.is_empty() {
            true => show_unchanged(context, &owner.to_string(), NOTHING_TO_DELETE),
            false => batch::show(context, &proposed, false),
        };
    }
    let options = SetOptions { propose: options.clone(), ttl: None };
    let submitted = context.edit_records(target, owner, EditAction::DeleteIfPresent, &[], &options);
    print_submitted(context, page, submitted, NOTHING_TO_DELETE)?;
    if let Some(below) = below.filter(|_| !can_ask && !context.json) {
        context.show_note(message!("{below}").step(step!(
            "To delete everything below it too: "["djdns delete {arguments} --below"]
        )));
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
