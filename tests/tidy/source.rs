//! Rust source for the rules: code, comments and literals apart, and the code as tokens.
//!
//! This knows the lexical grammar (nested comments, raw strings, lifetimes), and of the syntax only `use`
//! trees, paths and `mod`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::LazyLock,
};

/// The folder of each crate in `src`, by its name without `djdns-`.
pub static FOLDERS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let mut folders = BTreeMap::from([("djdns".to_owned(), "src/djdns".to_owned())]);
    for line in read("Cargo.toml").lines() {
        if let Some((name, rest)) = line.strip_prefix("djdns-").and_then(|it| it.split_once(' '))
            && let Some(folder) = rest.split('"').find(|text| text.starts_with("src/"))
        {
            folders.insert(name.to_owned(), folder.to_owned());
        }
    }
    folders
});

/// One Rust file.
pub struct Source {
    /// Relative to the repository, with `/`.
    pub path: String,
    /// `src/page/entry.rs` is `page::entry`, and `src/page/lib.rs` is `page`.
    pub module: Module,
    pub text: String,
    /// The text with everything but comments blanked. Lines stay where they are.
    pub comments: String,
    /// The same for string literals.
    pub literals: String,
    /// The modules that it declares with `mod name;`, below the inline ones that they stand in.
    pub children: Vec<Module>,
    /// The code, without what stands behind `#[cfg(test)]`.
    pub tokens: Vec<Token<'static>>,
    /// The paths in `tokens`: leaves of `use` trees, and `a::b` in the middle of code.
    pub named: Vec<Named>,
    /// The lines that stand behind `#[cfg(test)]`.
    test_lines: Vec<RangeInclusive<usize>>,
    /// The children that only its tests declare.
    test_children: Vec<Module>,
}

/// A word, `::`, or one other character, and its line (from 1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token<'a> {
    pub text: &'a str,
    pub line: usize,
}

/// A path that the code names. One into the workspace is `crate` and the [`Module`], as in `crate::page::Name`.
#[derive(Clone)]
pub struct Named {
    pub segments: Vec<String>,
    pub line: usize,
    pub usage: Usage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Usage {
    /// In the middle of code.
    Inline,
    /// In a private `use`. The modules below the file can name the item by the file's path.
    Import,
    /// In a `pub use` or `pub(crate) use`.
    Reexport,
}

/// A module as the segments of its path below `src`.
pub type Module = Vec<String>;

/// All Rust files below a directory. Fails when there is none, so that no rule passes because it looked in the wrong place.
pub fn read_tree(directory: &str) -> Vec<Source> {
    let mut paths = Vec::new();
    collect_rust_files(&root().join(directory), &mut paths);
    assert!(!paths.is_empty(), "no Rust file below {directory}");
    paths.sort();

    let read_source = |path: &PathBuf| {
        let relative = path.strip_prefix(root()).expect("it was found below the root");
        let relative = relative.to_string_lossy().replace('\\', "/");
        Source::new(&relative, &read(&relative))
    };
    paths.iter().map(read_source).collect()
}

/// The text of one file of the repository.
pub fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn collect_rust_files(place: &Path, paths: &mut Vec<PathBuf>) {
    if place.extension().is_some_and(|extension| extension == "rs") {
        paths.push(place.to_owned());
    } else if place.is_dir() && !place.ends_with("target") {
        for entry in fs::read_dir(place).unwrap_or_else(|error| panic!("{place:?}: {error}")) {
            collect_rust_files(&entry.expect("an open directory can be listed").path(), paths);
        }
    }
}

impl Source {
    pub fn new(path: &str, text: &str) -> Source {
        let [code, comments, literals] = separate(text);
        let all_tokens = tokens(code.leak());
        let (tokens, test_lines) = remove_tests(&all_tokens);

        let children = declared(&all_tokens);
        let outside_tests = declared(&tokens);
        let mut test_children = children.clone();
        test_children.retain(|child| !outside_tests.contains(child));

        let module = module_of(path);
        Source {
            named: named(&tokens, &module, &children),
            path: path.to_owned(),
            module,
            text: text.to_owned(),
            comments,
            literals,
            children,
            tokens,
            test_lines,
            test_children,
        }
    }

