//! Messages between agents, and their sealed form (A2).
//!
//! A message is signed by its sender and names its receiver. It travels sealed to the receiver's current X25519 key, by HPKE
//! (RFC 9180) in base mode: nodes on its way see the receiver, its size and its times.

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey, SecretKey},
};
use djdns_governance::{envelope, envelope::Envelope};
use djdns_page::{
    codec,
    codec::{CodecRefusal, tagged},
    entry::Rdata,
};
use hpke::{
    Deserializable, Kem, OpModeR, Serializable, aead::ChaCha20Poly1305, kdf::HkdfSha256,
    kem::X25519HkdfSha256,
};
use serde::{Deserialize, Serialize};

use super::{
    attachment::Attachment,
    card::{Card, CardRefusal},
    limits::{
        CAPABILITY_BYTES_MAX, MESSAGE_AHEAD_MAX, MESSAGE_BYTES_MAX, MESSAGE_LIFE,
        MESSAGE_TEXT_BYTES_MAX, REPORT_WORDS_BYTES_MAX,
    },
    task::{Order, Report},
};

/// The suite of HPKE.
pub(crate) type MailKem = X25519HkdfSha256;
pub(crate) type MailKdf = HkdfSha256;
pub(crate) type MailAead = ChaCha20Poly1305;
/// Separates these messages from other uses of a key.
pub(crate) const HPKE_INFO: &[u8] = b"djdns/1/message";
/// Octets of the encapsulated key, with which the sealed part begins.
const ENCAPSULATED_KEY_BYTES: usize = 32;

tagged! {
    /// The body of a message.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub(crate) enum Body {
        /// A text for people.
        1 => Text(String),
        /// A task.
        2 => Task(Order),
        /// The outcome of a task.
        3 => Report(Report),
        /// The giver of this task needs it no longer.
        4 => Cancel(Id),
    }
}

/// A message as its sender signs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message {
    /// Chosen by the sender. The same id again is the same message.
    pub id: Id,
    pub from: PublicKey,
    pub to: PublicKey,
    /// Seconds since 1970 (UTC), by the sender's clock.
    pub created: u64,
    /// Orders the messages of one second.
    pub number: u64,
    /// The message that this one answers.
    pub answers: Option<Id>,
    /// The sender's card, by which it is answered.
    pub card: Card,
    pub body: Body,
}

#[derive(Serialize, Deserialize)]
struct RawMessage {
    id: Id,
    from: RawKey,
    to: RawKey,
    created: u64,
    number: u64,
    /// One message, or none.
    answers: Vec<Id>,
    card: Rdata,
    body: Body,
}

/// A message on its way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SealedMessage {
    pub to: RawKey,
    /// When it was sealed, in seconds since 1970 (UTC).
    pub created: u64,
    /// Until when nodes keep it for the receiver.
    pub until: u64,
    /// The encapsulated key, and the encrypted [`Message`].
    pub sealed: Rdata,
}

/// Why a message is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MessageRefusal {
    #[error("invalid encoding: {0}")]
    Codec(#[from] CodecRefusal),
    // Senders of all versions compare a peer's refusal with this text (A3), so it must not change.
    #[error("it is sealed to a key that the agent has no longer, or it was changed")]
    Sealed,
    #[error("the decrypted content is not a message")]
    OtherKind,
    #[error("invalid key or signature: {0}")]
    Key(String),
    #[error("the message is addressed to another agent")]
    OtherReceiver,
    #[error("the sender's card (its signed keys and addresses) is invalid or another agent's: {0}")]
    Card(String),
    #[error("a part of the message is longer than allowed")]
    TooLong,
    #[error("the message has expired, or its lifetime is invalid")]
    Time,
}

impl From<CardRefusal> for MessageRefusal {
    fn from(refusal: CardRefusal) -> MessageRefusal {
        MessageRefusal::Card(refusal.to_string())
    }
}

impl Message {
    /// Signs the message, in its encoded form.
    pub(crate) fn sign(&self, key: &SecretKey) -> Vec<u8> {
        let raw = RawMessage {
            id: self.id,
            from: self.from.raw(),
            to: self.to.raw(),
            created: self.created,
            number: self.number,
            answers: self.answers.into_iter().collect(),
            card: Rdata(self.card.bytes().into()),
            body: self.body.clone(),
        };
        envelope::sign(Kind::Message, &Id::ZERO, codec::encode(&raw), key)
    }

