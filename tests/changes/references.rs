//! Names depend on each other: a rename takes a wildcard along, and a deletion warns of the aliases that it breaks.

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
    for command in ["delete nas.ourclub", "delete nas.ourclub A", "names rename nas.ourclub disks"]
    {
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

    for line in ["propose ourclub apply zone --yes --as ann", "inbox --as ben"] {
        let output = club.attempt_on("host", line);
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(said.contains("disks") && !said.contains("still points"), "{said}");
    }
}
