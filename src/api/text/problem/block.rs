//! Describes the problems of blocking.

use djdns_base::util::message::{Step, message, step};

use super::description::{Description, warning};
use crate::{
    problem::{block::BlockProblem, steps::RemedyPlace},
    text::block::{describe_pause, format_time},
};

impl BlockProblem {
    pub(super) fn describe(&self) -> Description {
        let description = match self {
            BlockProblem::Paused { until } => {
                warning("block-paused", describe_pause(*until).into())
                    .step(step!("To end the pause now: "["djdns block resume"]))
                    .headline(15, "blocking is paused, see below")
            }
            BlockProblem::ListFailed { list, fault, updated } => {
                let fact = match updated {
                    Some(updated) => message!(
                        "a blocklist was not updated, so its version of {} stays in use",
                        format_time(*updated)
                    ),
                    None => message!("a blocklist is not loaded, so its names are not blocked"),
                };
                warning("block-list-failed", fact)
                    .cause(format!("{list}: {fault}"))
                    .step(fault.hint().map(Step::from))
                    .cause("djdns tries again by itself")
                    .step(step!("To try now: "["djdns block update"]))
                    .joined(". ")
                    .headline(15, "a blocklist could not be updated, see below")
            }
        };
        description.button(RemedyPlace::Blocking).needs_user()
    }
}
