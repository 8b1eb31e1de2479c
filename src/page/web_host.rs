//! The names that can be hosts of the web.

use crate::name::Name;

/// Whether a name can be a gateway's domain: a host of several labels that no program takes for this machine or for an address.
pub fn is_valid_gateway_domain(name: &Name) -> bool {
    let is_number = |label: &[u8]| label.iter().all(u8::is_ascii_digit);
    Name::from_host(&name.to_host()).is_some()
        && name.labels().count() > 1
        && name.labels().all(|label| label != b"localhost")
        && !name.labels().next_back().is_some_and(is_number)
}

/// Whether a public authority certifies a host with these labels. They may have only letters, digits and inner hyphens.
pub fn is_certifiable(name: &Name) -> bool {
    name.labels().all(|label| {
        label.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'-')
            && !label.starts_with(b"-")
            && !label.ends_with(b"-")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_host_names_get_a_certificate() {
        let check = |name: &str| is_certifiable(&Name::from_host(name).unwrap());
        assert!(check("www2.our-club") && check("xn--bcher-kva.club"));
        assert!(!check("www.our_club") && !check("-a.club") && !check("a-.club"));
    }
}
