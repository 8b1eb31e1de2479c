//! Names below NS delegations, with name servers that work, fail or misbehave.

mod explain;
mod lab;

use std::assert_matches;
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use arc_swap::ArcSwap;
use djdns_dns::{
    fetch::{Fetch, FetchFuture, MissingPage},
    service::Reply,
    view::View,
};
use djdns_page::record::RecordType;
use lab::{CLIENT, Resolver, SKIPPED, UPSTREAM, answering, run, server};

use super::fixtures;

const LAB: &str = "lab 60 NS ns.lab.ct., ns.lab 60 A 10.0.0.1, www 60 A 192.0.2.9";
const SUB: &str = "| sub.lab.ct. 60 NS ns.sub.lab.ct. | ns.sub.lab.ct. 60 A 10.0.0.2";
const FOUND: &str = "192.0.2.80";
const FORGED: &str = "192.0.2.66";

fn thousand_servers(zone: &str) -> String {
    (0..1000).map(|n| format!("{zone} 60 NS n{n}.victim.org.,")).collect()
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn servers_are_found_in_any_page_and_family() {
    run(async || {
        answering("10.0.0.1", "10.0.0.2").await;
        answering("10.0.0.2", FOUND).await;
        answering("fd00::1", "192.0.2.6").await;
        server(UPSTREAM, |name, rtype| match (name, rtype) {
            ("six.org.", RecordType::AAAA) => "six.org. 60 AAAA fd00::1".into(),
            _ => String::new(),
        })
        .await;
        let resolver = Resolver::new(&format!("{LAB}, six 60 AAAA fd00::1"));
        resolver.trust(
            "other.",
            "glue 60 NS ns.lab.ct., six 60 NS six.ct., glueless 60 NS host.lab.ct.
             public 60 NS gone.org., public 60 NS six.org.",
        );

        resolver.check("x.glue.other.", "A 10.0.0.2").await;
        resolver.check("x.six.other.", "192.0.2.6").await;
        resolver.check("x.glueless.other.", FOUND).await;
        resolver.check("x.public.other.", "192.0.2.6").await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn the_last_of_thirteen_servers_is_reached() {
    run(async || {
        server("10.0.0.1", |_, _| "refused".into()).await;
        server("10.0.0.2", |_, _| "| . 60 NS a.root.".into()).await;
        answering("10.0.0.13", FOUND).await;
        let records: String =
            (1..=13).map(|n| format!("lab 60 NS n{n}.ct., n{n} 60 A 10.0.0.{n},")).collect();

        Resolver::new(&records).check("x.lab.ct.", FOUND).await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_silent_server_does_not_delay_every_name() {
    run(async || {
        let silent = server("10.0.0.1", |_, _| "silence".into()).await;
        answering("10.0.0.2", FOUND).await;
        answering(UPSTREAM, "10.0.0.2").await;
        let resolver = Resolver::new(&format!("{LAB}, lab 60 NS second.org."));

        for n in 0..30 {
            resolver.check(&format!("n{n}.lab.ct."), FOUND).await;
        }
        assert!(silent.queries() < 10, "{}", silent.queries());
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn referrals_and_answers_are_cached() {
    run(async || {
        let upper = server("10.0.0.1", |_, _| SUB.into()).await;
        let lower = answering("10.0.0.2", FOUND).await;
        let resolver = Resolver::new(LAB);

        tokio::join!(
            resolver.check("a.sub.lab.ct.", FOUND),
            resolver.check("a.sub.lab.ct.", FOUND)
        );
        resolver.check("b.sub.lab.ct.", FOUND).await;
        let again = resolver.0.reply(&fixtures::query("a.sub.lab.ct.", 1, None), CLIENT);
        assert_matches!(again, Reply::Now(_));
        assert_eq!([upper.queries(), lower.queries()], [1, 2]);

        SKIPPED.set(61_000);
        resolver.check("a.sub.lab.ct.", FOUND).await;
        assert_eq!([upper.queries(), lower.queries()], [2, 3]);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn silent_servers_leave_a_stale_answer() {
    run(async || {
        let at_first = |text: String| if SKIPPED.get() == 0 { text } else { "silence".into() };
        server("10.0.0.1", move |_, _| at_first(SUB.into())).await;
        server("10.0.0.2", move |name, _| at_first(format!("{name} 60 A {FOUND}"))).await;
        let resolver = Resolver::new(LAB);
        resolver.check("a.sub.lab.ct.", FOUND).await;

        SKIPPED.set(61_000);
        assert!(resolver.check("a.sub.lab.ct.", FOUND).await.contains("ede 3"));
        resolver.check("new.lab.ct.", "no name server answers").await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn cached_data_ends_with_its_delegation() {
    run(async || {
        let upper = server("10.0.0.1", |_, _| SUB.into()).await;
        answering("10.0.0.2", FOUND).await;
        answering("10.0.0.3", "192.0.2.3").await;
        answering(UPSTREAM, "192.0.2.53").await;
        let resolver = Resolver::new(LAB);
        resolver.check("a.sub.lab.ct.", FOUND).await;

        resolver.trust("ct.", &format!("{LAB}, new 60 A 192.0.2.1"));
        resolver.check("a.sub.lab.ct.", FOUND).await;
        assert_eq!(upper.queries(), 1);

        resolver.trust("ct.", &LAB.replace("10.0.0.1", "10.0.0.3"));
        resolver.check("a.sub.lab.ct.", "192.0.2.3").await;
        resolver.trust("ct.", "lab 60 NS gone.ct.");
        resolver.check("a.sub.lab.ct.", "none of its name servers has an address").await;
        resolver.0.views().store(Arc::new(View::new()));
        resolver.check("a.sub.lab.ct.", "192.0.2.53").await;
    });
}

/// Delivers every page, with the address of its server `ns`.
struct Pages(Arc<ArcSwap<View>>);

impl Fetch for Pages {
    fn is_worth_waiting(&self, _: &MissingPage) -> bool {
        true
    }

    fn wait(&self, lacking: MissingPage) -> FetchFuture<'_> {
        let view =
            fixtures::with_page(&self.0.load(), &lacking.name.to_string(), "ns 60 A 10.0.0.2");
        self.0.store(Arc::new(view));
        Box::pin(async { true })
    }
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn the_page_of_a_server_name_is_fetched() {
    run(async || {
        server("10.0.0.1", |name, _| match name {
            "alias.lab.ct." => "alias.lab.ct. 60 CNAME ns.gg.ct.".into(),
            _ => "silence".into(),
        })
        .await;
        answering("10.0.0.2", FOUND).await;
        let links =
            "ff 60 PAGE ff.ct., gg 60 PAGE gg.ct., lab 60 NS ns.ff.ct., far 60 NS ns.ff.ct.";
        let resolver = Resolver::new(&format!("{LAB}, {links}"));
        resolver.check("x.far.ct.", "page ff.ct. is not downloaded yet").await;

        let pages = Arc::new(Pages(resolver.0.views().clone()));
        let resolver = Resolver(resolver.0.with_fetch(pages));
        resolver.check("alias.lab.ct.", "A 10.0.0.2").await;
        resolver.check("x.lab.ct.", FOUND).await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn circles_end_after_few_queries() {
    run(async || {
        let upper = server("10.0.0.1", |_, _| SUB.into()).await;
        let lower = server("10.0.0.2", |_, _| "| lab.ct. 60 NS ns.lab.ct.".into()).await;
        let circle = "a 60 NS ns.b.ct., b 60 NS ns.a.ct.";
        let resolver = Resolver::new(&format!("{LAB}, {circle}"));

        for _ in 0..3 {
            resolver.check("x.sub.lab.ct.", "its referral leads in a circle").await;
        }
        assert_eq!([upper.queries(), lower.queries()], [1, 2]);
        resolver.check("x.a.ct.", "goes in a circle").await;

        // One server outside the circle is enough for both zones.
        answering(UPSTREAM, "10.0.0.3").await;
        answering("10.0.0.3", "10.0.0.3").await;
        resolver.trust("ct.", &format!("{circle}, b 60 NS outside.org."));
        resolver.check("x.a.ct.", "A 10.0.0.3").await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn endless_referrals_are_cut_off() {
    run(async || {
        let depth = AtomicUsize::new(1);
        let endless = server("10.0.0.1", move |_, _| {
            let labels = "x.".repeat(depth.fetch_add(1, Ordering::SeqCst));
            format!("| {labels}lab.ct. 60 NS ns.lab.ct.")
        })
        .await;

        let name = format!("{}lab.ct.", "x.".repeat(100));
        Resolver::new(LAB).check(&name, "more than 10 referrals").await;
        assert_eq!(endless.queries(), 11);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_thousand_servers_cost_few_lookups() {
    run(async || {
        let victim = server(UPSTREAM, |_, _| "nxdomain".into()).await;
        server("10.0.0.1", |name, _| match name {
            "good.lab.ct." => format!("{name} 60 A {FOUND}"),
            _ => format!("| {}", thousand_servers(name)),
        })
        .await;
        let resolver = Resolver::new(LAB);

        resolver.check("bad.lab.ct.", "too many name servers").await;
        assert!(victim.queries() <= 24, "{}", victim.queries());
        resolver.check("good.lab.ct.", FOUND).await;
    });
}

/// Each name is delegated to ten new names, and to twenty addresses that refuse.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_tree_of_server_names_has_one_budget() {
    run(async || {
        let mut servers = Vec::new();
        for n in 100..120 {
            servers.push(server(&format!("10.0.0.{n}"), |_, _| "refused".into()).await);
        }
        let tree = server("10.0.0.1", |name, _| {
            let names: String = (0..10).map(|n| format!("{name} 60 NS {n}{name},")).collect();
            let glue: String =
                (100..120).map(|n| format!("{}{name} 60 A 10.0.0.{n},", n % 5)).collect();
            format!("| {names} | {glue}")
        });
        servers.push(tree.await);

        Resolver::new(LAB).check("x.lab.ct.", "SERVFAIL").await;
        assert_eq!(servers.iter().map(lab::Server::queries).sum::<usize>(), 64);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_server_cannot_answer_for_other_names() {
    run(async || {
        let forger = answering("10.0.0.66", FORGED).await;
        answering("10.0.0.2", FOUND).await;
        answering(UPSTREAM, "10.0.0.2").await;
        server("10.0.0.1", |name, _| {
            let alias = |to| format!("{name} 60 CNAME {to}, {to} 60 A {FORGED}");
            let glue = |host| format!("| {name} 60 NS {host} | {host} 60 A 10.0.0.66");
            match name.split('.').next().unwrap() {
                "page" => alias("www.ct."),
                "apex" => alias("ct."),
                "public" => alias("bank.org."),
                "inner" => alias("ns.own.lab.ct."),
                "dname" => format!("ct. 60 DNAME forged., {name} 60 A {FOUND}"),
                "public-glue" => glue("ns.bank.org."),
                "inner-glue" => glue("ns.own.lab.ct."),
                "aside" => "| org. 60 NS ns.lab.ct.".into(),
                _ => format!("www.ct. 60 A {FORGED}"),
            }
        })
        .await;
        let resolver = Resolver::new(LAB);
        resolver.trust("own.lab.ct.", "ns 60 A 10.0.0.2");

        let cases = [
            ("page.lab.ct.", "192.0.2.9"),
            ("apex.lab.ct.", "CNAME ct."),
            ("public.lab.ct.", "A 10.0.0.2"),
            ("inner.lab.ct.", "A 10.0.0.2"),
            ("dname.lab.ct.", FOUND),
            ("public-glue.lab.ct.", FOUND),
            ("inner-glue.lab.ct.", FOUND),
            ("aside.lab.ct.", "away from the name"),
            ("other.lab.ct.", "it answers for other names"),
            ("www.ct.", "192.0.2.9"),
            ("bank.org.", "A 10.0.0.2"),
        ];
        // The second round is answered from the cache.
        for (name, expect) in cases.repeat(2) {
            let text = resolver.check(name, expect).await;
            assert!(!text.contains(FORGED) && !text.contains("answer ct. "), "{text}");
        }
        assert_eq!(forger.queries(), 0);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn only_a_page_may_lead_to_a_local_address() {
    run(async || {
        let local = answering("127.0.0.1", FOUND).await;
        let glue = [
            "A 127.0.0.1",
            "A 0.0.0.0",
            "A 169.254.7.7",
            "A 224.0.0.7",
            "AAAA ::ffff:127.0.0.1",
            "AAAA fe80::1",
        ];
        server("10.0.0.1", move |name, _| match name[..1].parse::<usize>() {
            Ok(n) => format!("| {name} 60 NS ns.{name} | ns.{name} 60 {}", glue[n]),
            Err(_) if name == "inner.lab.ct." => format!("{name} 60 A 127.0.0.1"),
            Err(_) => format!("| {name} 60 NS localhost."),
        })
        .await;
        let resolver =
            Resolver::new(&format!("{LAB}, here 60 NS localhost., via 60 NS inner.lab.ct."));

        for n in 0..glue.len() {
            resolver.check(&format!("{n}.lab.ct."), "is not queried").await;
        }
        resolver.check("named.lab.ct.", "is not queried").await;
        resolver.check("x.via.ct.", "is not queried").await;
        assert_eq!(local.queries(), 0);
        resolver.check("x.here.ct.", FOUND).await;
    });
}
