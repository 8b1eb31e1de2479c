//! Handles requests about the stored files.

use super::{Api, after_restore};
use crate::{
    api::{
        files::{FilesReport, FilesRequest},
        request::Failure,
    },
    node::sentence,
    store::files::OLD_MACHINE,
};

pub(super) fn handle(api: Api<'_>, request: FilesRequest) -> Result<FilesReport, Failure> {
    let node = api.node;
    if !matches!(request, FilesRequest::ListUnconfirmed) {
        node.check_files();
    }
    match request {
        FilesRequest::ListUnconfirmed => {
            return Ok(FilesReport {
                unconfirmed: node.list_unconfirmed(),
                ..FilesReport::default()
            });
        }
        FilesRequest::Check => {}
        FilesRequest::Reset { name } => node.reset_lost_file(&name)?,
        FilesRequest::MarkUnconfirmed { names } => node.mark_files_unconfirmed(&names)?,
        FilesRequest::Reopen(confirmed) => node.confirm_access(&confirmed)?,
        FilesRequest::Dismiss => node.store.save(OLD_MACHINE, &[]).map_err(sentence)?,
    }
    let mut steps = Vec::from_iter(after_restore::find_unconfirmed_access(node));
    let lost = node.store.lost_files().into_iter().map(|lost| (lost.file, lost.fingerprint));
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
    Ok(FilesReport { troubles, wanted, steps, unconfirmed: node.list_unconfirmed() })
}
