"""Chromium shows a site's files as their authors mean them: compressed copies, placeholders, encodings and media types (W2)."""

import os

import lab
from site_helpers import COMPRESSORS, compress, folder_of, packed, parts_of, publish, sha256

WORD = "Grüße €"
PICTURE = b'<svg xmlns="http://www.w3.org/2000/svg" width="30" height="30"/>'
# Even its compressed copies have several parts.
LARGE = b"<title>large</title><!-- %s --><p>the end" % os.urandom(1_500_000).hex().encode()


def url(label, path=""):
    return f"http://{label}.solo.localhost:8055/{path}"


class Site(lab.Test):
    """Ann is alone in her club, so her proposals take effect at once."""

    ann = club = None

    @classmethod
    def setUpClass(cls):
        if not Site.ann:
            Site.ann = lab.Home("ann")
            Site.club = lab.Club("solo", Site.ann)

    def publish(self, label, files, *options, check=True):
        return self.ann.execute("djdns", "site", "publish", folder_of(self.ann, files), f"{label}.solo", *options, check=check)

    def open(self, label, path=""):
        return self.ann.chromium.open(url(label, path))

    def received(self, browser):
        """The content coding of the open page."""
        return browser.js("return (await fetch(location.href)).headers.get('content-encoding')")


class Copies(Site):
    def publish_unchecked(self, label, files):
        """Stores and proposes a small site as an older or a changed program would."""
        data = b"".join(content for _, content in sorted(files.items()))
        index = packed([[path, len(content), sha256(content)] for path, content in sorted(files.items())])
        # The root of a part below 16 KiB is its SHA-256.
        manifest = packed([1, [[sha256(index), len(index)]], [[sha256(data), len(data)]]])
        self.club.change("set", label, "SITE", sha256(manifest).hex(), len(manifest), len(files), len(data))
        self.ann.stop()
        for part in (data, index, manifest):
            path = parts_of(self.ann) / sha256(part).hex()[:2] / sha256(part).hex()
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(part)
        self.ann.start()

    def test_an_old_copy_is_not_published(self):
        files = {"index.html": b"Friday", **{f"index.html.{end}": compress(end, b"Monday") for end in COMPRESSORS}}
        files |= {"app.js": b"a", "app.js.br": b"not Brotli"}
        for options in ((), ("--dry-run",), ("--yes", "--allow-secret", "app.js.br")):
            done = self.publish("old", files, *options, check=False)
            self.assertEqual(done.returncode, 1, done.stderr)
            for line in (*(f"index.html.{end} differs from index.html" for end in COMPRESSORS), "app.js.br is damaged"):
                self.assertIn(line, done.stderr)
        self.assertNotIn("old.solo", self.ann.run("site", "list"))

    def test_a_false_copy_that_was_published_is_passed_over(self):
        files = {f"{end}.html": b"Friday" for end in (*COMPRESSORS, "mixed", "cut")}
        files |= {f"{end}.html.{end}": compress(end, b"Monday") for end in COMPRESSORS}
        files |= {"mixed.html.br": compress("br", b"Monday"), "mixed.html.gz": compress("gz", b"Friday"),
                  # Chromium would show only the first of these streams.
                  "cut.html.gz": compress("gz", b"Fri") + compress("gz", b"day")}
        self.publish_unchecked("false", files)
        for page, coding in (("br", None), ("zst", None), ("gz", None), ("mixed", "gzip"), ("cut", None)):
            with self.subTest(page):
                self.assertEqual((self.open("false", page).text, self.received(self.ann.chromium)), ("Friday", coding))

    def test_copies_without_a_file_show_one_page_to_all(self):
        self.publish("alone", {"index.html.br": compress("br", b"Monday"), "index.html.gz": compress("gz", b"Friday")})
        self.assertEqual(self.open("alone").text, "Friday")

    def test_a_reader_gets_true_copies_and_not_their_files(self):
        files = {}
        for end in COMPRESSORS:
            for name, page in (("small", b"<p>the end"), ("large", LARGE + b"<!-- %s -->" % end.encode())):
                files |= {f"{name}-{end}.html": page, f"{name}-{end}.html.{end}": compress(end, page)}
        self.assertNotIn("secret", self.publish("true", files).stderr)

        reader = lab.Home("reader")
        self.club.follow(reader)
        lab.wait_for(lambda: reader.curl(url("true", "small-gz")).status == 200, "the site at the reader's")
        for end, coding in (("br", "br"), ("zst", "zstd"), ("gz", "gzip")):
            for name in ("small", "large"):
                page = reader.chromium.open(url("true", f"{name}-{end}"))
                self.assertEqual((page.text, self.received(reader.chromium)), ("the end", coding))
        self.assertFalse(any(LARGE[1_000_000:1_000_100] in part.read_bytes() for part in parts_of(reader).glob("*/*")))


