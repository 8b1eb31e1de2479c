//! The seats in the last proof of a light copy, which the next proof does not repeat (N12, N20).
//!
//! They prove nothing, and only save traffic. So they may be older than the copy's seal, or missing.
//!
//! If the seats of all light copies exceed `LIGHT_SEATS_MEMORY_MAX`, the log names the least used copy, which then fetches its seats
//! with each seal. Unlike a whole copy, a light copy fetches no ballots.

use std::sync::Arc;

use djdns_governance::chain::{ChainProof, compact::reusable_seats};
use djdns_page::{excerpt_parts, trie::Excerpt};

/// The share of the seats that has to change before their file is written again (choice: a restart fetches that much again).
const UNSAVED_SEATS_DIVISOR: usize = 16;

/// Empty on a small page. Cheap to clone.
#[derive(Clone, Default)]
pub struct LightSeats {
    excerpts: Arc<[Excerpt]>,
    memory: usize,
}

impl LightSeats {
    /// The seats of a verified proof.
    pub fn of(proof: &ChainProof) -> LightSeats {
        LightSeats::new(reusable_seats(proof))
    }

    fn new(excerpts: Vec<Excerpt>) -> LightSeats {
        let empty = Excerpt::default();
        let previous = [&empty].into_iter().chain(&excerpts);
        let memory = excerpts
            .iter()
            .zip(previous)
            .map(|(excerpt, base)| excerpt.unshared_memory(base))
            .sum();
        LightSeats { excerpts: excerpts.into(), memory }
    }

    pub fn excerpts(&self) -> &[Excerpt] {
        &self.excerpts
    }

    pub fn memory(&self) -> usize {
        self.memory
    }

    /// Whether a file with the `saved` seats lacks enough to be written again.
    pub fn outdates(&self, saved: &LightSeats) -> bool {
        match (self.excerpts.last(), saved.excerpts.last()) {
            (Some(own), Some(saved)) => {
                own.unshared_memory(saved) > self.memory / UNSAVED_SEATS_DIVISOR
            }
            (own, saved) => own.is_some() != saved.is_some(),
        }
    }

    pub fn encode(&self) -> Vec<u8> {
        excerpt_parts::encode_excerpts(&self.excerpts)
    }

    pub fn decode(bytes: &[u8]) -> Option<LightSeats> {
        excerpt_parts::decode_excerpts(bytes).map(LightSeats::new)
    }
}
