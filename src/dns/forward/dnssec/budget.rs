//! Bounds the processor time for one question. The limits on sets, signatures, keys and labels would multiply.
//!
//! A question that needs more fails. The zones that it has verified stay in the cache, so a retry needs fewer checks.

use std::sync::atomic::{AtomicUsize, Ordering};

use djdns_base::time::Timestamp;

use super::ValidationFault;
use crate::limits::DNSSEC_SIGNATURE_CHECKS_MAX;

/// The work that a question has taken, counted in checks of a signature.
#[derive(Default)]
pub(crate) struct WorkBudget(AtomicUsize);

impl WorkBudget {
    /// Counts work before it is done.
    pub(crate) fn spend(&self, checks: usize) -> Result<(), ValidationFault> {
        self.0.fetch_add(checks, Ordering::Relaxed);
        if self.is_exhausted() { Err(ValidationFault::TooLarge) } else { Ok(()) }
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.0.load(Ordering::Relaxed) > DNSSEC_SIGNATURE_CHECKS_MAX
    }
}

/// The time and the budget with which records are verified.
#[derive(Clone, Copy)]
pub(crate) struct VerifyContext<'a> {
    pub now: Timestamp,
    pub work: &'a WorkBudget,
}
