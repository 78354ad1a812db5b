//! The rules of market.c. For rules 1, `build` deletes the lines that end in "rules 2", and all that follows "Rules 2".
#![no_std]
use dsdn_ledger::*;

const DEPOSIT_POINTS: u64 = 5;

ledger! {
    name: market,
    rules: 1
        + 1 // rules 2
    ,
    tables: [
        Purse, Offer, GrandTotal,
        Badge, // rules 2
    ],
    events: [
        Minted => mint, Paid => pay, Offered => offer, Bought => buy, Withdrawn => withdraw, Cheered => cheer,
        Vouched => vouch, // rules 2
    ],
    deadlines: [Expiry => expire],
    codes: [
        /// too few points
        TOO_POOR = 1,
        /// nothing to buy
        NO_OFFER = 700,
    ],
    invariants: [
        /// all points are in purses and deposits
        supply,
    ],
    books: { unit: "points", decimals: 1, balances: [PURSE = Purse.points, DEPOSIT = Offer.deposit] },
    admits: admits, // rules 2
    genesis: begin inserts { GrandTotal: 1 },
    migrations: [2 => migrate inserts { Badge: Purse::count() }], // rules 2
}

enumeration! { Term { Once, RenewedOnce } }

table! {
    /// What each user has.
    Purse = 0x1E01 {
        key { owner: Address }
        columns { points: u64, mood: i64, name: Text<16> }
        index by_mood(mood: i64);
    }
}

table! {
    /// Goods for sale.
    Offer = 0x1E02 {
        key { good: Text<8>, lot: u32 }
        columns { seller: Address, price: u64, deposit: u64, due: Time, term: Term, note: Bytes<12> }
        added { rank: u16 } // rules 2
        index by_price(good: Text<8>, price: u64);
        index by_seller(seller: Address, price: u64);
    }
}

table! {
    /// One row.
    GrandTotal = 0x1E03 {
        key { one: u8 }
        columns { points: u64, last_memo: Hash }
    }
}

fn debit(c: &Context, amount: u64) -> Outcome {
    let mut purse = Purse::get(c.author).ok_or(TOO_POOR)?;
    purse.points = purse.points.checked_sub(amount).ok_or(TOO_POOR)?;
    purse.put();
    Ok(())
}

event! {
    /// Creates points.
    Minted = 0x1E01 { amount: u32, name: Text<16> }
    inserts { Purse: 1 }
}

fn mint(c: &Context, e: Minted) -> Outcome {
    require(e.amount <= 1000, Rejection::Limit)?;
    let amount = u64::from(e.amount);
    Purse::update(c.author, |purse| {
        purse.points += amount;
        purse.name = e.name;
    });
    GrandTotal::update(1, |total| total.points += amount);
    moved(OUTSIDE, PURSE.of(c.author), amount);
    Ok(())
}

event! {
    /// Pays first, and checks afterwards.
    Paid = 0x1E02 { to: Address, amount: u64, mood: i32 }
    version 2 since rules 2 { memo: Bytes<300> } // rules 2
    inserts { Purse: 1 }
}

fn pay(c: &Context, e: Paid) -> Outcome {
    let mut to = Purse::get_or_new(e.to);
    to.points = to.points.checked_add(e.amount).ok_or(Rejection::Limit)?;
    to.mood = (to.mood + i64::from(e.mood)) % 50;
    to.put();
    keep_memo(c, &e.memo); // rules 2
    moved(PURSE.of(c.author), PURSE.of(e.to), e.amount);
    debit(c, e.amount)
}

event! {
    /// Offers a good against a deposit.
    Offered = 0x1E03 { good: Text<8>, lot: u32, price: u32, note: Bytes<12>, valid_s: u16, renew: bool }
    inserts { Offer: 1, Deadlines: 1 }
}

fn offer(c: &Context, e: Offered) -> Outcome {
    let key = (e.good, e.lot);
    require(Offer::get(key).is_none(), Rejection::Conflict)?;
    let due = c.time.plus_seconds(e.valid_s.into());
    let term = if e.renew { Term::RenewedOnce } else { Term::Once };
    Offer { seller: c.author, price: e.price.into(), deposit: DEPOSIT_POINTS, due, term, note: e.note, ..Offer::new(key) }.put();
    Expiry { good: e.good, lot: e.lot }.schedule(due);
    moved(PURSE.of(c.author), DEPOSIT.of(key), DEPOSIT_POINTS);
    debit(c, DEPOSIT_POINTS)
}

