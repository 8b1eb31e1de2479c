//! Describes what uses the disk, and which files have too few copies.

use djdns_base::util::plural::{format_count, singular_or_plural, size};

use crate::{
    space::{DiskUse, ReplicationWarning, SpaceReport},
    text::{display_domain, shell_word::quote_page_name},
};

impl DiskUse {
    pub fn format_line(&self) -> String {
        let [pages, music, sites] = [self.pages, self.music, self.sites].map(size);
        format!("pages {pages}, music {music}, sites {sites}")
    }
}

impl SpaceReport {
    /// What every user should see.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(disk) = self.disk.filter(DiskUse::is_free_space_low) {
            notes.push(format!(
                "the disk has {} free, and downloads leave {} for votes and seals. In use: {}\n  \
                 To free space: `djdns track forget ALBUM`, `djdns track keep PAGE --copies 0` or `djdns page follow PAGE --no-tree`",
                size(disk.free), size(disk.reserve), disk.format_line()
            ));
        }
        notes.extend(self.copies.iter().map(describe_replication_warning));
        notes
    }
}

fn describe_replication_warning(note: &ReplicationWarning) -> String {
    match note {
        ReplicationWarning::SingleCopies { page, tracks } => format!(
            "{} of {} {} only one known copy. Another machine can help with `djdns track keep {}`",
            format_count(*tracks, "track"),
            display_domain(page),
            singular_or_plural(*tracks, "has", "have"),
            quote_page_name(page)
        ),
        ReplicationWarning::Full { page } => format!(
            "this machine has no space for more music of {}, and leaves it to the other hosts",
            display_domain(page)
        ),
        ReplicationWarning::NotAgreed { page } => format!(
            "this machine hosts {}, but keeps none of its music. If it should: `djdns track keep {}`. That takes up to 20G, or --max-size. To decline, add --copies 0",
            display_domain(page),
            quote_page_name(page)
        ),
    }
}
