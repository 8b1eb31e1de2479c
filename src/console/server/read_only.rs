//! The console at the daemon's own address: it shows, and signs nothing.

use djdns_base::time::Timestamp;
use djdns_client::{Client, signing::KeyNames};
use djdns_http::PageRequest;
use http_body_util::Full;
use hyper::{Response, body::Bytes};

use crate::{Console, FormFields, response};

/// The page or file at a path, made with a client inside the daemon. `None` if the console has none.
pub fn serve_path(
    mut client: Client,
    asked: &PageRequest<'_>,
    now: Timestamp,
) -> Option<Response<Full<Bytes>>> {
    if let Some(file) = response::build_asset_response(client.feature_list(), asked.path) {
        return Some(file);
    }
    let known = KeyNames::load(&mut client);
    let mut console = Console::read_only(&mut client, known.people(), asked.host, now);
    console
        .render_path(asked.path, &FormFields::from_urlencoded(asked.query.as_bytes()))
        .map(response::build_page_response)
}
