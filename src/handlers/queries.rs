//! Handles the calls that read the query log. Each searches a snapshot, on the thread of its client.

use std::{cmp::Reverse, collections::HashMap, net::IpAddr};

use djdns_api::{
    control::calls,
    error::daemon::DaemonError,
    failure::Failure,
    queries::{
        ClientCount, LoggedQuery, NameCount, QueryFilter, QueryList, QueryLogState, QueryOutcome,
        QueryPosition, TopQueries,
    },
};
use djdns_base::{time::Timestamp, util::sort::CompactSort};
use djdns_dns::{
    Source,
    query_log::{AnsweredQuery, QueryLog, QueryRing},
    query_name::QueryName,
};
use djdns_page::name::Name;

use super::registry::{CallContext, Handlers};
use crate::limits::LOG_WAIT;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::IsOperator| Ok(cx.session.may_read_queries));
    handlers.add(|cx, calls::ReadQueryLogState| {
        let is_on = cx.api.require_daemon()?.witness.is_logging();
        Ok(match (is_on, cx.session.may_read_queries) {
            (false, _) => QueryLogState::Off,
            (true, true) => QueryLogState::Readable,
            (true, false) => QueryLogState::Private,
        })
    });
    handlers.add(|cx, calls::ListQueries { filter, limit }| {
        Ok(list_queries(&take_snapshot(open_log(&cx)?)?, &filter, 0, limit))
    });
    handlers.add(|cx, calls::FollowQueries { filter, next }| {
        let log = open_log(&cx)?;
        log.wait_for(next.log, next.number, LOG_WAIT);
        Ok(list_queries_after(&take_snapshot(log)?, &filter, next))
    });
    handlers.add(|cx, calls::RankQueries { filter, limit }| {
        Ok(rank_queries(&take_snapshot(open_log(&cx)?)?, &filter, limit))
    });
}

/// The log, if the client may read it. That it is off is no secret.
fn open_log<'a>(cx: &CallContext<'a>) -> Result<&'a QueryLog, Failure> {
    let log = cx.api.require_daemon()?.witness.query_log();
    if cx.session.may_read_queries {
        return Ok(log);
    }
    Err(if log.is_on() { DaemonError::QueryLogPrivate } else { DaemonError::QueryLogOff }.into())
}

fn take_snapshot(log: &QueryLog) -> Result<QueryRing, Failure> {
    log.snapshot().ok_or_else(|| DaemonError::QueryLogOff.into())
}

/// The newest `limit` of the matching queries from the number `from` on.
fn list_queries(ring: &QueryRing, filter: &QueryFilter, from: u64, limit: usize) -> QueryList {
    let mut queries = Vec::new();
    let mut matching = 0;
    for (time, query) in ring.queries_from(from).rev() {
        if !is_selected(&query, filter) {
            continue;
        }
        matching += 1;
        if queries.len() < limit {
            queries.push(report_query(time, &query));
        }
    }
    queries.reverse();

    let next = QueryPosition { log: ring.id(), number: ring.next_number() };
    QueryList { queries, matching, next, missed: 0, is_new_log: false }
}

/// All matching queries after a follower's position.
fn list_queries_after(ring: &QueryRing, filter: &QueryFilter, after: QueryPosition) -> QueryList {
    // The follower has seen nothing of a log that has begun since.
    let is_new_log = after.log != ring.id();
    let from = if is_new_log { 0 } else { after.number };

    let missed = ring.oldest_number().saturating_sub(from);
    QueryList { missed, is_new_log, ..list_queries(ring, filter, from, usize::MAX) }
}

