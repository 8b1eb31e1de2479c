//! The console at the daemon's own address: it shows, and signs nothing.

use http_body_util::Full;
use hyper::{Response, body::Bytes};

use crate::{
    client::{Client, signing::KeyNames},
    console::{Console, Fields, response},
    control::server::Session,
    http::Asked,
    time::Timestamp,
};

/// The page or file at a path, made with a session of the daemon. `None` if the console has none.
pub(crate) fn answer(
    session: Box<dyn Session>,
    asked: &Asked<'_>,
    now: Timestamp,
) -> Option<Response<Full<Bytes>>> {
    if let Some(file) = response::of_asset(asked.path) {
        return Some(file);
    }
    let mut client = Client::new_inside_daemon(session);
    let known = KeyNames::load(&mut client);
    let mut console = Console::read_only(&mut client, known.people(), asked.host, now);
    console.show(asked.path, &Fields::read(asked.query.as_bytes())).map(response::of_page)
}
