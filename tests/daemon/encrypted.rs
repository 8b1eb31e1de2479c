//! DoT, DoH and DoQ of a daemon: its own certificate, the operator's certificate, and what `djdns status`
//! says of them.

use std::{
    fs,
    io::{Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Command, Output, Stdio},
    sync::Arc,
    time::Duration,
};

use djdns_os::clock;
use rustix::process::Signal;
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, ServerName, pem::PemObject},
};

use crate::support::{
    clock::Clock,
    daemon::{Daemon, Home, PATIENCE, program},
};

fn run(home: &Home, arguments: &[&str]) -> Output {
    let mut command = home.program(&program());
    command.args(arguments).arg("--data-dir").arg(home.data_dir()).stderr(Stdio::piped());
    command.output().expect("the program starts")
}

fn shown(home: &Home, arguments: &[&str]) -> String {
    let output = run(home, arguments);
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy_owned(output.stdout)
}

/// The encrypted listeners in `djdns status`.
fn listeners(home: &Home) -> serde_json::Value {
    let status: serde_json::Value =
        serde_json::from_str(&shown(home, &["status", "--json"])).expect("JSON");
    status["encrypted"].clone()
}

fn serve(home: &Home) -> Command {
    let mut command = home.serve();
    let any = "127.0.0.1:0";
    command.args(["--dot", any, "--doh", any, "--doq", any]);
    command
}

/// Asks over TLS for the address of `localhost.`, trusting only this certificate.
fn ask(home: &Home, certificate: &Path) -> std::io::Result<Vec<u8>> {
    let address: SocketAddr = listeners(home)["dot"][0].as_str().unwrap().parse().unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate).unwrap()).unwrap();
    let builder = ClientConfig::builder_with_provider(crate::support::tls::crypto_provider());
    let builder = builder.with_safe_default_protocol_versions().unwrap();
    let config = builder.with_root_certificates(roots).with_no_client_auth();
    let name = ServerName::from(address.ip());
    let connection = ClientConnection::new(Arc::new(config), name).unwrap();
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let mut stream = StreamOwned::new(connection, stream);
    let query =
        [&[0, 27, 0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 9][..], b"localhost", &[0, 0, 1, 0, 1]];
    stream.write_all(&query.concat())?;
    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; usize::from(u16::from_be_bytes(length))];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}

fn answers(home: &Home, certificate: &Path) -> bool {
    let answer = ask(home, certificate);
    answer.is_ok_and(|answer| answer.ends_with(&Ipv4Addr::LOCALHOST.octets()))
}

/// Waits until a condition holds.
fn until(is_so: &dyn Fn() -> bool) {
    for _ in 0..500 {
        if is_so() {
            return;
        }
        clock::pause(Duration::from_millis(20));
    }
    panic!("it did not come");
}

#[test]
fn a_certificate_is_made_kept_and_shown() {
    let home = Home::new();
    let daemon = home.start_as(&mut serve(&home));
    let file = home.data_dir().join("dns-cert.pem");
    let said = listeners(&home);
    assert_eq!(said["certificate"].as_str(), file.to_str());
    assert!(said["own"] == true && said["pin"].as_str().unwrap().len() == 44, "{said}");
    assert!(said["doh"][0].as_str().unwrap().ends_with("/dns-query"), "{said}");
    let greeting = daemon.said.join("\n");
    let words = format!("clients must trust {} (pin sha256 ", file.display());
    assert!(greeting.contains("also DoT on 127.0.0.1:"), "{greeting}");
    assert!(greeting.contains("; DoH on https://127.0.0.1:"), "{greeting}");
    assert!(greeting.contains(&words), "{greeting}");
    let output = shown(&home, &["status", "--details"]);
    assert!(output.contains("DoQ ") && output.contains("certificate "), "{output}");
    assert!(answers(&home, &file));
    let key = home.data_dir().join("dns-key.pem");
    assert_eq!(fs::metadata(key).unwrap().permissions().mode() & 0o777, 0o600);
    let stats: serde_json::Value =
        serde_json::from_str(&shown(&home, &["stats", "--json"])).expect("JSON");
    assert_eq!(stats["queries"]["transports"]["dot"], 1);
    assert!(shown(&home, &["stats"]).contains("by DoT"));
    let kept = fs::read(&file).unwrap();
    assert_eq!(daemon.terminate().code(), Some(0));
    let _again = home.start_as(&mut serve(&home));
    assert_eq!(fs::read(&file).unwrap(), kept);
    assert_eq!(listeners(&home)["pin"], said["pin"]);
    assert!(answers(&home, &file));
}

