//! The directory, what its policies refuse, and a cluster that goes on from another.

use hyperscale_core::api::{Admin, AdminReply, Command, Refusal, Reply};
use hyperscale_core::directory::{
    Address, Amendment, Directory, Machine, Name, Objection, Policy, Scope, Service, Step, Tier,
    Token,
};
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::models::{CancelCause, Retention};
use hyperscale_core::gate::{Applied, Backup, GateCommand};
use hyperscale_core::ids::{Boot, BootId, CallId, DiskId, JobId, LogIndex};
use hyperscale_core::input::Input;
use hyperscale_core::limits::DIRECTORY_BYTES_MAX;
use hyperscale_core::plan::{Plan, TargetList, TargetRule};
use hyperscale_core::report::JobStatus;
use hyperscale_core::time::WallTime;
use hyperscale_core::wire::codec;

use super::history::Log;
use super::world::*;

fn name(text: &str) -> Name {
    Name::truncated(text)
}

fn restrict(world: &mut World, tenant: Option<&str>, policy: Policy) {
    let amendment = Box::new(Amendment::Restrict(tenant.map(name), policy));
    assert_eq!(world.ask(Command::Admin(Admin::Amend(amendment))), Reply::Admin(AdminReply::Done));
}

fn submitted(tenant: &str, key: &str, plan: &Plan) -> Input {
    let call = CallId::new(hyperscale_core::digest::of(&key));
    Input::Called { call, client: name(tenant), command: submit(key, plan).into() }
}

fn answers(world: &mut World) -> Vec<Reply> {
    while world.durable < world.node.appended() {
        world.sync(usize::MAX);
    }
    let reply = |effect| if let Effect::Reply { reply, .. } = effect { Some(*reply) } else { None };
    world.released().into_iter().filter_map(reply).collect()
}

