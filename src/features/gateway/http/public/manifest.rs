//! Makes a browser send the pass when it fetches the web app manifest of a service (W6).
//!
//! A browser sends cookies for a manifest only if its link has `crossorigin="use-credentials"`.
//!
//! An application that adds the link by a script has to set that attribute itself.

use url::Url;

const LINK_TAG_START: &[u8] = b"<link";

/// It has no quotes, because the tag may be part of a script's string. Of two such attributes, the first counts.
const CREDENTIALS_ATTRIBUTE: &[u8] = b" crossorigin=use-credentials";

/// Changes the tag at `html[begin..]` if it links a manifest of `host`, the host of the document.
pub(super) fn add_credentials_attribute(html: &mut Vec<u8>, begin: usize, host: &str) {
    if links_own_manifest(&html[begin..], host) {
        let attributes = html.split_off(begin + LINK_TAG_START.len());
        html.extend_from_slice(CREDENTIALS_ATTRIBUTE);
        html.extend_from_slice(&attributes);
    }
}

fn links_own_manifest(tag: &[u8], host: &str) -> bool {
    if !tag
        .get(..LINK_TAG_START.len())
        .is_some_and(|start| start.eq_ignore_ascii_case(LINK_TAG_START))
    {
        return false;
    }
    let attributes = String::from_utf8_lossy(&tag[LINK_TAG_START.len()..]).to_ascii_lowercase();
    if !attributes.starts_with(|next: char| next.is_ascii_whitespace()) {
        return false;
    }

    let relations = attribute_value(&attributes, "rel").unwrap_or_default();
    relations.split_ascii_whitespace().any(|relation| relation == "manifest")
        && attribute_value(&attributes, "href").is_some_and(|url| url_points_to_host(url, host))
}

/// Another host may refuse a request that has credentials.
fn url_points_to_host(url: &str, host: &str) -> bool {
    let Ok(document) = Url::parse(&format!("https://{host}")) else { return false };
    document.join(url).is_ok_and(|target| target.origin() == document.origin())
}

/// The value of an attribute, without its quotes.
fn attribute_value<'t>(mut attributes: &'t str, wanted: &str) -> Option<&'t str> {
    loop {
        let (before, after) = attributes.split_once('=')?;
        let after = after.trim_ascii_start();
        let (value, rest) = match after.chars().next()? {
            quote @ ('"' | '\'') => after[1..].split_once(quote)?,
            _ => after.split_once(|end: char| end == '>' || end.is_ascii_whitespace())?,
        };

        if before.split_ascii_whitespace().next_back() == Some(wanted) {
            return Some(value);
        }
        attributes = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(tag: &str) -> String {
        let mut html = format!("<head>{tag}").into_bytes();
        add_credentials_attribute(&mut html, "<head>".len(), "films.club.example");
        String::from_utf8(html).unwrap().replace("<head>", "")
    }

    #[test]
    fn a_link_to_the_own_manifest_gets_credentials() {
        for attributes in [
            " rel=\"manifest\" href=\"/app.webmanifest?v=1\">",
            "\nHREF = 'manifest.json' crossorigin REL=Manifest>",
            " rel='x manifest' href=https://films.club.example/m.json />",
            " rel=manifest href=https://films.club.example:443/m.json>",
        ] {
            let expected = format!("<link crossorigin=use-credentials{attributes}");
            assert_eq!(changed(&format!("<link{attributes}")), expected);
        }
    }

    #[test]
    fn other_tags_stay() {
        for tag in [
            "<link rel=stylesheet href=manifest title='rel=manifest'>",
            "<link rel=manifest href=\"https://cdn.example/m.json\">",
            "<link rel=manifest href=\"//films.club.example.net/m.json\">",
            "<link rel=manifest href=\"data:application/json,{}\">",
            "<link rel=manifest href=/\\cdn.example/m.json>",
            "<linked rel=manifest href=/m.json>",
            "<link rel=manifest href=\"",
            "<a>",
        ] {
            assert_eq!(changed(tag), tag);
        }
    }
}
