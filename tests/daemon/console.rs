//! The console in a browser: two people found a page, propose, vote, and play music.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
};

use djdns_api::control::calls::ImportStagedPage;
use djdns_os::clock;
use djdns_page::{
    RawPage,
    name::{Name, Owner},
};

use crate::support::{
    browser::Browser,
    daemon::{Daemon, Home, call, program},
    people::{self, staging},
};

/// A person with keys of their own, who uses the daemon of `home` in a browser.
struct Person {
    browser: Browser,
    console: Child,
    base: String,
    own: tempfile::TempDir,
}

/// A command of a person with this home.
fn command(home: &Home, own: &tempfile::TempDir, arguments: &[&str]) -> Command {
    command_of(&program(), home, own, arguments)
}

/// [`command`] with another file as the program.
fn command_of(program: &Path, home: &Home, own: &tempfile::TempDir, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(arguments).arg("--data-dir").arg(home.data_dir());
    command.env_clear().env("HOME", own.path()).env("PATH", "/usr/bin:/bin");
    command
}

/// Three seconds of a tone as a WAV file.
fn tone(period: u32) -> Vec<u8> {
    const RATE: u32 = 8000;
    let samples: Vec<u8> =
        (0..3 * RATE).map(|n| if (n / period).is_multiple_of(2) { 100 } else { 156 }).collect();
    let len = samples.len() as u32;
    let format =
        [&1u16.to_le_bytes()[..], &1u16.to_le_bytes(), &RATE.to_le_bytes(), &RATE.to_le_bytes()];
    let format = [&format.concat()[..], &1u16.to_le_bytes(), &8u16.to_le_bytes()].concat();
    let head =
        [&b"RIFF"[..], &(36 + len).to_le_bytes(), b"WAVEfmt ", &16u32.to_le_bytes()].concat();
    [&head[..], &format, b"data", &len.to_le_bytes(), &samples].concat()
}

impl Person {
    fn new(home: &Home, width: u32) -> Person {
        Person::running(&program(), home, width)
    }

    fn running(program: &Path, home: &Home, width: u32) -> Person {
        let own = tempfile::tempdir().expect("a directory");
        let mut command = command_of(program, home, &own, &["open", "--print"]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut console = command.spawn().expect("the program starts");
        let mut address = String::new();
        let out = console.stdout.as_mut().expect("it is piped");
        BufReader::new(out).read_line(&mut address).expect("it prints its address");
        let mut browser = Browser::start(&own.path().join("browser"));
        browser.resize(width);
        browser.open(address.trim());
        let base = browser.eval("location.href").as_str().expect("an address").to_owned();
        Person { browser, console, base, own }
    }

    fn open(&mut self, place: &str) {
        let address = format!("{}{place}", self.base);
        self.browser.open(&address);
        self.browser.wait("document.getElementById('live') !== null");
    }

    /// Fills fields of the form that has this button, presses it, and waits for the result.
    fn press(&mut self, act: &str, fields: &[(&str, &str)]) {
        self.press_beside("", act, fields);
    }

    /// [`Person::press`] in the form that stands in the same part of the page as this text.
    fn press_beside(&mut self, text: &str, act: &str, fields: &[(&str, &str)]) {
        self.send(text, act, fields);
        let succeeded =
            self.browser.eval("document.querySelector('#outcome .message.good') !== null");
        assert_eq!(succeeded, true, "{act}: {}", self.browser.text());
    }

    /// Presses a button of a form whose fields are refused with these words. What was typed stays.
    fn press_in_vain(&mut self, act: &str, fields: &[(&str, &str)], says: &str) {
        self.send("", act, fields);
        let errors = "[...document.querySelectorAll('.message.bad, .error')].map((error) => error.innerText).join()";
        let said = self.browser.eval(errors);
        assert!(said.as_str().is_some_and(|said| said.contains(says)), "{act}: {said}");
        assert_eq!(self.browser.eval("sent.isConnected"), true);
        for (name, value) in fields {
            assert_eq!(self.browser.eval(&format!("sent.elements['{name}'].value")), *value);
        }
    }

    /// Sends a form, which stays in `window.sent`, and waits for the view with the outcome.
    fn send(&mut self, text: &str, act: &str, fields: &[(&str, &str)]) {
        let fields = serde_json::to_string(fields).expect("text");
        self.browser.eval(&format!(
            "{{ const beside = (button) => !'{text}' || button.closest('.proposal').textContent.includes('{text}');
                const button = [...document.querySelectorAll('[name=act][value={act}]')].find(beside);
                window.sent = button.form;
                for (const [name, value] of {fields}) sent.elements[name].value = value;
                button.type === 'hidden' ? sent.requestSubmit() : button.click(); }}"
        ));
        self.browser.wait("!sent.hasAttribute('aria-busy')");
    }

    /// Proposes a name with one record, of the kind "Other".
    fn propose(&mut self, owner: &str, rtype: &str, data: &str, reason: &str) {
        self.open("page?id=ourclub&show=add&kind=other");
        let record = [("n0.other.type", rtype), ("n0.other.data", data)];
        self.press("revise-name", &[("owner", owner), record[0], record[1], ("reason", reason)]);
    }

    /// No page is wider than the window, and the browser's log has no error.
    fn check(&mut self, picture: &str) {
        self.browser.picture(&format!("{picture}.png"));
        let wide = self.browser.eval("document.documentElement.scrollWidth - innerWidth");
        assert!(wide.as_i64().is_some_and(|wide| wide <= 0), "{picture} is too wide by {wide}");
        assert_eq!(self.browser.errors, [""; 0], "{picture}");
        let markup =
            self.browser.eval("document.querySelectorAll('b:not(.tip b), i, #main script').length");
        assert_eq!(markup, 0, "{picture}: text became markup");
    }
}

