//! Puts a backup's copy of a lost file into a data directory.

use std::path::Path;

use djdns_base::id::Id;
use djdns_store::{backup::survey::stage_repair, files::FileSpec};
use zeroize::Zeroizing;

use crate::write::WriteError;

/// A verified copy of a lost file.
pub struct Replacement {
    file: &'static FileSpec,
    bytes: Zeroizing<Vec<u8>>,
}

impl Replacement {
    /// `None` unless the bytes have the format of the file `name`, and the fingerprint of the lost key, if that is known.
    pub fn verify(
        name: &str,
        fingerprint: Option<Id>,
        bytes: Zeroizing<Vec<u8>>,
    ) -> Option<Replacement> {
        let file = FileSpec::for_path(name)?;
        // The backup may be that of another node.
        let is_usable = file.has_valid_format(&bytes)
            && (fingerprint.is_none() || file.fingerprint(&bytes) == fingerprint);
        is_usable.then_some(Replacement { file, bytes })
    }

    /// The path of the file in a data directory.
    pub fn name(&self) -> &'static str {
        self.file.name
    }

    /// Writes the copy beside the lost file. It takes that file's place when the node is opened next.
    ///
    /// # Errors
    /// A disk error.
    pub fn stage(&self, dir: &Path) -> Result<(), WriteError> {
        Ok(stage_repair(dir, self.file, &self.bytes)?)
    }
}
