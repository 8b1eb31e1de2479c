//! The socket of the status server, which has the console, the health check and the metrics.

use std::{io, net::IpAddr, sync::Arc};

use anyhow::bail;
use arc_swap::ArcSwap;
use djdns_api::{
    failure::Failure,
    problem::{BindFailure, DaemonProblem, Problem},
};
use djdns_base::util::message::{message, step};
use djdns_config::door::HttpListen;
use djdns_dns::Access;
use djdns_http::{Http, RunningServer, StatusProvider};

use super::handle::DaemonHandle;

/// Binds the HTTP socket, if one is configured. If that fails, adds a problem, and DNS is served
/// without HTTP.
///
/// # Errors
/// The address is reachable from other machines and no access list covers it.
pub(crate) fn bind(
    listen: HttpListen,
    access: &Access,
    problems: &mut Vec<Problem>,
) -> anyhow::Result<Option<Http>> {
    let Some(address) = listen.address() else { return Ok(None) };
    if !access.covers(address) {
        bail!(Failure::refused(message!("other machines can reach HTTP on {address}").step(step!(
            "List the allowed clients in the configuration, as in `allow = [\"192.0.2.0/24\"]`, or choose \
             127.0.0.1 or [::1] with " {"--http"}
        ))));
    }
    let failed = |error| DaemonProblem::NoHttp(BindFailure::for_tcp(address, &error)).into();
    Ok(Http::bind(address).map_err(|error| problems.push(failed(error))).ok())
}

/// Serves HTTP until the result is dropped. The clients that may query DNS get health and metrics.
///
/// # Errors
/// If the socket cannot be registered with the runtime.
pub(crate) fn serve(
    daemon: &DaemonHandle,
    http: Http,
    access: Arc<ArcSwap<Access>>,
    source: Arc<dyn StatusProvider>,
) -> io::Result<RunningServer> {
    let admits = move |client: IpAddr| access.load().allows(client);
    let serving = http.serve_status(daemon.runtime(), source, Arc::new(admits))?;
    daemon.set_http(Some(serving.address()));
    Ok(serving)
}
