//! Pieces: the upper part of a subtree, up to a number of bytes (P9, N5).
//!
//! Nodes send each other a trie in pieces. Each piece is checked by itself against the known hash
//! for its path, and has hashes for the subtrees that it omits. [`super::Fetch`] chooses the pieces
//! to request.

use std::{fmt, sync::Arc};

use djdns_base::id::Id;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{
    DEPTH_MAX, ProofRefusal, Trie, empty_hash,
    levels::{SubtreeLeaves, subtree_hashes},
    nibble,
    node::{BranchNode, LeafBucket, LeafKeyValue, SubtreeSize, TrieNode},
    node_hash,
    part::{Part, VisitedNode},
    subtree::{LeafIter, Subtree},
};
use crate::entry::Rdata;

/// The way from the root to a subtree: the first nibbles of all keys below it. Sent as `bin`, one
/// octet for each nibble.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Path(Vec<u8>);

/// A part of a trie below a path, checked by [`Piece::read`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Piece {
    /// In preorder: each node before its children; empty for an empty trie.
    parts: Vec<Part>,
}

/// The nodes of a piece in preorder, each to be used before the next one is read.
pub trait Nodes {
    /// Why the piece is refused.
    type Refusal: From<ProofRefusal>;

    /// The next node, or `None` at the end.
    ///
    /// # Errors
    /// When there is none in a valid encoding.
    fn next_node(&mut self) -> Result<Option<VisitedNode<'_>>, Self::Refusal>;
}

impl Nodes for std::slice::Iter<'_, Part> {
    type Refusal = ProofRefusal;

    fn next_node(&mut self) -> Result<Option<VisitedNode<'_>>, ProofRefusal> {
        Ok(self.next().map(Part::visited))
    }
}

/// The contents of a checked piece.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Read {
    pub leaves: Vec<(Id, Vec<u8>)>,
    /// The paths and hashes of omitted subtrees.
    pub hidden: Vec<(Path, Id)>,
}

/// The size of an omitted subtree: its tag and its hash.
const HIDDEN_NODE_BYTES: usize = 36;
/// The size of a leaf without its value: its tag, its key and the heads of both.
const LEAF_BYTES: usize = 44;

impl Path {
    /// The whole trie.
    pub const ROOT: Path = Path(Vec::new());

    /// The path of the first `len` nibbles of a key, at most 64.
    pub fn of(key: &Id, len: usize) -> Path {
        Path((0..len.min(DEPTH_MAX)).map(|depth| nibble(key, depth) as u8).collect())
    }

    /// The path one nibble longer; only the lowest four bits of `n` count.
    #[must_use]
    pub fn child(&self, n: usize) -> Path {
        let mut nibbles = Vec::with_capacity(self.0.len() + 1);
        nibbles.extend_from_slice(&self.0);
        nibbles.push((n & 15) as u8);
        Path(nibbles)
    }

    /// The number of nibbles.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether it leads to the root.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a key lies below it.
    pub(crate) fn leads_to(&self, key: &Id) -> bool {
        self.nibbles().enumerate().all(|(depth, n)| nibble(key, depth) == n)
    }

    /// The first nibble; none for the root.
    pub fn first_nibble(&self) -> Option<u8> {
        self.0.first().copied()
    }

    pub(crate) fn nibbles(&self) -> impl Iterator<Item = usize> {
        self.0.iter().map(|n| usize::from(*n))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("/")?;
        self.0.iter().try_for_each(|n| write!(f, "{n:x}"))
    }
}

impl Serialize for Path {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Path {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Path, D::Error> {
        let Rdata(nibbles) = Rdata::deserialize(deserializer)?;
        if nibbles.len() > DEPTH_MAX || nibbles.iter().any(|n| *n > 15) {
            return Err(de::Error::custom("a path has at most 64 nibbles"));
        }
        Ok(Path(nibbles.into()))
    }
}

impl Trie {
    /// The subtree at a path, from the top down to about `bytes_max` bytes: level by level, so that
    /// a small subtree is complete. The top node is always included. `None` when the path leads to
    /// no node and is not the root's.
    pub fn piece(&self, path: &Path, bytes_max: usize) -> Option<Piece> {
        let mut parts = Vec::new();
        let is_there = self.visit_piece(path, bytes_max, &mut |node| {
            parts.push(Part::of(node));
        });
        is_there.then_some(Piece { parts })
    }

    /// Shows the nodes of [`Trie::piece`] in preorder, without copying them. False when the path
    /// leads to no node and is not the root's.
    pub(crate) fn visit_piece(
        &self,
        path: &Path,
        bytes_max: usize,
        visit: &mut dyn FnMut(VisitedNode),
    ) -> bool {
        let Some(tree) = self.subtree_at(path) else { return path.is_empty() };
        write_chosen_subtrees(&choose_piece_nodes(tree, path.len(), bytes_max), 0, visit);
        true
    }

