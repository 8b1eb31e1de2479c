//! The console's action that adds music.

use djdns_base::util::plural::format_count;
use djdns_console::server::{
    actions::uploads,
    outcome,
    submission::{FormParseResult, FormSubmission, accept_with_action},
};

use crate::client::{AddOptions, add::add_music};

/// Parses the form that adds an uploaded folder.
pub(crate) fn parse_add_music_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "add-music" {
        return Ok(None);
    }

    let page = form.page_field()?;
    let folder = uploads::uploaded_folder_path(form)?;
    let page_word = form.abbreviated_field("page");
    form.command.add_arguments(&["track", "add", "FOLDER"]).add_option("page", &page_word);

    accept_with_action(move |client, form| {
        let options = AddOptions { propose: form.propose_options(), ..AddOptions::default() };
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
