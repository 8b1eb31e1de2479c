//! Tests of the encoding of trie parts: all parts round-trip, and anything else is refused.

use proptest::prelude::*;

use super::*;
use crate::{
    entry_key,
    name::{Name, Owner},
    trie::{Fetch, Path, Trie},
};

const MAX: usize = 1 << 20;

/// Entries from the genesis, changed entries, and other leaves.
fn pairs() -> impl Strategy<Value = Vec<(Id, Box<[u8]>)>> {
    let sets = prop::collection::vec(any::<u8>(), 0..20);
    let row = ("[a-c]{1,3}", 0u8..3, 0u8..2, sets).prop_map(|(label, kind, version, sets)| {
        let owner = [&[label.len() as u8], label.as_bytes()].concat();
        let leaf = Page::entry_leaf(&owner, &Id::from_bytes([version; 32]), &sets);
        let (key, value) = leaf.unwrap();
        match kind {
            0 => (Id::hash(&[&sets]), Box::from(sets)),
            1 => (Id::hash(&[&owner]), value),
            _ => (key, value),
        }
    });
    prop::collection::vec(row, 0..60)
}

proptest! {
    #[test]
    #[ignore = "computes for long: tests/run heavy"]
    fn parts_round_trip(pairs in pairs(), budget in 0usize..3000) {
        let trie = Trie::from_pairs(pairs);
        let piece = trie.piece(&Path::ROOT, budget).unwrap();
        let bytes = write(&piece);
        prop_assert_eq!(read(&bytes, MAX), Ok(piece));
        for len in 0..bytes.len() {
            prop_assert_ne!(read(&bytes[..len], MAX).map(|piece| write(&piece)), Ok(bytes.clone()));
        }
    }

/// N5 refuses: a part with any bit changed. Its leaves are still lacking then.
    #[test]
    fn damaged_parts_are_refused(
        pairs in pairs(),
        budget in 0usize..900,
        at in any::<prop::sample::Index>(),
        bit in 0u8..8,
    ) {
        let trie = Trie::from_pairs(pairs);
        let mut bytes = write(&trie.piece(&Path::ROOT, budget).unwrap());
        if !bytes.is_empty() {
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
        }
        let mut fetch = Fetch::new(trie.root(), Trie::default());
        if let Ok(other) = read(&bytes, MAX) {
            prop_assert_eq!(&write(&other), &bytes);
            let taken = fetch.take(&Path::ROOT, other);
            prop_assert!(taken.is_err() || trie.is_empty(), "{:?}", taken);
            prop_assert_eq!(fetch.is_complete(), trie.is_empty());
        }
    }

    #[test]
    fn each_part_has_one_encoding(
        bytes in prop::collection::vec(prop_oneof![0u8..6, any::<u8>()], 0..120),
    ) {
        if let Ok(piece) = read(&bytes, MAX) {
            prop_assert_eq!(write(&piece), bytes);
            let _ = piece.read(&Path::ROOT, &Id::ZERO);
        }
    }
}

#[test]
fn similar_entries_cost_little() {
    let owner = |n: u32| Owner::parse(&format!("n{n:07}"), &Name::parse("bench").unwrap()).unwrap();
    let pair = |n: u32| {
        let mut sets = vec![0x91, 0x93, 1, 0xcd, 0x0e, 0x10, 0x91, 0xc4, 4, 10];
        sets.extend(&n.to_be_bytes()[1..]);
        let (key, value) = Page::entry_leaf(owner(n).wire(), &Id::ZERO, &sets).unwrap();
        assert_eq!(key, entry_key(&owner(n)));
        (key, value)
    };
    let trie = Trie::from_pairs((0..1000).map(pair));
    let bytes = write(&trie.piece(&Path::ROOT, MAX).unwrap());
    assert!(bytes.len() < 20 * 1000, "{} bytes", bytes.len());
}

/// N6 refuses: few bytes that decode to too many.
#[test]
fn the_decoded_size_is_limited() {
    let mut bytes = vec![TAG_ORIGIN_ENTRY, 0, 1, b'a', 0];
    write_length(ENTRY_BYTES_MAX, &mut bytes);
    bytes.resize(bytes.len() + ENTRY_BYTES_MAX, 7);
    let mut same = vec![TAG_ORIGIN_ENTRY, 1, 0];
    write_length(ENTRY_BYTES_MAX, &mut same);
    same.push(0);
    (0..20).for_each(|_| bytes.extend(&same));
    assert_eq!(read(&bytes, MAX), Err(PartsRefusal::TooLarge(MAX)));
    assert!(read(&bytes, 21 * (ENTRY_BYTES_MAX + 100)).is_ok());
}

#[test]
fn longer_encodings_are_refused() {
    let check = |bytes: &[u8], expect| assert_eq!(read(bytes, MAX), Err(expect), "{bytes:?}");
    let zeros = [0; 32];
    check(&[&[TAG_ENTRY][..], &zeros, &[0, 1, b'a', 0, 0]].concat(), PartsRefusal::SecondSpelling);
    check(
        &[TAG_ORIGIN_ENTRY, 0, 1, b'a', 0, 0, TAG_ORIGIN_ENTRY, 0, 1, b'a', 0, 0],
        PartsRefusal::SecondSpelling,
    );
    check(&[TAG_ORIGIN_ENTRY, 0x80, 0, 1, b'a', 0, 0], PartsRefusal::Length);
    check(&[TAG_ORIGIN_ENTRY, 1, 0, 0, 0], PartsRefusal::Length);
    check(&[9], PartsRefusal::UnknownKind(9));
    check(&[TAG_HIDDEN, 1], PartsRefusal::Truncated);
    let (key, value) = Page::entry_leaf(b"\x01a", &Id::ZERO, &[0x90]).unwrap();
    let plain = [&[TAG_LEAF][..], key.as_bytes(), &[value.len() as u8], &value[..]].concat();
    check(&plain, PartsRefusal::SecondSpelling);
}
