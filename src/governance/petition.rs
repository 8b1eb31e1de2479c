//! Petitions: requests for a change by a person who takes no part in the page, and refusals of them
//! (G13).
//!
//! Neither is a statement of the page: petitions are not voted on, and appear neither in its log
//! nor in bundles. So they have their own functions for reading. [`inbox`] decides how many are
//! kept, and for how long; [`super::Governance`] handles an operation made from one.

use std::sync::Arc;

use djdns_base::{
    id::{Id, Kind},
    key::{KeyRefusal, PublicKey, RawKey, SecretKey, WrongSignature},
};
use djdns_page::{
    Page, codec,
    codec::CodecRefusal,
    entry::{EntryRefusal, RecordSet, RecordSets},
    name::Owner,
};
use serde::{Deserialize, Serialize};

use super::envelope::{self, Envelope};
use crate::{limits::*, words::TextTooLong};

pub mod citation;
pub mod edit;
pub mod inbox;
mod joining;
pub mod message;
pub mod request;

pub use joining::{JoinPetition, is_namesake};

/// A petition as its author signs it: the whole value of one entry, as a `SetEntry` would replace
/// it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PetitionBody {
    pub author: RawKey,
    pub owner: Owner,
    /// The wanted records at `owner`; without record sets the petition asks to delete the entry.
    pub sets: Vec<RecordSet>,
    /// When the petition was made, in seconds since 1970, by the author's own clock.
    pub created: u64,
    /// The text of a [`RequestMessage`](message::RequestMessage) or of a [`JoinPetition`]; may be empty.
    pub words: String,
}

/// A participant's refusal of a petition, as that participant signs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusalBody {
    pub participant: RawKey,
    pub petition: Id,
    /// The text of a [`Reason`](crate::reason::Reason); may be empty.
    pub words: String,
}

/// A well-formed petition with a valid signature. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Petition(Arc<SignedMessage<PetitionBody>>);

/// A well-formed refusal of a petition, with a valid signature. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal(Arc<SignedMessage<RefusalBody>>);

