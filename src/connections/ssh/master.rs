//! Owns one `ssh` control master: its options, its private directory, and its shutdown. Our options
//! are on the command line, so the operator's configuration still names hosts, keys and jump hosts
//! but cannot weaken them; nothing is ever written to the operator's files.

use super::words;
use crate::link::outcome::RemoteError;
use crate::way::Endpoint;
use crate::{link, system};
use openssh::Session;
use rmqtop_model::{FailureKind, Shown};
use rustix::io::Errno;
use rustix::process::{Pid, getuid, test_kill_process};
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// The time limit from starting `ssh` to an authenticated connection. `ConnectTimeout` bounds the
/// network part; the rest is for the login.
const CONNECT_LIMIT: Duration = link::SLOW_HOST;
/// For a host that accepts the connection, but is too slow for the usual options. The first value counts.
const PATIENT: [&str; 2] = ["ConnectTimeout=7", "ServerAliveCountMax=9"];
/// A frozen host looks the same, so only one in this many attempts waits for it.
const PATIENT_EVERY: u32 = 4;

/// Options no configuration file can override. A dead host is detected after three seconds without
/// a reply. If rmqtop is killed, the master exits by itself: its commands see the end of their
/// input, and it stops after thirty idle seconds. OpenSSH 7.4 knows them all; a `RemoteCommand` needs
/// no option against it, because `-N` opens no session.
const OPTIONS: [&str; 14] = [
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "UpdateHostKeys=no",
    "ConnectTimeout=3",
    "ConnectionAttempts=1",
    "ServerAliveInterval=1",
    "ServerAliveCountMax=2",
    "TCPKeepAlive=yes",
    "ForwardAgent=no",
    "ForwardX11=no",
    "ClearAllForwardings=yes",
    "PermitLocalCommand=no",
    "ControlPersist=30",
    // At this level it logs why a connection failed, or a port could not be reached.
    "LogLevel=INFO",
];

/// The host to reach, and the ssh configuration to use.
#[derive(Debug, Clone)]
pub(super) struct Target {
    pub(super) destination: String,
    pub(super) ssh_config: Option<PathBuf>,
}

impl Target {
    pub(super) fn error(&self, kind: FailureKind, message: impl AsRef<str>) -> RemoteError {
        RemoteError {
            destination: Shown::new(&self.destination),
            kind,
            message: Shown::new(message.as_ref()),
        }
    }
}

/// A running control master. Ends when its last owner drops it.
#[derive(Debug)]
pub(super) struct Master {
    pub(super) session: Session,
    /// The sockets of forwarded ports.
    pub(super) sockets: tokio::sync::Mutex<BTreeMap<Endpoint, PathBuf>>,
    /// How many sockets were requested, including those whose request was cancelled.
    requested: AtomicU32,
    dir: Directory,
}

impl Master {
    /// Connects and logs in. If the attempt fails or is dropped, the directory is removed.
    /// `failures` counts the attempts that have failed in a row.
    pub(super) async fn connect(target: &Target, failures: u32) -> Result<Self, RemoteError> {
        let dir = Directory::create().map_err(|error| {
            let text = format!("no private directory for the control socket: {error}");
            target.error(FailureKind::Local, text)
        })?;
        let mut is_up = Self::log_in(target, &dir, &[]).await?;
        if !is_up && failures.is_multiple_of(PATIENT_EVERY) && words::was_too_slow(&dir.read_log())
        {
            // Its lines would be taken for the reason of a later loss.
            let _emptied = fs::write(dir.log(), "");
            is_up = Self::log_in(target, &dir, &PATIENT).await?;
        }
        if !is_up {
            let (kind, message) = words::why_refused(&dir.read_log());
            return Err(target.error(kind, message));
        }
        Ok(Self {
            session: Session::resume_mux(dir.socket().into_boxed_path(), None),
            sockets: tokio::sync::Mutex::default(),
            requested: AtomicU32::new(0),
            dir,
        })
    }

    /// Starts `ssh`, and returns whether it has logged in.
    async fn log_in(
        target: &Target,
        dir: &Directory,
        overrides: &[&str],
    ) -> Result<bool, RemoteError> {
        let mut command = tokio::process::Command::from(system::command("ssh"));
        command.arg("-E").arg(dir.log()).arg("-S").arg(dir.socket());
        command.args(["-M", "-f", "-N", "-T"]);
        for option in overrides.iter().chain(&OPTIONS) {
            command.args(["-o", option]);
        }
        if let Some(file) = &target.ssh_config {
            command.arg("-F").arg(file);
        }
        command
            .args(["--", &target.destination])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .kill_on_drop(true);
        let status = tokio::time::timeout(CONNECT_LIMIT, command.status())
            .await
            .map_err(|_elapsed| {
                let text = format!("no login within {} s", CONNECT_LIMIT.as_secs());
                target.error(FailureKind::Timeout, text)
            })?
            .map_err(|error| {
                let text = format!("cannot run the ssh program: {error}");
                target.error(FailureKind::Local, text)
            })?;
        Ok(status.success())
    }

