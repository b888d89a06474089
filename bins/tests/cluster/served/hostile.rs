//! Whoever reaches the port of a manager or a gate: strangers, and a worker that has gone wrong.

use std::fs;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use hyperscale_core::consensus::{self, Body, Member};
use hyperscale_core::format::Format;
use hyperscale_core::ids::{
    BootId, ClusterId, DiskId, Fence, GroupId, JobId, LogIndex, NodeId, PartId, PartIx, Term,
};
use hyperscale_core::membership::{self, Kind, MemberRole, Standing, Update};
use hyperscale_core::wire::frame::{FRAME_MAX, encode_frame};
use hyperscale_core::wire::version::{Features, VERSION};
use hyperscale_core::wire::{CancelPart, Claim, Message, codec};
use hyperscale_runtime::transport::{Greeting, Hello};
use hyperscale_runtime::trust::{Authority, Credentials, Identity, RoleName, Subject};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

use crate::fleet::{Fleet, LIMIT};
use crate::harness::until;

/// So often each attack is tried.
const ROUNDS: usize = 36;

/// What is shown and said, where, and as what it must be counted.
#[derive(Clone)]
struct Attack {
    identity: Option<Identity>,
    bytes: Vec<u8>,
    port: u16,
    counted_as: &'static str,
}

/// A cluster of one machine, and a second that has joined as a worker and is in other hands.
struct Scene {
    fleet: Fleet,
    authority: Authority,
    worker: Subject,
}

impl Scene {
    fn new() -> Self {
        let mut fleet = Fleet::new(2);
        fleet.said(0, "authority ca");
        let join = fleet.found(0, &["--new", "--authority", "ca"]);
        fleet.settled(0, 1);
        let read = |name: &str| fs::read_to_string(fleet.dir.path().join("ca").join(name)).unwrap();
        fleet.said(
            1,
            &format!("serve --join {} --token {} --no-start", join[1], read("worker.token")),
        );
        let kept: Value =
            serde_json::from_slice(&fs::read(fleet.folder(1).join("machine.json")).unwrap())
                .unwrap();
        let [cluster, node] = ["cluster", "machine"].map(|key| kept[key].as_u64().unwrap());
        let worker = Subject {
            cluster: ClusterId::new(cluster),
            role: RoleName::Worker,
            node: NodeId::new(node),
        };
        Self {
            authority: Authority { certificate: read("ca.pem"), key: read("ca.key") },
            fleet,
            worker,
        }
    }

    fn identity(&self, subject: Subject) -> Identity {
        Identity::new(subject, &self.authority.issue(subject, &[], Authority::days(1)).unwrap())
            .unwrap()
    }

    fn attacks(&self) -> Vec<Attack> {
        let worker = self.worker;
        let gate = Subject { role: RoleName::Gate, node: NodeId::new(2), ..worker };
        let foreign = Authority::generate().unwrap().issue(gate, &[], Authority::days(1)).unwrap();
        // It believes the cluster, so that it is for the cluster to refuse it.
        let foreign =
            Credentials { authority: foreign.authority + &self.authority.certificate, ..foreign };
        let soon = Authority::days(1).start..SystemTime::now() + Duration::from_secs(2);
        let expired = Identity::new(gate, &self.authority.issue(gate, &[], soon).unwrap()).unwrap();
        std::thread::sleep(Duration::from_secs(3));

        let attack =
            |identity, bytes, counted_as| Attack { identity, bytes, port: 7402, counted_as };
        let own = || Some(self.identity(worker));
        let says = |msg: Message| self.worker_says([hello(worker), frame(1, &msg)].concat());
        let elsewhere = Subject { cluster: ClusterId::new(1), ..worker };
        let part = PartId { job: JobId::new(1_000), part: PartIx::new(0) };
        let fence = Fence { group: GroupId::new(u64::MAX), index: LogIndex::new(u64::MAX) };
        vec![
            attack(None, hello(worker), "handshake"),
            Attack { port: 7401, ..attack(None, hello(gate), "handshake") },
            attack(None, hello_of_tls12(), "handshake"),
            attack(Some(Identity::new(gate, &foreign).unwrap()), hello(gate), "handshake"),
            attack(Some(expired), hello(gate), "handshake"),
            attack(own(), hello(gate), "forged"),
            attack(own(), hello(Subject { node: NodeId::new(1), ..worker }), "forged"),
            Attack { port: 7401, ..attack(own(), hello(worker), "greeting") },
            attack(Some(self.identity(elsewhere)), hello(elsewhere), "greeting"),
            attack(own(), frame(0, &vec![0_u8; 1 << 20])[..64 << 10].to_vec(), "greeting"),
            says(Message::Managers(of_group(Term::new(u64::MAX), Body::Voted { granted: true }))),
            says(Message::Managers(of_group(Term::new(9), Body::TransferNow))),
            says(CancelPart { part, fence, workflow: None, everything: true }.into()),
            says(Claim { part, fence }.into()),
            says(ping_of(NodeId::new(1)).into()),
            attack(own(), [hello(worker), vec![7; 64]].concat(), "malformed"),
        ]
    }

    fn worker_says(&self, bytes: Vec<u8>) -> Attack {
        Attack {
            identity: Some(self.identity(self.worker)),
            bytes,
            port: 7402,
            counted_as: "forged",
        }
    }

    fn refused(&self, reason: &str) -> usize {
        self.fleet.metric(0, "peers_refused_total", &format!("\"{reason}\"")) as usize
    }
}

