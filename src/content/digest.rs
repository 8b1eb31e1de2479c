//! SHA-256 of a content and of its blocks in one pass (C1).

use djdns_base::id::{Id, sha256::Hasher};

/// The hash of a content that is read in order.
#[derive(Clone, Debug, Default)]
pub struct ContentHasher(Hasher);

impl ContentHasher {
    /// Takes the next part of the content, and returns the hash of that part alone. Both read it while it is in the cache.
    pub(crate) fn update_and_hash_part(&mut self, part: &[u8]) -> Id {
        self.update(part);
        Id::hash(&[part])
    }

    /// Takes the next part of the content.
    pub fn update(&mut self, part: &[u8]) {
        self.0.update(part);
    }

    /// The hash of all parts.
    pub fn finish(&self) -> Id {
        self.0.clone().finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_content_and_its_parts_are_hashed() {
        let mut whole = ContentHasher::default();
        assert_eq!(whole.update_and_hash_part(b"first"), Id::hash(&[b"first"]));
        assert_eq!(whole.update_and_hash_part(b"second"), Id::hash(&[b"second"]));
        assert_eq!(whole.finish(), Id::hash(&[b"firstsecond"]));
    }
}
