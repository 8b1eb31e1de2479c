//! Tasks that agents of this node gave to other agents (A5).
//!
//! A task goes to one agent that offers the capability. When that one rejects it, fails, or is late, the next one gets it. The
//! first result counts.

use std::sync::Arc;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};

use super::{
    Agents,
    attachment::{Attachment, SealedContent},
    card::NodeContact,
    limits::{ASKED_AGENTS_MAX, ASKED_MAX, JOB_KEPT, REPORT_WORDS_BYTES_MAX},
    message::Body,
    rows::{AgentRefusal, Attempt, Change, Recipient, RequestedTask, Row},
    task::{Order, Report, TaskState},
};

/// A result that is content, and not on this machine yet.
#[derive(Clone, Debug)]
pub(crate) struct WantedResult {
    pub asked: Id,
    pub content: SealedContent,
    /// The node of the agent that has it.
    pub from: Option<NodeContact>,
}

/// A new task.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub capability: String,
    pub input: Attachment,
    pub deadline: u64,
    pub only: Option<Recipient>,
}

/// Why a task is taken back from an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Withdrawal {
    FormerMember,
    /// The user has not named the agent, and it is neither hers nor a member's.
    NotNamed,
}

/// The reason of a task that has reached its deadline.
const DEADLINE_REASON: &str = "no agent completed the task in time";

impl Attempt {
    /// How the attempt has ended, as a sentence.
    fn describe_outcome(&self) -> String {
        let state = self.state.unwrap_or(TaskState::Failed);
        let why = if self.words.is_empty() { String::new() } else { format!(": {}", self.words) };
        format!("{} {state}{why}", self.to.name)
    }
}

impl RequestedTask {
    fn missed_deadline(&self) -> bool {
        self.state == TaskState::Failed
            && self.result.is_none()
            && self.ended.is_some_and(|ended| ended >= self.deadline)
    }

    /// Why the task has failed at its deadline, with the last reason that an agent gave.
    fn describe_missed_deadline(&self) -> String {
        let failed = self.attempts.iter().rfind(|past| past.state == Some(TaskState::Failed));
        failed.map_or_else(
            || DEADLINE_REASON.to_owned(),
            |past| format!("{DEADLINE_REASON}; {}", past.describe_outcome()),
        )
    }
}

impl Agents {
    /// Keeps a new task, which [`Agents::advance`] gives to an agent.
    ///
    /// # Errors
    /// [`AgentRefusal`]. Nothing has changed then.
    pub(crate) fn ask(
        &mut self,
        from: &PublicKey,
        task: Task,
        id: Id,
        now: u64,
    ) -> Result<(), AgentRefusal> {
        if self.asked.len() >= ASKED_MAX {
            let over = self.asked.values().filter(|asked| !asked.is_open());
            let oldest = over.min_by_key(|asked| asked.ended).map(|asked| asked.id);
            self.drop_asked(&oldest.ok_or(AgentRefusal::ManyTasks(ASKED_MAX))?);
        }
        let Task { capability, input, deadline, only } = task;
        let attempts = Default::default();
        let words = Default::default();
        let result = Default::default();
        let ended = Default::default();
        let asked = RequestedTask {
            id,
            from: from.raw(),
            capability,
            input: Some(input),
            created: now,
            deadline,
            only,
            attempts,
            state: TaskState::Submitted,
            words,
            result,
            is_here: false,
            ended,
        };
        self.store_sent_task(asked);
        Ok(())
    }

    /// Whether an agent has to be found for a task, or may be late.
    pub(crate) fn has_open_tasks(&self) -> bool {
        self.asked.values().any(|asked| !asked.state.is_final())
    }

    fn store_sent_task(&mut self, asked: RequestedTask) {
        self.store_row(Row::Asked, asked.id, &asked);
        self.asked.insert(asked.id, Arc::new(asked));
    }

