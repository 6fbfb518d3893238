//! The balancer between clients and servers, which forwards commands and replies.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Timestamp;
use everview_core::command::{self, Command};

use super::machine::MachineState;
use super::model::balance::{
    Ask, Balancer, BalancerConfig, Outcome, Probe, Standing, Strategy, Target, affinity,
};
use super::servers::HostPower;
use super::{Endpoint, Fault, Packet, SimEvent, Simulation, Sometimes, TraceEvent, Violation};
use crate::{ClientId, Reply, Request, Response, ServerId, Ticket};

/// The settings of the balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Balance {
    /// The strategy for choosing a server.
    pub strategy: Strategy,
    /// The number of commands that a server can carry at once.
    pub capacity: u32,
}

impl Default for Balance {
    /// Round robin, with 100 commands at once.
    fn default() -> Self {
        Self { strategy: Strategy::default(), capacity: 100 }
    }
}

/// The balancer and the commands that it has forwarded.
#[derive(Debug)]
pub(super) struct SimBalancer {
    pub(super) balancer: Balancer,
    commands: BTreeMap<(ClientId, Ticket), ForwardedCommand>,
    sent: u64,
    /// The number of the latest health checks, and which servers have passed them.
    probe: u64,
    passed: Vec<bool>,
    /// The last known standing of each server.
    standings: Vec<Standing>,
    pub(super) shed: u64,
}

/// A client's command until it is decided.
#[derive(Debug)]
struct ForwardedCommand {
    key: Option<String>,
    first: ServerId,
    attempt: Option<ForwardAttempt>,
}

#[derive(Debug, Clone, Copy)]
struct ForwardAttempt {
    ticket: Ticket,
    server: ServerId,
    since: Timestamp,
}

impl SimBalancer {
    pub(super) fn new(balance: Balance, servers: &[ServerId]) -> Self {
        let target = |&server| Target { server, weight: 1, capacity: balance.capacity };
        let config = BalancerConfig { strategy: balance.strategy, ..BalancerConfig::default() };
        Self {
            balancer: Balancer::new(config, servers.iter().map(target)),
            commands: BTreeMap::new(),
            sent: 0,
            probe: 0,
            passed: servers.iter().map(|_| true).collect(),
            standings: servers.iter().map(|_| Standing::Serving).collect(),
            shed: 0,
        }
    }

    /// Returns the server that first got a command, by the command's current ticket.
    pub(super) fn first_sent_to(&self, ticket: Ticket) -> Option<ServerId> {
        self.commands
            .values()
            .find(|forwarded| forwarded.has(ticket))
            .map(|forwarded| forwarded.first)
    }
}

impl ForwardedCommand {
    fn has(&self, ticket: Ticket) -> bool {
        self.attempt.is_some_and(|attempt| attempt.ticket == ticket)
    }
}

impl Simulation {
    /// Forwards a client's command. One that was forwarded a while ago without an answer goes to
    /// another server.
    pub(super) fn balance(&mut self, client: ClientId, ticket: Ticket, command: Command) {
        let timeout_ms = self.config.timing.suspicion_ms / 2;
        let now = self.now;
        let place = (client, ticket);
        let Some(load_balancer) = &mut self.load_balancer else { return };
        if let Some(forwarded) = load_balancer.commands.get_mut(&place) {
            match forwarded.attempt {
                Some(attempt) if now.millis_since(attempt.since) < timeout_ms => return,
                Some(attempt) => {
                    load_balancer.balancer.finish(now, attempt.server, Outcome::Failed);
                }
                None => {}
            }
            forwarded.attempt = None;
        }
        let ask = Ask { key: Some(affinity(&command.stream)), ..Ask::default() };
        match load_balancer.balancer.pick(now, ask) {
            Ok(server) => {
                load_balancer.sent += 1;
                let attempt =
                    ForwardAttempt { ticket: Ticket(load_balancer.sent), server, since: now };
                let key = command.idempotency_key.clone();
                let forwarded = ForwardedCommand { key, first: server, attempt: None };
                load_balancer.commands.entry(place).or_insert(forwarded).attempt = Some(attempt);
                let request = Request::Dispatch { ticket: attempt.ticket, command };
                self.send(Endpoint::Balancer, Endpoint::Server(server), Packet::Request(request));
            }
            Err(refusal) => {
                load_balancer.shed += 1;
                self.coverage.reach(Sometimes::Shed);
                self.trace(Endpoint::Balancer, TraceEvent::Shed(client, ticket, refusal));
                let response = Response::Reply { ticket, reply: Reply::Busy };
                let to = Endpoint::Client(client);
                self.send(Endpoint::Balancer, to, Packet::Response(response));
            }
        }
        self.trace_standings();
    }

