//! Excerpts: some leaves of a trie with their values, and the hashes that prove them (P9).
//!
//! Separate proofs for thousands of keys would repeat the upper nodes thousands of times; an
//! excerpt has every node once. It proves that leaves exist; only a [`super::Proof`] can show that
//! a key is absent.

mod node;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use djdns_base::id::Id;
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::SerializeSeq};

pub(crate) use self::node::{ExcerptNode, branch_digest, nibbles_in_mask};
use super::{DEPTH_MAX, Part, Path, ProofRefusal, Subtree, Trie, nibble};

/// Some leaves of a trie, checked by [`Excerpt::read`]. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excerpt {
    /// Each leaf is at a place that its key leads to. Shows nothing if the excerpt is malformed.
    root: ExcerptNode,
    /// Decoded parts that are no tree. They are refused only when they are read.
    malformed: Option<Arc<(Vec<Part>, ProofRefusal)>>,
}

impl Trie {
    /// An excerpt with the existing leaves among `keys`.
    pub fn excerpt(&self, keys: impl IntoIterator<Item = Id>) -> Excerpt {
        self.excerpt_sharing_memory(keys, &Excerpt::default())
    }

    /// [`Trie::excerpt`] that shares its memory with `like`. Where the two tries agree, `like` may show only leaves among `keys`.
    pub(crate) fn excerpt_sharing_memory(
        &self,
        keys: impl IntoIterator<Item = Id>,
        like: &Excerpt,
    ) -> Excerpt {
        let Some(root) = &self.root else { return Excerpt::default() };

        let mut keys: Vec<Id> = keys.into_iter().collect();
        keys.sort_unstable();
        Excerpt::from_root(build_excerpt_node(Subtree::Node(root), &keys, 0, Some(&like.root)))
    }
}

/// A subtree at `depth`: the nodes on the way to the sorted `keys`, and the hashes of all other nodes.
fn build_excerpt_node(
    tree: Subtree,
    keys: &[Id],
    depth: usize,
    like: Option<&ExcerptNode>,
) -> ExcerptNode {
    if let Some((key, value)) =
        tree.single_leaf().filter(|(key, _)| keys.binary_search(key).is_ok())
    {
        return match like {
            Some(same @ ExcerptNode::Leaf(leaf)) if (&leaf.key, &*leaf.value) == (key, value) => {
                same.clone()
            }
            _ => ExcerptNode::new_leaf(*key, value.into()),
        };
    }
    if keys.is_empty() || tree.single_leaf().is_some() {
        return ExcerptNode::Hidden(tree.hash(depth));
    }
    if let Some(same) =
        like.filter(|node| node.leaf_count() == keys.len() && node.trie_hash() == tree.hash(depth))
    {
        return same.clone();
    }

    let mut children = Vec::new();
    for (n, child) in tree.children(depth) {
        // The keys agree up to here, so the keys with the same nibble are adjacent.
        let from = keys.partition_point(|key| nibble(key, depth) < n);
        let to = keys.partition_point(|key| nibble(key, depth) <= n);

        let like = like.and_then(|like| like.child_at(n, depth));
        children.push(build_excerpt_node(child, &keys[from..to], depth + 1, like));
    }
    ExcerptNode::new_branch(tree.child_mask(depth), children)
}

impl Excerpt {
    /// The values in the excerpt by their keys, checked against `root`.
    ///
    /// # Errors
    /// Any [`ProofRefusal`].
    pub fn read(&self, root: &Id) -> Result<BTreeMap<Id, &[u8]>, ProofRefusal> {
        if let Some((_, refusal)) = self.malformed.as_deref() {
            return Err(*refusal);
        }
        if self.root.trie_hash() != *root {
            return Err(ProofRefusal::OtherRoot);
        }
        Ok(self.leaves().into_iter().map(|(key, value)| (*key, value)).collect())
    }