    /// Takes open tasks back from the agents that may not have them. [`Agents::advance`] then chooses other agents.
    pub(crate) fn withdraw_tasks(
        &mut self,
        find_withdrawal: &dyn Fn(&Agents, &RequestedTask, &Recipient) -> Option<Withdrawal>,
        now: Timestamp,
    ) {
        let open = self.asked.values().filter(|asked| !asked.state.is_final());
        for asked in open.cloned().collect::<Vec<_>>() {
            for past in
                asked.attempts.iter().filter(|past| !past.state.is_some_and(TaskState::is_final))
            {
                let Some(why) = find_withdrawal(self, &asked, &past.to) else { continue };
                let waiting = self.outgoing(&past.task);
                // Stopping an agent that has the input already would protect nothing. A former member must not deliver a result either.
                if waiting.is_none() && why == Withdrawal::NotNamed {
                    continue;
                }

                // A message is encrypted just before it first leaves this node.
                if waiting.is_none_or(|message| message.sealed.is_some()) {
                    self.send_cancel(&asked, past, now);
                }
                self.drop_outgoing(&past.task);
                self.record_attempt_state(
                    &asked.id,
                    &past.task,
                    TaskState::Canceled,
                    &why.to_string(),
                );
            }
        }
    }

    /// Gives open tasks to the next agents where that is due. `offers`: the agents that may get a task with a capability.
    pub(crate) fn advance(
        &mut self,
        offers: &dyn Fn(&Agents, &str) -> Vec<Recipient>,
        random: &mut dyn FnMut() -> [u8; 32],
        now: u64,
    ) {
        let now = Timestamp(now);
        let open = self.asked.values().filter(|asked| !asked.state.is_final());
        for asked in open.cloned().collect::<Vec<_>>() {
            if now.0 >= asked.deadline {
                self.end_sent_task(
                    &asked,
                    TaskState::Failed,
                    &asked.describe_missed_deadline(),
                    now,
                );
                continue;
            }
            let tried = |recipient: &Recipient| {
                asked.attempts.iter().any(|past| past.to.agent == recipient.agent)
            };
            let mut next = match &asked.only {
                Some(only) => vec![only.clone()],
                None => offers(self, &asked.capability),
            };
            next.retain(|recipient| !tried(recipient));
            // An agent of this node gets it when its inbox has space.
            let has_capacity = |recipient: &Recipient| {
                let agent = PublicKey::from_prevalidated(recipient.agent);
                !self.own.contains_key(&agent) || self.has_capacity_for_job(asked.from)
            };
            if !next.is_empty() && !next.iter().any(has_capacity) {
                continue;
            }
            next.retain(has_capacity);
            // First those whose nodes answer. Each task begins at another one, so that all get some.
            next.sort_compact_by_key(|recipient| {
                let place = Id::hash(&[asked.id.as_bytes(), &recipient.agent.0]);
                (self.is_agent_unresponsive(&recipient.agent), place)
            });
            let may_go_on = !next.is_empty() && asked.attempts.len() < ASKED_AGENTS_MAX;
            let last = asked.attempts.last();
            let is_away = last.is_some_and(|last| self.is_agent_unresponsive(&last.to.agent));
            if !asked.is_next_attempt_due(may_go_on, is_away, now) {
                continue;
            }
            match next.into_iter().next().filter(|_| may_go_on) {
                Some(next) => self.assign_task(&asked, next, Id::hash(&[&random()]), now),
                None => self.abandon_task(&asked, now),
            }
        }
    }

    /// Whether the node of an agent has not answered.
    fn is_agent_unresponsive(&self, agent: &RawKey) -> bool {
        let known = self.cards.get(&PublicKey::from_prevalidated(*agent));
        known.is_some_and(|known| self.retries.is_unanswered(&known.card.home().key))
    }

    /// Notes that the node of an agent refuses a task.
    pub(super) fn on_task_refused(&mut self, task: &Id, why: &str) {
        let has_it =
            |asked: &&Arc<RequestedTask>| asked.attempts.iter().any(|past| past.task == *task);
        if let Some(asked) = self.asked.values().find(has_it).map(|asked| asked.id) {
            let words = &why[..why.floor_char_boundary(REPORT_WORDS_BYTES_MAX)];
            self.record_attempt_state(&asked, task, TaskState::Rejected, words);
        }
    }

    /// Gives a task to an agent.
    fn assign_task(&mut self, asked: &RequestedTask, to: Recipient, task: Id, now: Timestamp) {
        let Some(input) = asked.input.clone() else { return };
        let id = asked.id;
        let capability = asked.capability.clone();
        let deadline = asked.deadline;
        let order = Order { id, capability, input, deadline };
        let from = PublicKey::from_prevalidated(asked.from);
        // Noted first: an agent of this node answers immediately.
        let state = None;
        let words = String::new();
        let attempt = Attempt { to: to.clone(), task, since: now.0, state, words };
        let mut given = asked.clone();
        given.attempts.push(attempt);
        self.store_sent_task(given);
        if let Err(refusal) = self.send(&from, to, Body::Task(order), None, task, now.0) {
            let words = refusal.message().to_text();
            let end = words.floor_char_boundary(REPORT_WORDS_BYTES_MAX);
            self.record_attempt_state(&asked.id, &task, TaskState::Failed, &words[..end]);
        }
    }

