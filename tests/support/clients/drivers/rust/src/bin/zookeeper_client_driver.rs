//! The driver of the crate `zookeeper-client`. tests/support/libraries/driver.ts has the protocol.

use std::collections::HashMap;
use std::time::Duration;
use zookeeper_client::*;

async fn open(name: String, timeout: Duration, address: &str) -> Client {
    let zk = Client::connector().with_session_timeout(timeout).connect(address).await.unwrap();
    let mut states = zk.state_watcher();
    println!("{name} connected");
    tokio::spawn(async move {
        loop {
            match states.changed().await {
                SessionState::SyncConnected => println!("{name} connected"),
                state if state.is_terminated() => return println!("{name} expired"),
                _ => println!("{name} disconnected"),
            }
        }
    });
    zk
}

async fn ask(zk: Client, name: String, verb: &str, path: &str) -> Result<(), Error> {
    match verb {
        "take" => {
            zk.create(path, b"", &CreateMode::Ephemeral.with_acls(Acls::anyone_all())).await?;
        }
        "write" => {
            zk.set_data(path, b"", None).await?;
        }
        "watch" => {
            let (_, _, watcher) = zk.get_and_watch_data(path).await?;
            tokio::spawn(async move {
                let event = watcher.changed().await;
                if event.event_type == EventType::NodeDataChanged {
                    println!("{name} event {}", event.path);
                }
            });
        }
        _ => {
            zk.get_data(path).await?;
        }
    }
    Ok(())
}

fn main() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let mut sessions = HashMap::new();
    for line in std::io::stdin().lines() {
        let words: Vec<String> = line.unwrap().split(' ').map(String::from).collect();
        let [name, verb, number, text] = words.try_into().unwrap();
        if verb == "open" {
            let timeout = Duration::from_millis(number.parse().unwrap());
            sessions.insert(name.clone(), runtime.block_on(open(name, timeout, &text)));
            continue;
        }
        let zk = sessions[&name].clone();
        runtime.spawn(async move {
            let answer = ask(zk, name.clone(), &verb, &text).await;
            println!("{name} {} {number}", if answer.is_ok() { "ok" } else { "failed" });
        });
    }
    std::process::exit(0);
}
