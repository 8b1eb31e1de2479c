//! Lets a task wait for the datagrams of a socket, which is also read and written outside the runtime.
//!
//! The socket is registered with the runtime only between `start` and `stop`.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        pub use self::linux::ReadWatch;
    }
    _ => {
        mod portable;
        pub use self::portable::ReadWatch;
    }
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, io, net::UdpSocket, sync::Arc};

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_restarted_watch_sees_earlier_datagrams() {
        let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").unwrap());
        socket.set_nonblocking(true).unwrap();
        let mut watch = ReadWatch::new(&socket).unwrap();
        for _ in 0..2 {
            socket.send_to(b"x", socket.local_addr().unwrap()).unwrap();
            watch.start().unwrap();
            poll_fn(|context| watch.poll_ready(context)).await;
            let read = || watch.try_read(|| socket.recv(&mut [0]).map(drop));
            read().unwrap();
            assert_eq!(read().unwrap_err().kind(), io::ErrorKind::WouldBlock);
            assert!(poll_fn(|context| watch.poll_ready(context)).now_or_never().is_none());
            watch.stop();
            assert!(!watch.is_started());
        }
    }
}
