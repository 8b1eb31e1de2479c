//! Gateways, states of IPv6 addresses, and changes, from the IP Helper API.
#![expect(unsafe_code, reason = "no library has these functions of IP Helper")]

use std::{
    ffi::c_void,
    io,
    net::{IpAddr, SocketAddr},
    ptr, slice,
    sync::OnceLock,
};

use socket2::SockAddr;
use windows_sys::Win32::{
    NetworkManagement::IpHelper::{
        FreeMibTable, GetBestRoute2, GetUnicastIpAddressTable, MIB_IPFORWARD_ROW2,
        MIB_UNICASTIPADDRESS_ROW, NotifyRouteChange2, NotifyUnicastIpAddressChange,
    },
    Networking::WinSock::{
        AF_INET, AF_INET6, AF_UNSPEC, IpDadStateDeprecated, IpDadStatePreferred,
        IpSuffixOriginRandom, SOCKADDR_INET,
    },
};

use super::AddressState;
use crate::windows::check_code;

/// The next hop towards `destination` on an interface. `None` if the destination is on the link, as in a tunnel.
pub(super) fn gateway(interface: u32, destination: IpAddr) -> Option<IpAddr> {
    let destination = SockAddr::from(SocketAddr::new(destination, 0));
    let mut route = MIB_IPFORWARD_ROW2::default();
    let mut source = SOCKADDR_INET::default();
    let to = destination.as_ptr().cast();
    // SAFETY: the storage of the destination is larger than a `SOCKADDR_INET`. The interface's LUID and the source may be null.
    let found = unsafe {
        GetBestRoute2(ptr::null(), interface, ptr::null(), to, 0, &mut route, &mut source)
    };
    check_code(found).ok()?;
    ip(&route.NextHop).filter(|hop| !hop.is_unspecified())
}

fn ip(address: &SOCKADDR_INET) -> Option<IpAddr> {
    // SAFETY: the family is common to the variants, and names the valid one.
    unsafe {
        match address.si_family {
            AF_INET => Some(address.Ipv4.sin_addr.S_un.S_addr.to_ne_bytes().into()),
            AF_INET6 => Some(address.Ipv6.sin6_addr.u.Byte.into()),
            _ => None,
        }
    }
}

/// This machine's IPv6 addresses with their states.
pub fn ipv6_states() -> Vec<(IpAddr, AddressState)> {
    let state = |row: &MIB_UNICASTIPADDRESS_ROW| {
        let state = AddressState {
            is_tentative: ![IpDadStatePreferred, IpDadStateDeprecated].contains(&row.DadState),
            is_deprecated: row.DadState == IpDadStateDeprecated,
            is_temporary: row.SuffixOrigin == IpSuffixOriginRandom,
        };
        Some((ip(&row.Address)?, state))
    };
    let mut table = ptr::null_mut();
    // SAFETY: on success the table has `NumEntries` rows. It is freed after the last read.
    unsafe {
        if GetUnicastIpAddressTable(AF_INET6, &mut table) != 0 {
            return Vec::new();
        }
        let first = (&raw const (*table).Table).cast::<MIB_UNICASTIPADDRESS_ROW>();
        let rows = slice::from_raw_parts(first, (*table).NumEntries as usize);
        let states = rows.iter().filter_map(state).collect();
        FreeMibTable(table.cast());
        states
    }
}

/// Calls `changed` after each change of an address or a route, on a thread of the system, until the process ends.
pub(super) fn watch(changed: fn()) -> io::Result<()> {
    static CHANGED: OnceLock<fn()> = OnceLock::new();
    extern "system" fn notify<Row>(_: *const c_void, _: *const Row, _: i32) {
        if let Some(changed) = CHANGED.get() {
            changed();
        }
    }
    CHANGED.get_or_init(|| changed);
    let context = ptr::null();
    let mut handle = ptr::null_mut();
    // SAFETY: the callbacks read none of their arguments, and are never unregistered.
    unsafe {
        check_code(NotifyUnicastIpAddressChange(AF_UNSPEC, Some(notify), context, 0, &mut handle))?;
        check_code(NotifyRouteChange2(AF_UNSPEC, Some(notify), context, 0, &mut handle))
    }
}
