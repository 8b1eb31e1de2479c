//! The calls about the stored files.

use crate::{control::call::declare_calls, files::FilesReport, grants::StoredAccess};

declare_calls! {
    /// Checks the files, and mends damage from memory.
    CheckFiles -> FilesReport;
    /// Continues without a lost file.
    ResetFile { name: String } -> FilesReport;
    /// Closes the shares and secrets of files that are about to come from a backup.
    MarkUnconfirmed { names: Vec<String> } -> ();
    /// The shares and secrets that came from a backup, and are closed. It checks no file.
    ListUnconfirmed -> Vec<StoredAccess>;
    /// Opens shares and secrets that came from a backup.
    ReopenAccess { confirmed: Vec<StoredAccess> } -> ();
    /// Forgets the steps after a restore.
    DismissRestore -> FilesReport;
}