impl Drop for Person {
    fn drop(&mut self) {
        let _ = self.console.kill();
        let _ = self.console.wait();
    }
}

fn serving(home: &Home) -> Daemon {
    home.start()
}

#[test]
#[ignore = "needs Chromium: tests/run slow"]
fn two_people_decide_in_their_browsers() {
    let home = Home::new();
    let daemon = serving(&home);
    let (mut ann, mut ben) = (Person::new(&home, 1280), Person::new(&home, 390));
    for (person, name) in [(&mut ann, "ann"), (&mut ben, "ben")] {
        person.open("inbox");
        person.press("new-key", &[("name", name)]);
    }
    ben.open("inbox");
    let key = ben.browser.eval("[...document.querySelectorAll('.copy-box code')].map((box) => box.textContent).find((text) => text.startsWith('did:key:'))");
    ann.open("found");
    ann.press("found", &[("name", "ourclub"), ("friends", key.as_str().expect("a key"))]);
    ann.press("trust", &[]);
    ann.open("page?id=ourclub&show=add&name=www");
    ann.press_in_vain("revise-name", &[("n0.address.address", "not an address")], "address");
    ann.propose("www", "A", "192.0.2.7", "<b>our</b> site");
    ann.check("page");
    ben.open("");
    ben.check("overview-narrow");
    ben.browser.eval("document.querySelector('#live a[href^=inbox]').click()");
    ben.browser.wait("document.querySelector('.proposal')?.innerText.includes('192.0.2.7')");
    ben.check("decide-narrow");
    ben.press("approve", &[("reason", "yes")]);
    let found = daemon.addresses_over_tcp("www.ourclub.".parse().expect("a name"));
    assert_eq!(found, ["192.0.2.7".parse::<Ipv4Addr>().expect("an address")]);
    ann.propose("mail", "MX", "10 www", "");
    // Ann's page stays open, and follows by itself.
    ann.open("page?id=ourclub");
    ben.open("page?id=ourclub");
    ben.press_beside("mail.ourclub", "reject", &[("reason", "no mail")]);
    ann.browser.wait("document.body.textContent.includes('no mail')");
    let script = "\"<script>document.title = 'stolen'</script>\"";
    ann.propose("bold", "TXT", script, "<b>bold</b>");
    ann.check("markup");
    ben.open("inbox");
    ben.press_beside("stolen", "approve", &[("reason", "<i>fine</i>")]);
    ben.check("markup-narrow");
    ben.open("why?name=nothing.ourclub");
    ben.check("why-narrow");
    assert!(ben.browser.text().contains("Do you want this name?"));
    for place in [
        "",
        "pages",
        "peers",
        "page?id=ourclub&show=history",
        "page?id=ourclub&show=invite",
        "why?name=www.ourclub",
    ] {
        ann.open(place);
        ann.check(&format!("wide-{}", place.replace(['?', '&', '='], "-")));
    }
    play(&home, &mut ann, &mut ben);
}

