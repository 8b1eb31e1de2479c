//! Finds pages by their id, or by its first digits or their name if the page is on this machine.
//!
//! If a real page has the name of a demonstration page, the name means the real page. The demonstration page is then found by its id.

use djdns_api::{
    control::calls, error::action::ActionError, report::PageSummary, text::display_domain,
};
use djdns_base::{
    id::Id,
    util::{message::message, plural::join_displayed},
};
use djdns_page::name::Name;

use crate::{Client, ClientError, Result};

/// The page whose id begins with these digits, which are in lower case.
///
/// # Errors
/// When no page on this machine has them, or several do. A whole id is always accepted.
pub fn find_by_id_prefix(client: &mut Client, digits: &str) -> Result<Id> {
    match_id_prefix(&list_all_pages(client)?, digits)
}

/// The only page on this machine that has this name.
pub(crate) fn find_by_name(client: &mut Client, name: &Name) -> Result<Id> {
    let mut pages = list_all_pages(client)?;
    pages.retain(|page| page.name == *name);
    if pages.iter().any(|page| !page.demonstration) {
        pages.retain(|page| !page.demonstration);
    }

    let name = display_domain(name);
    match &pages[..] {
        [page] => Ok(page.page_id),
        [] => Err(ClientError::not_found(
            message!("this machine has no page named {}", display_domain(name))
                .step("Give the page's id, or an invitation to it"),
        )),
        _ => Err(ClientError::refused(
            message!("this machine has several pages named {}", display_domain(name)).step(
                format!(
                    "Give one of their ids: {}",
                    join_displayed(pages.iter().map(|page| page.page_id.short()), ", ")
                ),
            ),
        )),
    }
}

/// All pages on this machine.
///
/// # Errors
/// The node's refusal.
pub fn list_all_pages(client: &mut Client) -> Result<Vec<PageSummary>> {
    client.call(calls::ListPages)
}

/// The pages for everyday lists: without replaced pages, and without successors that the user has not chosen.
pub fn list_current_pages(client: &mut Client) -> Result<Vec<PageSummary>> {
    let mut pages = list_all_pages(client)?;
    if pages.iter().filter(|page| !page.demonstration).count() > 1 {
        let unlisted = list_hidden_page_ids(client)?;
        pages.retain(|page| !unlisted.contains(&page.page_id));
    }
    Ok(pages)
}

/// The ids of the pages that [`list_current_pages`] leaves out.
pub fn list_hidden_page_ids(client: &mut Client) -> Result<Vec<Id>> {
    client.call(calls::successors::ListNonCurrentPages)
}

fn match_id_prefix(pages: &[PageSummary], digits: &str) -> Result<Id> {
    let found: Vec<_> = pages.iter().filter(|page| page.page_id.has_hex_prefix(digits)).collect();
    match found[..] {
        [page] => Ok(page.page_id),
        [] => match Id::from_hex(digits) {
            Some(id) => Ok(id),
            None => Err(ActionError::UnknownPagePrefix { digits: digits.to_owned() }.into()),
        },
        _ => {
            let list: Vec<String> =
                found.iter().map(|page| format!("{} ({})", page.page_id, page.title())).collect();
            Err(ClientError::refused(
                message!("`{digits}` matches several pages")
                    .cause(list.join("\n"))
                    .step("Give more digits"),
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorKind;

    fn page(name: &str, page_id: String) -> PageSummary {
        PageSummary { page_id: Id::from_hex(&page_id).unwrap(), ..PageSummary::example(name) }
    }

    #[test]
    fn a_page_is_found_by_unique_digits() {
        let whole = |begin: &str| format!("{begin:0<64}");
        let pages = [
            page("a.", whole("abcdef1")),
            page("b.", whole("abcdef2")),
            page("c.", whole("abc0001")),
        ];
        // The name of the page found, or the kind of error.
        let check = |digits: &str, expect: Result<Option<&str>, ErrorKind>| {
            let found = match_id_prefix(&pages, digits).map_err(|error| error.kind());
            let name = found
                .map(|id| pages.iter().find(|page| page.page_id == id).map(PageSummary::title));
            assert_eq!(name, expect.map(|name| name.map(str::to_owned)), "{digits}");
        };
        check("abc000", Ok(Some("c.")));
        check("abcdef1", Ok(Some("a.")));
        check(&whole("abcdef2"), Ok(Some("b.")));
        check(&whole("123456"), Ok(None));
        check("abcdef", Err(ErrorKind::Refused));
        check("123456", Err(ErrorKind::NotFound));
        check(&whole("123456")[1..], Err(ErrorKind::NotFound));
    }
}
