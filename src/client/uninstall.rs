//! Removes djdns from this machine.
