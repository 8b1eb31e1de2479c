//! The console's action that publishes a site, and the download of a site as a ZIP archive.

use http_body_util::Full;
use hyper::{
    Response,
    body::Bytes,
    header::{self, HeaderValue},
};

use crate::{
    client::{Client, ClientError, Result, parse},
    console::{
        Fields, bare,
        server::{
            actions::{record_fields, uploads},
            outcome,
            submission::{AtField, Parsed, Refusal, Submission, action},
        },
    },
    features::sites::client::PublishOptions,
    id::Id,
    page::{name::Name, record::RecordType},
};

/// The archive of the version that the query names.
pub(crate) fn download(client: &mut Client, query: &Fields) -> Result<Response<Full<Bytes>>> {
    let name = parse::parse_name(query.get("name")).map_err(ClientError::invalid)?;
    let version = client.site_version(&name, Some(query.get("version")))?;
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-.".contains(letter);
    let host = name.to_host().replace(|letter| !is_plain(letter), "_");
    let top = format!("{}-{}", host.trim_start_matches('.'), version.record.root.short());
    let (archive, copy) = client.zip_site(version.record, &top)?;
    let state = if copy.missing.is_empty() { "" } else { "-incomplete" };
    let attachment = format!("attachment; filename=\"{top}{state}.zip\"");
    let mut response = Response::new(Full::new(Bytes::from(archive)));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/zip"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    let attachment = HeaderValue::from_str(&attachment).map_err(ClientError::invalid)?;
    headers.insert(header::CONTENT_DISPOSITION, attachment);
    Ok(response)
}

/// Parses the form that publishes an uploaded folder.
pub(crate) fn parse(form: &mut Submission<'_>) -> Parsed {
    if form.get("act") != "publish-site" {
        return Ok(None);
    }

    let page = form.page()?;
    let folder = uploads::folder(form)?;

    action(move |client, form| {
        let origin = client.page_name(&page)?;
        let name = record_fields::owner(form, &origin)?.at(&origin).at("owner")?;
        let shown = bare(&name.to_string()).to_owned();
        form.command.arguments(&["site", "publish", "FOLDER", &shown]);
        check_web_name(client, &page, &name, RecordType::SITE)?;
        let options =
            PublishOptions { propose: form.propose_options(), ..PublishOptions::default() };
        let published = client.publish_site(&folder, &name, &options);
        uploads::tidy_notes(form, &folder);
        Ok(match published.map_err(|error| uploads::about_folder(error, &folder))?.proposal {
            Some(proposal) => outcome::proposed(client, &page, proposal.id),
            None => format!("The files for {shown} are stored. Nothing was proposed."),
        })
    })
}

/// Checks that a name can become a site or an app, and that this machine finds the name in this page.
pub(crate) fn check_web_name(
    client: &mut Client,
    page: &str,
    name: &Name,
    rtype: RecordType,
) -> Result<(), Refusal> {
    let place = client.site_place(name).at("owner")?;
    let name = name.to_string();

    if Id::from_hex(page).is_some_and(|page| page != place.page) {
        let elsewhere = format!(
            "on this machine, {} belongs to another page. Choose another name, or trust this page first",
            bare(&name)
        );
        return Err(Refusal::at("owner", elsewhere));
    }
    record_fields::check_free_for(rtype, &place.sets, bare(&name)).at("owner")
}
