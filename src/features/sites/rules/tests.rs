//! Tests of `_redirects` and `_headers`.

use super::*;

const FILES: [&str; 5] = ["404.html", "app.js", "docs/index.html", "gone.html", "index.html"];

fn parse(redirects: &str, headers: &str) -> (SiteRules, Vec<IgnoredRuleReason>) {
    let mut ignored = Vec::new();
    let rules = SiteRules::parse(redirects.as_bytes(), headers.as_bytes(), &mut |rule| {
        ignored.push(rule.reason);
    });
    (rules, ignored)
}

/// The status with the file or the location.
fn answer(redirects: &str, url: &str) -> String {
    let (path, query) =
        url.split_once('?').map_or((url, None), |(path, query)| (path, Some(query)));
    let path = paths::decode_request_path(path).unwrap();
    match parse(redirects, "")
        .0
        .route_path(&path, query, &|path| FILES.contains(&path).then_some(()))
    {
        RoutingDecision::File { path, status, .. } => format!("{status} {path}"),
        RoutingDecision::Redirect { status, location } => format!("{status} {location}"),
        RoutingDecision::Nothing => "nothing".to_owned(),
    }
}

fn headers(text: &str, path: &str, file_path: &str) -> Vec<String> {
    let mut map = HeaderMap::new();
    parse("", text).0.set_headers(path, file_path, &mut map);
    map.iter().map(|(name, value)| format!("{name}: {}", value.to_str().unwrap())).collect()
}

/// W2 accepts: the first rule that matches, for a path without a file.
#[test]
fn redirects_apply_in_order_after_files() {
    for (rules, url, expected) in [
        ("/* /index.html 200", "/members/7", "200 index.html"),
        ("/* index.html 200", "/app.js", "200 app.js"),
        ("/* /docs 200!", "/app.js", "200 docs/index.html"),
        ("/* /missing 200", "/a", "404 404.html"),
        ("\u{feff}# old\r\n/a /b # why\r\n/a /c", "/a/?x=1", "301 /b?x=1"),
        ("/a /b#top 302", "/a?x=1", "302 /b?x=1#top"),
        ("/a /b?y=2", "/a?x=1", "301 /b?y=2"),
        ("/a /b", "/ab", "404 404.html"),
        ("/a/b /c", "/a", "404 404.html"),
        ("/old/* /gone 410", "/old", "410 gone.html"),
        ("/old/* /gone 410", "/older", "404 404.html"),
        (
            "/n/:y/* https://a.example/:y/:splat 308",
            "/n/7/a%20b/c",
            "308 https://a.example/7/a%20b/c",
        ),
        ("/n/:y /:y", "/n/", "404 404.html"),
        ("/gemu\u{308}se /\u{e4}", "/gem%C3%BCse", "301 /%C3%A4"),
        ("/docs /docs/ 301!", "/docs/", "200 docs/index.html"),
        ("", "/docs?a=b", "301 /docs/?a=b"),
        ("", "//docs//index.html", "200 docs/index.html"),
        ("", "//docs", "301 /docs/"),
        ("/a//b /c", "/a//b", "301 /c"),
    ] {
        assert_eq!(answer(rules, url), expected, "{rules} for {url}");
    }
}

#[test]
fn both_sides_have_the_same_placeholders() {
    let ending = "/blog/:slug.html /posts/:slug/";
    let date = "/:year-:month-:rest.html /:year/:month/:rest";
    for (rules, url, expected) in [
        (ending, "/blog/summer.html", Some("/posts/summer/")),
        (ending, "/blog/a.html.html/", Some("/posts/a.html/")),
        (ending, "/blog/feed.xml", None),
        (ending, "/blog/.html", None),
        (ending, "/blog/a/b.html", None),
        (date, "/2020-05-a-b.html", Some("/2020/05/a-b")),
        (date, "/%C3%BC-5-a.html", Some("/%C3%BC/5/a")),
        (date, "/2020-05.html", None),
        ("/post-:id/:größe /p?id=:id&g=:größe", "/post-7&/8", Some("/p?id=7%26&g=8")),
        ("/:name.* /:splat/:name", "/a.b.c/d", Some("/b.c/d/a")),
        ("/:lang/* /in/:lang/:splat", "/de", Some("/in/de/")),
        ("/v:number/* /docs:number:splat", "/v2/a", Some("/docs2a")),
        ("/wiki/Special:Search /find", "/wiki/Special:Search", Some("/find")),
        ("/wiki/Special:Search /find", "/wiki/Specials", None),
        ("/help https://a.example/Help:Contents", "/help", Some("https://a.example/Help:Contents")),
        ("/at/:30 /12:30", "/at/:30", Some("/12:30")),
        ("/%3Aa /%3Ab", "/:a", Some("/%3Ab")),
        ("/%3Aa /%3Ab", "/b", None),
    ] {
        let expected = expected.map_or("404 404.html".to_owned(), |to| format!("301 {to}"));
        assert_eq!(
            (answer(rules, url), parse(rules, "").1),
            (expected, vec![]),
            "{rules} for {url}"
        );
    }

    let text = "/blog/:slug.html\n X-Robots-Tag: none";
    assert_eq!(headers(text, "blog/a.html", "blog/a.html"), ["x-robots-tag: none"]);
    assert!(headers(text, "blog/a.xml", "blog/a.xml").is_empty());
}

