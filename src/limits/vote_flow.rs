//! Limits of the reports on lent votes and long absences.

use std::time::Duration;

/// People, circles and faults of one kind that a report on loans names (choice: a line or two).
pub(crate) const LOAN_NAMES_MAX: usize = 8;
/// The newest loans to one delegate that are news (choice: more become one summary anyway).
pub(crate) const LOAN_NEWS_MAX: usize = 64;
/// Members who get a bar in the chart of a page (choice: a screen).
pub(crate) const CARRIERS_SHOWN_MAX: usize = 20;
/// How long a proposal waits for a delegate's vote before she counts as silent (choice: three weeks remain to vote).
pub(crate) const DELEGATE_SILENT_AFTER: Duration = Duration::from_hours(7 * 24);
/// Time after which an absence is not taken for a holiday (choice).
pub(crate) const ABSENCE_LONG_AFTER: Duration = Duration::from_hours(30 * 24);
/// Absent members whom a warning lists (choice: a list that a reader can check).
pub(crate) const ABSENT_REMOVED_MAX: usize = 50;
