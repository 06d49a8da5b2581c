// SPDX-License-Identifier: Apache-2.0

//! The driver of chitchat, in one thread. ../../driver.hpp says what a driver does.

use chitchat::transport::UdpTransport;
use chitchat::{spawn_chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{sleep, sleep_until, Instant};

const FIRST_PORT: u16 = 30000;
const STEP: Duration = Duration::from_millis(5);

fn micros() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.expect("the clock is set").as_micros() as i64
}

fn mark() {
    println!("mark");
    let answer = std::io::stdin().read_line(&mut String::new());
    answer.expect("the benchmark answers");
}

async fn start(index: u16) -> ChitchatHandle {
    let address = ([127, 0, 0, 1], FIRST_PORT + index).into();
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(format!("node-{index}"), 1, address),
        cluster_id: "joinery".into(),
        gossip_interval: Duration::from_millis(200),
        listen_addr: address,
        seed_nodes: vec![format!("127.0.0.1:{FIRST_PORT}")],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(900),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V1,
    };
    let started = spawn_chitchat(config, vec![], &UdpTransport).await;
    started.expect("the port is free")
}

async fn meet(nodes: &[ChitchatHandle]) {
    let end = Instant::now() + Duration::from_secs(60);
    for node in nodes {
        while node.with_chitchat(|c| c.live_nodes().count()).await < nodes.len() {
            assert!(Instant::now() < end, "the nodes have not met");
            sleep(STEP).await;
        }
    }
    sleep(Duration::from_secs(3)).await;
}

async fn spread(nodes: &[ChitchatHandle], updates: &[(&str, &str)]) {
    // For each key, who wrote it and when.
    let origins = Arc::new(Mutex::new(HashMap::<String, (usize, i64)>::new()));
    let delays = Arc::new(Mutex::new(Vec::new()));
    let mut listeners = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        let (delays, origins) = (delays.clone(), origins.clone());
        let shared = node.chitchat();
        listeners.push(shared.lock().await.subscribe_event("", move |event| {
            let (writer, written) = origins.lock().unwrap()[event.key];
            if writer != index {
                delays.lock().unwrap().push(micros() - written);
            }
        }));
    }
    mark();
    let began = Instant::now();
    for (number, &(key, value)) in updates.iter().enumerate() {
        sleep_until(began + STEP * number as u32).await;
        let writer = number % nodes.len();
        let origin = (writer, micros());
        origins.lock().unwrap().insert(key.into(), origin);
        nodes[writer]
            .with_chitchat(|c| c.self_node_state().set(key, value))
            .await;
    }
    let end = Instant::now() + Duration::from_secs(10);
    let deliveries = updates.len() * (nodes.len() - 1);
    while delays.lock().unwrap().len() < deliveries && Instant::now() < end {
        sleep(STEP).await;
    }
    mark();
    let words: Vec<_> = delays.lock().unwrap().iter().map(i64::to_string).collect();
    println!("{}", words.join(" "));
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let words: Vec<String> = std::env::args().collect();
    assert!(
        words.len() == 4 && words[1] == "spread",
        "usage: chitchat spread NODES FILE"
    );
    let text = std::fs::read_to_string(&words[3]).expect("FILE can be read");
    let updates: Vec<_> = text.lines().filter_map(|l| l.split_once(' ')).collect();
    let mut nodes = Vec::new();
    for index in 0..words[2].parse().expect("NODES is a number") {
        nodes.push(start(index).await);
    }
    meet(&nodes).await;
    spread(&nodes, &updates).await;
}
