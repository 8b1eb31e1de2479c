//! The open operations on one register as a tree, in which each operation hangs below the operation that it builds on (G10).
//!
//! A chain of changes of the roster can have thousands of operations. Reports ask about each of them, and the tree answers
//! without a walk along the chain.

use std::collections::BTreeMap;

use super::*;

pub(super) struct OperationTree {
    /// The operations that replace each version, in the order of their ids.
    children: BTreeMap<Id, Vec<Id>>,
    /// Each operation is followed by the operations that build on it.
    preorder: Vec<Id>,
    /// Each operation follows the operations that build on it.
    postorder: Vec<Id>,
    places: BTreeMap<Id, TreePosition>,
}

/// Where an operation is in the tree.
#[derive(Clone, Copy)]
struct TreePosition {
    /// The operations before this position of the postorder are on other branches.
    earlier_branches: usize,
    /// The operations from this position of the preorder on are on other branches.
    later_branches: usize,
    is_rooted: bool,
}

/// A step of the walk that orders the operations. A stack of steps replaces recursion, because chains are long.
enum WalkStep {
    Enter { id: Id, depth: usize, is_rooted: bool },
    Leave(Id),
}

impl OperationTree {
    pub(crate) fn new(page: &Governance, register: &Register) -> OperationTree {
        let sealed = page.sealed_version(register);
        let mut children: BTreeMap<Id, Vec<Id>> = BTreeMap::new();
        let mut visits = Vec::new();

        for proposal in page.proposals_on(register) {
            let id = proposal.statement.id();
            let parent = proposal.operation().change.parent();
            children.entry(parent).or_default().push(id);

            if page.proposal(&parent).is_none_or(|parent| parent.register() != *register) {
                visits.push(WalkStep::Enter { id, depth: 0, is_rooted: parent == sealed });
            }
        }
        visits.reverse();

        let mut preorder = Vec::new();
        let mut postorder = Vec::new();
        let mut places: BTreeMap<Id, TreePosition> = BTreeMap::new();
        while let Some(visit) = visits.pop() {
            match visit {
                WalkStep::Enter { id, depth, is_rooted } => {
                    let earlier_branches = postorder.len();
                    places.insert(
                        id,
                        TreePosition { earlier_branches, later_branches: 0, is_rooted },
                    );
                    preorder.push(id);
                    visits.push(WalkStep::Leave(id));

                    let holds_slot = page.proposal(&id).is_some_and(|open| page.holds_slot(open));
                    let is_rooted = is_rooted && holds_slot && depth < chain_max(register);
                    for child in children.get(&id).into_iter().flatten().rev() {
                        visits.push(WalkStep::Enter { id: *child, depth: depth + 1, is_rooted });
                    }
                }
                WalkStep::Leave(id) => {
                    postorder.push(id);
                    places.entry(id).and_modify(|place| place.later_branches = preorder.len());
                }
            }
        }
        OperationTree { children, preorder, postorder, places }
    }

    /// All operations. Each comes after the operation that it builds on.
    pub(crate) fn parents_first(&self) -> &[Id] {
        &self.preorder
    }

    /// The operations that replace a version.
    pub(crate) fn children(&self, version: &Id) -> &[Id] {
        self.children.get(version).map_or(&[], Vec::as_slice)
    }

    /// Whether a chain of operations that hold their slots leads from the sealed version to this operation.
    pub(crate) fn is_rooted(&self, id: &Id) -> bool {
        self.places.get(id).is_some_and(|place| place.is_rooted)
    }

    /// The operations that neither build on this operation, nor lead to it.
    pub(crate) fn other_branches(&self, id: &Id) -> impl Iterator<Item = &Id> + use<'_> {
        self.places.get(id).into_iter().flat_map(move |place| {
            let earlier = &self.postorder[..place.earlier_branches];
            earlier.iter().chain(&self.preorder[place.later_branches..])
        })
    }
}

/// The longest chain of operations on a register that is followed.
pub(super) fn chain_max(register: &Register) -> usize {
    match register {
        Register::Entry(_) => SOFT_CHAIN_MAX,
        Register::Roster => ROSTER_CHAIN_MAX,
    }
}
