//! The driver of the crate `zookeeper`. tests/support/libraries/driver.ts has the protocol.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use zookeeper::*;

fn open(name: String, timeout: Duration, address: &str) -> ZooKeeper {
    let watcher = name.clone();
    let zk = ZooKeeper::connect(address, timeout, move |event: WatchedEvent| {
        if let (WatchedEventType::NodeDataChanged, Some(path)) = (event.event_type, event.path) {
            println!("{watcher} event {path}");
        }
    })
    .unwrap();
    let before = Mutex::new(ZkState::Connected);
    let listener = name.clone();
    zk.add_listener(move |state| {
        // The crate has no state for an expiry. A refused handshake leads to NotConnected.
        let word = match (std::mem::replace(&mut *before.lock().unwrap(), state), state) {
            (_, ZkState::Connected) => "connected",
            (_, ZkState::Closed) | (ZkState::Connecting, ZkState::NotConnected) => "expired",
            _ => "disconnected",
        };
        println!("{listener} {word}");
    });
    // The first handshake may have ended before the listener was there.
    if zk.exists("/", false).is_ok() {
        println!("{name} connected");
    }
    zk
}

fn ask(zk: &ZooKeeper, verb: &str, path: &str) -> bool {
    match verb {
        "take" => zk.create(path, vec![], Acl::open_unsafe().clone(), CreateMode::Ephemeral).is_ok(),
        "write" => zk.set_data(path, vec![], None).is_ok(),
        _ => zk.get_data(path, verb == "watch").is_ok(),
    }
}

fn main() {
    let mut sessions = HashMap::new();
    for line in std::io::stdin().lines() {
        let words: Vec<String> = line.unwrap().split(' ').map(String::from).collect();
        let [name, verb, number, text] = words.try_into().unwrap();
        if verb == "open" {
            let timeout = Duration::from_millis(number.parse().unwrap());
            sessions.insert(name.clone(), Arc::new(open(name, timeout, &text)));
            continue;
        }
        let zk = sessions[&name].clone();
        std::thread::spawn(move || {
            println!("{name} {} {number}", if ask(&zk, &verb, &text) { "ok" } else { "failed" });
        });
    }
    std::process::exit(0);
}
