// Counts the primes up to the argument, with a sieve.
use std::{env, error::Error};

fn main() -> Result<(), Box<dyn Error>> {
    let limit: usize = match env::args().nth(1) {
        Some(text) => text.parse()?,
        None => 1000,
    };

    let mut composite = vec![false; limit + 1];
    let mut primes = Vec::new();
    for n in 2..=limit {
        if !composite[n] {
            primes.push(n);
            for multiple in (2 * n..=limit).step_by(n) {
                composite[multiple] = true;
            }
        }
    }

    println!("{} primes up to {limit}", primes.len());
    if let Some(last) = primes.last() {
        println!("the largest is {last}");
    }
    Ok(())
}
