//! Describes the versions of a site.

use super::api::{SiteVersion, VersionState};
use crate::{
    time::lasted,
    util::plural::{counted, size},
};

impl SiteVersion {
    pub(crate) fn title(&self) -> &'static str {
        match self.state {
            VersionState::Served => "The current version",
            VersionState::Previous => "An earlier version",
            VersionState::Proposed => "A proposed version",
            VersionState::NeverServed => "A version that was not accepted",
        }
    }

    /// Its author, size and age. `name` gives the name for a key.
    pub(crate) fn facts(&self, name: &dyn Fn(&str) -> String, now: u64) -> String {
        let mut facts =
            Vec::from_iter(self.author.as_deref().map(|key| format!("by {}", name(key))));
        facts.extend([counted(self.record.files, "file"), size(self.record.bytes)]);
        let age = self.replaced.map(|replaced| lasted(now.saturating_sub(replaced)));
        facts.extend(age.map(|age| format!("replaced {age} ago")));
        facts.extend((!self.is_complete).then(|| "needs files from other machines".to_owned()));
        facts.join(", ")
    }
}
