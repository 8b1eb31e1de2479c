//! The section `[block]`: the user's blocked names, her exceptions, and the sources of her blocklists.

use std::{
    fmt,
    path::{self, Path, PathBuf},
};

use djdns_base::{id::Id, util::plural::to_strings};
use djdns_dns::limits::BLOCK_LISTS_MAX;
use djdns_page::name::Name;
use serde::{Deserialize, Deserializer, de::Error as _};
use url::Url;

use crate::upstream::Domain;

/// The hexadecimal digits of [`ListSource::id`].
pub const LIST_ID_DIGITS: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BlockSettings {
    /// Each covers the names below it.
    #[serde(deserialize_with = "deserialize_names")]
    pub names: Vec<Domain>,
    /// Each covers the names below it.
    #[serde(deserialize_with = "deserialize_names")]
    pub allow: Vec<Domain>,
    #[serde(deserialize_with = "deserialize_lists")]
    pub lists: Vec<ListSource>,
}

/// Where a blocklist comes from. A URL is displayed without its login and its query, which may be secrets.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum ListSource {
    Url(Url),
    File(PathBuf),
}

impl BlockSettings {
    pub fn is_empty(&self) -> bool {
        self.names.is_empty() && self.allow.is_empty() && self.lists.is_empty()
    }

    /// The settings with their values, as `djdns config show` lists them.
    pub fn rows(&self) -> [(&'static str, Vec<String>); 3] {
        let hosts = |names: &[Domain]| names.iter().map(|name| name.0.to_host()).collect();
        [
            ("block.names", hosts(&self.names)),
            ("block.allow", hosts(&self.allow)),
            ("block.lists", to_strings(&self.lists)),
        ]
    }

    /// Gives each file its whole path, and keeps one of several entries for the same list.
    pub(crate) fn resolve_paths(&mut self, resolve: &dyn Fn(&Path) -> PathBuf) {
        for source in std::mem::take(&mut self.lists) {
            let source = source.resolve_path(resolve);
            if !self.lists.contains(&source) {
                self.lists.push(source);
            }
        }
    }
}

impl ListSource {
    /// The name of the server. `None` for a file, and for a URL with an address.
    pub fn host(&self) -> Option<Name> {
        Name::from_host(self.url()?.domain()?.trim_end_matches('.'))
    }

    pub fn url(&self) -> Option<&Url> {
        match self {
            ListSource::Url(url) => Some(url),
            ListSource::File(_) => None,
        }
    }

    pub fn has_login(&self) -> bool {
        self.url().is_some_and(|url| !url.username().is_empty() || url.password().is_some())
    }

    /// The source as the settings have it, with its secrets.
    pub fn to_setting(&self) -> String {
        match self {
            ListSource::Url(url) => url.to_string(),
            ListSource::File(path) => path.display().to_string(),
        }
    }

    /// Identifies the list without revealing its source.
    pub fn id(&self) -> String {
        let hash = Id::hash(&[self.to_setting().as_bytes()]);
        data_encoding::HEXLOWER.encode(&hash.as_bytes()[..LIST_ID_DIGITS / 2])
    }

    /// The source with an absolute path, which is the same for the daemon and for a command in another directory.
    pub fn resolve_path(self, resolve: &dyn Fn(&Path) -> PathBuf) -> ListSource {
        let ListSource::File(written) = &self else { return self };
        let resolved = resolve(written);
        ListSource::File(path::absolute(&resolved).unwrap_or(resolved))
    }
}

impl TryFrom<String> for ListSource {
    type Error = String;

