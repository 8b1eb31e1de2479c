//! Helpers for actions that read an uploaded folder, such as publishing a site.

use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use crate::{
    client::{ClientError, NoteKind},
    console::server::submission::{AtField, Refusal, Submission},
    text::advice::Advice,
    util::{mutex::lock, plural::counted},
};

/// Remarks about a folder that are shown (choice: a few lines).
const NOTES_SHOWN: usize = 6;

pub(crate) fn folder(form: &Submission<'_>) -> Result<PathBuf, Refusal> {
    form.upload.as_ref().ok_or("choose a folder first").at("upload")?.files().at("upload")
}

/// Removes the temporary folder from the paths in a message.
fn without_folder(message: &str, folder: &Path) -> String {
    let folder = folder.display().to_string();
    message.replace(&format!("{folder}{MAIN_SEPARATOR}"), "").replace(&folder, "the folder")
}

/// Shows an error at the folder, unless it is about another field.
pub(crate) fn about_folder(error: ClientError, folder: &Path) -> Refusal {
    let refusal = Refusal::from(error);
    Refusal::at(refusal.field.unwrap_or("upload"), without_folder(&refusal.message, folder))
}

/// Keeps the remarks about the folder, and drops the lists of songs and records that are meant for a terminal.
pub(crate) fn tidy_notes(form: &Submission<'_>, folder: &Path) {
    let mut notes = lock(&form.notes);
    let remarks = notes.iter().filter(|(kind, _)| *kind != NoteKind::Detail);
    let tidied = |note: &Advice| {
        Advice::new(without_folder(&note.fact, folder), without_folder(&note.remedy, folder))
    };
    let mut kept: Vec<_> = remarks.map(|(kind, note)| (*kind, tidied(note))).collect();
    if kept.len() > NOTES_SHOWN {
        let more = kept.len() - NOTES_SHOWN;
        kept.truncate(NOTES_SHOWN);
        kept.push((NoteKind::Result, format!("and {}", counted(more, "more remark")).into()));
    }
    *notes = kept;
}
