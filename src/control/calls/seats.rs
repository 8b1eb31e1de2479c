//! The calls about lent seats (G6).

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        seats::{
            DepartureForecast, DepartureKind, SeatAnswer, SeatLoanPreview, SeatOverview,
            SeatRequest,
        },
    },
    control::calls::declare_calls,
    key::PublicKey,
};

declare_calls! {
    internal;
    preview(page: &str, lender: PublicKey, delegate: PublicKey) -> SeatLoanPreview
        = InternalRequest::Seats(SeatRequest::Preview { page: page.to_owned(), lender, delegate }),
        InternalAnswer::Seats(SeatAnswer::Preview(preview)) => *preview;
    overview(page: &str, own: Vec<PublicKey>) -> SeatOverview
        = InternalRequest::Seats(SeatRequest::Overview { page: page.to_owned(), own }),
        InternalAnswer::Seats(SeatAnswer::Overview(overview)) => *overview;
    departure(page: &str, members: Vec<PublicKey>, lends_to: Option<Vec<(PublicKey, u16)>>, loss: DepartureKind) -> Option<Box<DepartureForecast>>
        = InternalRequest::Seats(SeatRequest::Departure { page: page.to_owned(), members, lends_to, loss }),
        InternalAnswer::Seats(SeatAnswer::Departure(departure)) => departure;
    accept_fork_risk(page: &str) -> bool
        = InternalRequest::Seats(SeatRequest::AcceptForkRisk { page: page.to_owned() }),
        InternalAnswer::Seats(SeatAnswer::ForkRiskAccepted(was_waiting)) => was_waiting;
    vanished(page: &str, author: Option<PublicKey>) -> Vec<PublicKey>
        = InternalRequest::Seats(SeatRequest::Vanished { page: page.to_owned(), author }),
        InternalAnswer::Seats(SeatAnswer::Vanished(members)) => members;
}
