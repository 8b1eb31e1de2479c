//! Removes and limits the music on this machine, and asks before a last copy is deleted.
//!
//! A last copy that stays after `track keep --copies 0` no longer counts as a copy, and may be deleted for a more important download.

use djdns_base::{id::Id, util::plural::format_count};

use super::{Track, TrackState, not_stored_error};
use crate::{
    client::{Client, Result, Risk, propose::batch::format_first_names},
    features::music::{
        api::{
            MusicNote,
            copies::{KeepResult, LastCopyPolicy},
        },
        calls,
    },
    text::{plain_text::sanitize, shell_word::quote_page_name},
};

impl Client {
    /// Deletes an album or track from this machine, also if it is the last copy. Returns the deleted tracks.
    ///
    /// A machine that keeps the page's music takes no copy of these tracks, until [`Client::fetch_track`] fetches them.
    ///
    /// # Errors
    /// As [`Client::find_music`], or if it is not on this machine.
    pub fn forget_music(&mut self, name: &str) -> Result<Vec<Track>> {
        self.forget_music_with_prompt(name, true)
    }

    /// [`Client::forget_music`], where the deletion of a last copy needs consent.
    pub(crate) fn forget_music_with_prompt(&mut self, name: &str, yes: bool) -> Result<Vec<Track>> {
        // The absent tracks of an album must not take the space of its deleted tracks.
        let mut tracks = self.find_music(name)?.tracks;
        let contents: Vec<Id> = tracks.iter().map(|track| track.hash).collect();
        tracks.retain(|track| track.state != TrackState::Absent);
        if tracks.is_empty() {
            return Err(not_stored_error(name));
        }

        let policy = if yes { LastCopyPolicy::Delete } else { LastCopyPolicy::Stop };
        let mut forgotten =
            self.call(calls::ForgetContents { contents: contents.clone(), last: policy })?;

        let last = tracks.iter().filter(|track| forgotten.last.contains(&track.hash));
        let titles: Vec<String> =
            last.map(|track| format!("`{}`", sanitize(&track.title))).collect();
        let titles = format_first_names(titles.iter().map(String::as_str));
        if !forgotten.last.is_empty() && !yes {
            self.confirm_last_copies(&titles)?;
            forgotten =
                self.call(calls::ForgetContents { contents, last: LastCopyPolicy::Delete })?;
        }

        if let Some(page) = forgotten.kept_page {
            self.show_note(MusicNote::StillKeeps { page: quote_page_name(page) });
        }
        Ok(tracks)
    }

    /// Makes this node help to keep `copies` copies of a page's music among the connected nodes. 0 copies ends that.
    ///
    /// `max_size` limits the bytes that this node stores for it; 0 means no limit, and `None` the limit that was chosen before. Copies
    /// beyond the limit are deleted if a peer has them too. Returns the limit that applies.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn keep_music(&mut self, page: &str, copies: usize, max_size: Option<u64>) -> Result<u64> {
        Ok(self
            .keep_music_with_prompt(page, Some(copies), max_size, LastCopyPolicy::Leave)?
            .bytes_max)
    }

    /// [`Client::keep_music`], which asks about last copies with [`LastCopyPolicy::Stop`].
    pub(crate) fn keep_music_with_prompt(
        &mut self,
        page: &str,
        copies: Option<usize>,
        max_size: Option<u64>,
        policy: LastCopyPolicy,
    ) -> Result<KeepResult> {
        let bytes_max = max_size.map(|bytes| if bytes == 0 { u64::MAX } else { bytes });
        let result = self.call(calls::ChooseCopies {
            page: page.to_owned(),
            copies,
            bytes_max,
            last: policy,
        })?;
        if result.last > 0 && policy == LastCopyPolicy::Stop {
            self.confirm_last_copies(&format!(
                "{} beyond the limit",
                format_count(result.last, "file")
            ))?;
            return self.call(calls::ChooseCopies {
                page: page.to_owned(),
                copies,
                bytes_max,
                last: LastCopyPolicy::Delete,
            });
        }
        if result.last > 0 && policy == LastCopyPolicy::Leave {
            self.report_omission(MusicNote::LastCopiesStay { count: result.last });
        }
        Ok(result)
    }

    fn confirm_last_copies(&self, files: &str) -> Result<()> {
        let facts = format!("no connected member keeps a copy of {files}");
        self.require_consent(&Risk::new(facts, "Delete what may be the last copy?"), false)
    }
}
