//! Serves the dashboard, whose files are part of the program.

use std::io::{Read as _, Write as _};
use std::sync::LazyLock;

use axum::http::{HeaderMap, Method, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpListener;

use crate::http::Problem;
use crate::http::middleware::gzip;

const INDEX: &str = "index.html";

/// The tag that tells the dashboard to connect to the node that served it. Like all URLs in
/// the page, it is relative: a proxy may have the node under any path.
const CONNECTED: &str = "<head>\n    <meta name=\"everview-server\" content=\"./\">";

const MISSING: &str = "<!doctype html><title>No dashboard</title>\
    <p>The node is running, but this program was built without its dashboard. To install it with \
    one, have Node.js at hand, and give the address of Everview's git repository:</p>\
    <pre>cargo install --locked --git ADDRESS everview-server --features dashboard --profile local</pre>\
    <p>In a program of your own, turn on the feature <code>dashboard</code> of the crate.</p>";

/// The content security policy. Scripts and styles come only from the dashboard's own files, so no
/// text of an event can be one. Connections are not limited, because people open files and nodes by
/// their URL.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; \
                      style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self' data: blob:; \
                      connect-src *; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// The start page with [`CONNECTED`], compressed.
static CONNECTED_INDEX: LazyLock<Bytes> = LazyLock::new(|| {
    let index = find(&format!("{INDEX}.gz")).as_deref().map_or_default(unpacked);
    let index = String::from_utf8_lossy(&index).replacen("<head>", CONNECTED, 1);
    let mut packed = GzEncoder::new(Vec::new(), Compression::best());
    // Writing to memory cannot fail.
    let _ = packed.write_all(index.as_bytes());
    packed.finish().unwrap_or_default().into()
});

/// Returns a file of the dashboard. All paths without a route come here.
pub(crate) async fn read(method: Method, address: Uri, headers: HeaderMap) -> Response {
    respond(&method, &address, &headers, Some(&CONNECTED_INDEX))
}

/// Serves the dashboard without a node, until the process ends.
///
/// # Errors
///
/// Returns the error of the socket.
#[doc(hidden)]
pub async fn serve_dashboard(listener: TcpListener) -> std::io::Result<()> {
    let read = async |method: Method, address: Uri, headers: HeaderMap| {
        respond(&method, &address, &headers, None)
    };
    let service = TowerToHyperService::new(axum::Router::new().fallback(read));
    loop {
        let (socket, _) = listener.accept().await?;
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service.clone()));
    }
}

/// `index` replaces the start page.
fn respond(
    method: &Method,
    address: &Uri,
    headers: &HeaderMap,
    index: Option<&LazyLock<Bytes>>,
) -> Response {
    let name = address.path().trim_start_matches('/');
    let name = if name.is_empty() { INDEX } else { name };
    let is_read = matches!(*method, Method::GET | Method::HEAD);
    let Some(file) = find(&format!("{name}.gz")).filter(|_| is_read) else {
        if name == INDEX && is_read {
            // A success, because clients see by the response of this URL that there is a node.
            return Html(MISSING).into_response();
        }
        return Problem::not_found("there is nothing at this address").into_response();
    };
    let file = index.filter(|_| name == INDEX).map_or(file, |index| Bytes::clone(index));
    let caching =
        if is_named_by_content(name) { "public, max-age=31536000, immutable" } else { "no-cache" };
    let about = [
        (header::CONTENT_TYPE, kind(name)),
        (header::CACHE_CONTROL, caching),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::VARY, "accept-encoding"),
    ];
    // Browsers accept Brotli only over HTTPS and on loopback, so each file has a form in gzip too.
    if gzip::accepts(headers, "br")
        && let Some(smaller) = find(&format!("{name}.br"))
    {
        return (about, [(header::CONTENT_ENCODING, "br")], smaller).into_response();
    }
    if gzip::accepts(headers, "gzip") {
        return (about, [(header::CONTENT_ENCODING, "gzip")], file).into_response();
    }
    (about, unpacked(&file)).into_response()
}

/// The source of the dashboard's files, which another crate of the program submits.
///
/// The linker joins the two. If this crate contained the files, it could not be compiled before the dashboard,
/// and every change of a page would compile it again.
#[derive(Debug)]
pub struct DashboardFiles {
    /// Returns a compressed file, such as `index.html.gz`.
    pub find: fn(&str) -> Option<Bytes>,
}

inventory::collect!(DashboardFiles);

fn find(name: &str) -> Option<Bytes> {
    inventory::iter::<DashboardFiles>().find_map(|files| (files.find)(name))
}

fn unpacked(file: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    // The build compressed the file, so it can be read.
    let _ = GzDecoder::new(file).read_to_end(&mut bytes);
    bytes
}

/// Returns true if a name contains a hash of the content, as in `worker-0123456789abcdef/…`.
/// Browsers may keep such a file for ever.
fn is_named_by_content(name: &str) -> bool {
    let is_hash =
        |part: &str| part.len() == 16 && part.bytes().all(|byte| byte.is_ascii_hexdigit());
    name.split(['-', '.', '_', '/']).any(is_hash)
}

fn kind(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("wasm") => "application/wasm",
        Some("svg") => "image/svg+xml",
        _ => "application/octet-stream",
    }
}
