//! `serve`: what the command line makes of a folder, and the machine that then runs from it.
//!
//! | the folder | `--new` | `--join` | `--recover` | none of them |
//! |---|---|---|---|---|
//! | is empty | founds | joins | refused | refused |
//! | is a machine's | refused | starts it | founds from its gate | starts it |
//!
//! `--new` is refused so that it stays in no service file: there it would found a second cluster
//! on the day that the disk is lost.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::time::Duration;

use hyperscale_core::directory::{Address, Name, Scope, Token};
use hyperscale_core::format::Format;
use hyperscale_core::time::WallTime;
use hyperscale_runtime::agent::{Agent, End, Folder, Founding, Newcomer, Origin, State, Work};
use hyperscale_runtime::api::machines::{check, check_replace_after, checked_name};
use hyperscale_runtime::child::Program;
use hyperscale_runtime::config::{self, available_cores};
use hyperscale_runtime::monitor::Monitor;
use hyperscale_runtime::trust::{Authority, Secret};
use hyperscale_runtime::{clock, host};

use super::authority;
use crate::args::{Roles, Serve};
use crate::client::{self, PORT};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;
use crate::relay;
use crate::service::{self, Service};

/// The join token that is printed ends up in logs and histories.
const JOINS_FOR: Duration = Duration::from_hours(24);
/// An eighth of the memory is not the worker's, and at least so much, or else half.
const RESERVED_BYTES: u64 = 512 << 20;
/// The port of probes, counted from the first.
pub(super) const PROBES: u16 = 3;

pub(super) async fn serve(args: &Serve, program: Program) -> Result<Exit, Failure> {
    let path = args.state_dir.clone().or_else(client::state_dir);
    let path =
        path.ok_or_else(|| Failure::new(Exit::Usage, "there is no home folder: say --state-dir"))?;
    let folder = Folder::open(&path).map_err(Failure::invalid)?;
    let known = folder.state()?;
    if args.replace_after.is_some() && !args.new && !args.recover {
        let message = "--replace-after goes with --new or --recover. To change it later: \
            `hyperscale cluster settings --replace-after TIME`";
        return Err(Failure::new(Exit::Usage, message));
    }
    refuse_mismatch(args, &path, known.as_ref())?;
    let newcomer = newcomer(args, known.as_ref()).await?;
    let (listen, port) = (newcomer.listen, newcomer.address.port);
    // Before anybody is told of them.
    for port in (port..port + PROBES).filter(|_| !args.no_start) {
        service::bind(SocketAddr::new(listen, port)).await?;
    }
    let (monitor, probes) = (Monitor::default(), SocketAddr::new(listen, port + PROBES));
    monitor.on_obstacle(Some("it has not joined a cluster yet".to_owned()));
    let outputs = relay::of_gate(&args.out, &monitor)?;
    let mut service = Service::start(&monitor, Some(probes).filter(|_| !args.no_start)).await?;
    let state = match known {
        _ if args.new || args.recover => found(args, &folder, newcomer, known).await?,
        Some(known) => known.moved(&newcomer, seeds(args)),
        None => tokio::select! {
            joined = newcomer.join(&folder, seeds(args), token(args)?) => joined?,
            () = service.stopped() => return Ok(Exit::Interrupted),
        },
    };
    if let Some(own) = state.own() {
        let (machine, datacenter, address) = (&own.name, &own.datacenter, state.address.of(None));
        let (cluster, folder) = (state.cluster, path.display());
        let (version, reads) = (env!("CARGO_PKG_VERSION"), Format::NEWEST);
        tracing::info!(
            %machine, %cluster, %datacenter, address, %folder, version, %reads,
            "this machine"
        );
    }
    if args.no_start {
        return Ok(Exit::Ok);
    }
    let agent = Agent::new(folder, state, work(args), monitor, program).feeding(outputs.clone());
    let mut running = std::pin::pin!(agent.run(service.stopped()));
    loop {
        tokio::select! {
            end = &mut running => {
                relay::close(&outputs).await;
                if end? == End::Removed {
                    tracing::info!("this machine is removed, and its folder is emptied");
                }
                return Ok(Exit::Ok);
            }
            () = service.hung_up() => {
                tracing::info!("SIGHUP: peers and certificates are kept new without it");
            }
        }
    }
}

