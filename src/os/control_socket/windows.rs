//! The control socket on Windows: a named pipe for local clients.
//!
//! Every user may create a pipe with any free name. So the name has a random part, which the daemon writes to the file
//! `control.sock` once it owns the pipe. That file outlasts a crash, so a client also checks the owner of the pipe, and permits
//! no impersonation. The other part of the name stands for the directory, so that a copy of the directory leads to no daemon.
//!
//! The pipe admits the daemon's user, the system, administrators, and the users who may write the data directory at the start.
//!
//! After a crash, another user can create a pipe with the daemon's name. Commands then fail until the daemon is restarted.

#![expect(unsafe_code, reason = "std has no named pipes and no access tokens")]

use std::{
    fs::{self, File},
    hash::{BuildHasher, RandomState},
    io::{self, Read, Write},
    os::windows::{
        fs::OpenOptionsExt,
        io::{AsHandle, AsRawHandle, BorrowedHandle, OwnedHandle},
    },
    path::{self, Path},
    ptr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use sha2::{Digest, Sha256};
use windows_sys::Win32::{
    Foundation::{ERROR_PIPE_BUSY, ERROR_SEM_TIMEOUT},
    Security::{CheckTokenMembership, RevertToSelf, TOKEN_QUERY},
    Storage::FileSystem::{
        FILE_FLAG_FIRST_PIPE_INSTANCE, FILE_FLAG_OVERLAPPED, FILE_GENERIC_READ, FILE_WRITE_DATA,
        PIPE_ACCESS_DUPLEX, SECURITY_IDENTIFICATION,
    },
    System::{
        Pipes::{
            CreateNamedPipeW, ImpersonateNamedPipeClient, PIPE_REJECT_REMOTE_CLIENTS,
            PIPE_TYPE_BYTE, PIPE_UNLIMITED_INSTANCES, WaitNamedPipeW,
        },
        Threading::{EVENT_MODIFY_STATE, GetCurrentThread, OpenThreadToken},
    },
};

use super::{
    directory_of,
    pipe::{BUFFER_BYTES, Pipe, has_code, milliseconds},
};
use crate::{
    file_names, permissions, signals,
    signals::SignalRequest,
    users,
    windows::{SecurityDescriptor, Sid, check, is_elevated, owned, wide},
};

/// The rights of a client. `GENERIC_WRITE` would also let it create instances of the pipe, and so pose as the daemon.
const CLIENT_RIGHTS: u32 = FILE_GENERIC_READ | FILE_WRITE_DATA;
/// They may use and stop every daemon.
const OPERATORS: [Sid; 2] = [Sid::SYSTEM, Sid::ADMINISTRATORS];
/// The length of the random part of a name, in hexadecimal digits.
const TOKEN_DIGITS: usize = 32;
/// How often other clients may take the free instance first (choice: far more than run at one time).
const OPEN_TRIES: usize = 1000;

/// Why a client is rejected.
pub const OTHER_USER: &str =
    "the daemon accepts commands only from users who may write its data directory";

/// The pipe of a daemon.
pub struct Listener {
    name: Vec<u16>,
    security: SecurityDescriptor,
    /// The instance for the next client. There always is one, so that the name never becomes free.
    next: Mutex<Pipe>,
}

/// A connection between a command and the daemon.
pub struct Stream(Arc<Pipe>);

impl Stream {
    /// Whether the daemon accepts requests from this client. Windows has checked it against the pipe's access list.
    pub fn is_permitted(&self) -> bool {
        true
    }

    /// The [`user_number`] of the client. It is 0 for another user with administrator rights, as after sudo. Windows reports it only
    /// after data was read.
    pub fn peer_user(&self) -> io::Result<u32> {
        let token = self.0.with_handle(client_token)?;
        let user = Sid::from_token(token.as_handle())?;
        let group = Sid::ADMINISTRATORS;
        let mut is_admin = 0;
        // SAFETY: the token is an open impersonation token, and both pointers outlive the call.
        check(unsafe {
            CheckTokenMembership(token.as_raw_handle(), group.as_ptr(), &mut is_admin)
        })?;
        Ok(if is_admin != 0 && user != Sid::current()? { 0 } else { user_number(user) })
    }

    /// Limits the time of each read and write.
    pub fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.0.set_timeout(Some(timeout));
        Ok(())
    }

    /// Lets reads and writes wait without a limit.
    pub fn clear_timeout(&self) -> io::Result<()> {
        self.0.set_timeout(None);
        Ok(())
    }

    /// Ends the connection for all its handles.
    pub fn shut_down(&self) {
        self.0.close();
    }

    /// A second handle to the same connection.
    pub fn try_clone(&self) -> io::Result<Stream> {
        Ok(Stream(self.0.clone()))
    }
}

impl Read for Stream {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into)
    }
}

