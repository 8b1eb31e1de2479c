//! The calls about shared services.

use djdns_api::{control::call::declare_calls, features::services::share::Share};
use djdns_base::key::PublicKey;
use djdns_page::name::Name;

use super::{
    api::{NamedService, ShareReport},
    visit::Visit,
};

declare_calls! {
    /// Checks that a service can be shared, fills in its page and its pin, and tries it. Changes nothing.
    PrepareShare { share: Share } -> ShareReport;
    /// Shares a service, in place of an earlier share of that name. `proposer` has proposed the name, and `visit` is the result of
    /// [`PrepareShare`].
    StartShare { share: Share, proposer: Option<PublicKey>, visit: Option<Visit> } -> ShareReport;
    /// Ends a share and its open streams. Replies with the removed share.
    EndShare { name: Name } -> ShareReport;
    /// All shares.
    ListShares -> Vec<ShareReport>;
    /// The services of all machines that the stored pages name.
    ListServices -> Vec<NamedService>;
    /// Tries one share, or all shares, as a visitor would.
    TryShares { name: Option<Name> } -> Vec<ShareReport>;
    /// Opens a stream to the service of a name. After the reply, the connection carries [`PipeMessage`](super::api::PipeMessage)s.
    OpenPipe { name: Name } -> ();
}
