//! The files of features in a data directory.

use std::path::Path;

use crate::{
    features::{agents, gateway, music, services, sites, updates},
    hooks::Features,
    node::{dht_memory, doubts, petitions},
    store::{
        Store, StoreError,
        files::{FileHooks, FileSpec},
        hooks::StoreHooks,
        migrate::{MigrationHooks, MigrationStep},
    },
};

impl FileHooks for Features {
    const TABLES: &[&[FileSpec]] = &[
        updates::store::FILES,
        agents::store::FILES,
        music::store::FILES,
        services::store::FILES,
        sites::store::FILES,
        gateway::store::FILES,
    ];
    const KEEPS_FILE: &FileSpec = music::store::KEEPS;
    const SITE_VERSIONS_FILE: &FileSpec = sites::store::SITE_VERSIONS;
}

impl MigrationHooks for Features {
    const MIGRATION_STEPS: &[MigrationStep] = &[
        doubts::migration::RECORD_EARLIER_PEERS,
        dht_memory::migration::INHERIT_PUBLIC_DHT,
        petitions::migration::SEPARATE_WITHDRAWALS,
        music::node::copies::migration::RECORD_HOST_DEFAULT,
        agents::store::migration::CLOSE_STORED_AGENTS,
        services::store::migration::ENCODE_PLAIN_SHARES,
    ];
}

impl StoreHooks for Features {
    fn backup_paths(data_dir: &Path) -> Vec<String> {
        sites::store::backup_paths(data_dir)
    }

    fn verify_log(store: &Store) -> Result<u64, StoreError> {
        store.verify_mail_log()
    }
}
