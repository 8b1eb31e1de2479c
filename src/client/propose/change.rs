//! The changes that a participant can propose.

use djdns_page::record::RecordType;

use crate::KeyRef;

/// A change of a page.
///
/// A `name` is relative to the page (`www`), absolute (`www.ff.ct`), or `@` for the page itself. A `label` is one label
/// directly below the page. `Set`, `Add`, `Delete` and `Link` are changes of names, which by default need a little over
/// 30 % of the votes. The other changes need 70 %.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// Replaces the records of one type at a name with one record.
    Set(NewRecord),
    /// Adds one record to a name.
    Add(NewRecord),
    /// Deletes records at a name.
    Delete {
        /// The name.
        name: String,
        /// The type to delete, or `None` for all records.
        rtype: Option<RecordType>,
    },
    /// Links a subpage.
    Link {
        /// The label that the subpage serves.
        label: String,
        /// An invitation to the subpage, or its id. Six or more digits are enough if the subpage is on this machine.
        subpage: String,
    },
    /// Replaces the subpage at a linked label.
    Relink {
        /// The linked label.
        label: String,
        /// An invitation to the new subpage, or its id. Six or more digits are enough if it is on this machine.
        subpage: String,
    },
    /// Removes the link to a subpage.
    Unlink {
        /// The linked label.
        label: String,
    },
    /// Adds a participant.
    AddParticipant {
        /// The new participant.
        key: KeyRef,
        /// The weight of the new participant's vote.
        power: u32,
        /// The new participant's acceptance code, `accept:…`.
        acceptance: String,
    },
    /// Removes a participant.
    RemoveParticipant {
        /// The participant.
        key: KeyRef,
    },
    /// Changes the weight of a participant's vote.
    SetPower {
        /// The participant.
        key: KeyRef,
        /// The new weight.
        power: u32,
    },
    /// Replaces a participant's key.
    ReplaceParticipant {
        /// The current key.
        old: KeyRef,
        /// The new key.
        new: KeyRef,
        /// The new key's acceptance code, `accept:…`.
        acceptance: String,
    },
    /// Sets parameters of the page, as pairs of name and value. The other parameters stay.
    Parameters(Vec<(String, String)>),
}

/// A record to set or add.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRecord {
    /// The name, as described at [`Change`].
    pub name: String,
    /// The record type.
    pub rtype: RecordType,
    /// The data as in a zone file: one element for each field, or one element for all fields. Without quotes, an
    /// element of a TXT record is one string, even if it has spaces. A target with a dot is a whole name, also without its final dot.
    pub data: Vec<String>,
    /// The time to live in seconds. Default: the TTL of the current records of this type, or one hour.
    pub ttl: Option<u32>,
}

impl NewRecord {
    /// A record whose data is one text, such as `192.0.2.1` or `10 mail.ct.`. The text is always data, even `--help`.
    pub fn new(name: impl Into<String>, rtype: RecordType, data: impl Into<String>) -> NewRecord {
        NewRecord { name: name.into(), rtype, data: vec![data.into()], ttl: None }
    }

    /// Sets the time to live in seconds.
    #[must_use]
    pub fn ttl(self, seconds: u32) -> NewRecord {
        NewRecord { ttl: Some(seconds), ..self }
    }
}
