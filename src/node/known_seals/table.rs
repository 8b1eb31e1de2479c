//! The table of known seals in a node's state, and the file `known-seals` (T9).

use std::collections::BTreeMap;

use djdns_base::id::Id;
use djdns_governance::known_seal::{KnownSeal, KnownSealAgreement};
use djdns_store::{Store, files};

/// The known seals of one page.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct PageKnownSeals {
    /// The user's seal. No copy is stored unless it is proved from this seal.
    pub required: Option<KnownSeal>,
    /// The user gave this seal when a copy was already stored.
    pub offered: Option<KnownSeal>,
    /// A seal of the stored copy, below which former keys have a quorum.
    pub floor: Option<KnownSeal>,
}

impl PageKnownSeals {
    /// The seal below which a repair must not go.
    pub(crate) fn repair_floor(self) -> Option<KnownSeal> {
        self.required.into_iter().chain(self.floor).max_by_key(|known| known.height)
    }
}

#[derive(Default)]
pub struct KnownSealTable {
    pub(super) rows: BTreeMap<Id, PageKnownSeals>,
    /// What peers' proofs have shown about the stored copies, newest first.
    pub compared: BTreeMap<Id, Vec<(KnownSeal, KnownSealAgreement)>>,
}

impl KnownSealTable {
    pub fn open(store: &Store) -> KnownSealTable {
        let mut rows = BTreeMap::new();
        for line in String::from_utf8_lossy(&store.load(files::KNOWN_SEALS)).lines() {
            let mut words = line.split(' ');
            let Some(page) = words.next().and_then(Id::from_hex) else { continue };
            let required = words.next().and_then(|word| word.parse().ok());
            let offered = words.next().and_then(|word| word.parse().ok());
            let floor = words.next().and_then(|word| word.parse().ok());
            rows.insert(page, PageKnownSeals { required, offered, floor });
        }
        KnownSealTable { rows, compared: BTreeMap::new() }
    }

    pub fn row(&self, page: &Id) -> PageKnownSeals {
        self.rows.get(page).copied().unwrap_or_default()
    }
}

/// One line for each page: its id, the required seal, the offered seal and the floor.
pub(super) fn encode(rows: &BTreeMap<Id, PageKnownSeals>) -> String {
    let word =
        |known: Option<KnownSeal>| known.map_or_else(|| "-".to_owned(), |seal| seal.to_string());

    let mut text = String::new();
    for (page, row) in rows {
        text +=
            &format!("{page} {} {} {}\n", word(row.required), word(row.offered), word(row.floor));
    }
    text
}