#[test]
fn a_placeholder_without_a_value_is_refused() {
    use IgnoredRuleReason::*;
    for (rule, reason) in [
        ("/a/:id /b/:slug", UndefinedPlaceholder),
        ("/a/:id /b/:ID", UndefinedPlaceholder),
        ("/a/:id /b/:id_2", UndefinedPlaceholder),
        ("/a/:id /b/:splat", UndefinedPlaceholder),
        ("/a/* https://a.example/?q=:path", UndefinedPlaceholder),
        ("/a/:x:y /b", PlaceholderPosition),
        ("/*/:id /b/:id", PlaceholderPosition),
        ("/a/*.:end /b", PlaceholderPosition),
    ] {
        assert_eq!(parse(rule, "").1, [reason], "{rule}");
        assert_eq!(answer(rule, "/a/7"), "404 404.html", "{rule}");
    }
}

#[test]
fn spaces_and_capitals_change_no_rule() {
    for rule in [
        " \t/a\t https://a.example/  302 ",
        "/a\u{a0}HTTPS://a.example/\u{3000}302",
        "/b /c\n\u{feff}/a\u{200b} https://a.example/\u{200b} 302",
    ] {
        assert_eq!(answer(rule, "/a"), "302 https://a.example/", "{rule}");
    }
    for text in ["/a b \t# why\nX-ROBOTS-TAG:none", "\u{feff} /a%20b\r\r\tx-robots-tag : none \r"] {
        assert_eq!(headers(text, "a b", "a b"), ["x-robots-tag: none"], "{text}");
    }
}

#[test]
fn a_bad_path_gives_its_headers_to_no_other_path() {
    use IgnoredRuleReason::*;
    for path in ["HTTPS://a.example/*", "game/*", "\"/game\""] {
        let text = format!("/*\n{path}\n  X-Frame-Options: DENY");
        assert_eq!(
            (parse("", &text).1, headers(&text, "a", "a")),
            (vec![Path, HeaderForm], vec![])
        );
    }
}

#[test]
fn a_line_in_an_older_encoding_is_named() {
    use IgnoredRuleReason::*;
    let mut ignored = Vec::new();
    let redirects = b"# Gr\xfc\xdfe\n/k\xe4se /a\n/a /k\xe4se\n/b /c # K\xe4se";
    let rules = SiteRules::parse(redirects, b"/k\xe4se", &mut |rule| {
        ignored.push((rule.line, rule.reason));
    });
    assert_eq!(ignored, [(2, LineEncoding), (3, LineEncoding), (1, LineEncoding)]);
    assert_eq!(rules.fixed_targets().collect::<Vec<_>>(), ["/c"]);
}

#[test]
fn a_forced_rule_on_the_final_slash_does_not_loop() {
    for (rules, url, expected) in [
        ("/docs/ /docs 301!", "/docs/", "200 docs/index.html"),
        ("/docs/ /docs 301!", "/docs", "301 /docs/"),
        ("/*/ /:splat 301!", "/docs/", "200 docs/index.html"),
        ("/* /:splat/ 301!", "/docs/", "200 docs/index.html"),
        ("/gone /gone/ 301!", "/gone", "200 gone.html"),
        ("/docs /docs/?a#b 301!", "/docs/", "200 docs/index.html"),
    ] {
        assert_eq!(answer(rules, url), expected, "{rules} for {url}");
    }
}

#[test]
fn line_ends_and_encodings_of_editors_are_read() {
    let read = |bytes: &[u8]| {
        let mut ignored = Vec::new();
        let rules =
            SiteRules::parse(bytes, b"", &mut |rule| ignored.push((rule.line, rule.reason)));
        (rules.fixed_targets().collect::<Vec<_>>().join(" "), ignored)
    };
    let text = "\u{feff}# old\r/a /b\r\n/c\r/d /e\n";
    let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();

    for bytes in [text.as_bytes(), &little[..], &big[..]] {
        assert_eq!(read(bytes), ("/b /e".to_owned(), vec![(3, IgnoredRuleReason::Form)]));
    }
    assert_eq!(read(&little[2..]), (String::new(), vec![(1, IgnoredRuleReason::Encoding)]));
}

