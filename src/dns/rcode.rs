//! Response codes, and their names.

use std::fmt;

use djdns_diagnostics::rcode::rcode_mnemonic;

/// A response code, extended ones included (RFC 6895 section 2.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, PartialOrd, Ord, Hash)]
pub struct Rcode(pub u16);

impl Rcode {
    pub const NOERROR: Rcode = Rcode(0);
    pub const FORMERR: Rcode = Rcode(1);
    pub const SERVFAIL: Rcode = Rcode(2);
    pub const NXDOMAIN: Rcode = Rcode(3);
    pub const NOTIMP: Rcode = Rcode(4);
    pub const REFUSED: Rcode = Rcode(5);
    /// A DNAME makes a name that is too long (RFC 6672 section 2.2).
    pub const YXDOMAIN: Rcode = Rcode(6);
    /// This server is not authoritative for the zone, or a signature is wrong (RFC 8945 section 5.2).
    pub const NOTAUTH: Rcode = Rcode(9);
    pub const BADVERS: Rcode = Rcode(16);
    /// The server cookie is invalid (RFC 7873 section 8).
    pub const BADCOOKIE: Rcode = Rcode(23);
}

impl fmt::Display for Rcode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&rcode_mnemonic(self.0))
    }
}
