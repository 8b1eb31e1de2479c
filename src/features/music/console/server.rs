//! The console's action that adds music.

use crate::{
    console::server::{
        actions::uploads,
        outcome,
        submission::{Parsed, Submission, action},
    },
    features::music::client::AddOptions,
    util::plural::counted,
};

/// Parses the form that adds an uploaded folder.
pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    if form.get("act") != "add-music" {
        return Ok(None);
    }

    let page = form.page()?;
    let folder = uploads::folder(form)?;
    let page_word = form.short("page");
    form.command.arguments(&["track", "add", "FOLDER"]).option("page", &page_word);

    action(move |client, form| {
        let options = AddOptions { propose: form.propose_options(), ..AddOptions::default() };
        let added = client.add_music(&page, std::slice::from_ref(&folder), &options);
        uploads::tidy_notes(form, &folder);
        let Some(batch) = added.map_err(|error| uploads::about_folder(error, &folder))? else {
            return Ok("All of this music is in the club already, or is proposed.".to_owned());
        };
        let mut result = match batch.vote_on[..] {
            [id] => outcome::proposed(client, &page, id),
            _ => {
                format!("You proposed {}.", counted(batch.groups - batch.groups_left_out, "album"))
            }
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
