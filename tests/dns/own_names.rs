//! A name of the overrides or the hosts file exists for every type, whatever an upstream says.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::{runtime::Runtime, time::sleep};

use super::{
    fixtures::{name, query},
    forward::{Script, question, upstream},
    replay::render,
};
use crate::support::{daemon::Home, message::Client};

const SETTINGS: &str = "hosts = false
[overrides]
'nas.example.org, moved.example.org, mail.example.org, brief.example.org' = ['192.0.2.9']
'*.home.example.org, ct.lan' = ['192.0.2.9']
";

const TXT: u16 = 16;

fn record(owner: &str, rtype: u8, ttl: u8, rdata: &[u8]) -> Vec<u8> {
    [name(owner).wire(), &[0, rtype, 0, 1, 0, 0, 0, ttl, 0, rdata.len() as u8], rdata].concat()
}

/// Denies nearly every name, with AD. It refuses all queries once `is_down` is set.
fn denier(is_down: Arc<AtomicBool>) -> Script {
    Arc::new(move |query: &[u8], _| {
        let asked = question(query).to_ascii_lowercase();
        let is = |text: &str| asked.starts_with(name(text).wire());
        let alias = |owner, target| record(owner, 5, 60, name(target).wire());
        let (rcode, answer) = if is_down.load(Ordering::SeqCst) {
            (5, None)
        } else if is("mail.example.org") {
            (0, Some(record("mail.example.org", 16, 60, b"\x02hi")))
        } else if is("www.example.org") {
            (3, Some(alias("www.example.org", "nas.example.org")))
        } else if is("moved.example.org") {
            (3, Some(alias("moved.example.org", "gone.example.org")))
        } else {
            (3, None)
        };

        let ttl = if is("brief.example.org") { 1 } else { 60 };
        let soa = record(".", 6, ttl, &[&[0; 21][..], &[ttl]].concat());
        let counts = [0, 1, 0, u8::from(answer.is_some()), 0, 1, 0, 0];
        let head = [query[0], query[1], 0x81, 0xa0 | rcode];
        vec![[&head[..], &counts, question(query), &answer.unwrap_or_default(), &soa].concat()]
    })
}

#[test]
fn an_own_name_is_not_denied_for_other_types() {
    let runtime = Runtime::new().unwrap();
    let is_down = Arc::new(AtomicBool::new(false));
    let upstream = runtime.block_on(upstream(denier(is_down.clone())));
    let home = Home::new();
    let config = home.write("djdns.toml", SETTINGS);
    let mut serve = home.serve_with_only_upstream(&upstream.address.to_string());
    let daemon = home.start_as(serve.arg("--config").arg(config));

    let client = Client::new(daemon.dns());
    let ask = |name: &str| {
        let mut query = query(name, TXT, Some(1232));
        // AD
        query[3] |= 0x20;
        render(&client.over_udp(&query))
    };
    let no_data = "NOERROR rd ra edns";

    // From the upstream, from the forwarder's cache, and from a worker's cache.
    for _ in 0..3 {
        assert_eq!(ask("nas.example.org."), [no_data]);
        assert_eq!(ask("tv.home.example.org."), [no_data]);
        assert_eq!(ask("9.2.0.192.in-addr.arpa.")[0][..7], no_data[..7]);
        assert_eq!(ask("moved.example.org."), [no_data], "its public alias leads nowhere");

        let behind_alias = ask("www.example.org.");
        assert_eq!((&behind_alias[0][..], behind_alias.len()), (no_data, 2));
        assert!(behind_alias[1].ends_with("CNAME nas.example.org."), "{behind_alias:?}");

        assert!(ask("mail.example.org.")[1].ends_with("TXT hi"));
        assert_eq!(ask("other.example.org.")[0], "NXDOMAIN rd ra ad edns");
        assert_eq!(ask("a.nas.example.org.")[0], "NXDOMAIN rd ra ad edns");
    }

    // djdns itself denies a page's name with a search domain.
    assert_eq!(ask("www.ct.lan.")[0], "NXDOMAIN aa rd ra edns");
    assert_eq!(ask("ct.lan.")[0], "NOERROR aa rd ra edns");

    assert_eq!(ask("brief.example.org."), [no_data]);
    is_down.store(true, Ordering::SeqCst);
    // Its denial lasts a second.
    runtime.block_on(async { sleep(Duration::from_millis(1100)).await });
    let expired = ask("brief.example.org.");
    assert_eq!(expired[0], no_data);
    assert!(expired[1].starts_with("ede 3 "), "{expired:?}");
}
