//! TLS on every port: identifies the other end and decides whether to accept it.
//!
//! ```text
//! port       shows        requires               versions   then
//! switches   the node's   one of the switch CA   1.2, 1.3   OpenFlow
//! peers      the node's   one of the node CA     1.3        gRPC
//! admin      the node's   one of the admin CA    1.3        gRPC
//! ```
//!
//! A client of a node checks that the server is a node of the cluster, and the intended one ([`Tls::peers_client`]).
//! The certificate of a client decides what the client may do: [`identity_of`].

mod accept;
mod client;
mod config;
mod error;
mod explain;
mod material;
mod revocation;
mod standing;
#[cfg(test)]
mod tests;
mod trusted;
mod verifier;

pub use crate::certificate::{Identity, IdentityError, Role, identity_of};
pub use accept::{Refused, accept};
pub use client::ClientMaterial;
pub use config::H2;
pub use error::{MaterialError, Problem};
pub use explain::{explain, handshake};
pub use material::Material;
pub use standing::{Call, Demand, Secured};
pub use verifier::WrongServer;

use crate::certificate::Facts;
use crate::certificate::files::CERTIFICATE;
use crate::log_target;
use crate::port::Port;
use crate::utc::moment;
use migration::NodeId;
use rustls::client::WebPkiServerVerifier;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, ServerConfig};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;
use verifier::NodeVerifier;

/// The TLS of a node: a handle that all of it shares.
///
/// Whoever accepts or dials asks for the configuration each time, and so has the newest; sessions keep the one that
/// they began with.
#[derive(Clone)]
pub struct Tls(Arc<Shared>);

struct Shared {
    dir: PathBuf,
    node: NodeId,
    in_use: watch::Sender<Arc<InUse>>,
}

/// Configurations made of one reading of the folder.
struct InUse {
    not_after_ms: u64,
    certificates: Vec<Facts>,
    switches: Arc<ServerConfig>,
    peers: Arc<ServerConfig>,
    admin: Arc<ServerConfig>,
    own: Arc<CertifiedKey>,
    nodes: Arc<WebPkiServerVerifier>,
    /// Who takes whoever comes, by the port: that of switches, of nodes, of people.
    guests: [Arc<dyn ClientCertVerifier>; 3],
}

impl Tls {
    /// Reads the folder of `node`.
    pub fn load(dir: &Path, node: NodeId) -> Result<Self, MaterialError> {
        let in_use = watch::Sender::new(Arc::new(InUse::load(dir, node)?));
        Ok(Self(Arc::new(Shared { dir: dir.to_owned(), node, in_use })))
    }

    /// Reads the folder again, for handshakes from now on; live sessions go on but for those whose certificate is
    /// [withdrawn](Secured). Something that cannot be used changes nothing.
    pub fn reload(&self) -> Result<(), MaterialError> {
        let Shared { dir, node, in_use } = &*self.0;
        let read = InUse::load(dir, *node).inspect_err(|error| {
            let until = moment(self.not_after_ms());
            tracing::warn!(target: log_target::TLS, %error, %until, "the certificates were not changed: the old ones stay in use");
        })?;
        let until = moment(read.not_after_ms);
        in_use.send_replace(Arc::new(read));
        tracing::info!(target: log_target::TLS, dir = %dir.display(), %until, "new certificates are in use for new connections");
        Ok(())
    }

    /// Returns what a port demands of whoever connects; `None` for that of HTTP, which nobody is asked at.
    pub fn demand(&self, port: Port) -> Option<Demand> {
        // What is read anew from here on is news, so that none is missed.
        let news = self.0.in_use.subscribe();
        let config = match port {
            Port::Openflow => self.switches(),
            Port::Peer => self.peers_server(),
            Port::Admin => self.admin_server(),
            Port::Http => return None,
        };
        Some(Demand { config, news: Some(news) })
    }

    /// Returns how the node `server` is called, as [`Self::peers_client`].
    pub fn call(&self, server: Option<NodeId>) -> Call {
        let news = self.0.in_use.subscribe();
        Call { config: self.peers_client(server), news: Some(news) }
    }

    /// Returns how switches are let in.
    pub fn switches(&self) -> Arc<ServerConfig> {
        self.in_use().switches.clone()
    }

    /// Returns how other nodes are let in.
    pub fn peers_server(&self) -> Arc<ServerConfig> {
        self.in_use().peers.clone()
    }

    /// Returns how the node `server` is dialled; `None` if its number is not known yet, as when joining.
    pub fn peers_client(&self, server: Option<NodeId>) -> Arc<ClientConfig> {
        let in_use = self.in_use();
        let verifier = NodeVerifier { chain: in_use.nodes.clone(), expected: server };
        Arc::new(config::client(in_use.own.clone(), verifier))
    }

    /// Returns how people are let in.
    pub fn admin_server(&self) -> Arc<ServerConfig> {
        self.in_use().admin.clone()
    }

    /// Returns what the certificates in use say, those of the authorities that are trusted included.
    pub fn certificates(&self) -> Vec<Facts> {
        self.in_use().certificates.clone()
    }

    /// Returns until when the certificate in use counts, in milliseconds since 1970.
    pub fn not_after_ms(&self) -> u64 {
        self.in_use().not_after_ms
    }

    fn in_use(&self) -> Arc<InUse> {
        self.0.in_use.borrow().clone()
    }
}

/// Says whose it is, and nothing of the key.
impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Shared { dir, node, .. } = &*self.0;
        f.debug_struct("Tls").field("dir", dir).field("node", node).finish_non_exhaustive()
    }
}

impl InUse {
    fn load(dir: &Path, node: NodeId) -> Result<Self, MaterialError> {
        let Material {
            node: found,
            not_after_ms,
            certificates,
            own,
            switches,
            peers,
            people,
            nodes,
        } = Material::load(dir)?;
        if found != node {
            let (found, expected) = (Identity::Node(found), format!("node {node}"));
            return Err(Problem::Another { found, expected }.at(&dir.join(CERTIFICATE)));
        }
        Ok(Self {
            guests: [Arc::clone(&switches), Arc::clone(&peers), Arc::clone(&people)],
            not_after_ms,
            certificates,
            switches: Arc::new(config::switches(own.clone(), switches)),
            peers: Arc::new(config::peers(own.clone(), peers)),
            admin: Arc::new(config::admin(own.clone(), people)),
            own,
            nodes,
        })
    }

    /// Returns who takes whoever comes to a port; `None` for that of HTTP, where nobody is asked.
    fn guests(&self, port: Port) -> Option<&dyn ClientCertVerifier> {
        let [switches, peers, people] = &self.guests;
        match port {
            Port::Openflow => Some(&**switches),
            Port::Peer => Some(&**peers),
            Port::Admin => Some(&**people),
            Port::Http => None,
        }
    }

    /// Returns who takes the certificate of any node.
    fn any_node(&self) -> NodeVerifier {
        NodeVerifier { chain: self.nodes.clone(), expected: None }
    }
}

/// The one provider of cryptography, always named: the default of a process is somebody else's choice.
fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}
