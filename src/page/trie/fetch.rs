//! Downloads a trie of which only the root is known, piece by piece (N5).
//!
//! Local subtrees are found by their hashes and not requested. Different peers can send different
//! subtrees at once, in any order. Every piece is checked on arrival, so memory holds only verified
//! data. Callers choose the peers and handle timeouts.

use std::{collections::BTreeMap, sync::Arc};

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

use super::{
    LeafIter, Nodes, Path, Piece, ProofRefusal, Subtree, Trie, TrieNode, edit::build_from_children,
    insert_subtree, nibble, node::SubtreeSize, piece::verify_and_build_subtrees,
};
use crate::limits::PIECE_BYTES_MAX;

/// A subtree to request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Want {
    pub path: Path,
    /// The hash of the subtree.
    pub hash: Id,
    /// The wanted size of the piece; 0 requests one level, for a node that has most of the subtree.
    pub bytes_max: u32,
}

/// A partly downloaded trie.
#[derive(Clone)]
pub struct Fetch {
    root: Id,
    /// Tries that may contain some of its subtrees: the local one, and leaves fetched for an
    /// earlier root.
    sources: [Trie; 2],
    /// Missing subtrees with their hashes: `waiting` for a request, or `asked` from a peer.
    waiting: BTreeMap<Path, Id>,
    asked: BTreeMap<Path, Id>,
    /// Verified leaves and local subtrees, each with its depth.
    parts: Vec<(usize, Arc<TrieNode>)>,
    fetched_bytes: u64,
}

/// Verified leaves that a fetch received. They share their memory with it.
#[derive(Clone, Default)]
pub struct FetchedLeaves {
    /// Complete subtrees, each with its depth.
    parts: Vec<(usize, Arc<TrieNode>)>,
    bytes: usize,
}

impl FetchedLeaves {
    /// The pairs, in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (&Id, &[u8])> {
        LeafIter::new(self.parts.iter().rev().map(|(_, node)| Subtree::Node(node)).collect())
    }

    /// Whether there is no leaf.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// The bytes of all values.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The number of leaves.
    pub fn leaf_count(&self) -> usize {
        self.parts.iter().map(|(_, node)| node.size().leaves).sum()
    }

    /// Adds leaves from another part of the trie.
    pub fn extend(&mut self, later: FetchedLeaves) {
        self.parts.extend(later.parts);
        self.bytes += later.bytes;
    }
}

impl Trie {
    /// Adds leaves that were fetched. Of equal keys the last one counts.
    pub fn add(&mut self, fetched: &FetchedLeaves) {
        self.add_all(&Trie { root: assemble_subtrees(&fetched.parts) });
    }

    /// Adds all leaves of another trie. Of equal keys the new one counts.
    pub fn add_all(&mut self, other: &Trie) {
        other.root.iter().for_each(|node| self.insert_subtree(0, node));
    }
}

/// The value of [`Fetch::share`] for the whole trie.
pub const WHOLE: u64 = 1 << 60;

impl Fetch {
    /// Starts the download of the trie with this root. Subtrees of `mine` are not requested.
    pub fn new(root: Id, mine: Trie) -> Fetch {
        Fetch::resumed(root, mine, Trie::default())
    }

    /// [`Fetch::new`] with leaves that were fetched and stored before, for this root or another.
    pub fn resumed(root: Id, mine: Trie, stashed: Trie) -> Fetch {
        let mut fetch = Fetch {
            root,
            sources: [mine, stashed],
            waiting: BTreeMap::new(),
            asked: BTreeMap::new(),
            parts: Vec::new(),
            fetched_bytes: 0,
        };
        if root != Trie::default().root() {
            fetch.reuse_or_queue_subtree(Path::ROOT, root);
        }
        fetch
    }

    /// The root of the wanted trie.
    pub fn root(&self) -> Id {
        self.root
    }

    /// At most `most` subtrees to request next. Each is returned once, unless its request failed.
    pub fn next(&mut self, most: usize) -> Vec<Want> {
        let mut wants = Vec::new();
        while wants.len() < most
            && let Some((path, hash)) = self.waiting.pop_first()
        {
            wants.push(Want { bytes_max: self.request_bytes_max(&path), path: path.clone(), hash });
            self.asked.insert(path, hash);
        }
        wants
    }

    /// With an older local state, each request covers one level: that finds the differences.
    fn request_bytes_max(&self, path: &Path) -> u32 {
        let has_several =
            |trie: &Trie| trie.subtree_at(path).is_some_and(|tree| tree.single_leaf().is_none());
        if self.sources.iter().any(has_several) { 0 } else { PIECE_BYTES_MAX }
    }

    /// Adds a peer's answer. Returns its new leaves, to be stored; none if this subtree was already
    /// complete.
    ///
    /// # Errors
    /// A [`ProofRefusal`] when the piece is not the requested one, which is then still missing.
    pub fn take(&mut self, path: &Path, piece: Piece) -> Result<Vec<(Id, Vec<u8>)>, ProofRefusal> {
        let fetched = self.take_nodes(path, &mut piece.parts().iter())?;
        Ok(fetched.iter().map(|(key, value)| (*key, value.to_vec())).collect())
    }

