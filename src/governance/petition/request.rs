//! A request: the petitions that one author made together, one for each name (G13).
//!
//! Each part of a request says in its words which part it is, and has a digest of all parts. So the id of the first part
//! stands for the whole request, and its author cannot exchange a part after a moderator has read it.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::SecretKey, util::sort::CompactSort};
use djdns_page::{codec, entry::RecordSet, name::Owner};

use super::{Petition, PetitionBody, PetitionRefusal, edit::Edit};

/// The most names in one request (choice: a site with mail and a few services, and their record of the owner).
pub const PARTS_MAX: usize = 16;
/// The same for a whole zone file, whose author gets no names (choice: as many as a member can propose with the default slots).
pub const ZONE_PARTS_MAX: usize = 255;

/// The first word of the message of a request that brings a page in line with its zone file.
pub const ZONE_FILE_MARK: &str = "[zone-file]";

/// Whether a request with this message comes from a zone file. Its author becomes no owner, and her next such request replaces it.
pub fn is_zone_file_message(message: &str) -> bool {
    message.starts_with(ZONE_FILE_MARK)
}

/// Begins the word that makes a petition a part of a request.
const PART_MARKER_PREFIX: &str = "part:";

/// The words of a petition, taken apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PetitionText<'a> {
    /// What the author wrote for the moderators.
    pub message: &'a str,
    /// `None` if the petition is a whole request.
    pub part: Option<PartMarker>,
    /// `None` in a petition of version 0.3.
    pub edit: Option<Edit>,
}

/// The place of a petition in a request of several petitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartMarker {
    /// From 1.
    pub number: usize,
    pub count: usize,
    digest: u128,
}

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

impl PetitionText<'_> {
    /// Takes the words of a petition apart. A malformed marker is part of the message.
    pub fn parse(asking: &PetitionBody) -> PetitionText<'_> {
        let (rest, edit) = Edit::split_from_message(asking);
        let (message, last) = rest.rsplit_once(' ').unwrap_or(("", rest));
        let parts_max = if is_zone_file_message(message) { ZONE_PARTS_MAX } else { PARTS_MAX };
        let part = PartMarker::parse(last).filter(|part| edit.is_some() && part.count <= parts_max);
        PetitionText { message: if part.is_some() { message } else { rest }, part, edit }
    }
}

impl PetitionBody {
    /// The number of parts of its request, if that is more than [`PARTS_MAX`].
    pub fn large_request_size(&self) -> Option<usize> {
        let part = PetitionText::parse(self).part?;
        (part.count > PARTS_MAX).then_some(part.count)
    }
}

impl PartMarker {
    fn parse(word: &str) -> Option<PartMarker> {
        let (place, digest) = word.strip_prefix(PART_MARKER_PREFIX)?.split_once(':')?;
        let (number, count) = place.split_once('/')?;
        let number = number.parse().ok()?;
        let count = count.parse().ok()?;
        let part = PartMarker { number, count, digest: u128::from_str_radix(digest, 16).ok()? };
        let is_in_range = count >= 2 && (1..=count).contains(&number);
        (is_in_range && part.to_word() == word).then_some(part)
    }

    fn to_word(self) -> String {
        format!("{PART_MARKER_PREFIX}{}/{}:{:032x}", self.number, self.count, self.digest)
    }
}

impl RequestKey {
    pub fn from_petition(petition: &Petition) -> RequestKey {
        let PetitionBody { author, created, .. } = petition.asking();
        match PetitionText::parse(petition.asking()).part {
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

/// Signs the petitions of a request for 1 to [`PARTS_MAX`] or [`ZONE_PARTS_MAX`] different names. Each petition has the message.
///
/// # Errors
/// If a petition is too large, or the message leaves no space for the markers.
pub fn sign_petitions(
    page: &Id,
    key: &SecretKey,
    created: u64,
    message: &str,
    wanted: &[RequestedEntry],
) -> Result<Vec<Petition>, PetitionRefusal> {
    let join = |marker: String| [message, &marker].join(if message.is_empty() { "" } else { " " });
    let digest = hash_parts(
        wanted.iter().map(|entry| (&entry.owner, &entry.sets[..], message, &entry.edit)),
    );
    let sign = |(entry, number): (&RequestedEntry, usize)| {
        let part = PartMarker { number, count: wanted.len(), digest };
        let words = if wanted.len() == 1 {
            entry.edit.append_to_message(message)
        } else {
            join(format!("{} {}", part.to_word(), entry.edit))
        };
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
            let part = PetitionText::parse(petition(item).asking()).part;
            (part.map(|part| part.number), petition(item).id())
        });
        let petitions: Vec<&Petition> = parts.iter().map(&petition).collect();
        let id = petitions[0].id();
        let part = PetitionText::parse(petitions[0].asking()).part;
        let is_whole = part.is_none_or(|part| are_complete_parts(&petitions, part));
        PetitionGroup { id, count: part.map_or(1, |part| part.count), is_whole, parts }
    };
    groups.into_iter().map(request).collect()
}

/// Whether these are exactly the parts that `first` announces, each for another name.
fn are_complete_parts(parts: &[&Petition], first: PartMarker) -> bool {
    let owners: BTreeSet<&Owner> = parts.iter().map(|part| &part.asking().owner).collect();
    let words: Vec<PetitionText<'_>> =
        parts.iter().map(|part| PetitionText::parse(part.asking())).collect();
    let contents = parts.iter().zip(&words).filter_map(|(part, words)| {
        Some((&part.asking().owner, &part.asking().sets[..], words.message, words.edit.as_ref()?))
    });
    parts.len() == first.count
        && owners.len() == first.count
        && hash_parts(contents) == first.digest
}

fn hash_parts<'a>(
    parts: impl Iterator<Item = (&'a Owner, &'a [RecordSet], &'a str, &'a Edit)>,
) -> u128 {
    let parts: Vec<_> = parts
        .map(|(owner, sets, message, edit)| (owner, sets, message, edit.to_string()))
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

    fn signed(by: u8, message: &str, wanted: &[RequestedEntry]) -> Vec<Petition> {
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
        assert!(ours.iter().all(|part| PetitionText::parse(part.asking()).message == "my shop"));
        assert_eq!(PetitionText::parse(signed(9, "", &three)[0].asking()).message, "");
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
        let parts = signed(9, ZONE_FILE_MARK, &names);
        assert_eq!(grouped(&Vec::from_iter(&parts)), [(255, true)]);
        assert_eq!(parts[0].bytes()[1], Kind::LargePart as u8);
        assert_eq!(signed(9, ZONE_FILE_MARK, &names[..16])[0].bytes()[1], Kind::Petition as u8);

        let (body, key) = (codec::encode(parts[0].asking()), SecretKey::from_seed(&[9; 32]));
        assert_eq!(
            Petition::admit(&envelope::sign(Kind::Petition, &Id::ZERO, body, &key)),
            Err(PetitionRefusal::OtherKind { found: 9, expected: Kind::LargePart })
        );
    }

    #[test]
    fn a_malformed_part_is_part_of_the_message() {
        let digest = "0".repeat(32);
        for place in ["0/2", "3/2", "1/1", "1/17", "01/2", "1"] {
            let message = format!("part:{place}:{digest}");
            let petition = signed(9, &message, &[wanted("shop", 1)]).remove(0);
            let words = PetitionText::parse(petition.asking());
            assert_eq!((words.message, words.part), (message.as_str(), None));
        }
    }
}