/// Why bytes are not a petition or a refusal, or not one for this page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PetitionRefusal {
    Codec(#[from] CodecRefusal),
    OtherKind { found: u8, expected: Kind },
    Key(#[from] KeyRefusal),
    Signature(WrongSignature),
    WordsTooLong(usize),
    Text(#[from] TextTooLong),
    OtherPage(Id),
    Participant(PublicKey),
    NotParticipant(PublicKey),
    Entry(#[from] EntryRefusal),
}

impl From<WrongSignature> for PetitionRefusal {
    fn from(cause: WrongSignature) -> PetitionRefusal {
        PetitionRefusal::Signature(cause)
    }
}

/// The parts that petitions and refusals share.
#[derive(Debug, PartialEq, Eq)]
struct SignedMessage<T> {
    id: Id,
    page: Id,
    author: PublicKey,
    body: T,
    bytes: Vec<u8>,
}

/// A body that is signed by the author it names.
trait SignedBody: Serialize + for<'de> Deserialize<'de> {
    /// The kinds of its envelope, the usual one first.
    const KINDS: &[Kind];
    /// The size limit, without the envelope.
    const BYTES_MAX: usize;
    fn kind(&self) -> Kind;
    fn author(&self) -> RawKey;
    fn message_text(&self) -> &str;
}

impl SignedBody for PetitionBody {
    const KINDS: &[Kind] = &[Kind::Petition, Kind::LargePart];
    const BYTES_MAX: usize = PETITION_BYTES_MAX;

    fn kind(&self) -> Kind {
        if self.large_request_size().is_some() { Kind::LargePart } else { Kind::Petition }
    }

    fn author(&self) -> RawKey {
        self.author
    }

    fn message_text(&self) -> &str {
        &self.words
    }
}

impl SignedBody for RefusalBody {
    const KINDS: &[Kind] = &[Kind::Refusal];
    const BYTES_MAX: usize = REFUSAL_BYTES_MAX;

    fn kind(&self) -> Kind {
        Kind::Refusal
    }

    fn author(&self) -> RawKey {
        self.participant
    }

    fn message_text(&self) -> &str {
        &self.words
    }
}

impl<T: SignedBody> SignedMessage<T> {
    /// Reads and checks everything but the signature.
    fn parse_unverified(bytes: &[u8]) -> Result<(SignedMessage<T>, Envelope), PetitionRefusal> {
        let envelope = Envelope::decode(bytes, T::BYTES_MAX + ENVELOPE_BYTES)?;
        let Some(kind) = T::KINDS.iter().find(|kind| **kind as u8 == envelope.kind) else {
            return Err(PetitionRefusal::OtherKind { found: envelope.kind, expected: T::KINDS[0] });
        };
        let body: T = codec::decode(&envelope.body.0, T::BYTES_MAX)?;
        if body.message_text().len() > REASON_BYTES_MAX {
            return Err(PetitionRefusal::WordsTooLong(body.message_text().len()));
        }
        let author = PublicKey::admit(body.author())?;
        let id = envelope.id(*kind);
        let signed = SignedMessage { id, page: envelope.page, author, body, bytes: bytes.to_vec() };
        Ok((signed, envelope))
    }
}

/// Gives a public wrapper of [`SignedMessage`] the methods that petitions and refusals share.
macro_rules! signed_methods {
    ($wrapper:ident, $body:ident) => {
        impl $wrapper {
            /// Signs the body for one page. The author named in the body must be the key's public half.
            ///
            /// # Errors
            /// The errors that [`Self::admit`] would return for the result.
            pub fn sign(page: &Id, body: &$body, key: &SecretKey) -> Result<Self, PetitionRefusal> {
                Self::admit(&envelope::sign(body.kind(), page, codec::encode(body), key))
            }

            /// Reads the bytes: one strict encoding, within limits, signed by the author that it names.
            ///
            /// # Errors
            /// The first [`PetitionRefusal`] found.
            pub fn admit(bytes: &[u8]) -> Result<Self, PetitionRefusal> {
                let (signed, envelope) = SignedMessage::<$body>::parse_unverified(bytes)?;
                let expected = signed.body.kind();
                if envelope.kind != expected as u8 {
                    return Err(PetitionRefusal::OtherKind { found: envelope.kind, expected });
                }
                envelope.verify(expected, &signed.author)?;
                Ok(Self(Arc::new(signed)))
            }

            /// Reads bytes that were admitted before, from a file whose checksum proves them unchanged.
            /// Checks everything except the signature.
            ///
            /// # Errors
            /// Any [`PetitionRefusal`] except a signature error.
            pub fn reopen(bytes: &[u8]) -> Result<Self, PetitionRefusal> {
                Ok(Self(Arc::new(SignedMessage::parse_unverified(bytes)?.0)))
            }

            /// The id (P3).
            pub fn id(&self) -> Id {
                self.0.id
            }

            /// The page that it was signed for.
            pub fn page(&self) -> Id {
                self.0.page
            }

            /// The key that signed it.
            pub fn author(&self) -> PublicKey {
                self.0.author
            }

            /// The bytes as received and stored.
            pub fn bytes(&self) -> &[u8] {
                &self.0.bytes
            }
        }
    };
}

signed_methods!(Petition, PetitionBody);
signed_methods!(Refusal, RefusalBody);

impl Petition {
    /// Checks the petition against the page: the page could hold the entry (P8), and the author
    /// is not a participant. Returns the entry's value.
    ///
    /// # Errors
    /// [`PetitionRefusal::OtherPage`], [`PetitionRefusal::Participant`] or
    /// [`PetitionRefusal::Entry`].
    pub fn judge(&self, page: &Page) -> Result<RecordSets, PetitionRefusal> {
        if self.page() != page.id() {
            return Err(PetitionRefusal::OtherPage(self.page()));
        }
        if page.roster().power(&self.author()).is_some() {
            return Err(PetitionRefusal::Participant(self.author()));
        }
        let PetitionBody { owner, sets, .. } = self.asking();
        Ok(RecordSets::admit(sets.clone(), owner, page.name())?)
    }

    /// The join request that the petition carries, if it is one.
    pub fn joining(&self) -> Option<JoinPetition> {
        JoinPetition::from_petition(self)
    }

    /// The requested change.
    pub fn asking(&self) -> &PetitionBody {
        &self.0.body
    }
}

impl Refusal {
    /// Checks the refusal against the page: only a participant may refuse.
    ///
    /// # Errors
    /// [`PetitionRefusal::OtherPage`] or [`PetitionRefusal::NotParticipant`].
    pub fn judge(&self, page: &Page) -> Result<(), PetitionRefusal> {
        if self.page() != page.id() {
            return Err(PetitionRefusal::OtherPage(self.page()));
        }
        match page.roster().power(&self.author()) {
            Some(_) => Ok(()),
            None => Err(PetitionRefusal::NotParticipant(self.author())),
        }
    }

    /// Whether the author of this petition has signed the refusal, and so withdraws the petition.
    #[doc(hidden)]
    pub fn withdraws(&self, petition: &Petition) -> bool {
        self.petition() == petition.id()
            && self.page() == petition.page()
            && self.author() == petition.author()
    }

    /// The refused petition.
    pub fn petition(&self) -> Id {
        self.0.body.petition
    }

    pub(crate) fn signed_reason(&self) -> &str {
        &self.0.body.words
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_page::{
        genesis::{Parameters, RawGenesis},
        name::Name,
        record::{PageLink, RecordType},
        roster_rows,
    };

    use super::*;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn name() -> Name {
        Name::parse("ff.ct").unwrap()
    }

    /// A page with participants 1 to 3; other keys take no part.
    fn page() -> Page {
        let roster = roster_rows((1..=3).map(|n| (key(n).public(), 1)));
        let raw = RawGenesis::new(name(), roster, Parameters::default(), 1, Id::ZERO);
        Page::found(raw, []).unwrap().0
    }

    fn asking(by: u8, at: &str, records: &[(RecordType, &[u8])]) -> PetitionBody {
        let set = |(rtype, data): &(RecordType, &[u8])| RecordSet {
            rtype: *rtype,
            ttl: 60,
            rdata: vec![djdns_page::entry::Rdata((*data).into())],
        };
        PetitionBody {
            author: key(by).public().raw(),
            owner: Owner::parse(at, &name()).unwrap(),
            sets: records.iter().map(set).collect(),
            created: 1_700_000_000,
            words: "please".to_owned(),
        }
    }

    fn judged(by: u8, at: &str, records: &[(RecordType, &[u8])]) -> Result<(), PetitionRefusal> {
        let petition = Petition::sign(&page().id(), &asking(by, at, records), &key(by))?;
        assert_eq!(Petition::admit(petition.bytes()).as_ref(), Ok(&petition));
        assert_eq!(Petition::reopen(petition.bytes()).as_ref(), Ok(&petition));
        petition.judge(&page()).map(drop)
    }

    /// G13 accepts: an address, a subpage, and a deletion, requested by a person without power.
    #[test]
    fn a_petition_may_ask_for_any_valid_change() {
        let link = PageLink { page: Id::hash(&[b"theirs"]), beacons: vec![] }.to_rdata().unwrap();
        assert_eq!(judged(9, "friend", &[(RecordType::A, &[192, 0, 2, 7])]), Ok(()));
        assert_eq!(judged(9, "friend", &[(RecordType::PAGE, &link)]), Ok(()));
        assert_eq!(judged(9, "a.friend", &[]), Ok(()));
    }

    /// G13 refuses: a participant's petition, and an entry that the page could not hold.
    #[test]
    fn petitions_of_participants_or_bad_entries_fail() {
        let address: (RecordType, &[u8]) = (RecordType::A, &[192, 0, 2, 7]);
        let participant = PetitionRefusal::Participant(key(2).public());
        assert_eq!(judged(2, "friend", &[address]), Err(participant));
        let short: (RecordType, &[u8]) = (RecordType::A, &[192, 0, 2]);
        assert_matches!(judged(9, "friend", &[short]), Err(PetitionRefusal::Entry(_)));
        let link = PageLink { page: Id::ZERO, beacons: vec![] }.to_rdata().unwrap();
        let deep = judged(9, "a.friend", &[(RecordType::PAGE, &link)]);
        assert_eq!(deep, Err(PetitionRefusal::Entry(EntryRefusal::PageNotOneLabel)));
        let elsewhere = Petition::sign(&Id::ZERO, &asking(9, "x", &[address]), &key(9)).unwrap();
        assert_eq!(elsewhere.judge(&page()), Err(PetitionRefusal::OtherPage(Id::ZERO)));
    }

    /// G13 refuses: a refusal by a person without power, or for another page.
    #[test]
    fn only_participants_refuse() {
        let refusal = |by: u8, page: &Id| {
            let participant = key(by).public().raw();
            let said = RefusalBody { participant, petition: Id::ZERO, words: "no".to_owned() };
            Refusal::sign(page, &said, &key(by)).unwrap()
        };
        assert_eq!(refusal(1, &page().id()).judge(&page()), Ok(()));
        let stranger = PetitionRefusal::NotParticipant(key(9).public());
        assert_eq!(refusal(9, &page().id()).judge(&page()), Err(stranger));
        let other = PetitionRefusal::OtherPage(Id::ZERO);
        assert_eq!(refusal(1, &Id::ZERO).judge(&page()), Err(other));
    }

    #[test]
    fn petitions_refusals_and_statements_never_mix() {
        let petition = Petition::sign(&page().id(), &asking(9, "x", &[]), &key(9)).unwrap();
        let participant = key(1).public().raw();
        let said = RefusalBody { participant, petition: petition.id(), words: String::new() };
        let refusal = Refusal::sign(&page().id(), &said, &key(1)).unwrap();
        let other = |found, expected| Err(PetitionRefusal::OtherKind { found, expected });
        assert_eq!(Refusal::admit(petition.bytes()).map(drop), other(9, Kind::Refusal));
        assert_eq!(Petition::admit(refusal.bytes()).map(drop), other(10, Kind::Petition));
        for bytes in [petition.bytes(), refusal.bytes()] {
            assert!(super::super::statement::Statement::admit(bytes).is_err());
        }
    }
}