    /// The hash of the subtree at a path; `None` when there is none. The root always has a hash.
    pub fn hash_at(&self, path: &Path) -> Option<Id> {
        match self.subtree_at(path) {
            Some(tree) => Some(tree.hash(path.len())),
            None => path.is_empty().then(empty_hash),
        }
    }

    /// All pairs below a path, in the order of their keys.
    pub(crate) fn leaves_below(&self, path: &Path) -> impl Iterator<Item = (&Id, &[u8])> {
        LeafIter::new(self.subtree_at(path).into_iter().collect())
    }

    /// The subtree at a path; a leaf higher up counts as the one at every path to its key.
    pub(super) fn subtree_at(&self, path: &Path) -> Option<Subtree<'_>> {
        let root = self.root.as_ref().map(Subtree::Node);
        path.nibbles().enumerate().try_fold(root?, |tree, (depth, n)| tree.child(n, depth))
    }
}

/// The size up to which a subtree is sent whole or not at all (choice): requesting each of its
/// leaves would cost more.
const UNSPLIT_SUBTREE_BYTES_MAX: usize = 4096;
/// A piece of at least this size is for a new copy. It has subtrees that would fit into another one either whole or not
/// at all, so that few pieces are requested (choice: more than a change needs).
const NEW_COPY_PIECE_BYTES_MIN: usize = 32 * 1024;

/// A subtree chosen for a piece.
#[derive(Clone, Copy)]
struct ChosenSubtree<'t> {
    tree: Subtree<'t>,
    depth: usize,
    extent: IncludedExtent,
}

/// How much of a subtree is in a piece.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IncludedExtent {
    /// Only its hash.
    Hidden,
    /// Its top node. Its children begin at this index.
    Top(usize),
    Whole,
}

