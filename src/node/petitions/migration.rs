//! Brings the sent petitions of versions up to 0.9 to format 10, in the outboxes and in the file `requests`.
//!
//! There, a withdrawal is one more response: a refusal, with the petition's author as its host. A row that cannot be rewritten on a
//! full disk therefore counts as refused meanwhile, and is not delivered.

use djdns_base::key::RawKey;
use djdns_governance::petition::{Petition, Refusal};
use djdns_page::{codec, entry::Rdata};
use djdns_store::{PetitionBox, Store, files, migrate::MigrationStep};
use djdns_sync::message::PetitionAnswer;

pub(crate) const SEPARATE_WITHDRAWALS: MigrationStep =
    MigrationStep { format: 10, subject: "sent requests", run: separate_withdrawals };

/// When the petition was submitted, the petition, and each host's response with its time.
type OldRow = (u64, Rdata, Vec<(RawKey, u64, PetitionAnswer)>);

fn separate_withdrawals(store: &Store) -> anyhow::Result<()> {
    let outboxes = store.convert_letters(PetitionBox::Outbox, convert_row);

    let stored = store.load_for_migration(files::REQUESTS)?;
    let old: Vec<Rdata> = codec::reader::from_slice(&stored).unwrap_or_default();
    let convert =
        |row: &Rdata| convert_row(&row.0).map_or_else(|| row.clone(), |new| Rdata(new.into()));
    let new: Vec<Rdata> = old.iter().map(convert).collect();
    if new != old {
        store.save_migrated(files::REQUESTS, &codec::encode(&new));
    }
    Ok(outboxes?)
}

/// `None` unless the row has a withdrawal in the old form.
fn convert_row(bytes: &[u8]) -> Option<Vec<u8>> {
    let (kept, signed_petition, mut responses): OldRow = codec::decode(bytes, bytes.len()).ok()?;
    let petition = Petition::reopen(&signed_petition.0).ok()?;
    let place = responses.iter().position(|(host, ..)| *host == petition.author().raw())?;
    let (_, at, PetitionAnswer::Refused(signed)) = responses.remove(place) else { return None };
    let is_withdrawal = Refusal::reopen(&signed.0).ok()?.withdraws(&petition);
    is_withdrawal.then(|| codec::encode(&(kept, signed_petition, responses, (at, signed))))
}

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};
    use djdns_governance::petition::{PetitionBody, RefusalBody};
    use djdns_page::name::{Name, Owner};
    use djdns_store::{Record, fake::FakeDisk};
    use djdns_sync::outbox::SentPetition;

    use super::*;

    const PAGE: Id = Id::from_bytes([1; 32]);
    const NOW: u64 = 1_800_000_000;
    const AUTHOR: u8 = 9;
    const HOST: u8 = 7;

    fn key(seed: u8) -> SecretKey {
        SecretKey::from_seed(&[seed; 32])
    }

    /// A row that waits at a host, and that has a refusal under the key of its signer.
    fn old_row(refuser: u8) -> Vec<u8> {
        let asking = PetitionBody {
            author: key(AUTHOR).public().raw(),
            owner: Owner::parse("friend", &Name::parse("club").unwrap()).unwrap(),
            sets: Vec::new(),
            created: NOW,
            words: String::new(),
        };
        let petition = Petition::sign(&PAGE, &asking, &key(AUTHOR)).unwrap();
        let participant = key(refuser).public().raw();
        let refusing = RefusalBody { participant, petition: petition.id(), words: "no".into() };
        let refusal = Refusal::sign(&PAGE, &refusing, &key(refuser)).unwrap();
        let mut responses = vec![
            (key(HOST).public().raw(), NOW + 1, PetitionAnswer::Waiting(NOW)),
            (participant, NOW + 2, PetitionAnswer::Refused(Rdata(refusal.bytes().into()))),
        ];
        responses.sort_by_key(|(host, ..)| *host);
        codec::encode(&(NOW, Rdata(petition.bytes().into()), responses))
    }

    fn assert_withdrawn(bytes: &[u8]) {
        let row = SentPetition::decode(bytes).unwrap();
        assert!(row.withdrawal().is_some());
        assert_eq!(Vec::from_iter(row.words().map(|(host, _)| *host)), [key(HOST).public()]);
        assert_eq!(row.encode(), bytes);
    }

    #[test]
    fn only_a_withdrawal_in_an_outbox_changes() {
        let disk = FakeDisk::new();
        let store = SEPARATE_WITHDRAWALS.run_twice(&disk);
        store.found(&PAGE, [0; 8], [Record::unnamed(0, vec![0])]).unwrap();
        for refuser in [1, AUTHOR] {
            let name = Id::from_bytes([refuser; 32]);
            store.put_letter(PetitionBox::Outbox, &PAGE, &name, &old_row(refuser)).unwrap();
        }
        drop(store);

        let store = SEPARATE_WITHDRAWALS.run_twice(&disk);
        let letters = store.letters(PetitionBox::Outbox, &PAGE).unwrap().sound;
        assert_eq!(letters[0].1, old_row(1));
        assert_withdrawn(&letters[1].1);
    }

    #[test]
    fn only_a_withdrawal_from_a_light_copy_changes() {
        let old = [1, AUTHOR].map(|refuser| Rdata(old_row(refuser).into()));
        let new = SEPARATE_WITHDRAWALS.convert(files::REQUESTS, &codec::encode(&old[..]));
        let rows: Vec<Rdata> = codec::reader::from_slice(&new).unwrap();
        assert_eq!(rows[0], old[0]);
        assert_withdrawn(&rows[1].0);
    }
}
