//! Collects the facts about a name that DNS records do not show.

use super::{Api, resolve};
use crate::{
    api::trace::Trace,
    features,
    node::select::locate,
    page::{name::Name, origin_version},
};

pub(super) fn of(api: Api<'_>, name: &Name) -> Trace {
    let view = api.node.view().load_full();
    let set_by = locate(api.node, &view, name).and_then(|(page, owner)| {
        let source = resolve::source(&view, &page, &owner);
        let version = page.page().version(&source);
        (version != origin_version(&page.page().id(), &source)).then_some(version)
    });
    let mut trace =
        Trace { unproved: resolve::unproved(api, &view, name), set_by, ..Trace::default() };
    features::complete_trace(api, name, &mut trace);
    trace
}
