//! Mistakes of rules in Rust, and the corners of the crate that market.rs does not reach.
#![no_std]
use dsdn_ledger::*;

ledger! {
    name: mistakes,
    rules: 1,
    tables: [Cell, Level],
    events: [Tried => attempt],
    deadlines: [Tick => tick],
    invariants: [
        /// no cell is large
        small,
    ],
    genesis: begin inserts { Cell: 3, Deadlines: 1 },
}

enumeration! { Trial { Corners, Overflow, LongPanic, EndlessLoop, UndeclaredRow, NestedScans, EndOfTime, LargeCell } }

table! {
    Cell = 0x1E01 {
        key { at: i64, tag: Bytes<2> }
        columns { r#type: bool, value: u32, id: Id }
        index by_type(r#type: bool, at: i64);
        role sheet = 7;
    }
}

table! {
    Level = 0x1E02 {
        key { price: i64 }
        columns { owner: Id, copy: i64 }
        index by_price(price: i64);
        index by_owner(owner: Id, price: i64);
        index by_copy(copy: i64);
    }
}

event! { Tried = 0x1E01 { trial: Trial, when: Time } inserts { Level: 6 } }

deadline! { Tick = 0x1E01 {} }

const ID: Id = Id::from_hex("0123456789abcdefABCDEF000000000000000000000000000000000000000001");

fn key(at: i64) -> (i64, Bytes<2>) {
    (at, Bytes::new(b"a").unwrap())
}

fn begin(c: &Context) {
    for at in 1..=3 {
        Cell { r#type: true, id: ID, ..Cell::new(key(at)) }.put();
    }
    Tick {}.schedule(c.time);
}

fn tick(_: &Context, _: Tick) {
    Cell::update(key(3), |cell| cell.value = 3);
}

fn attempt(_: &Context, e: Tried) -> Outcome {
    Cell::update(key(1), |cell| cell.value += 1);
    match e.trial {
        Trial::Corners => corners(),
        Trial::Overflow => Cell::update(key(1), |cell| cell.value += u32::MAX),
        Trial::LongPanic => panic!("two\nlines{:é>300}", ""),
        Trial::EndlessLoop => while Cell::count() > 0 {},
        Trial::UndeclaredRow => Cell::new(key(4)).put(),
        Trial::NestedScans => Cell::all().for_each(|_| assert!(Cell::all().count() > 0)),
        Trial::EndOfTime => assert!(e.when.plus_seconds(1) != e.when),
        Trial::LargeCell => Cell::update(key(1), |cell| cell.value = 1234),
    }
    Ok(())
}

fn walk_signed(prices: &[i64]) {
    prices.iter().for_each(|&price| Level { price, owner: ID, copy: price }.put());
    let has = |walk: &mut dyn Iterator<Item = Level>, least| {
        walk.map(|level| level.price).eq(prices.iter().copied().filter(|&price| price >= least)) && walk.next().is_none()
    };
    assert!(has(&mut Level::by_price(), i64::MIN) && has(&mut Level::by_owner().with(ID), i64::MIN));
    for least in [i64::MIN, -9, -2, -1, 0, 1, i64::MAX] {
        assert!(has(&mut Level::by_price().starting_at(least), least));
        assert!(has(&mut Level::by_owner().with(ID).starting_at(least), least));
        assert!(has(&mut Level::by_copy().starting_at(least), least));
        assert!(Level::by_price().with(least).count() == usize::from(prices.contains(&least)));
    }
    assert!(prices.iter().all(|&price| Level::erase(price)));
}

fn corners() {
    println!("{} cells", Cell::count());
    walk_signed(&[i64::MIN, -9, -1, 0, 16, i64::MAX]);
    walk_signed(&[-9, -3]);
    walk_signed(&[0, 5]);
    assert!(Time(3999).seconds_since(Time(1000)) == 2 && Time(1000).seconds_since(Time(3999)) == 0);
    assert!(Text::<2>::new("abc").is_none() && Text::<2>::new("a\0").is_none() && Bytes::<1>::new(b"ab").is_none());
    assert!(Text::<2>::new("é").unwrap().starts_with('é'));
    assert!(*Cell::get(key(1)).unwrap().tag == *b"a\0");
    for byte in 0..32 {
        let mut other = ID;
        other.0[byte] ^= 1;
        assert!(other != ID);
    }
    assert!(Cell::by_type().with(true).with(2).map(|cell| cell.at).eq([2]));
    assert!(Cell::by_type().with(false).next().is_none());
    let cells = Cell::all();
    assert!(Cell::erase(key(2)) && !Cell::erase(key(2)));
    assert!(cells.map(|cell| cell.at).eq([1, 3]));
}

fn small(detail: &mut Detail) -> bool {
    let largest = Cell::all().map(|cell| cell.value).max().unwrap_or(0);
    write!(detail, "the largest has {largest}");
    largest < 1000
}
