//! The console's actions that publish a site and restore a version, and the download of a site as a ZIP archive.

use djdns_api::text::display_domain;
use djdns_client::{Client, ClientError, Result, parse};
use djdns_console::{
    FormFields,
    response::build_download_response,
    server::{
        actions::{record_fields, records, uploads},
        outcome,
        submission::{FieldErrorExt, FormParseResult, FormSubmission, accept_with_action},
    },
    strip_root_dot,
};
use djdns_page::record::RecordType;
use http_body_util::Full;
use hyper::{Response, body::Bytes};

use crate::client::{
    PublishOptions,
    get::{find_site_version, zip_site},
    locate_site, publish_site, restore_site_version,
};

/// The archive of the version that the query names.
pub(crate) fn serve_zip_download(
    client: &mut Client,
    query: &FormFields,
) -> Result<Response<Full<Bytes>>> {
    let name = parse::parse_name(query.get("name")).map_err(ClientError::invalid)?;
    let version = find_site_version(client, &name, Some(query.get("version")))?;
    let host = name
        .to_host()
        .replace(|letter: char| !letter.is_ascii_alphanumeric() && !"-.".contains(letter), "_");
    let top = format!("{}-{}", host.trim_start_matches('.'), version.record.root.short());
    let (archive, copy) = zip_site(client, version.record, &top)?;
    let state = if copy.missing.is_empty() { "" } else { "-incomplete" };
    Ok(build_download_response(&format!("{top}{state}.zip"), "application/zip", archive))
}

pub(crate) fn parse_form(form: &mut FormSubmission<'_>) -> FormParseResult {
    match form.get("act") {
        "publish-site" => publish_upload(form),
        "restore-site" => restore_version(form),
        _ => Ok(None),
    }
}

fn restore_version(form: &mut FormSubmission<'_>) -> FormParseResult {
    let name = form.domain_name_field()?;
    let version = form.required_field("version")?;
    form.stays_in_view = true;
    accept_with_action(move |client, form| {
        let page = locate_site(client, &name)?.page.to_string();
        Ok(match restore_site_version(client, &name, &version, &form.propose_options())? {
            Some(proposal) => outcome::describe_new_proposal(client, &page, proposal.id),
            None => format!("{} now has the files of that version.", display_domain(&name)),
        })
    })
}

fn publish_upload(form: &mut FormSubmission<'_>) -> FormParseResult {
    let page = form.page_field()?;
    let folder = uploads::uploaded_folder_path(form)?;

    accept_with_action(move |client, form| {
        let origin = client.page_name(&page)?;
        let owner = record_fields::parse_owner_name(form, &origin)?;
        let name = owner.at(&origin).at_field("owner")?;
        let shown = strip_root_dot(&name.to_string()).to_owned();
        form.command.add_arguments(&["site", "publish", "FOLDER", &shown]);
        let present = records::check_web_name(client, &page, &name, RecordType::SITE)?;
        if form.get("replaces") != owner.to_string() {
            records::confirm_addition(client, &shown, &present)?;
        }
        let options =
            PublishOptions { propose: form.propose_options(), ..PublishOptions::default() };
        let published = publish_site(client, &folder, &name, &options);
        uploads::filter_upload_notes(form, &folder);
        Ok(match published.map_err(|error| uploads::to_upload_refusal(error, &folder))?.proposal {
            Some(proposal) => outcome::describe_new_proposal(client, &page, proposal.id),
            // A claimed name needs no vote, and neither do the files that are served already.
            None => format!("{shown} now has these files."),
        })
    })
}
