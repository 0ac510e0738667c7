//! Subcommands of `baton pki`.

use super::values::{dpid, node_id};
use baton_pki::certificate::{Identity, Role, Serial, node_name};
use baton_pki::issuer::Authority;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use openflow::Dpid;
use rustls::pki_types::ServerName;
use state::{Refusal, is_tenant};
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum PkiVerb {
    /// Create three certificate authorities: one for nodes, one for switches, one for people
    ///
    /// Anyone with a CA key can impersonate anyone. Keep DIR/ca where only you can read it.
    #[command(after_help = "Examples:
  baton pki init
  baton pki init /secure/pki --days 1825")]
    Init {
        /// Folder to create
        #[arg(env = "BATON_PKI", default_value = "pki", hide_env_values = true)]
        dir: PathBuf,
        /// Validity in days
        #[arg(long, default_value_t = AUTHORITY_DAYS, value_parser = days())]
        days: u32,
        /// Only check whether the command would succeed
        #[arg(long)]
        dry_run: bool,
    },
    /// Issue a key and a certificate, in a folder that is ready to use
    #[command(subcommand)]
    Issue(PkiIssue),
    /// Replace a key and its certificate, or an authority
    ///
    /// The new certificate has the names of the old one and replaces it atomically. Copy the folder to its destination
    /// under a temporary name, and rename it there.
    ///
    /// An authority is replaced in two steps. The first creates a new authority, which signs all certificates from then
    /// on; every folder trusts both authorities. Copy the folders to their destinations. Then rotate each folder that
    /// the old authority signed, and copy it again. The second step, `--finish`, removes the old authority. Copy the
    /// folders a last time.
    #[command(after_help = "Examples:
  baton pki rotate node-1
  baton pki rotate person-ann --days 90
  baton pki rotate ca node
  baton pki rotate ca node --finish")]
    Rotate(PkiRotate),
    /// Revoke a certificate before it expires
    ///
    /// This adds the certificate to the revocation list of its authority in DIR/ca, and copies the list into the folders
    /// of nodes and people. Copy these folders to their destinations. The nodes then refuse
    /// the certificate and close the connections that use it.
    #[command(after_help = "Examples:
  baton pki revoke person-ann
  baton pki revoke 3F0A22B1C98D admin")]
    Revoke(PkiRevoke),
    /// Show the certificates in a file or folder; warns about those that expire within 30 days
    #[command(after_help = "Examples:
  baton pki show
  baton pki show pki/node-1 -o wide
  baton pki show cert.pem -o json")]
    Show {
        /// File or folder
        #[arg(env = "BATON_PKI", default_value = "pki", hide_env_values = true)]
        path: PathBuf,
    },
}