    /// The same excerpt reduced to these `keys`. Checks nothing.
    #[must_use]
    pub fn narrowed(&self, keys: impl IntoIterator<Item = Id>) -> Excerpt {
        let keys: BTreeSet<Id> = keys.into_iter().collect();
        let root = self
            .root
            .map_leaves(&|leaf| (!keys.contains(&leaf.key)).then(|| leaf.to_hidden_node()));
        Excerpt { root, malformed: self.malformed.clone() }
    }

    /// The excerpt of the trie in which these shown leaves have other values.
    pub fn with_values(&self, value: impl Fn(&Id, &[u8]) -> Option<Box<[u8]>>) -> Excerpt {
        Excerpt::from_root(self.root.map_leaves(&|leaf| {
            Some(ExcerptNode::new_leaf(leaf.key, value(&leaf.key, &leaf.value)?))
        }))
    }

    /// The same excerpt, which shares its memory with `like` wherever they are equal.
    pub fn share_memory_with(&self, like: &Excerpt) -> Excerpt {
        Excerpt {
            root: self.root.share_nodes_with(Some(&like.root), 0),
            malformed: self.malformed.clone(),
        }
    }

    /// The caller has checked the places of the leaves.
    pub(crate) fn from_root(root: ExcerptNode) -> Excerpt {
        Excerpt { root, malformed: None }
    }

    pub fn root(&self) -> &ExcerptNode {
        &self.root
    }

    /// Equal for two excerpts only if they show the same leaves of the same trie (N20).
    pub fn digest(&self) -> Id {
        self.root.digest()
    }

    /// About the bytes of its encoding.
    pub fn approximate_encoded_size(&self) -> usize {
        self.root.approximate_encoded_size()
    }

    /// The bytes of the shown values.
    pub fn value_bytes(&self) -> usize {
        self.root.value_bytes()
    }

    pub fn leaf_count(&self) -> usize {
        self.root.leaf_count()
    }

    /// The value of a shown leaf. Checks nothing.
    pub fn get(&self, key: &Id) -> Option<&[u8]> {
        let mut node = &self.root;
        for depth in 0..=DEPTH_MAX {
            match node {
                ExcerptNode::Leaf(leaf) => return (leaf.key == *key).then_some(&*leaf.value),
                ExcerptNode::Hidden(_) => return None,
                ExcerptNode::Branch(_) => node = node.child_at(nibble(key, depth), depth)?,
            }
        }
        None
    }

    /// The shown leaves, in the order of their keys. Checks nothing.
    pub fn leaves(&self) -> Vec<(&Id, &[u8])> {
        self.leaves_not_in(&Excerpt::default())
    }

    /// The shown leaves that another excerpt lacks, and a few leaves that it has in a deeper place.
    pub fn leaves_not_in(&self, other: &Excerpt) -> Vec<(&Id, &[u8])> {
        let mut leaves = Vec::new();
        self.root.visit_nodes_not_in_base(Some(&other.root), 0, &mut |node| {
            if let ExcerptNode::Leaf(leaf) = node {
                leaves.push((&leaf.key, &*leaf.value));
            }
        });
        leaves
    }

    /// The memory that it needs in addition to another excerpt, if they share all equal nodes.
    pub fn unshared_memory(&self, other: &Excerpt) -> usize {
        let mut memory = 0;
        self.root
            .visit_nodes_not_in_base(Some(&other.root), 0, &mut |node| memory += node.own_memory());
        memory
    }

    /// The paths to its leaves, as a sample of the trie. Checks nothing.
    pub fn sample_paths(&self) -> PathSample {
        PathSample { siblings: count_siblings(&self.root), paths: self.leaf_count() as u64 }
    }

    fn from_parts(parts: Vec<Part>) -> Excerpt {
        let mut rest = parts.iter();
        let refusal = match read_node(&mut rest, &Path::ROOT) {
            Ok(root) if rest.next().is_none() => return Excerpt::from_root(root),
            Ok(_) => ProofRefusal::Siblings,
            Err(refusal) => refusal,
        };
        Excerpt { root: ExcerptNode::Hidden(Id::ZERO), malformed: Some(Arc::new((parts, refusal))) }
    }
}

