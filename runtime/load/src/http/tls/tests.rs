use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use hyperscale_core::bounded::BoundedVec;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, date_time_ymd};
use rustls::server::WebPkiClientVerifier;
use rustls::{HandshakeKind, ServerConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use super::*;
use crate::clock::now_ns;
use crate::http::addresses::Addresses;
use crate::http::connection::{Connection, Shared};
use crate::http::deadline::TICK_NS;
use crate::http::exchange::{Exchange, Outgoing};
use crate::http::response::Asked;
use crate::http::route::Route;

const HOST: &str = "shop.example";
const OK: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const REQUEST: &[u8] = b"GET / HTTP/1.1\r\n\r\n";
const FAR: u64 = 20_000_000_000;

/// An authority, and certificates that it signed.
struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    fn pem(&self) -> Pem {
        Pem::new(self.0.pem())
    }

    fn signed(&self, change: impl FnOnce(&mut CertificateParams)) -> TlsIdentity {
        let mut params = CertificateParams::new(vec![HOST.to_owned()]).unwrap();
        change(&mut params);
        let key = KeyPair::generate().unwrap();
        let cert = params.signed_by(&key, &self.0).unwrap();
        TlsIdentity {
            domains: BoundedVec::new(),
            cert: Pem::new(cert.pem()),
            key: Pem::new(key.serialize_pem()),
        }
    }

    fn options(&self) -> Tls {
        Tls { ca: Some(self.pem()), ..Tls::default() }
    }
}

