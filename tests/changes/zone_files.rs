//! A community keeps its zone in a file, and a member or a job applies each version.

use super::club::{Club, items};

const WWW: &str = "www A 192.0.2.1\n";

fn apply(club: &mut Club, zone: &str) -> String {
    club.write("zone", zone);
    club.run("names ourclub import zone --yes --as ann")
}

fn request(club: &mut Club, zone: &str) -> String {
    club.write("zone", zone);
    club.run("request ourclub apply zone --whole --as job")
}

fn hosts(prefix: &str, count: usize) -> String {
    (0..count).map(|n| format!("{prefix}{n:03} A 10.0.0.{n}\n")).collect()
}

#[test]
fn late_votes_on_earlier_files_do_no_harm() {
    let mut club = Club::new(3, WWW, "");
    let first = apply(&mut club, "a A 10.0.0.1\nb A 10.0.0.2\n");
    let last = format!("a A 10.0.0.1\nb A 10.0.0.3\n{WWW}");
    let second = apply(&mut club, &last);
    assert_eq!(apply(&mut club, &last), second);
    assert_eq!(club.inbox("host", "ben").0, [second]);

    for voter in ["ben", "cleo"] {
        club.attempt_on("host", &format!("vote ourclub {first} --yes --as {voter}"));
    }
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), last);
}

#[test]
fn an_edited_export_keeps_other_open_changes() {
    let mut club = Club::new(2, &format!("git A 10.0.0.1\nnas A 10.0.0.2\n{WWW}"), "");
    let export = club.run("page export ourclub");
    club.write("site/index.html", "hello");
    club.run("site publish site blog.ourclub --as ann");
    club.run("set www.ourclub 192.0.2.2 --as ann");
    club.run("names rename nas.ourclub disks --as ann");
    club.run("set git.ourclub 10.0.0.3 --as ann");

    // The second file replaces the first file, and her change of the name that it changes too.
    apply(&mut club, &format!("{export}\ntypo.ourclub. A 10.0.0.9\n"));
    club.write("zone", &export.replace("10.0.0.1", "10.0.0.4"));
    club.says("names ourclub import zone --dry-run --as ann", 0, "of yours: git, typo");
    club.says("names ourclub import zone --as ann", 0, "2 of your open changes (git, typo)");

    assert_eq!(club.approve_all("host", "ben"), 4);
    let zone = club.zone();
    let (site, addresses) = zone.split_once('\n').unwrap();
    assert!(site.starts_with("blog SITE"), "{zone}");
    assert_eq!(addresses, "disks A 10.0.0.2\ngit A 10.0.0.4\nwww A 192.0.2.2\n");
}

#[test]
fn withdrawn_files_free_their_slots_again_and_again() {
    let mut club = Club::new(2, &(hosts("a", 7) + WWW), "--param open_operations_max=8");
    for _ in 0..4 {
        let cut_off = apply(&mut club, WWW);
        club.run(&format!("vote ourclub {cut_off} --withdraw --as ann"));
        assert_eq!(club.approve_all("host", "ben"), 0);
        club.wait(61, &[]);
    }

    let zone = hosts("a", 7) + &hosts("b", 7) + WWW;
    apply(&mut club, &zone);
    club.approve_all("host", "ben");
    club.seal();
    assert_eq!(club.approve_all("host", "ben"), 0);
    assert_eq!(club.zone(), zone);

    let page = club.json_on("host", "page show ourclub");
    assert!(items(&page["roster"]).iter().all(|seat| seat["contradiction"].is_null()));
}

#[test]
fn no_part_of_a_large_file_breaks_an_alias() {
    let zone = |host: &str| {
        let aliases: String =
            (0..4).map(|n| format!("n{n} CNAME {host}{n:03}.ourclub.\n")).collect();
        aliases + &hosts(host, 4)
    };
    let mut club = Club::new(2, &zone("roof"), "--param open_operations_max=6");

    for _ in 0..3 {
        club.write("zone", &zone("router"));
        club.attempt_on("host", "names ourclub import zone --yes --as ann");
        club.approve_all("host", "ben");
        club.seal();
        for n in 0..4 {
            club.says(&format!("resolve n{n}.ourclub"), 0, &format!("10.0.0.{n}"));
        }
    }
    assert_eq!(club.zone(), zone("router"));
}

