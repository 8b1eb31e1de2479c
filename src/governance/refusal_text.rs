//! Says why a page refuses a statement or a petition. These are facts: `api` adds the steps for its own user.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::people::{DisplayNames, DisplayWithNames, display_unnamed};

use super::{
    Fault, Refusal, RosterChangeRefusal,
    petition::{PetitionRefusal, inbox::InboxRefusal},
};
use crate::limits::*;

impl DisplayWithNames for Fault {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        match self {
            Fault::Roster(cause) => cause.fmt_with_names(f, people),
            _ => self.fmt(f),
        }
    }
}

display_unnamed!(Refusal, RosterChangeRefusal);

impl DisplayWithNames for Refusal {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use Refusal::*;
        match self {
            OtherPage(page) => write!(f, "the statement is for page {page}, not this one"),
            NotParticipant(key) => {
                write!(f, "{} is not a participant of this page", people.person(key))
            }
            Known => write!(f, "the statement is already known"),
            UnknownBase(seal) => write!(
                f,
                "it is based on seal {seal}, which is unknown here or more than 30 days old"
            ),
            PastVersion(version) => {
                write!(f, "the change is based on version {version}, which is no longer the newest")
            }
            Closed(operation, outcome) => write!(f, "operation {operation} is closed: {outcome}"),
            Entry(cause) => write!(f, "invalid change: {cause}"),
            Roster(cause) => write!(f, "invalid change: {}", cause.to_string_with_names(people)),
            JoinedLater(key) => write!(
                f,
                "{} joined the page after the seal that the change is based on",
                people.person(key)
            ),
            SlotOutOfRange { slot, max } => {
                write!(f, "slot {slot} is out of range: the page's open_operations_max is {max}")
            }
            SlotTaken(slot) => write!(
                f,
                "the proposal is refused: its author already has two open proposals with the same slot number, {slot}"
            ),
            Outranked => {
                write!(f, "later ballots of the same voter replace every vote in this ballot")
            }
            BatchSlotOutOfRange(slot) => write!(
                f,
                "the batch of proposals is refused: its slot {slot} is out of range, as an author has {BATCH_SLOTS} slots"
            ),
            TooManyWaiting => write!(
                f,
                "{WAITING_BALLOTS_PER_VOTER_MAX} votes of this voter are already waiting for unknown operations"
            ),
            UnknownDelegate(key) => {
                write!(f, "delegate {} is not a participant of this page", people.person(key))
            }
            BeforeJoining => {
                write!(f, "the statement was signed before its author left and rejoined this page")
            }
            OldPresence => write!(
                f,
                "a newer presence (node and delegation settings) of this participant is already known"
            ),
            NotCovered => write!(
                f,
                "the operation has no signature, and no sealed batch of its author lists it"
            ),
        }
    }
}

impl DisplayWithNames for RosterChangeRefusal {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use RosterChangeRefusal::*;
        match self {
            TakesPart(key) => write!(f, "{} is already a participant", people.person(key)),
            TakesNoPart(key) => {
                write!(f, "{} is not a participant of this page", people.person(key))
            }
            Key(cause) => write!(f, "{cause}"),
            Roster(cause) => write!(f, "the resulting roster is not valid: {cause}"),
            Parameters(cause) => write!(f, "the resulting parameters are not valid: {cause}"),
        }
    }
}

impl Display for PetitionRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PetitionRefusal::*;
        match self {
            Codec(cause) => write!(f, "invalid encoding: {cause}"),
            OtherKind { found, expected } => write!(f, "kind {found} is not a {}", expected.word()),
            Key(cause) => write!(f, "invalid author key: {cause}"),
            Signature(cause) => write!(f, "{cause}"),
            Text(cause) => write!(f, "{cause}"),
            WordsTooLong(bytes) => {
                write!(f, "{bytes} bytes of text are more than {REASON_BYTES_MAX}: shorten it")
            }
            OtherPage(page) => write!(f, "it is for page {page}, not this one"),
            Participant(key) => {
                write!(f, "{key} is a participant of this page, and participants propose changes")
            }
            NotParticipant(key) => write!(
                f,
                "{key} is not a participant of this page, and only participants can refuse a petition"
            ),
            Entry(cause) => write!(f, "invalid entry: {cause}"),
        }
    }
}

impl Display for InboxRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use InboxRefusal::*;
        match self {
            Known(state) => {
                write!(f, "this request is already known, and {state}")
            }
            KeyQuota => write!(
                f,
                "too many requests from this key are already pending on this page: wait until one is decided"
            ),
            AddressQuota => write!(
                f,
                "too many requests from this address are already pending on this page: wait until one \
                 is decided"
            ),
            Full => write!(
                f,
                "too many requests are already pending on this page: its participants must decide some first"
            ),
            TooOld(seconds) => write!(
                f,
                "the request was created {seconds} s ago, and requests are valid for 14 days: send a new request"
            ),
            FromTheFuture(seconds) => write!(
                f,
                "the request is dated {seconds} s in the future: the sender's or this node's clock is wrong"
            ),
            Unknown(petition) => write!(f, "there is no request {petition} here"),
            Decided(state) => write!(f, "the request is already {state}"),
            OtherThanAsked => {
                write!(f, "the operation does not propose exactly what the request asks for")
            }
        }
    }
}
