//! Encodes excerpts in parts, without what the receiver has already (N20).
//!
//! A part is a subtree of an excerpt in preorder. It is named by its path and its digest, so each part is verified when it
//! arrives, and any peer that has the subtree can send it.
//!
//! ```text
//! node   0 hash | 1 mask | 2 key value | 3 value | 4 | 5 digest
//! value  length bytes
//! ```
//! The kinds are: hidden, branch, leaf, a seat's leaf without its key, the node of the base excerpt in the same place, and a
//! subtree that is left for a later part. Masks and lengths are encoded as in [`super::trie_codec`].

use djdns_base::{id::Id, key::PublicKey};
use serde::{Deserialize, Serialize};

use super::{
    participant_key, read_seat,
    trie::{DEPTH_MAX, Excerpt, ExcerptNode, Path, ProofRefusal, branch_digest, nibbles_in_mask},
    trie_codec::{PartsRefusal, PieceRefusal, read_id, read_length, take_bytes, write_length},
};

const TAG_HIDDEN: u8 = 0;
const TAG_BRANCH: u8 = 1;
const TAG_LEAF: u8 = 2;
const TAG_SEAT: u8 = 3;
const TAG_SAME_AS_BASE: u8 = 4;
const TAG_POSTPONED: u8 = 5;

/// The longest value that an outline has in place of its digest (choice: a seat without a presence).
const OUTLINED_VALUE_BYTES_MAX: usize = 80;
/// The memory that stored excerpts may take when they are read (choice: far above what a node keeps).
const STORED_MEMORY_MAX: usize = 2047 * 1024 * 1024;

/// A subtree that the receiver lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingSubtree {
    pub path: Path,
    pub digest: Id,
    /// Whether only the digests of its children are wanted, because the receiver may have most of the children.
    pub is_outline: bool,
}

/// Encodes a part of about `bytes_max` at most. `None` if the excerpt lacks that subtree.
pub fn write_part(
    excerpt: &Excerpt,
    wanted: &MissingSubtree,
    base: Option<&Excerpt>,
    bytes_max: usize,
) -> Option<Vec<u8>> {
    let node =
        excerpt.root().node_at_path(&wanted.path).filter(|node| node.digest() == wanted.digest)?;
    let base = base.and_then(|base| base.root().node_at_path(&wanted.path));

    let mut writer = ExcerptEncoder { out: Vec::new(), bytes_max, is_outline: wanted.is_outline };
    writer.write_node(node, base, wanted.path.len());
    Some(writer.out)
}

/// Encodes whole excerpts, each with the previous excerpt as its base.
pub fn encode_excerpts(excerpts: &[Excerpt]) -> Vec<u8> {
    let mut writer = ExcerptEncoder { out: Vec::new(), bytes_max: usize::MAX, is_outline: false };
    let mut base = None;
    for excerpt in excerpts {
        writer.write_node(excerpt.root(), base, 0);
        base = Some(excerpt.root());
    }
    writer.out
}

/// Reads what [`encode_excerpts`] wrote. This proves nothing yet.
pub fn decode_excerpts(bytes: &[u8]) -> Option<Vec<Excerpt>> {
    let mut reader =
        ExcerptDecoder { rest: bytes, sources: &[], memory: 0, memory_max: STORED_MEMORY_MAX };
    let mut excerpts: Vec<Excerpt> = Vec::new();
    while !reader.rest.is_empty() {
        let base = excerpts.last().map(Excerpt::root);
        let PartialSubtree::Complete(root) = reader.read_node(&Path::ROOT, base).ok()? else {
            return None;
        };

        reader.charge_memory(size_of::<Excerpt>()).ok()?;
        excerpts.push(Excerpt::from_root(root));
    }
    Some(excerpts)
}

struct ExcerptEncoder {
    out: Vec<u8>,
    bytes_max: usize,
    is_outline: bool,
}

impl ExcerptEncoder {
    fn write_node(&mut self, node: &ExcerptNode, base: Option<&ExcerptNode>, depth: usize) {
        match node {
            _ if base == Some(node) => self.out.push(TAG_SAME_AS_BASE),
            ExcerptNode::Hidden(hash) => self.write_id(TAG_HIDDEN, hash),
            ExcerptNode::Leaf(leaf) => {
                if seat_key(&leaf.value) == Some(leaf.key) {
                    self.out.push(TAG_SEAT);
                } else {
                    self.write_id(TAG_LEAF, &leaf.key);
                }
                write_length(leaf.value.len(), &mut self.out);
                self.out.extend_from_slice(&leaf.value);
            }
            ExcerptNode::Branch(branch) => {
                self.out.push(TAG_BRANCH);
                self.out.extend(branch.mask.to_be_bytes());

                for (n, child) in node.children() {
                    let base = base.and_then(|base| base.child_at(n, depth));
                    if self.should_postpone(child) && base != Some(child) {
                        self.write_id(TAG_POSTPONED, &child.digest());
                    } else {
                        self.write_node(child, base, depth + 1);
                    }
                }
            }
        }
    }