    /// Returns a server's reply to the client. A reply from an earlier server is dropped.
    pub(super) fn receive_server_reply(
        &mut self,
        server: ServerId,
        sent: Ticket,
        reply: Reply,
    ) -> Result<(), Violation> {
        let now = self.now;
        let Some(load_balancer) = &mut self.load_balancer else { return Ok(()) };
        let Some((&place, forwarded)) =
            load_balancer.commands.iter_mut().find(|(_, forwarded)| forwarded.has(sent))
        else {
            self.coverage.reach(Sometimes::AnswerDropped);
            return Ok(());
        };
        forwarded.attempt = None;
        let is_decided = matches!(reply, Reply::Decided(_));
        let outcome = if is_decided { Outcome::Answered } else { Outcome::Failed };
        load_balancer.balancer.finish(now, server, outcome);
        if is_decided
            && let Some(ForwardedCommand { key: Some(key), .. }) =
                load_balancer.commands.remove(&place)
        {
            if let Reply::Decided(Ok(command::Outcome::Accepted { positions, .. })) = &reply {
                self.checker.check_receipt(place.1, &key, positions)?;
            }
            let is_gone = self.hosts.iter().any(|host| host.state() == MachineState::Down);
            self.coverage.reach_if(is_gone, Sometimes::ServerGone);
        }
        let (client, ticket) = place;
        let response = Response::Reply { ticket, reply };
        self.send(Endpoint::Balancer, Endpoint::Client(client), Packet::Response(response));
        self.trace_standings();
        Ok(())
    }

    /// Sends a health check to every server. A server that has not answered the last one fails.
    pub(super) fn probe_servers(&mut self) {
        let now = self.now;
        let Some(load_balancer) = &mut self.load_balancer else { return };
        for (host, passed) in self.hosts.iter().zip(&mut load_balancer.passed) {
            if !core::mem::replace(passed, false) {
                load_balancer.balancer.probe(now, host.id, Probe::Failed);
            }
        }
        load_balancer.probe += 1;
        let number = load_balancer.probe;
        for id in self.server_ids() {
            self.send(Endpoint::Balancer, Endpoint::Server(id), Packet::Probe(number));
        }
        self.trace_standings();
        self.plan(now.plus_millis(self.config.timing.heartbeat_ms), SimEvent::Probe);
    }

    /// Answers a health check, if the server's machine is running.
    pub(super) fn receive_probe(&mut self, id: ServerId, number: u64) {
        if matches!(self.host_mut(id).power, HostPower::Up(_)) {
            self.send(Endpoint::Server(id), Endpoint::Balancer, Packet::Probe(number));
        }
    }

    pub(super) fn receive_probe_response(&mut self, id: ServerId, number: u64) {
        let now = self.now;
        let Some(load_balancer) =
            self.load_balancer.as_mut().filter(|load_balancer| load_balancer.probe == number)
        else {
            return;
        };
        if let Some(passed) = load_balancer.passed.get_mut(usize::from(id.get())) {
            *passed = true;
            load_balancer.balancer.probe(now, id, Probe::Passed);
        }
        self.trace_standings();
    }

    /// Drains a server, or changes its weight.
    pub(super) fn administer_balancer(&mut self, fault: Fault) {
        let (now, Some(load_balancer)) = (self.now, &mut self.load_balancer) else { return };
        match fault {
            Fault::Drain(server) => load_balancer.balancer.drain(now, server),
            Fault::Undrain(server) => load_balancer.balancer.resume(now, server),
            Fault::Weigh(server, weight) => load_balancer.balancer.set_weight(server, weight),
            _ => {}
        }
        self.trace_standings();
    }

    /// Adds a line to the trace for every server whose standing has changed.
    fn trace_standings(&mut self) {
        let Some(load_balancer) = &mut self.load_balancer else { return };
        let mut changed = Vec::new();
        for (status, before) in
            load_balancer.balancer.status(self.now).iter().zip(&mut load_balancer.standings)
        {
            if core::mem::replace(before, status.standing) != status.standing {
                changed.push((status.target.server, status.standing));
            }
        }
        for (server, standing) in changed {
            match standing {
                Standing::Ejected { .. } => self.coverage.reach(Sometimes::ServerEjected),
                Standing::Unwell => self.coverage.reach(Sometimes::ServerUnwell),
                Standing::Drained => self.coverage.reach(Sometimes::ServerDrained),
                Standing::Serving | Standing::WarmingUp { .. } | Standing::Draining => {}
            }
            self.trace(Endpoint::Balancer, TraceEvent::Standing(server, standing));
        }
    }
}
