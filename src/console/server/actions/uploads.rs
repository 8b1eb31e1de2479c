//! Actions that read an uploaded folder: publishing a site, and adding music.

use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use super::record_fields;
use crate::{
    client::{ClientError, NoteKind, PublishOptions, RecordType, music::AddOptions},
    console::{
        bare,
        server::{
            outcome,
            submission::{AtField, Parsed, Refusal, Submission, action},
        },
    },
    text::advice::Advice,
    util::{mutex::lock, plural::counted},
};

/// Remarks about a folder that are shown (choice: a few lines).
const NOTES_SHOWN: usize = 6;

pub fn parse(form: &mut Submission<'_>) -> Parsed {
    match form.get("act") {
        "publish-site" => {
            let (page, folder) = (form.page()?, folder(form)?);
            action(move |client, form| {
                let origin = client.page_name(&page)?;
                let name = record_fields::owner(form, &origin)?.at(&origin).at("owner")?;
                let shown = bare(&name.to_string()).to_owned();
                form.command.arguments(&["site", "publish", "FOLDER", &shown]);
                record_fields::check_web_name(client, &page, &name, RecordType::SITE)?;
                let options =
                    PublishOptions { propose: form.propose_options(), ..PublishOptions::default() };
                let published = client.publish_site(&folder, &name, &options);
                tidy_notes(form, &folder);
                Ok(match published.map_err(|error| about_folder(error, &folder))?.proposal {
                    Some(proposal) => outcome::proposed(client, &page, proposal.id),
                    None => format!("The files for {shown} are stored. Nothing was proposed."),
                })
            })
        }
        "add-music" => {
            let (page, folder) = (form.page()?, folder(form)?);
            let page_word = form.short("page");
            form.command.arguments(&["track", "add", "FOLDER"]).option("page", &page_word);
            action(move |client, form| {
                let options =
                    AddOptions { propose: form.propose_options(), ..AddOptions::default() };
                let added = client.add_music(&page, std::slice::from_ref(&folder), &options);
                tidy_notes(form, &folder);
                let Some(batch) = added.map_err(|error| about_folder(error, &folder))? else {
                    return Ok(
                        "All of this music is in the club already, or is proposed.".to_owned()
                    );
                };
                let mut result = match batch.vote_on[..] {
                    [id] => outcome::proposed(client, &page, id),
                    _ => format!(
                        "You proposed {}.",
                        counted(batch.groups - batch.groups_left_out, "album")
                    ),
                };
                if batch.groups_left_out > 0 {
                    result += &format!(
                        "\n{} did not fit, because you have too many open proposals. Add the folder again after the vote.",
                        counted(batch.groups_left_out, "album")
                    );
                }
                Ok(result)
            })
        }
        _ => Ok(None),
    }
}

fn folder(form: &Submission<'_>) -> Result<PathBuf, Refusal> {
    form.upload.as_ref().ok_or("choose a folder first").at("upload")?.files().at("upload")
}

/// Removes the temporary folder from the paths in a message.
fn without_folder(message: &str, folder: &Path) -> String {
    let folder = folder.display().to_string();
    message.replace(&format!("{folder}{MAIN_SEPARATOR}"), "").replace(&folder, "the folder")
}

/// Shows an error at the folder, unless it is about another field.
fn about_folder(error: ClientError, folder: &Path) -> Refusal {
    let refusal = Refusal::from(error);
    Refusal::at(refusal.field.unwrap_or("upload"), without_folder(&refusal.message, folder))
}

/// Keeps the remarks about the folder, and drops the lists of songs and records that are meant for a terminal.
fn tidy_notes(form: &Submission<'_>, folder: &Path) {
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
