//! More connections and more bytes than a machine could bear, while it runs a job.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hyperscale_runtime::trust::{Anchor, Secret, client_of_gates};
use tokio::net::TcpStream;

use crate::fleet::Fleet;

#[test]
fn idle_slow_and_large_clients_keep_no_cancel_waiting_and_end_no_job() {
    let mut fleet = Fleet::new(1);
    fleet.descriptors = 1024;
    fleet.found(0, &["--new"]);
    fleet.settled(0, 1);
    let token = fleet.said(0, "token create crowd");
    let [kept, cancelled] = [("kept", 10), ("cancelled", 600)]
        .map(|(key, seconds)| fleet.said(0, &format!("submit {}", fleet.plan(key, seconds))));
    fleet.running("kept");

    let most = (hyperscale_runtime::host::descriptors() / 2).min(10_000);
    let [api, manager] = [7400, 7402].map(|port| fleet.addr(0, port));
    let idle = fleet.within(async move {
        let mut idle = Vec::new();
        for n in 0..most * 11 / 10 {
            idle.push(TcpStream::connect(if n < most { api } else { manager }).await.unwrap());
            // Else the kernel's queue runs over, and a connection takes a second.
            if n % 64 == 0 {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
        idle
    });
    let client = client_of_gates(Anchor::Pinned(token.parse::<Secret>().unwrap().pin())).unwrap();
    let client = client.no_proxy().build().unwrap();
    let post = move |body: reqwest::Body| {
        let request = client.post(format!("https://{api}/v1/jobs")).bearer_auth(&token);
        request.header("idempotency-key", "k").body(body).send()
    };
    let slow = post.clone();
    fleet.within(async move {
        for _ in 0..1_000 {
            let never = futures_util::stream::pending::<Result<Vec<u8>, std::io::Error>>();
            tokio::spawn(slow(reqwest::Body::wrap_stream(never)));
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    });
    let began = Instant::now();
    fleet.said(0, &format!("cancel {cancelled}"));
    println!(
        "beside {} idle and 1000 slow connections a cancel took {:.0?}",
        idle.len(),
        began.elapsed()
    );
    assert!(fleet.metric(0, "api_displaced", "") > 0.0);

    let large = format!("base_url: demo\nwrong: [{}]\n", "[a],".repeat(1_000_000));
    let answers = fleet.within(join_all((0..16).map(|_| post(large.clone().into()))));
    assert!(answers.iter().flatten().all(|answer| [422, 429].contains(&answer.status().as_u16())));
    println!("with 16 plans of 4 MB the machine had {} MiB at most", fleet.resident(0) >> 10);
    assert!(fleet.resident(0) < 800 << 10);
    let result = fleet.judged(0, &kept, "kept", 10);
    assert_eq!(
        (&result["status"], &result["cluster"]["workers_lost"]),
        (&"completed".into(), &0.into())
    );
}
