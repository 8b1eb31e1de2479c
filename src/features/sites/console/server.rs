//! The download of a site as a ZIP archive.

use http_body_util::Full;
use hyper::{
    Response,
    body::Bytes,
    header::{self, HeaderValue},
};

use crate::{
    client::{Client, ClientError, Result, parse},
    console::Fields,
};

/// The archive of the version that the query names.
pub(crate) fn download(client: &mut Client, query: &Fields) -> Result<Response<Full<Bytes>>> {
    let name = parse::name(query.get("name")).map_err(ClientError::invalid)?;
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
