//! Requests between daemons: their delivery, the news of the decision, and what approving them changes.

use djdns_api::control::calls::SendRequest;
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::petition::{Petition, PetitionBody};
use djdns_os::clock;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
    record::RecordType,
    zonefile::TTL_DEFAULT,
};

use super::{Node, ZONE, back_off};

/// Two hosts of a page. The first host has keys that are no participants.
fn hosts() -> (Node, Node) {
    let one = Node::start(&[]);
    let page = one.founds_with("ourclub", ZONE, &["--param", "seal_interval=1"]);
    one.types(&["host", "ourclub", "--as", "demo:alice"]);
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "ourclub", &page]);
    two.types(&["host", "ourclub", "--as", "demo:bob"]);
    for key in ["zoe", "max", "eve"] {
        one.types(&["key", "new", key]);
    }
    (one, two)
}

impl Node {
    fn requests(&self, change: &str, message: &str) -> String {
        self.requests_as("zoe", change, message)
    }

    /// Only the requests of different keys wait together, because a later request replaces its author's earlier request.
    fn requests_as(&self, key: &str, change: &str, message: &str) -> String {
        let mut words = vec!["request", "ourclub"];
        words.extend(change.split(' ').chain(["--words", message, "--as", key]));
        self.types(&words).trim().to_owned()
    }

    /// Requests these records for `shop` as version 0.3 did, which stated no edit.
    fn requests_without_edit(&self, author: u8, rtype: RecordType, data: &[u8]) -> String {
        let page = self.types(&["page", "show", "ourclub", "--json"]);
        let page: serde_json::Value = serde_json::from_str(&page).expect("JSON");
        let page = page["page_id"].as_str().and_then(Id::from_hex).expect("an id");

        let key = SecretKey::from_seed(&[author; 32]);
        let club = Name::parse("ourclub").expect("a name");
        let asking = PetitionBody {
            author: key.public().raw(),
            owner: Owner::parse("shop", &club).expect("a name"),
            sets: vec![RecordSet { rtype, ttl: TTL_DEFAULT, rdata: vec![Rdata(data.into())] }],
            created: clock::now(),
            words: String::new(),
        };
        let petition = Petition::sign(&page, &asking, &key).expect("a petition");

        let parts = vec![Rdata(petition.bytes().into())];
        self.daemon.as_ref().expect("it runs").call(&SendRequest { parts }).expect("it is taken");
        petition.id().to_string()
    }

    fn approves(&self, petition: &str) {
        let said =
            self.types(&["propose", "ourclub", "--from-request", petition, "--as", "demo:alice"]);
        self.types(&["vote", "ourclub", said.lines().next().expect("an id"), "--as", "demo:bob"]);
    }

    /// The data of the records at `shop`.
    fn shop(&self) -> Vec<String> {
        let zone = self.types(&["page", "export", "ourclub"]);
        let lines = zone.lines().filter(|line| line.split_whitespace().next() == Some("shop"));
        lines.filter_map(|line| line.split_whitespace().last()).map(str::to_owned).collect()
    }
}

/// G13 accepts: petitions for one name that wait together. Both hosts stop showing them.
#[test]
fn petitions_for_one_name_add_up() {
    let (one, two) = hosts();
    let changes = [("zoe", "set shop A 192.0.2.7"), ("max", "set shop TXT hello")];
    let petitions = changes.map(|(key, change)| one.requests_as(key, change, "please"));
    let alias = one.requests_as("eve", "set shop CNAME www", "please");
    petitions.iter().for_each(|id| two.says(&["requests", "ourclub"], &id[..8]));
    one.approves(&petitions[0]);
    let listed = one.types(&["request", "status", &petitions[1]]);
    assert!(!listed.contains("192.0.2.7") && !listed.contains("edit:"), "{listed}");
    one.approves(&petitions[1]);
    assert_eq!(one.shop(), ["192.0.2.7", "\"hello\""]);
    let said =
        one.try_types(&["propose", "ourclub", "--from-request", &alias, "--as", "demo:alice"]);
    assert!(said.expect_err("an alias stands alone").contains("CNAME"));
    [&one, &two].iter().for_each(|node| node.says(&["status"], "1 request waits"));
}

/// G13 accepts: a petition that states no edit, as those of version 0.3.
/// G13 refuses: such a petition, if it may replace records that its author did not see.
#[test]
fn history_shows_what_a_petition_without_edit_changes() {
    let (one, two) = hosts();
    let first = one.requests_without_edit(1, RecordType::A, &[192, 0, 2, 7]);
    let text = one.requests_without_edit(2, RecordType::TXT, b"\x05hello");
    let rival = one.requests_without_edit(3, RecordType::A, &[192, 0, 2, 8]);
    [&first, &text, &rival].iter().for_each(|id| two.says(&["requests", "ourclub"], &id[..8]));
    // Logs have times in seconds.
    let (received, begun) = (clock::now(), clock::ticks());
    while clock::now() == received {
        back_off(begun);
    }
    [first, text].iter().for_each(|id| one.approves(id));
    let said =
        one.try_types(&["propose", "ourclub", "--from-request", &rival, "--as", "demo:alice"]);
    assert!(said.expect_err("it is refused").contains("may have changed since"));
    assert_eq!(one.shop(), ["192.0.2.7", "\"hello\""]);
    [&one, &two].iter().for_each(|node| node.says(&["status"], "1 request waits"));
    one.approves(&one.requests_without_edit(1, RecordType::TXT, b"\x05hello"));
    assert_eq!(one.shop(), ["\"hello\""]);
}

/// G13 accepts: requests from a light copy of a page that is not trusted. The requester and the other host hear of the
/// decisions without being asked to look.
#[test]
fn a_light_copy_requests_and_hears_the_decisions() {
    let (one, two) = hosts();
    one.says(&["page", "show", "ourclub"], "height 1, ");
    let page = one.types(&["page", "show", "ourclub", "--json"]);
    let page: serde_json::Value = serde_json::from_str(&page).expect("JSON");
    let page = page["page_id"].as_str().expect("an id");
    let mut three = Node::start(&[&one.reached_at, &two.reached_at]);
    three.types(&["key", "new", "zoe"]);
    let granted = three.requests(&format!("set shop A 192.0.2.7 --page-id {page}"), "please");
    let two_names = ["set", "bank", "A", "192.0.2.8", "--and", "set www.bank CNAME bank"];
    let refused = three.types(&[&["request", "ourclub"][..], &two_names].concat());
    assert!(three.types(&["page", "list"]).contains("light copy"));
    assert!(
        three.try_types(&["resolve", "www.ourclub", "--offline"]).is_err(),
        "it is not trusted"
    );
    for host in [&one, &two] {
        host.says(&["requests", "ourclub"], "www.bank");
        host.says(&["status"], "2 requests wait");
    }
    three.end();
    one.approves(&granted);
    two.types(&[
        "requests",
        "ourclub",
        refused.trim(),
        "--refuse",
        "--reason",
        "no banks",
        "--as",
        "demo:bob",
    ]);
    two.says(&["request", "status", &granted], "proposed by a member");
    three.run(&[&one.reached_at, &two.reached_at]);
    three.says(&["request", "status"], "no banks");
    three.says(&["request", "status"], ": final");
    let notices = three.types(&["watch", "--once", "--no-desktop"]);
    assert!(notices.contains("was granted") && notices.contains("no banks"), "{notices}");
    one.says(&["requests", "ourclub", "--all"], "no banks");
}
