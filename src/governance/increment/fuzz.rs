//! The fuzz target for incremental bundles.

use super::*;

/// The bytes are the file's record, because no changed file would get past its hash. A record has only one encoding.
pub fn run(bytes: &[u8]) {
    let Ok(file) = bundle::write([(RECORD_KIND, bytes)]) else { return };
    let Ok(increment) = IncrementalBundle::decode(&file) else { return };

    assert_eq!(increment.encode(), Some(file));
    drop(increment.verify(&KnownKeys::default()));
}

pub fn seeds() -> Vec<Vec<u8>> {
    use djdns_base::key::SecretKey;

    use crate::{
        presence::Presence,
        rounds::{Vote, messages::SignedVote, place::PageHeight},
        seal::Step,
        statement::Body,
    };

    let key = SecretKey::from_seed(&[1; 32]);
    let node = key.public().raw();
    let place = PageHeight { page: Id::hash(&[b"page"]), height: 3, previous: Id::ZERO };
    let presence = Statement::sign(&place.page, Body::Presence(Presence::new(node, 1)), &key);

    let mut messages = RoundMessages::new(place);
    let vote = Vote { round: 0, step: Step::Prevote, seal: None };
    messages.votes.push(SignedVote::sign(&place, &vote, &key));

    vec![codec::encode(&IncrementalBundle {
        since: 2,
        writer: node,
        time: Timestamp(1),
        visits: vec![BundleVisit { node, height: 2, time: Timestamp(1) }],
        seals: Vec::new(),
        open: vec![Rdata(presence.expect("the seed is valid").bytes().into())],
        messages,
        listed: Vec::new(),
    })]
}
