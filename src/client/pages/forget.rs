//! Deletes a page from this machine, with consent if this may be the only copy.

use djdns_api::{
    control::calls,
    report::{ForgetReport, PageSummary},
    text::{display_domain, steps},
};
use djdns_base::{
    id::Id,
    util::{message::Message, plural::format_count},
};
use djdns_page::name::Name;

use crate::{Client, ClientError, Result, Risk, pages::lookup};

/// Options for [`Client::forget_page`].
#[derive(Clone, Debug, Default)]
pub struct ForgetOptions {
    /// Also stop trusting the page for its name.
    pub untrust: bool,
    /// Do not ask, even if this may be the only copy.
    pub force: bool,
}

/// A page that was deleted from this machine.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ForgottenPage {
    /// The page id.
    pub page: Id,
    /// The page's name, unless the page was too damaged.
    pub name: Option<Name>,
    /// The name for which the page is still trusted. Names below it do not resolve until the page is fetched again.
    pub trusted_for: Option<Name>,
    /// Whether the parent page still links the page.
    pub is_linked: bool,
}

impl Client {
    /// Removes a page without checking whether it is the only copy.
    pub fn forget_page_unchecked(&mut self, page: &str, untrust: bool) -> Result<ForgetReport> {
        self.call(calls::ForgetPage { page: page.to_owned(), untrust })
    }

    /// Deletes a page from this machine. A page that is still trusted is fetched again.
    pub fn forget_page(&mut self, page: &str, options: &ForgetOptions) -> Result<ForgottenPage> {
        let report = self.forget_with_report(page, options)?;
        Ok(ForgottenPage {
            page: report.page_id,
            name: report.name,
            trusted_for: report.trusted,
            is_linked: report.linked,
        })
    }

    pub fn forget_with_report(
        &mut self,
        page: &str,
        options: &ForgetOptions,
    ) -> Result<ForgetReport> {
        let preview = self.preview_key_or_machine_loss(page, None);
        self.confirm_departure(preview, options.force)?;
        if !options.force {
            confirm_data_loss(self, page)?;
        }
        self.forget_page_unchecked(page, options.untrust)
    }
}

/// Asks the user before the only copy of something may be deleted.
fn confirm_data_loss(client: &mut Client, page: &str) -> Result<()> {
    let Some(loss) = describe_data_loss(client, page)? else { return Ok(()) };
    client
        .require_consent(&Risk::new(loss, "Delete the page now?"), false)
        .map_err(|error| error.map_no_consent(|message| ClientError::OnlyCopy { message }))
}

/// The data that would be lost with a page, and how to make a copy; `None` if other nodes have all of it.
fn describe_data_loss(client: &mut Client, page: &str) -> Result<Option<Message>> {
    let report = match client.page_summary(page) {
        Ok(report) => report,
        Err(ClientError::Failed(_)) => {
            let rows = lookup::list_all_pages(client)?;
            return Ok(rows.iter().find_map(|row| describe_damaged_page_loss(row, page)));
        }
        Err(error) => return Err(error),
    };
    if report.damaged.is_some() {
        return Ok(describe_damaged_page_loss(&report, &report.page_id.to_string()));
    }
    let own = client.call(calls::CountOwnStatements { page: page.to_owned() })?;
    let lost = describe_unshared_data(&report, own);
    Ok(lost.map(|lost| Message::new(lost).step(steps::export_copy("Keep a copy with ", page))))
}

/// [`describe_data_loss`] for a damaged page, whose log cannot say where its statements were made.
fn describe_damaged_page_loss(page: &PageSummary, meant: &str) -> Option<Message> {
    let name = page.title();
    let is_id = meant.len() >= 6 && page.page_id.has_hex_prefix(meant);
    let is_meant = is_id || name.trim_end_matches('.') == meant.trim_end_matches('.');
    page.damaged.as_ref().filter(|_| is_meant && !page.demonstration)?;
    let lost = match page.is_too_large() {
        true => format!("{name} is too large to be read here, and its log may be the only copy"),
        false => format!("{name} is damaged, and the rest of its log may be the only copy"),
    };
    Some(Message::new(lost).step(format!("Copy pages/{} in the data directory", page.page_id)))
}

fn describe_unshared_data(page: &PageSummary, own: usize) -> Option<String> {
    let others = page.alongside.as_ref();
    if others
        .is_some_and(|others| others.in_step && others.peers > others.silent + others.elsewhere)
    {
        return None;
    }
    let open = match page.open_operations {
        0 => String::new(),
        n => format!(", with {}", format_count(n, "proposal")),
    };
    let made = format_count(own, "statement");
    let name = display_domain(&page.name);
    (own > 0).then(|| format!("{name} has {made} that may exist only on this machine{open}"))
}

#[cfg(test)]
mod tests {
    use djdns_api::report::peers::Alongside;

    use super::*;

    #[test]
    fn own_statements_are_counted_before_deletion() {
        let page = PageSummary::example("ct.");
        assert_eq!(describe_unshared_data(&page, 0), None);
        assert!(describe_unshared_data(&page, 1).unwrap().contains("ct has 1 statement that may"));

        let lost = |peers: usize, silent: usize, in_step: bool| {
            let others = Alongside { peers, silent, in_step, ..Alongside::default() };
            let page = PageSummary { alongside: Some(others), ..PageSummary::example("ct.") };
            describe_unshared_data(&page, 1).is_some()
        };
        assert!(!lost(2, 1, true), "a peer has all of it");
        assert!(lost(2, 2, true) && lost(2, 0, false) && lost(0, 0, true));
    }
}
