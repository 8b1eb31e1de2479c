//! What a change does to other answers, in `--json`.

use djdns_api::side_effect::SideEffect;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

/// Names whose answers a change alters in a way that its own records do not show.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SideEffectJson {
    /// `wildcard_lost`, `hidden`, `unchecked`, `dead_target`, `revealed`, `wildcard_gained`, `wildcard_ends`, `moved` or `other`.
    kind: &'static str,
    /// Whether the names lose records.
    is_loss: bool,
    /// The first names.
    names: Vec<Name>,
    /// The number of further names.
    more: usize,
    /// The effect as a sentence.
    text: String,
}

pub(crate) fn list_side_effects(effects: &[SideEffect]) -> Vec<SideEffectJson> {
    let to_json = |effect: &SideEffect| SideEffectJson {
        kind: effect.kind.as_str(),
        is_loss: effect.kind.is_loss(),
        names: effect.names.clone(),
        more: effect.more,
        text: effect.to_text(),
    };
    effects.iter().map(to_json).collect()
}
