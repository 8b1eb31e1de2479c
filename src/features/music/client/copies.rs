//! Removes and limits the music on this machine, and asks before a last copy is deleted.
//!
//! A last copy that stays after `track keep --copies 0` no longer counts as a copy, and may be deleted for a more important download.

use djdns_api::text::{plain_text::sanitize, shell_word::quote_page_name};
use djdns_base::{id::Id, util::plural::format_count};
use djdns_client::{Client, Result, Risk, propose::batch::format_first_names};

use super::{Track, TrackState, not_stored_error};
use crate::{
    api::{
        MusicNote,
        copies::{KeepResult, LastCopyPolicy},
    },
    calls,
    client::catalog::find_music,
};

/// Deletes an album or track from this machine, also if it is the last copy. Returns the deleted tracks.
pub fn forget_music(client: &mut Client, name: &str) -> Result<Vec<Track>> {
    forget_music_with_prompt(client, name, true)
}

/// [`forget_music`], where the deletion of a last copy needs consent.
pub(crate) fn forget_music_with_prompt(
    client: &mut Client,
    name: &str,
    yes: bool,
) -> Result<Vec<Track>> {
    // The absent tracks of an album must not take the space of its deleted tracks.
    let mut tracks = find_music(client, name)?.tracks;
    let contents: Vec<Id> = tracks.iter().map(|track| track.hash).collect();
    tracks.retain(|track| track.state != TrackState::Absent);
    if tracks.is_empty() {
        return Err(not_stored_error(name));
    }

    let policy = if yes { LastCopyPolicy::Delete } else { LastCopyPolicy::Stop };
    let mut forgotten =
        client.call(calls::ForgetContents { contents: contents.clone(), last: policy })?;

    let last = tracks.iter().filter(|track| forgotten.last.contains(&track.hash));
    let titles: Vec<String> = last.map(|track| format!("`{}`", sanitize(&track.title))).collect();
    let titles = format_first_names(titles.iter().map(String::as_str));
    if !forgotten.last.is_empty() && !yes {
        confirm_last_copies(client, &titles)?;
        forgotten =
            client.call(calls::ForgetContents { contents, last: LastCopyPolicy::Delete })?;
    }

    if let Some(page) = forgotten.kept_page {
        client.show_note(MusicNote::StillKeeps { page: quote_page_name(page) });
    }
    Ok(tracks)
}

/// Makes this node help to keep `copies` copies of a page's music among the connected nodes. 0 copies ends that.
pub fn keep_music(
    client: &mut Client,
    page: &str,
    copies: usize,
    max_size: Option<u64>,
) -> Result<u64> {
    Ok(keep_music_with_prompt(client, page, Some(copies), max_size, LastCopyPolicy::Leave)?
        .bytes_max)
}

/// [`keep_music`], which asks about last copies with [`LastCopyPolicy::Stop`].
pub(crate) fn keep_music_with_prompt(
    client: &mut Client,
    page: &str,
    copies: Option<usize>,
    max_size: Option<u64>,
    policy: LastCopyPolicy,
) -> Result<KeepResult> {
    let bytes_max = max_size.map(|bytes| if bytes == 0 { u64::MAX } else { bytes });
    let result = client.call(calls::ChooseCopies {
        page: page.to_owned(),
        copies,
        bytes_max,
        last: policy,
    })?;
    if result.last > 0 && policy == LastCopyPolicy::Stop {
        confirm_last_copies(
            client,
            &format!("{} beyond the limit", format_count(result.last, "file")),
        )?;
        return client.call(calls::ChooseCopies {
            page: page.to_owned(),
            copies,
            bytes_max,
            last: LastCopyPolicy::Delete,
        });
    }
    if result.last > 0 && policy == LastCopyPolicy::Leave {
        client.report_omission(MusicNote::LastCopiesStay { count: result.last });
    }
    Ok(result)
}

fn confirm_last_copies(client: &Client, files: &str) -> Result<()> {
    let facts = format!("no connected member keeps a copy of {files}");
    client.require_consent(&Risk::new(facts, "Delete what may be the last copy?"), false)
}