    /// Why the connection ended, as far as `ssh` logged it.
    pub(super) fn why_lost(&self) -> (FailureKind, String) {
        words::why_lost(&self.read_log())
    }

    pub(super) fn read_log(&self) -> String {
        self.dir.read_log()
    }

    /// The path for a new socket, which is removed with this connection. No path is used twice: `ssh`
    /// creates the socket even if the request is cancelled, and cannot create it again.
    pub(super) fn new_socket(&self) -> PathBuf {
        let number = self.requested.fetch_add(1, Ordering::Relaxed);
        self.dir.0.join(format!("port-{number}"))
    }
}

/// A directory that only its owner can enter, with the control socket and the log of one `ssh`.
#[derive(Debug)]
struct Directory(PathBuf);

static COUNT: AtomicU32 = AtomicU32::new(0);

impl Directory {
    fn create() -> io::Result<Self> {
        let base = runtime_base()?;
        remove_orphans(&base);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = base.join(format!("{}-{number}", std::process::id()));
        DirBuilder::new().mode(0o700).create(&path)?;
        Ok(Self(path))
    }

    fn socket(&self) -> PathBuf {
        self.0.join("master")
    }

    fn log(&self) -> PathBuf {
        self.0.join("log")
    }

    fn read_log(&self) -> String {
        let bytes = fs::read(self.log()).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

/// Ends the master, if there is one, and removes its directory.
fn remove(dir: &Path) {
    // Neither failure matters: a master that is gone need not be stopped, and the next rmqtop
    // removes a leftover directory.
    let _ended = terminate(&dir.join("master"));
    let _removed = fs::remove_dir_all(dir);
}

/// Asks a control master to end now, with all its commands: `MUX_C_TERMINATE` of OpenSSH's
/// PROTOCOL.mux. Synchronous, so that it also works while the runtime is being torn down.
fn terminate(socket: &Path) -> io::Result<()> {
    const HELLO: [u8; 12] = [0, 0, 0, 8, 0, 0, 0, 1, 0, 0, 0, 4];
    const TERMINATE: [u8; 12] = [0, 0, 0, 8, 0x10, 0, 0, 5, 0, 0, 0, 0];
    let mut stream = UnixStream::connect(socket)?;
    let limit = Some(Duration::from_millis(200));
    stream.set_write_timeout(limit)?;
    stream.set_read_timeout(limit)?;
    stream.write_all(&HELLO)?;
    stream.write_all(&TERMINATE)?;
    // The master's hello and its reply; after them it is shutting down.
    stream.read_exact(&mut [0; 24])
}

fn runtime_base() -> io::Result<PathBuf> {
    let uid = getuid().as_raw();
    let base = match std::env::var_os("XDG_RUNTIME_DIR") {
        Some(dir) if Path::new(&dir).is_absolute() => PathBuf::from(dir).join("rmqtop"),
        _ => PathBuf::from(format!("/tmp/rmqtop-{uid}")),
    };
    match DirBuilder::new().mode(0o700).create(&base) {
        Ok(()) => Ok(base),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            let found = fs::symlink_metadata(&base)?;
            if found.is_dir() && found.uid() == uid && found.mode() & 0o777 == 0o700 {
                Ok(base)
            } else {
                let text = format!(
                    "{} is not a directory of mode 0700 that belongs to this user",
                    base.display()
                );
                Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
            }
        }
        Err(error) => Err(error),
    }
}

/// Removes what a killed rmqtop left behind.
fn remove_orphans(base: &Path) {
    let Ok(entries) = fs::read_dir(base) else {
        return;
    };
    for entry in entries.flatten() {
        let name = entry.file_name();
        let pid = name
            .to_str()
            .and_then(|name| name.split_once('-'))
            .and_then(|(pid, _)| Pid::from_raw(pid.parse().ok()?));
        if let Some(pid) = pid
            && test_kill_process(pid) == Err(Errno::SRCH)
        {
            remove(&entry.path());
        }
    }
}
