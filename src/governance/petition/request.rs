//! A request: the petitions that one author made together, one for each name (G13).
//!
//! Each part of a request says in its message which part it is, and has a digest of all parts. So the id of the first part
//! stands for the whole request, and its author cannot exchange a part after a moderator has read it.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::SecretKey, util::sort::CompactSort};
use djdns_page::{codec, entry::RecordSet, name::Owner};

pub use super::message::{PARTS_MAX, ZONE_PARTS_MAX};
use super::{
    Petition, PetitionBody, PetitionRefusal,
    edit::Edit,
    message::{self, PartMarker, RequestMessage},
};

/// The change of one entry that an author wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestedEntry {
    pub owner: Owner,
    /// The whole entry after the change.
    pub sets: Vec<RecordSet>,
    pub edit: Edit,
}

/// The petitions of one request that are here. `T` is a petition, or a row that holds a petition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PetitionGroup<T> {
    /// In the author's order. Never empty.
    pub parts: Vec<T>,
    /// The id of the first of `parts`, under which the request is shown.
    pub id: Id,
    /// The number of parts that the author has made.
    pub count: usize,
    /// Whether all parts are here and fit together. Only such a request can be granted.
    pub is_whole: bool,
}

/// What the parts of one request have in common, and no other petition has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestKey {
    Single(Id),
    Several { page: Id, author: [u8; 32], created: u64, count: usize, digest: u128 },
}

impl PetitionBody {
    /// The number of parts of its request, if that is more than [`PARTS_MAX`].
    pub fn large_request_size(&self) -> Option<usize> {
        let part = RequestMessage::read(self).part?;
        (part.count > PARTS_MAX).then_some(part.count)
    }
}

impl RequestKey {
    pub fn from_petition(petition: &Petition) -> RequestKey {
        let PetitionBody { author, created, .. } = petition.asking();
        match petition.message().part {
            None => RequestKey::Single(petition.id()),
            Some(PartMarker { count, digest, .. }) => {
                let page = petition.page();
                let author = author.0;
                let created = *created;
                RequestKey::Several { page, author, created, count, digest }
            }
        }
    }
}

/// Signs the petitions of a request for 1 to [`PARTS_MAX`] or [`ZONE_PARTS_MAX`] different names. Each petition has the message,
/// with its own part and edit.
///
/// # Errors
/// If a petition is too large, or the message is too long to carry the marks.
pub fn sign_petitions(
    page: &Id,
    key: &SecretKey,
    created: u64,
    message: &RequestMessage,
    wanted: &[RequestedEntry],
) -> Result<Vec<Petition>, PetitionRefusal> {
    let head = message::write_head(&message.words, message.is_zone_file);
    let digest = hash_parts(
        wanted.iter().map(|entry| (&entry.owner, &entry.sets[..], head.as_str(), &entry.edit)),
    );
    let count = wanted.len();
    let sign = |(entry, number): (&RequestedEntry, usize)| {
        let part = (count > 1).then_some(PartMarker { number, count, digest });
        let edit = Some(entry.edit.clone());
        let words = RequestMessage { part, edit, ..message.clone() }.write()?;
        let author = key.public().raw();
        let owner = entry.owner.clone();
        let sets = entry.sets.clone();
        Petition::sign(page, &PetitionBody { author, owner, sets, created, words }, key)
    };
    wanted.iter().zip(1..).map(sign).collect()
}

/// Groups petitions into requests, in the order of each request's earliest item.
pub fn group_petitions<T>(
    items: impl IntoIterator<Item = T>,
    petition: impl Fn(&T) -> &Petition,
) -> Vec<PetitionGroup<T>> {
    let mut places = BTreeMap::new();
    let mut groups = Vec::<Vec<T>>::new();
    for item in items {
        let place =
            *places.entry(RequestKey::from_petition(petition(&item))).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(parts) => parts.push(item),
            None => groups.push(vec![item]),
        }
    }
    let request = |mut parts: Vec<T>| {
        parts.sort_compact_by_cached_key(|item| {
            let part = petition(item).message().part;
            (part.map(|part| part.number), petition(item).id())
        });
        let petitions: Vec<&Petition> = parts.iter().map(&petition).collect();
        let id = petitions[0].id();
        let part = petitions[0].message().part;
        let is_whole = part.is_none_or(|part| are_complete_parts(&petitions, part));
        PetitionGroup { id, count: part.map_or(1, |part| part.count), is_whole, parts }
    };
    groups.into_iter().map(request).collect()
}

/// Whether these are exactly the parts that `first` announces, each for another name.
fn are_complete_parts(parts: &[&Petition], first: PartMarker) -> bool {
    let owners: BTreeSet<&Owner> = parts.iter().map(|part| &part.asking().owner).collect();
    let texts: Vec<_> = parts.iter().map(|part| message::split_tail(part.asking())).collect();
    let contents = parts.iter().zip(&texts).filter_map(|(part, (head, _, edit))| {
        Some((&part.asking().owner, &part.asking().sets[..], *head, edit.as_ref()?))
    });
    parts.len() == first.count
        && owners.len() == first.count
        && hash_parts(contents) == first.digest
}

