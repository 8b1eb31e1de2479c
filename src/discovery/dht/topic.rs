//! Keys under which nodes announce themselves in the DHT (D3, D4).

use djdns_base::id::Id;

use crate::limits::DHT_SLOT;

/// A topic that nodes announce in the DHT.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// They have this page.
    Page(Id),
    /// Their short beacon has this id (D1).
    Node([u8; 4]),
    /// They are there in this slot (D4).
    Slot(u64),
}

impl Topic {
    /// The slot at this time, in seconds since 1970 (UTC).
    pub fn slot(unix: u64) -> Topic {
        Topic::Slot(unix / DHT_SLOT.as_secs())
    }

    /// The key: the first 20 octets of SHA-256 of a prefix and the topic.
    pub fn key(&self) -> [u8; 20] {
        let hash = match self {
            Topic::Page(page) => Id::hash(&[b"djdns/1/dht/page/", page.as_bytes()]),
            Topic::Node(id) => Id::hash(&[b"djdns/1/dht/node/", id]),
            Topic::Slot(slot) => Id::hash(&[b"djdns/1/dht/slot/", &slot.to_be_bytes()]),
        };
        std::array::from_fn(|n| hash.as_bytes()[n])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Keys are the same on all nodes, so they never change.
    #[test]
    fn keys_are_frozen() {
        let check = |topic: Topic, expect: &str| {
            assert_eq!(data_encoding::HEXLOWER.encode(&topic.key()), expect);
        };
        check(Topic::Page(Id::ZERO), "25bf04ad17651d7a9c1b22be038461300a5090db");
        check(Topic::Node([0xa3, 0xf2, 0xc8, 0xb9]), "0544f3be324df04fb12ea2f2d10c468c4d78b669");
        check(Topic::Slot(2_000_000), "0871458ca582ad28fa01cf7041f836ce50a301a4");
        assert_eq!(Topic::slot(900 * 7 + 899), Topic::Slot(7));
    }
}
