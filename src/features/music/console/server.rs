//! The console's actions that add music, and that correct or remove an album.

use djdns_base::util::plural::format_count;
use djdns_console::server::{
    actions::uploads,
    outcome,
    submission::{FormParseResult, FormRefusal, FormSubmission, accept_with_action},
};

use super::VIEW;
use crate::{
    client::{
        AddOptions,
        add::add_music,
        catalog::find_music,
        unlist::{correct_album, unlist_album},
    },
    correction::AlbumCorrection,
};

pub(crate) fn parse_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "add-music" => add_upload(form),
        "correct-album" | "remove-album" => change_album(form),
        _ => Ok(None),
    }
}

fn change_album(form: &mut FormSubmission<'_>) -> FormParseResult {
    let id = form.required_field("album")?;
    let is_removal = form.get("act") == "remove-album";
    let title = (!is_removal).then(|| form.required_field("title")).transpose()?;
    let remove: Vec<String> = form.fields.get_all("remove").map(str::to_owned).collect();
    // A new title may give the album another address.
    VIEW.path.clone_into(&mut form.back);

    accept_with_action(move |client, form| {
        let album = find_music(client, &id)?.album;
        // The title that the form has shown must not take back an open correction.
        let title = title.filter(|title| *title != album.title);
        let batch = if is_removal {
            unlist_album(client, &id, &form.propose_options())?
        } else if remove.is_empty() && title.is_none() {
            return Err(FormRefusal::for_field(
                "title",
                "change the title, or choose a song to remove",
            ));
        } else {
            correct_album(
                client,
                &id,
                &AlbumCorrection { title, remove, ..AlbumCorrection::default() },
                &form.propose_options(),
            )?
        };
        Ok(match &batch.vote_on[..] {
            [] => "The album is changed.".to_owned(),
            ids => outcome::describe_new_proposals(client, &album.page, ids),
        })
    })
}

fn add_upload(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    let folder = uploads::uploaded_folder_path(form)?;
    let page_word = form.abbreviated_field("page");
    form.command.add_arguments(&["track", "add", "FOLDER"]).add_option("page", &page_word);

    accept_with_action(move |client, form| {
        let options = AddOptions {
            propose: form.propose_options(),
            asks_about_twins: true,
            ..AddOptions::default()
        };
        let added = add_music(client, &page, std::slice::from_ref(&folder), &options);
        uploads::filter_upload_notes(form, &folder);
        let Some(batch) = added.map_err(|error| uploads::to_upload_refusal(error, &folder))? else {
            return Ok("All of this music is in the club already, or is proposed.".to_owned());
        };
        let mut result = match batch.vote_on[..] {
            [id] => outcome::describe_new_proposal(client, &page, id),
            _ => {
                format!(
                    "You proposed {}.",
                    format_count(batch.groups - batch.groups_left_out, "album")
                )
            }
        };
        if batch.groups_left_out > 0 {
            result += &format!(
                "\n{} did not fit, because you have too many open proposals. Add the folder again after the vote.",
                format_count(batch.groups_left_out, "album")
            );
        }
        Ok(result)
    })
}
