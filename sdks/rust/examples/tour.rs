//! A tour of the SDK. Usage: tour COUNT.wasm, where the module is built from sdks/tour/count.c.

use std::sync::atomic::{AtomicBool, Ordering};

fn main() -> dsdn::Result<()> {
    let program = std::env::args().nth(1).expect("usage: tour COUNT.wasm");
    let net = dsdn::connect().send()?;

    let file = net.upload("tour.txt", b"the cat and the hat").send()?;
    let visibility = if file.public { "public" } else { "encrypted" };
    println!("uploaded {}: {} bytes, {visibility}", file.name.unwrap_or_default(), file.size);
    let text = net.download("tour.txt").send()?;
    println!("downloaded: {}", String::from_utf8_lossy(&text));

    let mut last = String::new();
    let workload = net.run(program).audience(dsdn::Audience::Public).args(&["the"]).input(&text).send()?;
    let result = workload.wait().progress(|p| last = format!("{}% {}", p.percent, p.stage)).send()?;
    println!("progress: {last}");
    print!("exit code {}: {}", result.exit_code.unwrap_or(-1), String::from_utf8_lossy(&result.output));

    let (large, stop) = (vec![0; 1 << 20], AtomicBool::new(false));
    let upload = net.upload("large.bin", &large).interrupt_on(&stop).progress(|_| stop.store(true, Ordering::Relaxed));
    if upload.send().is_err_and(|error| error.code == "INTERRUPTED") {
        println!("cancelled an upload");
    }

    if let Err(error) = workload.cancel().send() {
        println!("too late to cancel the workload: {}", error.code);
    }

    if let Err(error) = net.download("missing.txt").send() {
        println!("error: {}", error.code);
        println!("en: {} {}", error.message, error.suggestion);
        println!("id: {} {}", error.message_id, error.suggestion_id);
    }
    Ok(())
}
