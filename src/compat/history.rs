//! The released reports about the history of a page and the effect of an operation.

use crate::{
    api::{
        effect::AppliedChanges,
        history::{HistoryRow, HistoryRowContents},
        report::{
            Rival, effect,
            effect::ChangedEntry,
            history::{Contradicted, Event, SealEvent},
        },
    },
    id::Id,
    text::{change::diff::lines_to_strings, people::DisplayNames},
    util::plural::to_strings,
};

impl From<HistoryRow> for Event {
    fn from(row: HistoryRow) -> Event {
        let people = &DisplayNames::unnamed();
        let applied =
            |(id, contents): &(Id, HistoryRowContents)| (id.to_string(), contents.summary(people));
        Event {
            kind: row.kind.into(),
            id: row.id.to_string(),
            author: row.author.map(|key| key.to_string()),
            what: row.summary(people),
            time: row.time.map(|time| time.0),
            diff: lines_to_strings(row.diff),
            seal: row.seal.map(|seal| SealEvent {
                height: seal.height,
                time: seal.time.0,
                signers: to_strings(&seal.signed.signers),
                nodes: to_strings(&seal.signed.nodes),
                applied: seal.applied.iter().map(applied).collect(),
                contradicts: seal.contradicts.as_ref().map(|(seal, signed)| Contradicted {
                    seal: seal.to_string(),
                    signers: to_strings(&signed.signers),
                    nodes: to_strings(&signed.nodes),
                }),
                voted_twice: to_strings(&seal.voted_twice),
            }),
        }
    }
}

impl From<AppliedChanges> for effect::Effect {
    fn from(effect: AppliedChanges) -> effect::Effect {
        let people = &DisplayNames::unnamed();
        let change = effect.summary();
        let others = effect.obstacles(people);
        let entries = effect.entries.into_iter().map(|(entry, later)| {
            let later = later.iter().map(|rival| Rival {
                id: rival.id.to_string(),
                author: rival.author.to_string(),
                change: rival.subject.to_string(),
            });
            ChangedEntry { later: later.collect(), ..entry }
        });
        let id = effect.id;
        let is_batch = effect.batch.is_some();
        let next = effect.next;
        effect::Effect { id, is_batch, change, entries: entries.collect(), others, next }
    }
}
