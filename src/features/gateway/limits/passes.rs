//! Limits of passes, of the start page, and of players at the public gateway.

use std::time::Duration;

use djdns_base::util::rate_limiter::Rate;

/// How long a pass is valid (choice: a member scans four codes in a year, and a forgotten phone is shut out in a season).
pub(crate) const PASS_LIFETIME: Duration = Duration::from_hours(90 * 24);
/// How long a browser keeps an expired pass (choice: a member who returns after a season still reads why she is refused).
pub(crate) const PASS_COOKIE_GRACE: Duration = Duration::from_hours(90 * 24);
/// How long a browser may reuse the response to a preflight (choice: the origin of each request is checked anyway).
pub(crate) const PREFLIGHT_CACHE_TIME: Duration = Duration::from_secs(600);
/// How far the date of a pass may be ahead of the gateway's clock (choice: a laptop's clock that has drifted).
pub(crate) const PASS_CLOCK_SKEW_MAX: Duration = Duration::from_secs(300);
/// How often an open connection checks its pass (choice: access ends within seconds).
pub(crate) const PASS_RECHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Passes that are verified for one request (choice: about 2 ms of work; a browser has one pass).
pub(crate) const PASSES_TRIED_MAX: usize = 32;
/// Members with a pass that has not expired (choice: a player's password is compared with each in a few milliseconds).
pub(crate) const PASS_MEMBERS_MAX: usize = 1000;
/// Checks of passes and passwords that run at a time (choice: forged passes leave processors for DNS).
pub(crate) const PASS_WORKERS: usize = 2;
/// Bytes of the form that delivers a pass (choice: a pass has 167 letters).
pub(crate) const PASS_FORM_BYTES_MAX: usize = 1024;
/// Waiting votes on the start page (choice: a few screens of a phone).
pub(crate) const START_PAGE_VOTES_MAX: usize = 20;
/// Services that the start page checks (choice: more than a club has, and one short stream for each).
pub(crate) const START_PAGE_CHECKS_MAX: usize = 32;
/// How long the start page waits for their machines (choice: enough for a new connection through a relay).
pub(crate) const START_PAGE_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Wrong passwords from one address (choice: typing errors, and a player that retries, pass).
pub(crate) const WRONG_PASSWORD_RATE: Rate = Rate::one_per(20, Duration::from_secs(5));
/// Addresses of players that are remembered (choice: less than 1 MB).
pub(crate) const PLAYER_ADDRESSES_MAX: usize = 4096;
/// Members whose players are remembered for one address (choice: a household).
pub(crate) const PLAYER_MEMBERS_MAX: usize = 8;
