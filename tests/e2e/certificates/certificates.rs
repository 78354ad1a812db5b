//! A ledger with every cause of a movement, for the mirror's history. Lines that end in "rules N" come with those rules.
#![no_std]
use dsdn_ledger::*;

ledger! {
    name: certificates,
    rules: 3,
    strict_since: 1,
    tables: [Account, Movement, Position],
    events: [
        Issued => issue,
        Transferred => transfer,
        Retired => retire, // rules 2
    ],
    deadlines: [Expiry => expire],
    books: {
        unit: "MWh",
        decimals: 3,
        balances: [
            HELD = Account.held,
            STOCK = Position.expired,
            POINTS = Movement.points, // rules 3
        ]
    },
    migrations: [2 => reward], // rules 2
}

enumeration! { Source { Wind, Solar } }

table! { Account = 0x1E01 { key { name: Text<24> } columns { held: u64 } } }
// Its name must not clash with the history. Rules 3 keep books of what earlier rules put here.
table! { Movement = 0x1E02 { key { id: Bytes<4> } columns { points: u64 } } }
// The mirror has a table of this name.
table! { Position = 0x1E03 { key { source: Source } columns { expired: u64 } } }

event! {
    Issued = 0x1E01 { to: Text<24>, units: u64, source: Source, expires_s: u32, tag: Bytes<4> }
    inserts { Account: 1, Movement: 1, Deadlines: 1 }
}
event! {
    Transferred = 0x1E02 { from: Text<24>, to: Text<24>, units: u64, note: Text<60> }
    version 2 since rules 2 { source: Source } // rules 2
    inserts { Account: 1 }
}
event! { Retired = 0x1E03 { from: Text<24>, units: u64 } since rules 2; } // rules 2
deadline! { Expiry = 0x1E01 { name: Text<24>, source: Source } inserts { Position: 1 } }

fn issue(c: &Context, e: Issued) -> Outcome {
    Account::update(e.to, |account| account.held += e.units);
    moved(OUTSIDE, HELD.of(e.to), e.units);
    Movement::update(e.tag, |movement| movement.points += 1);
    moved(OUTSIDE, POINTS.of(e.tag), 1); // rules 3
    if e.expires_s != 0 {
        Expiry { name: e.to, source: e.source }.schedule(c.time.plus_seconds(e.expires_s));
    }
    Ok(())
}

// It declares the movement first, so a rejection has to take that back.
fn transfer(_: &Context, e: Transferred) -> Outcome {
    Account::update(e.to, |account| account.held += e.units);
    moved(HELD.of(e.from), HELD.of(e.to), e.units);
    require(Account::get(e.from).map_or(false, |account| account.held >= e.units), Rejection::Conflict)?;
    Account::update(e.from, |account| account.held -= e.units);
    Ok(())
}

#[allow(dead_code)]
fn take(name: Text<24>, units: u64) {
    Account::update(name, |account| account.held -= units);
    moved(HELD.of(name), OUTSIDE, units);
}

#[rustfmt::skip] // rules 2
fn retire(_: &Context, e: Retired) -> Outcome { take(e.from, e.units); Ok(()) } // rules 2

#[allow(dead_code)]
fn reward(_: &Context) {
    take(Text::new("bea").unwrap(), 7);
}

fn expire(_: &Context, due: Expiry) {
    Account::update(due.name, |account| account.held -= 1);
    Position::update(due.source, |stock| stock.expired += 1);
    moved(HELD.of(due.name), STOCK.of(due.source), 1);
}
