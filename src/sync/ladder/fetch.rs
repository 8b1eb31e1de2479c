//! Fetches the excerpts that the heads of a ladder name, from one peer (N20).
//!
//! This only assembles the proofs. Their checks (T1, T9) follow, as for a ladder that came whole.

use djdns_base::id::Id;
use djdns_governance::{
    chain::{
        ChainProof,
        compact::{ExcerptsByDigest, ProofHead},
    },
    limits::PLAIN_LADDER_BYTES_MAX,
};
use djdns_page::{
    codec,
    codec::CodecRefusal,
    entry::Rdata,
    excerpt_parts::ExcerptFetch,
    trie::Excerpt,
    trie_codec::{PartsRefusal, PieceRefusal},
};

use super::message::{
    HeadsResponse, LadderRequest, PARTS_MAX, PartsRequest, WantedExcerpt, excerpt_digests,
    want_full_excerpts,
};
use crate::{
    LocalPage,
    limits::{ANSWER_BYTES_MAX, LADDER_MEMORY_MAX},
};

/// Why a ladder was not fetched.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LadderFailure {
    #[error("invalid certificate proof: {0}")]
    Encoding(#[from] CodecRefusal),
    #[error("a part of a certificate proof is invalid: {0}")]
    Part(#[from] PieceRefusal),
    /// No lie: the peer may be slow, or have a newer seal by now.
    #[error("the peer has not sent the parts of its proof")]
    Gone,
    #[error("a peer's proof of the newest seal has more seats than a node fetches")]
    TooLarge,
}

/// What the response to a request for heads leads to.
pub enum HeadsOutcome {
    Whole(Vec<ChainProof>),
    Parts(Box<LadderFetch>),
}

pub struct LadderFetch {
    page: Id,
    heads: Vec<ProofHead>,
    /// The excerpts that the heads name.
    digests: Vec<Id>,
    /// The excerpts that this node had before, followed by the complete excerpts of `digests`.
    sources: Vec<Excerpt>,
    /// The number of sources that this node had before.
    earlier: usize,
    /// The next excerpt of `digests`. `None` at the end.
    current: Option<ExcerptFetch>,
    /// The memory of the nodes that have arrived.
    memory: usize,
}

/// The seats of a whole copy with which a fetch begins. Empty on a small page.
pub fn local_seat_excerpts(held: &LocalPage) -> Vec<Excerpt> {
    let roll = held.ladder.recent_roll();
    if roll.approximate_encoded_size() > PLAIN_LADDER_BYTES_MAX { vec![roll] } else { Vec::new() }
}

impl LadderFetch {
    /// Reads the response to a request for heads. `sources` are the seats that this node has.
    pub fn begin(
        page: Id,
        response: &[u8],
        sources: Vec<Excerpt>,
    ) -> Result<HeadsOutcome, LadderFailure> {
        let (heads, parts) = match HeadsResponse::decode(response)? {
            HeadsResponse::Whole(proofs) => return Ok(HeadsOutcome::Whole(proofs)),
            HeadsResponse::Heads(heads, parts) => (heads, parts),
        };

        let digests = excerpt_digests(&heads);
        let earlier = sources.len();
        let mut fetch =
            LadderFetch { page, heads, digests, sources, earlier, current: None, memory: 0 };
        fetch.advance();

        // The first parts were written for a node without seats.
        if earlier == 0 {
            fetch.add_parts(&parts)?;
        }
        Ok(HeadsOutcome::Parts(Box::new(fetch)))
    }

    /// The number of complete excerpts.
    fn completed_excerpt_count(&self) -> usize {
        self.sources.len() - self.earlier
    }

    /// Advances to the first excerpt that is not complete.
    fn advance(&mut self) {
        while self.current.as_ref().is_none_or(ExcerptFetch::is_complete) {
            self.sources.extend(self.current.take().map(|complete| complete.to_excerpt()));

            let Some(digest) = self.digests.get(self.completed_excerpt_count()) else { return };
            self.current = Some(ExcerptFetch::new(*digest, &self.sources));
        }
    }

    /// The parts to request next.
    ///
    /// A node without seats names the previous excerpt as the base, and the peer leaves out what is equal. The peer may lack a
    /// node's older seats, so such a node asks for outlines, and finds the differences itself.
    fn wanted_parts(&self) -> Vec<WantedExcerpt> {
        let Some(current) = &self.current else { return Vec::new() };
        let mut whole = want_full_excerpts(&self.digests, self.completed_excerpt_count());
        let Some(first) = whole.next() else { return Vec::new() };

        if self.earlier > 0 {
            let parts = current.missing_subtrees(PARTS_MAX, &self.sources);
            return vec![WantedExcerpt { base: Vec::new(), parts, ..first }];
        }

        let parts = current.missing_subtrees(PARTS_MAX, &[]);
        let free = PARTS_MAX - parts.len();
        [WantedExcerpt { parts, ..first }].into_iter().chain(whole.take(free)).collect()
    }

    /// The next request. `None` if nothing is missing.
    pub fn next_request(&self) -> Option<Vec<u8>> {
        self.current.as_ref()?;
        Some(
            LadderRequest::Parts(PartsRequest { page: self.page, excerpts: self.wanted_parts() })
                .encode(),
        )
    }

    /// Takes the response to [`LadderFetch::next_request`].
    pub fn on_response(&mut self, response: &[u8]) -> Result<(), LadderFailure> {
        let parts: Vec<Rdata> = codec::decode(response, ANSWER_BYTES_MAX)?;
        if parts.is_empty() {
            return Err(LadderFailure::Gone);
        }
        self.add_parts(&parts)
    }

    fn add_parts(&mut self, parts: &[Rdata]) -> Result<(), LadderFailure> {
        let mut parts = parts.iter();
        for wanted in self.wanted_parts() {
            // An excerpt that is still incomplete cannot be the base of the next excerpt.
            let is_next = self.digests.get(self.completed_excerpt_count()) == Some(&wanted.digest);
            let Some(current) = self.current.as_mut().filter(|_| is_next) else { break };
            let base = self.sources.last().filter(|_| !wanted.base.is_empty());

            for (part, Rdata(bytes)) in wanted.parts.iter().zip(parts.by_ref()) {
                let free_memory = LADDER_MEMORY_MAX - self.memory;
                self.memory += match current.verify_and_add_part(
                    part,
                    bytes,
                    base,
                    &self.sources,
                    free_memory,
                ) {
                    Err(PieceRefusal::Encoding(PartsRefusal::TooLarge(_))) => {
                        return Err(LadderFailure::TooLarge);
                    }
                    taken => taken?,
                };
            }
            self.advance();
        }
        Ok(())
    }

    pub fn is_complete(&self) -> bool {
        self.current.is_none()
    }

    pub fn memory_bytes(&self) -> usize {
        self.memory
    }

    /// The proofs of a complete fetch.
    pub fn proofs(&self) -> Result<Vec<ChainProof>, LadderFailure> {
        let excerpts = ExcerptsByDigest::new(self.sources[self.earlier..].to_vec());
        excerpts.expand_proofs(&self.heads).ok_or(LadderFailure::TooLarge)
    }

    /// What has arrived, as sources for a later fetch.
    pub(crate) fn received_excerpts(&self) -> Vec<Excerpt> {
        let partial = self.current.iter().map(ExcerptFetch::to_excerpt);
        let complete = self.sources[self.earlier..].iter().cloned();
        complete.chain(partial).filter(|excerpt| excerpt.leaf_count() > 0).collect()
    }
}
