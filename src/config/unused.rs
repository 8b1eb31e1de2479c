//! Finds settings that are valid but have no effect, and files that are left out.
//!
//! Such settings do not prevent a start, so that a stored configuration keeps working. `djdns config check` refuses them, and `djdns status`
//! names them.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use djdns_base::util::sort::CompactSort;
use djdns_diagnostics::{
    settings::{SettingProblem, explain_unusable_host_name},
    upstream::Reason,
};
use djdns_page::name::Name;
use serde::{Deserialize, de::IgnoredAny};
use toml::Spanned;

use super::{
    Config, ConfigError, Environment, directories, errors,
    local_value::LocalValue,
    own_file, paths,
    patterns::{PositionedMessage, RawPatternSections, is_ordinary_name},
    peers::Contact,
    system_dns,
    upstream::{Domain, TopLevel},
};

type SpannedString = Spanned<String>;
type SpannedList = Spanned<Vec<SpannedString>>;

/// The settings whose spelling matters, as they are written.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct RawSettings {
    data_dir: Option<SpannedString>,
    dns: Option<SpannedList>,
    tls_cert: Option<SpannedString>,
    tls_key: Option<SpannedString>,
    allow: Vec<SpannedString>,
    upstreams: Option<SpannedList>,
    allow_tld: Vec<SpannedString>,
    peers: RawPeersSettings,
    transfer: RawTransferSettings,
    public: BTreeMap<SpannedString, IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct RawPeersSettings {
    contact: Vec<SpannedString>,
    dht_bootstrap: Option<SpannedList>,
    public_address: Option<SpannedString>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct RawTransferSettings {
    secret_file: Option<SpannedString>,
    allow: Vec<SpannedString>,
}

impl Config {
    /// The settings that have no effect, or another effect than is meant, in the order of their lines.
    pub fn find_ineffective_settings(&self, env: Environment<'_>) -> Vec<ConfigError> {
        let source = &self.source;
        let found = check_settings_text(&source.text, self, &source.base_dir(), env);

        source.errors_at_offsets(found)
    }

    /// [`Config::find_ineffective_settings`] and [`Config::find_overlooked_files`], for the list of problems.
    pub fn problems(&self, env: Environment<'_>) -> Vec<SettingProblem> {
        let unused = self
            .find_ineffective_settings(env)
            .into_iter()
            .map(|error| SettingProblem::InFile((&error).into()));
        unused.chain(self.find_overlooked_files(env)).collect()
    }

    /// If no configuration was found: files that were probably meant to be one.
    pub fn find_overlooked_files(&self, env: Environment<'_>) -> Vec<SettingProblem> {
        if self.file.is_some() {
            return Vec::new();
        }
        let system = directories::system_file(env);
        let is_untrusted = system.exists() && directories::trusted_system_file(env).is_none();
        let untrusted = is_untrusted
            .then(|| SettingProblem::FileUntrusted { file: system.display().to_string() });
        let expected = own_file(env).into_iter().chain((!is_untrusted).then_some(system));
        expected.flat_map(|file| find_misnamed_files(&file)).chain(untrusted).collect()
    }
}

/// A broken link in place of the configuration, and files with a similar name.
fn find_misnamed_files(expected: &Path) -> Vec<SettingProblem> {
    let text = |path: &Path| path.display().to_string();
    if let Ok(target) = fs::read_link(expected) {
        return vec![SettingProblem::BrokenLink { file: text(expected), target: text(&target) }];
    }
    let names = ["config.toml", "djdns.conf", "djdns.toml.txt", "djdns.TOML", "djdns.yaml"];
    let similar = names.into_iter().map(|name| expected.with_file_name(name));
    let misnamed = |file: PathBuf| SettingProblem::FileMisnamed {
        file: text(&file),
        expected: text(expected),
    };
    similar.filter(|file| file.exists()).map(misnamed).collect()
}

fn check_settings_text(
    text: &str,
    config: &Config,
    base: &Path,
    env: Environment<'_>,
) -> Vec<PositionedMessage> {
    let written: RawSettings = toml::from_str(text).unwrap_or_default();
    let sections: RawPatternSections = toml::from_str(text).unwrap_or_default();
    let RawSettings { peers, transfer, .. } = &written;
    let mut found = sections.expand_keys().map_or_default(|resolved| resolved.unused);
    let mut note = |value: &SpannedString, message: Option<String>| {
        found.extend(message.map(|message| (value.span().start, message)));
    };
    let files = [&written.data_dir, &written.tls_cert, &written.tls_key, &transfer.secret_file];
    for path in files.into_iter().flatten() {
        note(
            path,
            paths::explain_unexpanded(base, Path::new(path.get_ref()), env)
                .map(|literal| literal.to_string()),
        );
    }
    for prefix in written.allow.iter().chain(&transfer.allow) {
        note(prefix, check_missing_prefix_length(prefix.get_ref()));
    }
    for domain in &written.allow_tld {
        note(domain, check_allowed_tld(domain.get_ref()));
    }
    let bootstrap = peers.dht_bootstrap.iter().flat_map(Spanned::get_ref);
    for host in peers.contact.iter().chain(bootstrap).chain(&peers.public_address) {
        note(
            host,
            host.get_ref()
                .parse::<Contact>()
                .ok()
                .as_ref()
                .and_then(unresolvable_contact_name)
                .map(|name| explain_unusable_host_name(name).to_text()),
        );
    }
    for page in written.public.keys() {
        let key = page.get_ref();
        let message = format!("`{key}` in [public] has no effect. Write the name of one page");
        note(page, parse_name(page).filter(|name| !is_ordinary_name(name)).map(|_| message));
    }
    for key in written.public.keys().chain(sections.rules.keys()).chain(sections.overrides.keys()) {
        let is_bare = text.get(key.span()) == Some(key.get_ref().as_str());
        if is_bare {
            note(key, errors::describe_misplaced_setting(key.get_ref()));
        }
    }
    for (key, servers) in &sections.rules {
        let is_itself = servers
            .0
            .iter()
            .all(|server| system_dns::refusal(server.address, &config.dns) == Some(Reason::Itself));
        let message = "the resolver of this rule is djdns itself. Name another resolver";
        note(key, check_localhost_name(key).or_else(|| is_itself.then(|| message.to_owned())));
    }
    for (key, values) in &sections.overrides {
        let is_other = |value: &LocalValue| value.address().is_some_and(|ip| !ip.is_loopback());
        note(key, check_localhost_name(key).filter(|_| values.0.iter().any(is_other)));
    }
    for (name, list, default) in [
        ("dns", &written.dns, "DNS is answered on localhost"),
        ("upstreams", &written.upstreams, "this machine's resolvers are used"),
        ("dht-bootstrap", &peers.dht_bootstrap, "the public bootstrap nodes are used"),
    ] {
        let message =
            format!("`{name}` is empty, so {default}\nAdd an address, or remove the line");
        let empty = list.as_ref().filter(|list| list.get_ref().is_empty());
        found.extend(empty.map(|list| (list.span().start, message)));
    }
    found.sort_compact();
    found
}

fn parse_name(key: &SpannedString) -> Option<Name> {
    Domain::try_from(key.get_ref().clone()).ok().map(|domain| domain.0)
}

/// Names at and below `localhost` have fixed addresses (RFC 6761 section 6.3).
fn check_localhost_name(key: &SpannedString) -> Option<String> {
    let is_fixed = parse_name(key)?.labels().next_back()? == b"localhost";
    is_fixed.then(|| {
        format!(
            "`{}` always has the addresses 127.0.0.1 and ::1. Choose another name",
            key.get_ref()
        )
    })
}

/// The address of a network matches no client without its prefix length.
fn check_missing_prefix_length(text: &str) -> Option<String> {
    let (network, single) = match text {
        "0.0.0.0" | "::" => {
            return Some(format!(
                "`{text}` allows no client. To allow all clients, write {text}/0"
            ));
        }
        _ if text.ends_with(".0") => (24, 32),
        _ if text.ends_with("::") => (64, 128),
        _ => return None,
    };
    Some(format!(
        "`{text}` allows one address only\n\
             Add a prefix length: {text}/{network} for the network, or /{single} for this address alone"
    ))
}

fn check_allowed_tld(text: &str) -> Option<String> {
    let TopLevel(name) = TopLevel::try_from(text.to_owned()).ok()?;
    (!is_ordinary_name(&name)).then(|| {
        format!("`{text}` in `allow-tld` has no effect\nList each domain, as in [\"dev\", \"app\"]")
    })
}

/// The name of a contact, if no peer can ever be found by it.
pub fn unresolvable_contact_name(contact: &Contact) -> Option<&Name> {
    let Contact::Host(name, _) = contact else { return None };
    (!is_ordinary_name(name)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::line_number_at;

    fn findings(text: &str) -> Vec<(usize, String)> {
        let config = Config::parse(text).expect("no unused setting prevents a start");
        let found = check_settings_text(text, &config, Path::new("/none"), &|_| None);
        found.into_iter().map(|(at, message)| (line_number_at(text, at), message)).collect()
    }

    #[test]
    fn every_setting_without_effect_is_named() {
        let transfer = "[transfer]\nkey = 'a'\nsecret-file = ";
        for (text, expect) in [
            ("data-dir = '$DATA/djdns'", "$DATA is not set"),
            ("tls-key = 'k'\ntls-cert = '$DATA/c'", "$DATA is not set"),
            (format!("{transfer}'$DATA/s'").as_str(), "$DATA is not set"),
            (format!("{transfer}'s'\nallow = ['fd00::']").as_str(), "fd00::/64 for the network"),
            ("allow = [\n'10.0.0.0/8',\n'192.168.1.0']", "192.168.1.0/24 for the network"),
            ("allow = ['0.0.0.0']", "write 0.0.0.0/0"),
            ("dns = []", "`dns` is empty"),
            ("upstreams = []", "this machine's resolvers are used"),
            ("allow-tld = ['dev,app']", "List each domain"),
            ("allow-tld = ['*']", "List each domain"),
            ("[peers]\ndht-bootstrap = []", "the public bootstrap nodes are used"),
            ("[peers]\ndht-bootstrap = ['192.0.2.300:6881']", "neither an address"),
            ("[peers]\ncontact = ['a.example,b.example']", "List each peer separately"),
            ("[peers]\npublic-address = '*.example'", "neither an address"),
            ("[public]\n'*.example.org' = ['ns.example.net']", "the name of one page"),
            ("[rules]\n'corp.*' = ['10.0.0.1']", "the rule `corp.*` has no effect"),
            ("dns = ['127.0.0.1:53']\n[rules]\nlan = ['127.0.0.1']", "is djdns itself"),
            ("[rules]\nupstream = ['192.0.2.1']", "Move it above the first section"),
            ("[overrides]\ncontact = ['192.0.2.7']", "Move it below [peers]"),
            ("[overrides]\n'a.localhost' = ['192.0.2.7']", "always has the addresses"),
        ] {
            let found = findings(text);
            let [(line, message)] = &found[..] else { panic!("{text}: {found:?}") };
            assert!(*line == text.lines().count() && message.contains(expect), "{text}: {found:?}");
        }
    }

    #[test]
    fn deliberate_settings_are_not_named() {
        let text = "allow = ['10.0.1.0/32', '192.0.2.10']\nallow-tld = ['.dev']\n[overrides]\n\
                    'contact' = ['192.0.2.7']\nnas = ['192.0.2.8']\nlocalhost = ['::1']";
        assert_eq!(findings(text), []);
        assert_eq!(
            findings("[rules]\n'b.a' = ['10.0.0.1']\n[overrides]\n'*.a' = ['10.0.0.2']"),
            []
        );
        assert_eq!(findings(crate::EXAMPLE), []);
    }

    #[test]
    fn a_misnamed_file_and_a_broken_link_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let expected = dir.path().join("djdns.toml");
        assert!(find_misnamed_files(&expected).is_empty());
        fs::write(dir.path().join("config.toml"), "").unwrap();
        assert!(find_misnamed_files(&expected)[0].to_string().contains("config.toml is not read"));
        #[cfg(unix)]
        {
            std::os::unix::fs::symlink("/mnt/none", &expected).unwrap();
            assert!(find_misnamed_files(&expected)[0].to_string().contains("a link to /mnt/none"));
        }
    }
}
