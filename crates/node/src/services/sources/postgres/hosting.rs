//! The steps that prepare a database on hosted services, where nobody is a superuser.

use serde::Deserialize;

use super::error::SourceError;

/// A service, which is recognised by a role that it creates.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
pub(super) enum HostingService {
    #[default]
    #[serde(rename = "none")]
    None,
    #[serde(rename = "rds_replication")]
    Rds,
    #[serde(rename = "cloudsqlsuperuser")]
    CloudSql,
    #[serde(rename = "supabase_admin")]
    Supabase,
    #[serde(rename = "neon_superuser")]
    Neon,
}

impl HostingService {
    pub(super) fn wrong_wal_level(self, found: &str) -> SourceError {
        let problem = format!(
            "expected the wal_level `logical`, found `{found}`; a change needs a restart of PostgreSQL"
        );
        let step = match self {
            Self::None | Self::Supabase => {
                let sql = "ALTER SYSTEM SET wal_level = logical;".into();
                return SourceError::MissingSql { problem, sql };
            }
            Self::Rds => {
                "On RDS, set rds.logical_replication to 1 in a custom parameter group (on Aurora, \
                 in that of the cluster), and reboot"
            }
            Self::CloudSql => "On Cloud SQL, turn the flag cloudsql.logical_decoding on",
            Self::Neon => {
                "On Neon, enable logical replication in the project's settings, which cannot be undone"
            }
        };
        SourceError::Server(format!("{problem}. {step}"))
    }

    pub(super) fn cannot_replicate(self, role: &str) -> SourceError {
        let problem = format!("the role {role} may not replicate");
        let sql = match self {
            Self::Rds => format!("GRANT rds_replication TO {role};"),
            Self::Neon => {
                return SourceError::Server(format!(
                    "{problem}. On Neon, use a role that was made with the console, the CLI or the API"
                ));
            }
            _ => format!("ALTER ROLE {role} REPLICATION;"),
        };
        SourceError::MissingSql { problem, sql }
    }

    /// Returns what an operator should know even if all checks pass.
    pub(super) const fn note(self) -> Option<&'static str> {
        match self {
            Self::Supabase => {
                Some("on Supabase, use the direct address: without IPv6, it needs the IPv4 add-on")
            }
            Self::Neon => Some(
                "Neon does not scale to zero while a node reads it, and may drop a slot that \
                 nobody has read for about 40 hours",
            ),
            _ => None,
        }
    }
}