fn work(args: &Serve) -> Work {
    let left = |all: u64| all - (all / 8).max(RESERVED_BYTES).min(all / 2);
    Work {
        cores: args.cores.unwrap_or_else(available_cores),
        memory: args.worker_memory.or_else(|| host::Host::default().memory().map(left)),
        sources: args.local_ips.clone().unwrap_or_default(),
        is_ephemeral: args.ephemeral,
    }
}

fn refuse_mismatch(args: &Serve, path: &Path, known: Option<&State>) -> Result<(), Failure> {
    let (path, founds) = (path.display(), args.new || args.recover);
    let is_foreign = |known: &State| {
        !args.join.is_empty() && token(args).is_ok_and(|of| of.pin() != known.secret.pin())
    };
    let message = match known {
        _ if founds && args.role == Roles::Worker => {
            "the first machine cannot be only a worker".to_owned()
        }
        _ if args.ephemeral && args.role != Roles::Worker => {
            "--ephemeral is for `--role worker`".to_owned()
        }
        // With `--recover` it is a service's variable that is left over.
        None if args.new && !args.join.is_empty() => {
            "--new founds a cluster and --join joins one: choose".to_owned()
        }
        None if args.recover => format!("{path} has no machine to recover from"),
        None if !founds && args.join.is_empty() => format!(
            "{path} is no machine of a cluster yet. The first one takes `hyperscale serve --new`, \
             every other the line with `--join` that this prints"
        ),
        Some(known) if args.new => format!(
            "{path} is a machine of cluster {} already: start it without --new. For another \
             cluster choose another --state-dir",
            known.cluster
        ),
        Some(known) if !founds && is_foreign(known) => format!(
            "{path} is a machine of cluster {}, and the token is for another: delete that folder, \
             or choose another --state-dir",
            known.cluster
        ),
        Some(known) if !founds => {
            let Some(own) = known.own() else { return Ok(()) };
            let Some(said) = args.datacenter.as_ref().filter(|said| **said != own.datacenter)
            else {
                return Ok(());
            };
            format!(
                "this machine is in {}, not in {said}: to move it, `hyperscale machines remove {}` \
                 and let it join again",
                own.datacenter, own.name
            )
        }
        _ => return Ok(()),
    };
    Err(Failure::invalid(message))
}

/// What is said, else what was, else the defaults.
async fn newcomer(args: &Serve, known: Option<&State>) -> Result<Newcomer, Failure> {
    let own = known.and_then(State::own);
    let listen = args.listen.or(known.map(|known| known.listen));
    let host = match (&args.advertise, known, listen.filter(|ip| !ip.is_unspecified())) {
        (Some(said), ..) => said.trim_matches(['[', ']']).to_owned(),
        (None, Some(known), _) => known.address.host.to_string(),
        (None, None, Some(ip)) => ip.to_string(),
        (None, None, None) => own_address(seeds(args).first()).await.to_string(),
    };
    let port = args.port.or(known.map(|known| known.address.port)).unwrap_or(PORT);
    let address = Address { host: host.try_into().map_err(Failure::invalid)?, port };
    check(&address).map_err(|why| Failure::invalid(format!("--advertise and --port: {why}")))?;
    let all = if address.host.contains(':') {
        Ipv6Addr::UNSPECIFIED.into()
    } else {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED)
    };
    let name = args
        .name
        .clone()
        .or(own.map(|own| own.name.clone()))
        .or_else(|| checked_name(&host::name()).ok());
    let datacenter = args.datacenter.clone().or(own.map(|own| own.datacenter.clone()));
    Ok(Newcomer {
        name: name.unwrap_or_else(|| Name::truncated("machine")),
        datacenter: datacenter.unwrap_or_else(|| Name::truncated("dc1")),
        address,
        listen: listen.unwrap_or(all),
        only_works: args.role == Roles::Worker,
    })
}