    /// As [`Fetch::take`], without copies of the leaves.
    ///
    /// # Errors
    /// As [`Fetch::take`], and when the nodes cannot be read.
    pub fn take_nodes<N: Nodes>(
        &mut self,
        path: &Path,
        nodes: &mut N,
    ) -> Result<FetchedLeaves, N::Refusal> {
        let Some(expected) = self.asked.get(path).or_else(|| self.waiting.get(path)).copied()
        else {
            return Ok(FetchedLeaves::default());
        };
        let grown =
            verify_and_build_subtrees(nodes, path, &expected).inspect_err(|_| self.failed(path))?;
        self.asked.remove(path);
        self.waiting.remove(path);
        let size: SubtreeSize = grown.nodes.iter().map(|(_, node)| node.size()).sum();
        self.fetched_bytes += (size.bytes + 32 * size.leaves) as u64;
        self.parts.extend(grown.nodes.iter().cloned());
        for (path, hash) in grown.hidden {
            self.fetched_bytes += hash.as_bytes().len() as u64;
            self.reuse_or_queue_subtree(path, hash);
        }
        Ok(FetchedLeaves { parts: grown.nodes, bytes: size.bytes })
    }

    /// Whether a subtree with this hash is missing at this path. After a second request, or a
    /// change of the root, another one may be missing there, or none.
    pub fn lacks(&self, path: &Path, hash: &Id) -> bool {
        self.asked.get(path).or_else(|| self.waiting.get(path)) == Some(hash)
    }

    /// Marks a request as failed: the subtree will be requested again.
    pub fn failed(&mut self, path: &Path) {
        if let Some(hash) = self.asked.remove(path) {
            self.waiting.insert(path.clone(), hash);
        }
    }

    fn reuse_or_queue_subtree(&mut self, path: Path, hash: Id) {
        let depth = path.len();
        let mut found = self.sources.iter().filter_map(|trie| trie.subtree_at(&path));
        match found.find(|tree| tree.hash(depth) == hash).map(|tree| tree.to_node(depth)) {
            Some(node) => self.parts.push((depth, node)),
            None => drop(self.waiting.insert(path, hash)),
        }
    }

    /// Continues with another root, and keeps all local and fetched subtrees.
    #[must_use]
    pub fn retarget(self, root: Id) -> Fetch {
        let [mine, mut fetched] = self.sources;
        fetched.add_all(&Trie { root: assemble_subtrees(&self.parts) });
        let fetched_bytes = self.fetched_bytes;
        Fetch { fetched_bytes, ..Fetch::resumed(root, mine, fetched) }
    }

    /// Whether no subtree is missing.
    pub fn is_complete(&self) -> bool {
        self.waiting.is_empty() && self.asked.is_empty()
    }

    /// The complete trie.
    ///
    /// # Errors
    /// The fetch itself, to continue with. If it [is complete](Fetch::is_complete), the root does
    /// not belong to any trie that insertions can produce.
    pub fn finish(self) -> Result<Trie, Box<Fetch>> {
        if !self.is_complete() {
            return Err(Box::new(self));
        }
        let trie = Trie { root: assemble_subtrees(&self.parts) };
        if trie.root() == self.root { Ok(trie) } else { Err(Box::new(self)) }
    }

    /// The number of missing subtrees that are not requested yet.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Whether there is nothing local to compare with, so that the whole trie is requested.
    pub fn is_new_copy(&self) -> bool {
        self.sources.iter().all(Trie::is_empty)
    }

    /// Bytes of verified keys, values and hashes, for this root and earlier ones.
    pub fn done_bytes(&self) -> u64 {
        self.fetched_bytes
    }

    /// The approximate share of the trie that is complete, out of [`WHOLE`].
    pub fn share(&self) -> u64 {
        let lacking = self.waiting.keys().chain(self.asked.keys());
        // Deeper subtrees are too small to count.
        WHOLE - lacking.map(|path| WHOLE >> (4 * path.len().min(15))).sum::<u64>().min(WHOLE)
    }
}

/// The trie of subtrees that belong at these depths or below. Of equal keys the last one counts.
fn assemble_subtrees(parts: &[(usize, Arc<TrieNode>)]) -> Option<Arc<TrieNode>> {
    let mut sorted: Vec<OrderedSubtree> = parts
        .iter()
        .enumerate()
        .map(|(order, (at, node))| OrderedSubtree { first: node.first_key(), order, at: *at, node })
        .collect();
    sorted.sort_unstable_by_key(|part| (part.first, part.order));
    (!sorted.is_empty()).then(|| assemble_sorted(&sorted, 0))
}

/// A subtree with its first key, its place in the order of arrival, and its depth.
struct OrderedSubtree<'n> {
    first: &'n Id,
    order: usize,
    at: usize,
    node: &'n Arc<TrieNode>,
}

/// The subtree at `depth` of parts that agree before it.
fn assemble_sorted(parts: &[OrderedSubtree], depth: usize) -> Arc<TrieNode> {
    if parts.iter().any(|part| part.at <= depth) {
        // One alone, or some that overlap.
        let mut parts: Vec<&OrderedSubtree> = parts.iter().collect();
        parts.sort_unstable_by_key(|part| part.order);
        let whole = |below: Option<Arc<TrieNode>>, part: &&OrderedSubtree| {
            Some(insert_subtree(below.as_ref(), part.node, part.at, depth))
        };
        if let Some(node) = parts.iter().fold(None, whole) {
            return node;
        }
    }
    let mut mask = 0;
    let mut children = Vec::with_capacity(16);
    for group in parts.chunk_by(|a, b| nibble(a.first, depth) == nibble(b.first, depth)) {
        mask |= 1 << nibble(group[0].first, depth);
        children.push(assemble_sorted(group, depth + 1));
    }
    children.shrink_to_fit();
    build_from_children(mask, children, depth)
}

#[cfg(test)]
mod tests;
