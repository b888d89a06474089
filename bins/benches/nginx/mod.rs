//! A server that costs little, for measurements: [`PLAIN`] and [`SECURE`] answer with a small JSON
//! object.

use std::fs;
use std::path::Path;
use std::process::{Child, Command};

/// Its address without TLS.
pub(crate) const PLAIN: &str = "http://127.0.0.1:8191/";
/// Its address with TLS.
pub(crate) const SECURE: &str = "https://127.0.0.1:8192/";
/// The same with HTTP/2, which answers calls of `carts.proto`, too.
pub(crate) const SECURE_HTTP2: &str = "https://127.0.0.1:8193/";

/// A server pinned to the first core.
pub(crate) struct Server(Child);

impl Server {
    /// Starts nginx with its files in `folder`.
    pub(crate) fn nginx(folder: &Path) -> Self {
        let rcgen::CertifiedKey { cert, signing_key } =
            rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
        fs::write(folder.join("cert.pem"), cert.pem()).unwrap();
        fs::write(folder.join("key.pem"), signing_key.serialize_pem()).unwrap();
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|kind| format!("{kind}_temp_path {kind};\n")).concat();
        let text = format!(
            "daemon off; pid nginx.pid; error_log error.log; worker_processes 1;
events {{ worker_connections 20000; }}
http {{
  access_log off; keepalive_requests 100000000; {temporary}
  ssl_certificate cert.pem; ssl_certificate_key key.pem; ssl_session_tickets off;
  server {{
    listen 127.0.0.1:8191 backlog=4096; listen 127.0.0.1:8192 ssl backlog=4096;
    listen 127.0.0.1:8193 ssl http2 backlog=4096;
    location /shop.Carts/ {{
      default_type application/grpc; add_trailer grpc-status 0; return 200 '\0\0\0\0\x02\x10\x02';
    }}
    location / {{ return 200 '{{\"id\":17,\"ok\":1}}'; }}
  }}
}}"
        );
        let file = folder.join("nginx.conf");
        fs::write(&file, text).unwrap();
        let args =
            ["-e".as_ref(), "error.log".as_ref(), "-p".as_ref(), folder, "-c".as_ref(), &file];
        Self::start("nginx", &args)
    }

    /// Starts any.
    pub(crate) fn start(program: impl AsRef<Path>, args: &[&Path]) -> Self {
        let mut command = Command::new("taskset");
        let child = command.args(["-c", "0"]).arg(program.as_ref()).args(args).spawn();
        let child = child.expect("taskset is installed");
        std::thread::sleep(std::time::Duration::from_millis(500));
        Self(child)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The master ends its workers when it is asked to, not when it is killed.
        let _ = Command::new("kill").arg(self.0.id().to_string()).status();
        let _ = self.0.wait();
    }
}
