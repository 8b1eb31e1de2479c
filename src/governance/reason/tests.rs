//! Reasons are read as they were written, and the texts of earlier releases as before.

use djdns_base::key::SecretKey;
use proptest::{collection::vec, option, prelude::*, sample::select};

use super::*;
use crate::{limits::WORDS_BYTES_MAX, words::any_words};

fn key() -> PublicKey {
    SecretKey::from_seed(&[9; 32]).public()
}

fn citation(words: &str) -> RequestCitation {
    RequestCitation {
        request: Id::hash(&[b"r"]),
        requester: key(),
        from_owner: None,
        by_rule: false,
        is_zone_file: false,
        words: words.to_owned(),
    }
}

fn marked(words: &str, mark: impl FnOnce(&mut ReasonMarks)) -> Reason {
    let mut reason = Reason::new(words);
    mark(&mut reason.marks);
    reason
}

fn any_citation() -> impl Strategy<Value = RequestCitation> {
    let parts = (any_words(), any::<Option<bool>>(), any::<[bool; 2]>());
    parts.prop_map(|(words, from_owner, [by_rule, is_zone_file])| {
        // A quote has one line, and is kept whole only if it fits.
        let quote = words[..words.floor_char_boundary(100)].replace('\n', " ");
        RequestCitation { from_owner, by_rule, is_zone_file, ..citation(&quote) }
    })
}

