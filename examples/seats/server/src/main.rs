//! A node with the theatre's rules. Its log is in the folder `seats.log`.

use everview::prelude::*;

fn main() -> Result<()> {
    let running = Server::new("seats.log")
        .listen(([127, 0, 0, 1], 4350).into())
        .allow_origin("http://127.0.0.1:8090")
        .allow_origin("http://localhost:8090")
        .domain(seats::domain())
        .start()?;
    println!("The node is at http://{}", running.address());
    running.wait_for_signal();
    Ok(())
}