impl Write for Stream {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        self.0.write(data)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Opens the access token of a pipe's client. A service may not open the client's process.
fn client_token(pipe: BorrowedHandle<'_>) -> io::Result<OwnedHandle> {
    let mut token = ptr::null_mut();
    // SAFETY: the pipe is open, and on success `token` is a new handle. The thread gets its own identity back.
    unsafe {
        check(ImpersonateNamedPipeClient(pipe.as_raw_handle()))?;
        let opened = check(OpenThreadToken(GetCurrentThread(), TOKEN_QUERY, 1, &mut token));
        let token = opened.and_then(|()| owned(token));
        // After an error the caller ends the connection's thread.
        check(RevertToSelf()).and(token)
    }
}

/// Waits for the next client.
pub fn accept(listener: &Listener) -> io::Result<Stream> {
    let mut next = listener.next.lock().unwrap_or_else(PoisonError::into_inner);
    let connected = next.wait_for_client();
    let free = create_instance(&listener.name, &listener.security, 0)?;
    let taken = std::mem::replace(&mut *next, free);
    connected.map(|()| Stream(Arc::new(taken)))
}

/// A listener for a task. A thread of the runtime's pool has the pipe while it waits for a client.
pub struct AsyncListener(Option<Listener>);

impl AsyncListener {
    pub fn new(listener: Listener) -> io::Result<AsyncListener> {
        Ok(AsyncListener(Some(listener)))
    }

    /// Waits for the next client. Its stream blocks.
    pub async fn accept(&mut self) -> io::Result<Stream> {
        let listener = self.0.take().ok_or(io::ErrorKind::NotConnected)?;
        let waiting = tokio::task::spawn_blocking(move || (accept(&listener), listener));
        let (accepted, listener) = waiting.await?;
        self.0 = Some(listener);
        accepted
    }
}

/// Creates the pipe for this path in a data directory.
pub fn bind(path: &Path) -> io::Result<Listener> {
    // The keys of the hasher come from the system's random generator.
    let random = RandomState::new();
    let token = format!("{:016x}{:016x}", random.hash_one(0), random.hash_one(1));
    let daemon = daemon_name(path, &token)?;
    let user = Sid::current()?;
    let clients = clients(path);
    // Clients trust the administrators as a group, but do not know its members.
    let owner = if is_elevated() { Sid::ADMINISTRATORS } else { user };
    let admit = |rights, users: &[Sid]| {
        SecurityDescriptor::from_sddl(&format!("O:{owner}{}", access_list(user, rights, users)))
    };
    // The events come first, because every user can list the names of pipes.
    signals::accept(&daemon, SignalRequest::Reload, &admit(EVENT_MODIFY_STATE, &clients)?)?;
    signals::accept(&daemon, SignalRequest::Stop, &admit(EVENT_MODIFY_STATE, &OPERATORS)?)?;
    let name = wide(pipe_name(&daemon))?;
    let security = admit(CLIENT_RIGHTS, &clients)?;
    let next = Mutex::new(create_instance(&name, &security, FILE_FLAG_FIRST_PIPE_INSTANCE)?);
    // A new file belongs to this process.
    remove(path);
    fs::write(path, token)?;
    Ok(Listener { name, security, next })
}

/// Removes what [`bind`] has left in the file system.
pub fn remove(path: &Path) {
    let _ = fs::remove_file(path);
}

fn create_instance(name: &[u16], security: &SecurityDescriptor, flags: u32) -> io::Result<Pipe> {
    let attributes = security.attributes();
    // SAFETY: the name ends with a NUL, the descriptor outlives the call, and the result is invalid or a new handle.
    Pipe::new(unsafe {
        owned(CreateNamedPipeW(
            name.as_ptr(),
            PIPE_ACCESS_DUPLEX | FILE_FLAG_OVERLAPPED | flags,
            PIPE_TYPE_BYTE | PIPE_REJECT_REMOTE_CLIENTS,
            PIPE_UNLIMITED_INSTANCES,
            BUFFER_BYTES,
            BUFFER_BYTES,
            0,
            &attributes,
        ))
    }?)
}

fn pipe_name(daemon: &str) -> String {
    format!(r"\\.\pipe\{daemon}")
}

/// The name of a daemon's pipe and events.
fn daemon_name(path: &Path, token: &str) -> io::Result<String> {
    let dir = directory_of(path);
    // Some drivers of RAM disks and network drives cannot resolve a path, and a service may be denied the directories above.
    let dir = file_names::real_path(dir).or_else(|_| path::absolute(dir))?;
    let digest = Sha256::digest(dir.to_string_lossy().to_uppercase());
    Ok(format!("djdns-{}-{token}", data_encoding::HEXLOWER.encode(&digest[..8])))
}

/// The accounts and groups that may send commands. If the directory has no readable access list, its users are not among them.
fn clients(path: &Path) -> Vec<Sid> {
    let mut clients = permissions::users_of_dir(directory_of(path)).unwrap_or_default();
    clients.extend(OPERATORS);
    clients
}

/// An access list in SDDL, with all rights for the daemon's user.
fn access_list(daemon: Sid, rights: u32, clients: &[Sid]) -> String {
    let entries = clients.iter().map(|client| format!("(A;;{rights:#x};;;{client})"));
    format!("D:P(A;;GA;;;{daemon}){}", entries.collect::<String>())
}

/// Connects to the pipe for this path. Returns `None` if no daemon listens.
///
/// The timeout also applies to connecting: a stopped process creates no instance for the next client.
pub fn connect(path: &Path, timeout: Duration) -> io::Result<Option<Stream>> {
    let Some((token, author)) = read_token(path)? else { return Ok(None) };
    let Some(pipe) = open_pipe(&pipe_name(&daemon_name(path, &token)?), timeout)? else {
        return Ok(None);
    };
    let Some(owner) = SecurityDescriptor::from_handle(pipe.as_handle())?.owner() else {
        return Ok(None);
    };
    if Some(owner) != author && owner != Sid::current()? && !clients(path).contains(&owner) {
        return Ok(None);
    }
    let pipe = Pipe::new(pipe.into())?;
    pipe.set_timeout(Some(timeout));
    Ok(Some(Stream(Arc::new(pipe))))
}

/// Only Linux looks at the daemon's process, to find out how it was started.
pub fn peer_process(_: &Stream) -> Option<u32> {
    None
}

/// Sends a request to the daemon at the other end of a connection that [`connect`] has made for this path.
pub fn signal(path: &Path, _: &Stream, request: SignalRequest) -> io::Result<()> {
    let (token, _) = read_token(path)?.ok_or(io::ErrorKind::NotFound)?;
    signals::send(&daemon_name(path, &token)?, request)
}

/// The random part of the pipe's name, and the owner of the file. `None` if no daemon on Windows has written the file.
fn read_token(path: &Path) -> io::Result<Option<(String, Option<Sid>)>> {
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied && !path.is_dir() => {
            return Err(error);
        }
        Err(_) => return Ok(None),
    };
    let mut token = String::new();
    let is_token = (&file).take(TOKEN_DIGITS as u64 + 1).read_to_string(&mut token).is_ok()
        && token.len() == TOKEN_DIGITS
        && token.bytes().all(|digit| digit.is_ascii_hexdigit());
    let author =
        SecurityDescriptor::from_handle(file.as_handle()).ok().and_then(|file| file.owner());
    Ok(is_token.then_some((token, author)))
}

