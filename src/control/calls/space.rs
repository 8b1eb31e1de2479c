//! The call about disk space.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        space::SpaceReport,
    },
    control::calls::declare_calls,
};

declare_calls! {
    internal;
    report(always_measures: bool) -> SpaceReport = InternalRequest::Space(always_measures), InternalAnswer::Space(report) => report;
}
