//! Writes to the file `dht` that the node was in the public DHT before that needed a permission, for format 10.
//!
//! Such a file has only addresses. The nodes of a private DHT all have the port of djdns, so another port shows the public DHT.

use djdns_base::limits::DHT_PORT;
use djdns_store::{Store, files, migrate::MigrationStep};

use super::{DhtMemory, PublicDhtPermission};

pub(crate) const INHERIT_PUBLIC_DHT: MigrationStep =
    MigrationStep { format: 10, subject: "the DHT", run: inherit_public_dht };

fn inherit_public_dht(store: &Store) -> anyhow::Result<()> {
    let stored = store.load_for_migration(files::DHT)?;
    let mut memory = DhtMemory::parse(&String::from_utf8_lossy(&stored));
    let was_public = memory.nodes.iter().any(|node| node.port() != DHT_PORT);
    if was_public && memory.permission == PublicDhtPermission::None {
        memory.permission = PublicDhtPermission::Inherited;
        store.save_migrated(files::DHT, memory.to_string().as_bytes());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn migrate(old: &str) -> String {
        String::from_utf8(INHERIT_PUBLIC_DHT.convert(files::DHT, old.as_bytes())).unwrap()
    }

    #[test]
    fn only_a_node_of_the_public_dht_inherits_it() {
        let private = format!("192.0.2.1:{DHT_PORT}\n");
        let public = format!("{private}192.0.2.2:6881\n");
        let permitted = format!("public explained\n{public}");
        assert_eq!(migrate(&private), private);
        assert_eq!(migrate(&permitted), permitted);
        assert_eq!(migrate(&public), format!("public inherited\n{public}"));
        assert_eq!(DhtMemory::parse(&migrate(&public)).permission, PublicDhtPermission::Inherited);
    }
}
