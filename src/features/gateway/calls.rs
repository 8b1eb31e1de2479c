//! The calls about the web gateway.

use djdns_api::{control::call::declare_calls, features::gateway::HttpsReport};
use djdns_page::name::Name;

use super::{
    api::{GatewayReport, WebLink, public::PublicGatewayReport},
    pass::GatewayScope,
};

declare_calls! {
    /// The address of the web gateway. Fails if it has nothing to show for `name`.
    LocateGateway { name: Option<Name> } -> GatewayReport;
    /// The sites and services of the stored pages.
    ListWebLinks -> Vec<WebLink>;
    /// The settings and the state of the public gateway (W6).
    ReadPublicGateway -> Option<Box<PublicGatewayReport>>;
    /// The domain and the pages of the public gateway.
    ReadGatewayScope -> Option<GatewayScope>;
    /// The state of the gateway's ports 80 and 443 (W3).
    ReadHttps -> HttpsReport;
    /// Reads the files of `djdns system https` again, and requests the ports if they are missing.
    ReloadHttps -> HttpsReport;
}
