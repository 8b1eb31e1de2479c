//! The page of settings. The meanings come from `djdns config example`, the defaults from `djdns config show`, and the settings that
//! need a restart from the source of the reload.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    find_between, find_literals,
    markdown::{render_code_block, render_code_list, render_paragraph, render_table},
    read_source, repository_path, run_command,
};
use crate::support::daemon::Home;

const INTRODUCTION: &str = "\
# Settings

This page lists every setting of the configuration file, and all of them are optional. [Configuration](configuration.md) says where the
file is, and how commands and variables change it. `djdns config example` prints these descriptions as a file.

The last column of each table says when a change takes effect. A **reload** is `djdns config reload` or SIGHUP, and `djdns config set`
reloads by itself. A **restart** is a restart of the daemon, such as `djdns serve --restart`.

## Top level

In the file, these settings stand above the first section.

";

/// The defaults that `djdns config show` takes from the machine, or cannot express.
const DEFAULTS_IN_WORDS: [(&str, &str); 7] = [
    ("data-dir", "depends on the [platform](platforms.md)"),
    ("upstreams", "the resolvers of this machine"),
    ("upstream-order", "`listed`, or `fastest` for the resolvers of Windows"),
    ("network-resolver", "`true`, unless an upstream is encrypted"),
    ("trust-ad", "as in resolv.conf"),
    ("peers.dht-bootstrap", "the public nodes"),
    ("transfer.pages", "all pages"),
];

/// The code that names the settings for which a reload asks for a restart: its file, its start and its end.
const RESTART_LISTS: [(&str, &str, &str); 3] = [
    ("src/daemon/live_config.rs", "let restart = [", "];"),
    ("src/config/connections.rs", "fn changed_settings(", "\n    }"),
    ("src/config/features.rs", "fn settings_needing_restart(", "\n    }"),
];

/// A paragraph of the example file.
#[derive(Default)]
struct SettingGroup<'a> {
    /// The section that begins in this paragraph, and the comment above its header.
    section: Option<(&'a str, Vec<&'a str>)>,
    comment: Vec<&'a str>,
    /// The names and values of its settings.
    settings: Vec<(&'a str, &'a str)>,
    /// Lines whose key is a domain, as in `[rules]`.
    entries: Vec<&'a str>,
}

pub fn render_page() -> String {
    let home = Home::new();
    let example = run_command(&home, &["config", "example"]);
    let mut defaults = read_defaults(&home);
    let restart_settings = find_restart_settings();
    for name in &restart_settings {
        assert!(defaults.contains_key(name), "`{name}` needs a restart, but is no setting");
    }
    let takes_effect = |name: &str| {
        if restart_settings.iter().any(|other| other == name) { "restart" } else { "reload" }
    };

    let mut page = INTRODUCTION.to_owned();
    let mut prefix = String::new();
    for group in example.split("\n\n").map(parse_group) {
        if let Some((section, comment)) = &group.section {
            prefix = format!("{section}.");
            page += &format!("## Section `[{section}]`\n\n{}", render_comment(comment));
            if !group.entries.is_empty() {
                page += &format!(
                    "It is empty by default, and a change needs a {}.\n\n",
                    takes_effect(section)
                );
                let header = format!("[{section}]");
                page +=
                    &render_code_block("toml", &[&[header.as_str()], &group.entries[..]].concat());
            }
        }
        if group.settings.is_empty() {
            continue;
        }

        let names =
            Vec::from_iter(group.settings.iter().map(|(name, _)| format!("{prefix}{name}")));
        page += &format!("### {}\n\n", render_code_list(names.iter().map(String::as_str)));
        page += &render_comment(&group.comment);
        let rows = names.iter().zip(&group.settings).map(|(name, (key, value))| {
            let default = defaults.remove(name);
            let default = default.unwrap_or_else(|| panic!("`config show` lacks `{name}`"));
            [format!("`{key} = {value}`"), default, takes_effect(name).to_owned()]
        });
        page += &render_table(["example", "default", "a change needs"], rows);
    }

    assert!(defaults.is_empty(), "the example file lacks {:?}", defaults.keys());
    page
}

/// The default of each setting, as Markdown.
fn read_defaults(home: &Home) -> BTreeMap<String, String> {
    let file = home.write("empty.toml", "").display().to_string();
    let data_dir = home.data_dir().display().to_string();
    let arguments = ["config", "show", "--json", "--config", &file, "--data-dir", &data_dir];
    let report: Value = serde_json::from_str(&run_command(home, &arguments)).expect("it is JSON");

    let mut defaults = BTreeMap::new();
    for setting in report["settings"].as_array().expect("it lists the settings") {
        let name = setting["setting"].as_str().expect("a setting has a name");
        let values = setting["value"].as_array().expect("a setting has values");
        let default = match DEFAULTS_IN_WORDS.iter().find(|(other, _)| *other == name) {
            Some((_, words)) => (*words).to_owned(),
            None if *values == ["none"] => "none".to_owned(),
            None => render_code_list(values.iter().filter_map(Value::as_str)),
        };
        defaults.insert(name.to_owned(), default);
    }

    defaults
}

fn find_restart_settings() -> Vec<String> {
    let gateway = read_source(&repository_path("src/config/web.rs"));
    let web = find_between(&gateway, "const SETTING_NAME: &str =", ";").expect("`web` is declared");
    let mut names = Vec::new();

    for (file, start, end) in RESTART_LISTS {
        let source = read_source(&repository_path(file));
        let code = find_between(&source, start, end);
        let code = code.unwrap_or_else(|| panic!("{file} has no `{start}`"));
        let code = code.replace("web::SETTING_NAME", web);
        assert!(!code.contains("NAME"), "{file} names a setting by an unknown constant");
        names.extend(find_literals(&code).map(str::to_owned));
    }

    names
}

fn parse_group(paragraph: &str) -> SettingGroup<'_> {
    let is_name = |word: &str| word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    let mut group = SettingGroup::default();

    for line in paragraph.lines() {
        let text = line.strip_prefix("# ").unwrap_or(line);
        match text.split_once(" = ") {
            Some((name, value)) if is_name(name) => group.settings.push((name, value)),
            Some((key, _)) if key.starts_with('"') && key.ends_with('"') => {
                group.entries.push(text);
            }
            _ if line.starts_with('[') => {
                let comment = std::mem::take(&mut group.comment);
                group.section = Some((line.trim_matches(['[', ']']), comment));
            }
            _ => group.comment.push(text),
        }
    }

    group
}

/// Indented lines of the comment become a code block.
fn render_comment(lines: &[&str]) -> String {
    let is_indented = |line: &str| line.starts_with(' ');
    let mut text = String::new();

    for block in lines.chunk_by(|first, second| is_indented(first) == is_indented(second)) {
        text += &if is_indented(block[0]) {
            render_code_block("text", &Vec::from_iter(block.iter().map(|line| line.trim_start())))
        } else {
            render_paragraph(&block.join(" "))
        };
    }

    text
}