/// T2 refuses: a button of the console that would replace a page, until the user has agreed.
#[test]
#[ignore = "needs Chromium: tests/run slow"]
fn the_console_compares_before_it_replaces() {
    let home = Home::new();
    let daemon = serving(&home);
    let mut ann = Person::new(&home, 390);
    ann.open("inbox");
    ann.press("new-key", &[("name", "ann")]);
    ann.open("found");
    ann.press("found", &[("name", "ourclub")]);
    ann.press("trust", &[]);
    let anchors = || daemon.status().anchors;
    let before = anchors();
    ann.open("found");
    ann.press("found", &[("name", "ourclub")]);
    ann.send("", "trust", &[]);
    assert!(ann.browser.text().contains("no signature found: ann"), "{}", ann.browser.text());
    ann.check("replace-narrow");
    assert_eq!(anchors(), before);
    ann.browser.eval("document.querySelector('#outcome [name=consent]').click()");
    ann.browser.wait("document.querySelector('#outcome .message.good') !== null");
    assert_ne!(anchors(), before);
}

#[test]
#[ignore = "needs Chromium: tests/run slow"]
fn buttons_need_no_program_file_and_no_parser() {
    let home = Home::new();
    let _daemon = serving(&home);
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let link = dir.path().join("djdns");
    fs::hard_link(env!("CARGO_BIN_EXE_djdns"), &link).expect("a link to the program");
    let mut ann = Person::running(&link, &home, 1280);
    fs::remove_file(&link).expect("the link is removed");
    ann.open("inbox");
    ann.press("new-key", &[("name", "ann")]);
    // As after an upgrade, another file has the program's path.
    fs::write(&link, "not a program").expect("it is written");
    ann.open("found");
    ann.press("found", &[("name", "ourclub")]);
    ann.press("trust", &[]);
    ann.propose("note", "TXT", "--help", "");
    let outcome = ann.browser.eval("document.getElementById('outcome').textContent");
    let command = r#"add note TXT '"--help"' --page="#;
    assert!(outcome.as_str().is_some_and(|outcome| outcome.contains(command)), "{outcome}");
    ann.open("page?id=ourclub");
    let page = ann.browser.eval("document.getElementById('live').innerText");
    assert!(page.as_str().is_some_and(|page| page.contains("--help")), "{page}");
}

#[test]
#[ignore = "needs Chromium: tests/run slow"]
fn a_founding_says_who_decides_alone() {
    let home = Home::new();
    let _daemon = serving(&home);
    let mut ann = Person::new(&home, 390);
    ann.open("inbox");
    ann.press("new-key", &[("name", "ann")]);
    ann.open("found");
    ann.press("found-for-friends", &[("name", "ourclub"), ("count", "3")]);
    let line = ann.browser.eval("document.querySelector('#invite code').textContent");
    assert!(line.as_str().is_some_and(|line| line.starts_with("DJDNS:OURCLUB/")), "{line}");
    for place in ["pages", "page?id=ourclub"] {
        ann.open(place);
        let text = ann.browser.text();
        assert!(text.contains("decides alone. 0 of 3 friends admitted"), "{place}: {text}");
    }
    ann.open("page?id=ourclub&show=invite");
    ann.check("founding-narrow");
    assert!(!ann.browser.text().contains("No more friends"), "no friend is admitted yet");
}

