//! The suffix `djdns.alt.`, below which every page is reachable: `www.ff.ct.djdns.alt.` is `www.ff.ct.`.
//!
//! The public DNS has no names below `alt.` (RFC 9476), so a page stays reachable there even when the public
//! DNS has the same name. Targets of aliases keep their real name, without the suffix.

use super::query_name::QueryName;

/// The suffix in wire form, the root's zero octet included.
pub const SUFFIX: &[u8] = b"\x05djdns\x03alt\x00";
/// Number of its labels.
const SUFFIX_LABEL_COUNT: usize = 2;

/// Removes the suffix. `None` when the name does not have it.
pub fn strip(name: &QueryName) -> Option<QueryName> {
    let end = name.labels().checked_sub(SUFFIX_LABEL_COUNT)?;
    (name.suffix(end) == SUFFIX).then(|| name.graft(end, &[0]))?
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn a_name_below_the_suffix_is_stripped() {
        let check = |name: &str, expect: Option<&str>| {
            let path = QueryName::from(&Name::parse(name).unwrap());
            let real = strip(&path).map(|real| real.to_name().to_string());
            assert_eq!(real.as_deref(), expect, "{name}");
        };
        check("www.FF.ct.djdns.alt.", Some("www.ff.ct."));
        check("djdns.alt.", Some("."));
        check("djdns.alt.djdns.alt.", Some("djdns.alt."));
        check("alt.", None);
        check("xdjdns.alt.", None);
        check("djdns.alt.ct.", None);
        check(".", None);
    }
}
