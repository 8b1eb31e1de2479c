//! Services through the crate windows-service.

use std::{
    io,
    path::Path,
    ptr,
    sync::{
        Mutex, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_base::util::mutex::lock;
use windows_registry::LOCAL_MACHINE;
use windows_service::{
    service::{
        Service, ServiceAccess, ServiceAction, ServiceActionType, ServiceControl,
        ServiceControlAccept, ServiceErrorControl, ServiceExitCode, ServiceFailureActions,
        ServiceFailureResetPeriod, ServiceInfo, ServiceStartType, ServiceState, ServiceStatus,
        ServiceType,
    },
    service_control_handler::{self, ServiceControlHandlerResult, ServiceStatusHandle},
    service_dispatcher,
    service_manager::{ServiceManager, ServiceManagerAccess},
};
use windows_sys::Win32::{
    Foundation::{
        ERROR_FAILED_SERVICE_CONTROLLER_CONNECT, ERROR_INVALID_LEVEL,
        ERROR_SERVICE_ALREADY_RUNNING, ERROR_SERVICE_DOES_NOT_EXIST,
        ERROR_SERVICE_MARKED_FOR_DELETE,
    },
    System::Services::{
        ChangeServiceConfig2W, SERVICE_CONFIG_REQUIRED_PRIVILEGES_INFO,
        SERVICE_REQUIRED_PRIVILEGES_INFOW,
    },
    UI::Shell::DeleteProfileW,
};

use super::ServicePathAccess;
use crate::{
    limits::SERVICE_CHANGE_TIMEOUT,
    permissions, signals,
    windows::{Sid, check, wide},
};

const WINDOWS_NT: &str = r"SOFTWARE\Microsoft\Windows NT\CurrentVersion";

/// The directory of programs, which only administrators can write. Every user can change the variable `%ProgramFiles%`.
pub(crate) fn program_files() -> io::Result<String> {
    let key = LOCAL_MACHINE.open(r"SOFTWARE\Microsoft\Windows\CurrentVersion")?;
    Ok(key.get_string("ProgramFilesDir")?)
}

/// The path of a program of Windows. A search would also find a file next to djdns.exe, such as in the Downloads folder.
pub fn system_program(name: &str) -> io::Result<String> {
    let key = LOCAL_MACHINE.open(WINDOWS_NT)?;
    Ok(format!(r"{}\System32\{name}.exe", key.get_string("SystemRoot")?))
}

/// Whether a service has a process. `None` if the service is not installed. Every user may ask.
pub fn is_running(name: &str) -> io::Result<Option<bool>> {
    let Some(service) = open(name, ServiceAccess::QUERY_STATUS)? else { return Ok(None) };
    Ok(Some(service.query_status().map_err(cause)?.current_state != ServiceState::Stopped))
}

/// Creates or updates a service that starts with the machine, and again after it fails.
///
/// A privileged service runs as LocalSystem. Any other service runs as its virtual account, `NT SERVICE\<name>`.
pub fn install(
    name: &str,
    description: &str,
    command: &[String],
    is_privileged: bool,
    restart_delay: Duration,
) -> io::Result<()> {
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let info = ServiceInfo {
        name: name.into(),
        display_name: name.into(),
        service_type: ServiceType::OWN_PROCESS,
        start_type: ServiceStartType::AutoStart,
        error_control: ServiceErrorControl::Normal,
        executable_path: program.into(),
        launch_arguments: arguments.iter().map(Into::into).collect(),
        dependencies: Vec::new(),
        account_name: (!is_privileged).then(|| format!(r"NT SERVICE\{name}").into()),
        account_password: None,
    };
    // A restart as failure action needs the right to start.
    let access = ServiceAccess::CHANGE_CONFIG | ServiceAccess::START;
    let service = match open(name, access)? {
        Some(service) => service.change_config(&info).map(|()| service),
        None => manager(ServiceManagerAccess::CREATE_SERVICE)?.create_service(&info, access),
    };
    let service = service.map_err(cause)?;
    service.set_description(description).map_err(cause)?;
    // Windows repeats the last action for all later failures.
    let restart = ServiceAction { action_type: ServiceActionType::Restart, delay: restart_delay };
    let actions = ServiceFailureActions {
        reset_period: ServiceFailureResetPeriod::Never,
        reboot_msg: None,
        command: None,
        actions: Some(vec![restart]),
    };
    service.update_failure_actions(actions).map_err(cause)?;
    // Wine does not have the next two settings.
    let after_errors = service.set_failure_actions_on_non_crash_failures(true).map_err(cause);
    ignoring(ERROR_INVALID_LEVEL, after_errors)?;
    if is_privileged { Ok(()) } else { ignoring(ERROR_INVALID_LEVEL, limit_privileges(&service)) }
}

/// By default a service may impersonate its clients, by which it could become LocalSystem.
#[expect(unsafe_code, reason = "windows-service does not have this setting")]
fn limit_privileges(service: &Service) -> io::Result<()> {
    // With this privilege the service reaches a directory whose parents it may not read.
    let mut names = wide("SeChangeNotifyPrivilege")?;
    names.push(0);
    let info = SERVICE_REQUIRED_PRIVILEGES_INFOW { pmszRequiredPrivileges: names.as_mut_ptr() };
    let level = SERVICE_CONFIG_REQUIRED_PRIVILEGES_INFO;
    // SAFETY: the handle is open, the structure belongs to the level, and its list ends with two NULs.
    check(unsafe { ChangeServiceConfig2W(service.raw_handle(), level, (&raw const info).cast()) })
}

/// Removes a service, if it is installed, and the user profile that Windows has created for its virtual account.
pub fn uninstall(name: &str) -> io::Result<()> {
    let Some(service) = open(name, ServiceAccess::DELETE)? else { return Ok(()) };
    // This fails if there is no profile, or Windows has not unloaded it yet. djdns stores nothing there.
    let _ = delete_profile(Sid::for_service(name));
    ignoring(ERROR_SERVICE_MARKED_FOR_DELETE, service.delete().map_err(cause))
}

/// Looks for the profile first, because wine has no profiles of services and aborts in `DeleteProfileW`.
#[expect(unsafe_code, reason = "std has no access to user profiles")]
fn delete_profile(account: Sid) -> io::Result<()> {
    LOCAL_MACHINE.open(format!(r"{WINDOWS_NT}\ProfileList\{account}"))?;
    let account = wide(account.to_string())?;
    // SAFETY: the text ends with a NUL. Without a path and a computer, Windows looks both up.
    check(unsafe { DeleteProfileW(account.as_ptr(), ptr::null(), ptr::null()) })
}

pub fn start(name: &str) -> io::Result<()> {
    let service = open(name, ServiceAccess::START)?.ok_or(io::ErrorKind::NotFound)?;
    ignoring(ERROR_SERVICE_ALREADY_RUNNING, service.start::<&str>(&[]).map_err(cause))
}

/// Does not wait. Fails while the service is starting or stopping.
pub fn request_stop(name: &str) -> io::Result<()> {
    let service = open(name, ServiceAccess::STOP)?.ok_or(io::ErrorKind::NotFound)?;
    service.stop().map(drop).map_err(cause)
}

/// Gives the virtual account of a service access to a path. `None` removes the access.
pub fn set_access(name: &str, path: &Path, access: Option<ServicePathAccess>) -> io::Result<()> {
    let account = Sid::for_service(name);
    match access {
        Some(ServicePathAccess::Full) => permissions::share_dir(path, account),
        Some(ServicePathAccess::ReadFiles) => permissions::share_files_in(path, account),
        None => permissions::unshare_dir(path, account),
    }
}

fn manager(access: ServiceManagerAccess) -> io::Result<ServiceManager> {
    ServiceManager::local_computer(None::<&str>, ServiceManagerAccess::CONNECT | access)
        .map_err(cause)
}

fn open(name: &str, access: ServiceAccess) -> io::Result<Option<Service>> {
    match manager(ServiceManagerAccess::CONNECT)?.open_service(name, access).map_err(cause) {
        Err(error) if has_code(&error, ERROR_SERVICE_DOES_NOT_EXIST) => Ok(None),
        opened => opened.map(Some),
    }
}

/// The crate's own text does not include the system's error.
fn cause(error: windows_service::Error) -> io::Error {
    match error {
        windows_service::Error::Winapi(error) => error,
        other => io::Error::other(other.to_string()),
    }
}

fn has_code(error: &io::Error, code: u32) -> bool {
    error.raw_os_error() == Some(code.cast_signed())
}

fn ignoring(code: u32, result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if has_code(&error, code) { Ok(()) } else { Err(error) })
}

type ServiceMainFn = Box<dyn FnOnce() -> bool + Send>;

/// The arguments of [`service_main`]. Windows passes it no pointer.
static WORK: Mutex<Option<(&'static str, ServiceMainFn)>> = Mutex::new(None);
static STATUS: OnceLock<ServiceStatusHandle> = OnceLock::new();
static HAS_SUCCEEDED: AtomicBool = AtomicBool::new(false);

/// Runs `work` as the service with this name, and returns whether it succeeded. Requests to stop or reload reach the work through
/// [`signals`].
///
/// # Errors
/// [`io::ErrorKind::NotConnected`] if the service control manager has not started this process.
pub fn run(name: &'static str, work: impl FnOnce() -> bool + Send + 'static) -> io::Result<bool> {
    *lock(&WORK) = Some((name, Box::new(work)));
    match service_dispatcher::start(name, service_main).map_err(cause) {
        Err(error) if has_code(&error, ERROR_FAILED_SERVICE_CONTROLLER_CONNECT) => {
            Err(io::ErrorKind::NotConnected.into())
        }
        started => started.map(|()| HAS_SUCCEEDED.load(Ordering::SeqCst)),
    }
}

extern "system" fn service_main(_count: u32, _arguments: *mut *mut u16) {
    let Some((name, work)) = lock(&WORK).take() else { return };
    let Ok(handle) = service_control_handler::register(name, on_control) else { return };
    let _ = STATUS.set(handle);
    report(ServiceState::Running, ServiceExitCode::NO_ERROR);
    let has_succeeded = work();
    HAS_SUCCEEDED.store(has_succeeded, Ordering::SeqCst);
    let code = match has_succeeded {
        true => ServiceExitCode::NO_ERROR,
        false => ServiceExitCode::ServiceSpecific(1),
    };
    report(ServiceState::Stopped, code);
}

fn on_control(control: ServiceControl) -> ServiceControlHandlerResult {
    match control {
        ServiceControl::Stop | ServiceControl::Shutdown => {
            report(ServiceState::StopPending, ServiceExitCode::NO_ERROR);
            signals::request_stop();
        }
        ServiceControl::ParamChange => signals::request_reload(),
        ServiceControl::Interrogate => {}
        _ => return ServiceControlHandlerResult::NotImplemented,
    }
    ServiceControlHandlerResult::NoError
}

fn report(state: ServiceState, exit_code: ServiceExitCode) {
    let controls = ServiceControlAccept::STOP
        | ServiceControlAccept::SHUTDOWN
        | ServiceControlAccept::PARAM_CHANGE;
    let (controls_accepted, checkpoint, wait_hint) = match state {
        ServiceState::Running => (controls, 0, Duration::ZERO),
        ServiceState::StopPending => (ServiceControlAccept::empty(), 1, SERVICE_CHANGE_TIMEOUT),
        _ => (ServiceControlAccept::empty(), 0, Duration::ZERO),
    };
    let status = ServiceStatus {
        service_type: ServiceType::OWN_PROCESS,
        current_state: state,
        controls_accepted,
        exit_code,
        checkpoint,
        wait_hint,
        process_id: None,
    };
    // A service has no other way to reach its manager.
    let _ = STATUS.get().map(|handle| handle.set_service_status(status));
}