    /// Ends a task that no further agent can do. An agent that still works on it may end it.
    fn abandon_task(&mut self, asked: &RequestedTask, now: Timestamp) {
        let is_worked_on = |past: &Attempt| past.state.is_none_or(|state| !state.is_final());
        if asked.attempts.iter().any(is_worked_on) {
            return;
        }
        let words = match asked.attempts.last() {
            None => {
                format!("no agent of yours or of your clubs' members offers `{}`", asked.capability)
            }
            Some(last) => last.describe_outcome(),
        };
        self.end_sent_task(asked, TaskState::Failed, &words, now);
    }

    fn record_attempt_state(&mut self, asked: &Id, task: &Id, state: TaskState, words: &str) {
        let Some(row) = self.asked.get(asked) else { return };
        let mut row = RequestedTask::clone(row);
        let attempt = row.attempts.iter_mut().find(|attempt| attempt.task == *task);
        if let Some(attempt) = attempt
            && attempt.state.is_none_or(|before| before < state && !before.is_final())
        {
            attempt.state = Some(state);
            attempt.words = words.to_owned();
            if !row.state.is_final() && !state.is_final() {
                row.state = row.state.max(state);
            }
            self.store_sent_task(row);
        }
    }

    /// Takes the report of an agent about a task that it got. Others are not believed, nor is one from which the task was withdrawn.
    pub(super) fn on_task_report(&mut self, from: &PublicKey, report: &Report, now: Timestamp) {
        let raw = from.raw();
        let is_its = |asked: &&Arc<RequestedTask>| {
            let mut attempts = asked.attempts.iter();
            attempts.any(|past| {
                past.task == report.task
                    && past.to.agent == raw
                    && past.state != Some(TaskState::Canceled)
            })
        };
        let Some(asked) = self.asked.values().find(is_its).cloned() else { return };
        let id = asked.id;
        let state = report.state;
        self.record_attempt_state(&id, &report.task, state, &report.words);
        let Some(asked) = self.asked.get(&id).cloned() else { return };
        // The reason may have waited at a host until after the deadline.
        if asked.missed_deadline() && asked.words != asked.describe_missed_deadline() {
            return self.store_sent_task(RequestedTask {
                words: asked.describe_missed_deadline(),
                ..RequestedTask::clone(&asked)
            });
        }
        if asked.state.is_final() {
            return;
        }
        match (state, report.result.first()) {
            (TaskState::Completed, Some(result)) => {
                let is_here = matches!(result, Attachment::Inline(_));
                let done = RequestedTask {
                    result: Some(result.clone()),
                    is_here,
                    ..RequestedTask::clone(&asked)
                };
                self.end_sent_task(&done, state, "", now);
            }
            (TaskState::Completed, None) => {
                self.end_sent_task(&asked, TaskState::Failed, "the agent sent no result", now);
            }
            (TaskState::InputRequired, _) => self.end_sent_task(&asked, state, &report.words, now),
            _ => {}
        }
    }

    /// Notifies an agent that a task and its result are not needed any longer.
    fn send_cancel(&mut self, asked: &RequestedTask, past: &Attempt, now: Timestamp) {
        let from = PublicKey::from_prevalidated(asked.from);
        let id = Id::hash(&[b"djdns/1/cancel/", past.task.as_bytes()]);
        let cancel = Body::Cancel(past.task);
        // Without it the agent only works in vain.
        let _ = self.send(&from, past.to.clone(), cancel, Some(past.task), id, now.0);
    }

    /// Ends a task, and notifies the agents that may still work on it.
    fn end_sent_task(
        &mut self,
        asked: &RequestedTask,
        state: TaskState,
        words: &str,
        now: Timestamp,
    ) {
        for past in &asked.attempts {
            if past.state.is_some_and(TaskState::is_final) {
                continue;
            }
            self.drop_outgoing(&past.task);
            self.send_cancel(asked, past, now);
        }
        let input = asked.input.as_ref().and_then(Attachment::content);
        self.changes.extend(input.map(|content| Change::Forget(content.content)));
        let words = words.to_owned();
        let ended = Some(now.0);
        self.store_sent_task(RequestedTask { state, words, ended, input: None, ..asked.clone() });
    }

