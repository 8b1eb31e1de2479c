//! The page of commands, from `djdns commands` and the help of each command.

use super::{
    markdown::{escape_text, render_code_block, render_paragraph, render_table, wrap_text},
    run_command,
};
use crate::support::daemon::Home;

const INTRODUCTION: &str = "\
# Commands

This page has the help of every command, as `djdns help COMMAND` prints it. Default paths are the paths on Linux, and
[Platforms](platforms.md) has the paths on Windows and macOS. Most examples use the pages and people of the demonstration.

";

/// clap indents a description below its option by this many spaces.
const DESCRIPTION_INDENT: usize = 10;

/// A part of a help text, such as `Options:` or `EXAMPLE`. The description at the top has no title.
struct HelpSection<'a> {
    title: &'a str,
    lines: Vec<&'a str>,
}

/// An argument, an option or a command in a list.
struct HelpEntry<'a> {
    term: &'a str,
    description: String,
}

pub fn render_page() -> String {
    let home = Home::new();
    let overview = run_command(&home, &["commands"]);
    let sections = split_sections(&overview);
    let mut page = INTRODUCTION.to_owned();
    let mut commands = Vec::new();

    let groups = sections.iter().skip_while(|section| section.title != "Usage:").skip(1);
    for group in groups.take_while(|section| section.title != "Options:") {
        let entries = parse_entries(&group.lines);
        page += &render_command_table(group.title.trim_end_matches(':'), &[], &entries);
        commands.extend(entries.iter().map(|entry| entry.term));
    }
    assert!(commands.contains(&"serve"), "the groups of commands were not found");

    page += "## Global options\n\nEvery command takes these options before or after its name, except `--version`.\n\n";
    let global = sections.iter().find(|section| section.title == "Options:");
    page += &render_options(&global.expect("the global options are listed").lines);
    page += "\n## Exit codes\n\n";
    let exit_codes = overview.lines().find_map(|line| line.strip_prefix("Exit codes: "));
    let exit_codes = exit_codes.expect("the exit codes are listed").trim_end_matches('.');
    let rows = exit_codes.split("; ").filter_map(|entry| entry.split_once(' '));
    page += &render_table(["code", "meaning"], rows.map(|(code, text)| [code.into(), text.into()]));

    for command in commands {
        page += &render_command(&home, &[command]);
    }
    page
}

/// Renders a command, followed by its subcommands.
fn render_command(home: &Home, path: &[&str]) -> String {
    let help = run_command(home, &[&["help"], path].concat());
    let level = "#".repeat(path.len() + 1);
    let mut text = format!("{level} djdns {}\n\n", path.join(" "));
    let mut subcommands = String::new();

    for HelpSection { title, lines } in split_sections(&help) {
        match title {
            "" => text += &render_description(&lines),
            "Usage:" => text += &render_code_block("text", &unindent(&lines, "Usage: ".len())),
            "Global options:" => {}
            "Commands:" => {
                let mut entries = parse_entries(&lines);
                entries.retain(|entry| entry.term != "help");
                text += &render_command_table("subcommand", path, &entries);
                for entry in entries {
                    subcommands += &render_command(home, &[path, &[entry.term]].concat());
                }
            }
            "EXAMPLE" => text += &render_example(&lines),
            _ if title.ends_with(':') => {
                let options = render_options(&lines);
                if !options.is_empty() {
                    text += &format!("{title}\n\n{options}\n");
                }
            }
            _ => {
                text += &format!("{}{}:\n\n", &title[..1], title[1..].to_lowercase());
                text += &render_code_block("text", &unindent(&lines, 2));
            }
        }
    }

    text + &subcommands
}

fn split_sections(help: &str) -> Vec<HelpSection<'_>> {
    let mut sections = Vec::new();
    let mut section = HelpSection { title: "", lines: Vec::new() };

    for line in help.lines().map(str::trim_end) {
        let is_capitals = !line.is_empty() && !line.contains(char::is_lowercase);
        let is_title = !line.starts_with(' ') && (line.ends_with(':') || is_capitals);
        let next = match section.title {
            "" if line.starts_with("Usage: ") => HelpSection { title: "Usage:", lines: vec![line] },
            title if !title.is_empty() && is_title => HelpSection { title: line, lines: vec![] },
            _ => {
                section.lines.push(line);
                continue;
            }
        };
        sections.push(std::mem::replace(&mut section, next));
    }

    sections.push(section);
    sections
}

/// Reads both of clap's layouts: a description beside its term, or below it.
fn parse_entries<'a>(lines: &[&'a str]) -> Vec<HelpEntry<'a>> {
    let mut entries: Vec<HelpEntry<'a>> = Vec::new();

    for line in lines.iter().filter(|line| !line.is_empty()) {
        let text = line.trim_start();
        match entries.last_mut() {
            Some(entry) if line.len() - text.len() >= DESCRIPTION_INDENT => {
                entry.description = format!("{} {text}", entry.description).trim().to_owned();
            }
            _ => {
                let (term, description) = text.split_once("  ").unwrap_or((text, ""));
                entries.push(HelpEntry { term, description: description.trim().to_owned() });
            }
        }
    }

    entries
}

fn render_command_table(title: &str, parent: &[&str], entries: &[HelpEntry<'_>]) -> String {
    let rows = entries.iter().map(|HelpEntry { term, description }| {
        let anchor = [parent, &[*term]].concat().join("-");
        [format!("[`{term}`](#djdns-{anchor})"), escape_text(description)]
    });
    render_table([title, "purpose"], rows)
}

fn render_options(lines: &[&str]) -> String {
    let mut list = String::new();
    for HelpEntry { term, description } in parse_entries(lines) {
        if term != "-h, --help" {
            list += &wrap_text(&format!("- `{term}`: {}", escape_text(&description)));
        }
    }
    list
}

fn render_description(lines: &[&str]) -> String {
    let mut text = String::new();

    for block in lines.split(|line| line.is_empty()).filter(|block| !block.is_empty()) {
        if block[0].starts_with(' ') {
            text += &render_code_block("text", &unindent(block, 2));
            continue;
        }
        for line in block {
            text += &wrap_text(&escape_text(line));
        }
        text.push('\n');
    }

    text
}

/// Prose may follow the commands of an example.
fn render_example(lines: &[&str]) -> String {
    let end = lines.iter().position(|line| !line.starts_with(' ')).unwrap_or(lines.len());
    let (commands, prose) = lines.split_at(end);

    render_paragraph("Example:")
        + &render_code_block("sh", &unindent(commands, 2))
        + &render_description(prose)
}

/// Also drops empty lines.
fn unindent<'a>(lines: &[&'a str], width: usize) -> Vec<&'a str> {
    lines.iter().filter_map(|line| line.get(width..)).collect()
}