    /// No error repeats the text, which may have a token.
    fn try_from(text: String) -> Result<ListSource, String> {
        let text = text.trim();
        if text.is_empty() || text.contains(char::is_control) {
            return Err("a blocklist is one URL, or the path of one file".to_owned());
        }
        if !text.contains("://") {
            return Ok(ListSource::File(text.into()));
        }

        let mut url = Url::parse(text)
            .map_err(|cause| format!("the URL of a blocklist is not valid: {cause}"))?;
        url.set_fragment(None);
        match url.scheme() {
            "http" | "https" => Ok(ListSource::Url(url)),
            "file" => url
                .to_file_path()
                .map(ListSource::File)
                .map_err(|()| "write the path of the blocklist without `file:`".to_owned()),
            other => Err(format!("the URL of a blocklist begins with https or http, not {other}")),
        }
    }
}

impl fmt::Display for ListSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ListSource::File(path) => write!(f, "{}", path.display()),
            ListSource::Url(url) => {
                let login = if self.has_login() { "***@" } else { "" };
                let place = &url[url::Position::BeforeHost..url::Position::AfterPath];
                let query = if url.query().is_some() { "?***" } else { "" };
                write!(f, "{}://{login}{place}{query}", url.scheme())
            }
        }
    }
}

impl fmt::Debug for ListSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Reads a name that is blocked or allowed.
///
/// # Errors
/// A sentence that says what to write.
pub fn parse_name(text: &str) -> Result<Name, String> {
    if text.contains("://") {
        return Err("a URL is not a name. Write only its host, such as ads.example".to_owned());
    }
    if text.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok() {
        return Err(format!("`{text}` is an address, and DNS can block only names"));
    }
    if let Some(domain) = text.strip_prefix("*.").filter(|domain| !domain.is_empty()) {
        return Err(format!("a name includes the names below it, so write `{domain}`"));
    }

    let Domain(name) = Domain::try_from(text.to_owned())?;
    Name::from_host(&name.to_host()).filter(|_| !name.is_root()).ok_or_else(|| {
        format!("`{text}` is not a host name, such as ads.example. Patterns are not supported")
    })
}

fn deserialize_names<'de, D: Deserializer<'de>>(reader: D) -> Result<Vec<Domain>, D::Error> {
    let texts = Vec::<String>::deserialize(reader)?;
    texts.iter().map(|text| parse_name(text).map(Domain).map_err(D::Error::custom)).collect()
}

fn deserialize_lists<'de, D: Deserializer<'de>>(reader: D) -> Result<Vec<ListSource>, D::Error> {
    let lists = Vec::<ListSource>::deserialize(reader)?;
    if lists.len() > BLOCK_LISTS_MAX {
        return Err(D::Error::custom(format!("there can be at most {BLOCK_LISTS_MAX} blocklists")));
    }
    Ok(lists)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn a_url_is_shown_without_its_secrets() {
        for (text, shown) in [
            ("https://ann:secret@a.example/l.txt?key=secret#x", "https://***@a.example/l.txt?***"),
            ("HTTP://A.example:8080/gh/lists@latest/l", "http://a.example:8080/gh/lists@latest/l"),
            ("lists/ads.txt", "lists/ads.txt"),
        ] {
            let source = ListSource::try_from(text.to_owned()).unwrap();
            assert_eq!([source.to_string(), format!("{source:?}")], [shown; 2]);
        }
    }

    #[test]
    fn a_wrong_entry_says_what_to_write() {
        for (line, expect) in [
            ("names = ['*.ads.example']", "write `ads.example`"),
            ("names = ['.']", "not a host name"),
            ("names = ['||ads.example^']", "not a host name"),
            ("allow = ['192.0.2.1']", "is an address"),
            ("allow = ['https://ads.example/']", "only its host"),
            ("lists = ['ftp://a.example/list']", "not ftp"),
            ("lists = ['']", "one URL"),
            ("list = []", "Did you mean `lists`?"),
        ] {
            let (at, message) = Config::parse(&format!("[block]\n{line}")).unwrap_err();
            assert!(at == 2 && message.contains(expect), "{line}: {message}");
        }
    }

    #[test]
    fn a_file_is_relative_to_the_settings_and_counts_once() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        std::fs::write(&file, "[block]\nlists = ['ads.txt', './ads.txt']").unwrap();

        let config = Config::load(Some(&file), &|_| None).unwrap();
        assert_eq!(config.block.lists, [ListSource::File(dir.path().join("ads.txt"))]);
    }
}