impl Default for Excerpt {
    fn default() -> Excerpt {
        Excerpt::from_parts(Vec::new())
    }
}

/// The subtrees that branch off the paths from a node to its shown leaves.
fn count_siblings(node: &ExcerptNode) -> u64 {
    let here = node.children().count().saturating_sub(1) * node.leaf_count();
    here as u64 + node.children().map(|(_, child)| count_siblings(child)).sum::<u64>()
}

/// The subtrees that branch off some paths from the root to a leaf. Their number shows the size of the trie.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PathSample {
    pub(super) siblings: u64,
    pub(super) paths: u64,
}

impl PathSample {
    /// The estimated number of leaves.
    ///
    /// Among N random keys, a path has `15 * (log16 N - 0.29)` siblings on average. The standard error of one path is
    /// half a bit of N.
    pub fn leaves(self) -> u64 {
        let sixteenths = (64 * self.siblings / (15 * self.paths.max(1)) + 19).min(16 * 48);
        (16 + sixteenths % 16) << (sixteenths / 16) >> 4
    }
}

/// Reads the subtree at `path` from parts in preorder.
fn read_node(
    rest: &mut std::slice::Iter<'_, Part>,
    path: &Path,
) -> Result<ExcerptNode, ProofRefusal> {
    match rest.next().ok_or(ProofRefusal::Siblings)? {
        Part::Hidden(hash) => Ok(ExcerptNode::Hidden(*hash)),
        Part::Leaf((key, _)) if !path.leads_to(key) => Err(ProofRefusal::ForeignLeaf),
        Part::Leaf((key, value)) => Ok(ExcerptNode::new_leaf(*key, value.0.clone())),
        Part::Branch(0) => Err(ProofRefusal::NotCompact),
        Part::Branch(_) if path.len() == DEPTH_MAX => Err(ProofRefusal::TooLong),
        Part::Branch(mask) => {
            let children = nibbles_in_mask(*mask).map(|n| read_node(rest, &path.child(n)));
            Ok(ExcerptNode::new_branch(*mask, children.collect::<Result<_, _>>()?))
        }
    }
}

/// An excerpt in the encoding of P1.
#[derive(Serialize, Deserialize)]
struct EncodedExcerpt<P> {
    /// In preorder: each node before its children.
    parts: P,
}

/// Encodes the nodes one at a time, without a copy of the whole excerpt.
struct PreorderSerializer<'e>(&'e Excerpt);

impl Serialize for PreorderSerializer<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some((parts, _)) = self.0.malformed.as_deref() {
            return parts.serialize(serializer);
        }

        let mut nodes = Vec::new();
        self.0.root.visit(&mut |node| nodes.push(node));

        let mut list = serializer.serialize_seq(Some(nodes.len()))?;
        for node in nodes {
            list.serialize_element(&Part::of(node))?;
        }
        list.end()
    }
}

impl Serialize for Excerpt {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        EncodedExcerpt { parts: PreorderSerializer(self) }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Excerpt {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Excerpt, D::Error> {
        Ok(Excerpt::from_parts(EncodedExcerpt::deserialize(deserializer)?.parts))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{codec, entry::Rdata};

    fn parts(excerpt: &Excerpt) -> Vec<Part> {
        codec::decode::<EncodedExcerpt<Vec<Part>>>(&codec::encode(excerpt), usize::MAX)
            .unwrap()
            .parts
    }

    fn key(n: u16) -> Id {
        Id::hash(&[&n.to_be_bytes()])
    }

    fn trie(len: u16) -> Trie {
        Trie::from_pairs((0..len).map(|n| (key(n), Box::from(n.to_be_bytes()))))
    }

