//! What the DNS server needs from features.

use std::net::IpAddr;

use super::{Answer, Query, View};

/// Gives an answer that replaces the answer of the pages to an unsigned query.
///
/// The fast path never calls it. It leaves a query to the general path if [`View::may_answer_with_gateway`] says so.
pub type AnswerOverride = fn(&View, &Query<'_>, IpAddr) -> Option<Answer<'static>>;
