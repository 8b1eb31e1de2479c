//! Chooses between a site's file and its compressed copies, and names the content coding and the charset of a response (W2).
//!
//! Every browser has to get the same content, because a voter has previewed the site with one of them. So a copy is sent only if it
//! unpacks to its file. A request that names `app.js.gz` itself gets the file without `Content-Encoding`, unless `_headers` sets it.

use djdns_sites::{
    SiteFile, SiteIndex,
    compression::ContentCoding,
    media_types, paths,
    representation::{FileFormat, Representation},
};
use hyper::{
    HeaderMap,
    header::{self, HeaderValue},
};

use super::backend::{SiteFailure, SiteFiles};

/// The bytes that answer a request.
pub(super) struct SelectedFile<'a> {
    /// The path of the plain file.
    path: &'a str,
    stored: Representation,
    /// Set if choosing the file has already read it.
    format: Option<FileFormat>,
}

/// The file at a path. A site may have `app.js.gz` without `app.js`, and the coding of that copy is returned too.
pub(super) fn find_file(
    index: &SiteIndex,
    path: &str,
    request: &HeaderMap,
) -> Option<(SiteFile, Option<ContentCoding>)> {
    if let Some(file) = index.find_in_any_unicode_form(path) {
        return Some((file, None));
    }

    // Such copies have no file to be compared with, so only one of them counts: the one that the most browsers accept.
    let codings = [ContentCoding::Gzip, ContentCoding::Brotli, ContentCoding::Zstandard];
    let (copy, coding) =
        codings.into_iter().find_map(|coding| Some((find_copy(index, path, coding)?, coding)))?;
    accepts_encoding(request, coding.name()).then_some((copy, Some(coding)))
}

fn find_copy(index: &SiteIndex, path: &str, coding: ContentCoding) -> Option<SiteFile> {
    if !index.has_precompressed() || !paths::may_be_precompressed(path) {
        return None;
    }
    index.find_in_any_unicode_form(&format!("{path}.{}", coding.extension()))
}

impl<'a> SelectedFile<'a> {
    /// The result of [`find_file`]. `response` has the headers that the site has set.
    pub(super) fn new(
        path: &'a str,
        file: SiteFile,
        coding: Option<ContentCoding>,
        response: &HeaderMap,
    ) -> SelectedFile<'a> {
        let stated = response.get(header::CONTENT_ENCODING);
        let coding = coding.or_else(|| ContentCoding::from_name(stated?.as_bytes()));
        let media_type = media_types::essence_for_path(path);
        let stored = Representation { file, coding, original: None, media_type };
        SelectedFile { path, stored, format: None }
    }

    pub(super) fn file(&self) -> SiteFile {
        self.stored.file
    }

    /// Changes to the best true copy that the browser accepts, if there is one.
    pub(super) async fn prefer_copy(
        &mut self,
        site: &dyn SiteFiles,
        request: &HeaderMap,
    ) -> Result<(), SiteFailure> {
        // A range is a range of the plain file. The copy of a compressed file would need two codings.
        if !site.index().has_precompressed()
            || request.contains_key(header::RANGE)
            || self.stored.coding.is_some()
            || media_types::is_svgz(self.path, self.stored.media_type)
        {
            return Ok(());
        }

        for coding in ContentCoding::ALL {
            if accepts_encoding(request, coding.name())
                && let Some(file) = find_copy(site.index(), self.path, coding)
            {
                let original = Some(self.stored.file);
                let copy = Representation { file, coding: Some(coding), original, ..self.stored };
                if let Some(format) = site.inspect(copy).await? {
                    self.stored = copy;
                    self.format = Some(format);
                    break;
                }
            }
        }
        Ok(())
    }

    /// Sets `Content-Encoding`, and `Content-Type` unless the site has set it.
    pub(super) async fn set_content_headers(
        &self,
        site: &dyn SiteFiles,
        response: &mut HeaderMap,
    ) -> Result<(), SiteFailure> {
        let stored = self.stored;
        let stated = response.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let needs_charset = stated.is_none() && stored.is_text();
        let is_svgz = stored.coding.is_none()
            && media_types::is_svgz(self.path, stated.unwrap_or(stored.media_type));
        let format = match self.format {
            None if needs_charset || is_svgz => site.inspect(stored).await?,
            known => known,
        };
        let format = format.unwrap_or_default();

        let content_type = response.entry(header::CONTENT_TYPE);
        content_type.or_insert_with(|| format.content_type(stored.media_type));
        // A browser that saves such a picture unpacks it and keeps its name, so the bytes decide.
        let implied = (is_svgz && format.is_gzip).then_some(ContentCoding::Gzip);
        if let Some(coding) = stored.coding.or(implied) {
            response.insert(header::CONTENT_ENCODING, HeaderValue::from_static(coding.name()));
        }
        Ok(())
    }
}

/// Whether `Accept-Encoding` names a content coding, with a weight above zero.
fn accepts_encoding(request: &HeaderMap, coding: &str) -> bool {
    let lists = request.get_all(header::ACCEPT_ENCODING).into_iter();
    lists.filter_map(|list| list.to_str().ok()).flat_map(|list| list.split(',')).any(|item| {
        let (name, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        name.trim().eq_ignore_ascii_case(coding) && weight.contains(|c| matches!(c, '1'..='9'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coding_needs_a_weight_above_zero() {
        let list = HeaderValue::from_static("GZip;q=0.5, br; q=0.0,zstd");
        let request = HeaderMap::from_iter([(header::ACCEPT_ENCODING, list)]);
        let accepted =
            ["gzip", "br", "zstd", "deflate"].map(|coding| accepts_encoding(&request, coding));
        assert_eq!(accepted, [true, false, true, false]);
    }
}