    fn should_postpone(&self, child: &ExcerptNode) -> bool {
        let is_full = self.out.len() >= self.bytes_max;
        match child {
            ExcerptNode::Hidden(_) => false,
            ExcerptNode::Leaf(leaf) if leaf.value.len() <= OUTLINED_VALUE_BYTES_MAX => false,
            ExcerptNode::Leaf(_) | ExcerptNode::Branch(_) => is_full || self.is_outline,
        }
    }

    fn write_id(&mut self, kind: u8, id: &Id) {
        self.out.push(kind);
        self.out.extend(id.as_bytes());
    }
}

/// The key at which a state has this value, if the value is a seat.
fn seat_key(value: &[u8]) -> Option<Id> {
    let (key, _) = read_seat(value).ok()?;
    Some(participant_key(&PublicKey::from_prevalidated(key)))
}

/// A subtree of an excerpt that is being fetched.
enum PartialSubtree {
    Missing(Id),
    /// A branch with an incomplete child.
    Open(u16, Vec<PartialSubtree>),
    Complete(ExcerptNode),
}

impl PartialSubtree {
    fn new_branch(mask: u16, children: Vec<PartialSubtree>) -> PartialSubtree {
        let complete = children.iter().map(|child| match child {
            PartialSubtree::Complete(node) => Some(node.clone()),
            _ => None,
        });
        match complete.collect() {
            Some(nodes) => PartialSubtree::Complete(ExcerptNode::new_branch(mask, nodes)),
            None => PartialSubtree::Open(mask, children),
        }
    }

    /// The subtree with this digest from one of the sources, or a missing subtree.
    fn find_in_sources(path: &Path, digest: Id, sources: &[Excerpt]) -> PartialSubtree {
        let mut nodes = sources.iter().rev().filter_map(|source| source.root().node_at_path(path));
        let found = nodes.find(|node| node.digest() == digest);
        found.map_or(PartialSubtree::Missing(digest), |node| PartialSubtree::Complete(node.clone()))
    }

    fn digest(&self) -> Id {
        match self {
            PartialSubtree::Missing(digest) => *digest,
            PartialSubtree::Open(mask, children) => {
                branch_digest(*mask, children.iter().map(PartialSubtree::digest))
            }
            PartialSubtree::Complete(node) => node.digest(),
        }
    }

    fn collect_missing(&self, path: &Path, most: usize, found: &mut Vec<(Path, Id)>) {
        match self {
            _ if found.len() >= most => {}
            PartialSubtree::Missing(digest) => found.push((path.clone(), *digest)),
            PartialSubtree::Open(mask, children) => {
                for (n, child) in nibbles_in_mask(*mask).zip(children) {
                    child.collect_missing(&path.child(n), most, found);
                }
            }
            PartialSubtree::Complete(_) => {}
        }
    }

    /// Replaces the missing subtree at the end of `path`, if there is such a subtree.
    fn fill_missing(&mut self, path: &mut dyn Iterator<Item = usize>, part: PartialSubtree) {
        match (path.next(), &mut *self) {
            (None, PartialSubtree::Missing(_)) => *self = part,
            (Some(wanted), PartialSubtree::Open(mask, children)) => {
                let Some(position) = nibbles_in_mask(*mask).position(|n| n == wanted) else {
                    return;
                };
                children[position].fill_missing(path, part);
                *self = PartialSubtree::new_branch(*mask, std::mem::take(children));
            }
            _ => {}
        }
    }

    /// The subtree, with arbitrary hashes in place of what is missing.
    fn to_node(&self) -> ExcerptNode {
        match self {
            PartialSubtree::Missing(_) => ExcerptNode::Hidden(Id::ZERO),
            PartialSubtree::Open(mask, children) => ExcerptNode::new_branch(
                *mask,
                children.iter().map(PartialSubtree::to_node).collect(),
            ),
            PartialSubtree::Complete(node) => node.clone(),
        }
    }
}

struct ExcerptDecoder<'a> {
    rest: &'a [u8],
    sources: &'a [Excerpt],
    /// The memory of the new nodes so far.
    memory: usize,
    memory_max: usize,
}

