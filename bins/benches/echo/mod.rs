//! WebSockets by another hand that do nothing but echo: a server, and a client to be measured
//! against. Each is this program, started again with the word for it.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use futures_util::{SinkExt as _, StreamExt as _};
use tokio::net::TcpListener;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{accept_async_with_config, connect_async_with_config};

pub(crate) const ADDRESS: &str = "127.0.0.1:8194";
pub(crate) const SAID: &str = "hello";

/// By default 128 KiB are zeroed before every read, which would be most of what it costs.
fn lean() -> Option<WebSocketConfig> {
    Some(WebSocketConfig::default().read_buffer_size(1024))
}

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn serve() {
    let listener = TcpListener::bind(ADDRESS).await.unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        stream.set_nodelay(true).unwrap();
        tokio::spawn(async {
            let mut socket = accept_async_with_config(stream, lean()).await.unwrap();
            while let Some(Ok(message)) = socket.next().await {
                let _ = socket.send(message).await;
            }
        });
    }
}

/// Prints how many messages came back on 64 connections.
#[tokio::main(flavor = "current_thread")]
pub(crate) async fn ask(seconds: u64) {
    let until = Instant::now() + Duration::from_secs(seconds);
    let one = async move || {
        let opened = connect_async_with_config(format!("ws://{ADDRESS}/"), lean(), true).await;
        let ((mut socket, _), said, mut count) = (opened.unwrap(), Message::text(SAID), 0);
        while Instant::now() < until {
            socket.send(said.clone()).await.unwrap();
            socket.next().await.unwrap().unwrap();
            count += 1;
        }
        count
    };
    let counts = join_all((0..64).map(|_| tokio::spawn(async move { one().await }))).await;
    println!("{}", counts.into_iter().map(Result::unwrap).sum::<u64>());
}
