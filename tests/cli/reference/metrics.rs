//! The page of metrics. It is read from the source, because a daemon leaves out each metric that has no series yet.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::TcpStream,
};

use serde_json::Value;

use super::{
    find_between, find_literals,
    markdown::{escape_text, render_code_list, render_table},
    read_source, repository_path, run_command,
};
use crate::support::daemon::Home;

pub const SOURCE: &str = "src/handlers/status_server.rs";

const INTRODUCTION: &str = "\
# Metrics

The daemon serves these metrics for Prometheus at `/metrics` of its HTTP address, which is `127.0.0.1:8053` by default.
Only [the daemon's account and group](observing.md#who-gets-what) get the label `page_id`.
[Status, logs and metrics](observing.md) says which metrics to alert on.

A metric is left out while it has no series. For example, the metrics of zone transfers appear only if secondaries are configured.
Counters begin at 0 when the daemon starts.

";

const OTHER_NAMES: &str = "\
## Metrics without the prefix

Metrics that begin with `process_` have the names that Prometheus gives them for every program. Most of the other metrics repeat a
metric above under a second name.

";

const TYPES: [&str; 3] = ["counter", "gauge", "histogram"];

struct Metric {
    kind: &'static str,
    labels: Vec<String>,
    help: String,
}

pub fn render_page() -> String {
    let metrics = find_metrics();
    let table = |has_prefix: bool| {
        let chosen = metrics.iter().filter(|(name, _)| name.starts_with("djdns_") == has_prefix);
        let rows = chosen.map(|(name, Metric { kind, labels, help })| {
            let labels = render_code_list(labels.iter().map(String::as_str));
            [format!("`{name}`"), (*kind).to_owned(), labels, escape_text(help)]
        });
        render_table(["metric", "type", "labels", "meaning"], rows)
    };

    format!("{INTRODUCTION}{}{OTHER_NAMES}{}", table(true), table(false))
}

/// Checks that the source was read correctly: each metric of a running daemon has the same type, help and labels.
pub fn check_against_daemon() {
    let metrics = find_metrics();
    let served = fetch_metrics();
    let families = Vec::from_iter(served.split("# HELP ").skip(1));
    assert!(families.len() > metrics.len() / 2, "too few metrics are served: {served}");

    for family in families {
        let (name, _) = family.split_once(' ').expect("a metric has a help text");
        let metric = metrics.get(name).unwrap_or_else(|| panic!("`{name}` is not in {SOURCE}"));
        let head = format!("{name} {}\n# TYPE {name} {}\n", metric.help, metric.kind);
        let series = family.strip_prefix(&head).unwrap_or_else(|| panic!("{head}\n{family}"));

        let pairs = find_between(series, "{", "}").unwrap_or_default().split(',');
        let labels = pairs.filter_map(|pair| Some(pair.split_once('=')?.0));
        assert_eq!(Vec::from_iter(labels.filter(|label| *label != "le")), metric.labels, "{name}");
    }
}

fn fetch_metrics() -> String {
    let home = Home::new();
    let _daemon = home.start();
    let data_dir = home.data_dir().display().to_string();
    let status = run_command(&home, &["status", "--json", "--data-dir", &data_dir]);
    let status: Value = serde_json::from_str(&status).expect("it is JSON");

    let address = status["http"].as_str().expect("the daemon serves HTTP");
    let mut stream = TcpStream::connect(address).expect("the daemon listens");
    let request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    stream.write_all(request).expect("the request is sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("the response is text");
    response
}

fn find_metrics() -> BTreeMap<String, Metric> {
    let source = read_source(&repository_path(SOURCE));
    let mut metrics = BTreeMap::new();

    for function in source.split("fn ") {
        let mut calls: Vec<(usize, &'static str)> = Vec::new();
        for kind in TYPES {
            calls.extend(function.match_indices(&format!("{kind}(")).map(|(at, _)| (at, kind)));
        }
        calls.sort_unstable();

        for (index, &(start, kind)) in calls.iter().enumerate() {
            let end = calls.get(index + 1).map_or(function.len(), |(next, _)| *next);
            let arguments = function[start + kind.len() + 1..end].trim_start();
            // A local closure passes its own arguments on, and its calls have the names.
            if arguments.starts_with("name, ") {
                continue;
            }

            let (name, help) = parse_name_and_help(arguments, function);
            let is_closure_call = !function[..start].ends_with("Family::");
            let labels =
                if is_closure_call { Vec::new() } else { find_labels(arguments, function) };
            metrics.insert(name.to_owned(), Metric { kind, labels, help: help.to_owned() });
        }
    }

    metrics
}

fn parse_name_and_help<'a>(arguments: &'a str, function: &'a str) -> (&'a str, &'a str) {
    assert!(arguments.starts_with('"'), "the name of a metric is no literal: {arguments}");
    let mut literals = find_literals(arguments);
    let name = literals.next().unwrap_or_default();

    let help = if arguments.starts_with(&format!("\"{name}\", help)")) {
        find_between(function, "let help = \"", "\";")
    } else {
        literals.next()
    };
    (name, help.unwrap_or_else(|| panic!("`{name}` has no help text")))
}

/// `call` is the code from a metric's name up to the next metric.
fn find_labels(call: &str, function: &str) -> Vec<String> {
    if call.contains(".is(") {
        return Vec::new();
    }
    if let Some((_, rest)) = call.split_once(".by(") {
        return find_literals(rest).take(1).map(str::to_owned).collect();
    }

    // The other metrics get their labels as pairs, from the one list of pairs in their function.
    let pairs = find_between(function, "vec![(", "];").expect("the labels are listed");
    find_literals(pairs).map(str::to_owned).collect()
}
