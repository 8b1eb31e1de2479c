//! The request for a small page in one response (N16).
//!
//! The response has the items that six requests would return one after another, and the same code verifies them.

use djdns_base::{id::Id, key::PublicKey, limits::REQUEST_BYTES_MAX};
use djdns_governance::{covered::is_covered, limits::LADDER_RUNGS_MAX};
use djdns_page::{
    codec, codec::tagged, entry::Rdata, limits::PIECE_BYTES_MAX, trie::Path, trie_codec,
};
use serde::{Deserialize, Serialize};

use super::{
    LocalPage, Replica,
    ladder::{build_ladder_via_heights, expanded_bytes},
    message::Standing,
};

/// The longest response (choice: the state, and as much again for certificates and open statements).
pub const RESPONSE_BYTES_MAX: usize = 512 * 1024;
/// The bytes of the state: the most that one part may show.
pub(super) const STATE_BYTES_MAX: u32 = 2 * PIECE_BYTES_MAX;
/// The names and participants of a small page (choice: about what fits in these bytes).
const LEAVES_MAX: usize = 2048;
/// A window with more seals cannot fit into the response, so it is not collected: a seal has more than 128 bytes.
const SEALS_MAX: usize = RESPONSE_BYTES_MAX / 128;
/// A page with more open statements is sent without them (choice: the proposals and votes of a busy club).
const STATEMENTS_MAX: usize = 256;

tagged! {
    pub(crate) enum RawRequest {
        35 => SmallPage(Id),
    }
}

/// Of a page that is not small, only the standing and the genesis are set.
#[derive(Default, Serialize, Deserialize)]
pub struct SmallPage {
    pub standing: Standing,
    pub genesis: Vec<Rdata>,
    pub chain: Vec<Rdata>,
    pub state: Vec<Rdata>,
    pub window: Vec<Rdata>,
    pub statements: Vec<Rdata>,
}

pub(crate) fn encode_request(page: Id) -> Vec<u8> {
    codec::encode(&RawRequest::SmallPage(page))
}

/// `None` if the request is malformed. An empty response tells the peer to request the genesis.
pub fn respond(peer: &PublicKey, request: &[u8], replica: &dyn Replica) -> Option<Vec<u8>> {
    let RawRequest::SmallPage(id) = codec::decode(request, REQUEST_BYTES_MAX).ok()?;
    Some(encode_response(peer, id, &[], replica))
}

/// The response with a ladder through the known seals at these heights (T9).
pub(super) fn encode_response(
    peer: &PublicKey,
    id: Id,
    heights: &[u64],
    replica: &dyn Replica,
) -> Vec<u8> {
    replica.note_fetched_by(&id, peer);
    let Some(held) = replica.held(&id) else { return Vec::new() };

    let page = held.governance.page();
    if page.genesis().roster().len() > LEAVES_MAX {
        return Vec::new();
    }
    let genesis = vec![Rdata(page.genesis().encode().into())];
    let mut small = SmallPage { standing: Standing::of(&held), genesis, ..SmallPage::default() };
    let beginning = codec::encode(&small);

    if page.entry_count() + page.roster().len() > LEAVES_MAX
        || held.governance.known_seals().nth(SEALS_MAX).is_some()
        || small.fill_from_local_page(&held, heights, replica).is_none()
    {
        return beginning;
    }
    let whole = codec::encode(&small);
    if whole.len() <= RESPONSE_BYTES_MAX { whole } else { beginning }
}

impl SmallPage {
    /// `None` if the page has been sealed again meanwhile, or if its proofs are far too large.
    fn fill_from_local_page(
        &mut self,
        held: &LocalPage,
        heights: &[u64],
        replica: &dyn Replica,
    ) -> Option<()> {
        let page = held.governance.page();
        let state =
            trie_codec::write_state_piece(page, &Path::default(), STATE_BYTES_MAX as usize)?;
        self.state.push(Rdata(state.into()));

        if page.height() > 0 {
            let window = replica.window(&page.id())?;
            window.seals.first().filter(|(seal, _)| seal.id() == page.seal())?;
            self.window.push(Rdata(window.encode().into()));

            let ladder = build_ladder_via_heights(held, 0, heights, replica);
            if expanded_bytes(&ladder) > 2 * RESPONSE_BYTES_MAX {
                return None;
            }
            for proof in ladder {
                self.chain.push(Rdata(proof.to_signers_only_proof().encode().into()));
            }
        }

        // A part of the statements could lack what they depend on.
        let mut bytes = 0;
        for (id, _) in held.open.iter() {
            let Some(statement) = replica.stored(&page.id(), id) else { continue };
            bytes += statement.len();
            if self.statements.len() == STATEMENTS_MAX || bytes > RESPONSE_BYTES_MAX / 4 {
                self.statements.clear();
                break;
            }
            if !is_covered(&statement) {
                self.statements.push(Rdata(statement.into()));
            }
        }
        Some(())
    }

    pub(super) fn decode(page: &Id, response: &[u8]) -> Option<SmallPage> {
        let small: SmallPage = codec::decode(response, RESPONSE_BYTES_MAX).ok()?;
        let is_bounded =
            small.chain.len() <= LADDER_RUNGS_MAX && small.statements.len() <= STATEMENTS_MAX;
        (is_bounded && small.standing.page == *page).then_some(small)
    }
}
