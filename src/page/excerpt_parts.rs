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

use serde::{Deserialize, Serialize};

use super::{
    participant_key, read_seat,
    trie::{DEPTH_MAX, Excerpt, ExcerptNode, Path, ProofRefusal, branch_digest, nibbles},
    trie_codec::{PartsRefusal, PieceRefusal, read_id, read_length, take, write_length},
};
use crate::{id::Id, key::PublicKey};

const HIDDEN: u8 = 0;
const BRANCH: u8 = 1;
const LEAF: u8 = 2;
const SEAT: u8 = 3;
const SAME: u8 = 4;
const LATER: u8 = 5;

/// The longest value that an outline has in place of its digest (choice: a seat without a presence).
const OUTLINED_VALUE_BYTES_MAX: usize = 80;
/// The memory that stored excerpts may take when they are read (choice: far above what a node keeps).
const STORED_MEMORY_MAX: usize = 2047 * 1024 * 1024;

/// A subtree that the receiver lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WantedPart {
    pub path: Path,
    pub digest: Id,
    /// Whether only the digests of its children are wanted, because the receiver may have most of the children.
    pub is_outline: bool,
}

/// Encodes a part of about `bytes_max` at most. `None` if the excerpt lacks that subtree.
pub(crate) fn write_part(
    excerpt: &Excerpt,
    wanted: &WantedPart,
    base: Option<&Excerpt>,
    bytes_max: usize,
) -> Option<Vec<u8>> {
    let node = excerpt.root().at(&wanted.path).filter(|node| node.digest() == wanted.digest)?;
    let base = base.and_then(|base| base.root().at(&wanted.path));

    let mut writer = Writer { out: Vec::new(), bytes_max, is_outline: wanted.is_outline };
    writer.write(node, base, wanted.path.len());
    Some(writer.out)
}

/// Encodes whole excerpts, each with the previous excerpt as its base.
pub(crate) fn write_all(excerpts: &[Excerpt]) -> Vec<u8> {
    let mut writer = Writer { out: Vec::new(), bytes_max: usize::MAX, is_outline: false };
    let mut base = None;
    for excerpt in excerpts {
        writer.write(excerpt.root(), base, 0);
        base = Some(excerpt.root());
    }
    writer.out
}

/// Reads what [`write_all`] wrote. This proves nothing yet.
pub(crate) fn read_all(bytes: &[u8]) -> Option<Vec<Excerpt>> {
    let mut reader = Reader { rest: bytes, sources: &[], memory: 0, memory_max: STORED_MEMORY_MAX };
    let mut excerpts: Vec<Excerpt> = Vec::new();
    while !reader.rest.is_empty() {
        let base = excerpts.last().map(Excerpt::root);
        let Slot::Complete(root) = reader.read(&Path::ROOT, base).ok()? else { return None };

        reader.count(size_of::<Excerpt>()).ok()?;
        excerpts.push(Excerpt::with_root(root));
    }
    Some(excerpts)
}

struct Writer {
    out: Vec<u8>,
    bytes_max: usize,
    is_outline: bool,
}

impl Writer {
    fn write(&mut self, node: &ExcerptNode, base: Option<&ExcerptNode>, depth: usize) {
        match node {
            _ if base == Some(node) => self.out.push(SAME),
            ExcerptNode::Hidden(hash) => self.write_id(HIDDEN, hash),
            ExcerptNode::Leaf(leaf) => {
                if seat_key(&leaf.value) == Some(leaf.key) {
                    self.out.push(SEAT);
                } else {
                    self.write_id(LEAF, &leaf.key);
                }
                write_length(leaf.value.len(), &mut self.out);
                self.out.extend_from_slice(&leaf.value);
            }
            ExcerptNode::Branch(branch) => {
                self.out.push(BRANCH);
                self.out.extend(branch.mask.to_be_bytes());

                for (n, child) in node.children() {
                    let base = base.and_then(|base| base.below(n, depth));
                    if self.postpones(child) && base != Some(child) {
                        self.write_id(LATER, &child.digest());
                    } else {
                        self.write(child, base, depth + 1);
                    }
                }
            }
        }
    }

