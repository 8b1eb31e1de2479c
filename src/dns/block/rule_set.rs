//! The rules of a list while it is read: from the text of a name to a sorted array without repetitions.

use djdns_page::{
    limits::{LABEL_BYTES_MAX, NAME_BYTES_MAX},
    name::to_ascii,
};

use super::rule::{Depths, Rank, Reach, Rule};

/// A line says something that DNS cannot apply, or is in no known format.
pub(super) struct Unapplied;

#[derive(Default)]
pub(super) struct RuleSet {
    rules: Vec<Rule>,
    /// They are taken out at the end, because the rule may come later than its cancellation.
    cancelled: Vec<Rule>,
    depths: Depths,
}

impl RuleSet {
    pub(super) fn add(&mut self, name: &str, rank: Rank, reach: Reach) -> Result<(), Unapplied> {
        let (rule, labels) = compile_rule(name, rank, reach)?;
        self.depths.insert(rule, labels);
        match self.rules.last_mut() {
            // Policy zones have two lines for each domain, and some hosts files one for each family of addresses.
            Some(last) if last.name_and_rank() == rule.name_and_rank() => last.add_reach_of(rule),
            _ => self.rules.push(rule),
        }
        Ok(())
    }

    /// Keeps this rule out of the list.
    pub(super) fn cancel(&mut self, name: &str, rank: Rank, reach: Reach) -> Result<(), Unapplied> {
        self.cancelled.push(compile_rule(name, rank, reach)?.0);
        Ok(())
    }

    /// The number of rules. It includes repetitions since the last [`RuleSet::compact`].
    pub(super) fn count(&self) -> u64 {
        self.rules.len() as u64
    }

    /// Sorts the rules, and leaves one for each name and rank.
    pub(super) fn compact(&mut self) {
        self.rules.sort_unstable();
        self.rules.dedup_by(|next, kept| {
            let is_repeated = next.name_and_rank() == kept.name_and_rank();
            if is_repeated {
                kept.add_reach_of(*next);
            }
            is_repeated
        });
    }

    pub(super) fn finish(mut self) -> (Vec<Rule>, Depths) {
        self.compact();
        for cancelled in self.cancelled {
            let key = cancelled.name_and_rank();
            if let Ok(at) = self.rules.binary_search_by_key(&key, |rule| rule.name_and_rank()) {
                self.rules[at].remove_reach_of(cancelled);
            }
        }
        self.rules.retain(|rule| rule.covers(Reach::NameAndBelow));
        (self.rules, self.depths)
    }
}

/// The rule for a host name, and the number of that name's labels.
fn compile_rule(name: &str, rank: Rank, reach: Reach) -> Result<(Rule, usize), Unapplied> {
    let converted;
    let name = if name.is_ascii() {
        name
    } else {
        converted = to_ascii(name).map_err(|_| Unapplied)?;
        &converted
    };
    let name = name.strip_suffix('.').unwrap_or(name).as_bytes();

    // The wire form is the text with a length in the place of each dot. `Name::from_host` would allocate twice for it.
    let mut buffer = [0; NAME_BYTES_MAX];
    let wire = buffer.get_mut(..name.len() + 2).ok_or(Unapplied)?;
    let (mut start, mut labels) = (0, 0);
    for (at, byte) in name.iter().chain(b".").enumerate() {
        if *byte == b'.' {
            let length = at - start;
            if !(1..=LABEL_BYTES_MAX).contains(&length) {
                return Err(Unapplied);
            }
            wire[start] = length as u8;
            (start, labels) = (at + 1, labels + 1);
        } else {
            wire[at + 1] = HOST_BYTES[usize::from(*byte)].ok_or(Unapplied)?;
        }
    }

    // No top-level domain is a number, so this is an address.
    if name.iter().rev().take_while(|byte| **byte != b'.').all(u8::is_ascii_digit) {
        return Err(Unapplied);
    }
    Ok((Rule::new(wire, rank, reach), labels))
}

/// The lower case of each byte that a host name may have. In random names, comparisons would mispredict most branches.
const HOST_BYTES: [Option<u8>; 256] = {
    let mut table = [None; 256];
    let mut byte: u8 = 0;
    while byte.is_ascii() {
        if byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_' {
            table[byte as usize] = Some(byte.to_ascii_lowercase());
        }
        byte += 1;
    }
    table
};
