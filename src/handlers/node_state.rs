//! Handles the calls about the node as a whole: its health, its resolver and its peers.

use std::time::Duration;

use djdns_api::{
    control::calls,
    failure::Failure,
    people::ChosenNames,
    report::{connections::ConnectionsReport, machines::MachinesQuery},
};
use djdns_base::key::PublicKey;
use djdns_beacon::web_address::WebAddress;
use djdns_config::peers::Contact;

use super::{explain, keys, machines, registry::Handlers, resolve, stats};
use crate::limits::LOG_WAIT;
use djdns_daemon::{handle::DaemonHandle, hours};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadStatus| {
        cx.node.check_files();
        Ok(cx.api.node_status())
    });
    handlers.add(|cx, calls::ReloadConfig| {
        cx.session.require_operator()?;
        let refusal = cx.api.require_daemon()?.reload_config();
        refusal.map_or(Ok(()), |problem| Err(problem.into()))
    });
    handlers.add(|cx, calls::ConfirmClock| cx.node.confirm_clock());
    handlers.add(|cx, calls::ReadStats| {
        Ok(Box::new(stats::collect_stats(cx.node, cx.api.require_daemon()?)))
    });
    handlers.add(|cx, calls::ReadLastDay| {
        Ok(hours::report_last_day(cx.api.require_daemon()?, cx.node.now()))
    });
    handlers.add(|cx, calls::ReadLog { from, wait }| {
        let timeout = if wait { LOG_WAIT } else { Duration::ZERO };
        Ok(cx.api.require_daemon()?.recent.read(from, timeout))
    });
    handlers.add(|cx, calls::MeasureSpace { always_measures }| {
        Ok(cx.node.space_report(always_measures))
    });
    handlers.add(|cx, calls::AnswerCopiedHome { answer }| cx.node.apply_copy_answer(answer));

    register_resolver_calls(handlers);
    register_peer_calls(handlers);
}

fn register_resolver_calls(handlers: &mut Handlers) {
    handlers
        .add(|cx, calls::FlushCache| Ok(cx.api.require_daemon()?.forward().flush_cache() as u64));
    handlers.add(|cx, calls::FlushName { name }| {
        Ok(cx.api.require_daemon()?.forward().flush_name(&name) as u64)
    });
    handlers.add(|cx, calls::ResolveName { name, rtype, offline }| {
        Ok(resolve::resolve_name(cx.api, &name, rtype, offline))
    });
    handlers.add(|cx, calls::ExplainName { name }| Ok(explain::explain_name(cx.api, &name)));
    handlers.add(|cx, calls::FindWebTarget { name }| {
        Ok(cx.api.features().find_map(|feature| feature.browser_destination(cx.api, &name)))
    });
    handlers.add(|cx, calls::IsValidating| {
        Ok(cx.api.daemon.is_some_and(DaemonHandle::is_validating_dnssec))
    });
    handlers.add(|cx, calls::ChangePortal { change }| {
        cx.api.require_daemon()?.change_portal_mode(change).map_err(Failure::refused)
    });
}

fn register_peer_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListPeers| cx.api.require_peers()?.peers());
    handlers.add(|cx, calls::ConnectPeer { to }| {
        let peers = cx.api.require_peers()?;
        match PublicKey::parse(&to) {
            Ok(key) => peers.connect_known(&key),
            Err(_) if WebAddress::looks_like_url(&to) => {
                peers.connect_to_web_address(to.parse().map_err(Failure::refused)?)
            }
            Err(_) => peers.connect(&to.parse::<Contact>().map_err(Failure::refused)?),
        }
    });
    handlers.add(|cx, calls::ListConnections| {
        Ok(cx.api.peers().map(|peers| {
            let network = peers.network_state();
            ConnectionsReport {
                reachability: network.reachability,
                in_dht: network.is_in_dht(),
                routes: peers.routes(),
            }
        }))
    });
    handlers.add(|cx, calls::ListMachines { query }| {
        if let MachinesQuery::Page(page) = &query {
            cx.api.fetch_linked_pages(page)?;
        }
        machines::report_machines(cx.api, &query)
    });
    handlers.add(|cx, calls::ReadBeacon { port, letters }| cx.api.beacon_report(port, letters));
    handlers.add(|cx, calls::FindKeys { prefix }| Ok(keys::find_by_prefix(cx.api, &prefix)));
    handlers.add(|cx, calls::ListKeyNames| Ok(ChosenNames(keys::list_key_names(cx.node))));
}
