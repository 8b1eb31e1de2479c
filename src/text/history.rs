//! Summarizes each row of a page's history in one line.
//!
//! **These texts are a format.** The hash chain of `djdns audit` covers them, so rewording a text makes `audit --check` reject
//! every earlier export.

use super::{people::People, proposal::choice};
use crate::{
    api::history::{HistoryRowContents, HistoryRow, SealEffect},
    governance::presence::Presence,
    time::date,
    util::plural::{counted, percent},
};

impl HistoryRow {
    pub fn summary(&self, people: &People) -> String {
        match (&self.contents, &self.seal) {
            (HistoryRowContents::Seal { .. }, Some(seal)) => format!(
                "height {}: {}; signed for {}{}",
                seal.height,
                self.contents.summary(people),
                counted(seal.signed.signers.len(), "seat"),
                contradiction(seal, people).unwrap_or_default()
            ),
            _ => self.contents.summary(people),
        }
    }

    /// [`HistoryRow::summary`] for the audit log, whose format has to keep "1 participants".
    pub fn audited(&self, people: &People) -> String {
        match &self.contents {
            HistoryRowContents::Founding { name, participants } => {
                format!("height 0: {name} with {participants} participants")
            }
            _ => self.summary(people),
        }
    }
}

impl HistoryRowContents {
    pub fn summary(&self, people: &People) -> String {
        use HistoryRowContents::*;
        match self {
            Founding { name, participants } => {
                format!("height 0: {name} with {}", counted(*participants, "participant"))
            }
            Snapshot { height, leaves } => format!(
                "height {height}: snapshot installed, {leaves} parts of it new. Earlier history is not stored here"
            ),
            Decision { height } => format!("height {height}: the operator chose this seal"),
            Operation { subject, records } if records.is_empty() => subject.named(people),
            Operation { subject, records } => format!("{}: {records}", subject.named(people)),
            Ballot { rows, reason } => {
                let votes =
                    rows.iter().map(|(id, vote)| format!("{} {}", choice(*vote), id.short()));
                let votes = votes.collect::<Vec<_>>().join(", ");
                if reason.is_empty() { votes } else { format!("{votes}: {reason:?}") }
            }
            Batch { operations } => format!("{operations} operations"),
            Presence(presence) => settings(presence, people),
            SealedPresence(presence) => {
                format!(
                    "{}: {}",
                    people.unchecked(presence.participant),
                    settings(presence, people)
                )
            }
            Seal { operations: 0, presences: 0 } => "no changes".to_owned(),
            Seal { operations, presences } => {
                let parts = [(*operations, "operation"), (*presences, "presence")].into_iter();
                let parts = parts.filter(|(count, _)| *count > 0);
                parts.map(|(count, noun)| counted(count, noun)).collect::<Vec<_>>().join(", ")
            }
            Unknown => String::new(),
        }
    }
}

/// Compares a contradicting seal with the seal that is served.
fn contradiction(SealEffect { signed, contradicts, .. }: &SealEffect, people: &People) -> Option<String> {
    let (seal, others) = contradicts.as_ref()?;
    let both = signed.signers.iter().filter(|key| others.signers.contains(key)).count();
    let nodes = signed.nodes.iter().filter(|node| others.nodes.contains(node));
    let nodes: Vec<String> = nodes.map(|node| people.brief(node)).collect();
    let by = match &nodes[..] {
        [] => String::new(),
        [node] => format!(", by the node key {node}"),
        nodes => format!(", by the node keys {}", nodes.join(", ")),
    };
    let seal = seal.short();
    let seats = others.signers.len();
    Some(format!("; contradicts {seal}, sealed here for {seats}; {both} signed both{by}"))
}

/// The node and the lent power of a participant.
fn settings(presence: &Presence, people: &People) -> String {
    let node = match presence.node.first().map(|node| people.unchecked(*node)) {
        Some(node) if presence.replaces_lost_node() => {
            format!("sealing node {node}, at once in place of a lost one")
        }
        Some(node) if presence.is_seat_lent() => format!("seat lent to the node {node}"),
        Some(node) => format!("sealing node {node}"),
        None => "no sealing node".to_owned(),
    };
    let lent = presence
        .away
        .iter()
        .map(|(key, bp)| format!("{} to {}", percent(*bp), people.unchecked(*key)));
    let lent: Vec<String> = lent.collect();
    let until = match presence.until {
        0 => String::new(),
        until => format!(" until {}", date(until)),
    };
    if lent.is_empty() { node } else { format!("{node}; lends {}{until}", lent.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn keys_are_named_and_reasons_stay_text() {
        let [ann, node] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let people = People::new([(ann.to_string(), "ann".to_owned())]);
        let presence = Presence { node: vec![node.raw()], ..Presence::new(ann.raw(), 1) };
        let sealed = HistoryRowContents::SealedPresence(Box::new(presence));
        assert_eq!(sealed.summary(&people), format!("ann: sealing node {}", node.stub()));
        assert_eq!(sealed.summary(&People::unnamed()), format!("{ann}: sealing node {node}"));
        let ballot = HistoryRowContents::Ballot { rows: Vec::new(), reason: format!("ask {ann} first") };
        assert!(ballot.summary(&people).contains(&ann.to_string()));
    }
}