    proptest! {
        /// P9 accepts: several leaves under their root, and no other values.
        #[test]
        fn an_excerpt_shows_what_there_is_of_its_keys(
            len in 1u16..300,
            keys in prop::collection::vec(0u16..400, 0..20),
        ) {
            let trie = trie(len);
            let excerpt = trie.excerpt(keys.iter().map(|n| key(*n)));
            let bytes = codec::encode(&excerpt);
            let excerpt: Excerpt = codec::decode(&bytes, bytes.len()).unwrap();
            let shown = excerpt.read(&trie.root()).unwrap();
            let there: BTreeMap<Id, Vec<u8>> = keys
                .iter()
                .filter(|n| **n < len)
                .map(|n| (key(*n), n.to_be_bytes().to_vec()))
                .collect();
            prop_assert!(shown.iter().map(|(key, value)| (*key, value.to_vec())).eq(there));
        }

        /// P9 refuses: an excerpt with any part changed, missing or added, and another root.
        #[test]
        fn an_excerpt_of_another_trie_is_refused(len in 2u16..99, at in any::<prop::sample::Index>()) {
            let trie = trie(len);
            let excerpt = trie.excerpt([key(0), key(1)]);
            prop_assert_eq!(excerpt.read(&key(0)), Err(ProofRefusal::OtherRoot));
            let at = at.index(parts(&excerpt).len());
            let refused = |change: &dyn Fn(&mut Vec<Part>)| {
                let mut changed = parts(&excerpt);
                change(&mut changed);
                Excerpt::from_parts(changed).read(&trie.root()).is_err()
            };
            prop_assert!(refused(&|parts| drop(parts.remove(at))));
            let hidden = || Part::Hidden(key(len));
            prop_assert!(refused(&|parts| parts.push(hidden())));
            prop_assert!(refused(&|parts| parts[at] = hidden()));
            prop_assert!(refused(&|parts| parts[at] = Part::Branch(0)));
        }
    }

    #[test]
    fn changed_values_fail_and_depth_is_bounded() {
        let trie = trie(9);
        let mut changed = parts(&trie.excerpt([key(3)]));
        for part in &mut changed {
            if let Part::Leaf((_, value)) = part {
                value.0[0] ^= 1;
            }
        }
        assert_eq!(Excerpt::from_parts(changed).read(&trie.root()), Err(ProofRefusal::OtherRoot));
        let deep = Excerpt::from_parts(vec![Part::Branch(1); 100_000]);
        assert_eq!(deep.read(&trie.root()), Err(ProofRefusal::TooLong));
        let misplaced = Excerpt::from_parts(vec![
            Part::Branch(1),
            Part::Branch(2),
            Part::Leaf((key(0), Rdata(Box::new([])))),
        ]);
        assert_eq!(misplaced.read(&trie.root()), Err(ProofRefusal::ForeignLeaf));
        assert_eq!(Excerpt::default().read(&trie.root()), Err(ProofRefusal::Siblings));
    }

    #[test]
    fn an_excerpt_goes_no_deeper_than_to_its_keys() {
        let trie = trie(300);
        assert_eq!(parts(&trie.excerpt([])), [Part::Hidden(trie.root())]);
        let branches = |part: &&Part| matches!(part, Part::Branch(_));
        let one = parts(&trie.excerpt([key(3)]));
        // 300 leaves are two or three branches deep; the excerpt has only the branches on the way.
        assert!(one.iter().filter(branches).count() <= 4, "{one:?}");
    }

    #[test]
    fn an_excerpt_shares_what_has_not_changed() {
        let keys = || (0..2000).step_by(2).map(key);
        let mut trie = trie(2000);
        let before = trie.excerpt(keys());

        trie.insert(key(4), [1]);
        trie.insert(key(5), [1]);
        let after = trie.excerpt_sharing_memory(keys(), &before);

        assert_eq!(after, trie.excerpt(keys()));
        assert_eq!(after.leaves_not_in(&before), [(&key(4), &[1][..])]);
        assert!(after.unshared_memory(&before) * 20 < after.unshared_memory(&Excerpt::default()));
        assert_eq!(after.narrowed([key(4), key(5)]), trie.excerpt([key(4)]));
    }
}
