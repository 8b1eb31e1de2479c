//! The fuzz target for the search of hosts, links and the encoding in the text of a site.

use super::check_in_memory;
use crate::charset;

/// The input is a page, a style sheet and a script in each compression. A host that is found is safe to print.
pub fn run(bytes: &[u8]) {
    let paths = ["a/b.html", "c.css", "d.js.br", "d.js.gz", "d.js.zst"];
    let hosts = check_in_memory(&paths.map(|path| (path, bytes))).hosts;
    for media_type in ["text/html", "text/css"] {
        charset::detect_encoding(media_type, bytes);
    }
    for host in [hosts.loaded, hosts.mentioned, hosts.blocked].iter().flat_map(|list| &list.first) {
        assert!(host.len() < 260 && host.bytes().all(|byte| byte.is_ascii_graphic()));
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "<base href=../x/><!-- a --><img srcset='ü 1x, ../%41 2x' src=\"https://a@bü.example:8/\"><script>'//c.d'</script>",
        "<?xml encoding='gbk'?><meta http-equiv=content-type content='a; charset=sjis'>",
        "<style>/* a */ @import 'https://[::1]/'; a { b: url( c.CSS ) }</style> https:\\/\\/e.example",
    ];
    seeds.map(Vec::from).into()
}
