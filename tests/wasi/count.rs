// See count.c.
use std::{env, fs, io, io::Read, process};

fn read(name: &str) -> io::Result<String> {
    if name != "-" {
        return fs::read_to_string(name);
    }
    let mut text = String::new();
    io::stdin().read_to_string(&mut text)?;
    Ok(text)
}

fn main() {
    let mut missing = 0;
    println!("{}", env::var("TITLE").unwrap_or_default());
    for name in env::args().skip(1) {
        if let Ok(text) = read(&name) {
            let lines = text.matches('\n').count();
            let words = text.split_ascii_whitespace().count();
            println!("{lines} {words} {} {name}", text.len());
        } else {
            eprintln!("cannot open {name}");
            missing += 1;
        }
    }
    process::exit(missing);
}
