//! Lets a thread wait for UDP sockets and for another thread at the same time.

cfg_select! {
    unix => {
        mod unix;
        pub use self::unix::{Waiter, Waker, pair};
    }
    windows => {
        mod windows;
        pub use self::windows::{Waiter, Waker, pair};
    }
}

#[cfg(test)]
mod tests {
    use std::{net::UdpSocket, time::Duration};

    use super::*;

    #[test]
    fn only_a_dropped_waker_stops_the_waiter() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let (waker, mut waiter) = pair().unwrap();
        assert!(waiter.wait(&socket, Some(Duration::ZERO)));
        waker.wake();
        assert!(waiter.wait(&socket, None));
        drop(waker);
        assert!(!waiter.wait(&socket, None));
    }

    #[test]
    fn a_set_reports_which_sockets_have_datagrams() {
        let sockets = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let (waker, waiter) = pair().unwrap();
        let mut set = waiter.with(&mut sockets.iter());
        sockets[0].send_to(b"x", sockets[1].local_addr().unwrap()).unwrap();
        assert!(set.wait());
        assert_eq!([set.is_ready(0), set.is_ready(1)], [false, true]);
        sockets[1].recv(&mut [0]).unwrap();
        drop(waker);
        assert!(!set.wait());
    }
}