fn close_offer(offer: &Offer, paid: u64) {
    if (Expiry { good: offer.good, lot: offer.lot }).cancel(offer.due) {
        Purse::update(offer.seller, |purse| purse.points += paid + offer.deposit);
        moved(DEPOSIT.of(offer.key()), PURSE.of(offer.seller), offer.deposit);
    } else {
        GrandTotal::update(1, |total| total.points -= offer.deposit);
        moved(DEPOSIT.of(offer.key()), OUTSIDE, offer.deposit);
    }
    Offer::erase(offer.key());
}

event! {
    /// Buys the cheapest offer from a price on.
    Bought = 0x1E04 { good: Text<8>, least: u64 }
}

fn buy(c: &Context, e: Bought) -> Outcome {
    let offer = Offer::by_price().with(e.good).starting_at(e.least).next().ok_or(NO_OFFER)?;
    require(offer.seller != c.author, Rejection::NotAuthorised)?;
    close_offer(&offer, offer.price);
    moved(PURSE.of(c.author), PURSE.of(offer.seller), offer.price);
    debit(c, offer.price)
}

event! {
    /// Ends the author's offers up to a price.
    Withdrawn = 0x1E05 { most: u8 }
}

fn withdraw(c: &Context, e: Withdrawn) -> Outcome {
    let mut outcome = Err(Rejection::NoEffect);
    for offer in Offer::by_seller().with(c.author).take_while(|offer| offer.price <= e.most.into()) {
        close_offer(&offer, 0);
        outcome = Ok(());
    }
    outcome
}

event! {
    /// Raises the second mood from this one on.
    Cheered = 0x1E06 { mood: i64 }
}

fn cheer(c: &Context, e: Cheered) -> Outcome {
    let mut purse = Purse::by_mood().starting_at(e.mood).nth(1).ok_or(Rejection::NoEffect)?;
    purse.mood += i64::from(c.rules);
    purse.put();
    Ok(())
}

deadline! {
    /// an offer ends
    Expiry = 0x1E01 { good: Text<8>, lot: u32 }
    inserts { Deadlines: 1 }
}

fn expire(c: &Context, expiry: Expiry) {
    let offer = Offer::get((expiry.good, expiry.lot)).unwrap();
    if offer.term == Term::Once {
        return close_offer(&offer, 0);
    }
    let due = c.time.plus_seconds(9);
    Offer { term: Term::Once, price: offer.price / 2, due, ..offer }.put();
    expiry.schedule(due);
}

fn begin(_: &Context) {
    GrandTotal::new(1).put();
}

fn supply(_: &mut Detail) -> bool {
    let in_purses: u64 = Purse::all().map(|purse| purse.points).sum();
    in_purses + DEPOSIT_POINTS * u64::from(Offer::count()) == GrandTotal::get(1).unwrap().points
}

// Rules 2

const BANNED: u16 = 13;

table! {
    /// Who has been vouched for.
    Badge = 0x1E04 {
        key { owner: Address, level: u16 }
        columns { ordinal: u64, nonce: u64 }
    }
}

event! {
    /// Gives a badge, or takes it away.
    Vouched = 0x1F01 { owner: Address, digest: Hash, signature: Signature, level: u16 }
    since rules 2;
    inserts { Badge: 1 }
}

fn vouch(c: &Context, e: Vouched) -> Outcome {
    require(signature_valid(&e.owner, &e.digest, &e.signature), Rejection::BadSignature)?;
    if !Badge::erase((e.owner, e.level)) {
        Badge { owner: e.owner, level: e.level, ordinal: c.ordinal, nonce: c.nonce }.put();
    }
    Ok(())
}

fn keep_memo(c: &Context, memo: &[u8]) {
    assert!(c.version >= 2 || memo.is_empty());
    if c.version >= 2 {
        GrandTotal::update(1, |total| total.last_memo = sha256(memo));
    }
}

fn admits(author: Address) -> Outcome {
    require(Badge::get((author, BANNED)).is_none(), Rejection::Disabled)
}

fn migrate(_: &Context) {
    for (offer, rank) in Offer::by_seller().zip(1..) {
        Offer { rank, ..offer }.put();
    }
    for purse in Purse::all() {
        Badge::new((purse.owner, 1)).put();
    }
}
