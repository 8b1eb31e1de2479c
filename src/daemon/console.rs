//! The console at the daemon's own address: it shows, and signs nothing.

use std::sync::Arc;

use http_body_util::Full;
use hyper::{Response, body::Bytes};

use super::{
    api::{keys, session::NodeSession},
    handle::DaemonHandle,
};
use crate::{
    api::calls::Transport,
    console::{Console, Fields, People, response},
    control::{
        request::{Answer, Failure, Request},
        server::Session,
    },
    demo,
    http::Asked,
    key::PublicKey,
    node::Node,
};

/// Executes the requests of a page in this process.
impl Transport for NodeSession {
    fn execute(&mut self, request: Request) -> Result<Answer, Failure> {
        self.handle(request, &mut |_, _, _| {})
    }
}

/// The page or file at a path. `None` if the console has none.
pub fn answer(
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    asked: &Asked<'_>,
) -> Option<Response<Full<Bytes>>> {
    if let Some(file) = response::of_asset(asked.path) {
        return Some(file);
    }
    let mut console = Console {
        transport: &mut NodeSession::new(node.clone(), Some(daemon.clone())),
        people: &people(node),
        keys: None,
        machine: None,
        joins: &[],
        key_without_copy: None,
        unmerged: &[],
        dismissed: &[],
        autostart: None,
        report: None,
        dht_entered_at: None,
        host: asked.host,
        now: node.now(),
    };
    console.show(asked.path, &Fields::read(asked.query.as_bytes())).map(response::of_page)
}

/// The names that participants give themselves. Several people may choose one name, so each has its key.
fn people(node: &Node) -> People {
    let demo = demo::NAMES
        .iter()
        .filter_map(|name| Some((demo::key(name)?.public().to_string(), format!("demo:{name}"))));
    let named = keys::names(node).into_iter().map(|(key, name)| {
        let stub = PublicKey::parse(&key).map_or_else(|_| key.clone(), |key| key.stub());
        (key, format!("{name} ({stub})"))
    });
    People::new(demo.chain(named)).shortened()
}
