//! Writes a host's default to the file `keeps`, for format 10 and for a new data directory.
//!
//! Hosts have kept music without a choice since 0.6. A directory that is older keeps only what its user chose. Up to 0.9 the inventory
//! told the two apart, and `keeps` got its line only with the first hosted music.

use djdns_store::{Store, files::KEEPS, migrate::MigrationStep};

use super::ReplicationSettings;

pub(crate) const RECORD_HOST_DEFAULT: MigrationStep =
    MigrationStep { format: 10, subject: "kept music", run: record_host_default };

/// The inventory's line in a directory that one of the versions 0.6 to 0.9 has created.
const SINCE_0_6_LINE: &str = "since 0.6";

fn record_host_default(store: &Store) -> anyhow::Result<()> {
    let stored = store.load_for_migration(KEEPS)?;
    let choices = ReplicationSettings::parse(&String::from_utf8_lossy(&stored));
    let has_default = store.has_inventory_line(SINCE_0_6_LINE) || store.pages()?.is_empty();

    // A lost file may have declined pages.
    if has_default && !choices.keeps_hosted && !store.is_file_lost(KEEPS) {
        store.save_migrated(KEEPS, &ReplicationSettings { keeps_hosted: true, ..choices }.encode());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use djdns_base::id::Id;
    use djdns_store::{Record, atomic_file, fake::FakeDisk};

    use super::*;

    const PAGE: Id = Id::from_bytes([1; 32]);

    /// The file `keeps` after the step, in a directory with a page.
    fn migrate(inventory: &str, keeps: Option<&str>) -> String {
        let disk = FakeDisk::new();
        let store = RECORD_HOST_DEFAULT.run_twice(&disk);
        store.found(&PAGE, [0; 8], [Record::unnamed(0, vec![0])]).unwrap();
        match keeps {
            Some(keeps) => store.save(KEEPS, keeps.as_bytes()).unwrap(),
            None => atomic_file::remove_if_exists(&disk, Path::new("/data/keeps")).unwrap(),
        }
        drop(store);
        atomic_file::write(
            &disk,
            Path::new("/data"),
            "inventory",
            b"djdnsin1",
            inventory.as_bytes(),
        )
        .unwrap();
        String::from_utf8(RECORD_HOST_DEFAULT.run_twice(&disk).load(KEEPS)).unwrap()
    }

    #[test]
    fn a_new_directory_has_the_default() {
        assert_eq!(RECORD_HOST_DEFAULT.run_twice(&FakeDisk::new()).load(KEEPS), b"hosted\n");
    }

    #[test]
    fn only_a_directory_since_0_6_gets_the_default() {
        let declined = format!("{PAGE} 0 0\n");
        assert_eq!(migrate("since 0.6\n", None), "hosted\n");
        assert_eq!(migrate("since 0.6\n", Some(&declined)), format!("{declined}hosted\n"));
        assert_eq!(migrate("", None), "");
        assert_eq!(migrate("", Some(&declined)), declined);
    }

    #[test]
    fn a_restored_default_stays() {
        assert_eq!(migrate("", Some("hosted\n")), "hosted\n");
    }

    #[test]
    fn lost_choices_get_no_default() {
        assert_eq!(migrate("has keeps -\nsince 0.6\n", None), "");
    }
}
