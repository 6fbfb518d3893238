//! The thread that runs a module in `QuickJS`, behind the host in `host/main.ts`.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use rquickjs::convert::Coerced;
use rquickjs::{Context, Ctx, Error, Function, Module, Object, Persistent, Runtime, Value};
use serde_json::json;
use url::{Url, quirks};

use super::console;
use super::host_messages::{HostCall, HostLine, HostReply, HostRequest, ScriptException};
use super::module::{AppModule, SCRIPT};
use super::sandbox::STACK_BYTES;

const HOST: &str = include_str!("host.bundle");

/// The memory of the rules. Kept states are dropped when half of it is used.
pub(super) const MEMORY_BYTES: usize = 256 << 20;

/// The maximum number of bytes of JSON that a decision or a description may have.
const MAX_REPLY_BYTES: usize = 16 << 20;

/// A number of JavaScript holds each integer with fewer digits.
const MIN_UNSAFE_DIGITS: usize = 16;

/// How long one call folds events.
const FOLD_TIME: Duration = Duration::from_millis(20);

/// The time in the rules after which cycles are collected and the memory is counted.
const TIDY_AFTER: Duration = Duration::from_millis(100);

impl ScriptException {
    fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), ..Self::default() }
    }

    fn caught(ctx: &Ctx<'_>, error: &Error) -> Self {
        let value = match error {
            Error::Exception => ctx.catch(),
            Error::WouldBlock => return Self::new("the module awaits something that never comes"),
            other => return Self::new(other.to_string()),
        };
        let stack = value.as_exception().and_then(rquickjs::Exception::stack).unwrap_or_default();
        let text = value.get::<Coerced<String>>().map(|text| text.0);
        // At the limit, there may be no memory for an error either.
        let is_fatal =
            value.is_null() || text.as_ref().is_ok_and(|it| it.contains("out of memory"));
        let message = match text {
            _ if is_fatal => format!("the rules need more than {} MiB", MEMORY_BYTES >> 20),
            Ok(text) if text.contains("could not load module") => {
                format!("{text}: bundle the imports with `npx everview build`")
            }
            Ok(text) => text,
            Err(_) => "an exception that is no text".into(),
        };
        Self { message: console::shortened(&message).into(), stack, is_fatal }
    }
}

/// Loads the module and answers with its description, then answers calls until nobody sends any.
pub(super) fn run(module: &AppModule, line: HostLine) -> Result<(), Error> {
    let HostLine { requests, rows, replies, is_stopped } = line;
    let runtime = Runtime::new()?;
    runtime.set_memory_limit(MEMORY_BYTES);
    runtime.set_max_stack_size(STACK_BYTES);
    let asked = Arc::clone(&is_stopped);
    runtime.set_interrupt_handler(Some(Box::new(move || asked.load(Ordering::Relaxed))));
    let context = Context::full(&runtime)?;
    let begun = Rc::new(Cell::new(Instant::now()));
    let host = context.with(|ctx| {
        let natives =
            natives(&ctx, replies.clone(), rows, Rc::clone(&begun), Arc::clone(&is_stopped))?;
        let start: Function<'_> = evaluate(&ctx, "host", HOST)?.get("start")?;
        start.call::<_, Object<'_>>((natives,)).map(|host| Persistent::save(&ctx, host))
    })?;
    let mut result = context.with(|ctx| {
        let open = || {
            let app: Value<'_> = evaluate(&ctx, SCRIPT, &module.text)?.get("default")?;
            host.clone().restore(&ctx)?.get::<_, Function<'_>>("open")?.call((app,))
        };
        open().map_err(|error| ScriptException::caught(&ctx, &error))
    });
    let mut untidy = Duration::ZERO;
    let mut tidying = Duration::ZERO;
    loop {
        if runtime.is_job_pending() {
            result = settle(&context, result);
        }
        if result.as_ref().is_ok_and(|result: &String| MAX_REPLY_BYTES < result.len()) {
            result = Err(ScriptException::new(format!(
                "expected at most {} MiB",
                MAX_REPLY_BYTES >> 20
            )));
        }
        // Collecting takes as long as all kept states are large, and no command is to blame for that.
        // So QuickJS does it during a call only when memory runs out.
        runtime.set_gc_threshold(MEMORY_BYTES / 4 * 3);
        untidy += begun.get().elapsed();
        let mut is_full = false;
        if TIDY_AFTER.max(4 * tidying) < untidy && !is_stopped.load(Ordering::Relaxed) {
            let start = Instant::now();
            let _ = replies.send(HostReply::Tidying);
            runtime.run_gc();
            let used = usize::try_from(runtime.memory_usage().malloc_size);
            is_full = used.is_ok_and(|used| MEMORY_BYTES / 2 < used);
            untidy = Duration::ZERO;
            tidying = start.elapsed();
        }
        // The node may have given up on this thread.
        let _ = replies.send(HostReply::Done { result, is_full });
        result = loop {
            let Ok(request) = requests.recv() else { return Ok(()) };
            begun.set(Instant::now());
            let is_call = matches!(request, HostRequest::Call(_));
            let result = context.with(|ctx| {
                let result = host.clone().restore(&ctx).and_then(|host| call(&host, request));
                result.map_err(|error| ScriptException::caught(&ctx, &error))
            });
            if is_call {
                break result;
            }
        };
    }
}