fn rank_queries(ring: &QueryRing, filter: &QueryFilter, limit: usize) -> TopQueries {
    let mut names: HashMap<&[u8], u64> = HashMap::new();
    let mut blocked_names = HashMap::new();
    let mut clients: HashMap<IpAddr, ClientCount> = HashMap::new();
    for (_, query) in ring.queries_from(0).filter(|(_, query)| is_selected(query, filter)) {
        let is_blocked = query.source == Source::Blocked;
        let client = query.client;
        let count = clients.entry(client).or_insert(ClientCount { client, queries: 0, blocked: 0 });
        count.queries += 1;
        count.blocked += u64::from(is_blocked);

        if let Some((name, _)) = query.question {
            let counts = if is_blocked { &mut blocked_names } else { &mut names };
            *counts.entry(name).or_default() += 1;
        }
    }

    let mut clients: Vec<ClientCount> = clients.into_values().collect();
    let queries = clients.iter().map(|count| count.queries).sum();
    let blocked = clients.iter().map(|count| count.blocked).sum();
    clients.sort_compact_by_key(|count| (Reverse(count.queries), count.client));
    clients.truncate(limit);

    TopQueries {
        since: ring.queries_from(0).next().map(|(time, _)| Timestamp(time)),
        queries,
        blocked,
        names: rank_names(names, limit),
        blocked_names: rank_names(blocked_names, limit),
        clients,
    }
}

fn rank_names(counts: HashMap<&[u8], u64>, limit: usize) -> Vec<NameCount> {
    // The name breaks a tie, so that the same queries give the same list.
    let mut counts: Vec<(&[u8], u64)> = counts.into_iter().collect();
    counts.sort_compact_by_key(|(name, queries)| (Reverse(*queries), *name));
    counts.truncate(limit);

    let report = |(name, queries)| Some(NameCount { name: Name::from_wire(name).ok()?, queries });
    counts.into_iter().filter_map(report).collect()
}

fn is_selected(query: &AnsweredQuery<'_>, filter: &QueryFilter) -> bool {
    let name = || QueryName::read(query.question?.0);
    let is_in = |domain: &Name| name().is_some_and(|name| name.cut_at(domain.wire()).is_some());
    let contains = |text: &String| {
        name().is_some_and(|name| name.to_name().to_string().contains(&text.to_ascii_lowercase()))
    };

    filter.client.is_none_or(|client| client.to_canonical() == query.client)
        && (filter.outcomes.is_empty() || filter.outcomes.contains(&outcome_of(query.source)))
        && filter.name.as_ref().is_none_or(is_in)
        && filter.text.as_ref().is_none_or(contains)
}

fn report_query(time: u64, query: &AnsweredQuery<'_>) -> LoggedQuery {
    LoggedQuery {
        time: Timestamp(time),
        client: query.client,
        transport: query.transport.word().to_owned(),
        name: query.question.and_then(|(name, _)| Name::from_wire(name).ok()),
        rtype: query.question.map(|(_, rtype)| rtype),
        rcode: query.rcode.to_string(),
        outcome: outcome_of(query.source),
        duration_seconds: query.took.as_secs_f64(),
    }
}

