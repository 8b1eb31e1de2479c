//! People import the files that they have: each is read, or refused with its true cause.

use super::club::Club;

const WWW: &str = "www A 192.0.2.1\n";
const IMPORT: &str = "names ourclub import file";

/// The records that a file adds to a page with only `www`.
fn imported(text: &str, options: &str) -> String {
    let mut club = Club::new(1, WWW, "");
    club.write("file", text);
    club.run(&format!("{IMPORT} --yes {options}"));
    club.zone().replace(WWW, "")
}

#[test]
fn an_soa_without_an_owner_is_the_origins() {
    let zone =
        "$TTL 1h\n\tIN SOA ns admin (\n 1 2 3 4 5 )\n\tNS ns\n\tMX 10 mail\nmail A 10.0.0.1\n";
    let mut club = Club::new(1, WWW, "");
    club.write("file", zone);
    club.run(&format!("{IMPORT} --yes"));

    assert_eq!(club.zone(), "mail A 10.0.0.1\n");
    club.says("resolve ourclub MX", 0, "mail.ourclub");
}

#[test]
fn a_name_of_a_zone_may_look_like_an_address() {
    for (record, stored) in [
        ("MX 10 www", "MX 10 www.ourclub."),
        ("mx 10 www", "MX 10 www.ourclub."),
        ("1h in a 10.0.0.2", "A 10.0.0.2"),
        ("AAAA fd00::1", "AAAA fd00::1"),
        ("NS www", "NS www.ourclub."),
    ] {
        assert_eq!(imported(&format!("10.0.0.1 {record}\n"), ""), format!("10.0.0.1 {stored}\n"));
    }
}

#[test]
fn a_host_may_have_the_name_of_a_type() {
    assert_eq!(imported("10.0.0.1 ns ns.lan\n", ""), "ns A 10.0.0.1\n");
    assert_eq!(
        imported("10.0.0.1 MX\n10.0.0.2 srv server\n", ""),
        "mx A 10.0.0.1\nserver A 10.0.0.2\nsrv A 10.0.0.2\n"
    );
}

#[test]
fn a_public_ending_is_replaced_on_request() {
    let hosts = "10.0.0.1 nas.home.example.com\n10.0.0.2 tv.home.example.com\n10.0.0.3 printer\n\
                 192.0.2.9 vps.example.org\ncname=films.home.example.com,nas.home.example.com\n";
    let mut club = Club::new(1, WWW, "");
    club.write("file", hosts);

    club.says(IMPORT, 1, &format!("`djdns {IMPORT} --ending home.example.com`"));
    assert_eq!(club.zone(), format!("printer A 10.0.0.3\n{WWW}"));

    let replacing = format!("{IMPORT} --ending home.example.com");
    club.says(&replacing, 1, "left out 1 name outside of ourclub: vps.example.org");
    let added = "films CNAME nas.ourclub.\nnas A 10.0.0.1\nprinter A 10.0.0.3\ntv A 10.0.0.2\n";
    assert_eq!(club.zone(), format!("{added}{WWW}"));

    club.write("file", "10.0.0.1 nas.box\n10.0.0.2 tv.box\n");
    club.says("found first --alone --zone file", 1, "--ending box`");
    club.run("found two --alone --zone file --ending box");
    club.says("resolve tv.two", 0, "10.0.0.2");
}

#[test]
fn dnsmasq_gives_its_local_names() {
    let settings = "no-resolv\r\nserver=192.0.2.53\r\n# address=/old.lan/10.0.0.9\r\n\
                    address=/nas.lan/10.0.0.1 # disks\r\naddress=/ads.example.com/\r\n\
                    address=/ads.example.org/#\r\naddress=/ads.example.net/0.0.0.0\r\n\
                    host-record = tv, tv.lan, 10.0.0.2, fd00::2, 300\r\ncname=films,nas.lan\r\n";
    assert_eq!(
        imported(settings, ""),
        "*.nas A 10.0.0.1\nfilms CNAME nas.ourclub.\nnas A 10.0.0.1\ntv A 10.0.0.2\ntv AAAA fd00::2\n"
    );

    let mut club = Club::new(1, WWW, "");
    club.write("file", "host-record=tv,10.0.0.2\ndhcp-host=02:00:00:00:00:01,cam,10.0.0.7\n");
    club.says(IMPORT, 1, "left out line 2: names from `dhcp-host` are not read");
}

#[test]
fn unbound_gives_its_local_data() {
    let settings = "server:\n  interface: ::0\n  local-zone: \"lan.\" static\n\
                    local-data: \"lan. SOA ns.lan. root.lan. 1 2 3 4 5\"\n\
                    local-data: \"nas.lan. 300 IN A 10.0.0.1\" # disks\n\
                    local-data: 'nas.lan TXT \"room #2\"'\n\
                    local-data: \"nas.lan MX 10 nas.lan\"\n\
                    local-data: \"docs.lan CNAME example.com\"\n\
                    local-data-ptr: \"10.0.0.1 nas.lan\"\n\
                    local-zone: \"apps.lan\" redirect\nlocal-data: \"apps.lan A 10.0.0.3\"\n\
                    local-data: \"ads.example.com A 0.0.0.0\"\n";
    assert_eq!(
        imported(settings, ""),
        "*.apps A 10.0.0.3\napps A 10.0.0.3\ndocs CNAME example.com.\n\
         nas A 10.0.0.1\nnas MX 10 nas.ourclub.\nnas TXT \"room #2\"\n"
    );
}

