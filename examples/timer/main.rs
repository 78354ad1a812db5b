//! Adds the number on standard input to the readings in /data, and prints their average.

use std::error::Error;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};

const READINGS: &str = "/data/readings";

fn main() -> Result<(), Box<dyn Error>> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    let reading: f64 = line.trim().parse()?;

    let mut file = OpenOptions::new()
        .create(true)
        .append(true)
        .open(READINGS)?;
    writeln!(file, "{reading}")?;

    let readings = fs::read_to_string(READINGS)?
        .lines()
        .map(str::parse)
        .collect::<Result<Vec<f64>, _>>()?;
    let average = readings.iter().sum::<f64>() / readings.len() as f64;
    println!("readings: {}, average: {average}", readings.len());
    Ok(())
}