#[test]
fn repeated_headers_are_joined_or_named() {
    let lists =
        "/*\n Cache-Control: no-store\n X-Robots-Tag: a\n cache-control: private\n X-Robots-Tag: b";
    assert_eq!(
        headers(lists, "a", "a"),
        ["cache-control: no-store, private", "x-robots-tag: a, b"]
    );

    let types =
        "/*\n Content-Type: text/css\n Content-Type: text/html\n/b\n Content-Type: font/ttf";
    let mut ignored = Vec::new();
    SiteRules::parse(b"", types.as_bytes(), &mut |rule| ignored.push((rule.line, rule.reason)));
    assert_eq!(ignored, [(2, IgnoredRuleReason::Replaced)]);
    assert_eq!(headers(types, "a", "a"), ["content-type: text/html"]);

    let long = format!("/*{}", format!("\n X-Robots-Tag: {}", "a".repeat(3000)).repeat(2));
    assert_eq!(parse("", &long).1, [IgnoredRuleReason::LongLine]);
}

/// W2 refuses: a redirect to another port, whether the rule or the visitor's path names it.
#[test]
fn no_redirect_leads_to_another_port() {
    let targets = ["http://a/", "https://a:9/", "https://a@b/", "https://:splat", "//a", "data:,"];
    for target in targets.into_iter().chain(["https://a:443/", "https://%61/"]) {
        assert_eq!(parse(&format!("/* {target}"), "").1, [IgnoredRuleReason::Target], "{target}");
    }
    assert_eq!(answer("/go/* /:splat", "/go//a:9"), "301 /a:9");
    assert_eq!(answer("/go/* /:splat", "/go/%5Ca:9%0D%0A"), "301 /%5Ca:9%0D%0A");
    assert_eq!(answer("/go /\\a:9", "/go"), "301 /%5Ca:9");
}

#[test]
fn rules_that_are_not_supported_are_named() {
    use IgnoredRuleReason::*;
    let rules = "/a\n/a id=:id /b\n/a /b 302 Language=de\n/a /b 500\n/*/* /b\n/a https://b/ 200";
    assert_eq!(parse(rules, "").1, [Form, Form, Form, Status, Path, Proxy]);
    let text = "/*\nhttps://a/*\n  X-Frame-Options: DENY";
    assert_eq!((parse("", text).1, headers(text, "a", "a")), (vec![Path, HeaderForm], vec![]));
}

#[test]
fn rules_and_their_results_are_bounded() {
    let large = "/a /b\n".repeat(20_000);
    let long = format!("/*\n/{}", "a".repeat(5000));
    assert_eq!(parse(&large, &long).1, [IgnoredRuleReason::LargeFile, IgnoredRuleReason::LongLine]);
    assert_eq!(answer(&large, "/a"), "404 404.html");
    let growing = format!("/* /{}", ":splat".repeat(600));
    let path = format!("/{}", "a".repeat(99));
    assert_eq!(answer(&growing, &path), "404 404.html");
}

#[test]
fn headers_of_a_file_do_not_apply_to_a_fallback() {
    let text =
        "/*\n X-Frame-Options: DENY\n/*.br\n Content-Encoding: br\n X-Frame-Options: SAMEORIGIN";
    assert_eq!(
        headers(text, "a/b.br", "a/b.br"),
        ["x-frame-options: SAMEORIGIN", "content-encoding: br"]
    );
    assert_eq!(headers(text, "a/b.br", "404.html"), ["x-frame-options: SAMEORIGIN"]);
    assert_eq!(headers(text, "", "index.html"), ["x-frame-options: DENY"]);
    assert_ne!(
        parse("", text).0.entity_tag_hash(Id::ZERO),
        parse("", "").0.entity_tag_hash(Id::ZERO)
    );
}

/// W2 refuses: headers that loosen the policy, set cookies, send reports or outlast a vote.
#[test]
fn harmful_headers_are_ignored() {
    for header in [
        "Set-Cookie: a=1",
        "Strict-Transport-Security: max-age=9",
        "Cache-Control: max-age=9",
        "Cache-Control: public",
        "Cache-Control: max-age=0, stale-while-revalidate=9",
        "Access-Control-Allow-Origin: *",
        "Cross-Origin-Opener-Policy: unsafe-none",
        "Cross-Origin-Embedder-Policy: require-corp; report-to=a",
        "Content-Security-Policy: img-src 'none'; Report-URI http://127.0.0.1:9/",
        "Content-Type: multipart/x-mixed-replace",
        "Content-Type: text/html, multipart/x-mixed-replace",
        "Content-Language: a\0Set-Cookie: a=1",
        "Referrer-Policy: same-origin, unsafe-url",
        "Content-Length: 1",
        "Link: <http://127.0.0.1:9/>; rel=preconnect",
        "Refresh: 0; url=http://127.0.0.1:9/",
    ] {
        let text = format!("/*\n  {header}");
        assert_eq!((parse("", &text).1.len(), headers(&text, "a", "a")), (1, vec![]), "{header}");
    }
}

#[test]
fn a_file_is_searched_as_it_is_served() {
    let headers = b"/about\n  Content-Type: text/html\n/a.js\n  Content-Encoding: br\n";
    let rules = SiteRules::parse(b"", headers, &mut |_| {});
    let names = ["about", "a.js", "b.png"].map(|path| rules.path_with_served_extension(path));
    assert_eq!(names, ["about.html", "a.js.br", "b.png"]);
}
