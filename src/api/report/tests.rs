//! The forms of reports on the control socket and in JSON.

use std::time::Duration;

use djdns_base::key::SecretKey;
use serde_json::json;

use super::*;

fn key(seed: u8) -> PublicKey {
    SecretKey::from_seed(&[seed; 32]).public()
}

/// A report with each field whose JSON differs from its data.
fn unusual_report() -> PageReport {
    let mut report = PageReport::example();
    report.summary.damaged = Some(PageDamage::InRepair { fault: "torn".to_owned(), height: 2 });
    report.summary.awaited = Some(AwaitedSeal { seal: Id::ZERO, height: 3 });
    report.summary.kept = Some(StorageReason::Way);
    report.following.pace = Pace::Every(Duration::from_secs(60));
    report.roster[0].node = Some(key(9));
    report.roster[0].delegates = vec![(None, 4000), (Some(key(2)), 6000)];
    report
}

#[test]
fn a_page_report_crosses_the_socket_whole() {
    let report = unusual_report();
    let bytes = rmp_serde::to_vec_named(&report).unwrap();
    let received: PageReport = djdns_page::codec::reader::from_named_slice(&bytes).unwrap();
    assert_eq!(format!("{received:?}"), format!("{report:?}"));
}

#[test]
fn json_has_sentences_and_words_in_place_of_data() {
    let page = serde_json::to_value(unusual_report()).unwrap();

    assert_eq!(page["name"], "ct.");
    assert_eq!(page["page_id"], "5f".repeat(32));
    assert_eq!(page["damaged"], "torn; being repaired up to height 2");
    assert_eq!(page["awaited"], "waits for the seal 00000000 at height 3");
    assert_eq!(page["freshness"], "demonstration pages are always up to date");
    assert_eq!(page["parameters"][0], json!(["track1_bp", Parameters::default().track1_bp]));
    assert_eq!(page["following"]["pace"], "every");
    assert_eq!(page["following"]["every_seconds"], 60);
    assert_eq!(page["roster"][0]["away"], json!([["", 4000], [key(2).to_string(), 6000]]));
}

#[test]
fn a_page_without_a_readable_name_is_a_question_mark() {
    let page =
        PageSummary { damaged: Some(PageDamage::TooLarge), ..PageSummary::new(None, Id::ZERO) };

    assert_eq!(page.known_name(), None);
    assert_eq!(serde_json::to_value(&page).unwrap()["name"], "?");
}
