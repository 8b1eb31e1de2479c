//! The calls about light copies (N12).

use djdns_base::{id::Id, key::RawKey};
use djdns_page::name::Name;

use crate::{control::call::declare_calls, light::LightCopyReport, page::PageCopyState};

declare_calls! {
    /// All light copies, or only the copy of this page.
    ListLightCopies { page: Option<String> } -> Vec<LightCopyReport>;
    /// Reports the user's public keys. Pages in which they take part are fetched whole.
    ReportOwnKeys { keys: Vec<RawKey> } -> ();
    /// Chooses a light copy for a page that is about to be trusted. A whole page stays whole. Replies with the earlier choice,
    /// and `AlreadyWhole` for such a page.
    ChooseLightCopy { name: Name, page: Id } -> (Option<bool>, Option<PageCopyState>);
    /// Restores the earlier choice for a page that was not trusted after all.
    RestoreCopyChoice { page: Id, is_light: Option<bool> } -> ();
    /// Changes a page to a light copy, or to the whole page.
    ChangeCopy { page: String, is_light: bool } -> PageCopyState;
}
