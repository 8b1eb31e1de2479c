//! Limits of portal mode, and of the reports on forged answers.

use std::time::Duration;

/// How long portal mode lasts by default (choice: enough to type a room number and accept the terms).
pub(crate) const PORTAL_DURATION_DEFAULT: Duration = Duration::from_secs(5 * 60);
/// The longest portal mode (choice: enough for a payment or a code by text message, too short to be forgotten).
pub(crate) const PORTAL_DURATION_MAX: Duration = Duration::from_secs(30 * 60);
/// How often portal mode checks its deadline and the default routes (choice: joining another network takes longer).
pub(crate) const PORTAL_CHECK_INTERVAL: Duration = Duration::from_secs(1);