impl PkiVerb {
    /// Returns the folder of the certificate authorities, or what is shown.
    pub(in crate::cli) fn dir(&self) -> &Path {
        match self {
            Self::Init { dir, .. } | Self::Show { path: dir } => dir,
            Self::Rotate(PkiRotate { dir, .. }) | Self::Revoke(PkiRevoke { dir, .. }) => dir,
            Self::Issue(
                PkiIssue::Node { options, .. }
                | PkiIssue::Switch { options, .. }
                | PkiIssue::Person { options, .. },
            ) => &options.dir,
        }
    }
}

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum PkiIssue {
    /// For a node: creates the folder for `[tls] dir` in its configuration
    #[command(after_help = "Examples:
  baton pki issue node 1 --host 10.0.0.1 --host ctl1.example.org")]
    Node {
        /// Node id, or the node's lasting name
        #[arg(value_parser = node_identity)]
        node: Identity,
        /// Host name or IP address at which the node is reached
        #[arg(long, value_name = "NAME_OR_IP", required = true, value_parser = host)]
        host: Vec<String>,
        #[command(flatten)]
        options: IssueOptions,
    },
    /// For a switch: prints the `ovs-vsctl set-ssl` command that installs the files
    #[command(after_help = "Examples:
  baton pki issue switch s1 --dpid 1
  baton pki issue switch s1 --dpid 00:00:00:00:00:00:00:0a --days 730")]
    Switch {
        /// Name of the switch
        #[arg(value_parser = baton_pki::certificate::name)]
        name: String,
        /// Datapath id that the switch may use, in hexadecimal
        #[arg(long, value_parser = dpid)]
        dpid: Vec<Dpid>,
        #[command(flatten)]
        options: IssueOptions,
    },
    /// For a person who uses this command line
    #[command(after_help = "Examples:
  baton pki issue person ann --role operator
  baton pki issue person bob --role viewer --days 30")]
    Person {
        /// Name of the person
        #[arg(value_parser = baton_pki::certificate::name)]
        name: String,
        /// Permissions: a viewer reads, an operator also moves switches, an admin also changes the cluster
        #[arg(long, value_parser = role())]
        role: Role,
        /// Only the switches of this tenant (`baton switch label`)
        #[arg(long, value_parser = tenant)]
        tenant: Option<String>,
        #[command(flatten)]
        options: IssueOptions,
    },
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct IssueOptions {
    /// Folder of the certificate authorities
    #[arg(long, value_name = "DIR", env = "BATON_PKI", default_value = "pki")]
    #[arg(hide_env_values = true)]
    pub(in crate::cli) dir: PathBuf,
    /// Validity in days
    #[arg(long, default_value_t = DAYS, value_parser = days())]
    pub(in crate::cli) days: u32,
    /// Only check whether the command would succeed
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct PkiRotate {
    /// Name of the folder, such as node-1, or `ca` for an authority
    #[arg(value_name = "FOLDER|ca", value_parser = folder)]
    pub(in crate::cli) what: String,
    /// Authority to replace
    #[arg(value_enum, required_if_eq("what", "ca"))]
    pub(in crate::cli) authority: Option<Authority>,
    /// Renew only the certificate: the key stays, and nothing is revoked
    #[arg(long, conflicts_with = "authority")]
    pub(in crate::cli) keep_key: bool,
    /// Finish the replacement of an authority: the old one is no longer trusted
    #[arg(long, requires = "authority", conflicts_with = "days")]
    pub(in crate::cli) finish: bool,
    /// Folder of the certificate authorities
    #[arg(long, value_name = "DIR", env = "BATON_PKI", default_value = "pki")]
    #[arg(hide_env_values = true)]
    pub(in crate::cli) dir: PathBuf,
    /// Validity in days [default: 365; 3650 for an authority]
    #[arg(long, value_parser = days())]
    pub(in crate::cli) days: Option<u32>,
    /// Only check whether the command would succeed
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli) struct PkiRevoke {
    /// Name of the folder, such as person-ann, or the serial number of a certificate that is in no folder
    #[arg(value_name = "FOLDER|SERIAL", value_parser = revoked)]
    pub(in crate::cli) what: Revoked,
    /// Authority that signed the certificate; required with a serial number
    #[arg(value_enum)]
    pub(in crate::cli) authority: Option<Authority>,
    /// Folder of the certificate authorities
    #[arg(long, value_name = "DIR", env = "BATON_PKI", default_value = "pki")]
    #[arg(hide_env_values = true)]
    pub(in crate::cli) dir: PathBuf,
    /// Only check whether the command would succeed
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
}

/// The certificate to revoke.
#[derive(Clone, Debug)]
pub(in crate::cli) enum Revoked {
    /// The certificate in this folder.
    Folder(String),
    /// The certificate with this serial number.
    Serial(Serial),
}

impl PkiRotate {
    /// Returns the validity of the new certificate, in days.
    pub(in crate::cli) fn days(&self) -> u32 {
        self.days.unwrap_or(if self.authority.is_some() { AUTHORITY_DAYS } else { DAYS })
    }
}

fn role() -> impl TypedValueParser<Value = Role> {
    PossibleValuesParser::new(Role::ALL.map(Role::name)).try_map(|name| name.parse::<Role>())
}

fn tenant(text: &str) -> Result<String, Refusal> {
    is_tenant(text).then(|| text.to_owned()).ok_or_else(|| Refusal::BadTenant(text.to_owned()))
}

fn days() -> impl TypedValueParser<Value = u32> {
    clap::value_parser!(u32).range(1..=MAX_DAYS)
}

fn folder(text: &str) -> Result<String, &'static str> {
    let kinds = ["node-", "switch-", "person-"];
    match kinds.iter().find_map(|kind| text.strip_prefix(kind)).map(baton_pki::certificate::name) {
        None if text == "ca" => Ok(text.to_owned()),
        Some(Ok(_)) => Ok(text.to_owned()),
        None | Some(Err(_)) => Err("expected the name of a folder, like node-1, or `ca`"),
    }
}

fn revoked(text: &str) -> Result<Revoked, String> {
    let folder = folder(text).ok().filter(|folder| folder != "ca").map(Revoked::Folder);
    let serial = || text.parse().map(Revoked::Serial).map_err(|error| error.to_string());
    folder.map_or_else(serial, Ok)
}

fn node_identity(text: &str) -> Result<Identity, &'static str> {
    if text.starts_with(char::is_alphabetic) {
        node_name(text).map(Identity::NamedNode)
    } else {
        node_id(text).map(Identity::Node)
    }
}

fn host(text: &str) -> Result<String, &'static str> {
    let known = ServerName::try_from(text).map(|_| text.to_owned());
    known.map_err(|_| "expected a host name or an IP address, without a port")
}

const DAYS: u32 = 365;
const AUTHORITY_DAYS: u32 = 3_650;
const MAX_DAYS: i64 = 36_500;
