//! Stores the address book between runs: known peers, and those that lied (N7).

use djdns_base::id::Id;
use djdns_node::Node;
use djdns_os::random;
use djdns_store::files;
use djdns_sync::{Book, LinkedPageHosts, SyncEngine, WebAddressBook, WebAddressSource};

use super::PeersContext;

/// Loads the address book. It is empty if it cannot be read.
pub fn load_address_book(node: &Node) -> Book {
    let [seed, ..] = random::words();
    let me = node.key();
    let bytes = node.store.load(files::PEERS);
    let book =
        if bytes.is_empty() { Ok(Book::new(me, seed)) } else { Book::read(&bytes, me, seed) };
    book.unwrap_or_else(|error| {
        tracing::warn!("cannot load the known peers, so they are forgotten: {error:#}");
        Book::new(me, seed)
    })
}

impl PeersContext {
    /// Creates a sync engine with this address book.
    pub(crate) fn new_engine(&self, known: Book) -> SyncEngine {
        let [seed, ..] = random::words();
        let mut engine = SyncEngine::with_book(self.node.key(), seed, self.own_beacon(), known);
        engine.set_inbound_capacity(self.settings.inbound_limit());

        *engine.web_addresses_mut() =
            WebAddressBook::decode(&self.node.store.load(files::WEB_ADDRESSES));
        for address in self.web.configured_addresses() {
            engine.web_addresses_mut().add(address, WebAddressSource::User);
        }

        *engine.handed().link_hosts() =
            LinkedPageHosts::decode(&self.node.store.load(files::LINK_HOSTS));
        engine
    }

    /// Saves the address book if it changed. Returns the hash of what is stored.
    pub(crate) fn save_address_book(&self, engine: &SyncEngine, before: Option<Id>) -> Option<Id> {
        let book = engine.book().write();
        let web = engine.book().web.encode();
        let digest = Some(Id::hash(&[&book, &web]));
        if digest == before {
            return before;
        }

        let store = &self.node.store;
        let mut saved = store.save(files::PEERS, &book);
        if saved.is_ok() && store.load(files::WEB_ADDRESSES) != web {
            saved = store.save(files::WEB_ADDRESSES, &web);
        }
        match saved {
            Ok(()) => digest,
            Err(error) => {
                let error = format!("{:#}", anyhow::Error::from(error));
                tracing::warn!("cannot save the known peers: {error}");
                None
            }
        }
    }
}
