//! A node's credentials in use. They can be exchanged while it runs; connections that are open
//! stay so.

use std::io;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;

use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{PrivateKeyDer, ServerName};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::verifier::{self, Anchor};
use super::{Credentials, Pin, Subject, TrustError, certificates, provider};

/// Clones share it.
#[derive(Clone, Debug)]
pub struct Identity {
    subject: Subject,
    loaded: Arc<RwLock<Loaded>>,
}

#[derive(Clone, Debug)]
struct Loaded {
    dials: Arc<ClientConfig>,
    peers: Arc<ServerConfig>,
    clients: Arc<ServerConfig>,
    pin: Pin,
    expires: Option<SystemTime>,
}

impl Identity {
    /// That of a node.
    ///
    /// # Errors
    /// Its peers would not take it for this node: the certificate is another's, has expired, is
    /// not signed by its authority, or does not go with the key.
    pub fn new(subject: Subject, credentials: &Credentials) -> Result<Self, TrustError> {
        Ok(Self { subject, loaded: Arc::new(RwLock::new(load(subject, credentials)?)) })
    }

    /// New connections show and believe these.
    ///
    /// # Errors
    /// As [`Identity::new`]; those before stay in use.
    pub fn renew(&self, credentials: &Credentials) -> Result<(), TrustError> {
        let loaded = load(self.subject, credentials)?;
        *self.loaded.write().unwrap_or_else(PoisonError::into_inner) = loaded;
        Ok(())
    }

    /// Of the authority that has signed it.
    pub fn pin(&self) -> Pin {
        self.loaded().pin
    }

    /// When its certificate ends.
    pub fn expires(&self) -> Option<SystemTime> {
        self.loaded().expires
    }

    /// Secures a connection that this node has opened; gives whom the peer has proved to be.
    ///
    /// # Errors
    /// The handshake's.
    pub async fn dial(&self, stream: TcpStream) -> io::Result<(TlsStream<TcpStream>, Subject)> {
        let name = ServerName::from(stream.peer_addr()?.ip());
        proved(TlsConnector::from(self.loaded().dials).connect(name, stream).await?.into())
    }

    /// The same for one that a peer has opened.
    ///
    /// # Errors
    /// The handshake's.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream<TcpStream>, Subject)> {
        proved(TlsAcceptor::from(self.loaded().peers).accept(stream).await?.into())
    }

    /// Secures a connection of a client, who shows no certificate.
    ///
    /// # Errors
    /// The handshake's.
    pub async fn serve(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        Ok(TlsAcceptor::from(self.loaded().clients).accept(stream).await?.into())
    }

    fn loaded(&self) -> Loaded {
        self.loaded.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn proved(stream: TlsStream<TcpStream>) -> io::Result<(TlsStream<TcpStream>, Subject)> {
    let shown = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let subject = shown.and_then(Subject::of);
    Ok((
        stream,
        subject.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it names no node"))?,
    ))
}

fn load(expected: Subject, credentials: &Credentials) -> Result<Loaded, TrustError> {
    let (_, mut chain) = certificates(&credentials.certificate)?;
    let (first, authorities) = certificates(&credentials.authority)?;
    let roots = verifier::roots(authorities.clone())?;
    let found = verifier::judge(Anchor::Roots(roots.clone()), &chain)?;
    if found != expected {
        return Err(TrustError::Other { found, expected });
    }
    // The parser's own error could quote what it read.
    let key = PrivateKeyDer::from_pem_slice(credentials.key.as_bytes());
    let key = key.or(Err(TrustError::Malformed("no private key in PEM form")))?;
    let has_signed = |one: &&rustls::pki_types::CertificateDer<'static>| {
        let alone = verifier::roots([(*one).clone()]).map(Anchor::Roots);
        alone.and_then(|anchor| verifier::judge(anchor, &chain)).is_ok()
    };
    let signer = authorities.iter().find(has_signed).unwrap_or(&first).clone();
    let pin = Pin::of(&signer);
    chain.push(signer);

    let dials = verifier::client(Anchor::Roots(roots.clone()), None)?;
    let mut dials = dials.with_client_auth_cert(chain.clone(), key.clone_key())?;
    dials.resumption = Resumption::disabled();
    let server = |asks: Arc<dyn ClientCertVerifier>| -> Result<_, rustls::Error> {
        let builder = ServerConfig::builder_with_provider(provider());
        let builder = builder.with_protocol_versions(&[&rustls::version::TLS13])?;
        let builder = builder.with_client_cert_verifier(asks);
        let mut config = builder.with_single_cert(chain.clone(), key.clone_key())?;
        (config.session_storage, config.send_tls13_tickets) =
            (Arc::new(NoServerSessionStorage {}), 0);
        Ok(Arc::new(config))
    };
    let mutual = WebPkiClientVerifier::builder_with_provider(roots, provider()).build();
    Ok(Loaded {
        dials: Arc::new(dials),
        peers: server(mutual.or(Err(TrustError::Malformed("no authority")))?)?,
        clients: server(WebPkiClientVerifier::no_client_auth())?,
        pin,
        expires: credentials.expires(),
    })
}
