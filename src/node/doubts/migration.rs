//! Writes the file `met` for format 10. Before 0.4, only the list of peers showed that a node has had a peer.

use djdns_base::key::SecretKey;
use djdns_store::{Store, files, migrate::MigrationStep};
use djdns_sync::Book;

pub(crate) const RECORD_EARLIER_PEERS: MigrationStep =
    MigrationStep { format: 10, subject: "earlier peers", run: record_earlier_peers };

fn record_earlier_peers(store: &Store) -> anyhow::Result<()> {
    let book = store.load(files::PEERS);
    if book.is_empty() || store.has_file(files::MET) {
        return Ok(());
    }

    // The node key is not read yet. A book never has its own node, so any key that no node has will do.
    let reader = SecretKey::from_seed(&[0; 32]).public();
    if !Book::read(&book, reader, 0).is_ok_and(|book| book.is_empty()) {
        store.save_migrated(files::MET, &[]);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use djdns_store::fake::FakeDisk;

    use super::*;

    fn decode_golden(hex: &str) -> Vec<u8> {
        let digits: String = hex.lines().filter(|line| !line.starts_with(';')).collect();
        data_encoding::HEXLOWER.decode(digits.as_bytes()).unwrap()
    }

    #[test]
    fn only_an_empty_book_shows_that_there_was_no_peer() {
        let empty = decode_golden(include_str!("../../../tests/golden/book-v1/empty.hex"));
        let full = decode_golden(include_str!("../../../tests/golden/book-v1/full.hex"));
        for (book, has_met) in [(&[][..], false), (&empty, false), (&full, true), (b"?", true)] {
            for space in [None, Some(0)] {
                let disk = FakeDisk::new();
                RECORD_EARLIER_PEERS.run_twice(&disk).save(files::PEERS, book).unwrap();
                disk.set_space(space);
                assert_eq!(RECORD_EARLIER_PEERS.run_twice(&disk).has_file(files::MET), has_met);
            }
        }
    }
}