/// Chooses the nodes of a piece level by level, the top node first.
fn choose_piece_nodes(tree: Subtree<'_>, depth: usize, bytes_max: usize) -> Vec<ChosenSubtree<'_>> {
    let mut shown = vec![ChosenSubtree { tree, depth, extent: IncludedExtent::Hidden }];
    let is_copy = bytes_max >= NEW_COPY_PIECE_BYTES_MIN;
    let small = if is_copy { bytes_max } else { UNSPLIT_SUBTREE_BYTES_MAX };
    let mut free_bytes = bytes_max;
    let mut next = 0;
    while next < shown.len() && (next == 0 || free_bytes > HIDDEN_NODE_BYTES) {
        let ChosenSubtree { tree, depth, .. } = shown[next];
        let whole = encoded_subtree_size(tree.size());
        let is_whole = whole <= free_bytes.min(small) || tree.single_leaf().is_some();
        let cost = if is_whole { whole } else { tree.children(depth).count() * HIDDEN_NODE_BYTES };
        let is_later = is_copy && !is_whole && whole <= small;
        if next == 0 || cost <= free_bytes && !is_later {
            free_bytes = free_bytes.saturating_sub(cost);
            shown[next].extent =
                if is_whole { IncludedExtent::Whole } else { IncludedExtent::Top(shown.len()) };
            if !is_whole {
                let below = |(_, tree)| ChosenSubtree {
                    tree,
                    depth: depth + 1,
                    extent: IncludedExtent::Hidden,
                };
                shown.extend(tree.children(depth).map(below));
            }
        }
        next += 1;
    }
    shown
}

/// The size of a whole subtree.
fn encoded_subtree_size(size: SubtreeSize) -> usize {
    size.leaves * LEAF_BYTES + size.bytes
}

fn write_chosen_subtrees(shown: &[ChosenSubtree], at: usize, visit: &mut dyn FnMut(VisitedNode)) {
    let ChosenSubtree { tree, depth, extent } = shown[at];
    match extent {
        IncludedExtent::Hidden => visit(VisitedNode::Hidden(tree.hash(depth))),
        IncludedExtent::Whole => write_full_subtree(tree, depth, visit),
        IncludedExtent::Top(below) => {
            let mask = tree.child_mask(depth);
            visit(VisitedNode::Branch(mask));
            (0..mask.count_ones() as usize)
                .for_each(|n| write_chosen_subtrees(shown, below + n, visit));
        }
    }
}

fn write_full_subtree(tree: Subtree, depth: usize, visit: &mut dyn FnMut(VisitedNode)) {
    if let Some((key, value)) = tree.single_leaf() {
        return visit(VisitedNode::Leaf(key, value));
    }
    visit(VisitedNode::Branch(tree.child_mask(depth)));
    tree.children(depth).for_each(|(_, child)| write_full_subtree(child, depth + 1, visit));
}

impl Piece {
    /// A piece of these nodes, in preorder. Checks nothing.
    pub(crate) fn of_parts(parts: Vec<Part>) -> Piece {
        Piece { parts }
    }

    /// Its nodes, in preorder.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// The contents of the piece, if it is the subtree at `path` with the hash `expected`.
    ///
    /// # Errors
    /// Any [`ProofRefusal`].
    pub fn read(&self, path: &Path, expected: &Id) -> Result<Read, ProofRefusal> {
        let VerifiedSubtrees { nodes, hidden } =
            verify_and_build_subtrees(&mut self.parts.iter(), path, expected)?;
        let leaves = nodes.iter().flat_map(|(_, node)| Subtree::Node(node).iter_leaves());
        let leaves = leaves.map(|(key, value)| (*key, value.to_vec())).collect();
        Ok(Read { leaves, hidden })
    }
}

/// As [`Piece::read`], but returns parts of a trie, with the hashes computed by the check.
pub(super) fn verify_and_build_subtrees<N: Nodes>(
    nodes: &mut N,
    path: &Path,
    expected: &Id,
) -> Result<VerifiedSubtrees, N::Refusal> {
    let mut reader = PieceReader {
        nodes,
        path: path.0.clone(),
        loose: Vec::new(),
        values: Vec::new(),
        grown: VerifiedSubtrees::default(),
    };
    let found = match reader.read_node()? {
        Some(PieceSubtree::Hidden(_)) => return Err(ProofRefusal::Nothing.into()),
        Some(seen) => reader.store_if_complete(seen),
        None if path.is_empty() => empty_hash(),
        None => return Err(ProofRefusal::Nothing.into()),
    };
    if reader.nodes.next_node()?.is_some() {
        return Err(ProofRefusal::Siblings.into());
    }
    if found != *expected {
        return Err(ProofRefusal::OtherRoot.into());
    }
    Ok(reader.grown)
}

/// The contents of a checked piece, as parts of a trie.
#[derive(Default)]
pub(super) struct VerifiedSubtrees {
    /// Complete subtrees, each with its depth, in the order of their keys.
    pub nodes: Vec<(usize, Arc<TrieNode>)>,
    /// The paths and hashes of omitted subtrees.
    pub hidden: Vec<(Path, Id)>,
}

struct PieceReader<'n, N> {
    nodes: &'n mut N,
    /// The path of the next node.
    path: Vec<u8>,
    /// Leaves that have no node yet, in the order of their keys: each key, and where its value ends.
    loose: Vec<(Id, usize)>,
    /// The values of these leaves.
    values: Vec<u8>,
    grown: VerifiedSubtrees,
}

/// A subtree of a piece.
enum PieceSubtree {
    /// The loose leaves from this index on, up to the next subtree. A bucket can hold them. They are hashed
    /// together with their neighbours.
    Loose(usize),
    Whole(Arc<TrieNode>),
    /// A subtree below it is omitted.
    Part(Id),
    /// Omitted.
    Hidden(Id),
}

impl PieceSubtree {
    fn first_loose_leaf(&self) -> Option<usize> {
        match self {
            PieceSubtree::Loose(from) => Some(*from),
            _ => None,
        }
    }

    fn is_complete(&self) -> bool {
        matches!(self, PieceSubtree::Whole(_) | PieceSubtree::Loose(..))
    }
}

