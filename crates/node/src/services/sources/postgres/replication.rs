//! A connection that speaks the protocol of streaming replication.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use postgres_protocol::message::backend::{ErrorResponseBody, Header, Message};
use postgres_protocol::message::frontend;
use tokio::io::{
    AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadHalf, WriteHalf,
};
use tokio::sync::watch;
use tokio::time::{interval, timeout};
use tokio_postgres::error::SqlState;
use tokio_postgres::fallible_iterator::FallibleIterator as _;

use super::cancel::CancelKey;
use super::database::{RESPONSE_TIMEOUT, SourceDatabase, login_timeout, settings};
use super::error::SourceError;
use super::login::log_in;

/// The next node has to wait until a frozen one has lost the slot. A new slot waits for open transactions.
const OWN_SETTINGS: &str = "SET wal_sender_timeout = '10s'; SET lock_timeout = 0";

/// How often the server is told that the node lives, and is asked for the same.
const FEEDBACK_INTERVAL: Duration = Duration::from_secs(1);

const READ_BYTES: usize = 256 << 10;

/// The tag of the message with which a stream begins. `postgres-protocol` does not know it.
const COPY_BOTH: u8 = b'W';

/// The bytes before the content of `XLogData`: a tag, two LSNs and a time.
const CHANGE_HEADER: usize = 25;

pub(super) trait ReplicationTransport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ReplicationTransport for T {}

pub(super) struct ReplicationConnection {
    pub(super) receiver: MessageReceiver,
    pub(super) sender: MessageSender,
    /// The process that serves it.
    pub(super) pid: i32,
    secret: i32,
}

pub(super) struct MessageReceiver {
    socket: ReadHalf<Box<dyn ReplicationTransport>>,
    bytes: BytesMut,
}

pub(super) struct MessageSender(WriteHalf<Box<dyn ReplicationTransport>>);

/// A message of a stream.
pub(super) enum WalMessage {
    /// A message of `pgoutput`.
    Change(Bytes),
    /// All transactions before this LSN were sent.
    Keepalive { lsn: u64, wants_reply: bool },
}

impl ReplicationConnection {
    pub(super) fn new(socket: Box<dyn ReplicationTransport>) -> Self {
        let (socket, sender) = tokio::io::split(socket);
        Self {
            receiver: MessageReceiver { socket, bytes: BytesMut::new() },
            sender: MessageSender(sender),
            pid: 0,
            secret: 0,
        }
    }

    /// Connects to the host of another connection.
    pub(super) async fn connect(database: &SourceDatabase) -> Result<Self, SourceError> {
        let connecting = async {
            let mut connection = log_in(&database.host.login).await?;
            connection.run(&settings(&database.host)).await?;
            connection.run(OWN_SETTINGS).await?;
            if database.server.has_raw_bytes {
                // The server would end the stream at a bad byte, even in a column that is not read.
                connection.run("SET client_encoding = SQL_ASCII").await?;
            }
            Ok::<_, SourceError>(connection)
        };
        let role = &database.server.role;
        match timeout(login_timeout(&database.host), connecting).await? {
            Err(error) if error.is_denied() => Err(database.server.hosting.cannot_replicate(role)),
            other => other,
        }
    }

    pub(super) const fn cancel_key(&self) -> CancelKey {
        CancelKey::Replication { pid: self.pid, secret: self.secret }
    }

    /// Returns the system identifier and the timeline.
    pub(super) async fn identify(&mut self) -> Result<(String, i32), SourceError> {
        let mut values = timeout(RESPONSE_TIMEOUT, self.run("IDENTIFY_SYSTEM")).await??.into_iter();
        let identity = values.next().zip(values.next().and_then(|timeline| timeline.parse().ok()));
        identity.ok_or(SourceError::Unexpected("its system identifier and timeline"))
    }

    /// Runs a command, and returns the values of its row. NULL is an empty text.
    pub(super) async fn run(&mut self, command: &str) -> Result<Vec<String>, SourceError> {
        self.sender.send(|out| frontend::query(command, out)).await?;
        self.finish().await
    }

    /// Waits until the server is ready for a command, and returns the last row.
    pub(super) async fn finish(&mut self) -> Result<Vec<String>, SourceError> {
        let mut values = Vec::new();
        loop {
            match self.receiver.message().await? {
                Message::ReadyForQuery(_) => return Ok(values),
                Message::BackendKeyData(key) => {
                    self.pid = key.process_id();
                    self.secret = key.secret_key();
                }
                Message::DataRow(row) => {
                    let bytes =
                        row.ranges().map(|range| Ok(&row.buffer()[range.unwrap_or_default()]));
                    values = bytes
                        .map(|bytes| Ok(String::from_utf8_lossy(bytes).into_owned()))
                        .collect()?;
                }
                _ => {}
            }
        }
    }