class Rules(Site):
    PAGES = {"posts/summer/index.html": b"summer", "käse.html": b"cheese"}
    RULES = "# Grüße\n/blog/:slug.html  /posts/:slug/\n/:year-:month/:slug\t/posts/:slug/?y=:year&m=:month  302\n/cheese /käse\n"

    def test_placeholders_mean_the_same_however_the_file_is_saved(self):
        forms = {"plain": self.RULES.encode(), "windows": self.RULES.replace("\n", " \r\n").encode("utf-8-sig"),
                 "mac": self.RULES.replace("\n", "\r").encode(), "wide": self.RULES.replace(" ", "\u00a0").encode("utf-16")}
        for label, rules in forms.items():
            with self.subTest(label):
                self.assertNotIn("not supported", self.publish(label, {**self.PAGES, "_redirects": rules}).stderr)
                self.assertEqual(self.open(label, "blog/summer.html").text, "summer")
                self.assertEqual(self.open(label, "2020-07/summer").url, url(label, "posts/summer/?y=2020&m=07"))
                self.assertEqual(self.open(label, "cheese").text, "cheese")
                other = self.open(label, "blog/feed.xml")
                self.assertEqual((other.status, other.url), (404, url(label, "blog/feed.xml")))

    def test_a_rule_that_cannot_work_is_named_and_has_no_effect(self):
        rules = "/blog/:slug /posts/:Slug/\n/cheese /käse\n".encode("cp1252")
        said = self.publish("refused", {**self.PAGES, "_redirects": rules}).stderr
        self.assertIn("line 1 (/blog/:slug /posts/:Slug/): the target has a placeholder that the path does not define", said)
        self.assertRegex(said, r"line 2 \(/cheese .*\): the line is not UTF-8")
        for path in ("blog/summer", "cheese"):
            page = self.open("refused", path)
            self.assertEqual((page.status, page.url), (404, url("refused", path)))

    def test_a_folder_has_its_own_page_for_missing_files(self):
        self.publish("missing", {"404.html": b"Not found", "de/404.html": b"Nicht gefunden", "de/blog/a.html": b"a"})
        for path, text in (("de/a", "Nicht gefunden"), ("de/blog/b/", "Nicht gefunden"), ("den/a", "Not found")):
            page = self.open("missing", path)
            self.assertEqual((page.status, page.text), (404, text), path)


class Formats(Site):
    def test_a_page_is_read_in_the_encoding_that_it_declares(self):
        old = f"<meta charset=windows-1252><p>{WORD}".encode("cp1252")
        xml = f'<?xml version="1.0" encoding="ISO-8859-15"?><html xmlns="http://www.w3.org/1999/xhtml"><body>{WORD}</body></html>'
        pages = {
            "meta.html": old,
            "equiv.htm": f'<META HTTP-EQUIV="Content-Type" CONTENT="text/html; charset=iso-8859-15"><p>{WORD}'.encode("iso8859-15"),
            "late.html": b"<head><!--%s-->" % (b" " * 3000) + old,
            "large.html": old + b"<!--%s-->" % (b" " * 600_000),
            "mark.html": f"<meta charset=windows-1252><p>{WORD}".encode("utf-8-sig"),
            "wide.html": f"<p>{WORD}".encode("utf-16"),
            "wide.txt": WORD.encode("utf-16"),
            "undeclared.html": f"<!-- <meta charset=koi8-r> --><p>{WORD}".encode(),
            "undeclared.txt": WORD.encode(),
            **{f"xml.{end}": xml.encode("iso8859-15") for end in ("html", "xhtml", "xml")},
            **{f"copied-{end}.html": old for end in COMPRESSORS},
        }
        copies = {f"{name}-{end}.html.{end}": compress(end, old) for end in COMPRESSORS for name in ("copied", "alone")}
        self.publish("pages", pages | copies)
        for path in (*pages, *(f"alone-{end}.html" for end in COMPRESSORS)):
            with self.subTest(path):
                self.assertEqual(self.open("pages", path).text, WORD)

    def test_styles_and_scripts_are_read_in_their_encodings(self):
        def style(number):
            return f'#p{number}::after {{ content: "{WORD}" }}'

        styles = [('@charset "iso-8859-15";' + style(0)).encode("iso8859-15"), style(1).encode(), style(2).encode("cp1252")]
        scripts = [f'words.push("{WORD}")'.encode(encoding) for encoding in ("utf-8", "cp1252", "utf-16")]
        page = "<meta charset=windows-1252><script>words = []</script>"
        page += "".join(f"<link rel=stylesheet href={n}.css><script src={n}.js></script><p id=p{n}></p>" for n in range(3))
        files = {f"{n}.{end}": content for end, contents in (("css", styles), ("js", scripts)) for n, content in enumerate(contents)}
        self.publish("parts", {"index.html": page.encode(), **files})
        self.open("parts")
        shown = self.ann.chromium.js("return [words, [...document.querySelectorAll('p')].map(p => getComputedStyle(p, '::after').content)]")
        self.assertEqual(shown, [[WORD] * 3, [f'"{WORD}"'] * 3])

    def test_compressed_pictures_are_shown(self):
        picture = compress("gz", PICTURE)
        pictures = {"a.svgz": picture, "B.SVGZ": picture, "plain.svgz": PICTURE, "typed.svgz": picture, "coded.svgz": picture}
        headers = b"/typed.svgz\n  Content-Type: image/svg+xml\n/coded.svgz\n  Content-Encoding: gzip\n"
        page = "".join(f"<img src={name}>" for name in pictures).encode()
        self.publish("pictures", {"index.html": page, "_headers": headers, "a.svgz.br": compress("br", picture), **pictures})
        self.open("pictures")
        self.assertEqual(self.ann.chromium.js("return [...document.images].map(image => image.naturalWidth)"), [30] * len(pictures))

    def test_voters_see_the_hosts_in_compressed_files(self):
        files = {f"a.js.{end}": compress(end, f'fetch("https://{end}.example.net/")'.encode()) for end in COMPRESSORS}
        files["a.svgz"] = compress("gz", b'<svg><image href="https://pictures.example.net/a.png"/></svg>')
        hosts = publish(self.ann, files, "hosts.solo")["findings"]["hosts"]
        self.assertEqual((hosts["loaded"]["first"], hosts["mentioned"]["first"], hosts["unsearched_files"]),
                         (["pictures.example.net"], ["br.example.net", "gz.example.net", "zst.example.net"], 0))

    def test_a_cjs_script_runs(self):
        self.publish("script", {"index.html": b"<script src=app.cjs></script>", "app.cjs": b'document.title = "ran"'})
        self.assertEqual(self.open("script").title, "ran")


lab.main()
