//! Handles requests about the stored files.

use djdns_api::{control::calls, files::FilesReport};

use super::{Api, after_restore, registry::Handlers};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::CheckFiles| {
        cx.node.check_files();
        Ok(report_files(cx.api))
    });
    handlers.add(|cx, calls::ResetFile { name }| {
        cx.node.check_files();
        cx.node.reset_lost_file(&name)?;
        Ok(report_files(cx.api))
    });
    handlers.add(|cx, calls::MarkUnconfirmed { names }| {
        cx.node.check_files();
        cx.node.mark_files_unconfirmed(&names)
    });
    handlers.add(|cx, calls::ListUnconfirmed| Ok(cx.node.list_unconfirmed()));
    handlers.add(|cx, calls::ReopenAccess { confirmed }| {
        cx.node.check_files();
        cx.node.confirm_access(&confirmed)
    });
    handlers.add(|cx, calls::DismissRestore| {
        cx.node.check_files();
        cx.node.dismiss_restored_machine_setup()?;
        Ok(report_files(cx.api))
    });
}

fn report_files(api: Api<'_>) -> FilesReport {
    let node = api.node;
    let mut steps = Vec::from_iter(after_restore::find_unconfirmed_access(node));
    let lost = node.lost_files().into_iter().map(|lost| (lost.file, lost.fingerprint));
    let mut wanted: Vec<_> = lost.collect();
    if let Some(old) = node.restored_machine_setup() {
        wanted.extend(after_restore::missing_secrets(api, &old).map(|file| (file, None)));
        steps.extend(after_restore::list_local_restore_steps(api, &old));
        steps.extend(super::names::find_problems(node));
        let pages = node.pages();
        let pages = pages.iter().filter(|page| super::survey::concerns_user(node, page));
        steps.extend(pages.filter_map(|page| node.behind_problem(&node.lock_state(), page)));
    }
    let wanted = wanted.into_iter().map(|(file, hash)| (file.name.to_owned(), hash)).collect();
    let [troubles, steps] =
        [node.file_problems(), steps].map(|list| list.iter().map(ToString::to_string).collect());
    FilesReport { troubles, wanted, steps, unconfirmed: node.list_unconfirmed() }
}