#[test]
fn a_certificate_of_a_wrong_date_is_replaced() {
    for years in [-40, 40] {
        let home = Home::new();
        let clock = Clock::new(home.write("clock", ""), years * 365 * 86_400);
        let _daemon = home.start_as(serve(&home).envs(clock.environment()));
        let (file, pin) = (home.data_dir().join("dns-cert.pem"), listeners(&home)["pin"].clone());
        assert!(!answers(&home, &file));
        clock.set(0);
        until(&|| answers(&home, &file));
        assert_eq!(listeners(&home)["pin"], pin);
    }
}

#[test]
fn a_new_certificate_is_loaded_on_sighup_if_valid() {
    let (home, other, third) = (Home::new(), Home::new(), Home::new());
    // These daemons only make certificates and keys for the one below.
    for home in [&other, &third] {
        home.start_as(&mut serve(home)).terminate();
    }
    let (certificate, key) = (home.write("cert.pem", ""), home.write("key.pem", ""));
    let take = |from: &Home| {
        fs::copy(from.data_dir().join("dns-cert.pem"), &certificate).unwrap();
        fs::copy(from.data_dir().join("dns-key.pem"), &key).unwrap();
    };
    take(&other);
    let any = "[\"127.0.0.1:0\"]";
    let text = format!("dot = {any}\ntls-cert = \"cert.pem\"\ntls-key = \"key.pem\"\n");
    let config = home.write("djdns.toml", &text);
    let mut command = home.serve();
    command.arg("--config").arg(&config);
    let daemon: Daemon = home.start_as(&mut command);
    let first = other.data_dir().join("dns-cert.pem");
    let second = third.data_dir().join("dns-cert.pem");
    assert!(answers(&home, &first) && !answers(&home, &second));
    assert!(!home.data_dir().join("dns-cert.pem").exists());
    assert_eq!(listeners(&home)["own"], false);
    fs::write(&certificate, "none").unwrap();
    daemon.signal(Signal::HUP);
    home.errors_until("cert.pem has no certificate in PEM");
    until(&|| shown(&home, &["status"]).contains("the configuration was not reloaded ("));
    assert!(answers(&home, &first));
    let checked = run(&home, &["config", "check", config.to_str().unwrap()]);
    let said = String::from_utf8_lossy_owned(checked.stderr);
    assert!(checked.status.code() == Some(1) && said.contains("no certificate in PEM"), "{said}");
    take(&third);
    daemon.signal(Signal::HUP);
    until(&|| shown(&home, &["logs"]).contains("changed: the certificate"));
    assert!(answers(&home, &second) && !answers(&home, &first));
    assert!(!shown(&home, &["status"]).contains("not reloaded"));
    shown(&home, &["config", "check", config.to_str().unwrap()]);
    drop(daemon);
    fs::write(&key, "none").unwrap();
    let output = command.stderr(Stdio::piped()).output().expect("the program starts");
    let said = String::from_utf8_lossy_owned(output.stderr);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("DoT, DoH and DoQ need a certificate"), "{said}");
    assert!(said.contains("key.pem has no private key in PEM"), "{said}");
}

#[test]
fn a_public_or_taken_encrypted_port_is_refused() {
    let home = Home::new();
    let check = |flag: &str, address: &str, expect: &str| {
        let mut command = home.serve();
        command.args([flag, address]).stderr(Stdio::piped());
        let output = command.output().expect("the program starts");
        let said = String::from_utf8_lossy_owned(output.stderr);
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains(expect), "{said}");
    };
    for flag in ["--dot", "--doh", "--doq"] {
        check(flag, "0.0.0.0:0", "can be reached from other machines");
    }
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().map(|address| (taken, address)).unwrap();
    check("--dot", &taken.1.to_string(), "choose another address or port with --dot");
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let twice = [&free.to_string()[..], "--doh", &free.to_string()].map(str::to_owned);
    let mut command = home.serve();
    command.arg("--dot").args(&twice).stderr(Stdio::piped());
    let said = command.output().expect("the program starts").stderr;
    let said = String::from_utf8_lossy_owned(said);
    assert!(said.contains(&format!("{free} (tcp) is named twice")), "{said}");
    check("--dot", "[::ffff:127.0.0.1]:8530", "127.0.0.1:8530");
}
