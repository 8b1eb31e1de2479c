//! Remembers the background tasks of features whose last run failed.

use std::{collections::BTreeMap, sync::Mutex};

use djdns_api::problem::{Problem, ProblemKind};
use djdns_base::util::mutex::lock;

use super::Node;

#[derive(Default)]
struct TaskFailures(Mutex<BTreeMap<&'static str, Problem>>);

impl Node {
    /// Records the result of a task. A failure is a problem until the task succeeds.
    pub fn record_task_result(&self, task: &'static str, failure: Option<ProblemKind>) {
        let mut failures = lock(&self.extensions.get_or_default::<TaskFailures>().0);
        match failure {
            Some(kind) => failures.insert(task, Problem::new(kind)),
            None => failures.remove(task),
        };
    }

    pub fn task_failures(&self) -> Vec<Problem> {
        lock(&self.extensions.get_or_default::<TaskFailures>().0).values().cloned().collect()
    }
}
