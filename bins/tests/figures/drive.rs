//! A small disk with a real file system, which can be made slow. It takes root, loop devices, and
//! the `blkio` controller of cgroups v1.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

const LIMITS: &str = "/sys/fs/cgroup/blkio/blkio.throttle.write_iops_device";

/// Mounted as long as this value lives.
#[derive(Debug)]
pub(crate) struct Drive {
    pub(crate) dir: PathBuf,
    /// `major:minor` of its loop device.
    device: String,
}

impl Drive {
    pub(crate) fn at(dir: PathBuf, megabytes: usize) -> Self {
        fs::create_dir_all(&dir).unwrap();
        let script = r#"truncate -s "$1M" "$0.image" && mkfs.ext4 -q -m 0 "$0.image" &&
            mount -o loop "$0.image" "$0" && rmdir "$0/lost+found" && mountpoint -d "$0""#;
        let mut made = Command::new("sh");
        let made = made.args(["-c", script]).arg(&dir).arg(megabytes.to_string()).output().unwrap();
        assert!(made.status.success(), "{made:?}");
        Self { dir, device: String::from_utf8(made.stdout).unwrap().trim().to_owned() }
    }

    /// It takes so many writes a second, or any number.
    pub(crate) fn limit(&self, writes: Option<u64>) {
        fs::write(LIMITS, format!("{} {}", self.device, writes.unwrap_or(0))).unwrap();
    }
}

impl Drop for Drive {
    fn drop(&mut self) {
        // The limit would outlive the mount, and slow whoever gets the device next.
        let _ = fs::write(LIMITS, format!("{} 0", self.device));
        let _ = Command::new("umount").arg("-l").arg(&self.dir).output();
    }
}