/// A server of that certificate with these versions.
fn server(identity: &TlsIdentity, versions: &[&'static SupportedProtocolVersion]) -> ServerConfig {
    let (chain, key) = identified(identity).unwrap();
    // Servers of this library prefer P-384 wherever it stands.
    let mut provider = (*provider()).clone();
    provider.kx_groups.truncate(1);
    let builder = ServerConfig::builder_with_provider(provider.into());
    let builder = builder.with_protocol_versions(versions).unwrap();
    let mut config = builder.with_no_client_auth().with_single_cert(chain, key).unwrap();
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    config
}

const BOTH: [&SupportedProtocolVersion; 2] = [&TLS13, &TLS12];

/// A client of the listener that knows it as `host`, on a thread whose deadlines tick.
async fn exchanged(
    listener: &TcpListener,
    (options, host): (&Tls, &str),
    timeout: u64,
    serve: impl Future,
) -> Exchange {
    let shared = Rc::new(Shared::default());
    let route = route(listener.local_addr().unwrap(), options, host);
    let mut client = Connection::new(shared.clone(), route);
    let ticking = async {
        loop {
            tokio::time::sleep(Duration::from_nanos(TICK_NS)).await;
            shared.deadlines.expire(now_ns());
        }
    };
    tokio::select! {
        biased;
        exchange = get(&mut client, timeout) => exchange,
        () = ticking => panic!(),
        () = async { serve.await; std::future::pending().await } => panic!(),
    }
}

fn route(address: SocketAddr, options: &Tls, host: &str) -> Rc<Route> {
    let http = Http { tls: options.clone(), version: HttpVersion::Http1, ..Http::default() };
    let security = Some(Security::new(&http, host).unwrap());
    Rc::new(Route::new(Addresses::fixed(vec![address]), security, &http))
}

async fn get(client: &mut Connection, timeout: u64) -> Exchange {
    let asked = Asked::default();
    let out = Outgoing {
        bytes: REQUEST,
        files: &[],
        head_start: usize::MAX,
        closes: false,
        asked: &asked,
    };
    let started = now_ns();
    client.exchange(out, (started, started + timeout), |_| true).await.unwrap()
}

/// Serves one connection to its end; what it was, and whether the client said goodbye.
async fn served(stream: TcpStream, config: &Arc<ServerConfig>) -> Option<(String, HandshakeKind)> {
    let mut stream = TlsAcceptor::from(config.clone()).accept(stream).await.ok()?;
    let session = stream.get_ref().1;
    assert_eq!(session.alpn_protocol(), Some(&b"http/1.1"[..]));
    let seen = (session.server_name()?.to_owned(), session.handshake_kind()?);
    let mut request = [0; REQUEST.len()];
    while stream.read_exact(&mut request).await.is_ok() {
        stream.write_all(OK).await.unwrap();
    }
    assert_eq!(stream.read(&mut [0]).await.ok(), Some(0), "a client says that it closes");
    Some(seen)
}

async fn listener() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

/// The cause of the failure, which is of class `tls`.
async fn refused(options: &Tls, host: &str, config: ServerConfig) -> String {
    let (listener, config) = (listener().await, Arc::new(config));
    let serve = async { served(listener.accept().await.unwrap().0, &config).await };
    let exchange = exchanged(&listener, (options, host), FAR, serve).await;
    assert_eq!((exchange.sent, exchange.duration()), (0, 0), "nothing was asked");
    let failure = exchange.result.unwrap_err();
    assert_eq!(failure.class, ErrorClass::Tls, "{failure:?}");
    let cause = failure.cause.as_ref().to_owned();
    assert!(cause.len() + 5 <= hyperscale_core::limits::CAUSE_BYTES_MAX, "{cause}");
    cause
}

#[tokio::test]
async fn sessions_are_resumed_by_the_same_vu_unless_the_plan_forbids_it() {
    let authority = Authority::new();
    for version in BOTH {
        for resumes in [true, false] {
            let signed = authority.signed(|params| params.not_after = date_time_ymd(2099, 1, 2));
            let config = Arc::new(server(&signed, &[version]));
            let listener = listener().await;
            let options = Tls { session_resumption: resumes, ..authority.options() };
            let route = route(listener.local_addr().unwrap(), &options, HOST);
            for _ in 0..2 {
                let shared = Rc::new(Shared::default());
                shared.keeps_dates.set(true);
                let mut client = Connection::new(shared, route.clone());
                for kind in [HandshakeKind::Full, HandshakeKind::Resumed] {
                    let kind = if resumes { kind } else { HandshakeKind::Full };
                    let serve = async { served(listener.accept().await.unwrap().0, &config).await };
                    let ask = async {
                        let first = get(&mut client, FAR).await;
                        assert_eq!(first.result, Ok(200));
                        assert!(first.connecting > 0 && first.tls_handshaking > 0);
                        assert!(first.blocked >= first.connecting + first.tls_handshaking);
                        let next = get(&mut client, FAR).await;
                        assert_eq!((next.result, next.blocked), (Ok(200), 0));
                        client.close();
                        assert_eq!(client.certificate_ends(), Some(4_070_995_200), "{kind:?}");
                    };
                    let (seen, ()) = tokio::join!(serve, ask);
                    assert_eq!(seen, Some((HOST.to_owned(), kind)), "{version:?}");
                }
            }
        }
    }
}

#[tokio::test]
async fn what_is_wrong_with_a_certificate_is_told() {
    let (authority, other) = (Authority::new(), Authority::new());
    let good = || server(&authority.signed(|_| {}), &BOTH);
    let expired = authority.signed(|params| {
        params.not_before = date_time_ymd(2001, 1, 1);
        params.not_after = date_time_ymd(2002, 3, 4);
    });
    let early = authority.signed(|params| params.not_before = date_time_ymd(2090, 5, 6));
    let options = authority.options();
    let expired = refused(&options, HOST, server(&expired, &BOTH)).await;
    assert!(expired.contains("expired on 2002-03-04"), "{expired}");
    let early = refused(&options, HOST, server(&early, &BOTH)).await;
    assert!(early.contains("2090-05-06"), "{early}");
    let name = refused(&options, "other.example", good()).await;
    assert!(name.contains("`other.example`") && name.ends_with("for: shop.example"), "{name}");
    let unknown = refused(&other.options(), HOST, good()).await;
    assert!(unknown.contains("`tls_ca`") && unknown.contains("`insecure_skip_tls_verify`"));
    let newer = Tls { min: TlsVersion::Tls13, ..options };
    let versions = refused(&newer, HOST, server(&authority.signed(|_| {}), &[&TLS12])).await;
    assert!(versions.contains("version"), "{versions}");
}

#[tokio::test]
async fn a_certificate_that_is_trusted_itself_may_call_itself_an_authority() {
    let own = |names: Vec<String>| {
        let mut params = CertificateParams::new(names).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let cert = Pem::new(params.self_signed(&key).unwrap().pem());
        let key = Pem::new(key.serialize_pem());
        TlsIdentity { domains: BoundedVec::new(), cert, key }
    };
    let identity = own(vec![HOST.to_owned()]);
    let options = Tls { ca: Some(identity.cert.clone()), ..Tls::default() };
    let (listener, config) = (listener().await, Arc::new(server(&identity, &BOTH)));
    let serve = async { served(listener.accept().await.unwrap().0, &config).await };
    assert_eq!(exchanged(&listener, (&options, HOST), FAR, serve).await.result, Ok(200));
    let name = refused(&options, "other.example", server(&identity, &BOTH)).await;
    assert!(name.ends_with("for: shop.example"), "{name}");
    let stranger = refused(&options, HOST, server(&own(vec![HOST.to_owned()]), &BOTH)).await;
    assert!(stranger.contains("`tls_ca`"), "{stranger}");
}

#[tokio::test]
async fn a_plan_may_take_any_certificate() {
    let identity = Authority::new().signed(|params| params.not_after = date_time_ymd(2002, 1, 1));
    let options = Tls { insecure_skip_verify: true, ..Tls::default() };
    for version in BOTH {
        let (listener, config) = (listener().await, Arc::new(server(&identity, &[version])));
        let serve = async { served(listener.accept().await.unwrap().0, &config).await };
        let exchange = exchanged(&listener, (&options, "other.example"), FAR, serve).await;
        assert_eq!(exchange.result, Ok(200));
    }
}

#[tokio::test]
async fn a_client_certificate_is_shown_when_it_is_asked_for() {
    let authority = Authority::new();
    let (chain, key) = identified(&authority.signed(|_| {})).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(certificates(&authority.pem()).unwrap().remove(0)).unwrap();
    let clients = WebPkiClientVerifier::builder_with_provider(roots.into(), provider());
    let clients = clients.build().unwrap();
    for version in BOTH {
        let builder = ServerConfig::builder_with_provider(provider());
        let builder = builder.with_protocol_versions(&[version]).unwrap();
        let builder = builder.with_client_cert_verifier(clients.clone());
        let mut config = builder.with_single_cert(chain.clone(), key.clone_key()).unwrap();
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        let config = Arc::new(config);
        for identity in [None, Some(authority.signed(|_| {}))] {
            let listener = listener().await;
            let shown = identity.is_some();
            let identities = identity.into_iter().collect::<Vec<_>>().try_into().unwrap();
            let options = Tls { identities, ..authority.options() };
            let serve = async { served(listener.accept().await.unwrap().0, &config).await };
            let exchange = exchanged(&listener, (&options, HOST), FAR, serve).await;
            match exchange.result {
                Ok(status) => assert!(shown && status == 200),
                Err(failure) => {
                    assert!(!shown && failure.class == ErrorClass::Tls, "{failure:?}");
                    assert!(failure.cause.as_ref().contains("`tls_auth`"), "{failure:?}");
                }
            }
        }
    }
}

#[tokio::test]
async fn a_handshake_that_goes_wrong_is_told_and_counts_against_the_timeout() {
    let options = Authority::new().options();
    let answers: [(&[u8], &str); 4] = [
        (b"", "during the handshake"),
        (b"\x16\x03\x03\x00\x50\x02", "during the handshake"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "`http://`"),
        (b"\x15\x03\x03\x00\x02\x02\x28", "HandshakeFailure"),
    ];
    for (answer, words) in answers {
        let listener = listener().await;
        let serve = async {
            let mut stream = listener.accept().await.unwrap().0;
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            stream.write_all(answer).await.unwrap();
        };
        let failure = exchanged(&listener, (&options, HOST), FAR, serve).await.result.unwrap_err();
        assert_eq!(failure.class, ErrorClass::Tls);
        assert!(failure.cause.as_ref().contains(words), "{failure:?}");
    }
    let listener = listener().await;
    let hang = async {
        let _stream = listener.accept().await.unwrap();
        std::future::pending::<()>().await;
    };
    let late = exchanged(&listener, (&options, HOST), 50_000_000, hang).await;
    let failure = late.result.unwrap_err();
    assert_eq!(failure.class, ErrorClass::Timeout);
    assert!(failure.cause.as_ref().contains("TLS handshake") && late.blocked >= 50_000_000);
}

/// The one connection of a VU meets a damaged record, and an answer that is cut off in the
/// middle of one, and is served after each.
#[tokio::test]
async fn a_target_that_was_broken_is_asked_again() {
    let authority = Authority::new();
    let config = Arc::new(server(&authority.signed(|_| {}), &BOTH));
    let listener = listener().await;
    let route = route(listener.local_addr().unwrap(), &authority.options(), HOST);
    let mut client = Connection::new(Rc::default(), route);
    let damaged: [&[u8]; 2] =
        [b"\x17\x03\x03\x00\x20abcdefghijabcdefghijabcdefghijab", b"\x17\x03"];
    let classes = [ErrorClass::Tls, ErrorClass::Reset];
    for (answer, class) in damaged.into_iter().zip(classes) {
        let serve = async {
            let stream = listener.accept().await.unwrap().0;
            let mut stream = TlsAcceptor::from(config.clone()).accept(stream).await.unwrap();
            stream.read_exact(&mut [0; REQUEST.len()]).await.unwrap();
            stream.get_mut().0.write_all(answer).await.unwrap();
        };
        let ((), exchange) = tokio::join!(serve, get(&mut client, FAR));
        assert_eq!(exchange.result.unwrap_err().class, class);
        let serve = async { served(listener.accept().await.unwrap().0, &config).await };
        let ask = async {
            let exchange = get(&mut client, FAR).await;
            client.close();
            exchange.result
        };
        assert_eq!(tokio::join!(serve, ask).1, Ok(200));
    }
}

#[test]
fn certificates_that_cannot_be_used_are_refused_without_showing_them() {
    let (authority, other) = (Authority::new(), Authority::new());
    let (one, two) = (authority.signed(|_| {}), other.signed(|_| {}));
    let refusal =
        |identity| check(&Tls { identities: vec![identity].try_into().unwrap(), ..Tls::default() });
    assert_eq!(refusal(one.clone()), Ok(()));
    let mixed = refusal(TlsIdentity { key: two.key, ..one.clone() }).unwrap_err();
    assert_eq!(mixed.0, "tls_auth");
    let locked = Pem::new("-----BEGIN ENCRYPTED PRIVATE KEY-----\nSECRET".to_owned());
    let locked = refusal(TlsIdentity { key: locked, ..one.clone() }).unwrap_err().1;
    assert!(locked.contains("openssl pkey") && !locked.contains("SECRET"), "{locked}");
    let torn = Pem::new("-----BEGIN PRIVATE KEY-----\nSECRET".to_owned());
    let torn = refusal(TlsIdentity { key: torn, ..one.clone() }).unwrap_err().1;
    assert!(!torn.contains("SECRET"), "{torn}");
    let ca = Tls { ca: Some(one.key), ..Tls::default() };
    assert_eq!(check(&ca).unwrap_err().0, "tls_ca");
}
