//! No command guesses a name, a type or a text wrongly.

use super::club::Club;

/// Ann is the only member of `ourclub`, and Ben of the root page.
fn with_root() -> Club {
    let mut club = Club::new(1, "www A 192.0.2.1\n", "");
    club.run("key new ben");
    club.write("root", "gateway.mesh A 192.0.2.6\n");
    let root = club.run("page create . --participant ben --zone root");
    club.run(&format!("page join . {root} --replace"));
    club
}

#[test]
fn a_mistyped_ending_is_not_requested_from_the_root() {
    let mut club = with_root();
    club.says("set nas.ourculb 192.0.2.2 --as ann", 3, "no page has names that end in ourculb");
    club.says("set ann.mesh 192.0.2.2 --as ann", 0, "request");
    club.run("request . set nas.newend A 192.0.2.2 --as ann");
}

#[test]
fn a_short_name_is_in_the_club() {
    let mut club = with_root();
    std::fs::remove_file(club.key_file("ben")).unwrap();
    club.run("set nas 192.0.2.2");
    assert_eq!(club.zone(), "nas A 192.0.2.2\nwww A 192.0.2.1\n");
}

#[test]
fn a_root_takes_no_name_for_which_the_public_dns_wins() {
    let mut club = with_root();
    club.says("set www.example.com 192.0.2.8 --as ben", 1, "the public DNS wins");
    club.says("set --page . www.example.com A 192.0.2.8 --as ben", 1, "the public DNS wins");
    club.run("set www.example.mesh 192.0.2.8 --as ben");
}

#[test]
fn a_name_at_a_reverse_name_is_its_host() {
    let mut club = Club::new(1, "www A 192.0.2.1\n", "");
    club.run("found 2.0.192.in-addr.arpa --alone --yes --as ann");
    club.run("set 1.2.0.192.in-addr.arpa www.ourclub");
    club.run("set 9.2.0.192.in-addr.arpa 1.2.0.192.in-addr.arpa");
    club.says("set 2.2.0.192.in-addr.arpa www", 2, "the host's whole name");

    club.says("resolve 9.2.0.192.in-addr.arpa PTR", 0, "PTR www.ourclub.");
}

#[test]
fn a_script_reads_a_target_as_set_does() {
    let mut club = Club::new(1, "www A 192.0.2.1\n", "");
    club.run("key new zoe");
    club.run("set --page ourclub docs CNAME www.example.com --as ann");
    assert!(club.zone().starts_with("docs CNAME www.example.com.\n"));

    club.run("request ourclub set shop CNAME www.example.com --as zoe");
    club.says("requests ourclub --json", 0, "CNAME www.example.com.\"");
}

#[test]
fn a_path_is_stored_only_in_a_clear_spelling() {
    let mut club = Club::new(1, "", "");
    club.says(r"set share.ourclub TXT \\nas\2024", 2, r#"write '"\\\\nas\\2024"'"#);

    club.run(r#"set share.ourclub TXT "\\\\nas\\2024""#);
    assert_eq!(club.zone().trim(), r#"share TXT "\\\\nas\\2024""#);
}