#[test]
fn a_file_spares_what_it_cannot_speak_for() {
    let mut club = Club::new(1, WWW, "");
    let export = club.run("page export ourclub");
    club.write("site/index.html", "hello");
    club.run("site publish site blog.ourclub");
    club.run("key new zoe");
    let shop = club.run("request ourclub set shop A 192.0.2.7 --as zoe");
    club.run(&format!("requests ourclub {shop} --approve"));

    assert_eq!(apply(&mut club, WWW), "");
    club.write("alias", "blog CNAME www\n");
    club.says("names ourclub import alias", 1, "the page has a SITE record there");

    club.write("export", &export);
    club.says("names ourclub import export --dry-run", 0, "3 entries differ");
    club.run("names ourclub import zone --prune --yes");
    assert_eq!(club.zone(), WWW);
}

#[test]
fn a_job_needs_no_key_of_a_member() {
    let mut club = Club::new(3, &(hosts("a", 40) + WWW), "");
    club.run("key new job");
    let first = request(&mut club, &(hosts("a", 39) + "b A 10.0.1.1\nc A 10.0.1.2\n"));
    club.run(&format!("requests ourclub {first} --approve --as ann"));

    let outdated = club.inbox("host", "ben").0.join(" ");

    for last in 3..8 {
        request(&mut club, &(hosts("a", 39) + &format!("c A 10.0.1.{last}\n")));
    }
    let zone = hosts("a", 39) + "b A 10.0.1.1\n" + WWW;
    let last = request(&mut club, &zone);
    assert_eq!(request(&mut club, &zone), last);
    assert_eq!(club.approve_all("host", "ben"), 0);

    club.says(&format!("vote ourclub {outdated} --as ben"), 1, "a later change has replaced it");

    club.run(&format!("requests ourclub {last} --approve --as ann"));
    assert_eq!(items(&club.json_on("host", "proposals ourclub")["batches"]).len(), 1);
    assert_eq!(club.approve_all("host", "cleo"), 1);
    assert_eq!(club.zone(), zone);
    assert_eq!(request(&mut club, &zone), "");

    club.write("zone", &(hosts("d", 216) + WWW));
    club.says(
        "request ourclub apply zone --whole --as job",
        1,
        "at most 255 names, but 256 would change",
    );
}

#[test]
fn voters_see_likely_mistakes() {
    let delegation = "town NS ns.servers\n";
    let mut club = Club::new(2, &format!("{delegation}ns.servers A 192.0.2.53\n"), "");
    apply(&mut club, &format!("{delegation}www CNAME www.example.com\n"));

    club.says("inbox --as ben", 0, "A final dot may be missing: www.example.com.ourclub");
    club.says("inbox --as ben", 0, "ns.servers.ourclub loses its last address");
}

#[test]
fn a_link_replaces_a_delegation_with_one_vote() {
    let mut club = Club::new(2, "town NS ns.town\nns.town A 192.0.2.53\n", "");
    club.write("zone", WWW);
    let town = club.run("page create town.ourclub --participant ben --zone zone");
    club.run(&format!("propose ourclub link town {town} --as ann"));

    assert_eq!(club.approve_all("host", "ben"), 1);
    club.says("resolve www.town.ourclub", 0, "192.0.2.1");
}

#[test]
fn a_founded_zone_can_be_replaced_at_once() {
    let mut club = Club::new(1, WWW, "");
    club.write("zone", &hosts("a", 130));
    club.run("found mylab --alone --zone zone");
    club.write("zone", &hosts("b", 130));
    assert_eq!(club.json_on("host", "names mylab import zone --dry-run")["left"], 0);
}

#[test]
fn lists_of_hosts_only_add_records() {
    let mut club = Club::new(1, WWW, "");
    for list in [
        "\u{feff}# mine\r\n127.0.0.1 localhost\r\nff02::1 ip6-allnodes\r\n10.0.0.1\tNAS nas.lan # disks\r\n0.0.0.0 ads.example.com\r\n",
        "10.0.0.2 tv.ourclub www.example.com\n",
        "cname=films.lan,nas.lan,300\ncname=www,nas\n",
        "[dns]\nhosts = [\"fd00::1 nas.home.arpa\"]\ncnameRecords = [\"docs,example.com\"]\n",
    ] {
        club.write("hosts", list);
        let is_partial = list.contains("www");
        club.says("names ourclub import hosts", i32::from(is_partial), "taken effect");
    }
    let added = "docs CNAME example.com.\nfilms CNAME nas.ourclub.\nnas A 10.0.0.1\nnas AAAA fd00::1\ntv A 10.0.0.2\n";
    assert_eq!(club.zone(), format!("{added}{WWW}"));

    club.write("hosts", "10.0.0.1 a\n10.0.0.300 b\n");
    club.says("names ourclub import hosts", 1, "hosts, line 2: expected an IP address");
}
