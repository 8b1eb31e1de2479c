//! Objects of COM. windows-sys has no interfaces, so a caller names a method by its place in the interface's table.

#![expect(unsafe_code, reason = "COM objects are tables of functions")]

use std::{ffi::c_void, io, mem, ptr};

use windows_sys::{
    Win32::System::Com::{
        CLSCTX_INPROC_SERVER, COINIT_APARTMENTTHREADED, CoCreateInstance, CoInitializeEx,
        CoUninitialize,
    },
    core::{GUID, HRESULT},
};

/// The places of the methods of `IUnknown`, with which every interface begins.
const QUERY_INTERFACE: usize = 0;
const RELEASE: usize = 2;

/// A reference to one interface of an object.
pub(crate) struct ComObject(*mut c_void);

/// Creates an object of a class, and passes one of its interfaces to `work`.
pub(crate) fn with_object<T>(
    class: u128,
    interface: u128,
    work: impl FnOnce(&ComObject) -> io::Result<T>,
) -> io::Result<T> {
    let class = GUID::from_u128(class);
    let interface = GUID::from_u128(interface);
    let mut raw = ptr::null_mut();
    // SAFETY: the pointers outlive the calls, and the object is released before COM is. If the thread already has COM in another
    // mode, the first call fails, and that mode serves as well.
    unsafe {
        let started = CoInitializeEx(ptr::null(), COINIT_APARTMENTTHREADED.cast_unsigned());
        let created =
            CoCreateInstance(&class, ptr::null_mut(), CLSCTX_INPROC_SERVER, &interface, &mut raw);
        let result = check(created).and_then(|()| work(&ComObject(raw)));
        if started >= 0 {
            CoUninitialize();
        }
        result
    }
}

/// The result of a function that returns an `HRESULT`.
pub(crate) fn check(result: HRESULT) -> io::Result<()> {
    if result < 0 { Err(io::Error::from_raw_os_error(result)) } else { Ok(()) }
}

impl ComObject {
    /// Passes another interface of this object to `work`.
    pub(crate) fn with_interface<T>(
        &self,
        interface: u128,
        work: impl FnOnce(&ComObject) -> io::Result<T>,
    ) -> io::Result<T> {
        let interface = GUID::from_u128(interface);
        let mut raw = ptr::null_mut::<c_void>();
        // SAFETY: every interface has this method, which takes these two pointers.
        unsafe { self.call2(QUERY_INTERFACE, &raw const interface, &raw mut raw) }?;
        work(&ComObject(raw))
    }

    /// # Safety
    /// The interface has a method of the type `F` at this place.
    unsafe fn method<F>(&self, place: usize) -> F {
        // SAFETY: an object begins with the address of its table.
        unsafe { mem::transmute_copy(&*(*self.0.cast::<*const *const c_void>()).add(place)) }
    }

    /// # Safety
    /// The method at this place takes this argument, and returns an `HRESULT`.
    pub(crate) unsafe fn call1<A>(&self, place: usize, a: A) -> io::Result<()> {
        type Method<A> = unsafe extern "system" fn(*mut c_void, A) -> HRESULT;
        // SAFETY: the caller guarantees it.
        check(unsafe { self.method::<Method<A>>(place)(self.0, a) })
    }

    /// # Safety
    /// The method at this place takes these arguments, and returns an `HRESULT`.
    pub(crate) unsafe fn call2<A, B>(&self, place: usize, a: A, b: B) -> io::Result<()> {
        type Method<A, B> = unsafe extern "system" fn(*mut c_void, A, B) -> HRESULT;
        // SAFETY: the caller guarantees it.
        check(unsafe { self.method::<Method<A, B>>(place)(self.0, a, b) })
    }

    /// # Safety
    /// The method at this place takes these arguments, and returns an `HRESULT`.
    pub(crate) unsafe fn call4<A, B, C, D>(
        &self,
        place: usize,
        arguments: (A, B, C, D),
    ) -> io::Result<()> {
        type Method<A, B, C, D> = unsafe extern "system" fn(*mut c_void, A, B, C, D) -> HRESULT;
        let (a, b, c, d) = arguments;
        // SAFETY: the caller guarantees it.
        check(unsafe { self.method::<Method<A, B, C, D>>(place)(self.0, a, b, c, d) })
    }
}

impl Drop for ComObject {
    fn drop(&mut self) {
        // SAFETY: every interface has this method, and this is the only use of the reference.
        unsafe { self.method::<unsafe extern "system" fn(*mut c_void) -> u32>(RELEASE)(self.0) };
    }
}