    /// The string literals without those behind `#[cfg(test)]`. Lines stay where they are.
    pub fn literals_outside_tests(&self) -> String {
        let mut lines = Vec::from_iter(self.literals.lines());
        for range in &self.test_lines {
            lines[range.start() - 1..*range.end()].fill("");
        }
        lines.join("\n")
    }
}

fn module_of(path: &str) -> Module {
    let path = path.strip_prefix("src/").unwrap_or(path);
    let path = path.strip_suffix(".rs").unwrap_or(path);
    let path = path.strip_suffix("/lib").unwrap_or(path);
    path.split('/').map(str::to_owned).collect()
}

const CFG_TEST: [&str; 7] = ["#", "[", "cfg", "(", "test", ")", "]"];

/// The tokens outside tests, and the lines of the others.
fn remove_tests<'a>(tokens: &[Token<'a>]) -> (Vec<Token<'a>>, Vec<RangeInclusive<usize>>) {
    let mut kept = Vec::with_capacity(tokens.len());
    let mut test_lines = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        if tokens[at].text == "#" && is_at(tokens, at, &CFG_TEST) {
            let end = item_end(tokens, at + CFG_TEST.len());
            test_lines.push(tokens[at].line..=tokens[end - 1].line);
            at = end;
        } else {
            kept.push(tokens[at]);
            at += 1;
        }
    }
    (kept, test_lines)
}

/// All files but those that a `#[cfg(test)] mod name;` leads to, and those below them.
pub fn outside_tests(sources: &[Source]) -> impl Iterator<Item = &Source> {
    let mut tests = BTreeSet::new();
    for source in sources {
        let children = source.test_children.iter();
        tests.extend(children.map(|child| [&source.module[..], child].concat()));
    }
    sources.iter().filter(move |source| {
        !(1..=source.module.len()).any(|len| tests.contains(&source.module[..len]))
    })
}