    /// Ends a task that its giver does not need any longer.
    ///
    /// # Errors
    /// [`AgentRefusal::NoTask`], if it has ended.
    pub(crate) fn cancel_asked(&mut self, id: &Id, now: u64) -> Result<(), AgentRefusal> {
        let asked = self.asked.get(id).filter(|asked| asked.is_open()).cloned();
        let asked = asked.ok_or_else(|| AgentRefusal::NoTask(id.to_string()))?;
        self.end_sent_task(&asked, TaskState::Canceled, "", Timestamp(now));
        Ok(())
    }

    /// Notes that the result of a task is on this machine, or why it will never be.
    pub(crate) fn note_result(&mut self, id: &Id, fetched: Result<(), String>, now: u64) {
        let Some(asked) = self.asked.get(id).filter(|asked| asked.is_open()).cloned() else {
            return;
        };
        let now = Timestamp(now);
        match fetched {
            Ok(()) => {
                self.store_sent_task(RequestedTask {
                    is_here: true,
                    ..RequestedTask::clone(&asked)
                });
                let done = |past: &&Attempt| past.state == Some(TaskState::Completed);
                let done = asked.attempts.iter().find(done).cloned();
                // The agent need not keep it any longer.
                done.inspect(|past| self.send_cancel(&asked, past, now));
            }
            Err(why) => {
                let words = format!("the task's result cannot be fetched: {why}");
                self.end_sent_task(&asked, TaskState::Failed, &words, now);
            }
        }
    }

    /// The results that have to be fetched.
    pub(crate) fn wanted_results(&self) -> Vec<WantedResult> {
        let arriving =
            |asked: &&Arc<RequestedTask>| asked.state == TaskState::Completed && !asked.is_here;
        let wanted = |asked: &Arc<RequestedTask>| {
            let content = asked.result.as_ref()?.content()?.clone();
            let done = |past: &&Attempt| past.state == Some(TaskState::Completed);
            let agent = asked.attempts.iter().find(done).map(|past| past.to.agent);
            let card = agent.and_then(|agent| self.card_of(&PublicKey::from_prevalidated(agent)));
            let from = card.map(|card| card.home().clone());
            Some(WantedResult { asked: asked.id, content, from })
        };
        self.asked.values().filter(arriving).filter_map(wanted).collect()
    }

    /// All tasks that own agents gave to other agents, oldest first.
    pub(crate) fn asked(&self) -> Vec<Arc<RequestedTask>> {
        let mut asked: Vec<Arc<RequestedTask>> = self.asked.values().cloned().collect();
        asked.sort_compact_by_key(|asked| (asked.created, asked.id));
        asked
    }

    /// The stored inputs and results of all tasks that agents of this node gave or got.
    pub(super) fn task_files(&self) -> Vec<Id> {
        let given =
            self.asked.values().flat_map(|task| [task.input.as_ref(), task.result.as_ref()]);
        let got = self.jobs.values().flat_map(|job| [Some(&job.order.input), job.result.as_ref()]);
        let contents = given.chain(got).flatten().filter_map(Attachment::content);
        contents.map(|content| content.content).collect()
    }

    /// Removes a task, with its files.
    pub(crate) fn drop_asked(&mut self, id: &Id) {
        let Some(asked) = self.asked.remove(id) else { return };
        self.changes.push(Change::Remove(Row::Asked, *id));
        let attachments = [asked.input.as_ref(), asked.result.as_ref()];
        let contents = attachments.into_iter().flatten().filter_map(Attachment::content);
        self.changes.extend(contents.map(|content| Change::Forget(content.content)));
    }

    pub(super) fn expire_sent_tasks(&mut self, now: Timestamp) {
        let is_over =
            |asked: &RequestedTask| asked.ended.is_some_and(|at| now >= Timestamp(at) + JOB_KEPT);
        let over = self.asked.values().filter(|asked| is_over(asked)).map(|asked| asked.id);
        over.collect::<Vec<_>>().iter().for_each(|id| self.drop_asked(id));
    }
}
