//! The released reports about the history of a page and the effect of an operation.

use crate::{
    api::{
        change::Line,
        effect::Effect,
        excerpt::HistoryPart,
        history::{Contents, Row, Rows, Sealed, Signed},
        report::{
            Rival,
            effect::{self, ChangedEntry},
            history::{Contradicted, Event, RowKind, SealEvent},
        },
    },
    id::Id,
    key::PublicKey,
    page::change::ChangeKind,
    text::{change::diff::strings, people::People},
    time::Timestamp,
    util::plural::texts,
};

impl From<Rows> for HistoryPart {
    fn from(Rows { rows, next }: Rows) -> HistoryPart {
        HistoryPart { events: rows.into_iter().map(Event::from).collect(), next }
    }
}

impl From<Row> for Event {
    fn from(row: Row) -> Event {
        let people = &People::unnamed();
        let applied = |(id, contents): &(Id, Contents)| (id.to_string(), contents.summary(people));
        Event {
            kind: row.kind.into(),
            id: row.id.to_string(),
            author: row.author.map(|key| key.to_string()),
            what: row.summary(people),
            time: row.time.map(|time| time.0),
            diff: strings(row.diff),
            seal: row.seal.map(|seal| SealEvent {
                height: seal.height,
                time: seal.time.0,
                signers: texts(&seal.signed.signers),
                nodes: texts(&seal.signed.nodes),
                applied: seal.applied.iter().map(applied).collect(),
                contradicts: seal.contradicts.as_ref().map(|(seal, signed)| Contradicted {
                    seal: seal.to_string(),
                    signers: texts(&signed.signers),
                    nodes: texts(&signed.nodes),
                }),
                voted_twice: texts(&seal.voted_twice),
            }),
        }
    }
}

impl HistoryPart {
    /// The events of an older daemon as rows. `None` if an event is malformed.
    pub(crate) fn into_rows(self) -> Option<Rows> {
        Some(Rows {
            rows: self.events.into_iter().map(row).collect::<Option<_>>()?,
            next: self.next,
        })
    }
}

fn row(event: Event) -> Option<Row> {
    Some(Row {
        time: event.time.map(Timestamp),
        cause: String::new(),
        kind: RowKind::parse(&event.kind)?,
        id: Id::from_hex(&event.id)?,
        author: event.author.as_deref().map(PublicKey::parse).transpose().ok()?,
        contents: Contents::Older(event.what),
        seal: event.seal.map_or(Some(None), |seal| Some(Some(Box::new(sealed(seal)?))))?,
        diff: event.diff.iter().map(|line| Line::of_report(line)).collect(),
    })
}

fn sealed(seal: SealEvent) -> Option<Sealed> {
    let keys = |keys: &[String]| -> Option<Vec<PublicKey>> {
        keys.iter().map(|key| PublicKey::parse(key).ok()).collect()
    };
    let signed = |signers: &[String], nodes: &[String]| {
        Some(Signed { signers: keys(signers)?, nodes: keys(nodes)? })
    };
    let applied = |(id, what): (String, String)| Some((Id::from_hex(&id)?, Contents::Older(what)));
    Some(Sealed {
        height: seal.height,
        time: Timestamp(seal.time),
        signed: signed(&seal.signers, &seal.nodes)?,
        applied: seal.applied.into_iter().map(applied).collect::<Option<_>>()?,
        contradicts: match seal.contradicts {
            Some(held) => Some((Id::from_hex(&held.seal)?, signed(&held.signers, &held.nodes)?)),
            None => None,
        },
        voted_twice: keys(&seal.voted_twice)?,
    })
}

impl Line {
    /// Reads the sign of a line in a released report.
    pub fn of_report(line: &str) -> Line {
        let kind = match line.bytes().next() {
            Some(b'+') => Some(ChangeKind::Added),
            Some(b'-') => Some(ChangeKind::Removed),
            Some(b'~') => Some(ChangeKind::Changed),
            _ => None,
        };
        Line { kind, text: line.get(2..).unwrap_or_default().to_owned() }
    }
}

impl From<Effect> for effect::Effect {
    fn from(effect: Effect) -> effect::Effect {
        let people = &People::unnamed();
        let (change, others) = (effect.summary(), effect.obstacles(people));
        let entries = effect.entries.into_iter().map(|(entry, later)| {
            let later = later.iter().map(|one| Rival {
                id: one.id.to_string(),
                author: one.author.to_string(),
                change: one.subject.to_string(),
            });
            ChangedEntry { later: later.collect(), ..entry }
        });
        let (id, is_batch, next) = (effect.id, effect.batch.is_some(), effect.next);
        effect::Effect { id, is_batch, change, entries: entries.collect(), others, next }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn an_older_daemons_events_lose_nothing() {
        let [ann, node] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let signed = Signed { signers: vec![ann], nodes: vec![node] };
        let seal = Sealed {
            height: 3,
            time: Timestamp(9),
            signed: signed.clone(),
            applied: vec![(Id::ZERO, Contents::Batch { operations: 2 })],
            contradicts: Some((Id::hash(&[b"held"]), signed)),
            voted_twice: vec![node],
        };
        let row = Row {
            time: Some(Timestamp(10)),
            cause: String::new(),
            kind: RowKind::Fork,
            id: Id::hash(&[b"seal"]),
            author: Some(ann),
            contents: Contents::Seal { operations: 1, presences: 0 },
            seal: Some(Box::new(seal)),
            diff: vec![Line { kind: Some(ChangeKind::Removed), text: "www A".to_owned() }],
        };
        let sent = HistoryPart::from(Rows { rows: vec![row.clone()], next: None });
        let read = sent.clone().into_rows().unwrap();
        assert_eq!(read.rows[0].diff, row.diff);
        assert_eq!(format!("{:?}", HistoryPart::from(read)), format!("{sent:?}"));
    }
}