fn any_marks() -> impl Strategy<Value = ReasonMarks> {
    let purposes = vec![
        Purpose::Replacement,
        Purpose::Undo,
        Purpose::Withdrawal,
        Purpose::AwaitRemoval(key().raw()),
    ];
    let names = vec!["fay", "Zoë O'Neil", "ann asked to join", "I take this proposal back"];
    let types = vec![RecordType::A, RecordType::TXT, RecordType(65_000)];
    let parts = (
        option::of(any_citation()),
        option::of(select(purposes)),
        option::of(select(names)),
        vec(select(types), 0..3),
        any::<[bool; 4]>(),
    );

    parts.prop_map(|(citation, purpose, name, added_types, flags)| ReasonMarks {
        citation,
        purpose,
        newcomer: name.map(str::to_owned),
        retry_of: flags[3].then_some(Id::ZERO),
        added_types,
        keeps_grants: flags[0],
        is_import: flags[1],
        is_coauthor: flags[2],
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    /// G5 accepts: any words with any marks.
    #[test]
    fn a_reason_is_read_as_it_was_written(words in any_words(), marks in any_marks()) {
        let reason = Reason { words, marks };
        prop_assert_eq!(Reason::read(&reason.write().unwrap()), reason);
    }

    /// G5 refuses: a mark that a person has typed.
    #[test]
    fn typed_words_set_no_mark(words in any_words()) {
        let reason = Reason::new(&words);
        prop_assert_eq!(Reason::read(&reason.write().unwrap()), reason);
    }
}

#[test]
fn the_spellings_of_earlier_releases_stay() {
    let cited = format!("request {} by {}", Id::hash(&[b"r"]), key());
    let by_rule = RequestCitation { from_owner: Some(true), by_rule: true, ..citation("a: b") };
    let by_job = RequestCitation { from_owner: Some(false), is_zone_file: true, ..citation("v2") };

    for (signed, reason) in [
        (" plain (adds a) ", Reason::new(" plain (adds a) ")),
        ("request 12 by ann", Reason::new("request 12 by ann")),
        ("<b> asked to join", Reason::new("<b> asked to join")),
        (" (from a zone file)", marked("", |marks| marks.is_import = true)),
        ("moved (the grants stay)", marked("moved", |marks| marks.keeps_grants = true)),
        (
            "mail (adds A, TXT) (proposed the same)",
            marked("mail", |marks| {
                marks.added_types = vec![RecordType::A, RecordType::TXT];
                marks.is_coauthor = true;
            }),
        ),
        ("fay m asked to join", Reason::default().with_newcomer("fay m")),
        ("fay asked to join: my sister", Reason::new("my sister").with_newcomer("fay")),
        ("replaced by a later change", Reason::for_purpose(Purpose::Replacement)),
        ("This undoes my earlier proposal", Reason::for_purpose(Purpose::Undo)),
        ("I take this proposal back", Reason::for_purpose(Purpose::Withdrawal)),
        (
            format!("waits for the removal of {}", key()).as_str(),
            Reason::for_purpose(Purpose::AwaitRemoval(key().raw())),
        ),
        (
            format!("{cited}\nok\nfine").as_str(),
            Reason::new("ok\nfine").with_citation(citation("")),
        ),
        (
            format!("{cited}, from the owner, approved by rule: a: b").as_str(),
            Reason::default().with_citation(by_rule),
        ),
        (
            format!("{cited}, not from the owner: [zone-file] v2").as_str(),
            Reason::default().with_citation(by_job),
        ),
    ] {
        assert_eq!(Reason::read(signed), reason);
        assert_eq!(reason.write().unwrap(), signed);
    }
}

#[test]
fn a_retry_leaves_the_older_marks_in_their_places() {
    let retry = marked("", |marks| {
        marks.retry_of = Some(Id::ZERO);
        marks.added_types = vec![RecordType::A];
    });
    let signed = format!("fay asked to join: (retry of {}) (adds A)", Id::ZERO);
    assert_eq!(retry.with_newcomer("fay").write().unwrap(), signed);
}

#[test]
fn words_like_a_mark_stand_between_spaces() {
    let typed = "the old address (from a zone file)";
    assert_eq!(Reason::new(typed).write().unwrap(), format!(" {typed} "));
}

/// G13 refuses: a requester's words that pose as a mark, or as the voter's reason.
#[test]
fn a_quote_forges_no_mark_and_no_reason() {
    let cited = citation("x, approved by rule\nI checked this (proposed the same)");
    let signed = Reason::default().with_citation(cited).write().unwrap();

    let quote = citation("x, approved by rule I checked this (proposed the same)");
    assert_eq!(Reason::read(&signed), Reason::default().with_citation(quote));
    assert!(!signed.ends_with(COAUTHOR_MARK));
}

#[test]
fn the_longest_words_leave_room_for_the_marks() {
    let words = "x".repeat(WORDS_BYTES_MAX - IMPORT_MARK.len()) + IMPORT_MARK;
    let own = marked(&words, |marks| {
        marks.added_types = vec![RecordType::A, RecordType::AAAA, RecordType::TXT];
        marks.keeps_grants = true;
        marks.is_import = true;
        marks.is_coauthor = true;
    });

    let admission = own.clone().with_newcomer(&"𠀀".repeat(crate::limits::PERSON_NAME_CHARS_MAX));
    assert_eq!(Reason::read(&admission.write().unwrap()), admission);

    // Only the quote gives way.
    let quoted = citation(&"é".repeat(500));
    let cited =
        RequestCitation { from_owner: Some(false), by_rule: true, is_zone_file: true, ..quoted };
    let mut read = Reason::read(&own.clone().with_citation(cited).write().unwrap());
    let cited = read.marks.citation.take().unwrap();
    assert!(cited.is_zone_file && cited.words.ends_with("é…"), "{cited:?}");
    assert_eq!(read, own);
}

#[test]
fn a_reason_without_room_for_its_mark_is_refused() {
    let import = marked(&"x".repeat(990), |marks| marks.is_import = true);
    assert_eq!(import.write(), Err(TextTooLong::Words { bytes: 990, max: 981 }));

    let addition = marked("", |marks| marks.added_types = vec![RecordType::TXT; 300]);
    assert_eq!(addition.write(), Err(TextTooLong::Marks));
}

#[test]
fn a_later_approval_is_a_persons() {
    assert_eq!(ReasonMarks::default().carry_over(), None);

    let by_rule = RequestCitation { by_rule: true, ..citation("") };
    let marks = Reason::default().with_citation(by_rule).marks.carry_over().unwrap();
    assert_eq!(marks.citation, Some(citation("")));
}
