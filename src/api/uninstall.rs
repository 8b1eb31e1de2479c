//! What removing djdns from this machine would do, as plain data.
