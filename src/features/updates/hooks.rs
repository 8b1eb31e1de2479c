//! The parts of dynamic updates in the layers of the core.

use std::{path::Path, sync::Arc};

use djdns_base::{features::Feature, id::Id};
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::{SecretText, hooks::ClientFeature, secrets::SecretKind};
use djdns_daemon::hooks::{DaemonFeature, ListenerExtensions};
use djdns_handlers::{Api, grants::GrantSearch, hooks::HandlerFeature, registry::Handlers};
use djdns_node::{
    Node,
    hooks::{AccessFile, NodeFeature},
};
use djdns_os::runtime::Spawner;
use djdns_page::change::RecordUpdate;

use super::{cli, daemon, handlers};
use crate::node::{
    apply_updates,
    credentials::{list_secret_access, read_passwords},
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Updates as &dyn NodeFeature),
    &(&Updates as &dyn DaemonFeature),
    &(&Updates as &dyn HandlerFeature),
    &(&Updates as &dyn ClientFeature),
    &(&Updates as &dyn CliFeature),
];

struct Updates;

impl NodeFeature for Updates {
    fn list_access_files(&self, node: &Node) -> Vec<AccessFile> {
        vec![list_secret_access(node)]
    }

    fn apply_own_changes(
        &self,
        node: &Node,
        page: &Id,
        changes: &[RecordUpdate],
    ) -> Option<Result<(), String>> {
        let result = apply_updates(node, page, changes.to_vec());
        Some(result.map(drop).map_err(|refusal| refusal.to_string()))
    }
}

impl DaemonFeature for Updates {
    fn extend_listeners(
        &self,
        runtime: &Spawner,
        node: &Arc<Node>,
        extensions: &mut ListenerExtensions,
    ) -> anyhow::Result<()> {
        let (dns, http) = daemon::start_update_services(runtime, node)?;
        extensions.signed_handler = Some(Arc::new(dns));
        extensions.endpoint = Some(Arc::new(http));
        Ok(())
    }
}

impl HandlerFeature for Updates {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn add_local_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::collect_grants(api, search);
    }
}

impl ClientFeature for Updates {
    fn secrets(&self, data_dir: &Path) -> Vec<(SecretKind, SecretText)> {
        let passwords = read_passwords(data_dir).into_iter();
        passwords.map(|password| (SecretKind::UpdateSecret, password)).collect()
    }
}

commands! {
    enum NameCommand {
        Secret(cli::CreateSecretCommand),
        Secrets(cli::ListSecretsCommand),
        Revoke(cli::RevokeSecretCommand),
    }
}

impl CliFeature for Updates {
    fn name_commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<NameCommand>())
    }
}
