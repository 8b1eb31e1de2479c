//! Finds the pass of a request to the public gateway, and notices when that pass ends (W7).
//!
//! A pass that has not expired works again if its key leaves the club and joins it again. The header `Authorization` is not used, so an
//! application's own login keeps working. A service's responses to a member get `Cache-Control: private`, so that no cache in front of
//! the gateway stores them.

use std::sync::{Arc, Mutex};

use djdns_base::id::Id;
use djdns_config::gateway::public::PublicSettings;
use djdns_daemon::handle::DaemonHandle;
use djdns_music::http::subsonic::read_only::ReadOnlySubsonicApi;
use djdns_node::Node;
use djdns_os::runtime::spawn_blocking_with_permit;
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use hyper::{HeaderMap, header};
use tokio::{sync::Semaphore, time::sleep};

use super::guesses::PasswordRateLimiter;
use crate::{
    http::PassHolder,
    limits::passes::{PASS_RECHECK_INTERVAL, PASS_WORKERS, PASSES_TRIED_MAX},
    node::passes::{gateway_scope, recheck_pass_bearer},
    pass::{GatewayScope, Pass, PassBearer, PassRefusal},
    public::PASS_COOKIE,
};

/// The state of the public gateway's passes and players.
pub(crate) struct PassService {
    pub(super) node: Arc<Node>,
    pub(super) daemon: Arc<DaemonHandle>,
    pub(super) music: ReadOnlySubsonicApi,
    pub(super) guesses: Mutex<PasswordRateLimiter>,
}

impl PassService {
    pub(crate) fn new(node: &Arc<Node>, daemon: &Arc<DaemonHandle>) -> PassService {
        let gateway = node.clone();
        let pages = move || gateway_scope(&gateway).map_or_default(|scope| scope.pages);
        let music = djdns_music::daemon::read_only_subsonic_api(node, daemon, Box::new(pages));
        PassService { node: node.clone(), daemon: daemon.clone(), music, guesses: Mutex::default() }
    }

    /// The member of this page whose pass a request has. The request has a cookie with the name of a pass.
    pub(crate) async fn find_pass_holder(
        &self,
        settings: &PublicSettings,
        headers: &HeaderMap,
        page: Id,
    ) -> Result<PassHolder, PassRefusal> {
        let passes = passes_from_cookies(headers);
        if passes.is_empty() {
            return Err(PassRefusal::Invalid);
        }
        let is_sole = passes.windows(2).all(|pair| pair[0].has_same_key(&pair[1]));

        let bearer = self.admit_passes(passes, Some(page)).await?;
        let node = self.node.clone();
        let domain = settings.domain.clone();
        let key = bearer.key;
        let ended = move || wait_until_pass_ends(node.clone(), domain.clone(), bearer.clone());
        Ok(PassHolder { key, is_sole, ended: Arc::new(ended) })
    }

    /// Decides on the passes of one request, for one served page or for any.
    pub(super) async fn admit_passes(
        &self,
        passes: Vec<Pass>,
        page: Option<Id>,
    ) -> Result<PassBearer, PassRefusal> {
        if passes.is_empty() {
            return Err(PassRefusal::Absent);
        }
        let admit = move |node: &Node, scope: &GatewayScope| {
            let mut scope = scope.clone();
            scope.pages.retain(|id| page.is_none_or(|page| page == *id));
            crate::node::passes::admit_passes(node, &scope, &passes)
        };
        run_credential_check(self.node.clone(), admit)
            .await
            .unwrap_or(Err(PassRefusal::Unavailable))
    }
}

/// Runs the check of what a visitor has sent. `None` if the node is no longer a gateway.
pub(super) async fn run_credential_check<T: Send + 'static>(
    node: Arc<Node>,
    work: impl FnOnce(&Node, &GatewayScope) -> T + Send + 'static,
) -> Option<T> {
    static CHECK_PERMITS: Semaphore = Semaphore::const_new(PASS_WORKERS);
    let work = move || Some(work(&node, &gateway_scope(&node)?));
    spawn_blocking_with_permit(&CHECK_PERMITS, work).await.ok().flatten()
}

/// Returns soon after a pass has ended, or its member has left one of the bearer's pages.
pub(super) fn wait_until_pass_ends(
    node: Arc<Node>,
    domain: Name,
    bearer: PassBearer,
) -> BoxFuture<'static, ()> {
    // A queue of its own, so that a flood of forged passes cannot keep a connection open.
    static RECHECK_PERMITS: Semaphore = Semaphore::const_new(1);
    let is_valid = Arc::new(move || {
        let scope = gateway_scope(&node).filter(|scope| scope.domain == domain);
        let now = scope
            .and_then(|scope| recheck_pass_bearer(&node, &scope, bearer.key, bearer.issued).ok());
        now.is_some_and(|now| bearer.pages.iter().all(|page| now.pages.contains(page)))
    });
    Box::pin(async move {
        loop {
            sleep(PASS_RECHECK_INTERVAL).await;
            let is_valid = is_valid.clone();
            if !spawn_blocking_with_permit(&RECHECK_PERMITS, move || is_valid())
                .await
                .unwrap_or(false)
            {
                return;
            }
        }
    })
}

/// The passes among the cookies of a request. One pass beyond the limit shows that there are too many.
pub(super) fn passes_from_cookies(headers: &HeaderMap) -> Vec<Pass> {
    let lines = headers.get_all(header::COOKIE).into_iter();
    let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let values = cookies.filter_map(|cookie| {
        cookie.trim_ascii().strip_prefix(PASS_COOKIE.as_bytes())?.strip_prefix(b"=")
    });
    values.filter_map(Pass::parse).take(PASSES_TRIED_MAX + 1).collect()
}

#[cfg(test)]
mod tests {
    use djdns_base::{key::SecretKey, time::Timestamp};

    use super::*;

    #[test]
    fn a_pass_is_found_among_other_cookies() {
        let pass = Pass::sign(&SecretKey::from_seed(&[1; 32]), &Name::root(), Timestamp(1));
        let mut headers = HeaderMap::new();
        for line in [
            format!("{PASS_COOKIE}=junk; x{PASS_COOKIE}={pass}; {PASS_COOKIE}x={pass}"),
            format!("a=1;{PASS_COOKIE}={pass} ; b"),
        ] {
            headers.append(header::COOKIE, line.parse().unwrap());
        }
        assert!(passes_from_cookies(&headers) == [pass]);
    }
}
