//! Tests of the tips for guessed commands.

use std::ffi::OsString;

use clap::error::ErrorKind;
use djdns_cli::{
    build_command,
    guesses::{OPTION_GUESSES, SUBCOMMAND_GUESSES, TIPS_BY_GUESSED_WORD},
    parse_arguments,
};

use crate::FEATURES;

fn error_of(line: &str) -> Option<clap::Error> {
    parse_arguments(FEATURES, line.split(' ').map(OsString::from).collect()).err()
}

#[test]
fn every_named_command_parses() {
    let tips = TIPS_BY_GUESSED_WORD.iter().flat_map(|(_, tips)| tips.iter());
    let tips = tips.chain(SUBCOMMAND_GUESSES.iter().flat_map(|(.., tips)| tips.iter()));
    let tips = tips.chain(OPTION_GUESSES.iter().flat_map(|(.., tips)| tips.iter()));

    for (_, command) in tips {
        let line = command.replace("PROPOSAL", "1f2e3d4c").replace("ADDRESS", "192.0.2.1");
        let line = line.replace("PAGE-ID", &"5f".repeat(32)).replace("LABEL", "friends");
        let line = line.replace(" ID ", " 4c5d6e ").replace("TYPE", "TXT");
        let error = error_of(&line).filter(|error| {
            !matches!(error.kind(), ErrorKind::DisplayVersion | ErrorKind::DisplayHelp)
        });
        assert!(error.is_none(), "{command}: {error:?}");
    }
}

#[test]
fn a_guess_is_no_command_and_has_one_row() {
    let program = build_command(FEATURES);
    let words: Vec<&str> =
        TIPS_BY_GUESSED_WORD.iter().flat_map(|(words, _)| words.iter().copied()).collect();

    for word in &words {
        assert!(program.find_subcommand(*word).is_none(), "{word} is a command");
        assert_eq!(words.iter().filter(|other| *other == word).count(), 1, "{word}");
    }
}

#[test]
fn a_guess_gets_its_tip_among_other_arguments() {
    for line in [
        "djdns leave",
        "djdns Leave",
        "djdns leave ourclub --as ann",
        "djdns leave --help",
        "djdns --json --data-dir stop -v leave",
        "djdns help leave",
    ] {
        let error = error_of(line).unwrap();
        let text = error.render().to_string();

        assert_eq!(error.exit_code(), 2, "{line}");
        assert!(text.contains("tip: to leave your club: `djdns people leave`"), "{text}");
        assert!(!text.contains("serve"), "{text}");
    }
}

#[test]
fn a_guessed_subcommand_gets_its_tip() {
    for (line, tip) in [
        ("propose ct set www A 192.0.2.1 --as ann", "djdns set NAME"),
        ("--json propose ct --as ann add www A 192.0.2.1", "djdns add NAME"),
        ("propose delete www", "djdns delete NAME"),
        ("propose ct apply zone --dry-run", "djdns names PAGE import FILE"),
        ("page import ct file", "djdns page carry FILE"),
        ("page leave ct", "djdns people PAGE leave"),
        ("names ct ls", "`djdns names`"),
        ("request refuse 4c5d6e --reason no", "--refuse"),
        ("request ct www A 192.0.2.1", "djdns request PAGE set"),
    ] {
        let text = error_of(&format!("djdns {line}")).unwrap().render().to_string();
        assert!(text.contains(tip), "{line}: {text}");
    }
}

#[test]
fn other_unknown_words_keep_the_usual_error() {
    for line in ["djdns site leave", "djdns help site leave", "djdns statsu"] {
        let text = error_of(line).unwrap().render().to_string();
        assert!(text.contains("unrecognized subcommand") && !text.contains('`'), "{text}");
    }
    assert!(error_of("djdns statsu").unwrap().render().to_string().contains("'status'"));
}
