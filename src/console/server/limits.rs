//! Limits of the forms and folders that a browser sends to the console.

use std::time::Duration;

use djdns_base::limits::MIB;

/// Bytes of a form (choice: the largest entry, as it is served, as it is shown, and as it is typed with escapes).
pub(crate) const FORM_BYTES_MAX: usize = 2 * MIB;
/// Files of an upload (choice: the largest site).
pub const UPLOAD_FILES_MAX: u64 = 50_000;
/// Bytes of an upload (choice: about 25 albums without lossy compression).
pub(crate) const UPLOAD_BYTES_MAX: u64 = 8192 * MIB as u64;
/// Bytes of a path in an upload (choice: as in a site).
pub const UPLOAD_PATH_BYTES_MAX: usize = 1024;
/// Folders of an upload, which take disk space like files (choice: one for each file).
pub(crate) const UPLOAD_FOLDERS_MAX: u64 = UPLOAD_FILES_MAX;
/// Bytes of one request of an upload, which is held in memory (choice: twice what `upload.js` aims at).
pub(crate) const UPLOAD_REQUEST_BYTES_MAX: usize = 8 * MIB;
/// Uploads at one time (choice: a few tabs).
pub(crate) const UPLOADS_MAX: usize = 4;
/// Disk space that an upload leaves free (choice: other programs need the temporary folder too).
pub(crate) const UPLOAD_FREE_BYTES_MIN: u64 = 64 * MIB as u64;
/// How long an upload without requests is kept (choice: a browser sends its requests without pauses).
pub(crate) const UPLOAD_IDLE_TIMEOUT: Duration = Duration::from_secs(120);