#[test]
fn nothing_hostile_is_accepted_each_is_counted_and_a_job_notices_nothing() {
    let scene = Scene::new();
    let (fleet, attacks) = (&scene.fleet, scene.attacks());
    let job = fleet.said(0, &format!("submit {}", fleet.plan("beside", 4)));
    let terms = fleet.metric(0, "group_term", "");
    for attack in attacks.iter().cycle().take(ROUNDS * attacks.len()) {
        fleet.within(attack.clone().until_closed(fleet.addr(0, attack.port)));
    }
    for reason in ["handshake", "forged", "greeting", "malformed"] {
        let tried = ROUNDS * attacks.iter().filter(|attack| attack.counted_as == reason).count();
        until(reason, LIMIT, || (scene.refused(reason) >= tried).then_some(()));
        assert_eq!(scene.refused(reason), tried, "{reason}");
    }
    let to = fleet.addr(0, 7402);
    let answer = fleet.within(async move {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        socket.connect(to).await.unwrap();
        socket.send(&frame(2, &ping_of(NodeId::new(9)))).await.unwrap();
        socket.ready(tokio::io::Interest::ERROR).await.unwrap();
        socket.take_error().unwrap().map(|error| error.kind())
    });
    assert_eq!(answer, Some(std::io::ErrorKind::ConnectionRefused), "no datagram is taken");

    // Its certificate is as good as it was.
    fleet.said(0, "machines remove m1");
    until("it is removed", LIMIT, || (!fleet.said(0, "machines").contains("m1")).then_some(()));
    let removed = scene.worker_says(hello(scene.worker));
    until("it is turned away", LIMIT, || {
        fleet.within(removed.clone().until_closed(to)).contains("was removed").then_some(())
    });

    let result = fleet.judged(0, &job, "beside", 4);
    assert_eq!(
        (&result["status"], &result["cluster"]["workers_lost"]),
        (&"completed".into(), &0.into())
    );
    assert_eq!(fleet.metric(0, "group_term", ""), terms);
    assert!(fleet.log(0).matches("a peer is refused").count() < 12, "{}", fleet.log(0));
}

#[test]
fn a_frame_that_is_never_finished_and_a_second_process_with_one_number_are_ended() {
    let scene = Scene::new();
    let (fleet, to) = (&scene.fleet, scene.fleet.addr(0, 7402));
    let says = |bytes| scene.worker_says(bytes);
    let begun =
        [hello(scene.worker), frame(1, &vec![0_u8; FRAME_MAX / 2])[..1000].to_vec()].concat();
    until("it is let in, and thrown out", LIMIT, || {
        fleet.within(says(begun.clone()).until_closed(to));
        (scene.refused("malformed") > 0).then_some(())
    });
    let twins = [says(hello(scene.worker)), says(hello(scene.worker))]
        .map(|one| Box::pin(one.until_closed(to)));
    let told = fleet.within(async { futures_util::future::select_all(twins).await.0 });
    assert!(told.contains("another process has connected with its number"), "{told}");
}

impl Attack {
    /// What the node says before it hangs up.
    async fn until_closed(self, to: SocketAddr) -> String {
        async fn talk(mut stream: impl AsyncRead + AsyncWrite + Unpin, bytes: &[u8]) -> String {
            let mut heard = Vec::new();
            let _ = stream.write_all(bytes).await.and(stream.flush().await);
            let closed = tokio::time::timeout(LIMIT, stream.read_to_end(&mut heard)).await;
            assert!(closed.is_ok(), "it was accepted");
            String::from_utf8_lossy(&heard).into_owned()
        }
        let stream = TcpStream::connect(to).await.unwrap();
        stream.set_nodelay(true).unwrap();
        match self.identity {
            Some(identity) => talk(identity.dial(stream).await.unwrap().0, &self.bytes).await,
            None => talk(stream, &self.bytes).await,
        }
    }
}

fn frame(class: u8, value: &impl serde::Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_frame(class, &codec::encode(value, FRAME_MAX).unwrap(), &mut bytes).unwrap();
    bytes
}

fn hello(Subject { cluster, role, node }: Subject) -> Vec<u8> {
    let hello = Hello {
        cluster,
        role,
        node,
        datacenter: None,
        disk: DiskId::new(0),
        boot: BootId::new(hyperscale_runtime::boot::entropy()),
        build: String::new(),
        environment: "default".to_owned(),
        features: Features::of_minor(VERSION.minor),
        format: Format::NEWEST,
        newest: Format::NEWEST,
    };
    frame(0, &Greeting::Hello(hello))
}

/// A ClientHello that offers ECDHE-ECDSA-AES128-GCM-SHA256, and no later version.
fn hello_of_tls12() -> Vec<u8> {
    let extensions = [0, 10, 0, 4, 0, 2, 0, 23, 0, 11, 0, 2, 1, 0, 0, 13, 0, 4, 0, 2, 4, 3];
    let body = [&[3, 3][..], &[7; 32], &[0, 0, 2, 0xc0, 0x2b, 1, 0, 0, 22], &extensions].concat();
    [&[0x16, 3, 1, 0, body.len() as u8 + 4, 1, 0, 0, body.len() as u8][..], &body].concat()
}

fn of_group<C>(term: Term, body: Body<C>) -> consensus::Message<C> {
    let from = Member { node: NodeId::new(99), disk: DiskId::new(99) };
    consensus::Message {
        group: GroupId::new(1),
        from,
        to: DiskId::new(0),
        term,
        silence: Duration::ZERO,
        body,
    }
}

fn ping_of(node: NodeId) -> membership::Message {
    let (role, boot) = (MemberRole::Worker, BootId::new(1));
    let sender = Update { node, role, boot, incarnation: 0, standing: Standing::Left, by: node };
    membership::Message { sender, kind: Kind::Ping { seq: 1 }, updates: Default::default() }
}
