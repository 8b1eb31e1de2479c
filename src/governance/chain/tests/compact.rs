//! Tests of proofs that have each presence once.

use djdns_page::excerpt_parts;

use super::*;
use crate::chain::compact::{CompactProof, ExcerptsByDigest, store_excerpts};

/// The proof as a peer reads it from its head and its excerpts.
pub(super) fn transferred(proof: &ChainProof) -> ChainProof {
    let compact = CompactProof::from_ladder(std::slice::from_ref(proof)).remove(0);
    let excerpts =
        excerpt_parts::decode_excerpts(&store_excerpts(&mut compact.excerpts())).unwrap();
    ExcerptsByDigest::new(excerpts).expand_proofs(&[compact.to_head()]).unwrap().remove(0)
}

#[test]
fn a_head_has_neither_presences_nor_seats() {
    let mut story = Story::with_people(40);
    story.turn_over(1);
    let proof = story.proof(0, 1);
    assert_eq!(proof.certificate.presences.len(), 40);

    // A commit has a key and a signature.
    let compact = CompactProof::from_ladder(std::slice::from_ref(&proof)).remove(0);
    assert!(compact.head_bytes() < 40 * 105 + 400, "{}", compact.head_bytes());
    assert_eq!(transferred(&proof), proof);
}

/// N20 refuses: a false certificate whose seats and presences are left out, for the same reason as the whole certificate.
#[test]
fn a_large_false_certificate_stays_false() {
    let mut story = Story::with_people(40);
    story.turn_over(1);
    let known = story.known(0);
    let stranger = presence(&story.pages[0], 77, 1, &node(0));

    let forgeries: [&dyn Fn(&mut Certificate); 6] = [
        &|certificate| certificate.commits.truncate(27),
        &|certificate| certificate.presences.truncate(39),
        &|certificate| certificate.presences[3] = Rdata(stranger.bytes().into()),
        &|certificate| *certificate.presences[3].0.last_mut().unwrap() ^= 1,
        &|certificate| certificate.commits[0].seats = certificate.commits[1].seats.clone(),
        &|certificate| certificate.commits[0].signature = certificate.commits[1].signature,
    ];
    for (number, forge) in forgeries.iter().enumerate() {
        let mut proof = story.proof(0, 1);
        forge(&mut proof.certificate);

        let refusal = proof.check(&known).unwrap_err();
        assert_eq!(transferred(&proof).check(&known), Err(refusal), "forgery {number}");
    }
}
