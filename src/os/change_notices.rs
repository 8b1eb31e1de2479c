//! Lets a task sleep until a file, the mounts or the wall clock may have changed. Other systems than Linux have to poll.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        pub use self::linux::ChangeNotices;
    }
    _ => {
        mod portable;
        pub use self::portable::ChangeNotices;
    }
}