    fn postpones(&self, child: &ExcerptNode) -> bool {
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
    Some(participant_key(&PublicKey::admitted_before(key)))
}

/// A subtree of an excerpt that is being fetched.
enum Slot {
    Missing(Id),
    /// A branch with an incomplete child.
    Open(u16, Vec<Slot>),
    Complete(ExcerptNode),
}

impl Slot {
    fn branch(mask: u16, children: Vec<Slot>) -> Slot {
        let complete = children.iter().map(|child| match child {
            Slot::Complete(node) => Some(node.clone()),
            _ => None,
        });
        match complete.collect() {
            Some(nodes) => Slot::Complete(ExcerptNode::branch(mask, nodes)),
            None => Slot::Open(mask, children),
        }
    }

    /// The subtree with this digest from one of the sources, or a missing subtree.
    fn find(path: &Path, digest: Id, sources: &[Excerpt]) -> Slot {
        let mut nodes = sources.iter().rev().filter_map(|source| source.root().at(path));
        let found = nodes.find(|node| node.digest() == digest);
        found.map_or(Slot::Missing(digest), |node| Slot::Complete(node.clone()))
    }

    fn digest(&self) -> Id {
        match self {
            Slot::Missing(digest) => *digest,
            Slot::Open(mask, children) => branch_digest(*mask, children.iter().map(Slot::digest)),
            Slot::Complete(node) => node.digest(),
        }
    }

    fn add_missing(&self, path: &Path, most: usize, found: &mut Vec<(Path, Id)>) {
        match self {
            _ if found.len() >= most => {}
            Slot::Missing(digest) => found.push((path.clone(), *digest)),
            Slot::Open(mask, children) => {
                for (n, child) in nibbles(*mask).zip(children) {
                    child.add_missing(&path.child(n), most, found);
                }
            }
            Slot::Complete(_) => {}
        }
    }

    /// Replaces the missing subtree at the end of `path`, if there is such a subtree.
    fn fill(&mut self, path: &mut dyn Iterator<Item = usize>, part: Slot) {
        match (path.next(), &mut *self) {
            (None, Slot::Missing(_)) => *self = part,
            (Some(wanted), Slot::Open(mask, children)) => {
                let Some(position) = nibbles(*mask).position(|n| n == wanted) else { return };
                children[position].fill(path, part);
                *self = Slot::branch(*mask, std::mem::take(children));
            }
            _ => {}
        }
    }

    /// The subtree, with arbitrary hashes in place of what is missing.
    fn to_node(&self) -> ExcerptNode {
        match self {
            Slot::Missing(_) => ExcerptNode::Hidden(Id::ZERO),
            Slot::Open(mask, children) => {
                ExcerptNode::branch(*mask, children.iter().map(Slot::to_node).collect())
            }
            Slot::Complete(node) => node.clone(),
        }
    }
}

struct Reader<'a> {
    rest: &'a [u8],
    sources: &'a [Excerpt],
    /// The memory of the new nodes so far.
    memory: usize,
    memory_max: usize,
}

