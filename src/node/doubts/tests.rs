//! Tests of what a node doubts after a start (S5).

use djdns_base::key::SecretKey;

use super::{votes::looks_like_copied_file, *};

const PAGE: Id = Id::from_bytes([7; 32]);

fn start(stored: Option<&[u8]>, stamp: u64) -> DataLossDoubts {
    DataLossDoubts::from_stored_vote_doubts(stored, (stamp, 0), &[PAGE], Timestamp(1000))
}

fn is_restored(doubts: &DataLossDoubts) -> Option<bool> {
    doubts.vote_doubt(&PAGE).map(|doubt| doubt.is_restored)
}

#[test]
fn restores_and_copies_differ_from_restarts() {
    let first = start(None, 1);
    assert_eq!(is_restored(&first), None);
    assert_eq!(is_restored(&start(Some(&first.encode_vote_doubts()), 1)), None);
    let copied = start(Some(&first.encode_vote_doubts()), 2);
    assert_eq!(is_restored(&copied), Some(false));
    assert_eq!(start(Some(&copied.encode_vote_doubts()), 2), copied);
    assert_eq!(is_restored(&start(Some(b"damaged"), 1)), Some(false));
    let restored = start(Some(&[]), 1);
    assert_eq!(is_restored(&restored), Some(true));
    assert_eq!(is_restored(&start(Some(&restored.encode_vote_doubts()), 2)), Some(true));
}

#[test]
fn a_restore_also_covers_later_pages() {
    let later = Id::from_bytes([8; 32]);
    assert!(!start(None, 1).doubt_later_page(later));

    let mut restarted = start(Some(&start(Some(&[]), 1).encode_vote_doubts()), 1);
    assert!(restarted.doubt_later_page(later));
    assert!(restarted.is_restored(&later));
}

#[test]
fn every_start_on_windows_counts_as_a_copy() {
    let doubt = |platform, mut doubts: DataLossDoubts| {
        doubts.doubt_all_votes_on_windows(platform, &[PAGE], Timestamp(2000));
        doubts.vote_doubt(&PAGE).map(|doubt| (doubt.is_restored, doubt.since.0))
    };
    assert_eq!(doubt(Platform::Linux, start(None, 1)), None);
    assert_eq!(doubt(Platform::Windows, start(None, 1)), Some((false, 2000)));
    assert_eq!(doubt(Platform::Windows, start(Some(b"damaged"), 1)), Some((false, 2000)));
    assert_eq!(doubt(Platform::Windows, start(Some(&[]), 1)), Some((true, 1000)));
}

#[test]
fn a_file_with_an_old_modification_time_is_a_copy() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path();
    let file = file.as_file();
    assert!(!looks_like_copied_file(path));
    let written = file.metadata().unwrap().modified().unwrap();
    file.set_modified(written - Duration::from_secs(5)).unwrap();
    assert!(looks_like_copied_file(path));
}

/// S5 refuses: one peer's answer after a restore, and a seal from before it as the next one.
#[test]
fn a_doubt_ends_with_a_seal_after_the_restore() {
    let doubt = |is_restored, height| VoteDoubt {
        is_restored,
        since: Timestamp(1000),
        height,
        answered: vec![],
    };
    let head = |height, time| Head { height, time, seal: Id::ZERO };
    let ahead = 1000 + SEAL_AHEAD.as_secs();
    assert!(!doubt(true, 0).is_obsolete_at(&head(9, ahead)));
    assert!(doubt(true, 0).is_obsolete_at(&head(9, ahead + 1)));
    assert!(!doubt(true, 9).is_obsolete_at(&head(8, 1001)));
    assert!(!doubt(true, 9).is_obsolete_at(&head(9, 1000)));
    assert!(doubt(true, 9).is_obsolete_at(&head(9, 1001)));
    assert!(!doubt(true, 0).trusts_one_peer(SEAL_HEARING));
    assert!(!doubt(false, 0).trusts_one_peer(SEAL_HEARING / 2));
    assert!(doubt(false, 0).trusts_one_peer(SEAL_HEARING));
}

#[test]
fn each_part_of_a_doubt_needs_its_own_evidence() {
    let [friend, newcomer] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
    let mut doubts = start(Some(&[]), 1);
    assert!(doubts.doubt_log(PAGE));
    assert!(doubts.record_fetching_peer(&PAGE, newcomer));
    assert!(doubts.is_independent_witness(&PAGE, &friend, false));
    assert!(!doubts.is_independent_witness(&PAGE, &newcomer, true));

    doubts.set_log_doubt(PAGE, None);
    assert!(doubts.is_page_doubted(&PAGE) && doubts.is_restored(&PAGE));
    doubts.set_vote_doubt(PAGE, None);
    assert!(!doubts.is_page_doubted(&PAGE));
}
