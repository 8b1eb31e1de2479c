//! The calls about music and its copies.

use djdns_api::control::call::declare_calls;
use djdns_base::{id::Id, key::RawKey};
use djdns_page::name::Owner;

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

    /// Fetches a content from peers, and reports the progress.
    FetchContent { content: Id } -> Download;
    /// Reads a content again. Replies whether it has its hash.
    VerifyContent { content: Id } -> bool;
    /// Keeps a content when space is needed, or no longer.
    PinContent { content: Id, pin: bool } -> ();
    /// Removes contents, and takes no copies of them until the user fetches them again.
    ForgetContents { contents: Vec<Id>, last: LastCopyPolicy } -> ForgetResult;
    /// Chooses what this node keeps of a page, and deletes the copies beyond that. An omitted value stays as it was chosen.
    ChooseCopies { page: String, copies: Option<usize>, bytes_max: Option<u64>, last: LastCopyPolicy } -> KeepResult;
}
