//! Tasks that agents of other people gave to those of this node (A4).

use std::sync::Arc;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_page::entry::Rdata;

use super::{
    Agents,
    attachment::Attachment,
    exchange::Verdict,
    limits::{JOB_KEPT, JOBS_MAX, JOBS_PER_SENDER_MAX, JOBS_REJECTED_MAX},
    message::{Body, Message},
    own::{OwnAgent, Program},
    rows::{Change, Job, Recipient, Row},
    task::{Order, Report, TaskState},
};

/// A task that a program works on.
#[derive(Clone, Debug)]
pub(crate) struct Assignment {
    pub id: Id,
    pub job: Arc<Job>,
    pub program: Program,
}

/// The end of a program's work.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    pub state: TaskState,
    /// For the giver of the task.
    pub words: String,
    /// For the owner of the agent.
    pub note: String,
    pub result: Option<Attachment>,
}

impl Agents {
    /// Takes a task, rejects it, or lets it wait at its giver. `known`: its name here.
    pub(super) fn accept_or_reject_job(
        &mut self,
        known: Id,
        message: &Message,
        order: &Order,
        now: Timestamp,
    ) -> Verdict {
        if self.jobs.contains_key(&known) {
            return Verdict::Taken;
        }
        let from = message.from.raw();
        let agent = message.to;
        let offers = self.own.get(&agent).is_some_and(|own| {
            let names =
                own.capabilities.iter().any(|capability| capability.name == order.capability);
            own.program.is_some() && names
        });
        if !self.has_capacity_for_job(from) {
            return Verdict::Later;
        }
        let refusal = match () {
            () if !offers => Some("the agent does not offer this capability"),
            () if now.0 >= order.deadline => Some("the task's deadline has passed"),
            () => None,
        };
        let state = if refusal.is_some() { TaskState::Rejected } else { TaskState::Submitted };
        let words = refusal.unwrap_or_default().to_owned();
        let order = match refusal {
            // Its input is not needed.
            Some(_) => Order { input: Attachment::Inline(Rdata(Box::default())), ..order.clone() },
            None => order.clone(),
        };
        let ended = refusal.map(|_| now.0);
        let job = Job {
            task: message.id,
            agent: agent.raw(),
            from,
            order,
            received: now.0,
            state,
            words: words.clone(),
            ended,
            result: None,
        };
        self.send_job_report(&job, words, now);
        self.store_job(known, job);
        if refusal.is_some() {
            self.drop_oldest_rejected_job();
        }
        Verdict::Taken
    }

    /// Whether a further task of this giver may wait here.
    pub(super) fn has_capacity_for_job(&self, giver: RawKey) -> bool {
        let waiting = || self.jobs.values().filter(|job| !job.state.is_final());
        waiting().count() < JOBS_MAX
            && waiting().filter(|job| job.from == giver).count() < JOBS_PER_SENDER_MAX
    }

    /// Reports the state of a task to its sender.
    fn send_job_report(&mut self, job: &Job, words: String, now: Timestamp) {
        let result = job.result.iter().cloned().collect();
        let report = Report { task: job.task, state: job.state, words, result };
        let agent = PublicKey::from_prevalidated(job.agent);
        let to = Recipient { agent: job.from, name: String::new(), hints: Vec::new() };
        // The same state again is the same message.
        let id = Id::hash(&[b"djdns/1/report/", job.task.as_bytes(), &[job.state as u8]]);
        if let Err(refusal) = self.send(&agent, to, Body::Report(report), Some(job.task), id, now.0)
        {
            tracing::warn!(refusal = %refusal.message().fact, "cannot report the state of a task");
        }
    }

    fn store_job(&mut self, id: Id, job: Job) {
        self.store_row(Row::Job, id, &job);
        self.jobs.insert(id, Arc::new(job));
    }

    /// Rejects the open tasks of the agents that came from a backup, and that their owner has not confirmed.
    pub(crate) fn reject_tasks_of_closed_agents(
        &mut self,
        is_closed: &dyn Fn(&OwnAgent) -> bool,
        now: Timestamp,
    ) {
        let is_refused = |job: &Job| {
            let own = self.own.get(&PublicKey::from_prevalidated(job.agent));
            !job.state.is_final() && own.is_some_and(|own| is_closed(own))
        };
        let refused = self.jobs.iter().filter(|(_, job)| is_refused(job));
        for id in refused.map(|(id, _)| *id).collect::<Vec<Id>>() {
            let words = "the agent was restored from a backup, and its owner has not reopened it";
            self.reject_unauthorized_job(&id, words, now);
        }
    }