impl ExcerptDecoder<'_> {
    fn read_node(
        &mut self,
        path: &Path,
        base: Option<&ExcerptNode>,
    ) -> Result<PartialSubtree, PieceRefusal> {
        let node = match take_bytes(&mut self.rest, 1)?[0] {
            TAG_HIDDEN => ExcerptNode::Hidden(read_id(&mut self.rest)?),
            TAG_BRANCH => return self.read_branch(path, base),
            kind @ (TAG_LEAF | TAG_SEAT) => self.read_leaf(kind, path)?,
            TAG_SAME_AS_BASE => base.ok_or(ProofRefusal::Siblings)?.clone(),
            TAG_POSTPONED => {
                return Ok(PartialSubtree::find_in_sources(
                    path,
                    read_id(&mut self.rest)?,
                    self.sources,
                ));
            }
            kind => return Err(PartsRefusal::UnknownKind(kind).into()),
        };
        Ok(PartialSubtree::Complete(node))
    }

    fn read_branch(
        &mut self,
        path: &Path,
        base: Option<&ExcerptNode>,
    ) -> Result<PartialSubtree, PieceRefusal> {
        let mask = take_bytes(&mut self.rest, 2)?;
        let mask = u16::from_be_bytes([mask[0], mask[1]]);
        if mask == 0 {
            return Err(ProofRefusal::NotCompact.into());
        }
        if path.len() == DEPTH_MAX {
            return Err(ProofRefusal::TooLong.into());
        }

        // The branch itself takes about as much as four children.
        self.charge_memory((4 + mask.count_ones() as usize) * size_of::<PartialSubtree>())?;

        let mut children = Vec::new();
        for n in nibbles_in_mask(mask) {
            let base = base.and_then(|base| base.child_at(n, path.len()));
            children.push(self.read_node(&path.child(n), base)?);
        }
        Ok(PartialSubtree::new_branch(mask, children))
    }

    fn read_leaf(&mut self, kind: u8, path: &Path) -> Result<ExcerptNode, PieceRefusal> {
        let key = if kind == TAG_LEAF { Some(read_id(&mut self.rest)?) } else { None };
        let length = read_length(&mut self.rest)?;
        let value = take_bytes(&mut self.rest, length)?;

        let key = key.or_else(|| seat_key(value)).filter(|key| path.leads_to(key));
        let leaf = ExcerptNode::new_leaf(key.ok_or(ProofRefusal::ForeignLeaf)?, value.into());
        self.charge_memory(leaf.own_memory())?;
        Ok(leaf)
    }

    fn charge_memory(&mut self, memory: usize) -> Result<(), PartsRefusal> {
        self.memory += memory;
        if self.memory > self.memory_max {
            return Err(PartsRefusal::TooLarge(self.memory_max));
        }
        Ok(())
    }
}

/// An excerpt that is being fetched. Subtrees that any of the `sources` has in the same place are not requested.
pub struct ExcerptFetch(PartialSubtree);

impl ExcerptFetch {
    pub fn new(digest: Id, sources: &[Excerpt]) -> ExcerptFetch {
        ExcerptFetch(PartialSubtree::find_in_sources(&Path::ROOT, digest, sources))
    }

    /// The first missing subtrees. A subtree is wanted as an outline if one of `similar` has a branch there.
    pub fn missing_subtrees(&self, most: usize, similar: &[Excerpt]) -> Vec<MissingSubtree> {
        let mut missing = Vec::new();
        self.0.collect_missing(&Path::ROOT, most, &mut missing);

        let wanted = |(path, digest): (Path, Id)| {
            let mut nodes = similar.iter().filter_map(|excerpt| excerpt.root().node_at_path(&path));
            let is_outline = nodes.any(|node| matches!(node, ExcerptNode::Branch(_)));
            MissingSubtree { path, digest, is_outline }
        };
        missing.into_iter().map(wanted).collect()
    }

    /// Verifies a part and adds it. Returns the memory of its new nodes.
    pub fn verify_and_add_part(
        &mut self,
        wanted: &MissingSubtree,
        bytes: &[u8],
        base: Option<&Excerpt>,
        sources: &[Excerpt],
        memory_max: usize,
    ) -> Result<usize, PieceRefusal> {
        let mut reader = ExcerptDecoder { rest: bytes, sources, memory: 0, memory_max };
        let part = reader.read_node(
            &wanted.path,
            base.and_then(|base| base.root().node_at_path(&wanted.path)),
        )?;

        // A part that only repeats its digest would never end.
        if !reader.rest.is_empty() || matches!(part, PartialSubtree::Missing(_)) {
            return Err(ProofRefusal::Siblings.into());
        }
        if part.digest() != wanted.digest {
            return Err(ProofRefusal::OtherRoot.into());
        }

        self.0.fill_missing(&mut wanted.path.nibbles(), part);
        Ok(reader.memory)
    }

    pub fn is_complete(&self) -> bool {
        matches!(self.0, PartialSubtree::Complete(_))
    }

    /// The excerpt. Until it is complete it proves nothing, and is only a source for another fetch.
    pub fn to_excerpt(&self) -> Excerpt {
        Excerpt::from_root(self.0.to_node())
    }
}
