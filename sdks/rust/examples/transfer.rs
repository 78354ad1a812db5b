//! Uploads a file and downloads it again. Usage: transfer FILE COPY

fn main() -> dsdn::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let net = dsdn::connect().send()?;
    let file = net.upload_file(&arguments[1], &arguments[1]).copies(1).send()?;
    net.download_file(&file.id, &arguments[2]).send()?;
    Ok(())
}
