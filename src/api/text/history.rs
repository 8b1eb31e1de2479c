//! Summarizes each row of a page's history in one line.
//!
//! **These texts are a format.** The hash chain of `djdns audit` covers them, so rewording a text makes `audit --check` reject
//! every earlier export.

use djdns_base::{
    time::date,
    util::{
        people::DisplayNames,
        plural::{format_count, format_percent, to_strings},
    },
};
use djdns_governance::presence::Presence;

use super::proposal::choice_label;
use crate::{
    history::{HistoryRow, HistoryRowContents, SealEffect},
    report::history::{AuditRow, hash_audit_row},
};

/// A row as the audit log has it, after a row with the chain value `before`.
pub fn build_audit_row(row: &HistoryRow, before: Option<&str>) -> AuditRow {
    let mut audited = AuditRow {
        number: row.number,
        time: row.time.map(|time| time.0),
        cause: row.cause.clone(),
        kind: row.kind.as_str().to_owned(),
        id: row.id.to_string(),
        by: to_strings(row.signers()),
        what: row.audited(&DisplayNames::unnamed()),
        chain: String::new(),
    };
    audited.chain = hash_audit_row(&audited, before);
    audited
}

impl HistoryRow {
    pub fn summary(&self, people: &DisplayNames) -> String {
        match (&self.contents, &self.seal) {
            (HistoryRowContents::Seal { .. }, Some(seal)) => format!(
                "height {}: {}; signed for {}{}",
                seal.height,
                self.contents.summary(people),
                format_count(seal.signed.signers.len(), "seat"),
                describe_conflicting_seal(seal, people).unwrap_or_default()
            ),
            _ => self.contents.summary(people),
        }
    }

    /// [`HistoryRow::summary`] for the audit log, whose format has to keep "1 participants".
    pub fn audited(&self, people: &DisplayNames) -> String {
        match &self.contents {
            HistoryRowContents::Founding { name, participants } => {
                format!("height 0: {name} with {participants} participants")
            }
            _ => self.summary(people),
        }
    }
}

impl HistoryRowContents {
    pub fn summary(&self, people: &DisplayNames) -> String {
        use HistoryRowContents::*;
        match self {
            Founding { name, participants } => {
                format!("height 0: {name} with {}", format_count(*participants, "participant"))
            }
            Snapshot { height, leaves } => format!(
                "height {height}: snapshot installed, {leaves} parts of it new. Earlier history is not stored here"
            ),
            Decision { height } => format!("height {height}: the operator chose this seal"),
            Operation { subject, records } if records.is_empty() => subject.named(people),
            Operation { subject, records } => format!("{}: {records}", subject.named(people)),
            Ballot { rows, reason } => {
                let votes =
                    rows.iter().map(|(id, vote)| format!("{} {}", choice_label(*vote), id.short()));
                let votes = votes.collect::<Vec<_>>().join(", ");
                if reason.is_empty() { votes } else { format!("{votes}: {reason:?}") }
            }
            Batch { operations } => format!("{operations} operations"),
            Presence(presence) => describe_presence(presence, people),
            SealedPresence(presence) => {
                format!(
                    "{}: {}",
                    people.name_for_raw_key(presence.participant),
                    describe_presence(presence, people)
                )
            }
            Seal { operations: 0, presences: 0 } => "no changes".to_owned(),
            Seal { operations, presences } => {
                let parts = [(*operations, "operation"), (*presences, "presence")].into_iter();
                let parts = parts.filter(|(count, _)| *count > 0);
                parts.map(|(count, noun)| format_count(count, noun)).collect::<Vec<_>>().join(", ")
            }
            Unknown => String::new(),
        }
    }
}

/// Compares a contradicting seal with the seal that is served.
fn describe_conflicting_seal(
    SealEffect { signed, contradicts, .. }: &SealEffect,
    people: &DisplayNames,
) -> Option<String> {
    let (seal, others) = contradicts.as_ref()?;
    let both = signed.signers.iter().filter(|key| others.signers.contains(key)).count();
    let nodes = signed.nodes.iter().filter(|node| others.nodes.contains(node));
    let nodes: Vec<String> = nodes.map(|node| people.brief_name(node)).collect();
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
fn describe_presence(presence: &Presence, people: &DisplayNames) -> String {
    let node = match presence.node.first().map(|node| people.name_for_raw_key(*node)) {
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
        .map(|(key, bp)| format!("{} to {}", format_percent(*bp), people.name_for_raw_key(*key)));
    let lent: Vec<String> = lent.collect();
    let until = match presence.until {
        0 => String::new(),
        until => format!(" until {}", date(until)),
    };
    if lent.is_empty() { node } else { format!("{node}; lends {}{until}", lent.join(", ")) }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn keys_are_named_and_reasons_stay_text() {
        let [ann, node] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let people = DisplayNames::new([(ann, "ann".to_owned())]);
        let presence = Presence { node: vec![node.raw()], ..Presence::new(ann.raw(), 1) };
        let sealed = HistoryRowContents::SealedPresence(Box::new(presence));
        assert_eq!(sealed.summary(&people), format!("ann: sealing node {}", node.stub()));
        assert_eq!(sealed.summary(&DisplayNames::unnamed()), format!("{ann}: sealing node {node}"));
        let ballot =
            HistoryRowContents::Ballot { rows: Vec::new(), reason: format!("ask {ann} first") };
        assert!(ballot.summary(&people).contains(&ann.to_string()));
    }
}