    /// Takes the slot, and begins its stream at the LSN that was confirmed last.
    pub(super) async fn start(&mut self, database: &SourceDatabase) -> Result<(), SourceError> {
        let command = format!(
            "START_REPLICATION SLOT {} LOGICAL 0/0 \
             (proto_version '1', publication_names '{}', messages 'true')",
            database.slot_name(),
            database.publication_names().join(",")
        );
        self.sender.send(|out| frontend::query(&command, out)).await?;
        loop {
            let frame = timeout(RESPONSE_TIMEOUT, self.receiver.frame()).await??;
            if frame[0] == COPY_BOTH {
                return Ok(());
            }
            parse(frame)?;
        }
    }
}

impl MessageReceiver {
    /// Returns the bytes of the next message. Nothing is lost if the future is dropped.
    async fn frame(&mut self) -> io::Result<BytesMut> {
        loop {
            let length = Header::parse(&self.bytes)?.map(|it| it.len().unsigned_abs() as usize + 1);
            if let Some(length) = length.filter(|length| *length <= self.bytes.len()) {
                return Ok(self.bytes.split_to(length));
            }
            if self.bytes.len() == self.bytes.capacity() {
                self.bytes.reserve(READ_BYTES);
            }
            if self.socket.read_buf(&mut self.bytes).await? == 0 {
                return Err(io::Error::other("it has ended the connection"));
            }
        }
    }

    pub(super) async fn message(&mut self) -> Result<Message, SourceError> {
        parse(self.frame().await?)
    }

    /// Returns the next message of a stream. Nothing is lost if the future is dropped.
    pub(super) async fn next(&mut self) -> Result<WalMessage, SourceError> {
        loop {
            let Message::CopyData(body) = self.message().await? else { continue };
            let bytes = body.into_bytes();
            return match (bytes.first(), bytes.len()) {
                (Some(b'w'), CHANGE_HEADER..) => {
                    Ok(WalMessage::Change(bytes.slice(CHANGE_HEADER..)))
                }
                (Some(b'k'), 18) => Ok(WalMessage::Keepalive {
                    lsn: (&bytes[1..]).get_u64(),
                    wants_reply: bytes[17] != 0,
                }),
                _ => Err(SourceError::Unexpected("a change or a keepalive")),
            };
        }
    }
}

fn parse(mut frame: BytesMut) -> Result<Message, SourceError> {
    match Message::parse(&mut frame)?.ok_or(SourceError::Unexpected("a whole message"))? {
        Message::ErrorResponse(body) => Err(SourceError::Refused {
            code: SqlState::from_code(&field(&body, b'C')?),
            message: field(&body, b'M')?,
        }),
        message => Ok(message),
    }
}

fn field(error: &ErrorResponseBody, tag: u8) -> io::Result<String> {
    let found = error.fields().find(|field| Ok(field.type_() == tag))?;
    Ok(found.map_or_default(|field| String::from_utf8_lossy(field.value_bytes()).into()))
}

impl MessageSender {
    pub(super) async fn send(
        &mut self,
        write: impl FnOnce(&mut BytesMut) -> io::Result<()>,
    ) -> Result<(), SourceError> {
        let mut bytes = BytesMut::new();
        write(&mut bytes)?;
        self.0.write_all(&bytes).await?;
        Ok(self.0.flush().await?)
    }

    /// Confirms each LSN, and goes on answering while the log is busy. The server ignores the LSN 0.
    pub(super) async fn confirm(
        mut self,
        mut stored: watch::Receiver<u64>,
    ) -> Result<Infallible, SourceError> {
        let mut ticks = interval(FEEDBACK_INTERVAL);
        loop {
            let wants_reply = tokio::select! {
                _ = ticks.tick() => true,
                Ok(()) = stored.changed() => false,
            };
            let lsn = *stored.borrow_and_update();
            let mut update = vec![b'r'];
            // The LSNs that are written, flushed and applied, and no time.
            for number in [lsn, lsn, lsn, 0] {
                update.put_u64(number);
            }
            update.put_u8(wants_reply.into());
            self.send(|out| frontend::CopyData::new(&update[..]).map(|it| it.write(out))).await?;
        }
    }
}
