//! What becomes of an event.

/// The result of a reducer. After an `Err`, the host undoes its writes.
pub type Outcome = Result<(), Rejection>;

/// Why an event is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// It conflicts with the current state.
    Conflict,
    /// A signature in its fields is not valid.
    BadSignature,
    /// Its author may not submit it.
    NotAuthorised,
    /// One of the `codes` of [`ledger!`](crate::ledger), which makes a constant for each.
    Precondition(u16),
    /// A limit is reached.
    Limit,
    /// It is turned off.
    Disabled,
    /// It would change nothing.
    NoEffect,
}

/// Rejects the event unless the condition holds: `require(ticket.holder == c.author, Rejection::NotAuthorised)?`.
#[inline]
pub fn require(condition: bool, otherwise: Rejection) -> Outcome {
    condition.then_some(()).ok_or(otherwise)
}

/// The outcome as the result of `dsdn_call`.
#[inline]
pub fn outcome_number(outcome: Outcome) -> u32 {
    match outcome {
        Ok(()) => 0,
        Err(Rejection::Conflict) => 4,
        Err(Rejection::BadSignature) => 5,
        Err(Rejection::NotAuthorised) => 6,
        Err(Rejection::Precondition(code)) => 7 + 256 * u32::from(code),
        Err(Rejection::Limit) => 8,
        Err(Rejection::Disabled) => 9,
        Err(Rejection::NoEffect) => 10,
    }
}
