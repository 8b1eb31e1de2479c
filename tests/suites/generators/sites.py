"""Small sites by real generators and frameworks. Running this file builds the missing sites in target/generators.

A site is built again when its entry changes. Only the output is kept: `public` is the site, and `cdn` has the npm packages that
its pages load from jsDelivr.
"""

import dataclasses
import hashlib
import pathlib
import shutil
import subprocess
import sys
import tempfile

CACHE = pathlib.Path(__file__).resolve().parents[3] / "target/generators"
PICTURE = '<svg xmlns="http://www.w3.org/2000/svg" width="8" height="8"><circle cx="4" cy="4" r="4"/></svg>'
FONT = '<link rel="stylesheet" href="https://fonts.googleapis.com/css2?family=Lato">'
BOOTSTRAP = "https://cdn.jsdelivr.net/npm/bootstrap@5.3.9/dist"


@dataclasses.dataclass
class Site:
    name: str
    # Shell commands that write the folder `public`.
    build: str
    sources: dict
    # The paths to visit, each with a text that the page has to show.
    pages: dict
    pypi: tuple = ()
    npm: tuple = ()
    cdn: tuple = ()
    # Caddy's `try_files`, for a site whose paths differ from its files' paths.
    try_files: str = ""

    @property
    def folder(self):
        recipe = repr((self.build, self.sources, self.pypi, self.npm, self.cdn))
        return CACHE / f"{self.name}-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"

    def make(self):
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            work, done = pathlib.Path(scratch) / "work", pathlib.Path(scratch) / "done"
            run = lambda *command: subprocess.run(command, cwd=work, check=True, stdin=subprocess.DEVNULL)
            for path, text in self.sources.items():
                (work / path).parent.mkdir(parents=True, exist_ok=True)
                (work / path).write_text(text)
            if self.pypi:
                run(sys.executable, "-m", "venv", "../venv")
                run("../venv/bin/pip", "install", "-q", "--no-compile", *self.pypi)
            npm = ("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
            if self.npm:
                (work / "package.json").write_text('{"type": "module"}')
                run(*npm, *self.npm)
            run("bash", "-ec", f'PATH="$PWD/../venv/bin:$PWD/node_modules/.bin:$PATH"\n{self.build}')
            (done / "cdn").mkdir(parents=True)
            for package in self.cdn:
                run(*npm, "--prefix", "../cdn", package)
                (work / "../cdn/node_modules" / package.split("@")[0]).rename(done / "cdn" / package)
            (work / "public").rename(done / "public")
            done.rename(self.folder)


SITES = [
    Site("mkdocs", "mkdocs build -q -d public", pypi=("mkdocs==1.6.1", "mkdocs-material==9.8.3"),
         sources={"mkdocs.yml": "site_name: Club\ntheme:\n  name: material\nplugins: [search]\n",
                  "docs/index.md": "# Welcome\n\n[The rules](rules.md) ![](dot.svg)\n", "docs/dot.svg": PICTURE,
                  "docs/rules.md": "# Rules\n\nWater the beans.\n"},
         pages={"/": "Welcome", "/rules/": "Water the beans", "/rules": "Water the beans"}),
    Site("docsify", "mv docs public", cdn=("docsify@5.0.0",),
         sources={"docs/index.html": """<!doctype html><meta charset="utf-8"><title>Club</title>
<link rel="stylesheet" href="https://cdn.jsdelivr.net/npm/docsify@5.0.0/dist/themes/core.min.css">
<div id="app"></div><script>window.$docsify = {name: "Club", loadSidebar: true}</script>
<script src="https://cdn.jsdelivr.net/npm/docsify@5.0.0/dist/docsify.min.js"></script>
<script src="https://cdn.jsdelivr.net/npm/docsify@5.0.0/dist/plugins/search.min.js"></script>""",
                  "docs/.nojekyll": "", "docs/_sidebar.md": "- [Start](/)\n- [Rules](rules.md)\n",
                  "docs/README.md": "# Welcome\n", "docs/rules.md": "# Rules\n\nWater the beans.\n"},
         pages={"/": "Welcome", "/index.html#/rules": "Water the beans"}),
    Site("hugo", "hugo --quiet --minify", cdn=("bootstrap@5.3.9",),
         sources={"config.toml": 'baseURL = "/"\ntitle = "Club"\ndisableKinds = ["taxonomy", "term"]\n',
                  "layouts/_default/baseof.html": f"""<!doctype html><meta charset="utf-8"><title>{{{{ .Title }}}}</title>{FONT}
<link rel="stylesheet" href="{BOOTSTRAP}/css/bootstrap.min.css" crossorigin="anonymous">
{{{{ with resources.Get "site.css" | fingerprint }}}}<link rel="stylesheet" href="{{{{ .RelPermalink }}}}" integrity="{{{{ .Data.Integrity }}}}">{{{{ end }}}}
<script src="{BOOTSTRAP}/js/bootstrap.bundle.min.js" crossorigin="anonymous"></script>{{{{ block "main" . }}}}{{{{ end }}}}""",
                  "layouts/_default/list.html": '{{ define "main" }}Welcome {{ range .Pages }}<a href="{{ .RelPermalink }}">{{ .Title }}</a>{{ end }}{{ end }}',
                  "layouts/_default/single.html": '{{ define "main" }}{{ .Content }}{{ end }}',
                  "assets/site.css": "body { font-family: Lato; background: url(/dot.svg) }", "static/dot.svg": PICTURE,
                  "content/gemüse.md": "---\ntitle: Gemüse\naliases: [/old]\n---\nWater the beans.\n\n{{< youtube abcdefghijk >}}\n"},
         pages={"/": "Welcome", "/gem%C3%BCse/": "Water the beans"}),
    Site("vitepress", "vitepress build docs --outDir public", npm=("vitepress@1.6.4",), try_files="{path}.html {path} {path}/",
         sources={"docs/.vitepress/config.js": 'export default {title: "Club", cleanUrls: true, themeConfig: {search: {provider: "local"}}}',
                  "docs/index.md": "# Welcome\n\n[The rules](./garden/rules)\n",
                  "docs/garden/index.md": "# The garden\n", "docs/garden/rules.md": "# Rules\n\nWater the beans.\n"},
         pages={"/": "Welcome", "/garden/": "The garden", "/garden/rules": "Water the beans"}),
    Site("vite", "vite build --logLevel error --outDir public && gzip -k public/assets/*.js",
         npm=("vite@8.4.6", "vue@3.5.48", "vue-router@4.5.1"), try_files="{path} /index.html",
         sources={"vite.config.js": 'export default {publicDir: "static"}', "static/_redirects": "/* /index.html 200\n",
                  "static/_headers": "/assets/*\n  Cache-Control: max-age=31536000, immutable\n", "static/members.json": '{"7": "Grace"}',
                  "index.html": f'<!doctype html><title>Club</title>{FONT}<div id="app"></div><script type="module" src="/main.js"></script>',
                  "site.css": "body { font-family: Lato }",
                  "main.js": """import {createApp, h} from "vue";
import {createRouter, createWebHistory, RouterView} from "vue-router";
import "./site.css";
const routes = [{path: "/", component: {render: () => "Welcome"}}, {path: "/members/:id", component: () => import("./member.js"), props: true}];
createApp({render: () => h(RouterView)}).use(createRouter({history: createWebHistory(), routes})).mount("#app");""",
                  "member.js": """const members = await (await fetch("/members.json")).json();
export default {props: ["id"], render() { return `Member ${members[this.id]}` }};"""},
         pages={"/": "Welcome", "/members/7": "Member Grace"}),
    Site("sphinx", "sphinx-build -q -d ../doctrees docs public", pypi=("sphinx==9.0.4", "furo==2025.12.19"),
         sources={"docs/conf.py": 'project = "Club"\nhtml_theme = "furo"\n',
                  "docs/index.rst": "Welcome\n=======\n\n.. toctree::\n\n   rules\n",
                  "docs/rules.rst": "Rules\n=====\n\nWater the beans :math:`n^2` times.\n"},
         pages={"/": "Welcome", "/rules.html": "Water the beans", "/search.html?q=beans": "Water the beans"}),
    Site("pelican", "pelican -q content -o public", pypi=("pelican==4.12.0", "markdown==3.11.5"),
         sources={"pelicanconf.py": 'SITENAME = "Welcome"\nTIMEZONE = "UTC"\nTHEME = "notmyidea"\nFEED_ALL_ATOM = None\n',
                  "content/rules.md": "Title: Rules\nDate: 2026-01-01\nAuthor: Ann\nTags: garden\n\nWater the beans.\n"},
         pages={"/": "Welcome", "/rules.html": "Water the beans", "/tag/garden.html": "Rules"}),
    Site("eleventy", "eleventy --quiet --input=src --output=public", npm=("@11ty/eleventy@3.1.8",),
         sources={"src/_includes/page.njk": f'<!doctype html><meta charset="utf-8"><title>Club</title>{FONT}'
                                            '<body style="font-family: Lato">{{ content | safe }}',
                  "src/index.md": "---\nlayout: page.njk\n---\nWelcome ![](https://images.example.net/dot.svg) [Rules](/rules)\n",
                  "src/rules.md": "---\nlayout: page.njk\n---\nWater the beans.\n"},
         pages={"/": "Welcome", "/rules": "Water the beans"}),
    Site("astro", "ASTRO_TELEMETRY_DISABLED=1 astro build --silent", npm=("astro@5.9.4",), try_files="{path}.html {path} {path}/",
         sources={"astro.config.js": 'export default {outDir: "public", publicDir: "static", build: {format: "file", inlineStylesheets: "never"}}',
                  "src/pages/index.astro": '---\nimport {ClientRouter} from "astro:transitions";\n---\n'
                                           '<html><head><title>Club</title><ClientRouter/></head><body>Welcome <a href="/rules">Rules</a></body></html>'
                                           "<style>a { color: green }</style>",
                  "src/pages/rules.md": "Water the beans.\n"},
         pages={"/": "Welcome", "/rules": "Water the beans"}),
    Site("hexo", "npm pkg set hexo.version=7.3.0 type=commonjs && hexo generate --silent",
         npm=("hexo@7.3.0", "hexo-theme-landscape@1.1.0", "hexo-generator-index@4.0.0", "hexo-generator-archive@2.0.0",
              "hexo-renderer-ejs@2.0.0", "hexo-renderer-marked@6.3.0", "hexo-renderer-stylus@3.0.1"),
         sources={"_config.yml": "title: Welcome\ntheme: landscape\npermalink: :title/\n",
                  "source/_posts/rules.md": "---\ntitle: Rules\ndate: 2026-01-01\n---\nWater the beans.\n"},
         pages={"/": "Welcome", "/rules/": "Water the beans", "/archives": "Rules"}),
]

if __name__ == "__main__":
    CACHE.mkdir(parents=True, exist_ok=True)
    for site in SITES:
        if not site.folder.exists():
            print(f"building {site.name}", flush=True)
            site.make()
    for old in set(CACHE.iterdir()) - {site.folder for site in SITES}:
        shutil.rmtree(old)
