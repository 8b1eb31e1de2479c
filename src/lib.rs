//! djdns: a naming system of signed pages, governed by their participants, served as DNS on
//! localhost.
//!
//! **Programs use [`client`]**, which has every action of the `djdns` command. [`protocol`] defines pages, votes and seals.
//! The other public modules are hidden from this documentation. What versions 0.1 and 0.2 released there keeps working.
//!
//! # For contributors: the layers
//!
//! The source has nine layers: a file imports from its own layer or from a lower one. On layers 2 and 3, a module imports
//! only from the rows below it. `tests/tidy.rs` checks this, and the rule index.
//!
//! ```text
//! layer 8  wiring                             the list of features, which no module imports
//!          main, cli, client, simulation      commands, their library, and many nodes in one process
//!          console, mcp                       the faces for browsers and for assistants
//!          fuzzing                            the fuzz targets of private parsers
//!          compat                             released paths and reports
//! layer 7  daemon                             the process: sockets, systemd, and the handlers of calls
//! layer 6  peers                              drives sync, network and discovery
//! layer 5  node                               pages of one data directory
//! layer 4  config, demo, clock, random        settings; the only real clock and randomness
//! layer 3  control                            the control socket and its calls
//!          text                               the sentences that are made from plain data
//!          api                                the plain data of requests and responses
//!          dns, http                          servers that read an immutable view
//! layer 2  network, discovery                 drivers: execute what the pure machines decide
//! layer 1  store, os, runtime                 disk; the operating system; tasks off the DNS path
//! layer 0  limits, time, id, key, util,       pure: no clock, no randomness, no runtime, no files,
//!          page, governance, beacon, sync,    no sockets
//!          content, hooks, features
//! ```
//!
//! Music, sites, services, the web gateway, agents, updates and the set-up of the system each have a folder in `src/features`. A
//! file there that is named like a module of the core, such as `sites/node.rs` or `sites/cli.rs`, is on that module's layer. All
//! other files are pure. `src/hooks.rs` explains how the core reaches them.
//!
//! # Rule index
//!
//! Every rule of the protocol, the modules that hold it, and whether it is `built`, `partly` built
//! or comes `later`. What is built, even partly, has a test that says `/// P1 accepts: …` and one
//! that says `/// P1 refuses: …`; the modules named here mention the rule's id.
//!
//! | rule | held by | status |
//! |------|---------|--------|
//! | P1 | `page::codec`, `governance::envelope`, `governance::statement` | built |
//! | P2 | `id` | built |
//! | P3 | `id`, `key`, `governance::envelope` | partly |
//! | P4 | `key`, `node::name_keys` | partly |
//! | P5 | `limits`, `governance`, `governance::statement` | built |
//! | P6 | `page`, `page::genesis`, `dns::view`, `node::add_page` | built |
//! | P7 | `page::record`, `page::rdata`, `page::entry` | built |
//! | P8 | `page::entry`, `page::rdata`, `page::apex`, `page::zonefile` | built |
//! | P9 | `page`, `page::trie` | built |
//! | G1 | `page::genesis`, `governance::tally` | built |
//! | G2 | `page::genesis` | built |
//! | G3 | `governance::operation`, `governance::ratification`, `page` | built |
//! | G4 | `governance::operation`, `governance::roster`, `governance::sealing` | built |
//! | G5 | `governance::admission`, `governance::ballot` | built |
//! | G5b | `governance`, `governance::ballot` | built |
//! | G6 | `governance::presence`, `governance::absence`, `governance::machines`, `client::presence::merge` | built |
//! | G7 | `governance::lending`, `governance::absence` | built |
//! | G8 | `governance::tally`, `governance::ratification` | built |
//! | G9 | `governance`, `governance::ratification` | built |
//! | G10 | `governance::history`, `governance::apply_seal`, `governance::ratification`, `node::late` | built |
//! | G11 | `governance::evidence`, `governance::admission`, `governance::absence` | built |
//! | G12 | `client::pages::survival` | built |
//! | G13 | `governance::petition`, `governance::petition::inbox`, `sync::outbox`, `node::petitions::outbox`, `node::petitions::inbox` | built |
//! | G14 | `governance::founding`, `api::admissions`, `daemon::handlers::admissions`, `client::founding` | built |
//! | G15 | `governance::owners`, `governance::owners::plan`, `governance::owners::rule`, `governance::owners::direct`, `client::notices::approver` | built |
//! | G16 | `governance::successors`, `governance::successors::comparison`, `node::successors`, `peers::wanted`, `client::pages::successors` | built |
//! | G17 | `governance::successors::readers`, `sync::endorsements`, `node::successors::interim_anchors`, `client::pages::reader`, `client::pages::parent_link` | built |
//! | S1 | `governance::seal`, `governance::apply_seal`, `governance::covered`, `node::append_seal` | built |
//! | S2 | `governance::seal`, `governance::speakers`, `governance::rounds` | built |
//! | S3 | `governance::seal`, `governance::rounds`, `governance::rounds::timers`, `node::page_peers` | built |
//! | S4 | `governance::sealing`, `governance::height`, `governance::rounds::objections` | built |
//! | S5 | `store::journal`, `node::consensus`, `node::behind`, `node::recall`, `node::seal`, `node::seal_delay` | built |
//! | S6 | `governance::sealing`, `governance::seal_date`, `node::seal`, `node::seal_clock` | built |
//! | S7 | `governance::solo`, `node::seal` | built |
//! | S8 | `governance::solo`, `daemon::handlers::problems`, `daemon::handlers::seal_progress`, `sync::last_heard` | built |
//! | S9 | `governance::height::carried`, `node::carrying`, `simulation::laptops` | built |
//! | S10 | `governance::increment`, `governance::route`, `node::visit` | built |
//! | T1 | `governance::chain`, `governance::chain::certificate_chain`, `node::verify` | built |
//! | T2 | `node::anchors`, `node::add_page`, `node::name_source`, `daemon::handlers::trust`, `peers::wanted`, `dns::view` | built |
//! | T3 | `governance::snapshot`, `node::import`, `node::repair`, `node::resolve_fork` | built |
//! | T4 | `governance::forks`, `node::forks`, `node::resolve_fork`, `node::import`, `node::remote`, `node::seal`, `node::log::replay`, `sync` | built |
//! | T5 | `sync`, `sync::peer_manager` | built |
//! | T6 | `governance::attest`, `governance::attestations`, `governance::attestations::picture`, `node::freshness` | built |
//! | T7 | `governance::attestations`, `node::import`, `node::install_snapshot` | built |
//! | T8 | `dns::view::authentic`, `dns::lookup`, `dns::fast_path` | built |
//! | T9 | `governance::known_seal`, `governance::chain::certificate_chain::milestones`, `sync::proofs::known_seal`, `node::known_seals`, `daemon::handlers::link_seals` | built |
//! | N1 | `network`, `network::tls` | built |
//! | N2 | `sync`, `sync::page_lookup`, `sync::page`, `dns::fetch`, `peers::wanted`, `node::retention` | built |
//! | N3 | `sync`, `sync::reconcile`, `sync::catch_up` | built |
//! | N4 | `sync::announce`, `sync::want_list`, `sync::seal_delta` | built |
//! | N5 | `page::trie`, `governance::snapshot`, `sync::snapshot`, `node::install_snapshot` | built |
//! | N6 | `network`, `network::wire`, `sync`, `sync::message`, `sync::peer_manager` | built |
//! | N7 | `sync::book`, `sync::book::group`, `sync::dialling`, `sync::named_nodes`, `network::connection_limits` | built |
//! | N8 | `node::follow_policy`, `node::import`, `cli::page::carry`, `client::pages::follow`, `sync` | built |
//! | N9 | `sync::introduction`, `peers::introductions`, `peers::symmetric_router` | built |
//! | N10 | `sync::membership`, `peers::memberships` | built |
//! | N11 | `network::relay`, `network::relay::quota`, `network::relay::health`, `peers::relay`, `config::relay` | built |
//! | N12 | `page::trie::partial`, `governance::light_seal`, `sync::light`, `sync::light_copy`, `node::light`, `dns::lookup::light`, `peers::light` | built |
//! | N13 | `node::history` | built |
//! | N14 | `node::retention::trees`, `peers::wanted` | built |
//! | N15 | `sync::parent_report`, `node::reported_parents`, `peers::parents` | built |
//! | N16 | `sync::small_page`, `sync::snapshot::small_page` | built |
//! | N17 | `network::stream`, `sync::dialling::streams`, `peers::web`, `beacon::web_address` | built |
//! | N18 | `sync::proofs::history`, `node::history::backfill`, `node::history::rebuild`, `peers::proofs` | built |
//! | N19 | `sync::dialling::policy`, `sync::dialling::review`, `sync::dialling::reporting`, `peers::calls` | built |
//! | D1 | `beacon`, `beacon::code` | built |
//! | D2 | `discovery`, `discovery::broadcast`, `discovery::lan` | built |
//! | D3 | `discovery::dht`, `discovery::dht::topic`, `peers::dht`, `node::announced`, `node::dht_memory` | built |
//! | D4 | `discovery::dht::agenda`, `discovery::dht::topic` | built |
//! | D5 | `sync`, `sync::peer_exchange` | built |
//! | D6 | `beacon::pages` | built |
//! | D7 | `discovery::interfaces`, `network::upnp`, `peers::local_beacon`, `peers::port_mapping`, `peers::public_address` | built |
//! | D8 | `discovery::dht::doorbell`, `peers::doorbell`, `peers::calling`, `network::punch`, `beacon::hints` | built |
//! | D9 | `peers::reachability`, `network::shared_socket` | built |
//! | D10 | `discovery::port_search`, `discovery::port_search::note`, `beacon::ticket`, `network::search`, `peers::port_search` | built |
//! | D11 | `sync::link_hosts`, `sync::host_search`, `peers::link_hosts`, `peers::parents` | built |
//! | C1 | `content::tree`, `features::music::library`, `page::rdata::album` | built |
//! | C2 | `store::content`, `content::replicas`, `features::music::peers` | built |
//! | C3 | `content::fetch`, `content::message`, `store::content`, `peers::content` | built |
//! | C4 | `page::rdata::tags`, `features::music::details`, `features::music::album`, `features::music::layout`, `features::music::merge` | built |
//! | A1 | `features::agents::card`, `features::agents::own`, `page::rdata::agent` | built |
//! | A2 | `features::agents::message`, `features::agents::own`, `features::agents::receiving`, `features::agents::node::seal` | built |
//! | A3 | `features::agents::exchange`, `features::agents::holding`, `features::agents::outgoing`, `features::agents::peers` | built |
//! | A4 | `features::agents::task`, `features::agents::jobs`, `features::agents::attachment`, `features::agents::daemon` | built |
//! | A5 | `features::agents::asked` | built |
//! | A6 | `features::agents::outgoing::handover` | built |
//! | A7 | `features::agents::policy`, `features::agents::daemon`, `os::confinement` | built |
//! | A8 | `features::agents::home_proof`, `features::agents::senders`, `features::agents::policy` | built |
//! | W1 | `features::sites`, `features::sites::layout`, `features::sites::retention`, `features::sites::store`, `features::sites::node`, `features::sites::peers`, `features::sites::daemon`, `features::sites::client` | built |
//! | W2 | `features::gateway::http`, `features::gateway::http::router`, `features::gateway::http::isolation`, `features::gateway::http::owners`, `features::web::host`, `features::gateway::daemon` | built |
//! | W3 | `features::gateway::daemon::https`, `features::gateway::daemon::https::authority`, `features::system::client::https` | built |
//! | W4 | `features::services`, `features::services::network`, `features::services::node`, `features::services::peers`, `features::services::daemon` | built |
//! | W5 | `features::web::origin`, `features::gateway::dns`, `features::gateway::http::origin`, `features::web::http::dane`, `features::gateway::http::proxy` | built |
//! | W6 | `features::gateway::public`, `features::gateway::dns::public`, `features::gateway::http::public` | built |
//! | W7 | `features::gateway::pass`, `features::gateway::node::passes`, `features::gateway::daemon::passes`, `features::gateway::daemon::start_page`, `features::gateway::daemon::players` | built |
//! | U1 | `node::name_keys`, `node::follower`, `node::addresses`, `node::retention::subpages`, `peers::wanted`, `daemon::handlers::names` | built |
//! | U2 | `features::updates`, `features::updates::evaluate`, `page::credential`, `features::updates::credential`, `features::updates::node`, `features::updates::http` | built |
//! | U3 | `dns::service::signed`, `features::updates::dns`, `features::updates::dns::route`, `features::updates::dns::replays`, `features::updates::store` | built |

