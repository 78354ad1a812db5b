//! The rules of a ticket ledger. An event that is rejected, panics or overflows changes nothing.
#![no_std]
use dsdn_ledger::*;

ledger! {
    name: tickets,
    rules: 1,
    strict_since: 1, // undoes what changes a balance without a movement, and keeps a failed deadline for the next upgrade
    tables: [Ticket],
    events: [TicketIssued => issue, TicketGiven => give],
    deadlines: [Expiry => expire],
    codes: [
        /// nobody has issued a ticket for this seat
        NO_TICKET = 1,
        /// the ticket has expired
        TICKET_EXPIRED = 2,
    ],
}

enumeration! { State { Valid, Expired } }

table! {
    /// One ticket for each seat.
    Ticket = 0x1E01 {
        key { seat: u32 }
        columns {
            holder: Address,
            /// how often it was given away
            transfers: u32,
            state: State,
        }
        index by_holder(holder: Address);
    }
}

event! {
    /// Creates the ticket for a seat. Its author holds it.
    TicketIssued = 0x1E01 {
        seat: u32,
        /// seconds until the ticket expires
        valid_s: u32,
    }
    inserts { Ticket: 1, Deadlines: 1 }
}

fn issue(c: &Context, e: TicketIssued) -> Outcome {
    require(Ticket::get(e.seat).is_none(), Rejection::Conflict)?;
    Ticket { seat: e.seat, holder: c.author, transfers: 0, state: State::Valid }.put();
    Expiry { seat: e.seat }.schedule(c.time.plus_seconds(e.valid_s));
    Ok(())
}

event! {
    /// Gives a ticket to somebody else.
    TicketGiven = 0x1E02 { seat: u32, to: Address }
}

fn give(c: &Context, e: TicketGiven) -> Outcome {
    let mut ticket = Ticket::get(e.seat).ok_or(NO_TICKET)?;
    require(ticket.holder == c.author, Rejection::NotAuthorised)?;
    require(ticket.state == State::Valid, TICKET_EXPIRED)?;
    ticket.holder = e.to;
    ticket.transfers += 1;
    ticket.put();
    Ok(())
}

deadline! {
    /// a ticket expires
    Expiry = 0x1E01 { seat: u32 }
}

fn expire(_: &Context, due: Expiry) {
    Ticket::update(due.seat, |ticket| ticket.state = State::Expired);
}
