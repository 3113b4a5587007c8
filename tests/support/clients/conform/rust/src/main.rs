// Drives the crate zookeeper-client for `zkpeer conform client`: commands on standard input, JSON
// lines out. Arguments: the servers and the session timeout in milliseconds.

use serde_json::{json, Value};
use std::time::Duration;
use tokio::io::{stdin, AsyncBufReadExt, BufReader};
use zookeeper_client::*;

const OPEN: CreateOptions = CreateMode::Persistent.with_acls(Acls::anyone_all());

fn say_state(state: SessionState) {
    let name = match state {
        SessionState::SyncConnected => "connected",
        SessionState::Expired => "expired",
        SessionState::AuthFailed => "authFailed",
        _ => "disconnected",
    };
    println!("{}", json!({ "state": name }));
}

fn say_event(event: WatchedEvent) {
    let number = match event.event_type {
        EventType::NodeCreated => 1,
        EventType::NodeDeleted => 2,
        EventType::NodeDataChanged => 3,
        EventType::NodeChildrenChanged => 4,
        _ => return,
    };
    println!("{}", json!({ "event": number, "path": event.path }));
}

fn watched<T>(result: T, watcher: OneshotWatcher) -> T {
    tokio::spawn(async { say_event(watcher.changed().await) });
    result
}

async fn answer(zk: &Client, words: &[&str]) -> Result<Value, Error> {
    let text = |data: Vec<u8>| json!({ "data": String::from_utf8_lossy(&data) });
    Ok(match *words {
        ["create", path, data] => {
            zk.create(path, data.as_bytes(), &OPEN).await?;
            json!({ "path": path })
        }
        ["set", path, data] => {
            json!({ "version": zk.set_data(path, data.as_bytes(), None).await?.version })
        }
        ["get", path] => text(zk.get_data(path).await?.0),
        ["get", path, "watch"] => {
            let (data, _, watcher) = zk.get_and_watch_data(path).await?;
            watched(text(data), watcher)
        }
        ["exists", path] => json!({ "exists": zk.check_stat(path).await?.is_some() }),
        ["exists", path, "watch"] => {
            let (stat, watcher) = zk.check_and_watch_stat(path).await?;
            watched(json!({ "exists": stat.is_some() }), watcher)
        }
        ["children", path] => json!({ "children": zk.list_children(path).await? }),
        ["children", path, "watch"] => {
            let (names, watcher) = zk.list_and_watch_children(path).await?;
            watched(json!({ "children": names }), watcher)
        }
        ["auth", scheme, id] => {
            zk.auth(scheme, id.as_bytes()).await?;
            json!({})
        }
        _ => json!({ "unknown": true }),
    })
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let args: Vec<String> = std::env::args().collect();
    let timeout = Duration::from_millis(args[2].parse().unwrap());
    let zk = Client::connector().with_session_timeout(timeout).connect(&args[1]).await.unwrap();
    let mut states = zk.state_watcher();
    say_state(states.state());
    tokio::spawn(async move {
        while !states.peek_state().is_terminated() {
            say_state(states.changed().await);
        }
    });
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await.unwrap() {
        let zk = zk.clone();
        tokio::spawn(async move {
            let words: Vec<&str> = line.split(' ').collect();
            let answered = answer(&zk, &words[1..]).await;
            let mut said = answered.unwrap_or_else(|error| json!({ "error": error.to_string() }));
            said["to"] = json!(words[0].parse::<u32>().unwrap());
            println!("{said}");
        });
    }
}
