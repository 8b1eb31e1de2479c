//! Remembers which connected peers understand each family of requests. That is how a node learns that a peer of 0.9 lacks a new request.
//!
//! A node closes a connection with too many requests that it does not understand. So each peer gets one
//! request of a family first, and others only once it has answered that one.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::key::PublicKey;
use djdns_network::{AskError, ProgressCallback};

use super::{PeersContext, lock};

/// Requests that the same releases understand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RequestFamily {
    /// Requests for content (C3).
    Content,
    /// Requests for some blocks of a piece (C3).
    Blocks,
    /// Requests for the files that a node has promised to keep (C2).
    Claims,
    /// Introductions of nodes behind routers (N9).
    Meeting,
    /// Questions for the pages of keys (N10).
    Membership,
    /// Cards and messages of agents (A3).
    Agents,
    /// Tests whether a node can be reached (D9).
    Probes,
    /// Requests for the last attestations of nodes (S8).
    LastHeard,
    /// Requests for the stages of many petitions (G13).
    Stages,
    /// Reports of the parent of a page (N15).
    Parents,
    /// Requests of light copies for the endorsements of successors (G17).
    Endorsements,
    /// Requests for a small page in one response (N16).
    SmallPages,
    /// Requests for web addresses (N17).
    WebAddresses,
    /// Requests for the proof of a known seal, and for skipped history (T9, N18).
    Proofs,
    /// Requests for a ladder in parts (N20).
    Ladders,
    /// Reports on what a node is worth as a source (N19).
    Reports,
}

/// Whether a peer understands a family; `None` before its first answer, for which all other requests wait.
type FamilySupport = Arc<tokio::sync::Mutex<Option<bool>>>;

/// The known abilities of the connected peers.
#[derive(Default)]
pub(crate) struct PeerCapabilities(Mutex<HashMap<(PublicKey, RequestFamily), FamilySupport>>);

impl PeerCapabilities {
    fn support_for(&self, peer: &PublicKey, family: RequestFamily) -> FamilySupport {
        lock(&self.0).entry((*peer, family)).or_default().clone()
    }

    /// Whether a peer may understand a family.
    fn may_support(&self, peer: &PublicKey, family: RequestFamily) -> bool {
        let known = lock(&self.0);
        let ability = known.get(&(*peer, family)).and_then(|ability| ability.try_lock().ok());
        ability.is_none_or(|ability| *ability != Some(false))
    }

    /// Sends a request, if the peer may understand its family.
    async fn request_if_supported(
        &self,
        peer: &PublicKey,
        family: RequestFamily,
        request: impl Future<Output = Result<Vec<u8>, AskError>>,
    ) -> Result<Vec<u8>, AskError> {
        let ability = self.support_for(peer, family);
        let mut known = ability.lock().await;
        match *known {
            Some(false) => Err(AskError::NotUnderstood),
            Some(true) => {
                drop(known);
                request.await
            }
            None => {
                let answer = request.await;
                *known = match &answer {
                    Ok(_) => Some(true),
                    Err(AskError::NotUnderstood) => Some(false),
                    Err(_) => None,
                };
                answer
            }
        }
    }

    /// Forgets a peer whose connection has ended.
    pub(crate) fn forget_peer(&self, peer: &PublicKey) {
        lock(&self.0).retain(|(known, _), _| known != peer);
    }
}

impl PeersContext {
    /// Connected peers that may understand requests of this family.
    pub fn peers_supporting(&self, family: RequestFamily) -> Vec<PublicKey> {
        let keys = self.connected_peers().into_iter().map(|peer| peer.key);
        keys.filter(|key| self.abilities.may_support(key, family)).collect()
    }

    /// Sends a request of this family, if the peer may understand it. `None` if there is no answer.
    pub async fn request_if_supported(
        &self,
        peer: &PublicKey,
        family: RequestFamily,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
    ) -> Option<Vec<u8>> {
        self.request_if_supported_with_progress(
            peer,
            family,
            request,
            answer_bytes_max,
            time_limit,
            &|_| {},
        )
        .await
        .ok()
    }

    /// [`PeersContext::request_if_supported`] that reports each part of the answer.
    pub(crate) async fn request_if_supported_with_progress(
        &self,
        peer: &PublicKey,
        family: RequestFamily,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
        on_progress: ProgressCallback<'_>,
    ) -> Result<Vec<u8>, AskError> {
        let asking = async {
            let network = self.network().ok_or(AskError::NotConnected)?;
            let answer = network
                .request_with_progress(peer, request, answer_bytes_max, time_limit, on_progress)
                .await;
            answer.inspect_err(|error| tracing::debug!(%peer, ?family, %error, "a request failed"))
        };
        self.abilities.request_if_supported(peer, family, asking).await
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::{pending, ready},
        pin::Pin,
        task::{Context, Poll, Waker},
    };

    use djdns_base::key::SecretKey;

    use super::*;

    fn peer() -> PublicKey {
        SecretKey::from_seed(&[1; 32]).public()
    }

    fn is_pending(future: Pin<&mut impl Future>) -> bool {
        matches!(future.poll(&mut Context::from_waker(Waker::noop())), Poll::Pending)
    }

    #[tokio::test]
    async fn an_unknown_request_is_sent_once() {
        let abilities = PeerCapabilities::default();
        let peer = peer();
        let refused = ready(Err(AskError::NotUnderstood));
        assert_eq!(
            abilities.request_if_supported(&peer, RequestFamily::Meeting, refused).await.ok(),
            None
        );
        assert!(!abilities.may_support(&peer, RequestFamily::Meeting));
        assert_eq!(
            abilities.request_if_supported(&peer, RequestFamily::Meeting, pending()).await.ok(),
            None
        );
        assert!(
            abilities.may_support(&peer, RequestFamily::Content),
            "another family is a question of its own"
        );
        abilities.forget_peer(&peer);
        assert!(
            abilities.may_support(&peer, RequestFamily::Meeting),
            "the next connection may be with a newer program"
        );
    }

    #[tokio::test]
    async fn requests_wait_for_the_first_answer() {
        let abilities = PeerCapabilities::default();
        let peer = peer();
        let mut first =
            Box::pin(abilities.request_if_supported(&peer, RequestFamily::Content, pending()));
        assert!(is_pending(first.as_mut()));
        let mut second = Box::pin(abilities.request_if_supported(
            &peer,
            RequestFamily::Content,
            ready(Ok(vec![7])),
        ));
        assert!(is_pending(second.as_mut()));
        drop(first);
        assert_eq!(second.await.ok(), Some(vec![7]));
        let _pending =
            Box::pin(abilities.request_if_supported(&peer, RequestFamily::Content, pending()));
        assert_eq!(
            abilities
                .request_if_supported(&peer, RequestFamily::Content, ready(Ok(vec![8])))
                .await
                .ok(),
            Some(vec![8])
        );
    }
}
