//! Receives a page in parts, and founds or imports it.

use std::mem;

use djdns_api::{
    control::{
        calls::{FoundStagedPage, ImportStagedPage, StagePage},
        server,
    },
    failure::Failure,
    report::ImportReport,
};
use djdns_base::{id::Kind, util::message::message};
use djdns_node::{
    Node, Progress, import, import::BundleImportResult, log::replay::PageLog, memory,
};
use djdns_page::{bundle, limits::FOUNDING_ENTRIES_MAX};

use super::{Api, registry::Handlers, session_state::Transfer};

/// The page that a client is uploading.
impl Transfer for PageLog {
    fn is_unfinished(&self) -> bool {
        !self.raw.genesis.is_empty()
    }
}

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, part: StagePage| {
        // Without a daemon, this is the thread of the client's own program.
        if part.genesis.is_some() && cx.api.daemon.is_some() {
            server::step_back();
        }
        stage_part(cx.node, cx.session.transfer::<PageLog>(), part)
    });
    handlers.add(|cx, ImportStagedPage| {
        let staged = mem::take(cx.session.transfer::<PageLog>());
        import_and_report(cx.api, staged, cx.progress)
    });
    handlers.add(|cx, FoundStagedPage| {
        let page = cx.node.found_page(mem::take(cx.session.transfer::<PageLog>()), cx.progress)?;
        cx.node.stop_demonstration_after_founding(page.page().name());
        Ok(cx.api.page_row(&page))
    });
}

fn stage_part(node: &Node, staged: &mut PageLog, part: StagePage) -> Result<(), Failure> {
    if let Some(genesis) = part.genesis {
        *staged = PageLog::default();
        staged.raw.genesis = genesis.0.into();
    } else if staged.raw.genesis.is_empty() {
        // The first parts went to another connection.
        return Err(Failure::refused(
            message!("the connection to the daemon was interrupted while the page was being sent")
                .step("Run the command again"),
        ));
    }

    staged.raw.entries.extend(part.entries.into_iter().map(|entry| entry.0));
    for (kind, bytes) in part.said {
        let is_said = Kind::from_tag(kind).is_some_and(Kind::is_said);
        if !is_said && !bundle::is_of_jump(kind) {
            return Err(Failure::refused(
                "the page cannot be imported: its data has a kind of log record that pages do not use",
            ));
        }
        staged.take(kind, bytes.0.into()).map_err(Failure::refused)?;
    }

    if staged.raw.entries.len() > FOUNDING_ENTRIES_MAX {
        *staged = PageLog::default();
        return Err(Failure::refused(format!(
            "a page is founded with at most {FOUNDING_ENTRIES_MAX} entries"
        )));
    }
    if let Err(refusal) = memory::check_staged_page_fits(node, staged) {
        *staged = PageLog::default();
        return Err(refusal.into());
    }
    Ok(())
}

/// Imports a bundle, and reports what changed (N8).
pub fn import_and_report(
    api: Api<'_>,
    whole: PageLog,
    progress: Progress,
) -> Result<ImportReport, Failure> {
    let imported = import::import_bundle(api.node, whole, progress)?;
    let BundleImportResult { page, outcome, statements, seals, bundle_height: brought } = imported;
    Ok(ImportReport { page: api.page_row(&page), outcome, statements, seals, brought })
}
