//! The fuzz target for the search of hosts and links in the text of a site.

use super::check_in_memory;

/// The input is a page, a style sheet and a precompressed script. A host that is found is safe to print.
pub fn run(bytes: &[u8]) {
    let hosts = check_in_memory(&[("a/b.html", bytes), ("c.css", bytes), ("d.js.gz", bytes)]).hosts;
    for host in [hosts.loaded, hosts.mentioned, hosts.blocked].iter().flat_map(|list| &list.first) {
        assert!(host.len() < 260 && host.bytes().all(|byte| byte.is_ascii_graphic()));
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "<base href=../x/><!-- a --><img srcset='ü 1x, ../%41 2x' src=\"https://a@bü.example:8/\"><script>'//c.d'</script>",
        "<style>/* a */ @import 'https://[::1]/'; a { b: url( c.CSS ) }</style> https:\\/\\/e.example",
    ];
    seeds.map(Vec::from).into()
}
