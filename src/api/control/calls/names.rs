//! The calls about claimed and local names.

use djdns_page::name::Name;

use crate::{
    control::call::declare_calls,
    names::{AddressSource, AnsweringPage, ClaimReport},
};

declare_calls! {
    /// Founds a page with a new name key, or finishes an earlier claim. `parent` is the id of the page that is to link it.
    /// Without a parent, the page is trusted for its name.
    ClaimName { name: Name, parent: Option<String> } -> ClaimReport;
    /// All claimed names.
    ListClaims -> Vec<ClaimReport>;
    /// The deepest claimed name at or above a name.
    FindClaim { name: Name } -> Option<ClaimReport>;
    /// Deletes a name key. Replies with the name as it was before.
    ReleaseName { name: Name } -> ClaimReport;
    /// Lets a name follow this machine's addresses. `None` stops that.
    FollowName { name: Name, source: Option<AddressSource> } -> ClaimReport;
    /// For each name, the page that answers for it, unless a local name wins.
    FindAnsweringPages { names: Vec<Name> } -> Vec<Option<AnsweringPage>>;
}
