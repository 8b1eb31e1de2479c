//! One rule of a list in 64 bits, and the depths at which a list has rules.
//!
//! From the top, a rule has 52 bits of its name's hash, its [`Rank`], its [`Reach`], and the number of its list. So sorting brings
//! the rules of one name together. A change of this layout or of the hash needs a new version of the stored form.

use siphasher::sip::SipHasher13;

use crate::limits::BLOCK_LISTS_MAX;

const REACH_SHIFT: u32 = 8;
const RANK_SHIFT: u32 = 10;
const HASH_SHIFT: u32 = 12;
const _: () = assert!(BLOCK_LISTS_MAX <= 1 << REACH_SHIFT);

/// The names that a rule covers. The first two are bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    Name = 1,
    Below = 2,
    NameAndBelow = 3,
}

/// What a rule does. Of the rules that cover a name, the highest rank decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Block,
    Exception,
    ImportantBlock,
    ImportantException,
}

impl Rank {
    pub(super) fn is_exception(self) -> bool {
        matches!(self, Rank::Exception | Rank::ImportantException)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rule(pub(super) u64);

impl Rule {
    pub(super) fn new(wire: &[u8], rank: Rank, reach: Reach) -> Rule {
        Rule(Rule::least_of(wire).0 | (rank as u64) << RANK_SHIFT | (reach as u64) << REACH_SHIFT)
    }

    /// A value that sorts directly before the rules of a name in lower-case wire form.
    #[inline]
    pub(super) fn least_of(wire: &[u8]) -> Rule {
        Rule(SipHasher13::new().hash(wire) >> HASH_SHIFT << HASH_SHIFT)
    }

    pub(super) fn name_hash(self) -> u64 {
        self.0 >> HASH_SHIFT
    }

    pub(super) fn name_and_rank(self) -> u64 {
        self.0 >> RANK_SHIFT
    }

    /// Everything but the number of the list.
    pub(super) fn meaning(self) -> u64 {
        self.0 >> REACH_SHIFT
    }

    pub(super) fn rank(self) -> Rank {
        match self.0 >> RANK_SHIFT & 3 {
            0 => Rank::Block,
            1 => Rank::Exception,
            2 => Rank::ImportantBlock,
            _ => Rank::ImportantException,
        }
    }

    /// Whether it covers any name of this reach.
    pub(super) fn covers(self, reach: Reach) -> bool {
        self.0 & (reach as u64) << REACH_SHIFT != 0
    }

    pub(super) fn add_reach_of(&mut self, other: Rule) {
        self.0 |= other.0 & 3 << REACH_SHIFT;
    }

    pub(super) fn remove_reach_of(&mut self, other: Rule) {
        self.0 &= !(other.0 & 3 << REACH_SHIFT);
    }

    pub(super) fn list(self) -> usize {
        usize::from(self.0 as u8)
    }

    pub(super) fn in_list(self, list: u8) -> Rule {
        Rule(self.0 & !0xff | u64::from(list))
    }
}

/// Sets of depths, with which a lookup skips the names that no rule can have. Bit `n` stands for the names of `n` labels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Depths {
    /// Of the rules that cover their own name.
    pub(super) name: u128,
    /// Of the rules that cover the names below.
    pub(super) below: u128,
    /// Of the rules that outrank a plain block.
    pub(super) outranking: u128,
}

impl Depths {
    pub(super) fn insert(&mut self, rule: Rule, labels: usize) {
        self.name |= u128::from(rule.covers(Reach::Name)) << labels;
        self.below |= u128::from(rule.covers(Reach::Below)) << labels;
        self.outranking |= u128::from(rule.rank() > Rank::Block) << labels;
    }

    pub(super) fn extend(&mut self, other: Depths) {
        self.name |= other.name;
        self.below |= other.below;
        self.outranking |= other.outranking;
    }
}
