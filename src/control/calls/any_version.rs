//! The calls that daemons of all versions answer. They are sent on a connection without the exchange of versions.

use crate::{
    api::{
        report::Status,
        request::{Answer, Request},
    },
    control::calls::declare_calls,
};

declare_calls! {
    status() -> Status = Request::Status, Answer::Status(status) => status;
}
