//! Masks: rows about a page that only a node with the page's id can read or write (N21).
//!
//! A row is a short selector, by which the receiver finds its candidate pages, and an encrypted body. The key depends on the page id
//! and on both node keys, which TLS has proved. So a row is of no use to a third node, and proves nothing if it is sent back.

use chacha20poly1305::{
    ChaCha20Poly1305,
    aead::{Aead, KeyInit},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_page::entry::Rdata;

use super::message::{MaskedRows, Selector, Standing};

/// Who sends rows to whom.
#[derive(Clone, Copy)]
pub struct Direction {
    pub sender: PublicKey,
    pub receiver: PublicKey,
}

/// The selector of a page in the rows that a node receives. It is the same for all senders, so the receiver needs only one index.
pub(super) fn page_selector(receiver: &PublicKey, page: &Id) -> Selector {
    let hash = Id::hash(&[b"djdns/1/mask/selector/", receiver.as_bytes(), page.as_bytes()]);
    [hash.as_bytes()[0], hash.as_bytes()[1]]
}

pub(super) fn row_selector(row: &Rdata) -> Option<Selector> {
    row.0.first_chunk().copied()
}

impl Direction {
    /// Rows that only show that the sender knows these pages.
    pub fn mask_pages(&self, pages: &[Id], nonce: u64) -> MaskedRows {
        let rows = pages.iter().map(|page| self.encrypt_row(page, nonce, &[]));
        MaskedRows { nonce, rows: rows.collect() }
    }

    pub(crate) fn mask_standings(&self, standings: &[Standing], nonce: u64) -> MaskedRows {
        let mut rows = Vec::new();
        for Standing { page, height, seal, open } in standings {
            let body = [&height.to_be_bytes()[..], seal.as_bytes(), open.as_bytes()].concat();
            rows.push(self.encrypt_row(page, nonce, &body));
        }
        MaskedRows { nonce, rows }
    }

    /// Whether the sender has made this row for this page.
    pub(crate) fn is_row_for_page(&self, page: &Id, nonce: u64, row: &Rdata) -> bool {
        self.decrypt_row(page, nonce, row).is_some()
    }

    /// The standing in a row. `None` if the row is for another page.
    pub(crate) fn unmask_standing(&self, page: &Id, nonce: u64, row: &Rdata) -> Option<Standing> {
        let body = self.decrypt_row(page, nonce, row)?;
        let (height, ids) = body.split_first_chunk()?;
        let (seal, open) = ids.split_first_chunk()?;

        Some(Standing {
            page: *page,
            height: u64::from_be_bytes(*height),
            seal: Id::from_bytes(*seal),
            open: Id::from_bytes(open.try_into().ok()?),
        })
    }

    fn encrypt_row(&self, page: &Id, nonce: u64, body: &[u8]) -> Rdata {
        let encrypted = self.cipher(page).encrypt(&widen_nonce(nonce).into(), body);
        let encrypted = encrypted.expect("a row is far below the cipher's limit");
        Rdata([&page_selector(&self.receiver, page)[..], &encrypted].concat().into())
    }

    fn decrypt_row(&self, page: &Id, nonce: u64, row: &Rdata) -> Option<Vec<u8>> {
        let encrypted = row.0.get(size_of::<Selector>()..)?;
        self.cipher(page).decrypt(&widen_nonce(nonce).into(), encrypted).ok()
    }

    fn cipher(&self, page: &Id) -> ChaCha20Poly1305 {
        let key = Id::hash(&[
            b"djdns/1/mask/key/",
            self.sender.as_bytes(),
            self.receiver.as_bytes(),
            page.as_bytes(),
        ]);
        ChaCha20Poly1305::new(&(*key.as_bytes()).into())
    }
}

fn widen_nonce(nonce: u64) -> [u8; 12] {
    let mut wide = [0; 12];
    wide[4..].copy_from_slice(&nonce.to_be_bytes());
    wide
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::message::{BARE_ROW_BYTES, STANDING_ROW_BYTES};

    fn direction(sender: u8, receiver: u8) -> Direction {
        let key = |seed| SecretKey::from_seed(&[seed; 32]).public();
        Direction { sender: key(sender), receiver: key(receiver) }
    }

    /// Before the first seal, a standing has the page id twice.
    fn unsealed_standing() -> Standing {
        let page = Id::hash(&[b"club"]);
        Standing { page, height: 0, seal: page, open: Id::hash(&[b"open"]) }
    }

    /// N21 accepts: a masked standing, at a node that knows the page.
    #[test]
    fn the_page_id_opens_a_row() {
        let standing = unsealed_standing();
        let row = &direction(1, 2).mask_standings(&[standing], 7).rows[0];

        assert_eq!(row.0.len(), STANDING_ROW_BYTES);
        assert!(!row.0.windows(4).any(|part| standing.page.as_bytes().starts_with(part)));
        let selector = page_selector(&direction(1, 2).receiver, &standing.page);
        assert_eq!(row_selector(row), Some(selector));
        assert_eq!(direction(1, 2).unmask_standing(&standing.page, 7, row), Some(standing));
    }

    /// N21 refuses: a row that is sent back or passed on, or is read with another page or nonce.
    #[test]
    fn a_row_is_useless_elsewhere() {
        let page = unsealed_standing().page;
        let row = &direction(1, 2).mask_pages(&[page], 7).rows[0];

        assert_eq!(row.0.len(), BARE_ROW_BYTES);
        assert!(direction(1, 2).is_row_for_page(&page, 7, row));
        for other in [direction(2, 1), direction(2, 3), direction(3, 2), direction(1, 3)] {
            assert!(!other.is_row_for_page(&page, 7, row));
        }
        assert!(!direction(1, 2).is_row_for_page(&Id::ZERO, 7, row));
        assert!(!direction(1, 2).is_row_for_page(&page, 8, row));
        assert_eq!(direction(1, 2).unmask_standing(&page, 7, row), None);
    }
}
