//! Actions that take a page or lost files from a file, and that choose between two histories. Also the download of a page's file.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use djdns_api::{page::ImportOutcome, text::display_page_name};
use djdns_base::util::plural::format_count;
use djdns_client::{
    Client, ClientError, ExportFormat, ExportOptions, Result, limits::PAGE_FILE_BYTES_MAX,
    pages::known_seal, tree_file,
};
use djdns_governance::known_seal::{KnownSeal, KnownSealAgreement};
use http_body_util::Full;
use hyper::{Response, body::Bytes};

use super::{start::parse_invitation, uploads};
use crate::{
    FormFields, response,
    server::submission::{
        FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
    },
};

pub(super) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    let act = form.get("act");
    if !["import-page", "import-backup", "choose-seal", "choose-history"].contains(&act) {
        return Ok(None);
    }

    form.back = String::new();
    let page_word = form.abbreviated_field("page");
    match act {
        "import-page" => {
            let (folder, file) = find_uploaded_file(form)?;
            form.command.add_arguments(&["page", "carry", "FILE"]);
            accept_with_action(move |client, _| {
                import_page(client, &file)
                    .map_err(|error| uploads::to_upload_refusal(error, &folder))
            })
        }
        "import-backup" => {
            let (folder, file) = find_uploaded_file(form)?;
            form.command.add_arguments(&["repair"]).add_option("from", "BACKUP");
            accept_with_action(move |client, _| {
                import_backup(client, &file)
                    .map_err(|error| uploads::to_upload_refusal(error, &folder))
            })
        }
        "choose-seal" => {
            let page = form.page_field()?;
            let seal = form.required_field("seal")?;
            let seal_word = form.abbreviated_field("seal");
            form.command.add_arguments(&["page", "choose", &page_word, &seal_word]);
            accept_with_action(move |client, _| {
                client.confirm_other_seal(&page, &seal, false)?;
                let chosen = client.choose_fork_with_report(&page, &seal)?;
                let state = if chosen.page.height < chosen.at.height {
                    "waits for a machine that has"
                } else {
                    "continues with"
                };
                Ok(format!(
                    "{} {state} the history {seal_word}.",
                    display_page_name(&chosen.page.name)
                ))
            })
        }
        _ => choose_history(form),
    }
}

fn choose_history(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    let (line, invitation) = parse_invitation(form)?;
    if !invitation.page.has_hex_prefix(&page) {
        return Err(FormRefusal::for_field("line", "this invitation is for another club"));
    }
    let known = KnownSeal::find(&line).at_field("line")?;
    let known = known
        .ok_or("this invitation names no history. Ask for a new one, and paste all of it")
        .at_field("line")?;

    let page_word = form.abbreviated_field("page");
    form.command.add_arguments(&["page", "choose", &page_word, &known.to_string()]);
    accept_with_action(move |client, _| {
        let fork = client.page_summary(&page).ok().and_then(|summary| summary.forked);
        if fork.is_some_and(|height| known.height < height) {
            return Err(FormRefusal::for_field(
                "line",
                "this invitation fits both histories. Choose one by its code",
            ));
        }

        Ok(match known_seal::choose_history(client, &page, known, false)? {
            Some(copy) if copy.agreement == KnownSealAgreement::Agrees => {
                "This machine has that member's history already."
            }
            _ => "This machine fetches that member's history.",
        }
        .to_owned())
    })
}

/// The folder of an upload, and the only file in it.
fn find_uploaded_file(form: &FormSubmission<'_>) -> Result<(PathBuf, PathBuf), FormRefusal> {
    let folder = uploads::uploaded_folder_path(form)?;
    let entries: Vec<PathBuf> =
        fs::read_dir(&folder).at_field("upload")?.flatten().map(|entry| entry.path()).collect();
    match &entries[..] {
        [file] if file.is_file() => Ok((folder, file.clone())),
        _ => Err(FormRefusal::for_field("upload", "choose one file")),
    }
}

fn import_page(client: &mut Client, file: &Path) -> Result<String> {
    let failed = |error| ClientError::from_file_error("read", file, &error);
    if fs::metadata(file).map_err(failed)?.len() > PAGE_FILE_BYTES_MAX {
        return Err(ClientError::invalid("this file is larger than any page"));
    }

    let bytes = fs::read(file).map_err(failed)?;
    if tree_file::is_tree_file(&bytes) {
        let tree = tree_file::import_tree(client, &bytes)?;
        tree.problems.iter().for_each(|problem| client.warn(problem));
        return Ok(format!("You took {} from the file.", format_count(tree.pages.len(), "page")));
    }

    let imported = client.import_bundle(&bytes, None)?;
    let name = display_page_name(client.page_name(&imported.page_id.to_string())?);
    match imported.outcome {
        ImportOutcome::New | ImportOutcome::Newer => Ok(format!("You took {name} from the file.")),
        ImportOutcome::Nothing => {
            Err(ClientError::refused(format!("this machine has all that the file has of {name}")))
        }
        _ => Err(ClientError::refused(format!(
            "the file has another history of {name} than this machine\nHome shows what you can do"
        ))),
    }
}

fn import_backup(client: &mut Client, file: &Path) -> Result<String> {
    let opened =
        File::open(file).map_err(|error| ClientError::from_file_error("read", file, &error))?;
    let taken = client.repair_from_backup(file, opened, false)?;
    Ok(format!(
        "You took {} from the backup.",
        format_count(taken.files.len() + taken.keys.len(), "file")
    ))
}

/// A page with its history, for a member whose machine cannot fetch it.
pub(crate) fn download_page_file(
    client: &mut Client,
    query: &FormFields,
) -> Result<Response<Full<Bytes>>> {
    let page = query.get("id");
    let name = client.page_name(page)?.to_host();
    let mut bundle = Vec::new();
    client.export_page(
        page,
        &ExportOptions { format: ExportFormat::Bundle, height: None },
        &mut bundle,
    )?;
    Ok(response::build_download_response(
        &format!("{name}.bundle"),
        "application/octet-stream",
        bundle,
    ))
}