fn outcome_of(source: Source) -> QueryOutcome {
    match source {
        Source::Nowhere => QueryOutcome::Refused,
        Source::Page => QueryOutcome::Page,
        Source::Special => QueryOutcome::Special,
        Source::Local => QueryOutcome::Local,
        Source::Blocked => QueryOutcome::Blocked,
        Source::Cache => QueryOutcome::Cached,
        Source::Forwarded => QueryOutcome::Forwarded,
        Source::Stale => QueryOutcome::Stale,
        Source::Failed => QueryOutcome::Failed,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_dns::{Rcode, Transport, limits::QUERY_LOG_QUERIES_MAX};
    use djdns_page::record::RecordType;

    use super::*;

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn client(last: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, last])
    }

    fn push(log: &QueryLog, last: u8, name: Option<&Name>, source: Source) {
        log.push(&AnsweredQuery {
            client: client(last),
            transport: Transport::Udp,
            question: name.map(|name| (name.wire(), RecordType::A)),
            rcode: Rcode::NOERROR,
            source,
            took: Duration::ZERO,
        });
    }

    fn household() -> QueryLog {
        let log = QueryLog::default();
        log.start(7, || 1000);
        push(&log, 1, Some(&name("www.shop.example")), Source::Forwarded);
        push(&log, 2, Some(&name("ads.shop.example")), Source::Blocked);
        push(&log, 2, Some(&name("www.shop.example")), Source::Cache);
        push(&log, 3, None, Source::Nowhere);
        push(&log, 2, Some(&name("workshop.example")), Source::Local);
        log
    }

    #[test]
    fn each_source_has_an_outcome_with_its_counter() {
        assert_eq!(QueryOutcome::ALL.len(), Source::ALL.len());
        for source in Source::ALL {
            assert_eq!(outcome_of(source).source_word(), source.word());
        }
    }

    #[test]
    fn a_query_has_to_meet_all_conditions() {
        use QueryOutcome::*;
        let ring = household().snapshot().unwrap();
        let check = |filter: QueryFilter, expect: &[QueryOutcome]| {
            let list = list_queries(&ring, &filter, 0, 10);
            let outcomes: Vec<_> = list.queries.iter().map(|query| query.outcome).collect();
            assert_eq!(outcomes, expect, "{filter:?}");
        };
        let all = QueryFilter::default;
        let shop = || Some(name("shop.example"));
        let mapped = "::ffff:192.0.2.1".parse().ok();

        check(all(), &[Forwarded, Blocked, Cached, Refused, Local]);
        check(QueryFilter { client: mapped, ..all() }, &[Forwarded]);
        check(QueryFilter { name: shop(), ..all() }, &[Forwarded, Blocked, Cached]);
        check(QueryFilter { text: Some("KShop.ex".into()), ..all() }, &[Local]);
        check(QueryFilter { outcomes: vec![Local, Blocked], ..all() }, &[Blocked, Local]);
        check(QueryFilter { client: Some(client(2)), name: shop(), ..all() }, &[Blocked, Cached]);
    }

    #[test]
    fn the_limit_keeps_the_newest_queries() {
        let list = list_queries(&household().snapshot().unwrap(), &QueryFilter::default(), 0, 2);
        let names: Vec<_> = list.queries.into_iter().map(|query| query.name).collect();
        assert_eq!(names, [None, Some(name("workshop.example"))]);
        assert_eq!((list.matching, list.next), (5, QueryPosition { log: 7, number: 5 }));
    }

    #[test]
    fn a_follower_learns_what_it_has_missed() {
        let log = household();
        let follow = |id, number| {
            let after = QueryPosition { log: id, number };
            let list = list_queries_after(&log.snapshot().unwrap(), &QueryFilter::default(), after);
            (list.queries.len() as u64, list.missed, list.is_new_log)
        };
        assert_eq!(follow(7, 3), (2, 0, false));
        assert_eq!(follow(7, 5), (0, 0, false));
        assert_eq!(follow(6, 3), (5, 0, true));

        (0..QUERY_LOG_QUERIES_MAX).for_each(|_| push(&log, 1, None, Source::Nowhere));
        assert_eq!(follow(7, 3), (QUERY_LOG_QUERIES_MAX, 2, false));
        assert_eq!(follow(7, 5), (QUERY_LOG_QUERIES_MAX, 0, false));
    }

    #[test]
    fn blocked_names_are_ranked_apart() {
        let top = rank_queries(&household().snapshot().unwrap(), &QueryFilter::default(), 1);
        assert_eq!((top.since, top.queries, top.blocked), (Some(Timestamp(1000)), 5, 1));
        assert_eq!(top.names, [NameCount { name: name("www.shop.example"), queries: 2 }]);
        assert_eq!(top.blocked_names, [NameCount { name: name("ads.shop.example"), queries: 1 }]);
        assert_eq!(top.clients, [ClientCount { client: client(2), queries: 3, blocked: 1 }]);
    }
}
