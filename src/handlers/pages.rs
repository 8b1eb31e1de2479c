//! Handles the calls that report on stored pages, and that change how they are kept.

use djdns_api::{control::calls, draft::PageSelector, failure::Failure, report::ForkChoiceReport};
use djdns_base::key::PublicKey;
use djdns_node::{
    follow_policy,
    recovery::{resolve_fork, resolve_fork::ForkResolution},
    verify,
};

use super::{Api, attestations, forget, history, proofs, registry::Handlers};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListPages| Ok(cx.api.page_rows()));
    handlers.add(|cx, calls::ListPagesOfKeys { keys }| {
        let keys: Vec<PublicKey> =
            keys.into_iter().filter_map(|key| PublicKey::admit(key).ok()).collect();
        let pages = cx.node.pages();
        let own = pages
            .iter()
            .filter(|page| keys.iter().any(|key| page.page().roster().power(key).is_some()));
        Ok(own.map(|page| page.page().id()).collect())
    });
    handlers.add(|cx, calls::ReadPage { page }| {
        Ok(cx.api.page_details(&cx.api.select_or_fetch_page(&page)?, usize::MAX))
    });
    handlers.add(|cx, calls::ListOfferedPages { keys }| {
        let mut mandates = Vec::new();
        for (key, mandate) in keys {
            mandates.push((PublicKey::admit(key).map_err(Failure::refused)?, mandate));
        }
        Ok(cx.api.peers().map_or_default(|peers| peers.offered_pages(&mandates)))
    });
    handlers.add(|cx, calls::VerifyPage { page, full }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        proofs::check_history(cx.api, &page, full)?;
        verify::verify_page(cx.node, &page, full, cx.progress)
    });
    handlers.add(|cx, calls::ReadAttestations { page }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        Ok(attestations::build_report(cx.api, &page))
    });

    handlers.add(|cx, calls::FollowPage { page, change }| {
        cx.api.fetch_linked_pages(&page)?;
        follow_policy::follow(cx.node, &page, &change)
    });
    handlers.add(|cx, calls::KeepHistory { page, is_whole }| {
        cx.api.fetch_linked_pages(&page)?;
        cx.node.set_keep_full_history(&page, is_whole)
    });

    // These calls repair or remove a stored page, so they fetch none.
    handlers
        .add(|cx, calls::ChooseSeal { page, seal }| resolve_fork_and_report(cx.api, &page, &seal));
    handlers
        .add(|cx, calls::ConfirmPage { page }| cx.node.confirm_not_behind(&cx.node.select(&page)?));
    handlers
        .add(|cx, calls::ForgetPage { page, untrust }| forget::forget_page(cx.api, &page, untrust));
}

/// Decides a fork, and reports the resulting page (T4).
pub(crate) fn resolve_fork_and_report(
    api: Api<'_>,
    page: &PageSelector,
    digits: &str,
) -> Result<ForkChoiceReport, Failure> {
    let ForkResolution { page, decision, gone } =
        resolve_fork::resolve_fork(api.node, page, digits)?;
    Ok(ForkChoiceReport {
        page: api.page_row(&page),
        at: history::report_fork_decision(&decision),
        gone,
    })
}
