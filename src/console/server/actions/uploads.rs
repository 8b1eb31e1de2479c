//! Helpers for actions that read an uploaded folder, such as publishing a site.

use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use djdns_base::util::{message::Message, mutex::lock, plural::format_count};
use djdns_client::{ClientError, NoteKind};

use crate::server::submission::{FieldErrorExt, FormRefusal, FormSubmission};

/// Remarks about a folder that are shown (choice: a few lines).
const NOTES_SHOWN: usize = 6;

pub fn uploaded_folder_path(form: &FormSubmission<'_>) -> Result<PathBuf, FormRefusal> {
    form.upload
        .as_ref()
        .ok_or("choose a folder first")
        .at_field("upload")?
        .files_dir()
        .at_field("upload")
}

/// Removes the temporary folder from the paths in a message.
fn strip_temp_folder(message: &Message, folder: &Path) -> Message {
    let folder = folder.display().to_string();
    message.clone().map_texts(&|text| {
        text.replace(&format!("{folder}{MAIN_SEPARATOR}"), "").replace(&folder, "the folder")
    })
}

/// Shows an error at the folder, unless it is about another field.
pub fn to_upload_refusal(error: ClientError, folder: &Path) -> FormRefusal {
    let refusal = FormRefusal::from(error);
    FormRefusal::for_field(
        refusal.field.unwrap_or("upload"),
        strip_temp_folder(&refusal.message, folder),
    )
}

/// Keeps the remarks about the folder, and drops the lists of songs and records that are meant for a terminal.
pub fn filter_upload_notes(form: &FormSubmission<'_>, folder: &Path) {
    let mut notes = lock(&form.notes);
    let remarks = notes.iter().filter(|(kind, _)| *kind != NoteKind::Detail);
    let mut kept: Vec<_> =
        remarks.map(|(kind, note)| (*kind, strip_temp_folder(note, folder))).collect();
    if kept.len() > NOTES_SHOWN {
        let more = kept.len() - NOTES_SHOWN;
        kept.truncate(NOTES_SHOWN);
        kept.push((NoteKind::Result, format!("and {}", format_count(more, "more remark")).into()));
    }
    *notes = kept;
}