/// Whether these words stand at `at`.
pub fn is_at(tokens: &[Token<'_>], at: usize, words: &[&str]) -> bool {
    words.iter().enumerate().all(|(i, word)| tokens.get(at + i).is_some_and(|t| t.text == *word))
}

/// Where the item that starts at `at` ends: behind its `;` or its last closing brace.
fn item_end(tokens: &[Token<'_>], at: usize) -> usize {
    let mut depth = 0usize;
    let mut in_use = false;
    for (i, token) in tokens.iter().enumerate().skip(at) {
        match token.text {
            "use" if depth == 0 => in_use = true,
            "{" | "(" | "[" => depth += 1,
            "}" | ")" | "]" => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth == 0 && (token.text == ";" || token.text == "}" && !in_use) {
            return i + 1;
        }
    }
    tokens.len()
}

fn tokens(code: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    for (number, line) in code.lines().enumerate() {
        let mut rest = line.trim_start();
        while let Some(first) = rest.chars().next() {
            let word = rest.find(|c: char| !is_word(c)).unwrap_or(rest.len());
            let len = match word {
                0 if rest.starts_with("::") => 2,
                0 => first.len_utf8(),
                word => word,
            };
            tokens.push(Token { text: &rest[..len], line: number + 1 });
            rest = rest[len..].trim_start();
        }
    }
    tokens
}

pub fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The paths in the tokens of the module `here`.
fn named(tokens: &[Token<'_>], here: &[String], children: &[Module]) -> Vec<Named> {
    let mut found = Vec::new();
    walk(tokens, |inside, at| {
        let token = tokens[at];
        let before = at.checked_sub(1).map_or("", |i| tokens[i].text);
        let is_visibility = before == "in" && at >= 2 && tokens[at - 2].text == "(";
        let mut leaves = Vec::new();
        let (usage, next) = if token.text == "use" && !is_at(tokens, at + 1, &["<"]) {
            let is_public = ["pub", ")"].contains(&before);
            let usage = if is_public { Usage::Reexport } else { Usage::Import };
            (usage, use_tree(tokens, at + 1, &[], &mut leaves))
        } else if is_at(tokens, at + 1, &["::"])
            && token.text.starts_with(is_word)
            && !["::", "."].contains(&before)
            && !is_visibility
        {
            (Usage::Inline, path(tokens, at, &mut leaves))
        } else {
            return at + 1;
        };

        for leaf in leaves {
            let is_child = children.iter().any(|child| {
                child
                    .split_last()
                    .is_some_and(|(name, up)| up == inside && leaf.first() == Some(name))
            });
            let segments = resolve(leaf, &[here, inside].concat(), is_child);
            found.push(Named { segments, line: token.line, usage });
        }
        next
    });
    found
}

fn declared(tokens: &[Token<'_>]) -> Vec<Module> {
    let mut found = Vec::new();
    walk(tokens, |inside, at| {
        if tokens[at].text == "mod" && is_at(tokens, at + 2, &[";"]) {
            found.push([inside, &[tokens[at + 1].text.to_owned()]].concat());
        }
        at + 1
    });
    found
}

/// Visits token after token with the inline modules that it stands in; `visit` returns the next.
fn walk(tokens: &[Token<'_>], mut visit: impl FnMut(&[String], usize) -> usize) {
    let mut inline: Vec<String> = Vec::new();
    let mut opened_at: Vec<usize> = Vec::new();
    let mut depth = 0usize;
    let mut at = 0;
    while at < tokens.len() {
        match tokens[at].text {
            "mod" if is_at(tokens, at + 2, &["{"]) => {
                inline.push(tokens[at + 1].text.to_owned());
                opened_at.push(depth);
            }
            "{" => depth += 1,
            "}" => {
                depth = depth.saturating_sub(1);
                if opened_at.last() == Some(&depth) {
                    opened_at.pop();
                    inline.pop();
                }
            }
            _ => {}
        }
        at = visit(&inline, at);
    }
}

/// Reads `a::b::c`; returns where it ends.
fn path(tokens: &[Token<'_>], start: usize, leaves: &mut Vec<Module>) -> usize {
    let mut segments = vec![tokens[start].text.to_owned()];
    let mut at = start + 1;
    while is_at(tokens, at, &["::"])
        && tokens.get(at + 1).is_some_and(|token| token.text.starts_with(is_word))
    {
        segments.push(tokens[at + 1].text.to_owned());
        at += 2;
    }
    leaves.push(segments);
    at
}

/// Reads one `use` tree up to the `;`, `,` or `}` behind it; returns where that stands.
fn use_tree(
    tokens: &[Token<'_>],
    start: usize,
    prefix: &[String],
    leaves: &mut Vec<Module>,
) -> usize {
    let mut segments = prefix.to_vec();
    let mut at = start;
    while let Some(token) = tokens.get(at) {
        match token.text {
            ";" | "," | "}" => break,
            "::" => at += 1,
            "as" => at += 2,
            "{" => {
                at += 1;
                while at < tokens.len() && tokens[at].text != "}" {
                    at = use_tree(tokens, at, &segments, leaves);
                    at += usize::from(is_at(tokens, at, &[","]));
                }
                return at + 1;
            }
            word => {
                segments.push(word.to_owned());
                at += 1;
            }
        }
    }
    leaves.push(segments);
    at
}

/// The part of a module's path that is its crate.
pub fn crate_of(module: &[String]) -> &[String] {
    let len = if module.first().is_some_and(|top| top == "features") { 2 } else { 1 };
    module.get(..len).unwrap_or(module)
}

/// Turns `crate`, `self`, `super`, and the names of members and of child modules, into paths from `src`.
fn resolve(segments: Vec<String>, here: &[String], is_child: bool) -> Vec<String> {
    let first = segments.first().map_or("", String::as_str);
    let member = first.strip_prefix("djdns_").and_then(|name| FOLDERS.get(name));
    let member = member.map(|folder| module_of(folder));
    let supers = segments.iter().take_while(|segment| *segment == "super").count();
    let (base, rest) = match (first, &member) {
        (_, Some(member)) => (&member[..], &segments[1..]),
        ("crate", _) => (crate_of(here), &segments[1..]),
        ("self", _) => (here, &segments[1..]),
        ("super", _) => (&here[..here.len().saturating_sub(supers)], &segments[supers..]),
        _ if is_child => (here, &segments[..]),
        _ => return segments,
    };
    [&["crate".to_owned()], base, rest].concat()
}

/// Code, comments and string literals of a text, each with everything else blanked.
fn separate(text: &str) -> [String; 3] {
    let chars: Vec<char> = text.chars().collect();
    let mut parts = [String::new(), String::new(), String::new()];
    let mut at = 0;
    while at < chars.len() {
        let (len, kind) = lexeme(&chars[at..]);
        for &letter in &chars[at..at + len] {
            let blank = if letter == '\n' { '\n' } else { ' ' };
            parts[0].push(if matches!(kind, Kind::Code) { letter } else { blank });
            parts[1].push(if matches!(kind, Kind::Comment) { letter } else { blank });
            parts[2].push(if matches!(kind, Kind::Literal) { letter } else { blank });
        }
        at += len;
    }
    parts
}

#[derive(Clone, Copy)]
enum Kind {
    Code,
    Comment,
    Literal,
}

/// The length and kind of what stands first. `chars` is not empty.
fn lexeme(chars: &[char]) -> (usize, Kind) {
    let word = chars.iter().take_while(|c| is_word(**c)).count();
    if word > 0 {
        let raw = matches!(chars[..word], ['r'] | ['b' | 'c', 'r']);
        let raw = raw.then(|| raw_string_len(&chars[word..])).flatten();
        return raw.map_or((word, Kind::Code), |len| (word + len, Kind::Literal));
    }
    match chars {
        ['/', '/', ..] => (chars.iter().take_while(|c| **c != '\n').count(), Kind::Comment),
        ['/', '*', ..] => (block_comment_len(chars), Kind::Comment),
        ['"', ..] => (quoted_len(chars), Kind::Literal),
        ['\'', '\\', ..] => (quoted_len(chars), Kind::Literal),
        ['\'', _, '\'', ..] => (3, Kind::Literal),
        _ => (1, Kind::Code),
    }
}

fn quoted_len(chars: &[char]) -> usize {
    let mut at = 1;
    while at < chars.len() && chars[at] != chars[0] {
        at += if chars[at] == '\\' { 2 } else { 1 };
    }
    (at + 1).min(chars.len())
}

/// `"…"`, `#"…"#` and so on, or `None` when what follows `r` is no string.
fn raw_string_len(chars: &[char]) -> Option<usize> {
    let hashes = chars.iter().take_while(|c| **c == '#').count();
    if chars.get(hashes) != Some(&'"') {
        return None;
    }
    let closing: Vec<char> = std::iter::once('"').chain(vec!['#'; hashes]).collect();
    let body = &chars[hashes + 1..];
    let end = body.windows(closing.len()).position(|window| window == closing);
    Some(end.map_or(chars.len(), |end| hashes + 1 + end + closing.len()))
}

fn block_comment_len(chars: &[char]) -> usize {
    let (mut depth, mut at) = (0usize, 0);
    while at < chars.len() {
        match chars[at..] {
            ['/', '*', ..] => (depth, at) = (depth + 1, at + 2),
            ['*', '/', ..] => (depth, at) = (depth - 1, at + 2),
            _ => at += 1,
        }
        if depth == 0 {
            return at;
        }
    }
    chars.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(code: &str) -> Vec<&str> {
        tokens(code).into_iter().map(|token| token.text).collect()
    }

    #[test]
    fn comments_and_literals_are_no_code() {
        let check = |text: &str, code: &[&str]| {
            assert_eq!(words(&separate(text)[0]), code, "{text}");
        };
        check("a // b \"c\n d", &["a", "d"]);
        check("a /* b /* c */ d */ e", &["a", "e"]);
        check(r#"a "b \" c" d"#, &["a", "d"]);
        check(r###"a r#"b " c"# d br"e\" f"###, &["a", "d", "f"]);
        check(
            r"fn f<'a>('b', '\'', b'\\') g",
            &["fn", "f", "<", "'", "a", ">", "(", ",", ",", "b", ")", "g"],
        );
        check("r#type bare \"// no comment\" x", &["r", "#", "type", "bare", "x"]);
        check("\"never closed", &[]);
    }

    #[test]
    fn comments_and_literals_are_found_where_they_stand() {
        let source = Source::new("x.rs", "a \"two\nlines\" // three\nb");
        assert_eq!(source.literals, "  \"two\nlines\"         \n ");
        assert_eq!(source.comments.trim(), "// three");
        assert_eq!(source.tokens[1], Token { text: "b", line: 3 });
    }

    #[test]
    fn tests_are_left_out_and_nothing_behind_them() {
        let check = |text: &str, expect: &[&str]| {
            let source = Source::new("x.rs", text);
            let kept = Vec::from_iter(source.tokens.iter().map(|token| token.text));
            assert_eq!(kept, expect, "{text}");
        };
        check("a #[cfg(test)] mod tests { fn b() { c } } d", &["a", "d"]);
        check("a #[cfg(test)] use b::{c, d}; e", &["a", "e"]);
        check("a #[cfg(test)] #[allow(x)] const B: [u8; 3] = c; d", &["a", "d"]);
        check("#[cfg(any(test, x))] a", &words("#[cfg(any(test, x))] a"));
    }

    #[test]
    fn a_module_that_only_tests_declare_is_left_out() {
        let sources = [
            Source::new("src/a/lib.rs", "mod b; #[cfg(test)] mod c;"),
            Source::new("src/a/b.rs", ""),
            Source::new("src/a/c.rs", "mod d;"),
            Source::new("src/a/c/d.rs", ""),
        ];
        let kept = Vec::from_iter(outside_tests(&sources).map(|source| source.path.as_str()));
        assert_eq!(kept, ["src/a/lib.rs", "src/a/b.rs"]);
    }

    #[test]
    fn every_way_to_name_a_module_is_seen() {
        let check = |code: &str, expect: &[&str]| {
            let source = Source::new("src/k/a.rs", &format!("mod b; {code}"));
            let paths = Vec::from_iter(source.named.iter().map(|named| named.segments.join("::")));
            assert_eq!(paths, expect, "{code}");
        };
        check("use crate::c::X;", &["crate::k::c::X"]);
        check(
            "pub use crate::{c::{self, X as Y}, d::*};",
            &["crate::k::c::self", "crate::k::c::X", "crate::k::d::*"],
        );
        check("use super::c; use self::b::Z;", &["crate::k::c", "crate::k::a::b::Z"]);
        check(
            "pub use b::Z; fn f() { b::g(c::h()) }",
            &["crate::k::a::b::Z", "crate::k::a::b::g", "c::h"],
        );
        check(
            "mod m { use super::b; mod n { super::super::x::y() } } super::c::z",
            &["crate::k::a::b", "crate::k::a::x::y", "crate::k::c::z"],
        );
        check("fn f(x: &crate::c::X) -> Vec<std::fs::File>", &["crate::k::c::X", "std::fs::File"]);
        check("pub(crate) fn f() pub(in crate::a) fn g() -> impl X + use<'a>", &[]);
        check("for x in crate::c::ALL", &["crate::k::c::ALL"]);
        check(
            "use {djdns_page::X, djdns_sites::Y};",
            &["crate::page::X", "crate::features::sites::Y"],
        );
        check("x.iter().sum::<u8>()", &[]);
    }

    #[test]
    fn imports_differ_from_reexports() {
        let source = Source::new("x.rs", "use a::B; pub(crate) use a::C; fn f() { a::g() }");
        let usages = Vec::from_iter(source.named.iter().map(|named| named.usage));
        assert_eq!(usages, [Usage::Import, Usage::Reexport, Usage::Inline]);
    }

    #[test]
    fn declared_modules_are_found_below_inline_ones() {
        let declared = declared(&tokens("pub mod a; mod b { pub mod c; mod d {} } mod e;"));
        assert_eq!(declared, [vec!["a"], vec!["b", "c"], vec!["e"]]);
    }
}