/// Why a submission is denied.
fn denial(world: &mut World, tenant: &str, key: &str, plan: &Plan) -> Option<String> {
    world.step(submitted(tenant, key, plan));
    match &answers(world)[..] {
        [Reply::Submitted { .. }] => None,
        [Reply::Refused(Refusal::Denied(why))] => Some(why.clone()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_tenant_has_its_jobs_and_the_cluster_its_vus() {
    let (mut world, plan) = (World::led(1), plan("p"));
    restrict(&mut world, Some("ann"), Policy { max_jobs: Some(1), ..Policy::default() });
    restrict(&mut world, None, Policy { max_vus: Some(2), ..Policy::default() });
    assert_eq!(denial(&mut world, "ann", "1", &plan), None);
    assert!(denial(&mut world, "ann", "2", &plan).unwrap().contains("tenant ann may have 1 jobs"));
    assert_eq!(denial(&mut world, "ann", "1", &plan), None, "who asks again finds the job");
    assert_eq!(denial(&mut world, "bob", "3", &plan), None);
    assert!(denial(&mut world, "bob", "4", &plan).unwrap().contains("the cluster may have 2 VUs"));
}

#[test]
fn submissions_in_flight_together_do_not_exceed_a_quota() {
    let mut world = World::led(1);
    restrict(&mut world, Some("ann"), Policy { max_jobs: Some(1), ..Policy::default() });
    world.step(submitted("ann", "1", &plan("p")));
    world.step(submitted("ann", "2", &plan("p")));
    let said = answers(&mut world);
    assert!(matches!(&said[..], [Reply::Submitted { .. }, Reply::Refused(_)]), "{said:?}");
    assert_eq!(world.node.role().ledger().live_count(), 1);
}

fn list(allow: &[&str], deny: &[&str]) -> Policy {
    let rules = |all: &[&str]| all.iter().map(|rule| rule.parse().unwrap()).collect::<Vec<_>>();
    let (allow, deny) = (rules(allow).try_into().unwrap(), rules(deny).try_into().unwrap());
    Policy { targets: TargetList { allow, deny }, ..Policy::default() }
}

#[test]
fn targets_pass_every_list_and_workers_get_the_lists() {
    let mut config = config(1);
    config.denied = TargetRule::built_in().collect();
    let mut world = World::fresh(config);
    world.run(Input::Wake);
    restrict(&mut world, None, list(&[], &["*.prod"]));
    restrict(&mut world, Some("ann"), list(&["shop:443", "db.prod", "169.254.0.0/16"], &[]));
    for (tenant, url, passes) in [
        ("bob", "http://169.254.169.254/latest", false),
        ("bob", "http://[fe80::1]:81", false),
        ("bob", "http://DB.prod.", false),
        ("bob", "http://shop", true),
        ("ann", "http://db.prod", false),
        ("ann", "http://169.254.169.254", false),
        ("ann", "http://10.0.0.1", false),
        ("ann", "https://shop/api", true),
    ] {
        let aimed = Plan { base_url: url.into(), ..plan("p") };
        let denied = denial(&mut world, tenant, &format!("{tenant}{url}"), &aimed);
        assert_eq!(denied.is_none(), passes, "{tenant} at {url}: {denied:?}");
    }
    let (_, job) = world.node.role().jobs().next_back().unwrap();
    assert_eq!(job.plan.as_ref().unwrap().http.targets.lists.len(), 3);
}

#[test]
fn a_tenant_with_many_jobs_pushes_out_its_own_history() {
    let mut log = Log::new();
    let retention = Retention { jobs: 4, ..Retention::default() };
    log.apply(GateCommand::Age { by: S, retention });
    let mut ended = |tenant: &str, key: u32| {
        let Applied::Created(job) = log.apply(GateCommand::Create {
            key: key.to_string(),
            plan_digest: 0,
            plan: Box::new(plan("p")),
            session: LogIndex::new(1),
            tenant: name(tenant),
            slots: 1,
            time: WallTime::default(),
        }) else {
            panic!()
        };
        let (cause, workflow, owner) = (CancelCause::Client, None, None);
        log.apply(GateCommand::Cancel { job, cause, workflow, everything: false, owner });
        log.end(job);
        job
    };
    let first = ended("ann", 0);
    let flood: Vec<JobId> = (1..20).map(|key| ended("bob", key)).collect();
    let kept: Vec<JobId> = log.ledger.jobs().map(|(id, _)| id).collect();
    assert_eq!(kept, [&[first], &flood[16..]].concat());
}

fn machine(called: &str, only_works: bool) -> Machine {
    let address = Address { host: "10.0.0.1".to_owned().try_into().unwrap(), port: 7400 };
    Machine::new(name(called), name("dc"), address, only_works)
}

fn token(hash: u8) -> Token {
    Token { hash: [hash; 32], scope: Scope::Viewer, tenant: None, expires: None }
}

#[test]
fn an_amendment_may_come_twice_and_one_that_is_objected_to_changes_nothing() {
    let first = LogIndex::new(1);
    let founded = Directory::default().founded(first, (machine("m", false), [1; 32]), S);
    let mut directory = founded.unwrap();
    let founder = directory.machine(&[1; 32]).unwrap();
    let history = [
        (Amendment::Join(machine("m", true), [2; 32]), Ok(())),
        (Amendment::Join(machine("m", true), [2; 32]), Ok(())),
        (Amendment::Steer(first, founder, Step::Unseat(Tier::Gates)), Err(Objection::Overtaken)),
        (Amendment::Serve(name("m"), Service::Leaving), Err(Objection::Last)),
        (Amendment::Serve(name("m-2"), Service::Leaving), Ok(())),
        (Amendment::Serve(name("m-2"), Service::Active), Err(Objection::Leaving)),
        (Amendment::Serve(name("m-3"), Service::Drained), Err(Objection::Unknown)),
        (Amendment::Grant(name("t"), token(1)), Ok(())),
        (Amendment::Grant(name("t"), token(1)), Ok(())),
        (Amendment::Grant(name("t"), token(2)), Err(Objection::Taken)),
        (Amendment::Revoke(name("t")), Ok(())),
        (Amendment::Revoke(name("t")), Err(Objection::Unknown)),
    ];
    for (index, (amendment, expected)) in (2..).zip(history) {
        let before = directory.clone();
        assert_eq!(directory.apply(LogIndex::new(index), &amendment), expected, "{amendment:?}");
        assert!(expected.is_ok() || directory == before);
    }
    assert_eq!((directory.roster.machines.len(), directory.roster.version.get()), (2, 6));
    let own = directory.targets(&name(""), &[]);
    let pending = hyperscale_core::plan::Lookup::Pending;
    assert!(own.check("10.0.0.1", 7402, pending).is_err());
    assert!(own.check("10.0.0.1", 7403, pending).is_ok());
}

#[test]
fn a_full_directory_takes_nothing_more_and_gives_up_what_it_has() {
    let (mut directory, index, long) = (Directory::default(), LogIndex::new(1), "x".repeat(250));
    let policy = list(&[long.as_str(); 64], &[long.as_str(); 64]);
    let large = |tenant: u32| Amendment::Restrict(Some(name(&tenant.to_string())), policy.clone());
    let objection = (0..100).find_map(|tenant| directory.apply(index, &large(tenant)).err());
    assert_eq!(objection, Some(Objection::Full));
    assert!(codec::length(&directory) < DIRECTORY_BYTES_MAX);
    let lifted = Amendment::Restrict(Some(name("0")), Policy::default());
    assert_eq!(directory.apply(index, &lifted), Ok(()));
}

#[test]
fn a_salvaged_disk_has_every_job_and_the_next_cluster_runs_none_of_them() {
    let mut world = World::led(1);
    let running = world.submit("1", &plan("p"));
    world.begin(running);
    let newest = world.submit("2", &plan("p"));
    let boot = Boot { id: BootId::new(9), entropy: 9, disk: DiskId::new(1) };
    let salvaged = Backup::salvaged(GATE, boot, world.disk()).unwrap();
    let Reply::Admin(AdminReply::Backup(bytes, ..)) = world.ask(Command::Admin(Admin::Backup))
    else {
        panic!()
    };
    assert_eq!(codec::decode::<Backup>(&bytes).unwrap(), salvaged);
    let Backup { index, ledger, .. } = salvaged.reincarnated(WallTime::from_millis(5));

    ledger.check_all().unwrap();
    assert!(index.get() > newest.get() + 1_000_000);
    assert_eq!((ledger.live_count(), ledger.sessions().count()), (0, 0));
    for (key, job) in [("1", running), ("2", newest)] {
        assert_eq!(ledger.key(key).unwrap().job, job);
        assert_eq!(ledger.job(job).unwrap().result().unwrap().status, JobStatus::Failed);
    }
}
