//! The places from which a missing program can come.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::packages::{self, system, unpack};
use crate::{shell, tool};

/// A way to get a program.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Origin {
    /// A package of the system's release, which is unpacked into `target/tools`.
    Unpacked(&'static str),
    /// A package of Debian unstable, which is unpacked there too. `folder` has its programs.
    Unstable { package: &'static str, folder: &'static str },
    /// A package of conda-forge, which micromamba puts there.
    Conda { package: &'static str, version: &'static str },
    /// Packages that are installed into the system.
    Installed(&'static [&'static str]),
    /// The same for a browser, which Ubuntu has only as a snap.
    Browser(&'static [&'static str]),
}

impl Origin {
    /// Returns true if this machine and its user can get programs in this way.
    pub(super) fn is_usable(self) -> bool {
        let has = |program| shell::find(program).is_some();
        let is_ubuntu =
            || fs::read_to_string("/etc/os-release").is_ok_and(|text| text.contains("ubuntu"));
        match self {
            Self::Unpacked(_) => has("apt-get"),
            Self::Unstable { .. } => has("apt-get") && Path::new(unpack::DEBIAN_KEYS).exists(),
            Self::Conda { .. } => has("micromamba"),
            Self::Installed(_) => system::can_install(),
            Self::Browser(_) => system::can_install() && !is_ubuntu(),
        }
    }

    pub(super) fn fetch(self) -> Result<()> {
        match self {
            Self::Unpacked(package) => unpack::with_dependencies(package),
            Self::Unstable { package, .. } => unpack::from_unstable(package),
            Self::Conda { package, version } => {
                packages::from_conda(&tool::private_root(), package, version)
            }
            Self::Installed(_) | Self::Browser(_) => system::install(&self.system_packages()),
        }
    }

    /// Returns the folder with the fetched programs, unless they are installed into the system.
    pub(super) fn folder(self) -> Option<PathBuf> {
        let tools = tool::private_root();
        match self {
            Self::Unpacked(package) => Some(tools.join(package).join(unpack::LAUNCHERS)),
            Self::Unstable { package, folder } => Some(tools.join(package).join(folder)),
            Self::Conda { package, version } => {
                Some(packages::conda_programs(&tools, package, version))
            }
            Self::Installed(_) | Self::Browser(_) => None,
        }
    }

    /// Returns the packages that it installs into the system.
    pub(crate) fn system_packages(self) -> Vec<&'static str> {
        match self {
            // A browser depends on a session bus. The one that apt would choose brings systemd.
            Self::Browser(packages) if shell::find("dbus-daemon").is_none() => {
                [packages, &["dbus-x11"]].concat()
            }
            Self::Installed(packages) | Self::Browser(packages) => packages.to_vec(),
            Self::Unpacked(_) | Self::Unstable { .. } | Self::Conda { .. } => Vec::new(),
        }
    }

    /// Says where the program comes from, and where it goes.
    pub(crate) const fn description(self) -> &'static str {
        match self {
            Self::Unpacked(_) => "downloaded by apt, and unpacked into target/tools",
            Self::Unstable { .. } => "from Debian unstable, unpacked into target/tools",
            Self::Conda { .. } => "from conda-forge, into target/tools",
            Self::Installed(_) | Self::Browser(_) => "installed into the system by apt",
        }
    }
}
