/* The rules of a ticket ledger.  A reducer checks first and writes last, and reads nothing but its two arguments. */
#define DSDN_CATALOGUE tickets
#include "statemachine/declare_catalogue.h"

enum { VALID, EXPIRED };
enum { NO_TICKET = 1, TICKET_EXPIRED };
enum { EXPIRY = 0x1E01 };

static dsdn_outcome tickets_reduce_ticket_issued(struct dsdn_context *c, const struct tickets_ev_ticket_issued *e)
{
    uint8_t key[4];
    dsdn_store32_be(key, e->seat); /* numbers in keys are big-endian */
    if (tickets_ticket_find(c->state, key) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;

    uint32_t row = tickets_ticket_insert(c->state, key);
    memcpy(tickets_ticket_edit(c->state, row)->holder, c->author, 32);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms + 1000 * (uint64_t)e->valid_s, EXPIRY, key, sizeof key);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome tickets_reduce_ticket_given(struct dsdn_context *c, const struct tickets_ev_ticket_given *e)
{
    uint8_t key[4];
    dsdn_store32_be(key, e->seat);
    uint32_t row = tickets_ticket_find(c->state, key);
    if (row == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_TICKET);
    const struct tickets_row_ticket *ticket = tickets_ticket_at(c->state, row);
    if (!dsdn_equal32(ticket->holder, c->author)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (ticket->state == EXPIRED) return DSDN_PRECONDITION(TICKET_EXPIRED);

    struct tickets_row_ticket *given = tickets_ticket_edit(c->state, row);
    memcpy(given->holder, e->to, 32);
    given->transfers++;
    return DSDN_OUTCOME_OK;
}

static void expire(struct dsdn_context *c, const uint8_t key[72])
{
    uint32_t row = tickets_ticket_find(c->state, key);
    if (row != DSDN_NO_ROW) tickets_ticket_edit(c->state, row)->state = EXPIRED;
}

static const struct dsdn_deadline_kind deadlines[] = {
    {.kind = EXPIRY, .name = "expiry", .doc = "a ticket expires", .fire = expire},
    {0},
};

static const struct dsdn_code_name codes[] = {
    {NO_TICKET, "NO_TICKET", "nobody has issued a ticket for this seat"},
    {TICKET_EXPIRED, "TICKET_EXPIRED", "the ticket has expired"},
    {0},
};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .deadlines = deadlines, .codes = codes);
