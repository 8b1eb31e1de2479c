//! Keeps what this process has inherited, such as sockets and pipes, from its child processes.

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod windows;
        pub use windows::*;
    }
}
