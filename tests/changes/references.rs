//! Names depend on each other: a rename takes a wildcard and the aliases along, and a deletion warns of the aliases that it breaks.

use super::club::Club;

const NAS: &str = "nas A 192.0.2.1\n";

#[test]
fn a_wildcard_and_service_names_follow_a_rename() {
    let below = "*.nas CNAME nas\n_smb._tcp.nas SRV 0 0 445 nas\nphotos.nas A 192.0.2.2\n";
    let mut club = Club::new(2, &format!("{NAS}{below}"), "");
    club.says("names rename nas.ourclub disks --as ann", 0, "keep their names: photos.nas");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(
        club.zone(),
        "*.disks CNAME disks.ourclub.\n_smb._tcp.disks SRV 0 0 445 disks.ourclub.\n\
         disks A 192.0.2.1\nphotos.nas A 192.0.2.2\n"
    );
}

#[test]
fn a_wildcard_stays_if_its_new_name_is_taken() {
    let wildcards = "*.disks A 192.0.2.3\n*.nas A 192.0.2.2\n";
    let mut club = Club::new(1, &format!("{NAS}{wildcards}"), "");
    club.says("names rename nas.ourclub disks", 0, "keep their names: *.nas");
    assert_eq!(club.zone(), format!("{wildcards}disks A 192.0.2.1\n"));
}

#[test]
fn author_and_voters_read_of_dead_targets() {
    for command in ["delete nas.ourclub", "delete nas.ourclub A"] {
        let mut club = Club::new(2, &format!("{NAS}films CNAME nas\nmail MX 10 nas\n"), "");
        club.says(&format!("{command} --as ann"), 0, "mail.ourclub still points to nas.ourclub");
        club.says(
            "inbox --as ben",
            0,
            "The CNAME record of films.ourclub still points to nas.ourclub",
        );
    }
}

#[test]
fn an_alias_that_moves_too_causes_no_warning() {
    let mut club = Club::new(2, &format!("{NAS}films CNAME nas\n"), "");
    club.write("zone", "disks A 192.0.2.1\nfilms CNAME disks\n");

    for line in ["names ourclub import zone --yes --as ann", "inbox --as ben"] {
        let output = club.attempt_on("host", line);
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(said.contains("disks") && !said.contains("still points"), "{said}");
    }
}

#[test]
fn aliases_and_mail_records_follow_a_rename() {
    let zone = format!("{NAS}films CNAME nas\nmail MX 10 nas\nmail MX 20 other.example.\n");
    let mut club = Club::new(2, &zone, "");
    club.run("set songs.ourclub nas --as ann");
    club.run("names rename nas.ourclub disks --as ann");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(
        club.zone(),
        "disks A 192.0.2.1\nfilms CNAME disks.ourclub.\nmail MX 10 disks.ourclub.\n\
         mail MX 20 other.example.\nsongs CNAME disks.ourclub.\n"
    );
}

#[test]
fn a_rename_that_is_taken_back_leaves_its_aliases() {
    let mut club = Club::new(2, &format!("{NAS}films CNAME nas\n"), "");
    for back in ["delete disks.ourclub", "names rename disks.ourclub nas"] {
        club.run("names rename nas.ourclub disks --as ann");
        club.run(&format!("{back} --as ann"));
        assert_eq!(club.approve_all("host", "ben"), 0, "{back}");
    }
}

#[test]
fn another_persons_alias_stops_a_rename() {
    let mut club = Club::new(1, NAS, "");
    club.run("key new zoe");
    let request = club.run("set shop.ourclub nas --as zoe");
    club.run(&format!("requests ourclub {request} --approve --as ann"));

    club.says("names rename nas.ourclub disks --as ann", 1, "belongs to another person");
}

#[test]
fn an_undone_rename_spares_her_other_changes() {
    let mut club = Club::new(2, &format!("{NAS}films CNAME nas\nmail MX 10 nas\n"), "");
    club.run("add mail.ourclub MX 20 mx.example.org --as ann");
    club.run("names rename nas.ourclub disks --as ann");
    club.run("names rename films.ourclub movies --as ann");
    club.run("delete disks.ourclub --as ann");

    club.approve_all("host", "ben");
    assert_eq!(
        club.zone(),
        format!(
            "mail MX 10 nas.ourclub.\nmail MX 20 mx.example.org.\nmovies CNAME nas.ourclub.\n{NAS}"
        )
    );
}

#[test]
fn a_corrected_rename_moves_an_alias_of_its_wildcard() {
    let mut club = Club::new(2, &format!("{NAS}*.nas A 192.0.2.1\nfilms CNAME films.nas\n"), "");
    club.run("names rename nas.ourclub disks --as ann");
    club.run("names rename nas.ourclub box --as ann");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "*.box A 192.0.2.1\nbox A 192.0.2.1\nfilms CNAME films.box.ourclub.\n");
}