/// The address that packets for a gate, or else for the world, would come from. None is sent.
async fn own_address(gate: Option<&String>) -> IpAddr {
    let found = tokio::net::lookup_host(gate.map_or("192.0.2.1:9", String::as_str)).await;
    let toward = |to: SocketAddr| {
        let socket = UdpSocket::bind(if to.is_ipv6() { "[::]:0" } else { "0.0.0.0:0" }).ok()?;
        socket.connect(to).and_then(|()| socket.local_addr()).ok().map(|addr| addr.ip())
    };
    let mut found: Vec<_> = found.into_iter().flatten().collect();
    found.sort_by_key(SocketAddr::is_ipv6);
    found
        .into_iter()
        .find_map(toward)
        .unwrap_or_else(|| host::address().unwrap_or(Ipv4Addr::LOCALHOST).into())
}

async fn found(
    args: &Serve,
    folder: &Folder,
    newcomer: Newcomer,
    known: Option<State>,
) -> Result<State, Failure> {
    let replace_after = args.replace_after.map(|span| span.0);
    replace_after.map_or(Ok(()), check_replace_after).map_err(Failure::invalid)?;
    let authority = args
        .authority
        .as_deref()
        .map_or_else(|| Authority::generate().map_err(Failure::other), authority::read)?;
    let drawn = Secret::draw(authority.pin().map_err(Failure::invalid)?);
    let now = clock::wall().since_1970().unwrap_or_default();
    let expires = Some(WallTime::from_millis((now + JOINS_FOR).as_secs() * 1000));
    let mut tokens = vec![(
        Name::truncated("first-day"),
        Token { hash: drawn.hash(), scope: Scope::Join, tenant: None, expires },
    )];
    for (file, scope) in
        [(authority::JOIN, Scope::Join), (authority::JOIN_WORKER, Scope::JoinWorker)]
    {
        if let Some(path) =
            args.authority.as_ref().map(|dir| dir.join(file)).filter(|path| path.exists())
        {
            let hash = config::token(&path).map_err(Failure::invalid)?.hash();
            tokens
                .push((Name::truncated(file), Token { hash, scope, tenant: None, expires: None }));
        }
    }
    let former = known.as_ref().map(|known| known.cluster);
    let origin =
        known.map(Box::new).map(Origin::Remains).or(args.restore.clone().map(Origin::File));
    let origin = origin.unwrap_or(Origin::Nothing);
    let state =
        newcomer.found(folder, Founding { authority, tokens, replace_after, origin }).await?;
    let (cluster, place) = (state.cluster, state.address.of(None));
    if let Some(from) =
        former.map(|of| of.to_string()).or(args.restore.as_ref().map(|of| of.display().to_string()))
    {
        let who = std::env::var("SUDO_USER").or_else(|_| std::env::var("USER")).ok();
        let what = "a cluster goes on from another; jobs that had not ended are failed";
        tracing::warn!(target: "audit", who, %cluster, from, "audit: {what}");
    }
    output::line(format_args!(
        "This is the first machine of cluster {cluster}. On every other, within a day:\n\n  \
         hyperscale serve --join {place} --token {}\n\n\
         Until there are three, losing this one ends the cluster.\n\
         It starts again with `hyperscale serve`. Commands on it need no token:\n\
         `hyperscale machines`, `hyperscale submit PLAN --watch`, `hyperscale token create NAME`.",
        drawn.reveal()
    ))?;
    Ok(state)
}

fn seeds(args: &Serve) -> Vec<String> {
    let places = args
        .join
        .iter()
        .map(|place| place.trim().trim_start_matches("https://").trim_end_matches('/'));
    places.map(client::with_port).collect()
}

fn token(args: &Serve) -> Result<Secret, Failure> {
    let lacking =
        "--join takes the --token that `serve --new` has printed, or `token create --role join`";
    let token = args.token.as_deref().ok_or_else(|| Failure::new(Exit::Usage, lacking))?;
    token.parse().map_err(|error| Failure::new(Exit::Usage, error))
}
