//! Measures how fast a node answers clients on the same machine:
//!
//! ```text
//! cargo run --release -p everview-server --example speed
//! ```
//!
//! The node runs in a process of its own, with a new log that grows to a million events. This takes
//! some minutes and needs 10,000 open files.

use std::error::Error;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use everview_server::Server;
use tokio::runtime::Runtime;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// The duration of each measurement.
const LENGTH: Duration = Duration::from_secs(8);

/// The number of events in a batch, and in the log at the end.
const GROUP: u64 = 500;
const EVENTS: u64 = 1_000_000;

/// The number of followed streams, the followers of each, and the time between two events.
const STREAMS: u64 = 100;
const FOLLOWERS: u64 = 100;
const PAUSE: Duration = Duration::from_millis(10);

/// A node in a process of its own.
struct Node {
    process: Child,
    address: SocketAddr,
}

impl Node {
    fn start(folder: &Path) -> Result<Self> {
        let mut command = Command::new(env::current_exe()?);
        let mut process =
            command.arg(folder).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut address = String::new();
        let output = process.stdout.take().ok_or("it has no output")?;
        BufReader::new(output).read_line(&mut address)?;
        Ok(Self { process, address: address.trim().parse()? })
    }

    /// Returns the memory of the process in MB, on systems with `/proc`.
    fn memory(&self) -> Option<u64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id())).ok()?;
        let size = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
        Some(size.trim().strip_suffix(" kB")?.parse::<u64>().ok()? / 1_000)
    }

    fn stop(mut self) -> Result<()> {
        drop(self.process.stdin.take());
        self.process.wait()?;
        Ok(())
    }
}

/// Runs a node until standard input ends.
fn serve(folder: &str) -> Result<()> {
    let running = Server::new(folder).listen(([127, 0, 0, 1], 0).into()).start()?;
    println!("{}", running.address());
    io::copy(&mut io::stdin(), &mut io::sink())?;
    running.stop();
    Ok(())
}

/// A connection that stays open.
struct Client(BufReader<TcpStream>);

impl Client {
    fn connect(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends a request and returns the response. Any status but 200 and 201 is an error.
    fn send(&mut self, method: &str, path: &str, body: &str) -> Result<String> {
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n\
             content-length: {}\r\n\r\n{body}",
            body.len()
        );
        self.0.get_mut().write_all(request.as_bytes())?;
        let mut status = String::new();
        let mut length = 0;
        let mut line = String::new();
        loop {
            line.clear();
            self.0.read_line(&mut line)?;
            match line.trim_end().split_once(": ") {
                Some((name, value)) if name.eq_ignore_ascii_case("content-length") => {
                    length = value.parse()?;
                }
                _ if status.is_empty() => status.clone_from(&line),
                _ if line.trim_end().is_empty() => break,
                _ => {}
            }
        }
        let mut answer = vec![0; length];
        self.0.read_exact(&mut answer)?;
        let answer = String::from_utf8(answer)?;
        if status.contains(" 200 ") || status.contains(" 201 ") {
            Ok(answer)
        } else {
            Err(format!("{status}{answer}").into())
        }
    }
}

/// Returns an event of 250 bytes. Each order has five.
fn event(number: u64) -> String {
    format!(
        "{{\"specversion\":\"1.0\",\"id\":\"{number}\",\"source\":\"/speed\",\"type\":\"ItemAdded\",\
         \"subject\":\"order-{}\",\"data\":{{\"note\":\"{}\"}}}}",
        number / 5,
        "x".repeat(128)
    )
}

/// Lets clients send requests at the same time, and prints how many were answered per second and
/// how fast.
fn measure(
    what: &str,
    address: SocketAddr,
    clients: usize,
    send: impl Fn(&mut Client) -> Result<u64> + Sync,
) -> Result<()> {
    let begin = Instant::now();
    let one = || -> Result<(u64, Vec<Duration>)> {
        let mut client = Client::connect(address)?;
        let mut done = 0;
        let mut took = Vec::new();
        while begin.elapsed() < LENGTH {
            let sent_at = Instant::now();
            done += send(&mut client)?;
            took.push(sent_at.elapsed());
        }
        Ok((done, took))
    };
    let mut done = 0;
    let mut took = Vec::new();
    thread::scope(|scope| {
        let clients: Vec<_> = (0..clients).map(|_| scope.spawn(one)).collect();
        for client in clients {
            let (its, times) = client.join().map_err(|_| "a client failed")??;
            done += its;
            took.extend(times);
        }
        Result::Ok(())
    })?;
    let each = done / begin.elapsed().as_secs().max(1);
    println!("{what}, {clients} clients: {each}/s, answered after {}", summary(&mut took)?);
    Ok(())
}

fn summary(took: &mut [Duration]) -> Result<String> {
    took.sort();
    let at = |percent| took.get(took.len() * percent / 100).copied().unwrap_or_default();
    let mean = took.iter().sum::<Duration>() / u32::try_from(took.len().max(1))?;
    Ok(format!("{mean:.1?} (median {:.1?}, p99 {:.1?})", at(50), at(99)))
}