fn call(host: &Object<'_>, request: HostRequest) -> Result<String, Error> {
    let function = |name: &str| host.get::<_, Function<'_>>(name);
    match request {
        HostRequest::Call(HostCall { decider, key, is_new, events, command }) => match command {
            Some((command, may_keep)) => {
                function("decide")?.call((decider, key, is_new, events, command, may_keep))
            }
            None => function("fold")?.call((decider, key, is_new, events)),
        },
        HostRequest::Forget(keys) => {
            let forget = function("forget")?;
            keys.into_iter().try_for_each(|key| forget.call((key,))).map(|()| String::new())
        }
    }
}

/// Runs the promises that a call has left behind, so that no later command meets them.
fn settle(
    context: &Context,
    result: Result<String, ScriptException>,
) -> Result<String, ScriptException> {
    let is_fatal = context.with(|ctx| ctx.drain_jobs().is_err());
    let thrown =
        result.err().unwrap_or_else(|| ScriptException::new("rules cannot wait for promises"));
    Err(ScriptException { is_fatal: is_fatal || thrown.is_fatal, ..thrown })
}

/// Runs a module, and returns its exports. It can import nothing.
fn evaluate<'js>(ctx: &Ctx<'js>, name: &str, text: &str) -> Result<Object<'js>, Error> {
    let (module, promise) = Module::declare(ctx.clone(), name, text)?.eval()?;
    promise.finish::<()>()?;
    if let Err(error) = ctx.drain_jobs() {
        return Err(ctx.throw(error.into_value(ctx)?));
    }
    module.namespace()
}

/// Returns the `Natives` of `host/globals.ts`.
fn natives<'js>(
    ctx: &Ctx<'js>,
    replies: Sender<HostReply>,
    rows: Receiver<Option<String>>,
    begun: Rc<Cell<Instant>>,
    is_stopped: Arc<AtomicBool>,
) -> Result<Object<'js>, Error> {
    let row = move |view: String, key: String| {
        replies.send(HostReply::Row(view, key)).ok()?;
        rows.recv().ok()?
    };
    let natives = Object::new(ctx.clone())?;
    let new = || ctx.clone();
    natives.set("row", Function::new(new(), row)?)?;
    natives.set("print", Function::new(new(), |text: String| console::print(&text))?)?;
    let parse = |text: String, base: Option<String>| parse_url(&text, base.as_deref());
    natives.set("parseUrl", Function::new(new(), parse)?)?;
    natives.set("hasLongDigits", Function::new(new(), |text: String| has_long_digits(&text))?)?;
    natives.set("isDue", Function::new(new(), move || FOLD_TIME < begun.get().elapsed())?)?;
    natives.set("isStopped", Function::new(new(), move || is_stopped.load(Ordering::Relaxed))?)?;
    Ok(natives)
}

fn has_long_digits(text: &str) -> bool {
    text.as_bytes().split(|byte| !byte.is_ascii_digit()).any(|run| MIN_UNSAFE_DIGITS <= run.len())
}

fn parse_url(text: &str, base: Option<&str>) -> Option<String> {
    let base = base.map(Url::parse).transpose().ok()?;
    let url = Url::options().base_url(base.as_ref()).parse(text).ok()?;
    let parts = json!({
        "href": quirks::href(&url),
        "origin": quirks::origin(&url),
        "protocol": quirks::protocol(&url),
        "username": quirks::username(&url),
        "password": quirks::password(&url),
        "host": quirks::host(&url),
        "hostname": quirks::hostname(&url),
        "port": quirks::port(&url),
        "pathname": quirks::pathname(&url),
        "search": quirks::search(&url),
        "hash": quirks::hash(&url),
    });
    Some(parts.to_string())
}