// Here and not in Cargo.toml: the helpers of integration tests may unwrap.
#![warn(clippy::unwrap_used)]

pub(crate) mod api;
#[doc(hidden)]
pub mod beacon;
#[doc(hidden)]
pub mod cli;
pub mod client;
pub(crate) mod clock;
pub(crate) mod compat;
#[doc(hidden)]
pub mod config;
pub(crate) mod console;
#[doc(hidden)]
pub mod content;
#[doc(hidden)]
pub mod control;
#[doc(hidden)]
pub mod daemon;
#[doc(hidden)]
pub mod demo;
#[doc(hidden)]
pub mod discovery;
#[doc(hidden)]
pub mod dns;
pub(crate) mod features;
mod hooks;
pub(crate) mod random;
mod wiring;

#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
#[doc(hidden)]
pub mod governance;
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod id;
#[doc(hidden)]
pub mod key;
#[doc(hidden)]
pub mod limits;
pub(crate) mod mcp;
#[doc(hidden)]
pub mod network;
#[doc(hidden)]
pub mod node;
pub(crate) mod os;
#[doc(hidden)]
pub mod page;
pub(crate) mod peers;
pub(crate) mod runtime;
#[doc(hidden)]
pub mod simulation;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod sync;
pub(crate) mod text;
#[doc(hidden)]
pub mod time;
mod util;
#[doc(hidden)]
pub use compat::paths::root::*;

#[doc = include_str!("protocol.md")]
pub mod protocol {}
