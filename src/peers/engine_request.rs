//! Sends a request of the sync engine, and reports its progress and its result to the engine.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{key::PublicKey, util::mutex::lock, wire::ResponseProgress};
use djdns_network::{AskError, Network, ProgressCallback};
use djdns_os::clock;
use djdns_sync::{
    AskFailed, Input, RequestId, SMALL_PAGE_RESPONSE_BYTES_MAX, limits::ASK_PATIENCE,
};
use tokio::{sync::oneshot, time::sleep};

use super::{
    PeersContext,
    queue::{EngineJob, EngineQueue},
};
use crate::limits::REQUEST_PROGRESS_INTERVAL;

/// An [`Output::SendRequest`](djdns_sync::Output::SendRequest), with the request that is tried first.
pub(super) struct EngineRequest {
    pub ask: RequestId,
    pub peer: PublicKey,
    pub bytes: Vec<u8>,
    pub answer_bytes_max: usize,
    pub time_limit: Duration,
    /// The request for the whole page, in place of its genesis (N16).
    pub small_page: Option<Vec<u8>>,
}

impl EngineRequest {
    /// Runs until the request has a result, or the engine cancels it.
    pub(crate) async fn run(self, shared: &PeersContext, network: &Network) {
        let ask = self.ask;
        let progress = Arc::new(Mutex::new(ResponseProgress::default()));
        let on_progress = |newest| *lock(&progress) = newest;

        let job = tokio::select! {
            job = self.send(shared, network, &on_progress) => job,
            () = report_progress(&shared.queue, ask, &progress) => {
                EngineJob::Input(Input::Answered { ask, answer: Err(AskFailed::Unreachable) })
            }
        };
        shared.queue.push_unlimited(job);
    }

    async fn send(
        mut self,
        shared: &PeersContext,
        network: &Network,
        on_progress: ProgressCallback<'_>,
    ) -> EngineJob {
        if let Some(job) = self.request_small_page(shared, on_progress).await {
            return job;
        }

        let EngineRequest { ask, peer, bytes, answer_bytes_max, time_limit, .. } = self;
        let tag = bytes.get(1).copied();
        let sent = bytes.len();
        let asked = clock::ticks();

        let answer = network
            .request_with_progress(&peer, bytes, answer_bytes_max, time_limit, on_progress)
            .await;
        if let Ok(response) = &answer {
            // benches/light.py counts round trips by this line.
            let received = response.len();
            let answered = clock::ticks();
            tracing::trace!(%peer, tag, sent, received, asked, answered, "response");
        }

        EngineJob::Input(Input::Answered { ask, answer: answer.map_err(to_engine_failure) })
    }

    /// `None` if the peer has to be asked for the genesis.
    async fn request_small_page(
        &mut self,
        shared: &PeersContext,
        on_progress: ProgressCallback<'_>,
    ) -> Option<EngineJob> {
        let request = self.small_page.take()?;
        let peer = self.peer;
        let bytes_max = SMALL_PAGE_RESPONSE_BYTES_MAX;
        let response = shared
            .ask_peer_with_progress(&peer, request, bytes_max, ASK_PATIENCE, on_progress)
            .await?;

        (!response.is_empty()).then_some(EngineJob::SmallPage(self.ask, response))
    }
}

/// Reports to the engine until it cancels the request. Each report waits for its verdict, so a busy engine gets no pile of them.
async fn report_progress(
    queue: &EngineQueue,
    ask: RequestId,
    progress: &Arc<Mutex<ResponseProgress>>,
) {
    loop {
        sleep(REQUEST_PROGRESS_INTERVAL).await;

        let progress = progress.clone();
        let (sender, goes_on) = oneshot::channel();
        queue.push_unlimited(EngineJob::Progress { ask, progress, goes_on: sender });
        if goes_on.await != Ok(true) {
            return;
        }
    }
}

fn to_engine_failure(error: AskError) -> AskFailed {
    match error {
        AskError::TimedOut(_) => AskFailed::TimedOut,
        AskError::Oversize(_) => AskFailed::Oversize,
        AskError::NotUnderstood => AskFailed::NotUnderstood,
        _ => AskFailed::Unreachable,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn next_job(queue: &EngineQueue) -> EngineJob {
        loop {
            if let Some(job) = queue.pop_with_timeout(Duration::ZERO) {
                return job;
            }
            sleep(REQUEST_PROGRESS_INTERVAL).await;
        }
    }

    /// N6 accepts: a response that arrives while its report waits for a busy engine.
    #[tokio::test]
    async fn a_waiting_report_has_the_newest_progress() {
        let queue = EngineQueue::default();
        let progress = Arc::new(Mutex::new(ResponseProgress::default()));
        let job = tokio::select! {
            () = report_progress(&queue, 1, &progress) => panic!("the request is cancelled"),
            job = next_job(&queue) => job,
        };

        let newest = ResponseProgress { received_bytes: 300_000, announced_bytes: 400_000 };
        *lock(&progress) = newest;
        let EngineJob::Progress { progress, .. } = job else { panic!("the job is no report") };
        assert_eq!(*lock(&progress), newest);
    }
}
