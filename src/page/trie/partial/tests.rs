//! Tests of buckets against a whole trie that stands for a peer.

use djdns_base::time::Timestamp;

use super::*;
use crate::trie_codec;

fn key(n: u32) -> Id {
    Id::hash(&[&n.to_be_bytes()])
}

fn trie(keys: impl Iterator<Item = Id>) -> Trie {
    Trie::from_pairs(keys.map(|key| (key, [7; 60].into())))
}

/// Updates a bucket from `whole`. Returns the paths of each round trip, and the bytes of all responses.
fn fetch(buckets: &mut StoredBuckets, prefix: KeyPrefix, whole: &Trie) -> (Vec<Vec<Path>>, usize) {
    let mut partial = PartialTrie::new(whole.root());
    let mut rounds = Vec::new();
    let mut bytes = 0;
    while let BucketUpdate::Missing(wants) = buckets.update(prefix, &mut partial, Timestamp(0)) {
        for Want { path, hash, bytes_max } in &wants {
            assert_eq!(whole.hash_at(path), Some(*hash));
            let piece = whole.piece(path, *bytes_max as usize).unwrap();
            bytes += trie_codec::write(&piece).len();
            partial.take(path, &piece).unwrap();
        }
        rounds.push(wants.into_iter().map(|want| want.path).collect());
    }
    let expect = whole.iter().filter(|(key, _)| prefix.contains(key));
    assert!(buckets.leaves().iter().filter(|(key, _)| prefix.contains(key)).eq(expect));
    (rounds, bytes)
}

/// A trie that is as dense as ten million keys on the way to the bucket of `wanted`, and sparse elsewhere.
fn like_ten_million(wanted: &Id) -> Trie {
    let with = |n: u32, bits: u8| {
        let mut octets = *key(n).as_bytes();
        let start = KeyPrefix::of(wanted, bits).start | top_64_bits(&key(n)) >> bits;
        octets[..8].copy_from_slice(&start.to_be_bytes());
        Id::from_bytes(octets)
    };
    let far = (0..3000).map(key);
    trie(far.chain((3000..6000).map(|n| with(n, 8))).chain((6000..6305).map(|n| with(n, 15))))
}

#[test]
fn buckets_have_about_256_names() {
    for (names, bits) in [(0, 0), (360, 0), (365, 1), (1_000_000, 12), (10_000_000, 15)] {
        assert_eq!(KeyPrefix::among(&key(1), names).bits, bits, "{names}");
    }
    assert_eq!(KeyPrefix::among(&key(1), u64::MAX).narrowed(&key(1)), None);
}

/// N12 accepts: a bucket among ten million names, after two descents.
#[test]
fn a_bucket_takes_three_round_trips() {
    let wanted = key(1);
    let mut buckets = StoredBuckets::default();
    let mut whole = like_ten_million(&wanted);
    let prefix = KeyPrefix::among(&wanted, 10_000_000);
    let (rounds, bytes) = fetch(&mut buckets, prefix, &whole);
    let subtrees: Vec<Path> = prefix.subtree_paths().collect();
    assert_eq!(rounds, [vec![Path::ROOT], vec![Path::of(&wanted, 2)], subtrees]);
    assert!(bytes < 50_000 && buckets.leaves().len() > 305, "{bytes}");
    // A change elsewhere costs a level or two, and a change in the bucket little more.
    whole.insert(key(2), [8]);
    assert!(fetch(&mut buckets, prefix, &whole).1 < 1100);
    whole.insert(key(2), [9]);
    assert_eq!(fetch(&mut buckets, prefix, &whole).0, [[Path::ROOT]]);
    whole.remove(&wanted);
    assert!(fetch(&mut buckets, prefix, &whole).1 < 5000);
}

#[test]
fn buckets_of_all_sizes_follow_any_trie() {
    for (count, bits) in [(0, 0), (1, 0), (1, 9), (2, 5), (40, 1), (700, 2), (700, 7), (700, 20)] {
        let mut whole = trie((0..count).map(key));
        let mut buckets = StoredBuckets::default();
        let prefix = KeyPrefix::of(&key(0), bits);
        for round in 0..4 {
            fetch(&mut buckets, prefix, &whole);
            assert!(buckets.covers(&key(0)) && buckets.iter().len() == 1);
            whole.remove(&key(round));
            (0..20 * round).for_each(|n| whole.insert(key(n * 31 + 5), [round as u8]));
        }
        // A larger bucket replaces it.
        fetch(&mut buckets, KeyPrefix::of(&key(0), 0), &whole);
        assert!(buckets.is_complete() && buckets.leaves().root() == whole.root());
        buckets.remove(KeyPrefix::of(&key(0), 0));
        assert!(buckets.leaves().is_empty() && !buckets.covers(&key(0)));
    }
}

#[test]
fn a_removed_bucket_is_fetched_again() {
    let whole = trie((0..900).map(key));
    let prefix = KeyPrefix::of(&key(0), 2);
    let mut buckets = StoredBuckets::default();
    let mut partial = PartialTrie::new(whole.root());
    for _ in 0..2 {
        while let BucketUpdate::Missing(wants) = buckets.update(prefix, &mut partial, Timestamp(0))
        {
            for want in wants {
                partial.take(&want.path, &whole.piece(&want.path, 80_000).unwrap()).unwrap();
            }
        }
        assert_eq!(buckets.leaves_of(prefix), leaves_with_prefix(&whole, prefix));
        buckets.remove(prefix);
    }
}

/// N12 refuses: a piece that omits a name.
#[test]
fn a_piece_without_a_leaf_is_refused() {
    let whole = trie((0..20).map(key));
    let forged = trie((1..20).map(key)).piece(&Path::ROOT, 80_000).unwrap();
    let mut partial = PartialTrie::new(whole.root());
    assert_eq!(partial.take(&Path::ROOT, &forged), Err(ProofRefusal::OtherRoot));
    assert!(partial.lacks(&Path::ROOT, &whole.root()));
}

#[test]
fn samples_show_the_size_of_a_trie() {
    for count in [300, 1500, 6000] {
        let whole = trie((0..count).map(key));
        let is_near = |sample: PathSample, percent: u64| {
            (100 * 100 / percent..=percent).contains(&(sample.leaves() * 100 / u64::from(count)))
        };
        let many = whole.excerpt((0..100).map(key)).sample_paths();
        assert!(many.paths == 100 && is_near(many, 130), "{count}: {}", many.leaves());
        let mut partial = PartialTrie::new(whole.root());
        while let Err(Want { path, bytes_max, .. }) = partial.sample() {
            partial.take(&path, &whole.piece(&path, bytes_max as usize).unwrap()).unwrap();
        }
        assert!(is_near(partial.sample().unwrap(), 300) && !partial.is_dense(), "{count}");
    }
}