#[test]
fn a_domain_keeps_the_names_below_its_hosts() {
    let settings = "address=/apps.lan/10.0.0.3\nhost-record=a.b.apps.lan,10.0.0.4\n\
                    address=/nas.lan/10.0.0.5\nhost-record=nas.lan,10.0.0.6\n";
    assert_eq!(
        imported(settings, ""),
        "*.a.b.apps A 10.0.0.3\n*.apps A 10.0.0.3\n*.b.apps A 10.0.0.3\n*.nas A 10.0.0.5\n\
         a.b.apps A 10.0.0.4\napps A 10.0.0.3\nb.apps A 10.0.0.3\nnas A 10.0.0.6\n"
    );
}

#[test]
fn pi_hole_gives_the_names_of_all_its_settings() {
    let settings = "[dns]\nhostRecord = \"filter.lan,10.0.0.3\"\ncnameRecords = [\"web,www.lan\"]\n\
                    [misc]\ndnsmasq_lines = [\"address=/apps.lan/10.0.0.4\"]\n";
    assert_eq!(
        imported(settings, ""),
        "*.apps A 10.0.0.4\napps A 10.0.0.4\nfilter A 10.0.0.3\nweb CNAME www.ourclub.\n"
    );
}

#[test]
fn what_a_page_cannot_answer_is_named_by_its_line() {
    let mut club = Club::new(1, WWW, "");
    for (text, omission) in [
        ("10.0.0.1 gw.lan\n10.0.0.2 gw.internal\n", "line 2: without their endings"),
        ("10.0.0.1 gw\n127.0.1.1 box\n::1 localhost dev\n", "line 3: such an address"),
        ("10.0.0.1 gw\ncname=a,pi.hole\ncname=b,a\n", "lines 2-3: the target would"),
        ("10.0.0.1 gw\ncname=a,pi.hole\ncname=a.lan,pi.hole\n", "lines 2-3: the target would"),
        (
            "[dns]\nhosts = [\"10.0.0.1 gw\"]\n[dhcp]\nhosts = [\"2:0:0:0:0:1,cam\"]",
            "line 4: names from",
        ),
        (
            "server: local-data: \"gw A 10.0.0.1\"\nview:\n local-data: \"gw A 10.0.0.2\"",
            "line 3: the names of a view",
        ),
    ] {
        club.write("file", text);
        club.says(IMPORT, 1, &format!("left out {omission}"));
        assert_eq!(club.zone(), format!("gw A 10.0.0.1\n{WWW}"), "{text}");
    }
}

#[test]
fn other_capitals_in_a_target_are_no_change() {
    let mut club = Club::new(1, &format!("web CNAME www\n{WWW}"), "");
    club.write("file", &format!("web CNAME WWW.OurClub.\n{WWW}"));
    club.run(&format!("{IMPORT} --exit-code"));
}

#[test]
fn a_refusal_names_the_true_cause() {
    let unknown = "file is in a format that djdns does not read";
    let mut club = Club::new(1, WWW, "");
    for (text, cause) in [
        ("name,address\nnas,10.0.0.1\n", unknown),
        ("Name;Address\nnas;10.0.0.1\n", unknown),
        ("filtering:\n  rewrites:\n    - domain: nas.lan\n      answer: 10.0.0.1\n", unknown),
        ("! My rules\n||nas.lan^$dnsrewrite=10.0.0.1\n", unknown),
        ("[{\"domain\": \"nas.lan\", \"answer\": \"10.0.0.1\"}]\n", unknown),
        ("nas 10.0.0.1\ntv 10.0.0.2\n", "such as `192.168.1.20 nas`"),
        ("no-resolv\nconf-dir=/etc/dnsmasq.d\n", "configuration of dnsmasq without local names"),
        ("server:\n access-control: 10.0.0.0/8 allow\n", "of Unbound without local names"),
        ("\n# mine\nhost-record=tv,10.0.0.300\n", "line 3: `10.0.0.300` is not an IP address"),
        ("address=nas,10.0.0.1\n", "line 1: expected names and an IP address"),
        ("server:\n local-data: nas A 10.0.0.1\n", "line 2: expected a record in quotes"),
        ("server:\n\n local-data: \"nas A 10.0.0\"\n", "line 3: invalid A data"),
        ("[dns]\nhosts = [\n\"10.0.0.1 nas\",\n\"10.0.0 tv\"\n]\n", "line 4: expected an IP"),
        ("[dns]\nhosts = \"\n", "line 2: the TOML is invalid"),
        ("10.0.0.1 nas\n10.0.0.2 MX 10 nas\n", "line 2: this is a record of a zone file"),
        ("server:\n local-zone: lan static\n<<<<<<< HEAD\n", "line 3: this is a marker of a merge"),
        ("  nas A 10.0.0.1\n", "the line starts with a space"),
    ] {
        club.write("file", text);
        club.says(IMPORT, 1, cause);
    }
    assert_eq!(club.zone(), WWW);

    club.write("file", "10.0.0.1 nas\n");
    let creating = "page create other --participant ann --zone file";
    club.says(creating, 1, "file is a hosts file, but this command reads only zone files");
}
