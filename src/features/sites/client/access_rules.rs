//! Recognises the rules by which other web servers keep a part of a site from the public.
//!
//! Everybody who has a page can fetch the files of its sites (W1), so djdns can enforce none of these rules.

/// Whether a line restricts access. It is trimmed, and comes with the text of its file. Both are in lower case.
type RestrictsFn = fn(&str, &str) -> bool;

/// The files of Apache, Netlify, IIS and Azure, by how their names begin.
const RULE_FILES: [(&str, RestrictsFn); 6] = [
    (".htaccess", |line, _| restricts_in_htaccess(line)),
    ("_headers", |line, _| line.starts_with("basic-auth")),
    ("_redirects", |line, _| restricts_in_redirects(line)),
    ("netlify.toml", restricts_in_netlify_toml),
    ("web.config", |line, _| line.contains("<deny") || line.contains("<authorization")),
    ("staticwebapp.config.json", |line, _| line.contains("\"allowedroles\"")),
];

/// The statuses that refuse a visitor.
const REFUSALS: [&str; 2] = ["401", "403"];
/// The statuses that hide a file, if their rule also holds for files that exist.
const DENIALS: [&str; 2] = ["404", "410"];

fn find_rule_file(path: &str) -> Option<RestrictsFn> {
    let name = path.rsplit('/').next()?.to_ascii_lowercase();
    RULE_FILES.iter().find(|(start, _)| name.starts_with(start)).map(|(_, restricts)| *restricts)
}

/// Whether a file at this path can have access rules.
pub(super) fn is_rule_file(path: &str) -> bool {
    find_rule_file(path).is_some()
}

/// The number of the first line that restricts access, counted from 1.
pub(super) fn find_access_rule(path: &str, text: &str) -> Option<usize> {
    let restricts = find_rule_file(path)?;
    let text = text.to_ascii_lowercase().replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).map(str::trim);
    lines.position(|line| !line.starts_with('#') && restricts(line, &text)).map(|index| index + 1)
}

fn restricts_in_htaccess(line: &str) -> bool {
    let is_closing =
        |word: &str| REFUSALS.contains(&word) || DENIALS.contains(&word) || word == "gone";
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["require", "all", "granted"] | ["authtype", "none"] | ["allow", "from", "all"] => false,
        ["require" | "authtype" | "authuserfile" | "deny" | "allow" | "sslverifyclient", ..] => {
            true
        }
        ["redirect" | "redirectmatch", status, ..] => is_closing(status),
        ["rewriterule", _, _, flags, ..] => {
            let mut words = flags.split(['[', ',', '=', ']']);
            words.any(|word| matches!(word, "f" | "forbidden" | "g") || is_closing(word))
        }
        _ => false,
    }
}

fn restricts_in_redirects(line: &str) -> bool {
    let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#')).skip(1);
    words.any(|word| {
        let is_hiding = word.strip_suffix('!').is_some_and(|status| DENIALS.contains(&status));
        is_hiding || REFUSALS.contains(&word.trim_end_matches('!')) || word.starts_with("role=")
    })
}

fn restricts_in_netlify_toml(line: &str, text: &str) -> bool {
    let words: Vec<&str> =
        line.split([' ', '\t', '=', '"', '{']).filter(|word| !word.is_empty()).collect();
    match words[..] {
        ["status", status, ..] => {
            REFUSALS.contains(&status) || (DENIALS.contains(&status) && text.contains("force"))
        }
        ["basic-auth" | "role", ..] => true,
        ["conditions", ..] => words.contains(&"role"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_that_restrict_access_are_found() {
        for (path, line) in [
            ("members/.htaccess", "AuthType Basic"),
            (".htaccess", "  Require ip 192.0.2.0/24"),
            (".htaccess", "Deny from all"),
            (".htaccess", "RewriteRule ^private/ - [F,L]"),
            (".htaccess", "RedirectMatch 403 ^/private"),
            (".htaccess", "RedirectMatch 404 ^/private"),
            (".htaccess", "RewriteRule ^private - [R=404,L]"),
            (".htaccess", "RewriteRule ^private - [F] # members"),
            ("_redirects", "/private/* /404.html 404!"),
            ("netlify.toml", "status = 404\nforce = true"),
            ("_headers", "  Basic-Auth: ann:sesame"),
            ("_redirects", "/members/* /login.html 401!"),
            ("_redirects.txt", "/members/* 200! Role=member"),
            ("netlify.toml", "conditions = {Role = [\"member\"]}"),
            ("Web.config", "<deny users=\"?\" />"),
        ] {
            assert_eq!(find_access_rule(path, &format!("# rules\r\n{line}")), Some(2), "{line}");
        }
    }

    #[test]
    fn other_rules_pass() {
        for (path, line) in [
            (".htaccess", "ErrorDocument 401 /401.html\n# Require valid-user\nRequire all granted"),
            (".htaccess", "RewriteRule ^old$ /new [R=301,L]"),
            ("_redirects", "/401 /errors/401.html 200 # not 401"),
            ("_headers", "/*\n  X-Frame-Options: DENY"),
            ("_redirects", "/* /404.html 404"),
            ("netlify.toml", "status = 404"),
            ("notes.txt", "Require valid-user"),
        ] {
            assert_eq!(find_access_rule(path, line), None, "{line}");
        }
    }
}