impl Reader<'_> {
    fn read(&mut self, path: &Path, base: Option<&ExcerptNode>) -> Result<Slot, PieceRefusal> {
        let node = match take(&mut self.rest, 1)?[0] {
            HIDDEN => ExcerptNode::Hidden(read_id(&mut self.rest)?),
            BRANCH => return self.read_branch(path, base),
            kind @ (LEAF | SEAT) => self.read_leaf(kind, path)?,
            SAME => base.ok_or(ProofRefusal::Siblings)?.clone(),
            LATER => return Ok(Slot::find(path, read_id(&mut self.rest)?, self.sources)),
            kind => return Err(PartsRefusal::UnknownKind(kind).into()),
        };
        Ok(Slot::Complete(node))
    }

    fn read_branch(
        &mut self,
        path: &Path,
        base: Option<&ExcerptNode>,
    ) -> Result<Slot, PieceRefusal> {
        let mask = take(&mut self.rest, 2)?;
        let mask = u16::from_be_bytes([mask[0], mask[1]]);
        if mask == 0 {
            return Err(ProofRefusal::NotCompact.into());
        }
        if path.len() == DEPTH_MAX {
            return Err(ProofRefusal::TooLong.into());
        }

        // The branch itself takes about as much as four children.
        self.count((4 + mask.count_ones() as usize) * size_of::<Slot>())?;

        let mut children = Vec::new();
        for n in nibbles(mask) {
            let base = base.and_then(|base| base.below(n, path.len()));
            children.push(self.read(&path.child(n), base)?);
        }
        Ok(Slot::branch(mask, children))
    }

    fn read_leaf(&mut self, kind: u8, path: &Path) -> Result<ExcerptNode, PieceRefusal> {
        let key = if kind == LEAF { Some(read_id(&mut self.rest)?) } else { None };
        let length = read_length(&mut self.rest)?;
        let value = take(&mut self.rest, length)?;

        let key = key.or_else(|| seat_key(value)).filter(|key| path.leads_to(key));
        let leaf = ExcerptNode::leaf(key.ok_or(ProofRefusal::ForeignLeaf)?, value.into());
        self.count(leaf.own_memory())?;
        Ok(leaf)
    }

    fn count(&mut self, memory: usize) -> Result<(), PartsRefusal> {
        self.memory += memory;
        if self.memory > self.memory_max {
            return Err(PartsRefusal::TooLarge(self.memory_max));
        }
        Ok(())
    }
}

/// An excerpt that is being fetched. Subtrees that any of the `sources` has in the same place are not requested.
pub(crate) struct ExcerptFetch(Slot);

impl ExcerptFetch {
    pub(crate) fn new(digest: Id, sources: &[Excerpt]) -> ExcerptFetch {
        ExcerptFetch(Slot::find(&Path::ROOT, digest, sources))
    }

    /// The first missing subtrees. A subtree is wanted as an outline if one of `similar` has a branch there.
    pub(crate) fn wanted(&self, most: usize, similar: &[Excerpt]) -> Vec<WantedPart> {
        let mut missing = Vec::new();
        self.0.add_missing(&Path::ROOT, most, &mut missing);

        let wanted = |(path, digest): (Path, Id)| {
            let mut nodes = similar.iter().filter_map(|excerpt| excerpt.root().at(&path));
            let is_outline = nodes.any(|node| matches!(node, ExcerptNode::Branch(_)));
            WantedPart { path, digest, is_outline }
        };
        missing.into_iter().map(wanted).collect()
    }

    /// Verifies a part and adds it. Returns the memory of its new nodes.
    pub(crate) fn take(
        &mut self,
        wanted: &WantedPart,
        bytes: &[u8],
        base: Option<&Excerpt>,
        sources: &[Excerpt],
        memory_max: usize,
    ) -> Result<usize, PieceRefusal> {
        let mut reader = Reader { rest: bytes, sources, memory: 0, memory_max };
        let part = reader.read(&wanted.path, base.and_then(|base| base.root().at(&wanted.path)))?;

        // A part that only repeats its digest would never end.
        if !reader.rest.is_empty() || matches!(part, Slot::Missing(_)) {
            return Err(ProofRefusal::Siblings.into());
        }
        if part.digest() != wanted.digest {
            return Err(ProofRefusal::OtherRoot.into());
        }

        self.0.fill(&mut wanted.path.nibbles(), part);
        Ok(reader.memory)
    }

    pub(crate) fn is_complete(&self) -> bool {
        matches!(self.0, Slot::Complete(_))
    }

    /// The excerpt. Until it is complete it proves nothing, and is only a source for another fetch.
    pub(crate) fn to_excerpt(&self) -> Excerpt {
        Excerpt::with_root(self.0.to_node())
    }
}
