//! The calls about stored content: music, and the attachments of tasks.

use djdns_api::control::call::declare_calls;
use djdns_base::{id::Id, key::RawKey};
use djdns_page::{entry::Rdata, name::Owner};

use super::api::{
    copies::{ForgetResult, KeepResult, LastCopyPolicy},
    *,
};

declare_calls! {
    /// The albums of a page or of all pages.
    ListAlbums { page: Option<String> } -> Catalog;
    /// The entries after a name whose music open proposals would change. Proposals that `user` has rejected are left out.
    ListProposedMusic { page: String, user: RawKey, after: Option<Owner> } -> ProposedMusic;
    /// How players sign in.
    ReadPlayerLogin -> PlayerLogin;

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

    /// Fetches a content from peers, and reports the progress.
    FetchContent { content: Id } -> Download;
    /// Bytes of a content from a place on, at most to the end of its piece. Empty if the disk has changed them. The next fetch
    /// then gets them again.
    ReadContent { content: Id, at: u64 } -> Rdata;
    /// Reads a content again. Replies whether it has its hash.
    VerifyContent { content: Id } -> bool;
    /// Keeps a content when space is needed, or no longer.
    PinContent { content: Id, pin: bool } -> ();
    /// Removes contents, and takes no copies of them until the user fetches them again.
    ForgetContents { contents: Vec<Id>, last: LastCopyPolicy } -> ForgetResult;
    /// Chooses what this node keeps of a page, and deletes the copies beyond that. An omitted value stays as it was chosen.
    ChooseCopies { page: String, copies: Option<usize>, bytes_max: Option<u64>, last: LastCopyPolicy } -> KeepResult;
}