fn open_pipe(name: &str, timeout: Duration) -> io::Result<Option<File>> {
    let mut options = File::options();
    options.access_mode(CLIENT_RIGHTS).custom_flags(FILE_FLAG_OVERLAPPED);
    // The server may learn who the client is, but cannot act as the client.
    options.security_qos_flags(SECURITY_IDENTIFICATION);
    let wide_name = wide(name)?;
    for _ in 0..OPEN_TRIES {
        match options.open(name) {
            Err(error) if has_code(&error, ERROR_PIPE_BUSY) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            result => return result.map(Some),
        }
        // SAFETY: the name ends with a NUL.
        let waited = check(unsafe { WaitNamedPipeW(wide_name.as_ptr(), milliseconds(timeout)) });
        if waited.is_err_and(|error| has_code(&error, ERROR_SEM_TIMEOUT)) {
            break;
        }
    }
    Err(io::ErrorKind::TimedOut.into())
}

/// Whether a user may connect to this process's pipe. Membership of a group is not looked up.
pub(crate) fn is_open_to(path: &Path, user: Sid) -> bool {
    Sid::current().is_ok_and(|own| own == user) || clients(path).contains(&user)
}

/// The number of a user in the control protocol and in stored agents: 0 for the system, or else a hash above all typical Unix ids.
pub fn user_number(user: Sid) -> u32 {
    let digest = Sha256::digest(user.to_string());
    match user == users::ROOT {
        true => 0,
        false => u32::from_be_bytes([digest[0] | 0x80, digest[1], digest[2], digest[3]]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_daemon_may_create_instances() {
        let list = access_list(Sid::SYSTEM, CLIENT_RIGHTS, &[Sid::ADMINISTRATORS]);
        assert_eq!(list, "D:P(A;;GA;;;S-1-5-18)(A;;0x12008b;;;S-1-5-32-544)");
    }

    #[test]
    fn each_start_has_another_pipe() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("control.sock");
        let first = bind(&path).unwrap();
        let second = bind(&path).unwrap();
        assert_ne!(first.name, second.name);
        drop(second);
        assert!(connect(&path, Duration::from_secs(60)).unwrap().is_none());
    }
}
