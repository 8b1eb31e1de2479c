//! What a daemon says about delegations, and about names of the root that the public DNS hides.

use std::process::{Command, Stdio};

use super::{
    FORGED, FOUND,
    lab::{UPSTREAM, run, server},
    thousand_servers,
};
use crate::support::daemon::{Daemon, Home, program};

fn command(home: &Home, words: &str) -> Command {
    let mut command = home.program(&program());
    command.arg("--data-dir").arg(home.data_dir()).args(words.split(' '));
    command
}

/// The output of a command, on one line.
async fn output(home: &Home, words: &str) -> String {
    let child = command(home, words).stderr(Stdio::piped()).spawn().unwrap();
    let output = tokio::task::spawn_blocking(|| child.wait_with_output()).await.unwrap().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

async fn check(home: &Home, words: &str, expect: &str) {
    let text = output(home, words).await;
    assert!(text.contains(expect), "{words}: no `{expect}` in {text}");
}

async fn with_root(records: &str) -> Home {
    let home = Home::new();
    let zone = home.write("zone", &format!("$TTL 60\n{}\n", records.replace(", ", "\n")));
    output(&home, "key new ann").await;

    let page =
        output(&home, &format!("page create . --participant ann --zone {}", zone.display())).await;
    output(&home, &format!("page join . {} --replace", &page[..64])).await;
    home
}

fn serve(home: &Home, settings: &str) -> Daemon {
    let words = format!("serve --dns 127.0.0.1:53 --listen off --upstream {UPSTREAM} --config");
    home.start_as(command(home, &words).arg(home.write("djdns.toml", settings)))
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn explain_says_what_is_wrong_with_a_delegation() {
    run(async || {
        server(UPSTREAM, |_, _| "nxdomain".into()).await;
        server("10.0.0.1", |name, _| match name {
            "many.lab." => format!("| {}", thousand_servers(name)),
            "other.lab." => format!("bank.org. 60 A {FORGED}"),
            "extra.lab." => format!("{name} 60 A {FOUND}, bank.org. 60 A {FORGED}"),
            _ => format!("{name} 60 A {FOUND}"),
        })
        .await;
        let records = "lab NS ns.lab, ns.lab A 10.0.0.1, a NS ns.b, b NS ns.a, own NS me.own, me.own A 127.0.0.1, ruled NS gone.a";
        let home = with_root(records).await;
        let _daemon = serve(&home, "[rules]\nruled = [\"10.0.0.1\"]");

        check(
            &home,
            "explain www.lab",
            "lab. is delegated to ns.lab. 10.0.0.1 responds with NOERROR",
        )
        .await;
        check(&home, "explain many.lab", "too many name servers").await;
        check(&home, "explain other.lab", "10.0.0.1: it answers for other names").await;
        check(&home, "explain extra.lab", "10.0.0.1 also answers for bank.org.").await;
        check(&home, "explain www.a", "goes in a circle").await;
        // This server is the daemon itself.
        check(&home, "explain www.own", "127.0.0.1: its referral leads in a circle").await;
        check(&home, "resolve www.ruled", FOUND).await;
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn hidden_names_of_the_root_are_reported() {
    run(async || {
        server(UPSTREAM, |_, _| "nxdomain".into()).await;
        let home = with_root("www.free A 192.0.2.80, 1.0.20.172.in-addr.arpa PTR www.free.").await;
        check(&home, "explain www.free", "names below www.free are not served").await;

        let daemon = serve(&home, "");
        check(&home, "status", "names below www.free are not served").await;
        check(&home, "explain www.free", "allow-tld = [\"www.free\"]").await;
        // `--replace` has agreed to private reverse names.
        check(&home, "resolve 172.20.0.1", "PTR www.free.").await;
        check(&home, "resolve www.free.djdns.alt", FOUND).await;
        assert!(!output(&home, "explain www.free").await.contains("no page has this name"));
        assert!(!output(&home, "explain www.org").await.contains("allow-tld"));
        daemon.terminate();

        let _daemon = serve(&home, "allow-tld = [\"free\", \"arpa\"]");
        check(&home, "resolve www.free", FOUND).await;
        assert!(!output(&home, "status").await.contains("allow-tld"));
    });
}