impl<N: Nodes> PieceReader<'_, N> {
    /// Reads the next node, which is at `path`; none at the end.
    fn read_node(&mut self) -> Result<Option<PieceSubtree>, N::Refusal> {
        let Some(node) = self.nodes.next_node()? else { return Ok(None) };
        Ok(Some(match node {
            VisitedNode::Hidden(hash) => {
                self.grown.hidden.push((Path(self.path.clone()), hash));
                PieceSubtree::Hidden(hash)
            }
            VisitedNode::Leaf(key, value) => {
                let is_here = |(depth, n): (usize, &u8)| nibble(key, depth) == usize::from(*n);
                if !self.path.iter().enumerate().all(is_here) {
                    return Err(ProofRefusal::ForeignLeaf.into());
                }
                self.values.extend_from_slice(value);
                self.loose.push((*key, self.values.len()));
                PieceSubtree::Loose(self.loose.len() - 1)
            }
            VisitedNode::Branch(0) => return Err(ProofRefusal::NotCompact.into()),
            VisitedNode::Branch(_) if self.path.len() == DEPTH_MAX => {
                return Err(ProofRefusal::TooLong.into());
            }
            VisitedNode::Branch(mask) => self.read_branch(mask)?,
        }))
    }

    fn read_branch(&mut self, mask: u16) -> Result<PieceSubtree, N::Refusal> {
        let from = self.loose.len();
        let mut children = Vec::with_capacity(mask.count_ones() as usize);
        for n in (0..16).filter(|n| mask & 1 << n != 0) {
            self.path.push(n);
            let child = self.read_node();
            self.path.pop();
            children.push(child?.ok_or(ProofRefusal::Siblings)?);
        }
        let is_leaf = match &children[..] {
            [PieceSubtree::Loose(..)] => self.loose.len() == from + 1,
            [PieceSubtree::Whole(node)] => node.size().leaves == 1,
            _ => false,
        };
        if is_leaf {
            return Err(ProofRefusal::NotCompact.into());
        }
        let is_loose = children.iter().all(|child| matches!(child, PieceSubtree::Loose(..)));
        let bytes = self.values.len() - self.value_start_offset(from);
        if is_loose && (SubtreeSize { leaves: self.loose.len() - from, bytes }).fits_in_bucket() {
            return Ok(PieceSubtree::Loose(from));
        }

        let depth = self.path.len() + 1;
        let is_complete = children.iter().all(PieceSubtree::is_complete);
        let (hashes, nodes) = self.finish_siblings(children, depth);
        let hash = node_hash(mask, hashes);
        if !is_complete {
            self.grown.nodes.extend(nodes.into_iter().map(|node| (depth, node)));
            return Ok(PieceSubtree::Part(hash));
        }
        Ok(PieceSubtree::Whole(Arc::new(TrieNode::Branch(BranchNode::with_known_hash(
            hash, mask, nodes,
        )))))
    }

    /// Where the value of a loose leaf begins.
    fn value_start_offset(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.loose[before].1)
    }

    /// The hashes of neighbours at `depth`, the last ones that were read, and the nodes of the complete neighbours.
    fn finish_siblings(
        &mut self,
        seen: Vec<PieceSubtree>,
        depth: usize,
    ) -> (Vec<Id>, Vec<Arc<TrieNode>>) {
        let mut bounds: Vec<usize> =
            seen.iter().filter_map(PieceSubtree::first_loose_leaf).collect();
        bounds.push(self.loose.len());
        let mut buckets = self.pack_leaves_into_buckets(&bounds, depth).into_iter();

        let mut hashes = Vec::with_capacity(seen.len());
        let mut nodes = Vec::with_capacity(seen.len());
        for seen in seen {
            let node = match seen {
                PieceSubtree::Whole(node) => node,
                PieceSubtree::Loose(_) => buckets.next().expect("each loose subtree has a bucket"),
                PieceSubtree::Part(hash) | PieceSubtree::Hidden(hash) => {
                    hashes.push(hash);
                    continue;
                }
            };
            hashes.push(node.hash());
            nodes.push(node);
        }
        (hashes, nodes)
    }

    /// Moves the loose leaves between each two bounds into a bucket. The last bound is the end of the loose leaves.
    ///
    /// The reader has checked the place of each leaf, and that no branch is needless. So the leaves determine the branches.
    fn pack_leaves_into_buckets(&mut self, bounds: &[usize], depth: usize) -> Vec<Arc<TrieNode>> {
        let first = bounds[0];
        let value = |at: usize| &self.values[self.value_start_offset(at)..self.loose[at].1];
        let rows: Vec<LeafKeyValue> =
            (first..self.loose.len()).map(|at| (&self.loose[at].0, value(at))).collect();
        let subtrees: Vec<SubtreeLeaves> = bounds
            .windows(2)
            .map(|ends| (&rows[ends[0] - first..ends[1] - first], depth))
            .collect();

        let bucket = |(ends, hash): (&[usize], Id)| {
            let leaves = &self.loose[ends[0]..ends[1]];
            let bucket = LeafBucket::from_keys_and_values(
                hash,
                leaves,
                self.value_start_offset(ends[0]),
                &self.values,
            );
            Arc::new(TrieNode::Bucket(bucket))
        };
        let buckets = bounds.windows(2).zip(subtree_hashes(&subtrees)).map(bucket).collect();

        self.values.truncate(self.value_start_offset(first));
        self.loose.truncate(first);
        buckets
    }

    /// Keeps a subtree at the current path, if it is complete. Returns its hash.
    fn store_if_complete(&mut self, seen: PieceSubtree) -> Id {
        let depth = self.path.len();
        let (hashes, nodes) = self.finish_siblings(vec![seen], depth);
        self.grown.nodes.extend(nodes.into_iter().map(|node| (depth, node)));
        hashes[0]
    }
}
