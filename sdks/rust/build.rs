fn main() {
    if let Err(error) = pkg_config::probe_library("dsdn-sdk") {
        eprintln!("libdsdn-sdk was not found. Install DSDN, or set PKG_CONFIG_PATH.\n{error}");
        std::process::exit(1);
    }
}
