//! Collects the facts about a name that DNS records do not show.

use super::Api;
use crate::{api::trace::Trace, page::name::Name};

pub(super) fn of(_api: Api<'_>, _name: &Name) -> Trace {
    Trace::default()
}
