//! Describes the steps that are left after a restore.

use djdns_base::util::{
    message::{message, step},
    plural::format_count,
};
use djdns_store::files::{FileSpec, loss::describe_file_loss};

use super::{
    description::{Description, notice},
    remedy::share_again,
};
use crate::{
    problem::{Remedy, RestoreStep, steps::RemedyStep},
    text::{display_domain, shell_word::shell_quote},
};

pub(super) fn describe(left: &RestoreStep, is_last: bool, named: Option<&Remedy>) -> Description {
    let problem = |message| notice("after-restore", message);
    let description = match left {
        RestoreStep::OldNodeSigns { page, participants, new_node } => problem(message!(
            "the old machine's node still signs for {} of {}",
            format_count(*participants, "participant"),
            display_domain(page)
        ))
        .advise("With a key on this machine: ", Remedy::Host { selector: page.to_string() })
        .step(step!("Elsewhere: " ["djdns host {} --node {new_node}", shell_quote(page)]))
        .joined(". ")
        .step(
            step!("If the old machine is permanently lost, add " {"--old-node-lost"})
                .action(RemedyStep::TakeOverSeat { page: page.to_string() }),
        ),
        RestoreStep::SecretMissing { file } => {
            let declared = FileSpec::for_path(file);
            let holds = declared.map_or(file.as_str(), |file| file.holds);
            let fact = message!("the backup was made without keys, so it lacked {holds}");
            problem(fact.then(declared.map_or_default(describe_file_loss)))
                .advise("If you have a backup with keys, run ", Remedy::RepairFromBackup)
                .and(" before you make new keys or secrets")
        }
        RestoreStep::ServiceElsewhere { service } => problem(message!(
            "the service {} does not lead to this machine yet",
            display_domain(service)
        ))
        .step(share_again("Start the service here, then run ", named)),
        RestoreStep::NoDaemon => {
            problem(message!("djdns ran on the old machine, and does not run here"))
                .advise("Start it with ", Remedy::StartAtLogin)
        }
        RestoreStep::NoNameserver => problem(message!(
            "programs on the old machine resolved page names, and programs here do not"
        ))
        .advise("Run ", Remedy::EnableNameserver),
        RestoreStep::NoHttps => problem(message!(
            "the old machine opened sites and services with https, and this machine does not"
        ))
        .advise("Run ", Remedy::EnableHttps)
        .and(", with the last label of their names"),
    };

    description.step(is_last.then(|| {
        step!(["djdns repair --dismiss"] " hides the steps after the restore")
            .action(RemedyStep::DismissRestore)
    }))
}