    /// Begins the task that has waited longest, and the ones that were interrupted. `busy`: those that are worked on.
    pub(crate) fn next_job(&mut self, busy: &[Id], now: u64) -> Option<Assignment> {
        let is_next = |(id, job): &(&Id, &Arc<Job>)| !job.state.is_final() && !busy.contains(id);
        let next = self.jobs.iter().filter(is_next).min_by_key(|(id, job)| (job.received, **id));
        let (id, job) = next.map(|(id, job)| (*id, job.clone()))?;
        let own = self.own.get(&PublicKey::from_prevalidated(job.agent));
        let program = own.and_then(|own| own.program.clone());
        let (Some(program), true) = (program, now < job.order.deadline) else {
            let words = "the agent did not handle the task in time".to_owned();
            let note = words.clone();
            let result = None;
            self.end_job(&id, Outcome { state: TaskState::Failed, words, note, result }, now);
            return self.next_job(busy, now);
        };
        if job.state != TaskState::Working {
            let job = Job { state: TaskState::Working, ..Job::clone(&job) };
            self.send_job_report(&job, String::new(), Timestamp(now));
            self.store_job(id, job);
        }
        Some(Assignment { id, job, program })
    }

    /// Whether a task still has to be worked on.
    pub(crate) fn is_wanted(&self, job: &Id) -> bool {
        self.jobs.get(job).is_some_and(|job| !job.state.is_final())
    }

    /// Reports the end of a task. One that was canceled meanwhile stays so.
    pub(crate) fn end_job(&mut self, id: &Id, outcome: Outcome, now: u64) {
        let Some(job) = self.jobs.get(id).filter(|job| !job.state.is_final()).cloned() else {
            let content = outcome.result.as_ref().and_then(Attachment::content);
            return self.changes.extend(content.map(|content| Change::Forget(content.content)));
        };
        let Outcome { state, words, note, result } = outcome;
        let input = job.order.input.content().map(|content| Change::Forget(content.content));
        self.changes.extend(input);
        let job = Job { state, words: note, ended: Some(now), result, ..Job::clone(&job) };
        self.send_job_report(&job, words, Timestamp(now));
        self.store_job(*id, job);
    }

    /// Ends a task that its giver does not need any longer, or removes its result, which has arrived.
    pub(super) fn cancel_job(&mut self, id: &Id, now: Timestamp) {
        if let Some(job) = self.jobs.get(id).filter(|job| job.state.is_final()).cloned()
            && let Some(result) = job.result.as_ref().and_then(Attachment::content)
        {
            self.changes.push(Change::Forget(result.content));
            return self.store_job(*id, Job { result: None, ..Job::clone(&job) });
        }
        let words = String::new();
        let state = TaskState::Canceled;
        let note = "the requesting agent no longer needs the task".to_owned();
        if self.is_wanted(id) {
            self.end_job(id, Outcome { state, words, note, result: None }, now.0);
        }
    }

    /// Ends a task that an own agent will not do. Another one may get it.
    pub(crate) fn reject_job(&mut self, id: &Id, why: &str, now: u64) {
        let words = why.to_owned();
        let note = why.to_owned();
        if self.is_wanted(id) {
            self.end_job(
                id,
                Outcome { state: TaskState::Rejected, words, note, result: None },
                now,
            );
        }
    }

    /// Rejects a task whose sender may not give it, and keeps nothing of its input.
    pub(super) fn reject_unauthorized_job(&mut self, id: &Id, why: &str, now: Timestamp) {
        if let Some(job) = self.jobs.get_mut(id).filter(|job| job.state == TaskState::Submitted) {
            Arc::make_mut(job).order.input = Attachment::Inline(Rdata(Box::default()));
        }
        self.reject_job(id, why, now.0);
        self.drop_oldest_rejected_job();
    }

    fn drop_oldest_rejected_job(&mut self) {
        let rejected = self.jobs.iter().filter(|(_, job)| job.state == TaskState::Rejected);
        let rejected: Vec<(u64, Id)> = rejected.map(|(id, job)| (job.received, *id)).collect();
        if let Some((_, id)) = rejected.iter().min().filter(|_| rejected.len() > JOBS_REJECTED_MAX)
        {
            self.drop_job(id);
        }
    }

    /// All tasks for own agents, oldest first.
    pub(crate) fn jobs(&self) -> Vec<(Id, Arc<Job>)> {
        let mut jobs: Vec<(Id, Arc<Job>)> =
            self.jobs.iter().map(|(id, job)| (*id, job.clone())).collect();
        jobs.sort_compact_by_key(|(id, job)| (job.received, *id));
        jobs
    }

    /// Removes a task, with its files.
    pub(crate) fn drop_job(&mut self, id: &Id) {
        let Some(job) = self.jobs.remove(id) else { return };
        self.changes.push(Change::Remove(Row::Job, *id));
        let attachments = [Some(&job.order.input), job.result.as_ref()];
        let contents = attachments.into_iter().flatten().filter_map(Attachment::content);
        self.changes.extend(contents.map(|content| Change::Forget(content.content)));
    }

    pub(super) fn expire_jobs(&mut self, now: Timestamp) {
        let is_over = |job: &Job| job.ended.is_some_and(|at| now >= Timestamp(at) + JOB_KEPT);
        let over = self.jobs.iter().filter(|(_, job)| is_over(job)).map(|(id, _)| *id);
        over.collect::<Vec<_>>().iter().for_each(|id| self.drop_job(id));
    }
}
