//! The calls about lent seats (G6).

use djdns_base::key::PublicKey;

use crate::{
    control::call::declare_calls,
    seats::{DepartureForecast, DepartureKind, NodeActivity, SeatLoanPreview, SeatOverview},
};

declare_calls! {
    /// What the loan of a seat would do.
    PreviewSeatLoan { page: String, lender: PublicKey, delegate: PublicKey } -> SeatLoanPreview;
    /// Where the seats are. `own` are the user's keys.
    ListSeats { page: String, own: Vec<PublicKey> } -> SeatOverview;
    /// What would remain without delegates. With `lends_to` they lend in turn, and otherwise they leave.
    PreviewDeparture { page: String, members: Vec<PublicKey>, lends_to: Option<Vec<(PublicKey, u16)>>, loss: DepartureKind }
        -> Option<Box<DepartureForecast>>;
    /// Lets the replacement of a lost node sign without the responses that it waits for (S5). Replies whether it was waiting.
    AcceptForkRisk { page: String } -> bool;
    /// Whether a node that a member calls lost still signs (S2).
    AssessNode { page: String, node: PublicKey } -> NodeActivity;
    /// The members who have vanished. With an author, all whose removal she has not approved yet, and otherwise only the first.
    ListVanishedMembers { page: String, author: Option<PublicKey> } -> Vec<PublicKey>;
}