/// Adds an album to the page, plays its first song, and seeks in it.
fn play(home: &Home, ann: &mut Person, ben: &mut Person) {
    let album = ann.own.path().join("First <i>steps");
    fs::create_dir(&album).expect("a directory");
    for (name, period) in [("one", 10), ("two", 12)] {
        fs::write(album.join(format!("{name}.wav")), tone(period)).expect("it is written");
    }
    let album = album.to_str().expect("text");
    let added = command(home, &ann.own, &["track", "add", album, "--page", "ourclub"]).output();
    let added = added.expect("the program starts");
    assert!(added.status.success(), "{}", String::from_utf8_lossy(&added.stderr));
    ben.open("inbox");
    ben.press("approve", &[]);
    ann.open("music");
    ann.browser.wait("document.querySelector('.albums a') !== null");
    assert!(ann.browser.text().contains("First <i>steps"), "{}", ann.browser.text());
    ann.browser.eval("document.querySelector('.albums a').click()");
    ann.browser.wait("document.querySelectorAll('.song').length === 2");
    ann.browser.eval("window.song = document.querySelector('#player audio')");
    ann.browser.eval("document.querySelector('.song button').click()");
    ann.browser.wait("song.currentTime > 0.1 && song.duration > 2.9");
    ann.browser.eval("song.currentTime = 2");
    ann.browser.wait("!song.seeking && song.currentTime > 2.1");
    // The next song follows by itself.
    ann.browser.wait("document.querySelector('.song:last-child .playing') !== null");
    ann.check("music");
}

/// The body of a page at the daemon's own address, and the milliseconds until it was there.
fn shown(daemon: &Daemon, place: &str) -> (String, u64) {
    let address = daemon.status().http.expect("HTTP is on");
    let begun = clock::ticks();
    let mut stream = TcpStream::connect(address).expect("it listens");
    write!(stream, "GET /{place} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("loopback");
    let mut said = String::new();
    stream.read_to_string(&mut said).expect("an answer");
    (said, clock::ticks() - begun)
}

/// The longest that the first view of a large page may take, in milliseconds.
const FIRST_VIEW: u64 = 300;

#[test]
#[ignore = "needs an optimised program: tests/run slow"]
fn large_pages_are_shown_at_once() {
    let (names, participants) = match std::env::var_os("DJDNS_FULL") {
        Some(_) => (100_000, 300_000),
        None => (20_000, 20_000),
    };
    let home = Home::new();
    let daemon = home.start();
    let address = |n: u32| {
        let owner = Owner::parse(&format!("n{n:06}"), &Name::root()).expect("a name");
        (owner, people::address(n))
    };
    let mut client = daemon.client();
    let mut hand_over = |page: RawPage| {
        call(&mut client, &staging(page)).expect("the page is staged");
        call(&mut client, &ImportStagedPage).expect("the page is accepted");
    };
    hand_over(people::found("names.", (0..names).map(address)).1);
    hand_over(people::found_by("people.", people::crowd(participants), []).1);
    for (place, has) in [
        ("page?id=names", "n000000"),
        ("page?id=names&find=n01999", "n019999"),
        ("page?id=people", "members"),
        ("", "Home"),
        ("pages", "people"),
    ] {
        // The first view may have to wait for a processor that other tests use.
        let views = [(); 3].map(|()| shown(&daemon, place));
        assert!(views[0].0.contains(has), "{place}: {}", views[0].0);
        let quickest = views.iter().map(|(_, took)| *took).min();
        println!("{place}: {:?} ms", views.map(|(_, took)| took));
        assert!(quickest.is_some_and(|took| took < FIRST_VIEW), "{place}: {quickest:?} ms");
    }
}
