//! Recognises the rules by which other web servers keep a part of a site from the public.
//!
//! Everybody who has a page can fetch the files of its sites (W1), so djdns can enforce none of these rules.

/// Whether a line, which is trimmed and in lower case, restricts access.
type RestrictsFn = fn(&str) -> bool;

/// The files of Apache, Netlify, IIS and Azure, by how their names begin.
const RULE_FILES: [(&str, RestrictsFn); 6] = [
    (".htaccess", restricts_in_htaccess),
    ("_headers", |line| line.starts_with("basic-auth")),
    ("_redirects", restricts_in_redirects),
    ("netlify.toml", restricts_in_netlify_toml),
    ("web.config", |line| line.contains("<deny") || line.contains("<authorization")),
    ("staticwebapp.config.json", |line| line.contains("\"allowedroles\"")),
];

/// The statuses that refuse a visitor.
const REFUSALS: [&str; 2] = ["401", "403"];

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
    lines.position(|line| !line.starts_with('#') && restricts(line)).map(|index| index + 1)
}

fn restricts_in_htaccess(line: &str) -> bool {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["require", "all", "granted"] | ["authtype", "none"] | ["allow", "from", "all"] => false,
        ["require" | "authtype" | "authuserfile" | "deny" | "allow" | "sslverifyclient", ..] => {
            true
        }
        ["redirect" | "redirectmatch", status, ..] => REFUSALS.contains(&status),
        ["rewriterule", _, _, flags] => {
            let mut flags = flags.split(['[', ',', ']']);
            flags.any(|flag| matches!(flag, "f" | "forbidden" | "r=401" | "r=403"))
        }
        _ => false,
    }
}

fn restricts_in_redirects(line: &str) -> bool {
    let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#')).skip(1);
    words.any(|word| REFUSALS.contains(&word.trim_end_matches('!')) || word.starts_with("role="))
}

fn restricts_in_netlify_toml(line: &str) -> bool {
    let words: Vec<&str> =
        line.split([' ', '\t', '=', '"', '{']).filter(|word| !word.is_empty()).collect();
    match words[..] {
        ["status", status, ..] => REFUSALS.contains(&status),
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
            ("notes.txt", "Require valid-user"),
        ] {
            assert_eq!(find_access_rule(path, line), None, "{line}");
        }
    }
}
