//! The bounded queue between the listeners and the task that writes updates (U2).
//!
//! Updates that arrive during a write form the next group, so several clients share one sync.

use std::sync::Arc;

use djdns_api::problem::{Problem, ProblemKind};
use djdns_base::id::Id;
use djdns_node::Node;
use djdns_os::runtime::{Spawner, spawn_blocking};
use djdns_page::{
    Page,
    credential::Credential,
    entry::RecordSets,
    name::{Name, Owner},
};
use djdns_store::{files, files::UPDATE_SECRETS};
use tokio::sync::{
    mpsc::{self, Receiver, Sender},
    oneshot,
};

use super::{UpdateJob, UpdateResult};
use crate::{
    DnsUpdate, UpdateBackend, UpdateFuture, UpdateRefusal,
    limits::UPDATES_WAITING_MAX,
    node::{commit_update_batch, credentials::credentials, current_update_page},
};

/// A job with its page, and the channel for its result.
type QueuedUpdate = (Id, UpdateJob, oneshot::Sender<UpdateResult>);

/// Takes the updates of all listeners. Its task ends when it is dropped.
pub(crate) struct UpdateQueue {
    node: Arc<Node>,
    sender: Sender<QueuedUpdate>,
    /// Whether the node was restored without its secrets, which another backup may have.
    were_secrets_left_out: bool,
}

impl UpdateQueue {
    /// Starts the task, which sleeps until an update arrives.
    pub(crate) fn start(runtime: &Spawner, node: &Arc<Node>) -> Arc<UpdateQueue> {
        // Reads the credentials now, so that no listener waits for the disk.
        if let Err(failure) = credentials(node)
            && !are_secrets_lost(node)
        {
            node.add_problem(Problem::new(ProblemKind::UpdateSecretsUnreadable {
                cause: failure.to_string(),
            }));
        }
        let left_out = node.restored_machine_setup().unwrap_or_default().left_out;
        let were_secrets_left_out = left_out.iter().any(|name| name == UPDATE_SECRETS.name);
        let (sender, receiver) = mpsc::channel(UPDATES_WAITING_MAX);
        runtime.spawn(run_writer_loop(node.clone(), receiver));
        Arc::new(UpdateQueue { node: node.clone(), sender, were_secrets_left_out })
    }
}

async fn run_writer_loop(node: Arc<Node>, mut receiver: Receiver<QueuedUpdate>) {
    let mut waiting = Vec::new();
    while receiver.recv_many(&mut waiting, UPDATES_WAITING_MAX).await > 0 {
        let node = node.clone();
        let group = std::mem::take(&mut waiting);
        let _ = spawn_blocking(move || commit_updates(&node, group)).await;
    }
}

/// Writes the updates, page by page, and sends their results.
fn commit_updates(node: &Node, mut waiting: Vec<QueuedUpdate>) {
    while let Some(&(page, ..)) = waiting.first() {
        let group = waiting.extract_if(.., |(id, ..)| *id == page);
        let (jobs, senders): (Vec<UpdateJob>, Vec<_>) =
            group.map(|(_, job, sender)| (job, sender)).unzip();
        let mut done = 0;
        let mut senders = senders.into_iter();
        while done < jobs.len() {
            let results = commit_update_batch(node, &page, &jobs[done..]);
            done += results.len();
            for (result, sender) in results.into_iter().zip(&mut senders) {
                // The client may be gone.
                let _ = sender.send(result);
            }
        }
    }
}

fn are_secrets_lost(node: &Node) -> bool {
    node.store.is_file_lost(UPDATE_SECRETS) || node.store.is_file_lost(files::NAME_KEYS)
}

impl UpdateBackend for UpdateQueue {
    fn find_credential(&self, id: &Name) -> Option<Arc<Credential>> {
        crate::node::credentials::find_credential(&self.node, id)
    }

    fn record_time_error(&self, error: Option<String>) {
        let failure = error.map(|cause| ProblemKind::UpdateTimeNotStored { cause });
        self.node.record_task_result("update times", failure);
    }

    fn temporary_refusal(&self, id: &Name) -> Option<UpdateRefusal> {
        if crate::node::credentials::is_credential_closed(&self.node, id) {
            return Some(UpdateRefusal::SecretClosed);
        }
        let are_lost = are_secrets_lost(&self.node)
            || self.were_secrets_left_out && !self.node.store.has_file(UPDATE_SECRETS);
        are_lost.then_some(UpdateRefusal::SecretsLost)
    }

    fn apply(&self, credential: Arc<Credential>, update: DnsUpdate) -> UpdateFuture {
        let (sender, result) = oneshot::channel();
        let page = credential.page;
        // A full queue drops the sender, which ends the wait.
        let _ = self.sender.try_send((
            page,
            UpdateJob { update, credential: Some(credential) },
            sender,
        ));
        Box::pin(async move { result.await.unwrap_or(Err(UpdateRefusal::Busy)) })
    }

    fn unsealed_entries(&self, credential: &Credential, name: &Name) -> Vec<(Owner, RecordSets)> {
        crate::node::unsealed_entries(&self.node, &credential.page, name).unwrap_or_default()
    }

    fn page_with_unsealed_changes(
        &self,
        credential: &Credential,
        zone: &Name,
    ) -> Result<Page, UpdateRefusal> {
        current_update_page(&self.node, credential, zone)
    }
}
