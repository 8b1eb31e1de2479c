//! Finds what worked on the machine of a restored backup, and does not work here yet.

use std::path::Path;

use super::Api;
use crate::{
    control::{
        attention::SYSTEM_RECORD,
        files::OldMachine,
        shell_word::{typed, typed_page},
    },
    daemon::handle::DaemonHandle,
    governance::{Governance, presence::Presence, statement::Statement},
    key::PublicKey,
    node::stored_files::StoredFiles,
    plural::counted,
    store::files::{Declared, OLD_MACHINE},
};

/// The notices for `djdns status`. The old machine is forgotten when none is left.
pub(super) fn notices(api: Api<'_>, pages: &[Governance]) -> Vec<String> {
    let Some(old) = StoredFiles::of(api.node).old_machine() else { return Vec::new() };
    let hosting = pages.iter().filter_map(|page| hosting(api, &old, page));
    let mut notices: Vec<String> = hosting.chain(steps(api, &old)).collect();
    match notices.last_mut() {
        Some(last) => last.push_str("\n`djdns repair --dismiss` hides the steps after the restore"),
        // The next call tries again.
        None if api.daemon.is_some() => _ = api.node.store.save(OLD_MACHINE, &[]),
        None => {}
    }
    notices
}

/// The secrets that the backup left out, and that were not made again.
pub(super) fn missing_secrets(
    api: Api<'_>,
    old: &OldMachine,
) -> impl Iterator<Item = &'static Declared> {
    let left_out = old.left_out.iter().filter_map(|name| Declared::of(name));
    left_out.filter(move |file| !api.node.store.has_file(file))
}

/// The steps that need no other participant.
pub(super) fn steps(api: Api<'_>, old: &OldMachine) -> Vec<String> {
    let node = api.node;
    let mut steps: Vec<String> = missing_secrets(api, old)
        .map(|file| {
            format!(
                "the backup was made without --keys, so it lacked {}\n{}\n\
                 If you have a backup with keys, run `djdns repair --from BACKUP` before you make new keys or secrets",
                file.holds, file.lost
            )
        })
        .collect();
    for share in node.services.list() {
        let (name, port) = (typed_page(&share.name), share.port);
        let public = if share.is_public { " --public" } else { "" };
        if !super::services::report(node, share).is_named {
            steps.push(format!(
                "the service {name} does not lead to this machine yet\n\
                 Start the service here, then run `djdns share {port} --at {name}{public}`"
            ));
        }
    }
    let has_https = api
        .daemon
        .and_then(DaemonHandle::https)
        .is_some_and(|https| !https.report().labels.is_empty());
    let of_machine = [
        (
            old.had_daemon && api.daemon.is_none(),
            "djdns ran on the old machine, and does not run here\nStart it with `djdns serve`",
        ),
        (
            old.was_nameserver && !Path::new(SYSTEM_RECORD).exists(),
            "programs on the old machine resolved page names, and programs here do not\nRun `sudo djdns system enable`",
        ),
        (
            old.had_https && !has_https,
            "the old machine opened sites and services with https, and this machine does not\nRun `sudo djdns system https LABEL`, with the last label of their names",
        ),
    ];
    steps.extend(
        of_machine.into_iter().filter(|(is_due, _)| *is_due).map(|(_, step)| step.to_owned()),
    );
    steps
}

/// The step for a page whose participants still name the old node.
fn hosting(api: Api<'_>, old: &OldMachine, page: &Governance) -> Option<String> {
    let own = api.node.key();
    let old = PublicKey::parse(old.node.as_deref()?).ok().filter(|old| *old != own)?;
    // A claimed name has a notice of its own.
    if page.page().is_demonstration() || api.node.name_keys().get(&page.page().id()).is_some() {
        return None;
    }
    let named = |key| page.presence(key).and_then(Statement::as_presence).and_then(Presence::node);
    let count = page.page().roster().iter().filter(|(key, _)| named(key) == Some(old)).count();
    let name = typed(page.page().name());
    (count > 0).then(|| {
        format!(
            "the old machine's node still signs for {} of {}\n\
             With a key on this machine: `djdns host {name}`. Elsewhere: `djdns host {name} --node {own}`\n\
             If the old machine is permanently lost, add --old-node-lost",
            counted(count, "participant"),
            page.page().name()
        )
    })
}
