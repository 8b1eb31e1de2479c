//! The calls about known seals and holes in a history.

use djdns_base::id::Id;
use djdns_governance::known_seal::KnownSeal;

use crate::{
    control::call::declare_calls,
    links::NewLink,
    trust::{HistoryGap, KnownSealComparison},
};

declare_calls! {
    /// The known seal that this machine names for a page.
    ReadKnownSeal { page: String } -> Option<KnownSeal>;
    /// Sets the known seal of a missing page, or compares a stored copy with the seal. It changes no stored copy.
    OfferKnownSeal { page: String, known: KnownSeal } -> Option<KnownSealComparison>;
    /// Replaces the stored copy by the history of a seal that a peer has proved.
    SwitchHistory { page: Id, known: KnownSeal } -> ();
    /// The parts of a page's history that are not stored.
    ListHistoryGaps { page: String } -> Vec<HistoryGap>;
    /// The parent's id, and its link to a page with the page's present known seal, if the link has another seal.
    BuildNewerLink { page: String } -> Option<(Id, NewLink)>;
    /// The links of hosted pages for which a newer known seal is to be requested now, each with its parent.
    ListDueLinks -> Vec<(Id, NewLink)>;
    /// Notes that a seal needs no further request for the link to this page.
    MarkSealRequested { page: Id, known: KnownSeal } -> ();
}