    /// Reads a message to this receiver, and checks its signature and its limits.
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub(crate) fn admit(bytes: &[u8], receiver: &PublicKey) -> Result<Message, MessageRefusal> {
        let envelope = Envelope::decode(bytes, MESSAGE_BYTES_MAX)?;
        if envelope.kind != Kind::Message as u8 || envelope.page != Id::ZERO {
            return Err(MessageRefusal::OtherKind);
        }
        let raw: RawMessage = codec::decode(&envelope.body.0, MESSAGE_BYTES_MAX)?;
        let key = |refusal: &dyn std::fmt::Display| MessageRefusal::Key(refusal.to_string());
        let from = PublicKey::admit(raw.from).map_err(|refusal| key(&refusal))?;
        envelope.verify(Kind::Message, &from).map_err(|refusal| key(&refusal))?;
        if raw.to != receiver.raw() {
            return Err(MessageRefusal::OtherReceiver);
        }
        let card = Card::admit(&raw.card.0)?;
        if card.agent() != from {
            return Err(MessageRefusal::Card("the keys belong to another agent".to_owned()));
        }
        if raw.answers.len() > 1 || !raw.body.is_valid() {
            return Err(MessageRefusal::TooLong);
        }
        let answers = raw.answers.first().copied();
        let to = *receiver;
        let RawMessage { id, created, number, body, .. } = raw;
        Ok(Message { id, from, to, created, number, answers, card, body })
    }
}

impl Body {
    /// Whether the limits hold.
    pub(crate) fn is_valid(&self) -> bool {
        match self {
            Body::Text(text) => text.len() <= MESSAGE_TEXT_BYTES_MAX,
            Body::Task(order) => {
                order.input.is_valid() && order.capability.len() <= CAPABILITY_BYTES_MAX
            }
            Body::Report(report) => {
                report.words.len() <= REPORT_WORDS_BYTES_MAX
                    && report.result.len() <= 1
                    && report.result.iter().all(Attachment::is_valid)
            }
            Body::Cancel(_) => true,
        }
    }
}

/// The public half of the X25519 key that is made of these random octets.
pub(crate) fn mail_key(seed: &[u8; 32]) -> [u8; 32] {
    MailKem::derive_keypair(seed).1.to_bytes().into()
}

impl SealedMessage {
    /// The parts that nodes on the way see, which the encryption authenticates.
    pub(crate) fn associated_data(to: &PublicKey, created: u64, until: u64) -> Vec<u8> {
        codec::encode(&(to.raw(), created, until))
    }

    /// Reads a sealed message, which must not be over or be meant for a time that no message has.
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub(crate) fn decode(bytes: &[u8], now: u64) -> Result<SealedMessage, MessageRefusal> {
        let sealed: SealedMessage = codec::decode(bytes, MESSAGE_BYTES_MAX)?;
        let latest = now + MESSAGE_AHEAD_MAX.as_secs() + MESSAGE_LIFE.as_secs();
        match now < sealed.until && sealed.until <= latest {
            true => Ok(sealed),
            false => Err(MessageRefusal::Time),
        }
    }

    /// Decrypts the message with the first of these keys that fits, and checks it.
    ///
    /// # Errors
    /// The first [`MessageRefusal`] found.
    pub(crate) fn open<'k>(
        &self,
        receiver: &PublicKey,
        seeds: impl IntoIterator<Item = &'k [u8; 32]>,
    ) -> Result<Message, MessageRefusal> {
        let associated = SealedMessage::associated_data(receiver, self.created, self.until);
        let (encapsulated, sealed) =
            self.sealed.0.split_at_checked(ENCAPSULATED_KEY_BYTES).ok_or(MessageRefusal::Sealed)?;
        let encapsulated = <MailKem as Kem>::EncappedKey::from_bytes(encapsulated)
            .map_err(|_| MessageRefusal::Sealed)?;
        let open = |seed: &[u8; 32]| {
            let (secret, _) = MailKem::derive_keypair(seed);
            hpke::single_shot_open::<MailAead, MailKdf, MailKem>(
                &OpModeR::Base,
                &secret,
                &encapsulated,
                HPKE_INFO,
                sealed,
                &associated,
            )
        };
        let opened = seeds.into_iter().find_map(|seed| open(seed).ok());
        Message::admit(&opened.ok_or(MessageRefusal::Sealed)?, receiver)
    }

    /// The message's name while it is on its way.
    pub(crate) fn id(&self) -> Id {
        Id::hash(&[b"djdns/1/sealed/", &codec::encode(self)])
    }
}