/// Follows a stream, and sends how long each event took to arrive. Sends None when connected.
async fn follow(
    address: SocketAddr,
    stream: u64,
    begin: Instant,
    latencies: Sender<Option<Duration>>,
) -> Result<()> {
    let connection = tokio::net::TcpStream::connect(address).await?;
    let request = format!(
        "GET /streams/stream-{stream}/events?heartbeat=60000 HTTP/1.1\r\nhost: localhost\r\n\
         accept: text/event-stream\r\n\r\n"
    );
    connection.writable().await?;
    connection.try_write(request.as_bytes())?;
    let mut text = String::new();
    let mut buffer = [0; 1_024];
    loop {
        connection.readable().await?;
        match connection.try_read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(length) => text.push_str(str::from_utf8(&buffer[..length])?),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => continue,
            Err(error) => return Err(error.into()),
        }
        while let Some(end) = text.find("\n\n") {
            let frame: String = text.drain(..end + 2).collect();
            if frame.contains("event: continue") {
                latencies.send(None)?;
            } else if let Some((_, sent)) = frame.split_once("\"data\":{\"sent\":") {
                let sent = sent.split('}').next().unwrap_or_default().parse()?;
                latencies
                    .send(Some(begin.elapsed().saturating_sub(Duration::from_micros(sent))))?;
            }
        }
    }
}

/// Measures how fast events reach their followers, and how much memory these need.
fn measure_followers(node: &Node) -> Result<()> {
    let runtime = Runtime::new()?;
    let begin = Instant::now();
    let (latencies, received) = channel();
    let before = node.memory();
    for number in 0..STREAMS * FOLLOWERS {
        runtime.spawn(follow(node.address, number % STREAMS, begin, latencies.clone()));
        if number % 100 == 99 {
            // The system's queue for new connections is limited.
            received.iter().take(100).for_each(drop);
        }
    }
    println!(
        "{} followers: {:?} MB of memory, {before:?} MB before them",
        STREAMS * FOLLOWERS,
        node.memory()
    );
    let mut client = Client::connect(node.address)?;
    let mut took = Vec::new();
    let events = u64::try_from(LENGTH.as_millis() / PAUSE.as_millis())?;
    for number in 0..events {
        let sent = begin.elapsed().as_micros();
        let event = format!(
            "{{\"specversion\":\"1.0\",\"id\":\"{number}\",\"source\":\"/followed\",\"type\":\"Sent\",\
             \"subject\":\"stream-{}\",\"data\":{{\"sent\":{sent}}}}}",
            number % STREAMS
        );
        client.send("POST", "/events", &event)?;
        thread::sleep(PAUSE);
    }
    for _ in 0..events * FOLLOWERS {
        took.extend(received.recv_timeout(Duration::from_secs(10))?);
    }
    println!(
        "{events} events, each for {FOLLOWERS} followers: there after {}",
        summary(&mut took)?
    );
    Ok(())
}

fn main() -> Result<()> {
    if let Some(folder) = env::args().nth(1) {
        return serve(&folder);
    }
    let folder = tempfile::tempdir()?;
    let node = Node::start(folder.path())?;
    let address = node.address;
    measure_followers(&node)?;
    let next = AtomicU64::new(0);
    let send = |client: &mut Client, count: u64| -> Result<u64> {
        let first = next.fetch_add(count, Ordering::Relaxed);
        let events: Vec<_> = (first..first + count).map(event).collect();
        client.send("POST", "/events", &format!("[{}]", events.join(",")))?;
        Ok(count)
    };
    measure("events written in groups of 500", address, 4, |client| send(client, GROUP))?;
    for clients in [1, 32, 256] {
        measure("events written alone", address, clients, |client| send(client, 1))?;
    }
    let written = next.load(Ordering::Relaxed);
    for clients in [1, 32] {
        let reads = AtomicU64::new(0);
        measure("rows read by key", address, clients, |client| {
            let order = reads.fetch_add(7_919, Ordering::Relaxed) % (written / 5);
            let path = format!("/views/streams?where=subject%20%3D%20'order-{order}'");
            client.send("GET", &path, "").map(|_| 1)
        })?;
    }
    let mut client = Client::connect(address)?;
    while next.load(Ordering::Relaxed) < EVENTS {
        send(&mut client, GROUP)?;
    }
    drop(client);
    let stopping = Instant::now();
    node.stop()?;
    println!("stopped with {} events in {:.1?}", next.into_inner(), stopping.elapsed());

    let starting = Instant::now();
    let node = Node::start(folder.path())?;
    let mut client = Client::connect(node.address)?;
    while client.send("GET", "/readyz", "").is_err() {}
    println!("ready after {:.1?}", starting.elapsed());
    client.send("GET", "/views/streams?limit=1", "")?;
    println!("the latest rows after {:.1?}", starting.elapsed());
    client.send("GET", "/views/streams?limit=1&at=1", "")?;
    println!("rows as they were at the first event after {:.1?}", starting.elapsed());
    node.stop()
}
