//! Runs a parser that panics on some malformed files, without a panic message.

use std::{
    cell::Cell,
    panic::{self, AssertUnwindSafe},
    sync::Once,
};

thread_local! {
    static IS_PARSING: Cell<bool> = const { Cell::new(false) };
}

/// `None` if `parse` panics. The process's panic hook is wrapped once, and still reports every other panic of every thread.
pub(crate) fn catch_panic_silently<T>(parse: impl FnOnce() -> T) -> Option<T> {
    static HOOK_INSTALLED: Once = Once::new();
    HOOK_INSTALLED.call_once(|| {
        let report = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            if !IS_PARSING.get() {
                report(panic);
            }
        }));
    });
    IS_PARSING.set(true);
    let parsed = panic::catch_unwind(AssertUnwindSafe(parse));
    IS_PARSING.set(false);
    parsed.ok()
}
