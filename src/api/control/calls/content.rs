//! The calls that add files to the content store, and read them.

use djdns_base::id::Id;
use djdns_page::entry::Rdata;

use crate::{content::AddedFile, control::call::declare_calls};

declare_calls! {
    /// Begins to add a file on this connection.
    BeginFile -> ();
    /// Its next bytes.
    AppendToFile { bytes: Rdata } -> ();
    /// Its end.
    FinishFile -> AddedFile;
    /// Bytes of one of many files, which are numbered from 0. The numbers reveal that files were lost with an earlier connection.
    /// The reply to a file's last part has its hashes, before the file is on disk.
    ImportFilePart { file: u64, is_first: bool, is_last: bool, bytes: Rdata } -> Option<AddedFile>;
    /// Replies when all files, of which there are so many, survive a crash.
    CommitImport { files: u64 } -> ();

    /// Bytes of a content from a place on, at most to the end of its piece. Empty if the disk has changed them. The next fetch
    /// then gets them again.
    ReadContent { content: Id, at: u64 } -> Rdata;
}
