//! The stable codes of problems, for scripts. The manual has a heading for each.

use heck::ToKebabCase;

use super::{Problem, ProblemArea, Severity};

/// The variants that wrap an enum of problems. Their name begins the code.
const TOPICS: [&str; 13] = [
    "Storage",
    "Setting",
    "Peers",
    "Daemon",
    "Https",
    "PublicGateway",
    "Music",
    "Nameserver",
    "PublicNames",
    "HomeNetwork",
    "Block",
    "Notices",
    "Stop",
];
/// The variant and the type that only hide a problem's data.
const HIDING_NAMES: [&str; 2] = ["Other", "OtherProblem"];

/// The code for the names of nested variants, the outermost first. The names after the problem's own are ignored.
pub fn build_code<'n>(names: impl IntoIterator<Item = &'n str>) -> String {
    let mut words = Vec::new();
    for name in names.into_iter().filter(|name| !HIDING_NAMES.contains(name)) {
        words.push(name.to_kebab_case());
        if !TOPICS.contains(&name) {
            break;
        }
    }
    words.join("-")
}

impl Problem {
    /// A word such as `no-daemon` or `peers-cut-off`, which stays the same in later versions.
    pub fn code(&self) -> String {
        build_code(format!("{:?}", self.kind).split(|letter: char| !letter.is_alphanumeric()))
    }
}

impl Severity {
    /// Its word in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Error => "error",
        }
    }
}

impl ProblemArea {
    /// Its word in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            ProblemArea::Sealing => "sealing",
            ProblemArea::Freshness => "freshness",
            ProblemArea::Storage => "storage",
            ProblemArea::General => "general",
            ProblemArea::Upstreams => "upstreams",
            ProblemArea::Peers => "peers",
            ProblemArea::Daemon => "daemon",
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::problem::{
        InternalProblem, OtherProblem, PeerProblem, Problem, ProblemKind, Severity,
    };

    #[test]
    fn a_code_names_the_problem_and_not_its_data() {
        let code =
            |kind: ProblemKind| Problem { kind, severity: Severity::Info, remedy: None }.code();
        assert_eq!(code(ProblemKind::NoDaemon), "no-daemon");
        assert_eq!(
            code(ProblemKind::Peers(PeerProblem::DiscoveryFailed { cause: "Peers(X)".into() })),
            "peers-discovery-failed"
        );
        assert_eq!(
            code(ProblemKind::Other(OtherProblem(InternalProblem::TreePagesStale(2)))),
            "tree-pages-stale"
        );
    }
}