fn hash_parts<'a>(
    parts: impl Iterator<Item = (&'a Owner, &'a [RecordSet], &'a str, &'a Edit)>,
) -> u128 {
    let parts: Vec<_> = parts
        .map(|(owner, sets, head, edit)| (owner, sets, head, message::write_edit(edit)))
        .collect();
    let hash = Id::hash(&[b"djdns/request", &codec::encode(&parts)]);
    hash.as_bytes()[..16].iter().fold(0, |digest, byte| digest << 8 | u128::from(*byte))
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Kind;
    use djdns_page::{entry::Rdata, name::Name, record::RecordType};

    use super::*;
    use crate::envelope;

    fn wanted(name: &str, last: u8) -> RequestedEntry {
        let rdata = vec![Rdata([192, 0, 2, last].into())];
        let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
        let owner = Owner::parse(name, &Name::parse("ff.ct").unwrap()).unwrap();
        RequestedEntry { owner, edit: Edit::from_diff(&[], &sets, false), sets }
    }

    fn signed(by: u8, words: &str, wanted: &[RequestedEntry]) -> Vec<Petition> {
        signed_message(by, &RequestMessage::new(words), wanted)
    }

    fn signed_message(
        by: u8,
        message: &RequestMessage,
        wanted: &[RequestedEntry],
    ) -> Vec<Petition> {
        sign_petitions(&Id::ZERO, &SecretKey::from_seed(&[by; 32]), 7, message, wanted).unwrap()
    }

    /// The number of parts of each request, and whether it is whole.
    fn grouped(petitions: &[&Petition]) -> Vec<(usize, bool)> {
        let requests = group_petitions(petitions.iter().copied(), |petition| *petition);
        requests.iter().map(|request| (request.parts.len(), request.is_whole)).collect()
    }

    /// G13 accepts: the parts of a request, in any order and among other petitions.
    #[test]
    fn the_parts_of_a_request_find_each_other() {
        let three = [wanted("shop", 1), wanted("www.shop", 2), wanted("mail.shop", 3)];
        let ours = signed(9, "my shop", &three);
        let theirs = signed(8, "my shop", &three);
        let single = signed(9, "", &three[..1]);
        let mixed = [&ours[2], &single[0], &theirs[1], &ours[0], &ours[1]];
        assert_eq!(grouped(&mixed), [(3, true), (1, true), (1, false)]);
        let request = group_petitions(mixed.map(Petition::clone), |petition| petition).remove(0);
        assert_eq!((request.id, request.count, &request.parts), (ours[0].id(), 3, &ours));
        assert!(ours.iter().all(|part| part.message().words == "my shop"));
        assert_eq!(signed(9, "", &three)[0].message().words, "");

        // The digest covers the words as they are signed.
        let escaped = signed(9, "[zone-file] edit:1", &three);
        assert_eq!(grouped(&Vec::from_iter(&escaped)), [(3, true)]);
        assert!(!escaped[0].message().is_zone_file);
    }

    /// G13 refuses: a request with a part that its author has exchanged, or with one name twice.
    #[test]
    fn an_exchanged_part_spoils_a_request() {
        let parts = signed(9, "", &[wanted("shop", 1), wanted("www.shop", 2)]);
        let asking = PetitionBody { owner: wanted("bank", 2).owner, ..parts[1].asking().clone() };
        let other = Petition::sign(&Id::ZERO, &asking, &SecretKey::from_seed(&[9; 32])).unwrap();
        assert_eq!(grouped(&[&parts[0], &other]), [(2, false)]);
        assert_eq!(grouped(&[&parts[0], &parts[1], &other]), [(3, false)]);
        let twice = signed(9, "", &[wanted("shop", 1), wanted("shop", 2)]);
        assert_eq!(grouped(&[&twice[0], &twice[1]]), [(2, false)]);
    }

    /// G13 accepts: a zone file with 255 names. G13 refuses: its parts in the envelope of a small request.
    #[test]
    fn a_large_request_has_a_kind_of_its_own() {
        let names: Vec<RequestedEntry> =
            (0..=254).map(|n| wanted(&format!("host{n}"), n)).collect();
        let zone = RequestMessage { is_zone_file: true, ..RequestMessage::default() };
        let parts = signed_message(9, &zone, &names);
        assert_eq!(grouped(&Vec::from_iter(&parts)), [(255, true)]);
        assert_eq!(parts[0].bytes()[1], Kind::LargePart as u8);
        assert_eq!(signed_message(9, &zone, &names[..16])[0].bytes()[1], Kind::Petition as u8);

        let (body, key) = (codec::encode(parts[0].asking()), SecretKey::from_seed(&[9; 32]));
        assert_eq!(
            Petition::admit(&envelope::sign(Kind::Petition, &Id::ZERO, body, &key)),
            Err(PetitionRefusal::OtherKind { found: 9, expected: Kind::LargePart })
        );
    }
}
