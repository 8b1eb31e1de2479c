//! The calls about known seals and holes in a history.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        links::NewLink,
        trust::{HistoryGap, KnownSealComparison, TrustAnswer, TrustRequest},
    },
    control::calls::declare_calls,
    governance::known_seal::KnownSeal,
    id::Id,
};

declare_calls! {
    internal;
    known_seal(page: &str) -> Option<KnownSeal>
        = InternalRequest::Trust(TrustRequest::KnownSeal(page.into())), InternalAnswer::Trust(TrustAnswer::KnownSeal(known)) => known;
    offer(page: &str, known: KnownSeal) -> Option<KnownSealComparison>
        = InternalRequest::Trust(TrustRequest::Offer(page.into(), known)), InternalAnswer::Trust(TrustAnswer::Offered(copy)) => copy;
    switch(page: Id, known: KnownSeal) -> ()
        = InternalRequest::Trust(TrustRequest::Switch(page, known)), InternalAnswer::Trust(TrustAnswer::Switched) => ();
    holes(page: &str) -> Vec<HistoryGap>
        = InternalRequest::Trust(TrustRequest::Holes(page.into())), InternalAnswer::Trust(TrustAnswer::Holes(holes)) => holes;
    newer_link(page: &str) -> Option<(Id, NewLink)>
        = InternalRequest::Trust(TrustRequest::NewerLink(page.into())), InternalAnswer::Trust(TrustAnswer::NewerLink(link)) => link;
    due_links() -> Vec<(Id, NewLink)>
        = InternalRequest::Trust(TrustRequest::DueLinks), InternalAnswer::Trust(TrustAnswer::DueLinks(links)) => links;
    note_asked(page: Id, known: KnownSeal) -> ()
        = InternalRequest::Trust(TrustRequest::NoteAsked(page, known)), InternalAnswer::Trust(TrustAnswer::Noted) => ();
}
