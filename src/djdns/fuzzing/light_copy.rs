//! The fuzz target for light copies.

use djdns_base::id::Id;
use djdns_governance::{chain::ChainProof, light_seal::deciding_excerpt};
use djdns_page::{genesis::Genesis, trie::partial::KeyPrefix};
use std::sync::{Arc, LazyLock};

use djdns_base::time::Timestamp;
use djdns_page::{
    bundle,
    trie::{
        Path, Trie,
        partial::{BucketUpdate, PartialTrie},
    },
    trie_codec,
};
use djdns_sync::{light_copy::*, limits::PIECE_SHOWN_BYTES_MAX};

/// A snapshot of a sealed page.
static SNAPSHOT: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let lines = include_str!("../../../tests/golden/jump-v1/first.hex").lines();
    let digits: String = lines.filter(|line| !line.starts_with(';')).collect();
    data_encoding::HEXLOWER.decode(digits.as_bytes()).expect("the golden file is hexadecimal")
});

static GENESIS: LazyLock<Genesis> = LazyLock::new(|| {
    let records = bundle::read(&SNAPSHOT).expect("the golden file is a bundle");
    Genesis::decode(records[0].1).expect("a bundle begins with its genesis")
});

/// The first byte chooses what the rest is: a peer's proof of a seal, a peer's piece, or the leaves of a stranger's page.
pub(crate) fn run(bytes: &[u8]) {
    let Some((kind, bytes)) = bytes.split_first() else { return };
    let mut copy =
        LightCopy::new(&GENESIS, &[], 0, Timestamp(0)).expect("it has no proof to refuse");
    match kind % 3 {
        0 => {
            let Ok(proof) = ChainProof::decode(bytes) else { return };
            let _ = deciding_excerpt(&proof).sample_paths().leaves();
            let proofs = [proof];
            if let Ok(Some(seal)) = copy.seal.follow(&proofs) {
                copy.move_to(seal, &proofs, Timestamp(1));
                assert!(matches!(copy.seal.follow(&proofs), Ok(None)), "a seal follows itself");
            }
        }
        1 => {
            let Ok(piece) = trie_codec::read(bytes, PIECE_SHOWN_BYTES_MAX) else { return };
            assert!(PartialTrie::new(Id::ZERO).take(&Path::ROOT, &piece).is_err());
        }
        _ => {
            let Ok(leaves) = bundle::read_leaves(bytes) else { return };
            let leaves = leaves.into_iter().map(|(key, value)| (key, value.0));
            let leaves: std::collections::BTreeMap<Id, Box<[u8]>> = leaves.collect();
            fetch_and_check_buckets(&mut copy, &Trie::from_pairs(leaves), kind / 3);
        }
    }
    let stored = LightCopy::decode(&copy.encode(), &|prefix| Some(copy.encode_bucket(prefix)));
    let stored = stored.expect("what was written is read");
    assert_eq!((stored.encode(), stored.names()), (copy.encode(), copy.names()));
}

/// Fetches the buckets of the first keys of a state. The copy must then have exactly the state's values for them.
fn fetch_and_check_buckets(copy: &mut LightCopy, state: &Trie, bits: u8) {
    let mut shown = PartialTrie::new(state.root());
    for (key, value) in state.iter().take(4) {
        let buckets = Arc::make_mut(&mut copy.buckets);
        while let BucketUpdate::Missing(wants) =
            buckets.update(KeyPrefix::of(key, bits), &mut shown, Timestamp(1))
        {
            for want in wants {
                let piece = state.piece(&want.path, want.bytes_max as usize);
                shown.take(&want.path, &piece.expect("the subtree exists")).expect("it is true");
            }
            let _ = (shown.sample().is_ok(), shown.is_dense());
        }
        if buckets.covers(key) {
            assert_eq!(buckets.leaves().get(key), Some(value));
        }
        if let Some(entry) = copy.entry(key, value) {
            assert!(copy.sets(&entry.owner).is_none_or(|sets| sets == entry.sets));
        }
    }
}

#[cfg(test)]
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    use djdns_governance::snapshot::Snapshot;
    let records = bundle::read(&SNAPSHOT).unwrap();
    let record = |wanted| records.iter().find(|(kind, _)| *kind == wanted).unwrap().1;
    let leaves = bundle::read_leaves(record(bundle::LEAVES)).unwrap();
    let state = Trie::from_pairs(leaves.into_iter().map(|(key, value)| (key, value.0)));
    let piece = trie_codec::write_piece(&state, &Path::ROOT, 600).unwrap();
    let snapshot =
        Snapshot::from_passage(Vec::new(), &record(bundle::PASSAGE)[8..], state).unwrap();
    vec![
        [vec![0], snapshot.proofs[0].encode()].concat(),
        [vec![1], piece].concat(),
        [&[2], record(bundle::LEAVES)].concat(),
        [&[20], record(bundle::LEAVES)].concat(),
    ]
}
