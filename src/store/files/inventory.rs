//! The file `inventory`: which small files exist, and which were lost. Without it a deleted file would look unused.
//!
//! ```text
//! has anchors -
//! lost node.key missing <fingerprint>
//! ```

use std::{collections::BTreeMap, path::Path};

use djdns_base::id::Id;

use super::{FileLossKind, FileSpec, INVENTORY, LostFile};
use crate::{atomic_file, atomic_file::Magic, disk::Disk, report::StoreError};

const MAGIC: Magic = *b"djdnsin1";
const LOSS_NAMES: [(&str, FileLossKind); 3] = [
    ("damaged", FileLossKind::Damaged),
    ("missing", FileLossKind::Missing),
    ("changed", FileLossKind::Changed),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    /// The files that exist, with their fingerprints.
    pub has: BTreeMap<&'static str, Option<Id>>,
    pub lost: BTreeMap<&'static str, LostFile>,
    /// The lines that name no file. They are written back, because a step of the migration may need them.
    pub other_lines: Vec<String>,
}

impl Inventory {
    /// `None` if the file is missing, damaged or unreadable.
    pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> Option<Inventory> {
        let text = atomic_file::read(disk, &dir.join(INVENTORY.name), &MAGIC).ok()??;
        let mut inventory = Inventory::default();
        for line in String::from_utf8_lossy(&text).lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let Some(file) = words.get(1).and_then(|name| FileSpec::for_path(name)) else {
                inventory.other_lines.push(line.to_owned());
                continue;
            };
            match words[..] {
                ["has", _, hash] => _ = inventory.has.insert(file.name, Id::from_hex(hash)),
                ["lost", _, word, hash] => {
                    let known = LOSS_NAMES.into_iter().find(|(known, _)| *known == word);
                    let loss = known.map_or(FileLossKind::Damaged, |(_, loss)| loss);
                    let lost = LostFile { file, loss, fingerprint: Id::from_hex(hash) };
                    inventory.lost.insert(file.name, lost);
                }
                _ => {}
            }
        }
        Some(inventory)
    }

    pub(crate) fn write(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
        let hash = |hash: &Option<Id>| hash.map_or_else(|| "-".to_owned(), |id| id.to_string());
        let has = self.has.iter().map(|(name, id)| format!("has {name} {}\n", hash(id)));
        let lost = self.lost.iter().map(|(name, lost)| {
            let word =
                LOSS_NAMES.iter().find(|(_, loss)| *loss == lost.loss).map(|(word, _)| *word);
            format!("lost {name} {} {}\n", word.unwrap_or("damaged"), hash(&lost.fingerprint))
        });
        let others = self.other_lines.iter().map(|line| format!("{line}\n"));
        let text: String = has.chain(lost).chain(others).collect();
        atomic_file::write(disk, dir, INVENTORY.name, &MAGIC, text.as_bytes())
    }

    /// Records a loss. An earlier loss of the file stays, since it has the fingerprint of the right key.
    pub(crate) fn record_loss(&mut self, file: &'static FileSpec, loss: FileLossKind) {
        let fingerprint = self.has.remove(file.name).flatten();
        self.lost.entry(file.name).or_insert(LostFile { file, loss, fingerprint });
    }

    /// The loss of a file that is not recorded yet.
    pub(crate) fn describe_loss(&self, file: &'static FileSpec, loss: FileLossKind) -> LostFile {
        let recorded = self.lost.get(file.name).and_then(|lost| lost.fingerprint);
        LostFile {
            file,
            loss,
            fingerprint: recorded.or(self.has.get(file.name).copied().flatten()),
        }
    }

    /// Whether a sound file has another key than before.
    pub(crate) fn has_key_changed(&self, file: &FileSpec, bytes: &[u8]) -> bool {
        let known = self.has.get(file.name).copied().flatten();
        known.is_some_and(|known| Some(known) != file.fingerprint(bytes))
    }
}
