//! The core names the features only through the list in `src/features.rs`.

use super::{
    layers,
    source::{Named, Source, named, test_modules},
};

/// Files of the core that still name a feature directly. The list only shrinks.
pub const EXCEPTIONS: &str = "\
    api/change cli/name cli/proposals cli/serve cli/status client/autostart client/backup client/names client/restore \
    client/status config/sites console console/frame console/home console/page/table console/people console/proposals/contents \
    console_server/actions/start console_server/actions/uploads console_server/limits console_server/machine control/client \
    control/request control/server daemon daemon/api/after_restore daemon/api/history daemon/api/names daemon/api/problems \
    daemon/api/review daemon/api/review/batch daemon/api/session daemon/api/stats daemon/sockets dns/batch_context dns/service \
    dns/service/signed dns/service/waiting dns/transfer dns/transfer/stream http mcp/tools network network/handshake \
    node/follower peers/connections store/backup text/change text/change/diff text/change/records";

/// Refuses a file of the core that names a feature, and an exception that is no longer needed.
pub fn check(sources: &[Source], exceptions: &str) -> Vec<String> {
    let (modules, tests) = (layers::modules(sources), test_modules(sources));
    let is_feature =
        |path: &[String]| path.len() > 2 && path[1] == "features" && modules.contains(&path[1..3]);
    let mut refusals = Vec::new();
    for source in sources.iter().filter(|source| !tests.contains(&source.module())) {
        let here = source.module();
        let is_core = here.first().is_some_and(|top| top != "features" && top != "compat");
        let all = named(&source.tokens_outside_tests(), &here, &modules);
        let is_exception = exceptions.split(' ').any(|file| file == here.join("/"));
        match all.iter().find(|named| is_core && is_feature(&named.segments)) {
            Some(Named { line, .. }) if !is_exception => {
                refusals.push(format!("{}:{line}: use the list in src/features.rs", source.path));
            }
            None if is_exception => {
                refusals.push(format!("{}: remove it from EXCEPTIONS", source.path));
            }
            _ => {}
        }
    }
    refusals
}

#[test]
fn a_feature_in_the_core_is_refused() {
    let count = |text, exceptions| {
        check(&[Source::new("src/node.rs", text), Source::new("src/features/a.rs", "")], exceptions)
            .len()
    };
    assert_eq!(
        ["", "node"].map(|exceptions| count("use crate::features::a::A;", exceptions)),
        [1, 0]
    );
    assert_eq!(
        ["", "node"].map(|exceptions| count("use crate::features::State;", exceptions)),
        [0, 1]
    );
}
